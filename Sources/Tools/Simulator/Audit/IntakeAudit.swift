// Checks the output of the intake, the stage that maps source records to events and repartitions them by customer. Its
// events, dead letters and `read-until` watermarks are compared with the contents of the source topics. A watermark is
// the time up to which the intake has read every source.
import Codec
import Model
import Worker

struct IntakeAudit {
    /// The output that the intake must produce for a source record.
    private enum ExpectedOutput {
        case event(customer: String)
        case deadLetter(reason: String)
        case nothing
    }

    private struct AuditedRecord {
        var partition: TopicPartition
        var offset: Int64
        var entry: LogEntry
        /// True if the record was deleted, possibly before the intake read it.
        var mayBeLost: Bool
        /// The last time at which the intake may have seen that this record or its partition did not exist yet, in ms.
        var lastAbsentAt: Int64

        var name: String { "\(partition), offset \(offset)" }
    }

    private let world: World
    /// The reference model of a run with merges and erasures. In such a run, `IdentityAudit` checks the events, and the
    /// model says which records are rejected.
    private let model: IdentityModel?
    /// The source records by Kafka timestamp. Each has a unique timestamp, and its event keeps that timestamp.
    private var sourceRecords: [Int64: AuditedRecord] = [:]

    init(_ world: World, _ model: IdentityModel?) {
        self.model = model
        self.world = world
        for partition in world.sourcePartitions {
            let samples = world.endOffsetSamples[partition] ?? []
            for (offset, entry) in world.cluster.log(partition).committed() {
                var latest = samples.filter { $0.offset <= offset }.map(\.requestedAt).max() ?? .min
                // The watermark may not pass the last time at which the intake counted the partitions. It can therefore
                // pass the creation of an undiscovered partition only by as much as the intake's clock is ahead.
                if let createdAt = world.partitionCreationTimes[partition] {
                    latest = max(latest, createdAt + world.maxTrustedSkew + Auditor.driftToleranceMilliseconds)
                }
                sourceRecords[entry.timestamp] = AuditedRecord(
                    partition: partition, offset: offset, entry: entry,
                    mayBeLost: world.lostSourceRecords[partition]?.contains { $0.contains(offset) } == true,
                    lastAbsentAt: latest)
            }
        }
    }

    /// Runs all checks. `isComplete` is true if all input was consumed. `clockAdvances` records how far a shard had
    /// read the intake's events each time its clock advanced.
    func run(isComplete: Bool, clockAdvances: [Expected.ClockAdvance]) throws(Violation) {
        var events: Set<Int64> = []
        if model == nil { events = try checkEvents() }
        let deadLetters = try checkDeadLetters()
        if isComplete {
            for (timestamp, source) in sourceRecords.sorted(by: { $0.key < $1.key }) where !source.mayBeLost {
                switch expectedOutput(of: source.entry) {
                case .event where !events.contains(timestamp): throw Violation("\(source.name): its event is missing")
                case .deadLetter where !deadLetters.contains(timestamp):
                    throw Violation("\(source.name): its dead letter is missing")
                default: break
                }
            }
        }
        try SilenceAudit.run(world)
        try checkWatermarks()
        try checkClockAdvances(clockAdvances)
    }

    private func expectedOutput(of entry: LogEntry) -> ExpectedOutput {
        if let model {
            guard let reason = model.rejections[entry.timestamp] else { return .nothing }
            return .deadLetter(reason: reason)
        }
        guard let value = entry.value else { return .nothing }
        let text = String(decoding: value, as: UTF8.self)
        if text.contains("newsletter") { return .nothing }
        // The workload's malformed records lack the closing brace or have one too many.
        guard text.hasSuffix("}"), !text.hasSuffix("}}"), let id = IntakeAudit.jsonString("customer_id", of: text),
            let occurredAt = IntakeAudit.jsonString("occurred_at", of: text).flatMap(CivilTime.parse)
        else { return value.first == 0 ? .nothing : .deadLetter(reason: "not_json") }
        // Compare with the record's timestamp, because a clock that is behind must not cause a rejection.
        if occurredAt > entry.timestamp + world.versions[0].maxFuture {
            return .deadLetter(reason: "too_far_in_future")
        }
        return .event(customer: id)
    }

