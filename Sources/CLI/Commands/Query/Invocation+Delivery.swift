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
        // These commands need no access to Kafka, so they also ask the daemon.
        var isHeld = health.problems.contains(ActionPause.holdProblem)
        do { isHeld = try PauseReader(Configuration.load(configPath)).read().holdsEverything || isHeld } catch {
            if case .failure = health.daemon {
                let reason = "neither the daemon nor the log says whether messages are held"
                throw TextFailure(text: "nothing was delivered, because \(reason): \(failureText(error))")
            }
        }
        guard isHeld else { return }
        throw TextFailure(
            text: "nothing was delivered, because messages are held after a restore: \(ActionPause.remedy)")
    }
}
