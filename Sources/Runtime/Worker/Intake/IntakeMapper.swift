// Maps records from the source topics to rfmd's own event format and partitions them by customer, for one transaction
// of the intake stage. Rejected records become dead letters. The shards, each of which is the customer state of one
// partition, then consume the events.
import CMemory
import Codec
import Intake
import Model
import Threads

final class IntakeMapper {
    /// With `identity`, the clock dates undated updates. If it is behind, they lose against those that a restore has kept.
    private var toleranceOfUnsteadyClock: Int64 { identity == nil ? RecordApplier.clockTolerance : 60_000 }

    /// A reading of the wall clock, and whether the clock is steady or may still be corrected.
    struct ClockReading {
        let isSteady: Bool
        /// The time against which records are checked, and with which they are stamped. It includes a held leap.
        let wallTime: Int64
        /// The time without a held leap. The intake's clocks never go back, so they must not pass it.
        let knownTime: Int64

        init(_ clock: TrustedClock) {
            // Read `isSteady` first, so that the reading has the new time if a clock jump is accepted between the two
            // reads.
            isSteady = clock.isSteady
            let (now, leaptTo) = clock.read()
            (wallTime, knownTime) = (leaptTo ?? now, now)
        }

        /// During a held leap, the dates after `start` may come from the clock that has leapt.
        var leap: (start: Int64, knownTime: Int64)? {
            wallTime == knownTime ? nil : (start: wallTime - RecordApplier.clockTolerance, knownTime: knownTime)
        }
    }

    private let mappers: [String: RecordMapper]
    private let identity: IntakeIdentity?
    private let requestsTopic: String
    private let partitioner: KeyPartitioner
    private let partitions: Int32
    private let maxFuture: Int64
    private let usesWallClock: Bool
    /// The number of records that produced events.
    private(set) var used: UInt64 = 0
    /// The counts of skipped and rejected records, by topic.
    private(set) var unused: [String: TopicRecordCounts] = [:]
    var reporter = IntakeReporter()
    let watch: SourceWatch

    init(
        _ options: IntakeOptions, _ owners: OrderOwnerIndex, _ schemas: (any SchemaSource)?,
        _ partitioner: KeyPartitioner, identity: IntakeIdentity? = nil, watch: SourceWatch
    ) {
        self.watch = watch
        watch.options = options.watch
        let mappers = options.sources.map { ($0.topic, RecordMapper($0, owners: owners, schemas: schemas)) }
        self.mappers = Dictionary(uniqueKeysWithValues: mappers)
        (partitions, maxFuture, self.partitioner) = (options.partitions, options.maxFuture, partitioner)
        usesWallClock = options.usesWallClock
        (self.identity, requestsTopic) = (identity, options.topics.requests)
        identity?.router.consents = options.rules.flatMap { ConsentReader($0, topic: options.topics.events) }
        for (_, mapper) in mappers { mapper.router = identity?.router }
    }

    /// Must be called before the first record is mapped. Returns true if it has changed the mark of a pull.
    @discardableResult
    func noteAnonymisedSwitches(now: Int64) -> Bool {
        var restarted: [String: PullMark] = [:]
        for (topic, mapper) in mappers {
            guard mapper.noteAnonymisedSwitch(now: now), var mark = watch.pullMarks[topic] else { continue }
            mark.apply(.sourceChanged)
            restarted[topic] = mark
        }
        if !restarted.isEmpty { watch.notePulls(restarted, now: now) }
        return !restarted.isEmpty
    }

