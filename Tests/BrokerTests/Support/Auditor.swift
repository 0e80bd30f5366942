// Checks the exactly-once guarantee (docs/concepts/guarantees.md). The auditor replays the committed journal through
// the engine, without using the worker's loop, and compares the result with what a consumer reads. The journal is the
// topic that records each batch. A shard's journal starts with a genesis (batch 0), and each later batch consists of
// slices, which name the input offsets that were applied. An effect is an engine decision that becomes an output event.
import Codec
import Engine
import Foundation
import KafkaTransport
import Model
import Rules
import TestSupport
import Worker

/// The output that an audit expects, and the mismatches that it found.
struct Audit {
    struct Message: Equatable {
        var key: [UInt8]?
        var value: [UInt8]?
    }

    struct ExpectedDeadLetter {
        var record: StoredRecord
        var reason: String
    }

    var events: [TopicPartition: [Message]] = [:]
    var deadLetters: [Int32: [ExpectedDeadLetter]] = [:]
    var counts = RecordCounts()
    var batches = 0
    /// The input offsets in the last journal record of each shard.
    var offsets: [TopicPartition: Int64] = [:]
    /// The number of effects per cause.
    var causes: [Cause: Int] = [:]
    /// The state of each shard after its last batch.
    var engines: [Int32: Engine] = [:]
    private(set) var problems: [String] = []

    mutating func expect(_ condition: Bool, _ problem: @autoclosure () -> String) {
        if !condition && problems.count < 8 { problems.append(problem()) }
    }
}

/// Audits everything that a fixture's daemons committed. The daemons must have stopped.
struct Auditor {
    let fixture: DaemonFixture
    /// The input topics from all rules versions.
    var inputs: [String]
    /// The audit skips dead letters from these source topics. The journal does not cover them, because they are written
    /// by the intake (the mapping and repartition stage).
    var ignoresDeadLettersOf: [String] = []

    init(_ fixture: DaemonFixture, inputs: [String]? = nil) {
        self.fixture = fixture
        self.inputs = inputs ?? fixture.inputs
    }

    @discardableResult
    func run(_ collector: JournalCollector) throws -> Audit {
        let (entries, versionBytes) = try collector.catchUp(fixture)
        var audit = Audit()
        var versions: [Digest: Version] = [:]
        for (digest, bytes) in versionBytes {
            audit.expect(Digest(of: bytes) == digest, "version \(digest.short) does not match the digest in its key")
            versions[digest] = bytes.withUnsafeBytes { Version(encoded: $0) }
        }
        var records: [TopicPartition: [StoredRecord]] = [:]
        for topic in inputs {
            let all = try topic == collector.mappedTopic ? collector.mappedRecords : fixture.read(topic)
            for record in all { records[record.partition, default: []].append(record) }
        }
        let source = try source()
        for (shard, shardEntries) in entries.sorted(by: { $0.key < $1.key }) {
            var shardAudit: ShardAudit?
            for entry in shardEntries {
                if entry.record.batch == 0 {
                    shardAudit = try ShardAudit(
                        entry.record, versions, outputs: fixture.outputs, source: source, &audit)
                } else {
                    guard shardAudit != nil else {
                        throw UnmetExpectation(
                            "shard \(shard) has no genesis: its journal starts with batch \(entry.record.batch)")
                    }
                    try shardAudit?.apply(entry.record, records, &audit)
                }
            }
            audit.engines[shard] = shardAudit?.engine
            for (topic, offset) in shardEntries.last?.record.offsets ?? [:] {
                audit.offsets[TopicPartition(topic: topic, partition: shard)] = offset
            }
        }
        try compareEvents(&audit)
        if fixture.hasIdentity { try compareHandovers(&audit) }
        try compareDeadLetters(&audit)
        try compareOffsets(&audit)
        if !audit.problems.isEmpty {
            throw UnmetExpectation(
                "the outputs differ from an independent replay of the journal (\(fixture.name)):\n"
                    + audit.problems.joined(separator: "\n"))
        }
        return audit
    }

    private func source() throws -> String {
        // The CloudEvents `source` attribute contains the cluster id, so take it from any event. An audit without
        // events does not need it.
        let event = try fixture.events().first
        guard let event, let range = event.valueText.range(of: "\"source\":\"") else { return "" }
        return String(event.valueText[range.upperBound...].prefix { $0 != "\"" })
    }

