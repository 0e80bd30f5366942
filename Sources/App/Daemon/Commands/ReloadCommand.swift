// `rfmd reload` is run by systemd to apply a new configuration. It exits once the daemon has applied or rejected it.
import Glibc
import Options
import Telemetry
import Worker

/// The daemon's response to the process that sent it SIGHUP, which reports the result of the reload.
enum ReloadResponse {
    static let applied = "taken"
    private static let maxBytes = 32_000

    static func address(of process: pid_t) -> String { "@rfmd-reload-\(process)" }

    /// Sends the response. It is dropped if the signal came from a program that is not listening, such as kill.
    static func send(_ text: String, to process: pid_t) {
        _ = LocalDatagram.send(String(decoding: text.utf8.prefix(maxBytes), as: UTF8.self), to: address(of: process))
    }
}

enum ReloadCommand {
    /// The timeout in milliseconds. It is longer than the daemon's timeout for brokers, and shorter than systemd's
    /// timeout for this command.
    private static let timeoutMilliseconds: Int64 = 50_000

    static func run(_ invocation: Invocation) -> Int32 {
        guard let process = pid_t(invocation.operands[0]), process > 1 else {
            printError("rfmd reload: '\(invocation.operands[0])' is not a process id\n")
            return ExitCode.usage
        }
        // SIGHUP terminates many programs, so make sure that the process is rfmd.
        if let name = MemoryLimit.contents(of: "/proc/\(process)/comm"), name != "rfmd\n" {
            return fail("process \(process) is not rfmd")
        }
        guard let mailbox = LocalDatagramReceiver(at: ReloadResponse.address(of: getpid())) else {
            return fail("cannot listen for the daemon's response: \(String(cString: strerror(errno)))")
        }
        // Use sigqueue, so that the daemon can distinguish this signal from a terminal hangup.
        guard sigqueue(process, SIGHUP, sigval()) == 0 else {
            return fail("cannot signal process \(process): \(String(cString: strerror(errno)))")
        }
        let until = TrustedClock.monotonic() + timeoutMilliseconds
        while TrustedClock.monotonic() < until {
            switch mailbox.next(milliseconds: 200) {
            case ReloadResponse.applied?: return ExitCode.success
            case let reason?:
                return fail("the new configuration was rejected, and the previous one stays active:\n\(reason)")
            case nil: if kill(process, 0) != 0 { return fail("process \(process) has exited") }
            }
        }
        return fail("no response within \(timeoutMilliseconds / 1_000) s: see the daemon's log")
    }

    private static func fail(_ text: String) -> Int32 {
        printError("rfmd reload: \(text)\n")
        return ExitCode.failure
    }
}
