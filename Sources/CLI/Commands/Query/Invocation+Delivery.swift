// Decides whether this machine may deliver a list or a report now.
import Config
import Daemon
import Hosting
import Model
import Options
import Processes
import Queries
import Reporting
import Settings
import TextIO
import Worker

extension Invocation {
    /// Ends the command on a standby, whose timers must not send everything a second time. It also keeps a list or a report
    /// from going out during a hold, when it may still name people who have opted out or were erased.
    func checkDelivery(_ settings: Settings) throws {
        let health = StatusBoard(hasAllServices: false).health(settings)
        if health.isCockpitStandby {
            printError("Nothing was delivered, because the machine of the active sender does that.\n")
            throw CommandExit(code: ExitCode.success)
        }
        // These commands need no access to Kafka, and may read a saved state, so they also ask the daemon. A list of
        // people to contact has a stricter guard in the cockpit.
        let pause = try? PauseReader(Configuration.load(configPath)).read()
        guard pause?.holdsEverything == true || health.problems.contains(ActionPause.holdProblem) else { return }
        throw TextFailure(
            text: "nothing was delivered, because messages are held after a restore: \(ActionPause.remedy)")
    }
}
