// Spells the commands of a repair for this machine, so that they can be pasted into any shell in any folder.
import Config
import Daemon
import Glibc
import Options
import TextIO

struct OperatorCommands: Sendable {
    /// The words before the name of a command, already quoted.
    var program = "rfmd"
    /// Nil for the default file.
    var configPath: String?
    /// The units to start after a repair, or nil if systemd does not run this daemon.
    var units: [String]?

    private static let otherUnits = ["rfmd-cockpit", "rfmd-deliver"]

    func rfmd(_ words: [String]) -> String {
        "\(program) \(ShellText.line(words + (configPath.map { ["--config", $0] } ?? [])))"
    }

    /// Joins `steps` so that the first failure ends them. Under systemd, it stops the services, and starts them
    /// again in any case, so that a failed or declined repair leaves nothing down that could run.
    func whileStopped(_ steps: [String]) -> String {
        guard let units else { return steps.joined(separator: " && ") }
        let stop = ShellText.line(["systemctl", "stop", "rfmd"] + Self.otherUnits)
        let start = ShellText.line(["systemctl", "start"] + units)
        return "systemctl reset-failed rfmd; \(([stop] + steps).joined(separator: " && ")); \(start)"
    }

    /// Starts the daemon once with `--rebuild`. The option must not stay, or it would accept later losses too.
    var rebuild: String {
        if units == nil { return rfmd(["run", "--rebuild"]) }
        // The file's last line may lack its newline.
        return "printf '\\nRFMD_OPTS=--rebuild\\n' >> /etc/default/rfmd; systemctl reset-failed rfmd; "
            + "systemctl restart rfmd; sed -i '/^RFMD_OPTS=--rebuild$/d' /etc/default/rfmd"
    }
}

extension OperatorCommands {
    init(_ invocation: Invocation) {
        let name = CommandLine.arguments.first ?? "rfmd"
        program = ShellText.word(name.contains("/") ? absolutePath(name) : name)
        configPath = invocation.configPath == OptionTable.defaultConfig ? nil : invocation.absoluteConfigPath
        guard invocation.isForService else { return }
        let enabled = Files.names(inFolder: "/etc/systemd/system/multi-user.target.wants") ?? []
        useService(
            units: ["rfmd"] + Self.otherUnits.filter { enabled.contains("\($0).service") },
            hasCredentials: getenv("CREDENTIALS_DIRECTORY") != nil,
            hasEnvironmentFile: access("/etc/default/rfmd", F_OK) == 0)
    }

    /// Gives the commands the secrets that the service has.
    mutating func useService(units: [String], hasCredentials: Bool, hasEnvironmentFile: Bool) {
        self.units = units
        // The service's own folder of credentials vanishes when it stops. This is the one that the manual sets up.
        if hasCredentials { program = "env CREDENTIALS_DIRECTORY=/etc/rfmd/credentials \(program)" }
        // A shell would misread a value with a space or a dollar sign, so systemd reads the file.
        if hasEnvironmentFile {
            program =
                "systemd-run --quiet --pty --wait --collect --same-dir -p EnvironmentFile=/etc/default/rfmd \(program)"
        }
    }
}

/// Symbolic links stay, because their targets may change before a suggested command is run.
private func absolutePath(_ path: String) -> String {
    path.hasPrefix("/") ? path : "\(resolvedPath(".") ?? ".")/\(path)"
}

extension Invocation {
    var absoluteConfigPath: String { absolutePath(configPath) }

    /// Call this before the service opens its files.
    func warnOfLostFiles(of service: ServiceFile.Service, _ configuration: Configuration) {
        let commands = OperatorCommands(self)
        service.warnOfLostFiles(configuration.settings, repair: commands.whileStopped([commands.rfmd(["restore"])]))
    }
}
