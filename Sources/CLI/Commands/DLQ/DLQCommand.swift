// `rfmd dlq list|show|replay|dismiss` inspects dead letters, resends them once the cause of their rejection is fixed,
// and gives up those that cannot be repaired.
import Codec
import Config
import DeadLetters
import Intake
import Model
import Offline
import Options
import TextIO
import Worker

struct DLQCommand {
    private let configuration: Configuration
    private let invocation: Invocation
    private let ids: [DeadLetterID]
    private let client: any Brokers
    private let output = Output.standard()

    /// The options that each action accepts in addition to --config and --json.
    private static let options: [String: Set<String>] = [
        "list": ["reason", "input"], "show": ["value"], "replay": ["reason", "input", "all", "dry-run", "force"],
        "dismiss": ["reason", "input", "all", "dry-run"],
    ]

    static func run(_ invocation: Invocation) throws {
        let action = invocation.operands[0]
        guard let options = DLQCommand.options[action] else {
            throw invocation.misuse("'\(action)' is not one of list, show, replay, dismiss")
        }
        if let other = invocation.givenOptions.subtracting(options).subtracting(["config", "json"]).min() {
            throw invocation.misuse("\(action) has no option --\(other)")
        }
        var ids: [DeadLetterID] = []
        for text in invocation.operands.dropFirst() {
            guard let id = DeadLetterID(text) else {
                throw invocation.misuse(
                    "'\(text)' is not a dead letter id: expected PARTITION:OFFSET, as printed by 'rfmd dlq list'")
            }
            if !ids.contains(id) { ids.append(id) }
        }
        let hasFilter =
            invocation.flags.contains("all") || invocation.value("reason") != nil || invocation.value("input") != nil
        switch action {
        case "list":
            if !ids.isEmpty {
                throw invocation.misuse("list takes --reason and --input, but no dead letter ids; see 'rfmd dlq show'")
            }
        case "show":
            if ids.isEmpty {
                throw invocation.misuse("show needs dead letter ids: PARTITION:OFFSET, as printed by 'rfmd dlq list'")
            }
        default:
            if ids.isEmpty && !hasFilter {
                throw invocation.misuse("\(action) needs dead letter ids, --reason, --input or --all")
            }
            if !ids.isEmpty && hasFilter {
                throw invocation.misuse(
                    "\(action) takes either dead letter ids or a filter (--reason, --input, --all), not both")
            }
        }
        if let reason = invocation.value("reason"), !RejectionReason.allCases.contains(where: { $0.name == reason }) {
            throw invocation.misuse(
                "--reason: '\(reason)' is not one of \(RejectionReason.allCases.map(\.name).joined(separator: ", "))")
        }
        let configuration = try invocation.configuration()
        let client = configuration.brokers(instance: "dlq")
        let command = DLQCommand(configuration: configuration, invocation: invocation, ids: ids, client: client)
        if action == "replay", let input = invocation.value("input"), !command.isInput(input) {
            throw invocation.misuse("--input: '\(input)' is not a configured input")
        }
        do throws(TextFailure) {
            let step =
                switch action {
                case "list": try command.list()
                case "show": try command.show()
                case "dismiss": try command.dismiss()
                default: try command.replay()
                }
            command.output.flush()
            if let failure = command.output.failure, !command.output.isBrokenPipe {
                throw TextFailure(text: failure)
            }
            if !command.output.isBrokenPipe {
                step.show(afterMachineOutput: command.isJSON || invocation.flags.contains("value"))
            }
        } catch {
            command.output.flush()
            throw error
        }
    }

    private var isJSON: Bool { invocation.flags.contains("json") }

    private func selects(_ deadLetter: StoredDeadLetter) -> Bool {
        if let reason = invocation.value("reason"), deadLetter.reason != reason { return false }
        if let input = invocation.value("input"), deadLetter.source.topic != input { return false }
        return true
    }

    private func isInput(_ topic: String) -> Bool { configuration.topicsRead.contains(topic) }

    // MARK: Kafka