    private func compareEvents(_ audit: inout Audit) throws {
        var ids: Set<String> = []
        for topic in fixture.eventTopics {
            var seen: [TopicPartition: [StoredRecord]] = [:]
            for record in try fixture.read(topic) { seen[record.partition, default: []].append(record) }
            for index in 0..<fixture.partitions {
                let partition = TopicPartition(topic: topic, partition: index)
                let (expected, actual) = (audit.events[partition] ?? [], seen[partition] ?? [])
                audit.expect(
                    expected.count == actual.count, "\(partition): \(actual.count) events, expected \(expected.count)")
                for (eventIndex, pair) in zip(expected, actual).enumerated() {
                    let (expectedEvent, actualEvent) = pair
                    if expectedEvent == Audit.Message(key: actualEvent.key, value: actualEvent.value) { continue }
                    audit.expect(
                        false,
                        "\(partition) at \(eventIndex):\n  actual   \(actualEvent.valueText)\n  expected \(String(decoding: expectedEvent.value ?? [], as: UTF8.self))"
                    )
                    break
                }
                for record in actual {
                    let id = record.valueText.dropFirst(27).prefix { $0 != "\"" }
                    audit.expect(ids.insert(String(id)).inserted, "\(partition): the id \(id) was used twice")
                    audit.expect(
                        record.header("content-type") == "application/cloudevents+json; charset=UTF-8"
                            && record.headers.count == 1,
                        "\(partition), offset \(record.offset): headers \(record.headers)")
                }
            }
        }
    }

    /// Checks that the state of each merged id is on the relay topic exactly once.
    private func compareHandovers(_ audit: inout Audit) throws {
        let seen = Dictionary(grouping: try fixture.read(fixture.outputs.relay), by: \.partition)
        for index in 0..<fixture.partitions {
            let partition = TopicPartition(topic: fixture.outputs.relay, partition: index)
            let expected = audit.events[partition] ?? []
            let actual = (seen[partition] ?? []).map { Audit.Message(key: $0.key, value: $0.value) }
            audit.expect(
                actual == expected,
                "\(partition): the \(actual.count) relayed states differ from the \(expected.count) expected")
        }
    }

    private func compareDeadLetters(_ audit: inout Audit) throws {
        var seen: [Int32: [StoredRecord]] = [:]
        for record in try fixture.read(fixture.outputs.deadLetters)
        where !ignoresDeadLettersOf.contains(record.header("__rfmd.errors.topic") ?? "") {
            seen[record.partition.partition, default: []].append(record)
        }
        for index in 0..<fixture.partitions {
            let (expected, actual) = (audit.deadLetters[index] ?? [], seen[index] ?? [])
            audit.expect(
                expected.count == actual.count,
                "dead letters of shard \(index): \(actual.count), expected \(expected.count)")
            for (deadLetter, record) in zip(expected, actual) {
                let original = deadLetter.record
                let isIntact =
                    record.key == original.key && record.value == original.value
                    && record.headers.starts(with: original.headers)
                    && record.header("__rfmd.errors.reason") == deadLetter.reason
                    && record.header("__rfmd.errors.topic") == original.partition.topic
                    && record.header("__rfmd.errors.partition") == String(original.partition.partition)
                    && record.header("__rfmd.errors.offset") == String(original.offset)
                    && record.header("__rfmd.errors.timestamp") == original.timestamp.map { String($0) }
                audit.expect(
                    isIntact,
                    "wrong dead letter for \(original.partition) offset \(original.offset), expected \(deadLetter.reason): \(record.headers)"
                )
            }
        }
    }

    /// Checks that the group's committed offsets match the last journal records.
    private func compareOffsets(_ audit: inout Audit) throws {
        let last = audit.offsets
        let committed = try fixture.committedOffsets(of: fixture.group)(Array(last.keys)) ?? [:]
        for (partition, offset) in last {
            audit.expect(
                committed[partition] == offset,
                "\(partition): committed \(committed[partition] ?? -1), but the journal has \(offset)")
        }
    }
}

/// Replays the state of one shard from a genesis onwards.
private struct ShardAudit {
    let outputs: OutputTopics
    let source: String
    let versions: [Digest: Version]
    let engine: Engine
    var applier: RecordApplier
    var last: JournalRecord
    var version: Digest
    var encoder: EventEncoder
    var offsets: [String: Int64]