    /// Maps records from one partition, stopping at the first blocked record, which is one that cannot be mapped yet.
    /// Returns the number of records processed and, if a record is blocked, the reason.
    func map(
        _ records: ArraySlice<RawRecord>, of partition: TopicPartition, _ now: ClockReading,
        headers: (RawRecord) -> [RecordHeader], into batch: inout IntakeBatch
    ) -> (done: Int, blockedReason: String?) {
        guard let mapper = mappers[partition.topic] else { preconditionFailure("every source must have a mapping") }
        let (source, recordWatch) = (watch[partition.topic], watch.recordWatches[partition.topic])
        let isSelective = watch.options.selective.contains(partition.topic)
        identity?.router.consents?.leap = now.leap
        mapper.hasPulledHistory = watch.pullMarks[partition.topic]?.polledAt != nil
        for (count, record) in records.enumerated() {
            // Another thread fetched the records, so they are not in this processor's cache.
            if count + 4 < records.count, let value = records[records.startIndex + count + 4].value {
                rfmd_prefetch_lines_to_read(value.baseAddress, value.count, 4)
            }
            let (headers, timestamp) = (headers(record), record.timestamp ?? now.wallTime)
            if !headers.isEmpty, partition.topic == requestsTopic,
                identity?.published?.isUndone(offset: record.offset, timestamp: record.timestamp, headers: headers)
                    == true
            {
                continue
            }
            // Hold the record back until the clock is steady, as shards do. Either the producer's clock or the local
            // one may be wrong, and that should not cause a rejection.
            if usesWallClock && !now.isSteady && timestamp > now.wallTime + toleranceOfUnsteadyClock {
                return (count, "its timestamp is ahead of this machine's clock, which may still be corrected")
            }
            identity?.router.position = (partition.topic, Int(partition.partition), record.offset, timestamp)
            identity?.noteRead(timestamp, now: now.knownTime, &batch)
            let arrivedAt = usesWallClock ? min(timestamp, now.knownTime) : nil
            if headers.isEmpty, let value = record.value,
                let event = passThrough(value, timestamp, now.wallTime, mapper)
            {
                watch.note(event.kind, at: event.time, from: source, arrivedAt: arrivedAt)
                addAnnouncements(timestamp, to: &batch)
                identity?.advanceClock(to: arrivedAt ?? event.time, &batch)
                let partition = partitioner.partition(of: event.customer, among: partitions)
                batch.add(key: event.customer, value: event.json, partition: partition, timestamp: timestamp)
                used += 1
                recordWatch?.noteEvent()
                continue
            }
            if !headers.isEmpty, partition.topic == requestsTopic, let mark = ControlRecord(record.value),
                mark.kind == .importBegins || mark.kind == .importEnds
            {
                // The mark has the date of an order, which a held leap must not cut short.
                watch.note(importMark: mark, arrivedAt: usesWallClock ? min(timestamp, now.wallTime) : nil)
                addAnnouncements(timestamp, to: &batch)
                continue
            }
            var outcome = read(record, of: partition, headers, now, mapper)
            let isReimported = !headers.isEmpty && isReimport(headers, in: partition.topic)
            // A few unreadable rows in a pull's history or reread do not show that the source has stopped.
            let isOld = isReimported || isOldNews(outcome, headers, from: source)
            watch.note(outcome, of: mapper, from: isOld ? nil : source, arrivedAt: arrivedAt)
            addAnnouncements(timestamp, to: &batch)
            if case .events = outcome {
                let surplus = identity?.router.counts.surplusAddresses
                defer {
                    if identity?.router.counts.surplusAddresses != surplus {
                        reporter.stoppedLink = (partition, record.offset)
                    }
                }
                let rejection = route(
                    mapper.events, headers, timestamp, now, isReimported: isReimported, &batch)
                if let rejection { outcome = .rejected(rejection) }
            }
            if !mapper.refusals.isEmpty {
                _ = route(mapper.refusals, headers, timestamp, now, isReimported: false, &batch)
            }
            recordWatch?.note(outcome, of: mapper, isSelective: isSelective)
            switch outcome {
            case .events:
                used += 1
                // Whoever sets this header knows that the record emits no events.
                if headers.contains(where: { $0.name == RecordContext.backfillHeader }) { continue }
                recordWatch?.noteRow(
                    of: mapper, partition: partition.partition, offset: record.offset, timestamp: timestamp,
                    now: now.knownTime)
            case .skipped(let reason):
                if reason == .erased {
                    identity?.router.counts.droppedEvents += 1
                    // The router may have to announce the erasure, and to store what it has declined.
                    _ = route([], headers, timestamp, now, isReimported: false, &batch)
                }
                unused[partition.topic, default: TopicRecordCounts()].records.count(.skipped)
            case .rejected(let rejection):
                unused[partition.topic, default: TopicRecordCounts()].records.count(.rejected(rejection))
                reporter.countRejected(rejection.reason)
                let deadLetter = DeadLetter(
                    source: partition, offset: record.offset, timestamp: record.timestamp,
                    key: record.key.map { [UInt8]($0) }, value: record.value.map { [UInt8]($0) }, headers: headers,
                    rejection: rejection)
                batch.deadLetterBytes += deadLetter.recordBytes + 512
                batch.deadLetters.append(deadLetter)
            case .waiting(let reason): return (count, reason)
            }
        }
        return (records.count, nil)
    }

