// Wrappers that inject a deliberate bug (a mutation) into the simulated Kafka clients, to prove that the simulator's
// checks detect it. Mutation.swift lists the mutations.
import Codec
import Model
import Threads
import Worker

final class MutantSource: RecordSource, @unchecked Sendable {
    private let real: SimulatedSource
    private let mutation: Mutation
    private let world: World
    private let process: SimulatedProcess

    init(_ real: SimulatedSource, _ mutation: Mutation, _ world: World, _ process: SimulatedProcess) {
        self.real = real
        self.mutation = mutation
        self.world = world
        self.process = process
    }

    func poll(timeout: Int32) -> GroupEvent? { real.poll(timeout: timeout) }
    func assign(_ positions: [TopicPartition: Int64]) throws(TransportFailure) { try real.assign(positions) }
    func unassign() { real.unassign() }
    func close() { real.close() }
    func wait(timeout: Int32) { real.wait(timeout: timeout) }
    var wake: @Sendable () -> Void { real.wake }
    func release(_ records: ArraySlice<RawRecord>) { real.release(records) }
    func headers(of record: RawRecord) -> [RecordHeader] { real.headers(of: record) }

    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) throws(TransportFailure)
        -> Int64?
    {
        let before = records.count
        let end = try real.take(partition, limit: limit, into: &records)
        if records.count == before || !world.random.one(in: 20) { return end }
        if mutation == .recordLost { records.remove(at: before) }
        if mutation == .recordCutShort { records[before] = MutantSource.truncated(records[before]) }
        if mutation == .recordTwice { records.insert(records[before], at: before) }
        return end
    }

    private static func truncated(_ record: RawRecord) -> RawRecord {
        guard let value = record.value, !value.isEmpty else { return record }
        return RawRecord(
            offset: record.offset, timestamp: record.timestamp, key: record.key,
            value: UnsafeRawBufferPointer(rebasing: value.dropLast()), message: record.message)
    }

    func endOffset(of partition: TopicPartition) -> EndOffsetSample? {
        guard var sample = real.endOffset(of: partition) else { return nil }
        if mutation == .endOffsetStampedLate { sample.requestedAt = process.clock.now() }
        if mutation == .timersAheadOfGap && world.statistics.restores > 0 { sample.offset = 0 }
        if mutation == .watermarkIgnored { sample.sourceWatermark = nil }
        // The intake (the mapping and repartition stage) publishes a watermark, the time up to which it has read its
        // sources. The injected bug reads the watermark late, so it may cover events that were written after the end
        // offset was fetched.
        if mutation == .watermarkReadLate && sample.sourceWatermark != nil {
            sample.sourceWatermark = process.watermarkReader?.readUntil
        }
        if mutation == .hiddenEventsSkipped && sample.sourceWatermark != nil {
            sample.offset = min(sample.offset, world.cluster.log(partition).lastStableOffset)
            // Record the offset as a genuine broker response, so that only a skipped event can reveal the mutation.
            world.recordEndOffset(partition, sample)
        }
        return sample
    }

    func committedOffsets(_ partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        if mutation == .unstableOffsets {
            return world.cluster.group.committed.filter { partitions.contains($0.key) }
        }
        return try real.committedOffsets(partitions)
    }
}

final class MutantSink: TransactionSink, @unchecked Sendable {
    private let real: SimulatedSink
    private let mutation: Mutation
    private let world: World
    private var lastOffsets: [TopicPartition: Int64] = [:]
    /// The messages of the open transaction. They are buffered because most mutations need to see all of them.
    private var buffered = BufferedTransaction()
    /// The source offset records held back from the previous intake transaction.
    private var heldOffsetRecords: [(key: [UInt8], value: [UInt8])] = []
    private let identityMutator: IdentityMutator

    init(_ real: SimulatedSink, _ mutation: Mutation, _ world: World) {
        identityMutator = IdentityMutator(mutation, world)
        self.real = real
        self.mutation = mutation
        self.world = world
    }