    init(
        _ genesis: JournalRecord, _ versions: [Digest: Version], outputs: OutputTopics, source: String,
        _ audit: inout Audit
    ) throws {
        guard let version = versions[genesis.version] else {
            throw UnmetExpectation("rules version \(genesis.version.short) is missing from rfm.versions")
        }
        self.outputs = outputs
        self.source = source
        self.versions = versions
        let rules = try version.ruleset()
        engine = Engine(
            rules: rules, limits: version.limits, hashKey: genesis.genesis.hashKey, emitFrom: genesis.genesis.emitFrom,
            rebuiltUpTo: genesis.genesis.rebuiltUpTo)
        applier = RecordApplier(engine: engine, version: version, controlTopic: outputs.events)
        encoder = EventEncoder(source: source, rules: rules, version: genesis.version)
        self.version = genesis.version
        offsets = genesis.offsets
        last = genesis
        audit.expect(genesis.follows(.zero), "shard \(genesis.shard): the genesis has the wrong chain digest")
        audit.expect(
            genesis.slices.isEmpty && genesis.offsets == genesis.genesis.startOffsets,
            "shard \(genesis.shard): the genesis has slices or does not match its start offsets")
    }

    mutating func apply(_ record: JournalRecord, _ records: [TopicPartition: [StoredRecord]], _ audit: inout Audit)
        throws
    {
        let location = "shard \(record.shard), batch \(record.batch)"
        audit.batches += 1
        audit.expect(record.genesis == last.genesis, "\(location): the genesis changed")
        audit.expect(record.batch == last.batch + 1, "\(location): expected batch \(last.batch + 1)")
        audit.expect(record.follows(last.chain), "\(location): wrong chain digest")
        audit.expect(!record.slices.isEmpty, "\(location): no slices")
        let effects = ByteBuffer()
        let outcomes = ByteBuffer()
        var effectIndex = 0
        for (number, slice) in record.slices.enumerated() {
            SliceContacts(shard: record.shard).begin(slice, engine, ledger: nil)
            if slice.installsVersion {
                try install(slice, next: record.slices[(number + 1)...].first, record)
            } else {
                audit.expect(
                    slice.version == version,
                    "\(location), slice \(number): unexpected rules version \(slice.version.short)")
            }
            applier.noteWallTime(of: slice)
            let counts = apply(slice, record, records, outcomes, &audit, location)
            engine.finishSlice(advancingTo: slice.caughtUpAt)
            for handover in applier.handovers {
                let value = handover.record.encoded
                outcomes.append(Digest(of: value))
                audit.events[TopicPartition(topic: outputs.relay, partition: record.shard), default: []]
                    .append(.init(key: handover.customer, value: value))
            }
            applier.handovers = []
            try encodeEffects(record, &effectIndex, &audit)
            effects.append(contentsOf: engine.effects.bytes)
            engine.effects.removeAll()
            for count in [counts.accepted, counts.duplicates, counts.skipped, counts.rejected] {
                outcomes.append(count)
            }
            audit.counts.add(counts)
        }
        let combined = ByteBuffer()
        combined.append(Digest(of: effects.bytes))
        combined.append(Digest(of: outcomes.bytes))
        audit.expect(Digest(of: combined.bytes) == record.effects, "\(location): wrong effects digest")
        audit.expect(
            record.clock == engine.clock,
            "\(location): clock \(String(describing: record.clock)), expected \(String(describing: engine.clock))")
        audit.expect(record.offsets == offsets, "\(location): offsets \(record.offsets), expected \(offsets)")
        audit.expect(record.version == version, "\(location): wrong rules version")
        last = record
    }

    private mutating func install(_ slice: Slice, next: Slice?, _ record: JournalRecord) throws {
        guard let new = versions[slice.version] else {
            throw UnmetExpectation("rules version \(slice.version.short) is missing from rfm.versions")
        }
        let rules = try new.ruleset()
        engine.install(rules, limits: new.limits)
        applier = RecordApplier(engine: engine, version: new, controlTopic: outputs.events)
        encoder = EventEncoder(source: source, rules: rules, version: slice.version)
        version = slice.version
        for (index, mapping) in new.mappings.enumerated() where offsets[mapping.topic] == nil {
            offsets[mapping.topic] = next?.ranges[index].lowerBound ?? record.offsets[mapping.topic]
        }
    }

