// Spells the commands of a repair for this machine, so that they can be pasted into any shell in any folder.
import Glibc
import Processes
import TextIO

package struct OperatorCommands: Sendable {
    /// The words before the name of a command, already quoted.
    package var program = "rfmd"
    package var configPath: String
    /// The units to start after a repair, or nil if systemd does not run this daemon.
    var units: [String]?
    /// Whether `rfmd serve` runs the services. It keeps running when its daemon refuses to.
    package var isServe = false

    package init(program: String = "rfmd", configPath: String, units: [String]? = nil, isServe: Bool = false) {
        self.program = program
        self.configPath = configPath
        self.units = units
        self.isServe = isServe
    }

    package static let otherUnits = ["rfmd-cockpit", "rfmd-deliver"]

    /// The unit that runs the daemon.
    package var unit: String { isServe ? ServeUnit.name : "rfmd" }
    package var environmentFile: String { "/etc/default/\(unit)" }

    /// What the user must do before they paste a repair, as a sentence with a trailing space. It may be empty.
    var precondition: String { isServe && units == nil ? "First stop 'rfmd serve'. " : "" }

    package func rfmd(_ words: [String]) -> String {
        "\(program) \(ShellText.line(words + ["--config", configPath]))"
    }

    /// Joins `steps` so that the first failure ends them. Under systemd, it stops the services, and starts them
    /// again in any case, so that a failed or declined repair leaves nothing down that could run.
    package func whileStopped(_ steps: [String]) -> String {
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

    /// Gives the commands the secrets that the service has.
    package mutating func useService(units: [String], hasCredentials: Bool, hasEnvironmentFile: Bool) {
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
