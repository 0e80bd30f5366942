// Runs the daemon as the service manager does: as a process with a notify socket, signals and an exit code.
import Foundation
import Synchronization
import TestSupport

final class DaemonProcess {
    private let child: BackgroundProcess
    private let folder: TemporaryFolder
    private let manager: ServiceManager
    private let logFile: URL
    /// The path of the configuration file.
    let configuration: String

    /// Starts `rfmd run`, or another command, with the configuration `yaml`. `host` selects a host in a test network,
    /// `fault` injects a fault into the process, and `variables` are added to its environment.
    init(
        _ yaml: String, subcommand: String = "run", arguments: [String] = [],
        on host: (network: TestNetwork, name: String)? = nil,
        fault: PlannedFault? = nil, variables: [String: String] = [:]
    ) throws {
        folder = try TemporaryFolder()
        logFile = folder.url("log")
        configuration = try folder.write(yaml, to: "rfmd.yaml")
        manager = try ServiceManager(folder.url("notify").path)
        var environment = ProcessInfo.processInfo.environment.merging(variables) { $1 }
        for name in ["JOURNAL_STREAM", "INVOCATION_ID"] { environment[name] = nil }
        environment["NOTIFY_SOCKET"] = manager.path
        if let fault { environment.merge(try fault.environment) { $1 } }
        var command = (
            program: try Repository.binary(), arguments: [subcommand, "--config", configuration] + arguments
        )
        if let host { command = host.network.command(on: host.name, command.program, command.arguments) }
        child = try BackgroundProcess(command.program, command.arguments, environment: environment, log: logFile)
    }

    var log: String { (try? String(contentsOf: logFile, encoding: .utf8)) ?? "" }
    var pid: pid_t { child.pid }
    var isRunning: Bool { child.process.isRunning }
    var isReady: Bool { manager.messages.contains("READY=1") }
    /// The latest status that the process sent to the service manager.
    var status: String { manager.messages.last { $0.hasPrefix("STATUS=") }.map { String($0.dropFirst(7)) } ?? "" }

    private var diagnostics: String { "daemon status '\(status)', log:\n\(log.suffix(4_000))" }

    @discardableResult
    func awaitReady(seconds: Double = 90) throws -> DaemonProcess {
        try wait(for: "READY=1", seconds: seconds, context: diagnostics) {
            guard isRunning || isReady else {
                throw UnmetExpectation("the daemon exited before it was ready; \(diagnostics)")
            }
            return isReady
        }
        return self
    }

    func awaitStatus(_ fragment: String, seconds: Double = 60) throws {
        try wait(for: "a status with '\(fragment)'", seconds: seconds, context: diagnostics) {
            manager.messages.contains { $0.hasPrefix("STATUS=") && $0.contains(fragment) }
        }
    }

    /// Waits until the current status starts with `prefix`.
    func awaitCurrentStatus(_ prefix: String, seconds: Double = 60) throws {
        try wait(for: "the status '\(prefix)'", seconds: seconds, context: diagnostics) {
            guard isRunning else { throw UnmetExpectation("the daemon exited unexpectedly; \(diagnostics)") }
            return status.hasPrefix(prefix)
        }
    }

    /// Waits until the log contains `text` at least `count` times.
    func awaitLog(_ text: String, count: Int = 1, seconds: Double = 60) throws {
        try wait(for: "'\(text)' in the log (\(count) times)", seconds: seconds, context: diagnostics) {
            log.components(separatedBy: text).count > count
        }
    }

    func signal(_ number: Int32) { child.signal(number) }

    /// Replaces the configuration file and reloads it, as `systemctl reload` does. Returns the error text if the reload
    /// was refused, and nil otherwise.
    func reload(_ yaml: String) throws -> String? {
        let run = try runReload(yaml)
        return run.status == 0 && run.errorText.contains("has applied the configuration") ? nil : run.errorText
    }

    func runReload(_ yaml: String) throws -> Command {
        _ = try folder.write(yaml, to: "rfmd.yaml")
        return try Command.run(try Repository.binary(), ["reload", String(pid)])
    }

    func kill9() throws {
        child.signal(SIGKILL)
        _ = try child.waitForExit()
    }

    /// Sends SIGTERM and waits for a clean exit. All pending work has been committed when this returns.
    func stop(seconds: Double = 60) throws {
        child.signal(SIGTERM)
        let code = try waitForExit(seconds: seconds)
        if code != 0 { throw UnmetExpectation("expected exit code 0 after SIGTERM, got \(code); \(diagnostics)") }
        if log.contains("code=stopped_uncommitted") {
            throw UnmetExpectation("the daemon stopped without a final commit; \(diagnostics)")
        }
    }

    func waitForExit(seconds: Double = 60) throws -> Int32 {
        try child.waitForExit(seconds: seconds, context: { self.diagnostics })
    }
}

/// A stand-in for systemd. It receives notifications on its own thread, so that the service never blocks.
private final class ServiceManager: Sendable {
    let path: String
    private let received = Received()

    /// The state that the receiving thread shares with the tests.
    private final class Received: Sendable {
        let messages = Mutex<[String]>([])
        let shouldStop = Atomic<Bool>(false)
    }

    var messages: [String] { received.messages.withLock { $0 } }

    init(_ path: String) throws {
        self.path = path
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        guard descriptor >= 0, path.utf8.count < 108 else {
            throw UnmetExpectation("cannot create the notify socket, or its path is too long")
        }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
        let bound = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        guard bound == 0 else { throw UnmetExpectation("cannot bind the notify socket at \(path)") }
        Thread.detachNewThread { [received] in ServiceManager.receive(descriptor, received) }
    }

    private static func receive(_ descriptor: Int32, _ received: Received) {
        var timeout = timeval(tv_sec: 0, tv_usec: 200_000)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        var bytes = [UInt8](repeating: 0, count: 4_096)
        while !received.shouldStop.load(ordering: .relaxed) {
            let count = recv(descriptor, &bytes, bytes.count, 0)
            if count <= 0 { continue }
            let text = String(decoding: bytes.prefix(count), as: UTF8.self)
            if text != "WATCHDOG=1" { received.messages.withLock { $0.append(text) } }
        }
        close(descriptor)
    }

    deinit {
        received.shouldStop.store(true, ordering: .relaxed)
        unlink(path)
    }
}
