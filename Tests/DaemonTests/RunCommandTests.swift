// Tests `rfmd run` and `rfmd demo` at start-up: their output while no broker responds, and how they stop.
import Foundation
import TestSupport
import Testing

@Suite struct RunCommandTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    /// A running `rfmd` process and its log file.
    private struct RunningProcess {
        let child: BackgroundProcess
        let log: URL

        func output() throws -> String { try String(contentsOf: log, encoding: .utf8) }

        func await(_ text: String) throws {
            try wait(for: "'\(text)'", seconds: 120, context: "\((try? output()) ?? "")") {
                if !child.process.isRunning { throw UnmetExpectation("the process exited: \(try output())") }
                return try output().contains(text)
            }
        }

        /// Returns the exit status, or the negated number of the signal that killed the process.
        func stop() throws -> Int32 {
            child.signal(SIGTERM)
            return try child.waitForExit(seconds: 120) { (try? output()) ?? "" }
        }
    }

    private func start(_ arguments: [String], of program: String? = nil, environment: [String: String] = [:]) throws
        -> RunningProcess
    {
        let log = folder.url("log")
        return RunningProcess(
            child: try BackgroundProcess(
                try program ?? Repository.binary(), arguments, environment: environment, log: log),
            log: log)
    }

    /// Starts `rfmd`, waits until its output contains `text`, and stops it.
    private func runAndStop(_ arguments: [String], after text: String) throws -> (output: String, status: Int32) {
        let running = try start(arguments)
        try running.await(text)
        let status = try running.stop()
        return (try running.output(), status)
    }

    private static let patientClient = PreloadLibrary("Tests/DaemonTests/Preload/patient.c")

    /// Starts a daemon whose first request never times out, so that waiting for it is a hang on any machine.
    private func startWithPendingRequest(to bootstrap: String) throws -> RunningProcess {
        let environment = ["LD_PRELOAD": try RunCommandTests.patientClient.path()]
        let running = try start(["run", "--config", try configuration(bootstrap)], environment: environment)
        try running.await("the first request is pending")
        return running
    }

    private func configuration(_ bootstrap: String) throws -> String {
        try folder.write(
            """
            kafka: { bootstrap: "\(bootstrap)" }
            inputs: [{ topic: t }]
            snapshots: { folder: \(folder.url("snapshots").path) }
            cockpit: { listen: "127.0.0.1:0", socket: \(folder.url("socket").path) }

            """, to: "rfmd.yaml")
    }

    /// Nothing listens on port 1.
    @Test func refusedConnectionIsLoggedAndStopIsImmediate() throws {
        let running = try startWithPendingRequest(to: "127.0.0.1:1")
        try running.await("code=brokers_unreachable")
        #expect(try running.stop() == 0)
        let output = try running.output()
        #expect(output.contains("Connection refused"))
        #expect(output.contains("code=stopping_before_start") && output.contains("code=stopped\n"))
    }

    private func startWithoutCoreFile(_ configuration: String, environment: [String: String] = [:]) throws
        -> RunningProcess
    {
        try start(
            ["--core=0", try Repository.binary(), "run", "--config", configuration], of: "/usr/bin/prlimit",
            environment: environment)
    }

    private static let overflow = PreloadLibrary("Tests/DaemonTests/Preload/overflow.c")

    /// The threads are the main one, one that rfmd starts, one of librdkafka, and one of libmicrohttpd.
    @Test(arguments: ["rfmd", "question", "rdk:main", "MHD"]) func aStackOverflowIsReported(thread: String) throws {
        let port = try reservePort()
        let path = try folder.write(
            try String(contentsOfFile: configuration("127.0.0.1:1"), encoding: .utf8)
                + "http: { listen: \"127.0.0.1:\(port)\" }\n", to: "rfmd.yaml")
        let running = try startWithoutCoreFile(
            path, environment: ["LD_PRELOAD": try Self.overflow.path(), "OVERFLOW_THREAD": thread])
        try wait(for: "the crash", context: (try? running.output()) ?? "") {
            _ = try Command.run("curl", ["--noproxy", "*", "http://127.0.0.1:\(port)/livez"])
            return !running.child.process.isRunning
        }
        #expect(try running.child.waitForExit() == -SIGSEGV)
        #expect(try running.output().contains("rfmd: crashed because of a bug"))
    }

    /// systemd's watchdog sends SIGABRT from outside, so no faulting instruction raises the signal again after the
    /// handler returns.
    @Test func externalAbortSignalTerminatesTheDaemon() throws {
        let running = try startWithoutCoreFile(try configuration("127.0.0.1:1"))
        try running.await("code=brokers_unreachable")
        running.child.signal(SIGABRT)
        try wait(for: "the process to exit") { !running.child.process.isRunning }
        #expect(running.child.process.terminationReason == .uncaughtSignal)
        #expect(running.child.process.terminationStatus == SIGABRT)
        #expect(try running.output().contains("crashed because of a bug"))
    }

    /// When a terminal closes, the kernel sends SIGHUP to the process that was started in it.
    @Test func closingTheTerminalStopsTheDaemon() throws {
        let path = try configuration("127.0.0.1:1")
        let log = folder.url("in-terminal")
        try Data().write(to: log)
        let process = folder.url("pid")
        let command =
            "printf $$ > '\(process.path)'; exec '\(try Repository.binary())' run --config '\(path)' 2>> '\(log.path)'"
        let terminal = try start(
            ["-c", "import pty, sys; pty.spawn(['/bin/sh', '-c', sys.argv[1]])", command], of: "/usr/bin/python3")
        let daemonInTerminal = RunningProcess(child: terminal.child, log: log)
        try daemonInTerminal.await("code=brokers_unreachable")
        try expectResponse(toReloadOf: try String(contentsOf: process, encoding: .utf8))
        terminal.child.signal(SIGKILL)
        try wait(for: "the process to exit") { try daemonInTerminal.output().contains("code=stopped\n") }
    }

    #if SLOW_TESTS
    /// Outside a terminal, SIGHUP requests a configuration reload, and `rfmd reload` receives the result.
    @Test func hangupDoesNotStopAService() throws {
        let path = try configuration("127.0.0.1:1")
        let service = try start(["run", "--config", path], environment: ["NOTIFY_SOCKET": "@rfmd-nobody"])
        try service.await("code=brokers_unreachable")
        service.child.signal(SIGHUP)
        try service.await("code=config_rejected")
        try expectResponse(toReloadOf: String(service.child.pid))
        #expect(try service.stop() == 0)
        let cockpit = try start(["cockpit", "--config", path], environment: ["NOTIFY_SOCKET": "@rfmd-nobody"])
        try cockpit.await("code=cockpit_listening")
        cockpit.child.signal(SIGHUP)
        try cockpit.await("code=cockpit_reload_unsupported")
        #expect(
            try Command.run(try Repository.binary(), ["reload", String(cockpit.child.pid)]).errorText.contains(
                "restart it"))
        #expect(try cockpit.stop() == 0)
    }
    #endif

    /// The reload signal would terminate many other programs.
    @Test func reloadDoesNotSignalOtherPrograms() throws {
        let other = try start(["60"], of: "/bin/sleep")
        let reload = try Command.run(try Repository.binary(), ["reload", String(other.child.pid)])
        #expect(reload.status == 1 && reload.errorText.contains("is not rfmd"), "\(reload)")
        #expect(other.child.process.isRunning)
        #expect(try Command.run(try Repository.binary(), ["reload", "rfmd"]).status == 64)
    }

    /// Some tools send these signals to every daemon, for example to make it reopen its log. Without a handler, each of
    /// these signals would terminate the process.
    @Test func unusedSignalsAreIgnored() throws {
        let running = try start(["run", "--config", try configuration("127.0.0.1:1")])
        try running.await("code=brokers_unreachable")
        for number in [SIGUSR1, SIGUSR2, SIGALRM, SIGVTALRM, SIGPROF, SIGIO, SIGPWR, SIGSTKFLT, 34, 64] {
            running.child.signal(number)
        }
        #expect(try running.stop() == 0)
        #expect(try running.output().contains("code=stopped\n"))
    }

    /// `nohup` ignores SIGHUP before it starts the program.
    @Test func hangupUnderNohupDoesNotStopTheDaemon() throws {
        let running = try start(
            ["-c", "trap '' HUP; exec '\(try Repository.binary())' run --config \(try configuration("127.0.0.1:1"))"],
            of: "/bin/sh")
        try running.await("code=brokers_unreachable")
        running.child.signal(SIGHUP)
        // rfmd checks for signals once per response, so it has acted on SIGHUP before the second one.
        for _ in 1...2 { try expectResponse(toReloadOf: String(running.child.pid)) }
        #expect(running.child.process.isRunning)
        #expect(try running.stop() == 0)
    }

    private func expectResponse(toReloadOf process: String) throws {
        let reload = try Command.run(try Repository.binary(), ["reload", process])
        #expect(reload.status == 1 && reload.errorText.contains("rfmd is still starting"), "\(reload)")
    }

    /// Setting the `debug` property sends librdkafka's debug output to the log.
    @Test func librdkafkasDebugLinesAreShown() throws {
        let path = try folder.write(
            """
            kafka: { bootstrap: "127.0.0.1:1", properties: { debug: broker } }
            inputs: [{ topic: t }]
            snapshots: { folder: \(folder.url("snapshots").path) }
            """, to: "debug.yaml")
        let run = try runAndStop(["run", "--config", path], after: "facility=CONNECT")
        #expect(run.status == 0 && run.output.contains("INFO librdkafka code=librdkafka facility="))
    }

    /// The port accepts connections but never responds.
    @Test func unresponsiveBrokerDoesNotDelayAStop() throws {
        let listener = try Listener()
        let running = try startWithPendingRequest(to: "127.0.0.1:\(listener.port)")
        #expect(try running.stop() == 0)
        #expect(try running.output().contains("code=stopped\n"))
    }

    #if SLOW_TESTS
    /// Stops the demo both at its start and while it is processing records.
    @Test(arguments: ["These are a few of the events", "(caused by an event)"])
    func demoStopsPromptlyAtAnyStage(text: String) throws {
        let demo = try runAndStop(["demo", "--duration", "5m"], after: text)
        // A demo that ignored the signal would outlast the wait for its exit.
        #expect(demo.status == 0, "\(demo)")
        #expect(demo.output.contains("stopping on request") && demo.output.contains("\nlag  "))
    }

    @Test func demoExplainsItsRejectedRecords() throws {
        let demo = try Command.run(try Repository.binary(), ["demo", "--duration", "2s"])
        #expect(demo.status == 0, "\(demo.errorText)")
        let line = try #require(demo.outputText.split(separator: "\n").first { $0.hasPrefix("rejected") })
        #expect(
            line.contains("sent on purpose, now in the dead-letter topic:") && line.contains("negative_amount"),
            "\(line)")
        #expect(demo.outputText.contains("one day every 100 ms for 2 s."))
    }
    #endif
}

/// Listens on a loopback port and never calls `accept`.
private final class Listener {
    private let descriptor: Int32
    let port: UInt16

    init() throws {
        descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = inet_addr("127.0.0.1")
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let descriptor = descriptor
        let isListening = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, length) == 0 && listen(descriptor, 8) == 0
                    && getsockname(descriptor, $0, &length) == 0
            }
        }
        try #require(isListening)
        port = UInt16(bigEndian: address.sin_port)
    }

    deinit { close(descriptor) }
}
