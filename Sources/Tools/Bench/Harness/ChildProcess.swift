// A child process that a benchmark starts. It is killed if it is still running when the benchmark ends.
import Glibc
import Model

final class ChildProcess {
    let pid: pid_t
    private var hasExited = false

    /// The resource usage and exit status of a process that has exited.
    struct Usage {
        var cpuSeconds: Double
        var peakBytes: Int
        var status: Int32
    }

    /// Starts `path` and appends its stdout and stderr to the file `log`. The child inherits this process's
    /// environment, plus the variables in `environment`.
    init(_ path: String, _ arguments: [String], log: String, environment: [String: String] = [:]) throws(TextFailure) {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, log, O_WRONLY | O_CREAT | O_APPEND, 0o600)
        posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO)
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var ignored = sigset_t()
        sigemptyset(&ignored)
        // The child must not inherit this process's blocked signals or its ignored `SIGPIPE`.
        posix_spawnattr_setsigmask(&attributes, &ignored)
        sigaddset(&ignored, SIGPIPE)
        posix_spawnattr_setsigdefault(&attributes, &ignored)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
        var variables = ChildProcess.environment().filter { variable in
            !environment.keys.contains { variable.hasPrefix($0 + "=") }
        }
        variables += environment.map { "\($0.key)=\($0.value)" }
        let (argumentList, variableList) = (
            ChildProcess.cStringArray([path] + arguments), ChildProcess.cStringArray(variables)
        )
        defer { for text in argumentList + variableList { free(text) } }
        var pid: pid_t = 0
        let error = posix_spawn(&pid, path, &actions, &attributes, argumentList, variableList)
        if error != 0 { throw TextFailure(text: "\(path): \(String(cString: strerror(error)))") }
        self.pid = pid
    }

    deinit {
        if hasExited { return }
        kill(pid, SIGKILL)
        waitpid(pid, nil, 0)
    }

    /// Sends `signal`, if given, and waits for the process to exit.
    func wait(after signal: Int32? = nil) -> Usage {
        if let signal { kill(pid, signal) }
        var status: Int32 = 0
        var usage = rusage()
        while wait4(pid, &status, 0, &usage) < 0 && errno == EINTR {}
        hasExited = true
        return Usage(
            cpuSeconds: ChildProcess.cpuSeconds(usage), peakBytes: usage.ru_maxrss << 10, status: status)
    }

    func isRunning() -> Bool {
        if waitpid(pid, nil, WNOHANG) == pid { hasExited = true }
        return !hasExited
    }

    private static func cpuSeconds(_ usage: rusage) -> Double {
        Double(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec)
            + Double(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6
    }

    private static func cStringArray(_ strings: [String]) -> [UnsafeMutablePointer<CChar>?] {
        strings.map { strdup($0) } + [nil]
    }

    private static func environment() -> [String] {
        var variables: [String] = []
        var cursor = environ
        while let variable = cursor.pointee {
            variables.append(String(cString: variable))
            cursor += 1
        }
        return variables
    }
}