    private static func jsonString(_ name: String, of text: String) -> String? {
        guard let start = text.firstRange(of: "\"\(name)\":\"") else { return nil }
        return String(text[start.upperBound...].prefix { $0 != "\"" })
    }

    /// Compares two field values, ignoring the trailing zeros that the intake strips from amounts.
    private static func isSame(_ lhs: String?, _ rhs: String?) -> Bool {
        let normalised = [lhs, rhs].map { text in
            guard let text, text.contains("."), !text.hasSuffix("Z") else { return text }
            return text.replacing(/\.?0*$/, with: "")
        }
        return normalised[0] == normalised[1]
    }

    // MARK: Events and dead letters

    /// Checks that each event comes from exactly one source record, has the customer's key and partition, and is in
    /// source order. Returns the timestamps of the events.
    private func checkEvents() throws(Violation) -> Set<Int64> {
        var matchedTimestamps: Set<Int64> = []
        for index in 0..<world.options.shards {
            let log = world.cluster.log(TopicPartition(topic: World.outputs.events, partition: index))
            var last: [TopicPartition: Int64] = [:]
            for (offset, entry) in log.committed() {
                if ControlRecord(entry.value)?.kind.isAboutOrders == true { continue }
                let location = "\(log.partition), offset \(offset)"
                guard let source = sourceRecords[entry.sourceTimestamp],
                    case .event(let customer) = expectedOutput(of: source.entry)
                else { throw Violation("\(location): no source record should have produced this event") }
                if !matchedTimestamps.insert(entry.sourceTimestamp).inserted {
                    throw Violation("\(location): duplicate event for \(source.name)")
                }
                let isRoutedCorrectly = Array(customer.utf8).withUnsafeBytes { id in
                    entry.key.map { id.elementsEqual($0) } == true
                        && KeyPartitioner.murmur2.partition(of: id, among: world.options.shards) == index
                }
                if !isRoutedCorrectly {
                    throw Violation(
                        "\(location): the event of \(source.name) has the wrong key or partition for customer \(customer)"
                    )
                }
                try compare(entry, with: source, location)
                if let previous = last[source.partition], previous > source.offset {
                    throw Violation(
                        "\(location): the event of \(source.name) is out of order: it follows the event of offset \(previous)"
                    )
                }
                last[source.partition] = source.offset
            }
        }
        return matchedTimestamps
    }

    /// Compares an event with its source record. Simulated sources use the same field names as rfmd's own event format.
    private func compare(_ event: LogEntry, with source: AuditedRecord, _ location: String) throws(Violation) {
        let texts = [event.value, source.entry.value].map {
            String(decoding: $0 ?? .init(start: nil, count: 0), as: UTF8.self)
        }
        for name in ["type"] + Field.allCases.map(\.name)
        where !IntakeAudit.isSame(
            IntakeAudit.jsonString(name, of: texts[0]), IntakeAudit.jsonString(name, of: texts[1]))
        {
            throw Violation(
                "\(location): \(name) differs from \(source.name):\n  actual   \(texts[0])\n  expected \(texts[1])")
        }
        let backfillFlags = [event, source.entry].map { $0.headers.contains { $0.name == "rfm-backfill" } }
        if backfillFlags[0] != backfillFlags[1] {
            throw Violation("\(location): the backfill header differs from \(source.name)")
        }
    }