    /// Opens the dead-letter queue, and calls `body` with the queue and every topic's partition count.
    private func withQueue(_ body: (DeadLetterQueue, [String: Int32]) throws(TransportFailure) -> Void)
        throws(TextFailure)
    {
        let topic = configuration.outputs.deadLetters
        do throws(TransportFailure) {
            let topics = try client.topics()
            guard topics[topic] != nil else {
                throw .fatal(
                    "there is no topic '\(topic)': rfmd creates it when it starts (outputs.topics.dead_letters)")
            }
            let queue = try DeadLetterQueue(client, configuration.outputs, topics: topics) {
                printError("rfmd dlq: \($0)\n")
            }
            defer { queue.close() }
            try body(queue, topics)
        } catch { throw failure(error) }
    }

    private func failure(_ failure: TransportFailure) -> TextFailure {
        switch failure {
        case .fenced:
            TextFailure(text: "another replay for the group '\(client.group)' started and fenced this one")
        default: client.failure(failure)
        }
    }

    private func erasedDeadLetters() throws(TextFailure) -> ErasedDeadLetters {
        if configuration.erasure == nil { return ErasedDeadLetters(ErasedList(), configuration.outputs) }
        let topics = try LiveTopics(configuration, .terminal, forIdentity: true)
        defer { topics.close() }
        return ErasedDeadLetters(
            try topics.erased(), configuration.outputs, sources: configuration.sources, registry: configuration.registry
        )
    }

    /// Calls `body` with each selected dead letter, in order.
    private func forEachSelected(_ queue: DeadLetterQueue, _ body: (StoredDeadLetter) throws(TransportFailure) -> Void)
        throws(TransportFailure)
    {
        if ids.isEmpty {
            return try queue.forEachDeadLetter { (deadLetter) throws(TransportFailure) in
                if selects(deadLetter) { try body(deadLetter) }
                return output.failure == nil
            }
        }
        for id in ids {
            guard let deadLetter = try queue.deadLetter(at: id) else {
                throw .fatal(
                    "there is no dead letter at \(id) in \(queue.topic): it never existed or has been deleted")
            }
            try body(deadLetter)
        }
    }

    // MARK: Actions

    private func list() throws(TextFailure) -> NextStep {
        var latest: DeadLetterID?
        var counts: [String: Int] = [:]
        var (replayed, dismissed, hidden) = (0, 0, 0)
        let erased = try erasedDeadLetters()
        try withQueue { (queue, _) throws(TransportFailure) in
            try forEachSelected(queue) { (deadLetter) throws(TransportFailure) in
                if erased.contains(deadLetter) {
                    hidden += 1
                    return
                }
                counts[deadLetter.reason, default: 0] += 1
                if deadLetter.isDismissed { dismissed += 1 } else { latest = deadLetter.id }
                if deadLetter.isReplayed { replayed += 1 }
                if isJSON {
                    DeadLetterText.appendJSON(deadLetter, includesContents: false, to: output.buffer)
                } else {
                    DeadLetterText.appendLine(deadLetter, to: output.buffer)
                }
                output.flushIfNeeded()
            }
        }
        if hidden > 0 { printError("rfmd dlq: not shown: \(DeadLetterText.countText(hidden)) of erased customers\n") }
        if counts.isEmpty, let input = invocation.value("input"), !isInput(input) {
            printError("rfmd dlq: '\(input)' is not a configured input, and has no dead letters\n")
        }
        if !isJSON { DeadLetterText.appendTotals(counts, replayed: replayed, dismissed: dismissed, to: output.buffer) }
        guard let latest else { return invocation.topCustomersStep }
        return NextStep("look at a dead letter", invocation.suggestedCommand(["dlq", "show", "\(latest)"]))
    }

    private func show() throws(TextFailure) -> NextStep {
        let wantsValue = invocation.flags.contains("value")
        let erased = try erasedDeadLetters()
        try withQueue { (queue, _) throws(TransportFailure) in
            try forEachSelected(queue) { (deadLetter) throws(TransportFailure) in
                if erased.contains(deadLetter) {
                    throw .fatal("the dead letter at \(deadLetter.id) refers to an erased customer, so it is not shown")
                }
                if wantsValue {
                    output.buffer.append(contentsOf: deadLetter.record.value ?? [])
                } else if isJSON {
                    DeadLetterText.appendJSON(deadLetter, includesContents: true, to: output.buffer)
                } else {
                    DeadLetterText.appendDetails(deadLetter, to: output.buffer)
                }
                output.flushIfNeeded()
            }
        }
        return NextStep(
            "fix the cause of the rejection, and then replay the record",
            invocation.suggestedCommand(["dlq", "replay"] + ids.map { "\($0)" }))
    }