    /// Returns the latest acceptable times. Shards apply the same check (see `RecordApplier`). Doing it here lets the
    /// dead letter contain the original record.
    private func latestTimes(_ timestamp: Int64, _ wallTime: Int64) -> (event: Int64, update: Int64) {
        guard usesWallClock else { return (timestamp + maxFuture, .max) }
        let latest = wallTime + RecordApplier.clockTolerance
        return (min(timestamp, latest) + maxFuture, latest + maxFuture)
    }

    /// Returns the event of a record that needs neither mapping nor routing, and nil for any other record.
    private func passThrough(
        _ value: UnsafeRawBufferPointer, _ timestamp: Int64, _ wallTime: Int64, _ mapper: RecordMapper
    ) -> RecordMapper.PassedEvent? {
        let latest = latestTimes(timestamp, wallTime)
        return mapper.passThrough(value, latestEventTime: latest.event, latestUpdateTime: latest.update)
    }

    /// Tells the watch that every source was read to its end at `time`. Returns false if the shards must first learn
    /// what the watch has concluded, because their timers would otherwise fire up to that time without it.
    func catchUp(to time: Int64, _ batch: inout IntakeBatch) -> Bool {
        watch.catchUp(to: usesWallClock ? time : nil)
        defer { addAnnouncements(time, to: &batch) }
        return watch.announcements.isEmpty
    }

    @inline(__always)
    private func addAnnouncements(_ timestamp: Int64, to batch: inout IntakeBatch) {
        if watch.announcements.isEmpty { return }
        for record in exchange(&watch.announcements, with: []) {
            add(.control(record, customer: [], isBackfill: false), timestamp, to: &batch)
        }
    }

    private func read(
        _ record: RawRecord, of partition: TopicPartition, _ headers: [RecordHeader], _ now: ClockReading,
        _ mapper: RecordMapper
    ) -> RecordMapper.Outcome {
        let timestamp = record.timestamp ?? now.wallTime
        var source = SourceRecord(
            topic: partition.topic, partition: partition.partition, offset: record.offset, timestamp: timestamp,
            key: record.key, value: record.value)
        (source.latestEventTime, source.latestUpdateTime) = latestTimes(timestamp, now.wallTime)
        let arrivedAt = min(timestamp, now.knownTime)
        source.defaultUpdateTime = identity.map {
            usesWallClock ? min(max($0.clock, arrivedAt), now.wallTime) : $0.clock
        }
        let outcome: RecordMapper.Outcome
        if headers.isEmpty {
            outcome = mapper.read(source)
        } else {
            let bytes = ByteBuffer(capacity: 1_024)
            source.headers = IntakeMapper.copy(headers, into: bytes)
            outcome = withExtendedLifetime(bytes) { mapper.read(source) }
        }
        guard case .events = outcome else { return outcome }
        let isAhead = mapper.events.contains { $0.kind != .erase && $0.occurredAt > source.latestEventTime }
        return isAhead ? .rejected(Rejection(.tooFarInFuture, field: Field.occurredAt.name)) : outcome
    }

