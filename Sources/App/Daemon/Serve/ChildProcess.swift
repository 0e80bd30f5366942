// Runs one of rfmd's own commands in a child process that gives way to the services, and collects what it prints.
import Glibc
import Model

final class ChildProcess: Sendable {
    private let process: pid_t
    private let output: Int32

    private static let maxOutputBytes = 4_096

    /// The default `program` is the running executable, even if an upgrade has since replaced its file.
    init(program: String = "/proc/self/exe", _ arguments: [String]) throws(TextFailure) {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw TextFailure(text: String(cString: strerror(errno)))
        }
        defer { close(ends[1]) }
        var (actions, attributes, noSignals) = (posix_spawn_file_actions_t(), posix_spawnattr_t(), sigset_t())
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        for stream in [STDOUT_FILENO, STDERR_FILENO] { posix_spawn_file_actions_adddup2(&actions, ends[1], stream) }
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // The child would inherit that this process blocks its stop signals.
        posix_spawnattr_setsigmask(&attributes, &noSignals)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))
        var pointers = (["rfmd"] + arguments).map { strdup($0) } + [nil]
        defer { for pointer in pointers { free(pointer) } }
        var process: pid_t = 0
        let code = posix_spawn(&process, program, &actions, &attributes, &pointers, environ)
        guard code == 0 else {
            close(ends[0])
            throw TextFailure(text: String(cString: strerror(code)))
        }
        (self.process, output) = (process, ends[0])
        setpriority(__priority_which_t(PRIO_PROCESS.rawValue), id_t(process), 10)
        // If memory runs out, the kernel should end the child and spare the services.
        let score = open("/proc/\(process)/oom_score_adj", O_WRONLY | O_CLOEXEC)
        _ = write(score, "1000", 4)
        close(score)
    }

    deinit { close(output) }

    func terminate() { kill(process, SIGTERM) }

    /// Returns whether the exit code was 0, and the end of the output. A child is killed once it has printed nothing for
    /// `patience` seconds, as happens when it writes to a network share that has gone.
    func waitForExit(patience: Int) -> (hasSucceeded: Bool, output: String) {
        var (text, block) = (ArraySlice<UInt8>(), [UInt8](repeating: 0, count: Self.maxOutputBytes))
        var (timeout, ending) = (timeval(tv_sec: patience, tv_usec: 0), String?.none)
        setsockopt(output, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        while case let count = read(output, &block, block.count), count != 0 {
            if count > 0 {
                text = (text + block[..<count]).suffix(Self.maxOutputBytes)
            } else if errno != EINTR {
                kill(process, SIGKILL)
                ending = "it was ended after \(patience) s without progress"
                break
            }
        }
        var status: Int32 = 0
        while waitpid(process, &status, 0) < 0 && errno == EINTR {}
        let signal = status & 0x7F
        if signal != 0 { ending = ending ?? "it was ended by signal \(signal)" }
        return (status == 0, String(decoding: text, as: UTF8.self) + (ending ?? ""))
    }
}