    func initialize(cancelled: @escaping () -> Bool) throws(TransportFailure) {
        try real.initialize(cancelled: cancelled)
    }

    func waitForMarkers() { real.waitForMarkers() }
    func serveCallbacks() { real.serveCallbacks() }
    func close() { real.close() }

    func produce(_ chunk: MessageChunk) { buffered.add(chunk) }

    func commit(_ inputs: InputOffsets) throws(TransportFailure) -> CommitOutcome {
        let transaction = buffered
        buffered = BufferedTransaction()
        var changed = transaction
        var positions = inputs
        switch mutation {
        case .commitBeforeFlush:
            if world.random.one(in: 4) { dropLastMessage(&changed) { World.eventTopics.contains($0) } }
        case .deadLetterLost:
            if world.random.one(in: 4) { dropLastMessage(&changed) { $0 == World.outputs.deadLetters } }
        case .profileLost:
            if world.random.one(in: 4) { dropLastMessage(&changed) { $0 == World.outputs.profiles } }
        case .offsetTooSmall: shiftOffset(&positions, by: -1)
        case .offsetTooLarge: shiftOffset(&positions, by: 1)
        case .laterGeneration:
            if let membership = world.cluster.group.anyMembership { positions.membership = membership }
        case .offsetsOmitted:
            if inputs.offsets.allSatisfy({ lastOffsets[$0.0] == $0.1 }) { positions.offsets = [] }
            for (partition, position) in inputs.offsets { lastOffsets[partition] = position }
        case .versionNotWritten: dropLastMessage(&changed) { $0 == World.outputs.versions }
        case .entriesNotWritten: changed.messages.removeAll { holdsOnlyEntries($0, transaction) }
        case .eventsSwapped: swapEvents(&changed)
        case .wrongPartition:
            if let index = changed.messages.firstIndex(where: { isEvent($0, transaction) }), world.options.shards > 1 {
                changed.messages[index].partition = (changed.messages[index].partition + 1) % world.options.shards
            }
        case .clockNotJournaled: removeClockAdvances(&changed)
        case .watermarkTooEarly: appendEarlyWatermark(&changed)
        case .sourceOffsetsLate: delaySourceOffsets(&changed)
        default: if mutation.needsIdentity { identityMutator.apply(to: &changed, inputs) }
        }
        do throws(TransportFailure) { return try commit(changed, positions) } catch {
            guard case .abort = error, mutation == .committedAgain || mutation == .inDoubtCommitTrusted else {
                throw error
            }
            try real.initialize { false }
            if mutation == .inDoubtCommitTrusted {
                return .committed(offsets: transaction.messages.filter(\.isTracked).map { _ in 0 })
            }
            return try commit(changed, positions)
        }
    }

    func abort(_ inputs: InputOffsets) throws(TransportFailure) {
        real.produce(buffered.chunk)
        buffered = BufferedTransaction()
        try real.abort(inputs)
    }

    private func commit(_ transaction: BufferedTransaction, _ inputs: InputOffsets) throws(TransportFailure)
        -> CommitOutcome
    {
        real.produce(transaction.chunk)
        return try real.commit(inputs)
    }

    private func isEvent(_ message: OutputMessage, _ transaction: BufferedTransaction) -> Bool {
        World.eventTopics.contains(transaction.topics[message.topic])
    }

    private func holdsOnlyEntries(_ message: OutputMessage, _ transaction: BufferedTransaction) -> Bool {
        let bytes = transaction.bytes.bytes
        let record = VersionsRecord(
            key: message.key.map { bytes[$0] }, value: message.value.map { bytes[$0] }, group: World.group)
        return record?.history?.statements.isEmpty == true
    }

