// `rfmd dlq list|show|replay` inspects dead letters, and resends them once the cause of their rejection is fixed.
import Codec
import Glibc
import KafkaTransport
import Model
import Options
import Rules
import Settings
import Worker

struct DLQ {
    private let configuration: Configuration
    private let invocation: Invocation
    private let places: [DeadLetterID]
    private let client: ClientOptions
    private let output = Output.standard()

    private struct Failure: Error {
        var message: String
    }

    /// The options that each action accepts in addition to --config and --json.
    private static let options: [String: Set<String>] = [
        "list": ["reason", "input"], "show": ["value"], "replay": ["reason", "input", "all", "dry-run"],
    ]

    static func run(_ invocation: Invocation) -> Int32 {
        let action = invocation.operands[0]
        guard let options = DLQ.options[action] else { return usage("'\(action)' is not one of list, show, replay") }
        if let other = invocation.given.subtracting(options).subtracting(["config", "json"]).min() {
            return usage("\(action) has no option --\(other)")
        }
        var places: [DeadLetterID] = []
        for text in invocation.operands.dropFirst() {
            guard let place = DeadLetterID(text) else {
                return usage(
                    "'\(text)' is not a dead letter id: expected PARTITION:OFFSET, as printed by 'rfmd dlq list'")
            }
            if !places.contains(place) { places.append(place) }
        }
        let selects =
            invocation.flags.contains("all") || invocation.value("reason") != nil || invocation.value("input") != nil
        switch action {
        case "list":
            if !places.isEmpty {
                return usage("list takes --reason and --input, but no dead letter ids; see 'rfmd dlq show'")
            }
        case "show":
            if places.isEmpty {
                return usage("show needs dead letter ids: PARTITION:OFFSET, as printed by 'rfmd dlq list'")
            }
        default:
            if places.isEmpty && !selects { return usage("replay needs dead letter ids, --reason, --input or --all") }
            if !places.isEmpty && selects {
                return usage("replay takes either dead letter ids or --reason, --input, --all, not both")
            }
        }
        if let reason = invocation.value("reason"), !RejectionReason.allCases.contains(where: { $0.name == reason }) {
            return usage(
                "--reason: '\(reason)' is not one of \(RejectionReason.allCases.map(\.name).joined(separator: ", "))")
        }
        guard let configuration = loadConfiguration(invocation.value("config") ?? OptionTable.defaultConfig) else {
            return ExitCode.configuration
        }
        let verb = DLQ(configuration, invocation, places)
        if action == "replay", let input = invocation.value("input"), !verb.isInput(input) {
            return usage("--input: '\(input)' is not a configured input")
        }
        do throws(Failure) {
            switch action {
            case "list": try verb.list()
            case "show": try verb.show()
            default: try verb.replay()
            }
            verb.output.flush()
            if let failure = verb.output.failure, !verb.output.isUnread { throw Failure(message: failure) }
        } catch {
            verb.output.flush()
            printError("rfmd dlq: \(error.message)\n")
            return ExitCode.failed
        }
        return ExitCode.done
    }

    private static func usage(_ text: String) -> Int32 {
        printError("rfmd dlq: \(text)\nTry 'rfmd dlq --help'.\n")
        return ExitCode.usage
    }

    private init(_ configuration: Configuration, _ invocation: Invocation, _ places: [DeadLetterID]) {
        self.configuration = configuration
        self.invocation = invocation
        self.places = places
        client = ClientOptions(configuration, instance: "dlq")
    }

    private var isJSON: Bool { invocation.flags.contains("json") }

    private func selects(_ letter: StoredDeadLetter) -> Bool {
        if let reason = invocation.value("reason"), letter.reason != reason { return false }
        if let input = invocation.value("input"), letter.source.topic != input { return false }
        return true
    }

    private func isInput(_ topic: String) -> Bool { configuration.topicsRead.contains(topic) }

    // MARK: Kafka

    /// Opens the dead-letter queue, and calls `body` with it and with the partition counts of all topics.
    private func withQueue(_ body: (DeadLetterQueue, [String: Int32]) throws(TransportFailure) -> Void) throws(Failure)
    {
        let topic = configuration.outputs.deadLetters
        do throws(TransportFailure) {
            let admin = try KafkaAdmin(client)
            defer { admin.close() }
            let topics = try admin.topics()
            guard let partitions = topics[topic] else {
                throw .fatal("there is no topic '\(topic)': 'rfmd run' creates it (outputs.topics.dead_letters)")
            }
            let queue = try DeadLetterQueue(client, topic: topic, partitions: partitions) {
                printError("rfmd dlq: \($0)\n")
            }
            defer { queue.close() }
            try body(queue, topics)
        } catch { throw failure(error) }
    }

    private func failure(_ failure: TransportFailure) -> Failure {
        switch failure {
        case .retriable(let text): Failure(message: "no response from the brokers at \(client.bootstrap): \(text)")
        case .fenced: Failure(message: "another replay for the group '\(client.group)' started and fenced this one")
        case .abort(let text), .missing(let text), .fatal(let text), .denied(let text): Failure(message: text)
        }
    }

