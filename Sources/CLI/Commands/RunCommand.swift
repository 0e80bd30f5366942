// `rfmd run` loads the configuration and runs the daemon.
import Config
import Daemon
import Hosting
import Options
import Repairs
import Settings

enum RunCommand {
    static func run(_ invocation: Invocation) throws -> Int32 {
        let configuration = try invocation.configuration()
        configuration.settings.log.apply()
        let step = NextStep("start the cockpit in another terminal", invocation.suggestedCommand(["cockpit"]))
        let allowsRebuild = invocation.flags.contains("rebuild")
        let daemon = DaemonProcess(
            configuration, allowsRebuild: allowsRebuild, on: ProcessHost(),
            findRepair: RepairChoice.finder(configuration, invocation), onReady: { step.show(afterMachineOutput: true) }
        )
        let fileCheck = ConfigurationCheck(configuration)
        daemon.otherServices = { ([], fileCheck.problems) }
        daemon.fileCheck = fileCheck
        return daemon.run()
    }
}
