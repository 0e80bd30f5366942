// Writes the changed orders of one source to its input, and offers the intake the mark that covers them.
// After any failure, the writer must be replaced, because its file may be ahead of the input.
import Config
import Disk
import Intake
import Model
import Pull
import Reporting
import SQLite
import Settings
import Telemetry
import Threads
import Worker

final class PullWriter {
    private typealias Record = (value: [UInt8], headers: [RecordHeader])

    /// The room that a record needs for its key and headers.
    private static let overheadBytes = 1_024

    let source: any PullSource
    let store: PulledOrderStore
    let historyGuard: HistoryGuard
    var mark: PullMark
    /// Whether an order's outcome may have changed since this was last reset.
    var hasChanges = true
    /// It is set while a history is being read.
    var buyers: BuyerCount?
    private let every: Int64
    private let ports: PollerPorts
    private let session: Int
    private let input: TopicPartition
    private let maxRecordBytes: Int
    private let probe: OrderProbe
    private let producer: any PlainSink
    private let reader: any TopicReader
    private let keyPrefix = Array("pull-\(UInt64.random(in: 0 ... .max))-".utf8)
    private var recordCount = 0
    /// A sample of this source and mapping that has no orders yet.
    private let emptySample: PullSample
    /// The hashed ids that the running poll has found unchanged. Noting them in the file would rewrite all of it at each
    /// poll of a query without the parameter.
    private var unchanged: (reading: Int64, ids: Set<Int>) = (0, [])

    /// Returns nil while an earlier poller, which may be waiting for a response, still has the file.
    init?(
        _ plan: PullPlan, _ configuration: Configuration, _ ports: PollerPorts, session: Int, cancellation: Cancellation
    ) throws(PullFailure) {
        let (path, topic) = (plan.fileStem, plan.settings.topic.value)
        let lock: FileLock
        do { lock = try FileLock("\(path).lock") } catch {
            guard case .cannotOpen(let reason) = error else { return nil }
            throw PullFailure(DatabaseFailure(text: "\(path).lock: \(reason)"))
        }
        let source = try plan.makeSource(cancellation)
        let store = try onDisk(PulledOrderStore("\(path).db", lock: lock))
        let stored = ports.exchange.latest(of: topic) ?? PullMark()
        // A session that has just ended has no mark, which must not be taken for a recount.
        guard ports.exchange.session == session else { return nil }
        mark = stored
        (self.source, self.store, every) = (source, store, plan.settings.every)
        historyGuard = HistoryGuard(store: store, source: source, question: PullQuestion(plan))
        (self.ports, self.session) = (ports, session)
        input = TopicPartition(topic: topic, partition: 0)
        probe = OrderProbe(plan.mapping, configuration)
        let topicSettings = try inLog(ports.brokers.admin().configuration(of: topic))
        maxRecordBytes = Int(topicSettings["max.message.bytes"] ?? "") ?? 1 << 20
        // Kafka applies the topic's limit to whole batches too.
        var brokers = ports.brokers
        brokers.expect(maxRecordBytes: maxRecordBytes, maxBatchBytes: maxRecordBytes)
        producer = try inLog(brokers.producer(name: "pull"))
        reader = try inLog(ports.brokers.reader("pull"))
        let (zone, limits) = ((source as? SQLSource)?.zone.name, configuration.settings.limits)
        emptySample = PullSample(
            source: String(plan.fingerprint), idRule: String(plan.mapping.orderIDDigest), zone: zone ?? "")
        try checkIDs(plan, zone: zone)
        let limitsDigest = Int64(limits.customersPerShard ?? 0) << 32 ^ Int64(limits.bytesPerShard ?? 0)
        if try !onDisk(store.covers(stored, plan, limits: limitsDigest)) {
            try historyGuard.check(stored.sample, against: emptySample)
        }
        mark = try onDisk(
            store.resume(
                at: stored, plan, limits: limitsDigest, zone: zone, findsDeletions: source is any DeletingSource))
    }

    deinit {
        producer.close()
        reader.close()
    }

    private func checkIDs(_ plan: PullPlan, zone: String?) throws(PullFailure) {
        try store.checkIDs(of: plan.mapping, mark)
        if source is any DeletingSource { return }
        try inLog(probe.refreshErasures(reader))
        try historyGuard.checkQuery(fingerprint: plan.fingerprint, zone: zone) {
            probe.judge($0, mayCount: false, now: ports.clock.now()) != nil
        }
    }

