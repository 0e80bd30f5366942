// `rfmd replay` runs files or topics through the daemon's decoder and engine, and prints the events. It writes nothing
// to Kafka.
import Codec
import Engine
import Glibc
import Intake
import Model
import Options
import Registry
import Settings
import Worker

struct ReplayCommand {
    private let configuration: Configuration
    private let engine: Engine
    private let applier: RecordApplier
    private let encoder: EventEncoder
    private let output = Output.standard()
    private let errors = Output.error()
    private var counts = RecordCounts()
    private var emitted = 0
    private var unmappedKinds: [String] = []
    /// How many more skipped records to inspect for their event type. The inspection is slow, so it is limited.
    private var remainingKindSamples = 1_000
    private var recordsInSlice = 0
    /// The number of records in files whose key is not the customer id. They would be rejected if they came from a
    /// topic.
    private var keyMismatches = 0
    /// The wall-clock time at which the replay started, in milliseconds.
    private let now = TrustedClock().now()
    private static let idPrefix = Array("replay-0-0-".utf8)

    static func run(_ invocation: Invocation) -> Int32 {
        let path = invocation.value("config") ?? OptionTable.defaultConfig
        let readsTopics = invocation.value("topic") != nil
        guard let configuration = loadConfiguration(path, isForKafka: readsTopics) else {
            return ExitCode.configuration
        }
        var until: Int64?
        if let text = invocation.value("until") {
            guard let time = CivilTime.parse(text) else {
                return usage("--until: '\(text)' is not an RFC 3339 time such as 2026-11-23T00:00:00Z")
            }
            until = time
        } else if readsTopics && !configuration.settings.time.usesEventClock {
            // The topics are read up to the present, so the time since a customer's last event counts as inactivity.
            until = TrustedClock().now()
        }
        let plan: ReplayPlan
        do throws(ReplayPlan.UsageError) { plan = try ReplayPlan(invocation, configuration) } catch {
            return usage(error.message)
        }
        var replay = ReplayCommand(configuration, plan)
        do throws(CommandFailure) {
            try replay.run(plan, until: until, state: invocation.value("state"))
        } catch {
            replay.output.flush()
            replay.errors.flush()
            printError("rfmd replay: \(error.message)\n")
            return ExitCode.failure
        }
        return ExitCode.success
    }

    private static func usage(_ text: String) -> Int32 {
        printError("rfmd replay: \(text)\n")
        return ExitCode.usage
    }

    /// Runs the replay. As far as possible, it detects unreadable and unwritable files before it applies the first
    /// event.
    private mutating func run(_ plan: ReplayPlan, until: Int64?, state path: String?) throws(CommandFailure) {
        let files = plan.files.flatMap(\.files)
        for file in files where file != "-" && access(file, R_OK) != 0 {
            throw CommandFailure(message: "cannot read '\(file)': \(String(cString: strerror(errno)))")
        }
        var state: AtomicFile?
        if let path {
            for file in files where file != "-" && AtomicFile.isSame(path, file) {
                throw CommandFailure(message: "--state '\(path)' is also an input file, and would be overwritten")
            }
            state = try AtomicFile(path)
        }
        let live = plan.topics.isEmpty ? nil : try LiveTopics(configuration)
        defer { live?.close() }
        let records = MergedRecords(try plan.sources(live), configuration, ReplayCommand.registry(plan, configuration))
        while output.failure == nil, let (record, input) = try records.next() { try process(record, input) }
        finish(until)
        if let failure = output.failure ?? errors.failure { throw CommandFailure(message: failure) }
        if let path, path.hasSuffix(SavedState.suffix) {
            try SavedState.write(engine, applier.version, to: path)
        } else {
            try state?.write(writeState)
        }
        if counts.accepted + counts.duplicates + counts.unmatchedRefunds == 0 {
            throw CommandFailure(message: noUsableRecordsMessage())
        }
    }