    /// Copies the header names and values into `bytes`. The returned pointers are valid for as long as `bytes` lives.
    private static func copy(
        _ headers: [RecordHeader], into bytes: ByteBuffer
    ) -> [(UnsafeRawBufferPointer, UnsafeRawBufferPointer?)] {
        var ranges: [(name: Range<Int>, value: Range<Int>?)] = []
        for header in headers {
            let start = bytes.count
            bytes.append(text: header.name)
            let end = bytes.count
            if let value = header.value { bytes.append(contentsOf: value) }
            ranges.append((start..<end, header.value == nil ? nil : end..<bytes.count))
        }
        let all = bytes.bytes
        return ranges.map {
            (UnsafeRawBufferPointer(rebasing: all[$0.name]), $0.value.map { UnsafeRawBufferPointer(rebasing: all[$0]) })
        }
    }

    /// Returns true if an import or a pull has marked the record as an order that rfmd may already have received.
    private func isReimport(_ headers: [RecordHeader], in topic: String) -> Bool {
        headers.contains { $0.name == "rfm-backfill" && $0.value?.elementsEqual("told".utf8) == true }
            && (topic == requestsTopic || headers.contains { $0.name == SourceRecord.readAtHeader })
    }

    /// An order of a reread is a delivery only if it can end the source's problem, as after a corrected mapping.
    private func isOldNews(_ outcome: RecordMapper.Outcome, _ headers: [RecordHeader], from source: SourceWatch.Source?)
        -> Bool
    {
        guard headers.contains(where: { $0.name == SourceRecord.rereadHeader }) else { return false }
        return if case .rejected = outcome { true } else { source?.lacksOrders != true }
    }

    /// Adds a record's events to the batch. If merging or erasure is configured, the events pass through the
    /// `CustomerRouter`, which may reject the record.
    private func route(
        _ events: [RecordMapper.Event], _ headers: [RecordHeader], _ timestamp: Int64, _ now: ClockReading,
        isReimported: Bool,
        _ batch: inout IntakeBatch
    ) -> Rejection? {
        guard let identity else {
            for event in events { add(.event(event, survivor: nil), timestamp, isReimported: isReimported, to: &batch) }
            return nil
        }
        defer { identity.addChanges(to: &batch) }
        let time = usesWallClock ? min(timestamp, now.knownTime) : events.lazy.compactMap(\.time).max()
        if let time { identity.advanceClock(to: time, &batch) }
        var attempt: [UInt8] { headers.last { $0.name == SourceRecord.replayHeader }?.value ?? [] }
        // A request that a restore has copied keeps its first timestamp, unless it was replayed since.
        let copy = headers.last?.name == SourceRecord.copyHeader ? headers.last?.value : nil
        let receivedAt = copy.flatMap { Int64(String(decoding: $0, as: UTF8.self)) }.map { min(max($0, 0), timestamp) }
        return identity.router.route(events, receivedAt: receivedAt ?? timestamp, now: now.wallTime, attempt: attempt) {
            add($0, timestamp, isReimported: isReimported, to: &batch)
        }
    }

    func add(
        _ output: CustomerRouter.Output, _ timestamp: Int64, isReimported: Bool = false, to batch: inout IntakeBatch
    ) {
        switch output {
        case .control(let record, let customer, let isBackfill):
            let own = customer.withUnsafeBytes { partitioner.partition(of: $0, among: partitions) }
            for partition in record.kind.isBroadcast ? 0..<partitions : own..<own + 1 {
                batch.add(
                    key: customer, value: record.encoded, partition: partition, timestamp: timestamp,
                    isBackfill: isBackfill)
            }
        case .event(let event, let survivor):
            let (bytes, keyStart) = (batch.bytes, batch.bytes.count)
            if let survivor { bytes.append(contentsOf: survivor) } else { bytes.append(contentsOf: event.customer) }
            let valueStart = bytes.count
            let partition = partitioner.partition(
                of: UnsafeRawBufferPointer(rebasing: bytes.bytes[keyStart...]), among: partitions)
            if let survivor { event.appendJSON(for: survivor, to: bytes) } else { bytes.append(contentsOf: event.json) }
            batch.events.append(
                IntakeBatch.Event(
                    partition: partition, keyStart: keyStart, valueStart: valueStart, end: bytes.count,
                    timestamp: timestamp,
                    isBackfill: event.isBackfill, addsToOrder: event.addsToOrder, isReimported: isReimported,
                    isUndated: event.isUndated))
        }
    }
}
