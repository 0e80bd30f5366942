// `rfmd resume` lets actions continue after rfmd has paused them because refusals or playbook entries may be lost.
import Daemon
import Options
import TextIO
import Worker

enum ResumeCommand {
    static func run(_ invocation: Invocation) throws {
        let configuration = try invocation.configuration()
        let topic = try VersionsTopic(configuration)
        let pause = try topic?.read().pause
        guard let topic, let pause, pause.isPaused else {
            printOut("Actions are not paused.\n")
            return
        }
        printError("Actions are paused, because \(ActionPause.reason).\n")
        try invocation.confirm("Has rfmd read all opt-outs and erasures again, and may customers be contacted?")
        try topic.write([pause.confirmation])
        printOut("Actions are resumed. Waiting customers enter their playbooks within an hour, outside quiet hours.\n")
    }
}