    private init(_ configuration: Configuration, _ plan: ReplayPlan) {
        self.configuration = configuration
        engine = Engine(rules: configuration.rules, limits: configuration.version.limits, hashKey: Genesis.fixedHashKey)
        var version = configuration.version
        version.clockMode = .event
        let owners = InMemoryOrderOwners()
        for input in plan.inputs {
            guard let source = input.source else { continue }
            input.mapper = OfflineMapper(source, owners: owners, ReplayCommand.registry(plan, configuration))
        }
        applier = RecordApplier(engine: engine, version: version)
        encoder = EventEncoder(
            source: EventEncoder.source(cluster: "replay", group: configuration.settings.kafka.group),
            rules: configuration.rules,
            version: configuration.version.digest)
    }

    /// Returns the schema registry to use. A replay of files alone contacts no registry.
    private static func registry(_ plan: ReplayPlan, _ configuration: Configuration) -> RegistryOptions? {
        plan.topics.isEmpty ? nil : configuration.registry
    }

    private mutating func process(_ record: OfflineRecord, _ input: OfflineInput) throws(CommandFailure) {
        var context = RecordContext(
            input: input.mappingIndex, key: record.key, timestamp: record.timestamp, wallTime: now)
        guard let mapper = input.mapper else {
            if !record.headers.isEmpty {
                context.readHeaders(record.headers, configuration.version.mappings[input.mappingIndex])
            }
            // Check the key of a record from a topic, as the daemon does, because the key determines which shard holds
            // the customer.
            let isKeyed = record.origin.file == nil
            let disposition = applier.applyStandalone(record.value, context, isKeyed: isKeyed)
            if !isKeyed && record.hasKnownKey {
                compareKey(of: record, disposition, applier.decoders[input.mappingIndex])
            }
            return process(disposition, record)
        }
        switch try mapper.read(record, now: now) {
        case .events:
            for event in mapper.mapper.events {
                (context.addsToOrder, context.isBackfill) = (event.addsToOrder, event.isBackfill)
                process(applier.applyStandalone(event.json, context, isKeyed: false), record)
            }
        case .skipped(let reason):
            if reason == .unnamed { recordUnmappedKind(mapper.mapper) }
            process(.skipped, record)
        case .rejected(let rejection): process(.rejected(rejection), record)
        case .waiting(let reason): throw CommandFailure(message: "cannot read \(record.location) yet: \(reason)")
        }
    }

    private mutating func compareKey(of record: OfflineRecord, _ disposition: Disposition, _ decoder: RecordDecoder) {
        switch disposition {
        case .rejected, .skipped: return
        case .accepted, .duplicate, .unmatchedRefund: break
        }
        let customer = decoder.event.pointee.customer
        if record.key?.elementsEqual(customer) != true { keyMismatches += 1 }
    }

    private mutating func process(_ disposition: Disposition, _ record: OfflineRecord) {
        counts.count(disposition)
        if case .rejected(let rejection) = disposition { reportRejection(record, rejection) }
        recordsInSlice += 1
        if recordsInSlice >= 1_000 { finishSlice() }
    }

    private mutating func finishSlice() {
        recordsInSlice = 0
        engine.finishSlice(advancingTo: nil)
        emit()
    }

    private mutating func finish(_ until: Int64?) {
        engine.finishSlice(advancingTo: until)
        emit()
        while !engine.isSettled {
            engine.finishSlice(advancingTo: nil)
            emit()
        }
        output.flush()
        writeCounts()
    }

    private mutating func emit() {
        var reader = ByteReader(engine.effects.bytes)
        while reader.remaining > 0 {
            guard let effect = try? reader.readEffect() else {
                preconditionFailure("the engine wrote an incomplete effect")
            }
            encoder.appendStructured(effect, idPrefix: ReplayCommand.idPrefix, position: emitted, to: output.buffer)
            output.buffer.append(UInt8(0x0A))
            emitted += 1
            output.flushIfNeeded()
        }
        engine.effects.removeAll()
        engine.effectCount = 0
    }

    // MARK: Reporting

