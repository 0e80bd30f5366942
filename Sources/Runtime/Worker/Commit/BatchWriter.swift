// Writes a worker's batch as the messages of one Kafka transaction: events, dead letters, journal records, rules
// versions and the states of merged customers. The journal records let recovery replay the batch.
//
// A batch has one part for each shard, the customer state of one partition. Each part holds effects, which are the
// rules engine's decisions in a compact form. The writer encodes each effect as an event.
import Codec
import Model
import Rules

final class BatchWriter: TransactionWriter {
    private let topics: OutputTopics
    private let format: EventEncoder.Format
    private let messageWriter: MessageWriter
    private let deadLetterWriter: DeadLetterWriter
    private(set) var events = 0
    private var sent = SentCounts()
    var deadLetters: Int { deadLetterWriter.count }
    var truncated: Int { deadLetterWriter.truncated }

    private static let structuredHeaders = [
        RecordHeader(name: "content-type", value: Array("application/cloudevents+json; charset=UTF-8".utf8))
    ]
    /// The index of `structuredHeaders` among the header lists that `messageWriter` keeps.
    private static let structuredHeadersIndex = 1

    init(_ sink: any TransactionSink, topics: OutputTopics, format: EventEncoder.Format) {
        self.topics = topics
        self.format = format
        messageWriter = MessageWriter(sink, sharedHeaders: [BatchWriter.structuredHeaders])
        deadLetterWriter = DeadLetterWriter(messageWriter, topic: topics.deadLetters)
    }

    func send(_ batch: SealedBatch, isCancelled: () -> Bool) throws(TransportFailure) -> CommitReport {
        let offsets = try commit(batch, isCancelled: isCancelled)
        var report = CommitReport(events: events, deadLetters: deadLetters, truncated: truncated, sent: sent)
        // The producer reports offsets only for the journal records, and each part has exactly one such record, so the
        // offsets line up with the parts.
        for (part, offset) in zip(batch.parts, offsets) { report.journalOffsets[part.shard] = offset }
        return report
    }

    /// Writes and commits a batch, and returns the offsets of its journal records.
    ///
    /// If a message is too large, the largest dead letters are truncated and the batch is written again in a new
    /// transaction, until the broker accepts all of it. The retries stop once `isCancelled` returns true, because the
    /// worker may have created a new producer by then, which another attempt would fence.
    func commit(_ batch: SealedBatch, isCancelled: () -> Bool = { false }) throws(TransportFailure) -> [Int64] {
        deadLetterWriter.beginBatch()
        while true {
            try write(batch)
            let inputOffsets = batch.parts.flatMap(\.offsets)
            switch try messageWriter.commit(InputOffsets(offsets: inputOffsets, membership: batch.membership)) {
            case .committed(let offsets): return offsets
            case .refused(let messages):
                guard deadLetterWriter.truncateLargest(messages) else {
                    throw .fatal(
                        "the broker rejected an event or a journal record as too large: raise max.message.bytes")
                }
            case .retry: break
            }
            if isCancelled() { throw .abort("cancelled") }
        }
    }

    func abort(in partitions: [TopicPartition], _ inputs: InputOffsets) throws(TransportFailure) {
        try messageWriter.abort(in: partitions, inputs)
    }

    /// Produces all messages of a batch. The order is deterministic, so a message has the same index in every attempt.
    ///
    /// The journal records and the first few events of every shard go first, so that each partition joins the
    /// transaction early. librdkafka adds new partitions to a transaction one request at a time, and sends nothing to a
    /// partition until it has been added (docs/development/decisions/0018).
    private func write(_ batch: SealedBatch) throws(TransportFailure) {
        messageWriter.reset()
        deadLetterWriter.beginAttempt()
        (events, sent) = (0, SentCounts())
        // A rules version belongs to no group.
        let versions = batch.versions.map { VersionsRecord(encodedVersion: $0.bytes).encoded(group: "") }
        let ofShards = batch.parts.flatMap(\.contacts) + batch.parts.compactMap(\.profileMarker)
        for (key, value) in ofShards + versions + batch.origins {
            try messageWriter.add(
                topic: messageWriter.topicIndex(topics.versions), partition: 0, key: key, value: value)
        }
        for part in batch.parts {
            try messageWriter.add(
                topic: messageWriter.topicIndex(topics.journal), partition: part.shard, key: nil, value: part.journal,
                isTracked: true)
        }
        var cursors = batch.parts.map(EventCursor.init)
        for (index, part) in batch.parts.enumerated() {
            try writeEvents(part, batch.encoders, &cursors[index], upTo: BatchWriter.leadingEventCount)
            try writeProfiles(part.profiles.prefix(1), tombstones: [], of: part)
        }
        for (index, part) in batch.parts.enumerated() {
            try writeEvents(part, batch.encoders, &cursors[index], upTo: .max)
            try writeProfiles(part.profiles.dropFirst(), tombstones: part.tombstones, of: part)
            events += cursors[index].count
            sent.add(part.deadLetters)
            for deadLetter in part.deadLetters { try deadLetterWriter.write(deadLetter, partition: part.shard) }
            for (customer, value) in part.handovers {
                try messageWriter.add(
                    topic: messageWriter.topicIndex(topics.relay), partition: part.shard, key: customer, value: value)
            }
        }
    }