    /// Calls `body` with each selected dead letter, in order.
    private func selected(_ queue: DeadLetterQueue, _ body: (StoredDeadLetter) throws(TransportFailure) -> Void)
        throws(TransportFailure)
    {
        if places.isEmpty {
            return try queue.letters { (letter) throws(TransportFailure) in
                if selects(letter) { try body(letter) }
                return output.failure == nil
            }
        }
        for place in places {
            guard let letter = try queue.letter(at: place) else {
                throw .fatal(
                    "there is no dead letter at \(place) in \(queue.topic): it never existed or has been deleted")
            }
            try body(letter)
        }
    }

    // MARK: Actions

    private func list() throws(Failure) {
        var counts: [String: Int] = [:]
        var replayed = 0
        try withQueue { (queue, _) throws(TransportFailure) in
            try selected(queue) { (letter) throws(TransportFailure) in
                counts[letter.reason, default: 0] += 1
                if letter.isReplayed { replayed += 1 }
                if isJSON {
                    DeadLetterText.appendJSON(letter, whole: false, to: output.buffer)
                } else {
                    DeadLetterText.appendLine(letter, to: output.buffer)
                }
                output.flushIfLong()
            }
        }
        if counts.isEmpty, let input = invocation.value("input"), !isInput(input) {
            printError("rfmd dlq: '\(input)' is not a configured input, and has no dead letters\n")
        }
        if isJSON { return }
        DeadLetterText.appendTotals(counts, replayed: replayed, to: output.buffer)
    }

    private func show() throws(Failure) {
        let wantsValue = invocation.flags.contains("value")
        try withQueue { (queue, _) throws(TransportFailure) in
            try selected(queue) { (letter) throws(TransportFailure) in
                if wantsValue {
                    output.buffer.append(contentsOf: letter.record.value ?? [])
                } else if isJSON {
                    DeadLetterText.appendJSON(letter, whole: true, to: output.buffer)
                } else {
                    DeadLetterText.appendWhole(letter, to: output.buffer)
                }
                output.flushIfLong()
            }
        }
    }

    private func replay() throws(Failure) {
        let isDry = invocation.flags.contains("dry-run")
        let known = configuration.topicsRead
        let producer: TransactionalProducer?
        do throws(TransportFailure) { producer = isDry ? nil : try fence() } catch { throw failure(error) }
        defer { producer?.close() }
        // The replay is created once the queue is open, which is after the producer has fenced any earlier replay.
        // Otherwise dead letters that the earlier replay is still sending would be sent twice.
        var begun: DeadLetterReplay?
        do throws(Failure) {
            try withQueue { (queue, topics) throws(TransportFailure) in
                let replay = DeadLetterReplay(producer, queue, inputs: topics.filter { known.contains($0.key) }) {
                    // Do not list dead letters that were already replayed. There may be very many, and they need no
                    // action.
                    if $1 != .replayedBefore { printError("rfmd dlq: skipped \($0.place): \($1.rawValue)\n") }
                }
                begun = replay
                try selected(queue) { (letter) throws(TransportFailure) in try replay.add(letter) }
                try replay.flush()
            }
        } catch {
            guard let begun, !isDry else { throw error }
            throw Failure(
                message:
                    "\(error.message)\n\(DeadLetterText.letters(begun.replayed)) replayed before the error. Run the same command again: no dead letter is sent twice."
            )
        }
        if let begun { summarize(begun.replayed, begun.skipped, isDry) }
    }

    /// Creates this group's replay producer, which fences any earlier replay so that it can no longer commit.
    private func fence() throws(TransportFailure) -> TransactionalProducer {
        let producer = try TransactionalProducer(client, name: "dlq", messageBytes: DLQ.messageBytes)
        var until = TrustedClock.monotonic() + DLQ.patience
        do throws(TransportFailure) { try producer.initialize { TrustedClock.monotonic() > until } } catch {
            producer.close()
            throw error
        }
        // The producer keeps the closure. Disable the timeout, which applies only to initialisation.
        until = .max
        return producer
    }

    /// Use the highest client limit, so that the topic's own limit decides whether a record is too large.
    private static let messageBytes = ClientOptions.mostMessageBytes
    /// How long to wait for the brokers, in milliseconds.
    private static let patience: Int64 = 30_000

    private func summarize(_ done: Int, _ skipped: [DeadLetterReplay.Skipped: Int], _ isDry: Bool) {
        if isJSON {
            let reasons = DeadLetterReplay.Skipped.allCases.compactMap { reason in
                skipped[reason].map { "\"\(reason)\":\($0)" }
            }
            output.buffer.append(
                text:
                    "{\"replayed\":\(done),\"dry_run\":\(isDry),\"skipped\":{\(reasons.joined(separator: ","))}}\n")
            return
        }
        output.buffer.append(
            text: isDry
                ? "\(DeadLetterText.letters(done)) would be replayed\n"
                : "\(DeadLetterText.letters(done)) replayed\n")
        for reason in DeadLetterReplay.Skipped.allCases {
            if let count = skipped[reason] { output.buffer.append(text: "\(count) skipped: \(reason.rawValue)\n") }
        }
    }
}
