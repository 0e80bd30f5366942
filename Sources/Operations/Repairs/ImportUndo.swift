// Makes a backup before each import into the embedded log, and restores it without that import (decision 0097).
import Backup
import Cockpit
import Codec
import Config
import Disk
import Folders
import Glibc
import LocalLog
import Model
import Settings
import SnapshotStore
import TextIO
import Threads
import Topics
import Worker

package struct ImportUndo {
    private let configuration: Configuration
    private let point: UndoPoint

    package static let whatStays =
        "Messages that were sent cannot be taken back. Actions that the import withdrew stay withdrawn, such as a "
        + "win-back that a false order has cancelled. Whoever entered a campaign stays in its results. "
        + "Live orders, erasures and all opt-outs stay."
    /// How long an import waits for a daemon that is catching up, as it is just after a restore.
    private static let catchUpMilliseconds: Int64 = 120_000
    /// How long `rfmd undo` waits for `rfmd serve`.
    private static let waitMinutes: Int64 = 10

    package init(_ configuration: Configuration) {
        (self.configuration, point) = (configuration, UndoPoint(configuration.settings))
    }

    /// The embedded log, or nil if this shop's imports cannot be taken back.
    package var log: LocalLog? { configuration.settings.routesCustomers ? configuration.localLog() : nil }

    /// Makes a backup, and calls `send`. The former backup stays for a list of refusals, which no undo takes back, and
    /// for the same files if they have the same answers or their sending broke off.
    package func backUpAndSend(
        files paths: [String], answers: [String], hasOnlyRefusals: Bool, _ reporter: Reporter,
        report: (String) -> Void, send: () throws -> Int
    ) throws -> Int {
        guard let log else { return try send() }
        let lock = try point.lock(waits: true)
        defer { withExtendedLifetime(lock) {} }
        if point.requester != nil {
            throw TextFailure(text: "nothing was sent: the latest import is being taken back. Try again afterwards")
        }
        if hasOnlyRefusals && point.latest != nil { return try send() }
        let contents = ((try? Self.digest(of: paths)) ?? .random()).description
        let id = Digest(of: Array(([contents] + answers).joined(separator: "\n").utf8)).description
        if let latest = point.latest, latest.id == id || point.unfinished.text == contents {
            try point.describe(id: id, files: latest.files, time: latest.time)
        } else {
            begin(id: id, paths, log, reporter, report: report)
            point.unfinished.write(contents)
        }
        let count = try send()
        point.unfinished.remove()
        return count
    }

    private func begin(id: String, _ paths: [String], _ log: LocalLog, _ reporter: Reporter, report: (String) -> Void) {
        do {
            try point.begin(id: id, files: paths.map { lastComponent(ofPath: $0) })
            try saveBackup(of: log, reporter)
            FileOwner.handOver(point.backup, in: point.folder)
            if LocalLog.isDiskFull(at: log.folder) { throw TextFailure(text: "the disk has no room for a backup") }
        } catch {
            point.discard()
            report("Warning: this import cannot be taken back: \(failureText(error))\n")
        }
    }

    /// Returns nil if a file cannot be read a second time.
    private static func digest(of paths: [String]) throws -> Digest? {
        if paths.contains(where: StreamFile.isStream) { return nil }
        var sum = Digest.zero
        for path in paths { try StreamFile.copy(path) { sum = Digest(of: $0, seed: sum.low) } }
        return sum
    }

    private func saveBackup(of log: LocalLog, _ reporter: Reporter) throws {
        let deadline = TrustedClock.monotonic() + Self.catchUpMilliseconds
        while true {
            do {
                _ = try BackupSaving(reporter).writeFromKafka(point.backup, configuration, isLenient: false)
                return
            } catch is BackupSaving.CatchingUp where !log.isStopped && TrustedClock.monotonic() < deadline {
                usleep(500_000)
            }
        }
    }

    /// Takes the import back, and returns when that is done. A running `rfmd serve` does the work, and this process does
    /// whatever it has left undone.
    package func takeBack(_ latest: UndoableImport, _ reporter: Reporter) throws {
        try point.requestUndo(of: latest.id, by: "rfmd undo")
        let (log, deadline) = (self.log, TrustedClock.monotonic() + Self.waitMinutes * 60_000)
        while log?.isServed == true, let running = point.latest, running.isRunning {
            let timeout = "it takes over \(Self.waitMinutes) minutes: 'rfmd status' may say why"
            if let reason = running.problem ?? (TrustedClock.monotonic() > deadline ? timeout : nil) {
                throw TextFailure(text: "the undo is not finished, and rfmd keeps trying: \(reason)")
            }
            usleep(100_000)
        }
        if point.requester != nil {
            do { try run(reporter) } catch {
                noteFailure(failureText(error))
                throw error
            }
            point.endUndo()
        }
        if let left = point.latest, left.time == latest.time {
            throw TextFailure(text: "nothing was changed: \(left.problem ?? "rfmd's log has the reason")")
        }
    }

    /// Returns true if the daemon must read the rest of the import before the undo can begin.
    package func needsDaemon(_ reporter: Reporter) throws -> Bool {
        guard point.hasBackup, try !hasBegun() else { return false }
        return try !LiveRestorePorts(configuration, reporter).hasAppliedImports(configuration.outputs)
    }

    /// Restores the backup if that was requested, and leaves the request. The daemon must be stopped, but the other
    /// services may run. If this is interrupted, it can be run again.
    package func run(_ reporter: Reporter) throws {
        let lock = try point.lock(waits: true)
        defer { withExtendedLifetime(lock) {} }
        if point.requester == nil { return }
        if point.latest == nil || !point.hasBackup { return point.discardBackup() }
        try configuration.settings.requireTrustedClock("the import was not taken back")
        let ports = try LiveRestorePorts(configuration, reporter, isSupervised: true)
        var options = ports.options
        (options.undoesImports, options.acceptsLoss) = (true, try hasBegun())
        let restore = try Restore(options, ports, open: BackupReader.opener(point.backup))
        try ports.checkTopics(restore.plan)
        point.addLosses(Self.losses(of: restore.plan))
        try ports.run(restore) {
            try ports.supersedeDeadLetters(of: restore)
            try ports.removeUndoneImport(of: restore)
        }
    }

    /// Only an undo that has begun goes on in spite of these.
    private static func losses(of plan: RestorePlan) -> [String] {
        var losses = plan.losses
        losses += plan.doubts.map { "possibly \($0)" }
        losses += plan.unreadable.map { "\($0): what rfmd wrote since the import cannot be read" }
        if plan.pausesActions { losses.append("opt-outs may be among them, so actions are paused until 'rfmd resume'") }
        return losses
    }

    /// Call this after `run` has failed. It drops the request, unless the undo has changed the shop and must be finished.
    package func noteFailure(_ reason: String) {
        if (try? hasBegun()) == false { point.refuse(reason) } else { point.setObstacle(reason) }
    }

    private func hasBegun() throws -> Bool {
        let published = try VersionsTopic.read(configuration)
        guard let time = point.latest?.time else { return true }
        return published.isRestoring || published.undoneImports.contains { $0.period.lowerBound >= time }
    }
}
