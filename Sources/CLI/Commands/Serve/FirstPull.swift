// Waits a while for the history of a new pull, and says what it has counted. For a new shop it also waits for the model,
// so that the link does not open an empty cockpit.
import Codec
import Config
import Daemon
import Hosting
import Model
import Processes
import Reporting
import Rules
import Settings
import TextIO
import Threads
import Topics
import Worker

enum FirstPull {
    private static let patienceSeconds = 120

    static func follow(_ configuration: Configuration) {
        guard let topic = configuration.settings.pulls.first?.topic.value, report(on: topic, configuration) else {
            return
        }
        do throws(TextFailure) { try fit(configuration) } catch { printError("\(error.text)\n") }
    }

    /// Says what the history has brought. Returns false if that takes too long, the pull fails or the daemon stops.
    static func report(on topic: String, _ configuration: Configuration) -> Bool {
        let (pull, problems) = awaitHistory(of: topic, configuration.settings)
        if let pull {
            printOut("Fetched \(pull.ordersRead.counted("order")).\n" + pull.tally.lines.map { "  \($0)\n" }.joined())
        }
        for problem in problems { printError("\(problem.text): \(problem.remedy)\n") }
        if pull == nil {
            printOut("rfmd goes on fetching the history, and then fits the model. 'rfmd status' shows the progress.\n")
        }
        return pull != nil
    }

    /// Returns the pull if the daemon has counted its history, and its problems.
    private static func awaitHistory(of topic: String, _ settings: Settings) -> (PullProgress?, [HealthProblem]) {
        let (board, progress, clock) = (StatusBoard(hasAllServices: false), ProgressLine(), TrustedClock())
        defer { progress.end() }
        let kinds: [HealthProblem.Kind] = [.pullFailed, .ordersNotCounted, .statusUnknown]
        let deadline = TrustedClock.monotonic() + Int64(patienceSeconds) * 1_000
        while TrustedClock.monotonic() < deadline, let status = try? board.status(of: .daemon, at: settings.listen) {
            let problems = status.problems.filter { kinds.contains($0.kind) && $0.subject == topic }
            let pull = status.countedHistory(of: topic)
            if pull != nil || problems.contains(where: { $0.kind == .pullFailed }) { return (pull, problems) }
            let count = status.pulls.first { $0.topic == topic }?.ordersRead ?? 0
            progress.show("Fetching the history: \(count.counted("order"))")
            clock.sleep(200)
        }
        return (nil, [])
    }

    /// Shows the daemon's first fit. Without one, a further attempt says why there is none.
    private static func fit(_ configuration: Configuration) throws(TextFailure) {
        let deadline = TrustedClock.monotonic() + Int64(patienceSeconds) * 1_000
        var fits = try VersionsTopic.read(configuration).fits
        while configuration.emitFrom == nil, fits.isFirstAwaited(by: configuration.rules) {
            if TrustedClock.monotonic() > deadline { return printOut("rfmd goes on fitting the model.\n") }
            TrustedClock().sleep(200)
            fits = try VersionsTopic.read(configuration).fits
        }
        if let fit = fits.inForce(for: configuration.compiled)?.fit {
            return printOut("Published the fit \(fit.id), based on \(Int(fit.customers).counted("customer")).\n")
        }
        // A child with limits ends with this process.
        let child = try NightlyJob.fit.start(configuration.settings, limits: .init(memoryBytes: .max, seconds: 3_600))
        let output = child.waitForExit(patience: patienceSeconds).output
        printOut("\(output.split(separator: "\n").last ?? "")\n")
    }
}
