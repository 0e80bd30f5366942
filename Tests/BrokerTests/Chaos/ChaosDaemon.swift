// Runs one daemon of a chaos run on its own host and injects faults into it.
import Foundation
import Synchronization
import TestSupport

/// The faults that can be injected into a daemon. `weight` is each fault's probability, in percent.
enum DaemonFault: String, CaseIterable {
    case kill = "daemon killed (-9)"
    case stop = "daemon stopped (SIGTERM)"
    case freezePastSessionTimeout = "daemon frozen for longer than its session timeout"
    case freezePastTransactionTimeout = "daemon frozen for longer than its transaction timeout"
    case disconnect = "daemon disconnected for longer than its session timeout"
    case slowNetwork = "daemon's network slow and lossy"
    case fullDisk = "snapshot folder full"

    var weight: Int {
        switch self {
        case .kill: 80
        case .stop: 3
        case .freezePastSessionTimeout: 4
        case .freezePastTransactionTimeout: 3
        case .disconnect: 3
        case .slowNetwork: 4
        case .fullDisk: 3
        }
    }
}

/// This class is `Sendable` because `process` is accessed only by the fault thread during the fault phase, and only by
/// the run's own thread afterwards.
final class ChaosDaemon: @unchecked Sendable {
    /// Durations in seconds that exceed the session timeout of 6 s and the transaction timeout of 10 s
    /// (`DaemonFixture.Options`).
    private static let beyondSessionTimeout = 8.0
    private static let beyondTransactionTimeout = 13.0

    let name: String
    private let report: ChaosReport
    private let network: TestNetwork?
    private let disk: SmallDisk?
    private let yaml: String
    private var random: RandomSource
    private(set) var process: DaemonProcess

    init(
        _ name: String, _ yaml: String, _ report: ChaosReport, network: TestNetwork?, disk: SmallDisk?,
        random: RandomSource
    ) throws {
        (self.name, self.yaml, self.report, self.network, self.disk) = (name, yaml, report, network, disk)
        self.random = random
        process = try ChaosDaemon.start(yaml, name, network)
    }

    private static func start(_ yaml: String, _ name: String, _ network: TestNetwork?) throws -> DaemonProcess {
        try DaemonProcess(yaml, on: network.map { ($0, name) })
    }

    /// Injects one fault after another until `isOver` returns true.
    func injectFaults(until isOver: () -> Bool) throws {
        while !isOver() {
            // The daemon usually gets time to work first. Sometimes the fault hits it during startup.
            if !random.one(in: 4) {
                let limit = Date().addingTimeInterval(20)
                while process.isRunning, !process.isReady, Date() < limit, !isOver() { usleep(20_000) }
                // The daemon usually runs only briefly, but an occasional longer stretch lets the daemon make progress.
                pause(Double(random.int(0...(random.one(in: 4) ? 6_000 : 1_500))) / 1_000, isOver)
            } else {
                pause(Double(random.int(0...500)) / 1_000, isOver)
            }
            if isOver() { return }
            if try restartIfFenced() { continue }
            if process.isReady { report.count("processes that became ready") }
            try inject(randomFault(), isOver)
        }
    }

    /// Restarts the daemon if it was fenced, as a service manager would. Returns true if the daemon was restarted.
    ///
    /// Being fenced is the only expected reason to exit. If the network delays a JoinGroup request until after its
    /// retry, the broker treats the two requests as coming from two processes. Any other exit is a failure.
    func restartIfFenced() throws -> Bool {
        if process.isRunning { return false }
        let code = try process.waitForExit()
        guard code == 1, process.log.contains("fenced by another process with the instance name") else {
            throw UnmetExpectation("\(name) exited unexpectedly with \(code)\n\(process.log.suffix(2_000))")
        }
        report.note("\(name): fenced and restarted")
        report.count("daemon fenced by its own late request and restarted")
        try restart()
        return true
    }

    /// Waits until the daemon is running. A request that was delayed during the fault phase may still arrive and fence
    /// the daemon.
    func awaitRunning() throws {
        try wait(for: "\(name) to run", seconds: 120, context: String(process.log.suffix(2_000))) {
            try !restartIfFenced() && process.status.hasPrefix("running; ")
        }
    }

    private func randomFault() -> DaemonFault {
        var number = random.int(1...100)
        return DaemonFault.allCases.first {
            number -= $0.weight
            return number <= 0
        } ?? .kill
    }

