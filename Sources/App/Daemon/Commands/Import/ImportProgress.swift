// Shows the progress of a long import.
import Glibc
import Model

/// A progress line on the terminal, updated at most once a second.
final class ImportProgress {
    private let isShown = isatty(STDERR_FILENO) == 1
    private let clock = ContinuousClock()
    private var last: ContinuousClock.Instant
    private var isOpen = false

    init() { last = clock.now }

    func update(_ table: String, _ rows: Int) {
        guard isShown, clock.now - last > .seconds(1) else { return }
        last = clock.now
        isOpen = true
        let name = String(String.UnicodeScalarView(table.unicodeScalars.filter { !$0.isTerminalControl }))
        printError("\r\u{1B}[K\(name): \(rows) rows")
    }

    func end() {
        if isOpen { printError("\r\u{1B}[K") }
        isOpen = false
    }
}
