// Starts a program without a shell, and waits for it.
import Glibc
import Model

package enum Spawn {
    /// `streams` become the child's standard input, output and error, as far as they go. `variables` are added to its
    /// environment. With `isOwnGroup`, a signal to the negated id also reaches what the child has started.
    package static func start(
        _ program: String, _ arguments: [String], variables: [String] = [], streams: [Int32], isOwnGroup: Bool = false
    ) throws(TextFailure) -> pid_t {
        var (actions, attributes, noSignals) = (posix_spawn_file_actions_t(), posix_spawnattr_t(), sigset_t())
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        for (number, stream) in streams.enumerated() {
            posix_spawn_file_actions_adddup2(&actions, stream, Int32(number))
        }
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // The child would inherit that this process blocks its stop signals.
        posix_spawnattr_setsigmask(&attributes, &noSignals)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | (isOwnGroup ? POSIX_SPAWN_SETPGROUP : 0)))
        var pointers = arguments.map { strdup($0) } + [nil]
        let added = variables.map { strdup($0) }
        defer { for pointer in pointers + added { free(pointer) } }
        // Of two variables with the same name, the first counts.
        var environment = added + sequence(first: environ) { $0.pointee == nil ? nil : $0 + 1 }.map(\.pointee)
        var process: pid_t = 0
        let code = posix_spawnp(&process, program, &actions, &attributes, &pointers, &environment)
        guard code == 0 else { throw TextFailure(text: "cannot run \(program): \(String(cString: strerror(code)))") }
        return process
    }

    /// Returns the status as `waitpid` reports it.
    package static func wait(for process: pid_t) -> Int32 {
        var status: Int32 = 0
        while waitpid(process, &status, 0) < 0 && errno == EINTR {}
        return status
    }

    /// Returns a pipe that a child gets only through `streams`.
    package static func pipe() throws(TextFailure) -> (reading: Int32, writing: Int32) {
        var ends: [Int32] = [0, 0]
        guard Glibc.pipe(&ends) == 0 else { throw TextFailure(text: String(cString: strerror(errno))) }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        return (ends[0], ends[1])
    }
}