    private func writeProfiles(_ profiles: ArraySlice<Profile>, tombstones: [[UInt8]], of part: SealedBatch.Part)
        throws(TransportFailure)
    {
        if profiles.isEmpty && tombstones.isEmpty { return }
        let topic = messageWriter.topicIndex(part.profilesTopic ?? topics.profiles)
        let headers = [RecordHeader(name: ProfileEncoder.genesisHeader, value: Array("\(part.genesis)".utf8))]
        for profile in profiles {
            let bytes = messageWriter.bytes
            let keyStart = bytes.count
            bytes.append(contentsOf: profile.id)
            part.profileEncoder?.append(profile, to: bytes)
            try messageWriter.add(
                topic: topic, partition: part.shard, keyStart: keyStart, valueStart: keyStart + profile.id.count,
                headers: messageWriter.addHeaders(headers))
        }
        for id in tombstones {
            try messageWriter.add(
                topic: topic, partition: part.shard, key: id, value: nil, headers: messageWriter.addHeaders(headers))
        }
    }

    /// The number of events per shard that are written first. It is large enough to reach most of a shard's topics, yet
    /// small enough that this pass takes only a millisecond even with many shards.
    private static let leadingEventCount = 16

    /// Tracks how many of a part's events have been written.
    private struct EventCursor {
        var effects: ByteReader
        var count = 0
        let idPrefix: [UInt8]

        init(_ part: SealedBatch.Part) {
            effects = ByteReader(part.effects.bytes)
            idPrefix = Array("\(part.genesis)-\(part.shard)-\(part.batch)-".utf8)
        }
    }

    /// Continues writing a part's events until `limit` of them have been written in total, or none are left.
    private func writeEvents(
        _ part: SealedBatch.Part, _ encoders: [Digest: EventEncoder], _ cursor: inout EventCursor, upTo limit: Int
    ) throws(TransportFailure) {
        for (index, section) in part.sections.enumerated() {
            let end = index + 1 < part.sections.count ? part.sections[index + 1].from : part.effects.count
            if cursor.effects.offset >= end { continue }
            guard let encoder = encoders[section.version] else {
                preconditionFailure("the batch has no encoder for the rules version of its effects")
            }
            // Caches the topic index for each of the encoder's templates. All events with the same template go to the
            // same topic.
            var topicIndexes = [Int?](repeating: nil, count: encoder.templateCount)
            var tally = EffectTally()
            defer { tally.add(to: &sent, encoder) }
            while cursor.effects.offset < end {
                if cursor.count == limit { return }
                let effect: Effect
                do throws(ByteReader.CorruptDataError) { effect = try cursor.effects.readEffect() } catch {
                    preconditionFailure("the engine produced a corrupt effect")
                }
                let templateIndex = encoder.templateIndex(of: effect)
                let topic = topicIndexes[templateIndex] ?? messageWriter.topicIndex(topic(of: effect))
                topicIndexes[templateIndex] = topic
                try write(effect, templateIndex, topic, cursor.idPrefix, cursor.count, encoder, part.shard)
                cursor.count += 1
                tally.count(effect, templateIndex: templateIndex)
            }
        }
    }

    private func topic(of effect: Effect) -> String {
        switch effect.kind {
        case .rungChanged: topics.topic(ofLadder: String(decoding: effect.name, as: UTF8.self))
        case .warningRaised, .warningResolved: topics.warnings
        case .downgradePending, .downgradeWithdrawn: topics.downgrades
        case .tagEntered, .tagLeft: topics.tags
        case .actionDue, .actionWithdrawn: topics.actions
        case .trialEntered, .trialSkipped, .feedback: topics.trials
        case .customerMerged, .customerErased: topics.identity
        }
    }

    private func write(
        _ effect: Effect, _ templateIndex: Int, _ topic: Int, _ idPrefix: [UInt8], _ sequenceNumber: Int,
        _ encoder: EventEncoder,
        _ partition: Int32
    ) throws(TransportFailure) {
        let bytes = messageWriter.bytes
        let keyStart = bytes.count
        bytes.append(contentsOf: effect.customer)
        let valueStart = bytes.count
        var headers = BatchWriter.structuredHeadersIndex
        switch format {
        case .structured:
            encoder.appendStructured(
                effect, templateIndex: templateIndex, idPrefix: idPrefix, position: sequenceNumber, to: bytes)
        case .binary:
            encoder.appendData(effect, to: bytes)
            let id = String(decoding: idPrefix, as: UTF8.self) + String(sequenceNumber)
            headers = messageWriter.addHeaders(BatchWriter.binaryHeaders(effect, id: id, encoder))
        }
        try messageWriter.add(
            topic: topic, partition: partition, keyStart: keyStart, valueStart: valueStart, headers: headers)
    }

    private static func binaryHeaders(_ effect: Effect, id: String, _ encoder: EventEncoder) -> [RecordHeader] {
        let customer = String(decoding: EventEncoder.attribute(ofCustomer: effect.customer), as: UTF8.self)
        return [
            ("ce_specversion", "1.0"), ("ce_id", id), ("ce_source", encoder.source),
            ("ce_type", encoder.type(of: effect)),
            ("ce_time", CivilTime.text(effect.decidedAt)), ("ce_subject", customer), ("ce_partitionkey", customer),
            ("content-type", "application/json"),
        ].map { RecordHeader(name: $0.0, value: Array($0.1.utf8)) }
    }
}
