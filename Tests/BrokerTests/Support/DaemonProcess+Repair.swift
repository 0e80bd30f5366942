// Does what an operator does after a refusal: asks `rfmd status`, and runs the command that it names.
import Foundation
import TestSupport
import Testing

extension DaemonProcess {
    /// Returns the only command in the log of a daemon that has refused, once `rfmd status` has named the same one.
    func namedRepair() throws -> String {
        try #require(try waitForExit() == 1, "\(log)")
        let commands = log.matches(of: /code=fatal_error .* repair="([^"]+)"/).map { String($0.1) }
        try #require(commands.count == 1, "\(log)")
        let status = try Command.run(Repository.binary(), ["status", "--config", configuration])
        #expect(status.status == 1 && status.errorText.contains("\n  \(commands[0])\n"), "\(status.errorText)")
        return commands[0]
    }

    /// Pastes the named command into a shell at a terminal, and answers its question with yes.
    func runRepair(containing part: String) throws {
        let command = try namedRepair()
        try #require(command.contains(part), "\(log)")
        let terminal = """
            import os, pty, sys
            os.chdir(os.path.dirname(sys.argv[2]))
            os.environ["PATH"] += ":" + os.environ["KAFKA_HOME"] + "/bin"
            sys.exit(pty.spawn(["/bin/sh", "-c", sys.argv[1]]) != 0)
            """
        let run = try Command.run("python3", ["-c", terminal, command, configuration], input: Data("yes\n".utf8))
        try #require(run.status == 0, "\(command): \(run.outputText)\(run.errorText)")
    }

    /// Checks that the named command starts this daemon with `--rebuild`, and starts it so.
    func startNamedRebuild() throws -> DaemonProcess {
        #expect(try namedRepair() == "\(try Repository.binary()) run --rebuild --config \(configuration)")
        return try DaemonProcess(String(contentsOfFile: configuration, encoding: .utf8), arguments: ["--rebuild"])
    }
}
