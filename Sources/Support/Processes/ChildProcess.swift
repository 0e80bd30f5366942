// Runs one of rfmd's own commands in a child process, and collects what it prints.
import Glibc
import Model
import Threads

package final class ChildProcess: Sendable {
    /// Limits for a child that reads untrusted files. `posix_spawn` cannot set them, so the child finds them in its
    /// environment, and applies them before it runs its command.
    package struct Limits {
        package var memoryBytes: Int
        /// Processor time.
        package var seconds: Int

        package init(memoryBytes: Int, seconds: Int) {
            self.memoryBytes = memoryBytes
            self.seconds = seconds
        }

        private static let variable = "RFMD_CHILD_LIMITS"

        fileprivate var environment: [String] {
            ["\(Self.variable)=\(memoryBytes),\(seconds)", "SWIFT_BACKTRACE=enable=no"]
        }

        static var inherited: Limits? {
            let numbers = getenv(variable).map { String(cString: $0).split(separator: ",").compactMap { UInt64($0) } }
            guard let numbers, numbers.count == 2 else { return nil }
            return Limits(memoryBytes: Int(clamping: numbers[0]), seconds: Int(clamping: numbers[1]))
        }

        /// Also forbids a core file, which would hold the files' contents, and ends this process with its parent.
        func apply() {
            for (resource, value) in [(RLIMIT_DATA, memoryBytes), (RLIMIT_CPU, seconds), (RLIMIT_CORE, 0)] {
                var limit = rlimit(rlim_cur: rlim_t(value), rlim_max: rlim_t(value))
                // This fails only if a lower limit is already in force.
                setrlimit(__rlimit_resource_t(resource.rawValue), &limit)
            }
            SystemThread.detached("parent-watch") {
                // Only the parent holds the other end of standard output.
                var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
                while poll(&output, 1, -1) <= 0 {}
                _exit(ExitCode.failure)
            }
        }
    }

    private let process: pid_t
    private let output: Int32

    private static let maxOutputBytes = 4_096
    private static let inputVariable = "RFMD_CHILD_INPUT"

    /// Whether a service has started this process with an `input`.
    package static var isChild: Bool { getenv(inputVariable) != nil }

    /// Reads the `input` with which a service has started this process. Returns nil if there is none.
    package static func readInputFromParent() -> [UInt8]? {
        guard isChild else { return nil }
        var input: [UInt8] = []
        while case let byte = getchar(), byte != EOF { input.append(UInt8(byte)) }
        return input
    }

    /// The default `program` is the running executable, even if an upgrade has since replaced its file.
    /// `input` may hold secrets, so it goes through a socket, and neither into a file nor into the arguments.
    package init(program: String = "/proc/self/exe", _ arguments: [String], input: [UInt8] = [], limits: Limits? = nil)
        throws(TextFailure)
    {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw TextFailure(text: String(cString: strerror(errno)))
        }
        defer { close(ends[1]) }
        let variables = (limits?.environment ?? []) + (input.isEmpty ? [] : ["\(Self.inputVariable)=1"])
        do {
            process = try Spawn.start(
                program, ["rfmd"] + arguments, variables: variables, streams: [ends[1], ends[1], ends[1]])
        } catch {
            close(ends[0])
            throw error
        }
        output = ends[0]
        // If memory runs out, the kernel should end the child and spare the services.
        let score = open("/proc/\(process)/oom_score_adj", O_WRONLY | O_CLOEXEC)
        _ = write(score, "1000", 4)
        close(score)
        SystemThread.detached("child-input") { [self] in pass(input) }
    }

    /// This blocks if the input exceeds the socket's buffer, until the child reads it or ends.
    private func pass(_ input: [UInt8]) {
        var rest = input[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { send(output, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            if count < 0 && errno != EINTR { break }
            rest = rest.dropFirst(max(count, 0))
        }
        shutdown(output, Int32(SHUT_WR))
    }

    deinit { close(output) }

    /// On a busy machine the child then hardly runs, so this suits only a job that nobody waits for.
    package func lowerPriority() { setpriority(__priority_which_t(PRIO_PROCESS.rawValue), id_t(process), 10) }

    package func terminate() { kill(process, SIGTERM) }

    /// Returns whether the exit code was 0, and the end of the output.
    package func waitForExit(patience: Int) -> (hasSucceeded: Bool, output: String) {
        var text = ArraySlice<UInt8>()
        let ending = waitForExit(patience: patience) { text = (text + $0).suffix(Self.maxOutputBytes) }
        return (ending.hasSucceeded, String(decoding: text, as: UTF8.self) + (ending.cause ?? ""))
    }

    /// Passes on the output as it arrives. `cause` is nil unless the child was killed. That happens once it has printed
    /// nothing for `patience` seconds, as when it writes to a network share that has gone.
    package func waitForExit(patience: Int, onOutput: (ArraySlice<UInt8>) -> Void) -> (
        hasSucceeded: Bool, cause: String?
    ) {
        var block = [UInt8](repeating: 0, count: Self.maxOutputBytes)
        var (timeout, ending) = (timeval(tv_sec: patience, tv_usec: 0), String?.none)
        setsockopt(output, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        while case let count = read(output, &block, block.count), count != 0 {
            if count > 0 {
                onOutput(block[..<count])
            } else if errno != EINTR {
                kill(process, SIGKILL)
                ending = "it was ended after \(patience) s without progress"
                break
            }
        }
        let status = Spawn.wait(for: process)
        let signal = status & 0x7F
        if signal != 0 { ending = ending ?? "it was ended by signal \(signal)" }
        return (status == 0, ending)
    }
}
