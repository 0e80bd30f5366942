// `rfmd reload` makes a running daemon, sender and receiver apply their changed configuration file.
// The command exits once they have applied or rejected the file.
import Config
import Glibc
import Hosting
import Model
import Options
import Processes
import TextIO

enum ReloadCommand {
    static func run(_ invocation: Invocation) throws {
        let processes = try targets(invocation)
        for process in processes {
            try reload(process)
            printError("The \(role(of: process)) (process \(process)) has applied the configuration.\n")
        }
        // A running sender reports its orphaned queues itself.
        if invocation.operands.isEmpty && !processes.contains(where: { role(of: $0) == .sender }) {
            (try? Configuration.load(invocation.configPath, usesTopics: false))?.printOrphanWarnings()
        }
        let process = processes[0]
        if role(of: process) == .receiver { return }
        if role(of: process) == .sender {
            NextStep("watch the deliveries", invocation.suggestedCommand(["deliver", "status"]))
                .show(afterMachineOutput: !invocation.operands.isEmpty)
        } else if let path = invocation.value("config") ?? RunningService(process)?.configurationPath {
            // If a process id was given, the caller is probably systemd, which logs the output. In that case, show the
            // step only at a terminal.
            NextStep(
                "list the customers under the new rules",
                invocation.suggestedCommand(["query", "--config", path], keeping: [])
            ).show(afterMachineOutput: !invocation.operands.isEmpty)
        }
    }

    private static func role(of process: pid_t) -> RunningService.Role { RunningService(process)?.role ?? .daemon }

    /// Returns the processes to reload, selected either by process id or by configuration file. The daemon comes first,
    /// so that a sender does not apply a file that the daemon rejects.
    private static func targets(_ invocation: Invocation) throws -> [pid_t] {
        let path = invocation.configPath
        if let operand = invocation.operands.first {
            guard let process = pid_t(operand), process > 1 else {
                throw invocation.usageError(
                    "'\(operand)' is not a process id; to specify a configuration file, use --config")
            }
            if invocation.value("config") != nil, RunningService(process)?.reads(path) != true {
                throw invocation.failure("process \(process) is not a daemon running with \(path)")
            }
            return [process]
        }
        try invocation.requireConfigurationFile()
        guard access(path, F_OK) == 0 else {
            throw invocation.failure("\(path): \(String(cString: strerror(errno)))", code: ExitCode.configuration)
        }
        let processes = RunningService.all(.daemon, reading: path).map(\.process)
        let all = processes + [.sender, .receiver].flatMap { RunningService.all($0, reading: path) }.map(\.process)
        guard !all.isEmpty else {
            let settings = try? Configuration.load(path, usesTopics: false).settings
            let exit = invocation.failure(invocation.missingDaemonText)
            NextStep("if no daemon is running, start one", invocation.startCommand(settings)).show()
            throw exit
        }
        if processes.count > 1 {
            let exit = invocation.failure("\(processes.count) daemons are running with \(path), so none was reloaded")
            let commands = processes.map { invocation.suggestedCommand(["reload"], operands: [String($0)]) }
            NextStep("reload each by its process id", commands.joined(separator: "\n  ")).show()
            throw exit
        }
        try all.forEach(requireStarted)
        return all
    }

    /// Until a process handles its signals, SIGHUP would end it.
    static func requireStarted(_ process: pid_t) throws(TextFailure) {
        if StopSignals.areHandled(by: process) { return }
        throw TextFailure(text: "the \(role(of: process)) (process \(process)) has only just started: try again")
    }

    static func reload(_ process: pid_t) throws(TextFailure) {
        // SIGHUP terminates many programs, so make sure that the process is rfmd.
        if ProcessList.isRfmd(process) == false {
            throw TextFailure(text: "process \(process) is not rfmd")
        }
        let role = role(of: process)
        switch try ReloadClient.reload(process, name: role.rawValue, isDaemon: role == .daemon) {
        case .rejected(let failure): throw failure
        case .applied(let notes):
            for line in notes {
                printError(line.hasPrefix(ReloadResponse.warningPrefix) ? "\(line)\n" : "Changed: \(line).\n")
            }
        }
    }
}