    /// Swaps the first event with the next one for the same partition.
    private func swapEvents(_ transaction: inout BufferedTransaction) {
        guard let firstIndex = transaction.messages.firstIndex(where: { isEvent($0, transaction) }) else { return }
        let first = transaction.messages[firstIndex]
        let next = transaction.messages[(firstIndex + 1)...].firstIndex {
            $0.topic == first.topic && $0.partition == first.partition
        }
        if let next { transaction.messages.swapAt(firstIndex, next) }
    }

    /// Drops the last message whose topic satisfies `matchesTopic`.
    private func dropLastMessage(_ transaction: inout BufferedTransaction, _ matchesTopic: (String) -> Bool) {
        guard let index = transaction.messages.lastIndex(where: { matchesTopic(transaction.topics[$0.topic]) }) else {
            return
        }
        transaction.messages.remove(at: index)
    }

    private func shiftOffset(_ inputs: inout InputOffsets, by difference: Int64) {
        guard !inputs.offsets.isEmpty, inputs.offsets[0].1 + difference >= 0, world.random.one(in: 4) else { return }
        inputs.offsets[0].1 += difference
    }

    private func indexes(withKeyPrefix prefix: String, _ transaction: BufferedTransaction) -> [Int] {
        transaction.messages.indices.filter { index in
            let message = transaction.messages[index]
            guard transaction.topics[message.topic] == World.outputs.intake, let key = message.key else { return false }
            return transaction.bytes.bytes[key].starts(with: Array(prefix.utf8))
        }
    }

    private func appendEarlyWatermark(_ transaction: inout BufferedTransaction) {
        guard let index = indexes(withKeyPrefix: "positions/", transaction).first else { return }
        var message = transaction.messages[index]
        message.key = transaction.append(Array("read-until".utf8))
        message.value = transaction.append(Array(String(world.scheduler.now).utf8))
        transaction.messages.append(message)
    }

    private func delaySourceOffsets(_ transaction: inout BufferedTransaction) {
        let previous = heldOffsetRecords
        heldOffsetRecords = []
        guard let template = transaction.messages.first(where: { transaction.topics[$0.topic] == World.outputs.intake })
        else {
            heldOffsetRecords = previous
            return
        }
        for index in indexes(withKeyPrefix: "positions/", transaction).reversed() {
            let message = transaction.messages.remove(at: index)
            guard let key = message.key, let value = message.value else { continue }
            heldOffsetRecords.append((Array(transaction.bytes.bytes[key]), Array(transaction.bytes.bytes[value])))
        }
        for record in previous {
            var message = template
            (message.key, message.value) = (transaction.append(record.key), transaction.append(record.value))
            transaction.messages.append(message)
        }
    }

    /// Removes the clock advances from the transaction's journal records. The journal is the topic that describes each
    /// committed batch. Each record is hashed together with its predecessor, so the hash is recomputed.
    private func removeClockAdvances(_ transaction: inout BufferedTransaction) {
        for (index, message) in transaction.messages.enumerated()
        where transaction.topics[message.topic] == World.outputs.journal {
            guard let range = message.value,
                var record = JournalRecord(UnsafeRawBufferPointer(rebasing: transaction.bytes.bytes[range]))
            else { continue }
            let log = world.cluster.log(TopicPartition(topic: World.outputs.journal, partition: message.partition))
            let last = log.committed().last?.entry.value.flatMap { JournalRecord($0) }
            for slice in record.slices.indices { record.slices[slice].caughtUpAt = nil }
            let written = record.seal(after: record.batch == 0 ? .zero : last?.chain ?? .zero)
            transaction.messages[index].value = transaction.append(written)
        }
    }
}

/// All message chunks of one transaction, merged into a single chunk.
struct BufferedTransaction {
    let bytes = ByteBuffer()
    var topics: [String] = []
    var messages: [OutputMessage] = []
    private var headers: [[RecordHeader]] = []

