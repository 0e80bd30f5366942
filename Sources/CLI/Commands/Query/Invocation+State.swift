// Loads the file that --state names. It is a backup, a saved state, or an event file, which is replayed first. If the
// rules need a fit (a churn model and population statistics), the events are replayed twice: once to compute the fit,
// and once to apply the rules with it.
import Analysis
import Backup
import Codec
import Config
import Glibc
import ImportSending
import Model
import Offline
import Options
import Queries
import Reporting
import Rules
import TextIO
import Worker

extension Invocation {
    func runner(forState path: String) throws -> CustomerQueryRunner {
        guard path == "-" || BackupReader.isBackup(path) else { return CustomerQueryRunner(try state(at: path)) }
        let needsHistory = !givenOptions.isDisjoint(with: ["moved", "list"])
        let shop = try BackedUpShop(path, configPath: value("config"), needsHistory: needsHistory, .terminal)
        return CustomerQueryRunner(shop)
    }

    private func state(at path: String) throws -> StaticShard {
        guard Invocation.holdsEvents(path) else {
            return try SavedState.read(path)
        }
        var configuration = try configurationForFiles()
        var replayer = try replay(path, configuration)
        if configuration.rules.needsFit {
            let fit = Fit(
                [replayer.engine], rules: configuration.rules, currency: configuration.version.money.currency,
                horizon: configuration.fitHorizon)
            if let reason = fit.reasonNotToApply(for: configuration.rules) {
                printError("There is no fit, so the rules use their fallbacks: \(fit.missingModelReason ?? reason)\n")
            } else {
                configuration.use(fit)
                replayer = try replay(path, configuration)
            }
        }
        let rejected = replayer.counts.reasons.reduce(0, +)
        if rejected > 0 {
            let list = suggestedCommand(["replay"], operands: [path])
            printError("Left out: \(rejected.counted("rejected record")). To see why, run: \(list)\n")
        }
        return StaticShard(replayer.engine, replayer.version)
    }

    private func replay(_ path: String, _ configuration: Configuration) throws -> Replayer {
        // Make error messages about the file suggest `rfmd replay`, because only that command reads converted events
        // from a pipe.
        var reading = self
        (reading.command, reading.operands) = ("replay", [path])
        let replayer = Replayer(configuration, try reading.replayPlan(configuration))
        try replayer.run(until: nil)
        try replayer.requireUsableRecords()
        return replayer
    }

    /// Whether `path` is a regular file that contains JSON events, as opposed to a customer dump. Pipes are excluded,
    /// because they cannot be read twice.
    private static func holdsEvents(_ path: String) -> Bool {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG, let file = try? DiskFile(path) else {
            return false
        }
        var start = [UInt8](repeating: 0, count: min(file.size, 1 << 16))
        _ = start.withUnsafeMutableBytes { try? file.read(at: 0, into: $0) }
        let isDump = ["first_seen", "last_event", "spend_total"].allSatisfy {
            start.firstRange(of: "\"\($0)\":".utf8) != nil
        }
        return !isDump && !start.starts(with: "RFMDSNAP".utf8) && EventFileStart(file).isJSON
    }
}

extension BackedUpShop {
    /// Returns nil unless the command's files include a backup.
    init?(among files: [String], _ invocation: Invocation) throws {
        guard let path = files.first(where: BackupReader.isBackup) else { return nil }
        if files.count > 1 { throw invocation.usageError("the backup '\(path)' cannot be combined with other files") }
        let usable = ["config", "listen", "month", "lang", "output", "deliver"]
        if let option = invocation.givenOptions.subtracting(usable).min() {
            throw invocation.usageError("--\(option) does not apply to a backup")
        }
        try self.init(path, configPath: invocation.value("config"), needsHistory: true, .terminal)
    }
}
