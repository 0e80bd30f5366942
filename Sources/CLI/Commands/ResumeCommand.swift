// `rfmd resume` lets actions continue after rfmd has paused them because refusals or playbook entries may be lost. With
// `--silence-is-real`, it instead declares that the sources that have gone quiet have nothing to deliver.
// With `--clock-is-right`, it confirms a leap of the clock, and with `--old-orders` it answers a pull's question.
import Config
import Daemon
import Folders
import Hosting
import Intake
import Model
import Offline
import Options
import Poller
import Processes
import Pull
import Refits
import Repairs
import Reporting
import Settings
import TextIO
import Threads
import Topics
import Worker

enum ResumeCommand {
    static func run(_ invocation: Invocation) throws {
        let configuration = try invocation.configuration()
        if let answer = invocation.value("old-orders") { return try answerPulls(answer, configuration, invocation) }
        let confirmsClock = invocation.flags.contains("clock-is-right")
        if confirmsClock { try confirmClock(configuration.settings, invocation) }
        if invocation.flags.contains("silence-is-real") { return try acceptSilence(configuration, invocation) }
        if confirmsClock { return }
        let topic = try VersionsTopic(configuration)
        guard let topic, case let published = try topic.read(), published.pause.isPaused else {
            printOut("Actions are not paused.\n")
            if configuration.settings.contact.waitsForOrders != nil {
                printError("If they wait for a source that has gone quiet, add --silence-is-real.\n")
            }
            return
        }
        let (outlook, pause) = (PlaybookOutlook(configuration, published), published.pause)
        let cause =
            pause.holdsEverything
            ? "Messages are held after a restore. Resuming drops everybody who waits for a campaign, and all unsent actions."
            : "Actions are paused, because \(ActionPause.reason)."
        // The pause does not record what was lost, so all of the advice may apply.
        let advice = outlook.adviceOnLostEdits + (pause.holdsEverything ? [] : outlook.adviceOnLostEntries)
        let page = invocation.installation(configuration.settings).isServe ? [pageAdvice(configuration)] : []
        printError(([cause] + outlook.playbooks + advice + page).map { "\($0)\n" }.joined())
        guard pause.holdsEverything else {
            try invocation.confirm(
                "Have all opt-outs, erasures and pauses been repeated, and may customers be contacted?")
            try topic.write([pause.confirmation])
            return printOut(
                "Actions are resumed. Waiting customers enter their campaigns within an hour, outside quiet hours.\n")
        }
        try invocation.confirm("Have you repeated the opt-outs, erasures and uploads since the backup?")
        let ending = HoldEnding(configuration, .terminal) { try BacklogCheck.partition(configuration) }
        let (waits, actions) = try ending.run(pause, in: topic)
        printOut(
            "Dropped \(waits.counted("wait")) and \(actions.counted("unsent action")). rfmd sends messages again.\n")
    }

    private static func pageAdvice(_ configuration: Configuration) -> String {
        "An owner can repeat opt-outs and erasures in the cockpit, and resume at \(configuration.cockpitLink)/#/settings"
    }

    private static func answerPulls(_ text: String, _ configuration: Configuration, _ invocation: Invocation) throws {
        guard let answer = PullAnswer(rawValue: text) else {
            throw invocation.usageError("--old-orders expects keep or drop")
        }
        let stopped = configuration.pulls.compactMap { plan in PullQuestion(plan).read().map { (plan, $0) } }
        if stopped.isEmpty {
            let folder = configuration.settings.snapshots.folder.value
            return printOut("No pull waits for an answer, as far as this user can see in \(folder).\n")
        }
        for (plan, failure) in stopped {
            printError(
                "The pull of '\(plan.settings.topic.value)' has stopped, because \(ShellText.escaped(failure.text)).\n")
            guard failure.answers.contains(answer) else {
                throw invocation.failure("'\(text)' is no answer to that: \(failure.remedy)")
            }
            try invocation.confirm(
                answer == .keep
                    ? "Shall the known orders keep counting, beside those that the source has now?"
                    : failure.answers.contains(.keep)
                        ? "Shall these orders stop counting?"
                        : "Are these the same orders, whose times have only been corrected?")
            try PullQuestion(plan).give(answer)
            printOut("The pull continues.\n")
        }
    }

    private static func confirmClock(_ settings: Settings, _ invocation: Invocation) throws {
        let (known, now) = (KnownTime(settings), TrustedClock().now())
        let folder = settings.snapshots.folder.value
        guard let heldAt = known.holding(now) else {
            return printOut("No leap of the clock is held, as far as this user can see in \(folder).\n")
        }
        printError("Timers wait, because \(KnownTime.describeLeap(from: heldAt, to: now)).\n")
        try invocation.confirm("Is the new time right?")
        known.confirm(now)
        guard KnownTime(settings).holding(now) == nil else {
            throw invocation.failure("cannot write to \(folder): check its disk, and run this as the user of rfmd")
        }
        printOut("The clock is confirmed. The timers that are due will now fire.\n")
    }

    private static func acceptSilence(_ configuration: Configuration, _ invocation: Invocation) throws {
        let client = configuration.brokers(instance: "resume")
        let topic = IntakeTopic(name: configuration.outputs.intake, client: client)
        let watch = try client.ask(topic.sourceWatch(configuration))
        let pulls = watch.stalledPulls(at: TrustedClock().now())
        let complaints =
            watch.status.compactMap(\.complaint)
            + pulls.map { "rfmd has not fetched the latest orders of '\($0.topic)'" }
        if complaints.isEmpty { return printOut("No source has gone quiet.\n") }
        printError("rfmd has noticed that:\n" + complaints.map { "  \($0)\n" }.joined())
        try invocation.confirm("Is it certain that no orders are missing?")
        let acceptances = watch.acceptances + pulls.map(\.acceptance)
        try client.ask(topic.write(acceptances.map { .watch(key: $0, $1) }))
        printOut("The silence is accepted. rfmd watches each of these sources again once it has delivered.\n")
        if watch.areActionsHeld { printOut("Waiting customers enter their campaigns in about an hour.\n") }
    }
}