    mutating func add(_ chunk: MessageChunk) {
        let (start, list) = (bytes.count, headers.count)
        bytes.append(contentsOf: chunk.bytes)
        let moved = { (range: Range<Int>?) in range.map { $0.lowerBound + start..<$0.upperBound + start } }
        topics = chunk.topics
        headers += chunk.headers
        messages += chunk.messages.map { message in
            var message = message
            (message.key, message.value) = (moved(message.key), moved(message.value))
            message.headers += list
            return message
        }
    }

    func append(_ more: [UInt8]) -> Range<Int> {
        let start = bytes.count
        bytes.append(contentsOf: more)
        return start..<bytes.count
    }

    var chunk: MessageChunk { MessageChunk(topics: topics, bytes: bytes.bytes, messages: messages, headers: headers) }
}

final class MutantReader: LogReader, @unchecked Sendable {
    private let real: SimulatedReader
    private let mutation: Mutation
    private let world: World

    init(_ real: SimulatedReader, _ mutation: Mutation, _ world: World) {
        self.real = real
        self.mutation = mutation
        self.world = world
    }

    func range(of partition: TopicPartition) throws(TransportFailure) -> (first: Int64, end: Int64) {
        let range = try real.range(of: partition)
        if mutation == .fitsNotWatched { return (0, 0) }
        if mutation != .journalReadTooShort { return range }
        return (range.first, min(range.end, world.cluster.log(partition).lastStableOffset))
    }

    func openTransactions(in partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition] {
        let open = try real.openTransactions(in: partitions)
        return mutation == .newestFitOverlooked ? open : []
    }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        let overlooked =
            mutation == .newestFitOverlooked
            ? world.cluster.log(partition).committed(below: end).last {
                $0.entry.versionsRecord?.fit != nil
            }
            : nil
        try real.read(partition, from: from, end: end, progress: progress) {
            (raw: RawRecord) throws(TransportFailure) in
            if raw.offset != overlooked?.offset { try body(raw) }
        }
    }

    func firstRecord(
        in partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void
    ) -> RecordFingerprint? {
        real.firstRecord(in: partition, from: from, end: end, progress: progress)
    }

    func close() { real.close() }
}

/// A faulty clean-up that trims the journal up to the newest known batch.
final class MutantHousekeeper: Housekeeper, @unchecked Sendable {
    private let real: SimulatedHousekeeper
    private let world: World

    init(_ real: SimulatedHousekeeper, _ world: World) {
        self.real = real
        self.world = world
    }

    func cleanUp(_ request: CleanUp) {
        if let newest = request.offsets.values.max() { world.cluster.log(request.journal).delete(before: newest) }
        real.cleanUp(request)
    }
}

/// A faulty clean-up that trims the journal up to the newest known batch after another member has taken over the shard.
final class StaleHousekeeper: Housekeeper, @unchecked Sendable {
    private let real: SimulatedHousekeeper
    private let world: World
    private unowned let process: SimulatedProcess
    /// The offset of the newest known batch in each journal partition.
    private var newest: [TopicPartition: Int64] = [:]

    init(_ real: SimulatedHousekeeper, _ world: World, _ process: SimulatedProcess) {
        self.real = real
        self.world = world
        self.process = process
    }

    func cleanUp(_ request: CleanUp) {
        let isNew = newest[request.journal] == nil
        newest[request.journal] = request.offsets.values.max()
        real.cleanUp(request)
        if isNew { watch(request.journal) }
    }

    private func watch(_ journal: TopicPartition) {
        world.scheduler.after(100) { [weak self] in
            guard let self, !process.isDead else { return }
            let input = TopicPartition(topic: world.options.topics[0], partition: journal.partition)
            let owner = world.cluster.group.owner(of: input)
            if let owner, !owner.hasPrefix("\(process.instance)-"), let newest = newest.removeValue(forKey: journal) {
                return world.cluster.log(journal).delete(before: newest)
            }
            watch(journal)
        }
    }
}
