// Derives the commands that an operator is told to run from the command line of this one.
import Cockpit
import Config
import Folders
import Glibc
import Options
import Processes
import Repairs
import Settings
import TextIO

extension OperatorCommands {
    fileprivate static var thisProgram: String {
        let name = CommandLine.arguments.first ?? "rfmd"
        return ShellText.word(name.contains("/") ? absolutePath(name) : name)
    }

    init(_ invocation: Invocation, _ settings: Settings) {
        let installation = invocation.installation(settings)
        self.init(program: Self.thisProgram, configPath: invocation.absoluteConfigPath)
        isServe = installation.isServe
        if installation.unit == nil { return }
        let enabled = Files.names(inFolder: "/etc/systemd/system/multi-user.target.wants") ?? []
        useService(
            units: [unit] + Self.otherUnits.filter { !isServe && enabled.contains("\($0).service") },
            hasCredentials: getenv("CREDENTIALS_DIRECTORY") != nil,
            hasEnvironmentFile: access(environmentFile, F_OK) == 0)
    }
}

extension Invocation {
    var absoluteConfigPath: String { absolutePath(configPath) }

    /// The commands that the page suggests under `rfmd serve`.
    func serverCommands(_ configuration: Configuration) -> ServerCommands {
        let commands = OperatorCommands(program: OperatorCommands.thisProgram, configPath: absoluteConfigPath)
        let (isUnit, status) = (installation(configuration.settings) == .serveUnit, commands.rfmd(["status"]))
        let input = configuration.settings.inputs.first { $0.format == .native }?.topic.value
        return ServerCommands(
            program: commands.program, options: " --config \(ShellText.word(absoluteConfigPath))",
            status: isUnit ? "systemctl status \(ServeUnit.name)" : status,
            log: isUnit ? "journalctl -u \(ServeUnit.name) -n 50" : status, reload: commands.rfmd(["reload"]),
            input: input.map(ShellText.word))
    }

    /// Call this before the service opens its files.
    func warnOfLostFiles(of service: ServiceFile.Service, _ configuration: Configuration) {
        let commands = OperatorCommands(self, configuration.settings)
        service.warnOfLostFiles(configuration.settings, repair: commands.whileStopped([commands.rfmd(["restore"])]))
    }
}
