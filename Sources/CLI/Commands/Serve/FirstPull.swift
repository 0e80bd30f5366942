// Waits a while for the history of a new shop and fits the model, so that the link does not open an empty cockpit.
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
        let settings = configuration.settings
        do throws(TextFailure) {
            if let count = try awaitHistory(settings) {
                printOut("Fetched \(count.counted("order")).\n")
                return try fit(configuration)
            }
        } catch { printError("\(error.text)\n") }
        printOut("rfmd goes on fetching the history, and then fits the model. 'rfmd status' shows the progress.\n")
    }

    /// Returns the number of orders once the daemon has counted them, or nil if that takes too long or the daemon stops.
    private static func awaitHistory(_ settings: Settings) throws(TextFailure) -> Int64? {
        let (board, progress, clock) = (StatusBoard(hasAllServices: false), ProgressLine(), TrustedClock())
        defer { progress.end() }
        let deadline = TrustedClock.monotonic() + Int64(patienceSeconds) * 1_000
        while TrustedClock.monotonic() < deadline, let status = try? board.status(of: .daemon, at: settings.listen) {
            if let problem = status.problems.first(where: { $0.kind == .pullFailed }) {
                throw TextFailure(text: "\(problem.text): \(problem.remedy)")
            }
            if status.isHistoryCounted { return status.historyOrders }
            progress.show("Fetching the history: \(status.historyOrders.counted("order"))")
            clock.sleep(200)
        }
        return nil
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
