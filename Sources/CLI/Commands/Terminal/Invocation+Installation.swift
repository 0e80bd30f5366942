// Decides how the services of a configuration are run, so that a suggested command starts or stops the right thing.
import Glibc
import Options
import Processes
import Settings
import TextIO

extension Invocation {
    /// `settings` is nil if the configuration cannot be loaded.
    func installation(_ settings: Settings?) -> Installation {
        let isServingByHand = command == "serve" && !ProcessSetup.isSystemdService
        if isForServeUnit && !isServingByHand { return .serveUnit }
        // The separate services also work on the embedded log, for those who choose them.
        let isServe = command == "serve" || settings?.data != nil && !startsService
        return isServe ? .serve : isForService ? .units : .processes
    }

    /// Whether the machine runs systemd, and the configuration is that of rfmd-serve.service.
    var isForServeUnit: Bool {
        Installation.hasSystemd && (configPath == ServeUnit.configPath || isSameFile(configPath, ServeUnit.configPath))
    }

    /// Whether the machine runs systemd, and the configuration is that of rfmd.service, which sets `RFMD_CONFIG`.
    private var isForService: Bool {
        let servicePath =
            getenv("RFMD_CONFIG").map { String(cString: $0) } ?? UnitDefaults.configPath ?? OptionTable.defaultConfig
        return configPath == servicePath && Installation.hasSystemd
    }

    /// Whether this command runs a service that keeps files.
    private var startsService: Bool {
        ["serve", "run"].contains(command) || ["cockpit", "deliver"].contains(command) && operands.isEmpty
    }

    /// Whether a daemon on this machine runs with this configuration.
    var isDaemonRunning: Bool { !RunningService.all(.daemon, reading: configPath).isEmpty }

    /// Only root can tell which file another user's daemon reads.
    var missingDaemonText: String {
        "found no daemon on this machine running with \(configPath)"
            + (geteuid() == 0 ? "" : ". If another user runs it, repeat this command as that user or as root")
    }

    /// The command that starts the daemon. `verb` is the one for systemctl.
    func startCommand(_ settings: Settings?, verb: String = "start") -> String {
        let installation = installation(settings)
        if let unit = installation.unit { return "systemctl \(verb) \(unit)" }
        // The default file of `rfmd serve` is not that of the other commands.
        return installation.isServe
            ? suggestedCommand(["serve", "--config", configPath], keeping: []) : suggestedCommand(["run"])
    }

    func startStep(_ settings: Settings) -> NextStep {
        NextStep(installation(settings).isServe ? "start rfmd" : "start the daemon", startCommand(settings))
    }

    /// Other commands give the few files that they create to the folder's owner. A service keeps creating files.
    func refuseServiceAsRoot() throws {
        var folder = stat()
        guard geteuid() == 0, startsService, isForServeUnit, stat(ServeUnit.folder, &folder) == 0, folder.st_uid != 0
        else { return }
        // A unit that was started too early has left a folder without a shop. Root takes it back to create one, because
        // systemd gives a folder's contents to the service only if the folder itself has another owner.
        if command == "serve" && access(configPath, F_OK) != 0 && chown(ServeUnit.folder, 0, 0) == 0 { return }
        let exit = failure("as root, this would leave files in \(ServeUnit.folder) that its service cannot use")
        NextStep("start the service", "systemctl start \(ServeUnit.name)").show()
        if !operands.isEmpty {
            NextStep("import the files", suggestedCommand(["import", "--send", "--fit"], operands: operands)).show()
        }
        throw exit
    }
}