    /// Puts the file's present orders into the mark's sample. An open question stays.
    func takeSample() throws(PullFailure) {
        var sample = emptySample
        sample.orders = try onDisk(store.sampleOrders())
        (sample.question, sample.suspects) = (mark.sample.question, mark.sample.suspects)
        mark.sample = sample
    }

    /// An event that the mark's state does not allow is a bug. It fails the pull, which then continues from its stored mark.
    func apply(_ event: PullMark.Event) throws(PullFailure) {
        if mark.apply(event) { return }
        throw PullFailure("the pull's state does not allow the step \(event)", remedy: "please report this bug")
    }

    func endOffset() throws(PullFailure) -> Int64 { try inLog(reader.range(of: input)).end }

    func offerMark() throws(PullFailure) {
        reader.serveCallbacks()
        ports.exchange.offer(mark, of: input.topic, after: try endOffset(), session: session)
    }

    /// Notes the orders that webhooks have overridden. Pass the result to the next call, which continues from there.
    func noteWebhooks(after earlier: TrashWebhooks?, orSince time: Int64) throws(PullFailure) -> TrashWebhooks {
        var webhooks =
            if let earlier { earlier } else {
                try inLog(TrashWebhooks(in: input.topic, since: time, ports.brokers, reader))
            }
        let arrivals = try inLog(webhooks.read(reader))
        try store.database.transaction(failingWith: PullFailure.init) { () throws(PullFailure) in
            for (id, time) in arrivals { try onDisk(store.noteWebhook(about: id, at: time)) }
        }
        return webhooks
    }

    /// When to request an order again on which the source has failed. One without an id needs a whole reread.
    func retryTime(of id: String) -> Int64 {
        ports.clock.now() + every * (id.hasPrefix(PulledOrder.unnamedPrefix) ? 60 : 5)
    }

    /// Writes one batch, and returns the number of records. The file is committed first. Otherwise an edit that is
    /// written just before a kill, and then reverted, would look unchanged and stay wrong for ever.
    func write(_ orders: [PulledOrder], _ reading: Reading) throws(PullFailure) -> Int {
        try inLog(probe.refreshErasures(reader))
        var records: [Record] = []
        try store.database.transaction(failingWith: PullFailure.init) { () throws(PullFailure) in
            let batch = try orders.map { (order) throws(PullFailure) in (order, try onDisk(store.row(of: order.id))) }
            try historyGuard.check(batch, reading, passBeganAt: mark.pass?.beganAt)
            var ids: Set<String> = []
            for (order, earlier) in batch {
                let row = ids.insert(order.id).inserted ? earlier : try onDisk(store.row(of: order.id))
                if order.isUnreadable {
                    try skip(order, row, reading)
                } else if let record = try note(order, row, reading) {
                    records.append(record)
                }
            }
            if !records.isEmpty { try onDisk(store.save(batch: mark.batch + 1)) }
        }
        if records.isEmpty { return 0 }
        for record in records { try inLog(send(record)) }
        try inLog(producer.flush())
        mark.batch += 1
        try offerMark()
        return records.count
    }

    /// A shop's clock is known only to the second, so a reading's own time may precede the start of its pass.
    private func sighting(_ reading: Reading) -> Int64 { max(reading.time, mark.pass?.beganAt ?? .min) }

    private func skip(_ order: PulledOrder, _ row: PulledOrderStore.Row?, _ reading: Reading) throws(PullFailure) {
        if row?.outcome != .unreadable || row?.state == .kept {
            if try onDisk(store.skippedOrders(at: ports.clock.unconfirmedNow())) >= PulledOrder.maxUnreadable {
                throw .tooManyUnreadable
            }
            ports.logger.warning(
                .pullOrderSkipped, "the shop fails on an order", [("topic", input.topic), ("order", order.id)])
            hasChanges = true
        }
        let verdict = Verdict(
            outcome: .unreadable, reason: "the shop answers with an error", due: retryTime(of: order.id))
        var newRow = row ?? PulledOrderStore.Row()
        newRow.placedAt = row?.placedAt ?? order.placedAt
        newRow.outcome = verdict.outcome
        try onDisk(store.save(newRow, after: .unreadable, verdict, of: order.id, seen: sighting(reading), batch: nil))
    }

