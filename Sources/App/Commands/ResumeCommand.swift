// `rfmd resume` lets actions continue after rfmd has paused them because refusals or playbook entries may be lost.
import Daemon
import Options
import TextIO
import Worker

enum ResumeCommand {
    static func run(_ invocation: Invocation) throws {
        let configuration = try invocation.configuration()
        let topic = try VersionsTopic(configuration)
        guard let topic, case let published = try topic.read(), published.pause.isPaused else {
            printOut("Actions are not paused.\n")
            return
        }
        printError("Actions are paused, because \(ActionPause.reason).\n")
        let outlook = PlaybookOutlook(configuration, published)
        // The pause does not record what was lost, so all of the advice may apply.
        let lines = outlook.playbooks + outlook.adviceOnLostEdits + outlook.adviceOnLostEntries
        printError(lines.map { "\($0)\n" }.joined())
        try invocation.confirm("Have all opt-outs, erasures and pauses been repeated, and may customers be contacted?")
        try topic.write([published.pause.confirmation])
        printOut("Actions are resumed. Waiting customers enter their playbooks within an hour, outside quiet hours.\n")
    }
}
