// Passes an email to the local mail server through the `sendmail` program.
import Glibc
import Model
import TextIO

package enum Sendmail {
    private static let programs = ["/usr/sbin/sendmail", "/usr/lib/sendmail"]

    package static func send(to addresses: [String], _ write: (Output) throws(TextFailure) -> Void) throws(TextFailure)
    {
        guard
            let program = findInPath("sendmail")
                ?? programs.first(where: { access($0, X_OK) == 0 })
        else {
            throw TextFailure(
                text: "sendmail was not found on this machine: install a mail server, such as Debian's msmtp-mta")
        }
        var pipeEnds: [Int32] = [0, 0]
        guard pipe(&pipeEnds) == 0 else { throw TextFailure(text: String(cString: strerror(errno))) }
        for end in pipeEnds { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, pipeEnds[0], STDIN_FILENO)
        // `-i` stops a line with a single dot from ending the message. `--` stops an address from being read as an
        // option.
        let arguments = [program, "-i", "--"] + addresses
        var pointers = arguments.map { strdup($0) } + [nil]
        defer { for pointer in pointers { free(pointer) } }
        var child: pid_t = 0
        let code = posix_spawn(&child, program, &actions, nil, &pointers, environ)
        close(pipeEnds[0])
        guard code == 0 else {
            close(pipeEnds[1])
            throw TextFailure(text: "\(program): \(String(cString: strerror(code)))")
        }
        signal(SIGPIPE, SIG_IGN)
        let output = Output(descriptor: pipeEnds[1], name: program)
        do { try write(output) } catch {
            // sendmail would take the end of its input for the end of the message.
            kill(child, SIGKILL)
            throw error
        }
        output.flush()
        close(pipeEnds[1])
        var status: Int32 = 0
        while waitpid(child, &status, 0) < 0 && errno == EINTR {}
        guard output.failure == nil, status == 0 else {
            throw TextFailure(text: "\(program) did not accept the mail")
        }
    }

    private static func findInPath(_ name: String) -> String? {
        let folders = (getenv("PATH").map { String(cString: $0) } ?? "").split(separator: ":")
        return folders.map { "\($0)/\(name)" }.first { access($0, X_OK) == 0 }
    }
}
