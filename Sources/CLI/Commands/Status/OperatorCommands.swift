// Spells the commands of a repair for this machine, so that they can be pasted into any shell in any folder.
import Cockpit
import Config
import Daemon
import Glibc
import Options
import Settings
import TextIO

struct OperatorCommands: Sendable {
    /// The words before the name of a command, already quoted.
    var program = "rfmd"
    /// Nil for the default file.
    var configPath: String?
    /// The units to start after a repair, or nil if systemd does not run this daemon.
    var units: [String]?
    /// Whether `rfmd serve` runs the services. It keeps running when its daemon refuses to.
    var isServe = false

    private static let otherUnits = ["rfmd-cockpit", "rfmd-deliver"]

    /// The unit that runs the daemon.
    private var unit: String { isServe ? ServeUnit.name : "rfmd" }
    private var environmentFile: String { "/etc/default/\(unit)" }

    /// What the user must do before they paste a repair, as a sentence with a trailing space. It may be empty.
    var precondition: String { isServe && units == nil ? "First stop 'rfmd serve'. " : "" }

    func rfmd(_ words: [String]) -> String {
        "\(program) \(ShellText.line(words + (configPath.map { ["--config", $0] } ?? [])))"
    }

    /// Joins `steps` so that the first failure ends them. Under systemd, it stops the services, and starts them
    /// again in any case, so that a failed or declined repair leaves nothing down that could run.
    func whileStopped(_ steps: [String]) -> String {
        guard let units else { return steps.joined(separator: " && ") }
        let stop = ShellText.line(["systemctl", "stop", unit] + (isServe ? [] : Self.otherUnits))
        let start = ShellText.line(["systemctl", "start"] + units)
        return "systemctl reset-failed \(unit); \(([stop] + steps).joined(separator: " && ")); \(start)"
    }

    /// Starts the daemon once with `--rebuild`. The option must not stay, or it would accept later losses too.
    var rebuild: String {
        if units == nil { return rfmd([isServe ? "serve" : "run", "--rebuild"]) }
        // The file's last line may lack its newline.
        return "printf '\\nRFMD_OPTS=--rebuild\\n' >> \(environmentFile); systemctl reset-failed \(unit); "
            + "systemctl restart \(unit); sed -i '/^RFMD_OPTS=--rebuild$/d' \(environmentFile)"
    }
}

extension OperatorCommands {
    fileprivate static var thisProgram: String {
        let name = CommandLine.arguments.first ?? "rfmd"
        return ShellText.word(name.contains("/") ? absolutePath(name) : name)
    }

    init(_ invocation: Invocation, _ settings: Settings) {
        let installation = invocation.installation(settings)
        (program, isServe) = (Self.thisProgram, installation.isServe)
        // `rfmd serve` has a default file of its own.
        let isDefault = invocation.configPath == OptionTable.defaultConfig && !isServe
        configPath = isDefault ? nil : invocation.absoluteConfigPath
        if installation.unit == nil { return }
        let enabled = Files.names(inFolder: "/etc/systemd/system/multi-user.target.wants") ?? []
        useService(
            units: [unit] + Self.otherUnits.filter { !isServe && enabled.contains("\($0).service") },
            hasCredentials: getenv("CREDENTIALS_DIRECTORY") != nil,
            hasEnvironmentFile: access(environmentFile, F_OK) == 0)
    }

    /// Gives the commands the secrets that the service has.
    mutating func useService(units: [String], hasCredentials: Bool, hasEnvironmentFile: Bool) {
        self.units = units
        // The service's own folder of credentials vanishes when it stops. This is the one that the manual sets up.
        if hasCredentials { program = "env CREDENTIALS_DIRECTORY=/etc/rfmd/credentials \(program)" }
        // A shell would misread a value with a space or a dollar sign, so systemd reads the file.
        if hasEnvironmentFile {
            program =
                "systemd-run --quiet --pty --wait --collect --same-dir -p EnvironmentFile=\(environmentFile) \(program)"
        }
    }
}

/// Symbolic links stay, because their targets may change before a suggested command is run.
private func absolutePath(_ path: String) -> String {
    path.hasPrefix("/") ? path : "\(resolvedPath(".") ?? ".")/\(path)"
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