    private func reportRejection(_ record: OfflineRecord, _ rejection: Rejection) {
        if let file = record.origin.file {
            errors.buffer.append(contentsOf: "{\"file\":")
            errors.buffer.appendJSON(file)
            errors.buffer.append(text: ",\"line\":\(record.line)")
        } else {
            errors.buffer.append(contentsOf: "{\"topic\":")
            errors.buffer.appendJSON(record.origin.partition.topic)
            errors.buffer.append(
                text: ",\"partition\":\(record.origin.partition.partition),\"offset\":\(record.offset)")
        }
        errors.buffer.append(contentsOf: ",\"reason\":")
        errors.buffer.appendJSON(rejection.reason.name)
        errors.buffer.append(contentsOf: ",\"message\":")
        errors.buffer.appendJSON(rejection.message)
        errors.buffer.append(contentsOf: "}\n")
        errors.flushIfNeeded()
    }

    /// Remembers the event type of a record that matches no event in the intake's mapping.
    private mutating func recordUnmappedKind(_ mapper: RecordMapper) {
        remainingKindSamples -= 1
        let values = mapper.explanations.first?.deciding.compactMap(\.value) ?? []
        // Choose the value that looks like a type name. In `success: true, eventCode: EXPIRE` that is the second one.
        let kind = values.first { $0.contains(where: \.isLetter) && !["true", "false"].contains($0.lowercased()) }
        guard remainingKindSamples > 0, let kind else { return }
        if !unmappedKinds.contains(kind) { unmappedKinds.append(kind) }
    }

    /// The event types, across all inputs, that no mapping handles.
    private var skippedKinds: [String] {
        var kinds = unmappedKinds
        for kind in applier.decoders.flatMap(\.skippedKinds).map({ String(decoding: $0, as: UTF8.self) })
        where !kinds.contains(kind) { kinds.append(kind) }
        return kinds
    }

    private var reasons: [(name: String, count: UInt64)] {
        RejectionReason.allCases.map { ($0.name, counts.reasons[Int($0.rawValue)]) }.filter { $0.1 > 0 }
    }

    private func writeCounts() {
        if keyMismatches > 0 {
            errors.buffer.append(
                text:
                    "{\"warning\":\"key_mismatch\",\"records\":\(keyMismatches),\"message\":\"the key of these records is not the customer id, so they would be rejected in a topic: set intake: true on the input\"}\n"
            )
        }
        let reasons = reasons.map { "\"\($0.name)\":\($0.count)" }.joined(separator: ",")
        errors.buffer.append(
            text:
                "{\"consumed\":\(counts.consumed),\"accepted\":\(counts.accepted),\"duplicates\":\(counts.duplicates),")
        errors.buffer.append(text: "\"rejected\":\(counts.rejected),\"skipped\":\(counts.skipped),\"skipped_kinds\":[")
        for (index, kind) in skippedKinds.enumerated() {
            if index > 0 { errors.buffer.append(UInt8(ascii: ",")) }
            errors.buffer.appendJSON(kind)
        }
        errors.buffer.append(text: "],\"refund_unmatched\":\(counts.unmatchedRefunds),")
        errors.buffer.append(text: "\"reasons\":{\(reasons)},\"events_out\":\(emitted)}\n")
        errors.flush()
    }

    private func noUsableRecordsMessage() -> String {
        if counts.consumed == 0 { return "there are no records" }
        var parts = reasons.sorted { $0.count > $1.count }.map { "\($0.count) rejected: \($0.name)" }
        if counts.skipped > 0 {
            let kinds =
                skippedKinds.isEmpty ? "" : ", with unmapped event types: \(skippedKinds.joined(separator: ", "))"
            parts.append("\(counts.skipped) skipped\(kinds)")
        }
        return DeadLetterText.escaped(
            "none of \(counts.consumed) records could be used (\(parts.joined(separator: "; "))). 'rfmd validate' with --sample or --topic shows why"
        )
    }

    private func writeState(_ file: Output) {
        let line = StateLine(configuration.rules)
        let reader = CustomerReader(engine)
        for ordinal in reader.sortedByID() {
            reader.withCustomer(ordinal) { line.append($0, to: file.buffer) }
            file.flushIfNeeded()
        }
    }
}
