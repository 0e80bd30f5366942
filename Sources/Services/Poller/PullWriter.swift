// Writes the changed orders of one source to its input, and offers the intake the mark that covers them.
// After any failure, the writer must be replaced, because its file may be ahead of the input.
import Config
import Disk
import Intake
import Model
import Pull
import SQLite
import Settings
import Telemetry
import Threads
import Worker

final class PullWriter {
    private typealias Record = (value: [UInt8], readAt: Int64, isBackfill: Bool, isReread: Bool)

    /// The room that a record needs for its key and headers.
    private static let overheadBytes = 1_024

    let source: any PullSource
    var mark: PullMark
    private let findsDeletions: Bool
    private let ports: PollerPorts
    private let session: Int
    private let input: TopicPartition
    private let maxRecordBytes: Int
    private let store: PulledOrderStore
    private let probe: OrderProbe
    private let producer: any PlainSink
    private let reader: any TopicReader
    private let keyPrefix = Array("pull-\(UInt64.random(in: 0 ... .max))-".utf8)
    private var recordCount = 0

    /// Returns nil while an earlier poller, which may be waiting for a response, still has the file.
    init?(
        _ plan: PullPlan, _ configuration: Configuration, _ ports: PollerPorts, session: Int, cancellation: Cancellation
    ) throws(PullFailure) {
        let (settings, topic) = (configuration.settings, plan.settings.topic.value)
        let path =
            "\(settings.snapshots.folder.value)/.\(settings.kafka.group.percentEncoded)-pull-\(topic.percentEncoded)"
        let lock: FileLock
        do { lock = try FileLock("\(path).lock") } catch {
            guard case .cannotOpen(let reason) = error else { return nil }
            throw PullFailure(DatabaseFailure(text: "\(path).lock: \(reason)"))
        }
        let source = try plan.makeSource(cancellation)
        let findsDeletions = source is any DeletingSource
        let store = try onDisk(PulledOrderStore("\(path).db", lock: lock))
        let stored = ports.exchange.latest(of: topic) ?? PullMark()
        // A session that has just ended has no mark, which must not be taken for a recount.
        guard ports.exchange.session == session else { return nil }
        mark = stored
        (self.source, self.findsDeletions, self.store) = (source, findsDeletions, store)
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
        try checkIDs(plan)
        mark = try onDisk(
            store.resume(
                at: stored, source: plan.fingerprint, mapping: plan.mappingDigest, findsDeletions: findsDeletions))
    }

    deinit {
        producer.close()
        reader.close()
    }

    private func checkIDs(_ plan: PullPlan) throws(PullFailure) {
        try store.checkIDs(of: plan.mapping, isRecounted: mark == PullMark())
        if findsDeletions { return }
        try inLog(probe.refreshErasures(reader))
        try store.checkIDs(of: source, fingerprint: plan.fingerprint) {
            !probe.mayBeErased($0.value, readAt: ports.clock.now())
        }
    }

    func endOffset() throws(PullFailure) -> Int64 { try inLog(reader.range(of: input)).end }

    func offerMark() throws(PullFailure) {
        reader.serveCallbacks()
        ports.exchange.offer(mark, of: input.topic, after: try endOffset(), session: session)
    }

    func forgetDigests() throws(PullFailure) { try onDisk(store.forgetDigests(afterBatch: 0)) }

    /// Returns the next order that the running reread has not come across.
    func missingOrder(after id: String) throws(PullFailure) -> PulledOrderStore.Order? {
        try onDisk(store.firstOrder(after: id, unseenSince: mark.passBeganAt))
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

    func overriddenOrders(limit: Int64) throws(PullFailure) -> [PulledOrderStore.Order] {
        try onDisk(store.overriddenOrders(limit: limit))
    }

    /// Writes one batch, and returns the number of records. The file is committed first. Otherwise an edit that is
    /// written just before a kill, and then reverted, would look unchanged and stay wrong for ever.
    func write(_ orders: [PulledOrder], _ reading: Reading) throws(PullFailure) -> Int {
        try inLog(probe.refreshErasures(reader))
        var records: [Record] = []
        try store.database.transaction(failingWith: PullFailure.init) { () throws(PullFailure) in
            for order in orders {
                if let record = try note(order, reading) { records.append(record) }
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

    /// Notes an order in the file, and returns its record if it must be written.
    private func note(_ order: PulledOrder, _ reading: Reading) throws(PullFailure) -> Record? {
        if let placedAt = order.placedAt, (1...Limits.latestTime).contains(placedAt) {
            mark.oldest = mark.oldest == 0 ? placedAt : min(mark.oldest, placedAt)
        }
        let row = try onDisk(store.row(of: order.id))
        let digest = Int64(bitPattern: Digest(of: order.value).low)
        // A shop's sightings reveal the orders that are missing, and a query's reveal the ids that it repeats.
        let seen = reading.purpose == .removal ? .max : findsDeletions ? reading.time : reading.id
        if row?.digest == digest {
            try onDisk(store.save(seen: seen, of: order.id))
            return nil
        }
        if row?.seen == reading.id { throw .repeated(order.id) }
        // The reread that confirms this history writes the order, and one dead letter is enough.
        if reading.purpose == .history && mark.passEndedAt == 0 && row != nil,
            probe.isRejected(order.value, readAt: reading.time)
        {
            return nil
        }
        let treatment = reading.treatment(of: order, row, cursor: mark.cursor)
        guard treatment != .leftToPoll, mayWrite(order, reading) else {
            if findsDeletions { try onDisk(store.save(seen: seen, of: order.id)) }
            return nil
        }
        let dates = reading.dates(of: order, row)
        let newRow = PulledOrderStore.Row(digest: digest, dated: dates.dated, seen: seen)
        try onDisk(store.save(newRow, of: order.id, placedAt: order.placedAt, batch: mark.batch + 1))
        return (order.value, dates.header, treatment == .backfill, reading.isReread(of: order, mark))
    }

    private func mayWrite(_ order: PulledOrder, _ reading: Reading) -> Bool {
        if reading.purpose == .removal { return true }
        if order.value.count > maxRecordBytes - Self.overheadBytes {
            ports.logger.warning(
                .pullOrderSkipped, "an order is too large", [("topic", input.topic), ("order", order.id)])
            return false
        }
        return !probe.mayBeErased(order.value, readAt: reading.time)
    }

    private func send(_ record: Record) throws(TransportFailure) {
        var headers = [RecordHeader(SourceRecord.readAtHeader, String(record.readAt))]
        if record.isBackfill { headers.append(RecordHeader("rfm-backfill", "told")) }
        if record.isReread { headers.append(RecordHeader(SourceRecord.rereadHeader, "true")) }
        // Each record has a unique key, so that compaction deletes none.
        recordCount += 1
        let key = keyPrefix + String(recordCount).utf8
        try record.value.withUnsafeBufferPointer { (value) throws(TransportFailure) in
            try producer.send(
                to: input, key: key, value: UnsafeRawBufferPointer(value), headers: headers, timestamp: nil)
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
