// `rfmd resume` lets actions continue after rfmd has paused them because refusals or playbook entries may be lost.
import Daemon
import Model
import Options
import TextIO
import Worker

enum ResumeCommand {
    static func run(_ invocation: Invocation) -> Int32 {
        guard let configuration = invocation.loadedConfiguration() else { return ExitCode.configuration }
        do throws(CommandExit) {
            let (topic, pause) = try CommandExit.reporting(invocation) { () throws(TextFailure) in
                let topic = try VersionsTopic(configuration)
                return (topic, try topic?.read().pause)
            }
            guard let topic, let pause, pause.isPaused else {
                printOut("Actions are not paused.\n")
                return ExitCode.success
            }
            printError("Actions are paused, because \(ActionPause.reason).\n")
            try invocation.confirm("Has rfmd read all opt-outs again, and may customers be contacted?")
            try CommandExit.reporting(invocation) { () throws(TextFailure) in try topic.write([pause.confirmation]) }
        } catch { return error.code }
        printOut("Actions are resumed. Waiting customers enter their playbooks within an hour, outside quiet hours.\n")
        return ExitCode.success
    }
}