    /// Checks that each dead letter belongs to exactly one unusable source record. Returns the timestamps of those
    /// records.
    private func checkDeadLetters() throws(Violation) -> Set<Int64> {
        var matchedTimestamps: Set<Int64> = []
        for index in 0..<world.options.shards {
            let log = world.cluster.log(TopicPartition(topic: World.outputs.deadLetters, partition: index))
            for (offset, entry) in log.committed() where IntakeAudit.isSourceDeadLetter(entry, world) {
                let location = "\(log.partition), offset \(offset)"
                guard let timestamp = entry.errorHeader("timestamp").flatMap({ Int64($0) }),
                    let source = sourceRecords[timestamp]
                else { throw Violation("\(location): the dead letter matches no source record: \(entry.errorSummary)") }
                guard case .deadLetter(let reason) = expectedOutput(of: source.entry),
                    Expected.DeadLetter(
                        partition: source.partition, offset: source.offset, entry: source.entry, reason: reason
                    ).isMatched(by: entry, world.options)
                else {
                    throw Violation(
                        "\(location): wrong or unexpected dead letter for \(source.name): \(entry.errorSummary)")
                }
                if !matchedTimestamps.insert(timestamp).inserted {
                    throw Violation("\(location): duplicate dead letter for \(source.name)")
                }
            }
        }
        return matchedTimestamps
    }

    static func isSourceDeadLetter(_ entry: LogEntry, _ world: World) -> Bool {
        world.sourceOptions.topics.contains { $0.name == entry.errorHeader("topic") }
    }

    // MARK: Watermarks

    /// Checks each `read-until` watermark. The source offsets that earlier transactions stored must be past every
    /// record that the sources held at the watermark's time.
    private func checkWatermarks() throws(Violation) {
        let log = world.cluster.log(World.intakeStatePartition)
        var offsets: [String: [Int64]] = [:]
        var transaction: [(name: String, value: String)] = []
        for (offset, entry) in log.entries.enumerated() {
            if entry.isMarker {
                for stateRecord in transaction where stateRecord.name.hasPrefix("positions/") {
                    offsets[String(stateRecord.name.dropFirst("positions/".count))] = stateRecord.value.split(
                        separator: " "
                    )
                    .compactMap { Int64($0) }
                }
                transaction = []
                continue
            }
            guard entry.isVisible, let key = entry.key, let value = entry.value else { continue }
            let stateRecord = (
                name: String(decoding: key, as: UTF8.self), value: String(decoding: value, as: UTF8.self)
            )
            transaction.append(stateRecord)
            guard stateRecord.name == "read-until", let watermark = Int64(stateRecord.value) else { continue }
            for source in sourceRecords.values where source.lastAbsentAt < watermark && !source.mayBeLost {
                let partition = Int(source.partition.partition)
                let topicOffsets = offsets[source.partition.topic] ?? []
                if partition < topicOffsets.count && source.offset < topicOffsets[partition] { continue }
                throw Violation(
                    "\(log.partition), offset \(offset): the read-until watermark is \(watermark), but \(source.name) had not been read"
                )
            }
        }
    }

    /// Checks that no shard advanced its clock too early. Before advancing to a given time, a shard must apply the
    /// events for all records that the sources held at that time.
    private func checkClockAdvances(_ clockAdvances: [Expected.ClockAdvance]) throws(Violation) {
        for index in 0..<world.options.shards {
            let log = world.cluster.log(TopicPartition(topic: World.outputs.events, partition: index))
            // Besides events, the intake writes control records. These kinds may carry the intake's own timestamp
            // instead of a source record's, so they cannot be matched to a source record.
            let fromSources = log.committed().filter {
                guard let kind = ControlRecord($0.entry.value)?.kind else { return true }
                return !kind.isAboutOrders && ![.join, .filler, .leave].contains(kind)
            }
            let events = fromSources.compactMap { offset, entry in
                sourceRecords[entry.sourceTimestamp].map { (offset, $0) }
            }
            for advance in clockAdvances where advance.partition == log.partition {
                guard
                    let unapplied = events.first(where: {
                        $0.0 >= advance.offset && $0.1.lastAbsentAt < advance.endedAt
                    })
                else {
                    continue
                }
                throw Violation(
                    "\(advance.location): the clock advanced to \(advance.endedAt) before the event of \(unapplied.1.name) was applied"
                )
            }
        }
    }
}
