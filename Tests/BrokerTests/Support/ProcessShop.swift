// A shop that runs as real processes. A test supplies the configuration, and gets the services and commands that use it.
import Foundation
import TestSupport
import Testing

protocol ProcessShop {
    /// Holds the configuration file, and whatever else the test keeps beside it.
    var files: TemporaryFolder { get }
    /// The configuration. Every service and command reads it anew, so a test may change it in between.
    var yaml: String { get }
}

extension ProcessShop {
    /// The path at which a test saves the backup that it restores later.
    var backup: String { files.url("night.rfmbackup").path }

    /// Writes the configuration to a file and returns its path.
    func writeConfiguration() throws -> String { try files.write(yaml, to: "rfmd.yaml") }

    /// Starts the daemon or another service, and waits until it is ready.
    func start(_ subcommand: String = "run", _ arguments: [String] = []) throws -> DaemonProcess {
        try DaemonProcess(yaml, subcommand: subcommand, arguments: arguments).awaitReady()
    }

    /// Runs a command, which may fail.
    @discardableResult func command(_ arguments: String...) throws -> Command { try command(arguments) }

    func command(_ arguments: [String], input: String = "") throws -> Command {
        try Command.run(Repository.binary(), arguments + ["--config", writeConfiguration()], input: Data(input.utf8))
    }

    /// Runs a command that must exit with `status`, and returns all that it printed.
    @discardableResult func rfmd(_ arguments: String..., input: String = "", status: Int32 = 0) throws -> String {
        let run = try command(arguments, input: input)
        try #require(run.status == status, "\(arguments): \(run.outputText)\(run.errorText)")
        return run.outputText + run.errorText
    }

    /// Takes backups until `read` finds `expected` in one, which also means that any catch-up has ended.
    func awaitBackup<Content: Equatable>(
        with expected: Content, savingTo path: String?, read: (_ path: String) throws -> Content
    ) throws {
        let file = path ?? files.url("probe.rfmbackup").path
        var found = ""
        try wait(for: "a backup with \(expected)", context: found) {
            let saved = try command("backup", file)
            found = saved.errorText
            if saved.status != 0 { return false }
            let content = try read(file)
            found = "\(content)"
            return content == expected
        }
    }
}