    /// Notes an order in the file, and returns its record if it must be written.
    private func note(_ order: PulledOrder, _ row: PulledOrderStore.Row?, _ reading: Reading) throws(PullFailure)
        -> Record?
    {
        if let placedAt = order.placedAt, (1...Limits.latestTime).contains(placedAt) {
            mark.oldest = min(mark.oldest ?? placedAt, placedAt)
        }
        let digest = Int64(bitPattern: Digest(of: order.value).low)
        if unchanged.reading != reading.id { unchanged = (reading.id, []) }
        if row?.digest != digest && (row?.reading == reading.id || unchanged.ids.contains(order.id.hashValue)) {
            throw .repeated(order.id)
        }
        let isUnchanged = row?.digest == digest && row?.isUpToDate == true
        if isUnchanged && row?.outcome.isRetried == false {
            if let buyers { buyers.add(judge(order, row, reading).buyer) }
            if reading.purpose == .poll {
                unchanged.ids.insert(order.id.hashValue)
            } else {
                try onDisk(store.save(seen: sighting(reading), reading: reading.id, of: order.id))
            }
            return nil
        }
        var verdict = judge(order, row, reading)
        buyers?.add(verdict.buyer)
        let treatment = reading.treatment(of: order, row, verdict, mark)
        if treatment == .leftToPoll && verdict.outcome != .early {
            try onDisk(store.save(seen: sighting(reading), reading: nil, of: order.id))
            return nil
        }
        var event: PulledOrderState.Event = reading.purpose == .removal ? .deleted : .read
        if treatment == .backfillForNow { event = .postponed }
        if isUnchanged && verdict.outcome.isRetried {
            // A retry that fails again would only repeat its dead letter.
            verdict.needsRecord = false
        } else if verdict.outcome == .rejected && reading.purpose == .history && mark.reread == .owed && row != nil {
            // The reread that confirms this history writes the order, and one dead letter is enough.
            (verdict.needsRecord, event) = (false, .postponed)
        }
        let dates = reading.dates(of: order, row)
        let hasCounted = verdict.outcome == .counts || row?.hasCounted == true && verdict.outcome != .cancelled
        var newRow = row ?? PulledOrderStore.Row()
        (newRow.digest, newRow.placedAt, newRow.reading) = (digest, order.placedAt, reading.id)
        (newRow.outcome, newRow.hasCounted) = (verdict.outcome, hasCounted)
        if verdict.needsRecord { newRow.dated = dates.dated }
        try onDisk(
            store.save(
                newRow, after: event, verdict, of: order.id, seen: sighting(reading),
                batch: verdict.needsRecord ? mark.batch + 1 : nil))
        hasChanges = hasChanges || !isUnchanged || verdict.outcome != row?.outcome
        guard verdict.needsRecord else { return nil }
        var headers = [RecordHeader(SourceRecord.readAtHeader, String(dates.header))]
        if treatment != .live { headers.append(RecordHeader("rfm-backfill", "told")) }
        if reading.isReread(of: order, mark) { headers.append(RecordHeader(SourceRecord.rereadHeader, "true")) }
        if hasCounted && verdict.outcome == .unpaid {
            headers.append(RecordHeader(SourceRecord.unpaidAgainHeader, "true"))
        }
        return (order.value, headers)
    }

    private func judge(_ order: PulledOrder, _ row: PulledOrderStore.Row?, _ reading: Reading) -> Verdict {
        if reading.purpose == .removal { return Verdict(outcome: .cancelled) }
        guard
            let verdict = probe.judge(
                order, mayCount: row?.hasCounted == true || row?.mayCount == true, now: ports.clock.unconfirmedNow())
        else {
            return Verdict(outcome: .skipped, needsRecord: false)
        }
        if order.value.count <= maxRecordBytes - Self.overheadBytes { return verdict }
        return Verdict(
            outcome: .rejected, reason: "the record is too large for the topic's max.message.bytes", needsRecord: false
        )
    }

    private func send(_ record: Record) throws(TransportFailure) {
        // Each record has a unique key, so that compaction deletes none.
        recordCount += 1
        let key = keyPrefix + String(recordCount).utf8
        try record.value.withUnsafeBufferPointer { (value) throws(TransportFailure) in
            try producer.send(
                to: input, key: key, value: UnsafeRawBufferPointer(value), headers: record.headers, timestamp: nil)
        }
    }
}

extension PullFailure {
    init(_ failure: DatabaseFailure) {
        self.init(failure.text, remedy: "check the disk and the permissions of the snapshot folder")
    }
}

func onDisk<Result>(_ call: @autoclosure () throws(DatabaseFailure) -> Result) throws(PullFailure) -> Result {
    do { return try call() } catch { throw PullFailure(error) }
}

private func inLog<Result>(_ call: @autoclosure () throws(TransportFailure) -> Result) throws(PullFailure) -> Result {
    do { return try call() } catch {
        throw PullFailure(error.text, remedy: "check that the topic exists, and that rfmd may write to it")
    }
}
