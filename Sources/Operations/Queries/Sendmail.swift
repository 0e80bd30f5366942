// Passes an email to the local mail server through the `sendmail` program.
import Glibc
import Model
import Processes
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
        let (reading, writing) = try Spawn.pipe()
        let child: pid_t
        do {
            defer { close(reading) }
            // `-i` stops a line with a single dot from ending the message. `--` stops an address from being read as an
            // option.
            child = try Spawn.start(program, [program, "-i", "--"] + addresses, streams: [reading])
        } catch {
            close(writing)
            throw error
        }
        signal(SIGPIPE, SIG_IGN)
        let output = Output(descriptor: writing, name: program)
        do { try write(output) } catch {
            // sendmail would take the end of its input for the end of the message.
            kill(child, SIGKILL)
            throw error
        }
        output.flush()
        close(writing)
        guard Spawn.wait(for: child) == 0, output.failure == nil else {
            throw TextFailure(text: "\(program) did not accept the mail")
        }
    }

    private static func findInPath(_ name: String) -> String? {
        let folders = (getenv("PATH").map { String(cString: $0) } ?? "").split(separator: ":")
        return folders.map { "\($0)/\(name)" }.first { access($0, X_OK) == 0 }
    }
}