    private func replay() throws(TextFailure) -> NextStep {
        let isDryRun = invocation.flags.contains("dry-run")
        let known = configuration.topicsRead
        let erased = try erasedDeadLetters()
        let producer: (any TransactionSink)?
        do throws(TransportFailure) { producer = isDryRun ? nil : try DeadLetterReplay.makeProducer(client) } catch {
            throw failure(error)
        }
        defer { producer?.close() }
        // Open the queue and create the replay only after the producer has fenced any earlier replay. Otherwise, dead
        // letters that the earlier replay is still sending would be sent twice.
        var startedReplay: DeadLetterReplay?
        do throws(TextFailure) {
            try withQueue { (queue, topics) throws(TransportFailure) in
                let replay = DeadLetterReplay(
                    producer, queue, inputs: topics.filter { known.contains($0.key) },
                    sources: configuration.sources.map(\.topic),
                    events: (configuration.outputs.events, configuration.topicForEvents), erased: erased,
                    isForced: invocation.flags.contains("force")
                ) {
                    // Do not list dead letters that need no action, because there may be a lot of them.
                    if ![.replayedBefore, .dismissed, .recounted, .otherDeadLetter].contains($1) {
                        printError("rfmd dlq: skipped \($0.id): \($1.rawValue)\n")
                    }
                }
                startedReplay = replay
                try forEachSelected(queue) { (deadLetter) throws(TransportFailure) in try replay.add(deadLetter) }
                try replay.flush()
            }
        } catch {
            guard let startedReplay, !isDryRun else { throw error }
            throw TextFailure(
                text:
                    "\(error.text)\n\(DeadLetterText.countText(startedReplay.replayed)) replayed before the error. Run the same command again: no dead letter is sent twice."
            )
        }
        if let startedReplay { summarize(startedReplay.replayed, startedReplay.skipped, isDryRun) }
        guard isDryRun else {
            return NextStep("check that no record was rejected again", invocation.suggestedCommand(["dlq", "list"]))
        }
        return NextStep(
            "replay them",
            invocation.suggestedCommand(
                ["dlq"] + invocation.operands, keeping: ["config", "reason", "input", "all", "force"]))
    }

    private func dismiss() throws(TextFailure) -> NextStep {
        let isDryRun = invocation.flags.contains("dry-run")
        var open: [DeadLetterID] = []
        try withQueue { (queue, _) throws(TransportFailure) in
            try forEachSelected(queue) { deadLetter in
                // A rebuild may have rejected the record again, so its dead letter may still wait for a decision.
                let isSettled = deadLetter.isReplayed || deadLetter.supersededBy.map { $0 != .rebuild } == true
                if !isSettled && !deadLetter.isDismissed { open.append(deadLetter.id) }
            }
            if !isDryRun { try queue.dismiss(open, with: client.producer(name: "dlq")) }
        }
        let text = "\(DeadLetterText.countText(open.count)) \(isDryRun ? "would be " : "")dismissed"
        output.buffer.append(text: (isJSON ? "{\"dismissed\":\(open.count),\"dry_run\":\(isDryRun)}" : text) + "\n")
        guard isDryRun else { return NextStep("see what remains", invocation.suggestedCommand(["dlq", "list"])) }
        return NextStep(
            "dismiss them",
            invocation.suggestedCommand(["dlq"] + invocation.operands, keeping: ["config", "reason", "input", "all"]))
    }

    private func summarize(_ replayed: Int, _ skipped: [DeadLetterReplay.Skipped: Int], _ isDryRun: Bool) {
        if isJSON {
            let reasons = DeadLetterReplay.Skipped.allCases.compactMap { reason in
                skipped[reason].map { "\"\(reason)\":\($0)" }
            }
            output.buffer.append(
                text:
                    "{\"replayed\":\(replayed),\"dry_run\":\(isDryRun),\"skipped\":{\(reasons.joined(separator: ","))}}\n"
            )
            return
        }
        output.buffer.append(
            text: isDryRun
                ? "\(DeadLetterText.countText(replayed)) would be replayed\n"
                : "\(DeadLetterText.countText(replayed)) replayed\n")
        for reason in DeadLetterReplay.Skipped.allCases {
            if let count = skipped[reason] { output.buffer.append(text: "\(count) skipped: \(reason.rawValue)\n") }
        }
    }
}