    private func inject(_ fault: DaemonFault, _ isOver: () -> Bool) throws {
        switch fault {
        case .kill:
            try process.kill9()
            note(fault)
            pause(Double(random.int(0...3)) * 0.2, isOver)
            try restart()
        case .stop:
            process.signal(SIGTERM)
            note(fault)
            // The daemon should stop cleanly, even if it can no longer commit its pending work.
            try wait(for: "\(name) to stop", seconds: 90) { !process.isRunning }
            if try process.waitForExit() == 0 { try restart() } else { _ = try restartIfFenced() }
        case .freezePastSessionTimeout: freeze(fault, ChaosDaemon.beyondSessionTimeout, isOver)
        case .freezePastTransactionTimeout: freeze(fault, ChaosDaemon.beyondTransactionTimeout, isOver)
        case .disconnect, .slowNetwork:
            guard let network else { return }
            var conditions = TestNetwork.LinkConditions(isDisconnected: fault == .disconnect)
            if fault == .slowNetwork {
                conditions.delayMilliseconds = Int64(random.int(5...300))
                conditions.lossPercent = UInt64(random.int(0...15))
            }
            note(fault)
            network.set(name, conditions)
            pause(fault == .disconnect ? ChaosDaemon.beyondSessionTimeout : Double(random.int(4...12)), isOver)
            network.set(name, TestNetwork.LinkConditions())
        case .fullDisk:
            guard let disk else { return }
            note(fault)
            try disk.fill()
            pause(Double(random.int(3...8)), isOver)
            try disk.empty()
        }
    }

    private func freeze(_ fault: DaemonFault, _ seconds: Double, _ isOver: () -> Bool) {
        process.signal(SIGSTOP)
        note(fault)
        pause(seconds, isOver)
        process.signal(SIGCONT)
    }

    private func note(_ fault: DaemonFault) {
        report.note("\(name): \(fault.rawValue)")
        report.count(fault.rawValue)
    }

    private func restart() throws {
        try saveLog()
        process = try ChaosDaemon.start(yaml, name, network)
    }

    private func saveLog() throws {
        let log = process.log
        for (text, counter) in ChaosDaemon.recoveries {
            report.count(counter, log.components(separatedBy: text).count - 1)
        }
        try report.appendLog(log, of: name)
    }

    /// The log fragments that indicate a recovery, each with its counter name.
    private static let recoveries = [
        ("from=\"snapshot of batch", "shards recovered from a snapshot"),
        ("from=genesis", "shards recovered from the genesis"),
        ("code=worker_restarting", "worker restarts within a process"),
        ("code=snapshot_write_failed", "snapshots that could not be written"),
    ]

    /// Sleeps for the duration of a fault, or for the time between two faults.
    private func pause(_ seconds: Double, _ isOver: () -> Bool) {
        let end = Date().addingTimeInterval(seconds)
        while Date() < end, !isOver() { usleep(20_000) }
    }

    /// Sends SIGTERM after the faults have ended. The daemon must commit everything and exit with code 0.
    func stop() throws {
        let result = Result { try process.stop() }
        try saveLog()
        try result.get()
    }

    func saveLastLog() throws { try saveLog() }
}

/// A small file system for the snapshot folder. It is available only if this process is allowed to mount one.
final class SmallDisk: @unchecked Sendable {
    private let folder: URL

    init?(_ folder: URL) {
        SmallDisk.removeLeftovers()
        guard getuid() == 0, mount("tmpfs", folder.path, "tmpfs", 0, "size=32m") == 0 else { return nil }
        self.folder = folder
    }

    /// Fills the file system to the last byte.
    func fill() throws {
        let file = folder.appending(path: "filler")
        let descriptor = open(file.path, O_WRONLY | O_CREAT | O_APPEND, 0o600)
        guard descriptor >= 0 else { throw UnmetExpectation("cannot create a file to fill \(folder.path)") }
        defer { close(descriptor) }
        var size = 1 << 20
        let zeros = [UInt8](repeating: 0, count: size)
        while size > 0 {
            if write(descriptor, zeros, size) <= 0 { size /= 2 }
        }
    }

    func empty() throws { try FileManager.default.removeItem(at: folder.appending(path: "filler")) }

    deinit { umount2(folder.path, Int32(MNT_DETACH)) }

    /// Unmounts the disks that killed test processes left behind.
    private static func removeLeftovers() {
        let mounts = (try? String(contentsOfFile: "/proc/mounts", encoding: .utf8)) ?? ""
        for line in mounts.split(separator: "\n") {
            let path = line.split(separator: " ").dropFirst().first.map(String.init) ?? ""
            guard let match = path.firstMatch(of: /rfmd-test-(\d+)-[0-9A-F-]{36}$/), let owner = pid_t(match.1),
                kill(owner, 0) != 0, errno == ESRCH
            else { continue }
            umount2(path, Int32(MNT_DETACH))
        }
        TemporaryFolder.removeOrphaned()
    }
}
