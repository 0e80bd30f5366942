// `rfmd reload`: what systemd runs to have a new configuration taken over. It ends when that is done, or refused.
import Glibc
import Options
import Telemetry
import Worker

/// How the daemon tells the process that sent it SIGHUP what came of it.
enum ReloadAnswer {
    static let taken = "taken"
    private static let mostBytes = 32_000

    static func address(of process: pid_t) -> String { "@rfmd-reload-\(process)" }

    /// Nobody hears it where the signal came from another program, such as kill.
    static func send(_ text: String, to process: pid_t) {
        _ = LocalDatagram.send(String(decoding: text.utf8.prefix(mostBytes), as: UTF8.self), to: address(of: process))
    }
}

enum ReloadCommand {
    /// Longer than the daemon itself waits for brokers, and less than systemd waits for this, ms.
    private static let patience: Int64 = 50_000

    static func run(_ invocation: Invocation) -> Int32 {
        guard let process = pid_t(invocation.operands[0]), process > 1 else {
            printError("rfmd reload: '\(invocation.operands[0])' is no process id\n")
            return ExitCode.usage
        }
        // Many programs end when they get this signal.
        if let name = MemoryLimit.text(of: "/proc/\(process)/comm"), name != "rfmd\n" {
            return fail("the process \(process) is no rfmd")
        }
        guard let answers = LocalMailbox(at: ReloadAnswer.address(of: getpid())) else {
            return fail("cannot listen for an answer: \(String(cString: strerror(errno)))")
        }
        // Queued, so that the daemon can tell it from the end of its terminal.
        guard sigqueue(process, SIGHUP, sigval()) == 0 else {
            return fail("the process \(process): \(String(cString: strerror(errno)))")
        }
        let until = TrustedClock.monotonic() + patience
        while TrustedClock.monotonic() < until {
            switch answers.next(milliseconds: 200) {
            case ReloadAnswer.taken?: return ExitCode.done
            case let reason?: return fail("refused, and the configuration before stays in force:\n\(reason)")
            case nil: if kill(process, 0) != 0 { return fail("the process \(process) has ended") }
            }
        }
        return fail("no answer in \(patience / 1_000) s: its log says more")
    }

    private static func fail(_ text: String) -> Int32 {
        printError("rfmd reload: \(text)\n")
        return ExitCode.failed
    }
}
