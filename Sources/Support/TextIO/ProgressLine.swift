// Shows the progress of a long import or replay.
import Glibc
import Model

/// A progress line on the terminal, updated at most once a second.
package final class ProgressLine {
    private let isShown = isatty(STDERR_FILENO) == 1
    private let clock = ContinuousClock()
    private var lastUpdate: ContinuousClock.Instant
    private var hasPrintedLine = false

    package init() { lastUpdate = clock.now }

    package func update(_ table: String, _ rows: Int) { show("\(table): \(rows) rows") }

    package func show(_ line: @autoclosure () -> String) {
        guard isShown, clock.now - lastUpdate > .seconds(1) else { return }
        lastUpdate = clock.now
        hasPrintedLine = true
        let text = String(String.UnicodeScalarView(line().unicodeScalars.filter { !$0.isTerminalControl }))
        printError("\r\u{1B}[K\(text)")
    }

    package func end() {
        if hasPrintedLine { printError("\r\u{1B}[K") }
        hasPrintedLine = false
    }
}