    /// Applies the records of a slice in Kafka timestamp order. The topic name breaks ties.
    private mutating func apply(
        _ slice: Slice, _ record: JournalRecord, _ records: [TopicPartition: [StoredRecord]], _ outcomes: ByteBuffer,
        _ audit: inout Audit,
        _ location: String
    ) -> RecordCounts {
        var counts = RecordCounts()
        var remaining: [[StoredRecord].SubSequence] = []
        let topics = applier.version.mappings.map(\.topic)
        for (topic, range) in zip(topics, slice.ranges) {
            audit.expect(
                range.lowerBound == offsets[topic],
                "\(location): \(topic) resumes at \(range.lowerBound), expected \(offsets[topic] ?? -1)")
            offsets[topic] = range.upperBound
            remaining.append(
                Auditor.subrange(records[TopicPartition(topic: topic, partition: record.shard)] ?? [], range))
        }
        while true {
            var next: Int?
            for index in remaining.indices {
                guard let head = remaining[index].first else { continue }
                if let best = next.flatMap({ remaining[$0].first }),
                    best.timestamp ?? slice.wallTime <= head.timestamp ?? slice.wallTime
                {
                    continue
                }
                next = index
            }
            guard let next, let head = remaining[next].popFirst() else { return counts }
            let disposition = apply(head, input: next, slice, record.genesis)
            counts.count(disposition)
            guard case .rejected(let rejection) = disposition else { continue }
            outcomes.append(UInt8(next))
            outcomes.append(head.offset)
            outcomes.append(rejection.reason.rawValue)
            if let limit = record.genesis.rebuiltOffsets[topics[next]], head.offset < limit { continue }
            audit.deadLetters[record.shard, default: []].append(.init(record: head, reason: rejection.reason.name))
        }
    }

    private func apply(_ stored: StoredRecord, input: Int, _ slice: Slice, _ genesis: Genesis) -> Disposition {
        Auditor.withBytes(stored.key) { key in
            Auditor.withBytes(stored.value) { value in
                var context = RecordContext(
                    input: input, key: key, timestamp: stored.timestamp, wallTime: slice.wallTime)
                if let limit = genesis.rebuiltOffsets[stored.partition.topic] {
                    context.wasSentBefore = stored.offset < limit
                }
                context.isBackfill = stored.headers.contains { $0.name == "rfm-backfill" }
                if applier.version.mappings[input].readsCloudEventHeaders {
                    var attributes = CloudEventAttributes()
                    for header in stored.headers { attributes.addHeader(header.name, header.value) }
                    context.attributes = attributes
                }
                return applier.apply(value, context)
            }
        }
    }

    /// Encodes the engine's effects as the events that the daemon should have emitted.
    private func encodeEffects(_ record: JournalRecord, _ effectIndex: inout Int, _ audit: inout Audit) throws {
        var reader = ByteReader(engine.effects.bytes)
        let text = ByteBuffer()
        while reader.remaining > 0 {
            let effect = try reader.readEffect()
            text.removeAll()
            encoder.appendStructured(
                effect, idPrefix: Array("\(record.genesis.id)-\(record.shard)-\(record.batch)-".utf8),
                position: effectIndex, to: text)
            effectIndex += 1
            let name = String(decoding: effect.name, as: UTF8.self)
            let topic: String
            switch effect.kind {
            case .rungChanged: topic = outputs.topic(ofLadder: name)
            case .warningRaised, .warningResolved: topic = outputs.warnings
            case .downgradePending, .downgradeWithdrawn: topic = outputs.downgrades
            case .tagEntered, .tagLeft: topic = outputs.tags
            case .actionDue, .actionWithdrawn: topic = outputs.actions
            case .trialEntered, .trialSkipped, .feedback: topic = outputs.trials
            case .customerMerged, .customerErased: topic = outputs.identity
            }
            audit.events[TopicPartition(topic: topic, partition: record.shard), default: []]
                .append(.init(key: [UInt8](effect.customer), value: text.array))
            audit.causes[effect.cause, default: 0] += 1
        }
    }
}

extension Auditor {
    /// Returns the records whose offsets are in `range`. `records` must be sorted by offset.
    fileprivate static func subrange(_ records: [StoredRecord], _ range: Range<Int64>) -> ArraySlice<StoredRecord> {
        func firstIndex(_ offset: Int64) -> Int {
            var (low, high) = (0, records.count)
            while low < high {
                let middle = (low + high) / 2
                if records[middle].offset < offset { low = middle + 1 } else { high = middle }
            }
            return low
        }
        return records[firstIndex(range.lowerBound)..<firstIndex(range.upperBound)]
    }

    fileprivate static func withBytes<Result>(_ bytes: [UInt8]?, _ body: (UnsafeRawBufferPointer?) -> Result) -> Result
    {
        guard let bytes else { return body(nil) }
        if bytes.isEmpty { return body(UnsafeRawBufferPointer(start: UnsafeRawPointer(bitPattern: 1), count: 0)) }
        return bytes.withUnsafeBytes { body($0) }
    }
}
