// Generates the input of a simulated run: purchases, refunds, clicks, order updates, duplicates, late and unusable
// records, and idle periods. Some runs have an intake, the stage that maps and repartitions records. In those runs,
// part of the input goes to the intake's source topics.
import Codec
import Intake
import Model
import Worker

final class Workload {
    private let world: World
    private let random: SeededRandom
    /// A separate generator for order updates, so that they do not change the timing or faults of existing seeds.
    private let orderRandom: SeededRandom
    private let portraits: SimulatedPortraits?
    private let identity: IdentityWorkload?
    private var sentCount = 0
    private var generatedCount = 0
    private var isStopped = false
    /// The current event time in runs that replay old data with the event clock, in ms.
    private var eventTime: Int64
    /// The Kafka timestamps used in source topics. Each record gets a unique timestamp, which the post-run checks use
    /// to find the record's event or dead letter.
    private var usedTimestamps: Set<Int64> = []
    private var recentPurchases: [(customer: String, order: String, json: String, topic: String)] = []

    init(_ world: World, random: SeededRandom) {
        self.world = world
        self.random = random
        orderRandom = SeededRandom(world.options.seed, 14)
        portraits = world.options.hasPortraits ? SimulatedPortraits(seed: world.options.seed) : nil
        identity =
            world.options.hasIdentity || world.options.hasRestores ? IdentityWorkload(seed: world.options.seed) : nil
        eventTime = world.scheduler.now - 400 * CivilTime.millisecondsPerDay
        scheduleNextBurst(after: random.int64(0...3_000))
    }

    /// Stops producing. Transactions that are already open still complete.
    func stop() { isStopped = true }

    /// The number of upstream transactions that are open.
    private(set) var openTransactions = 0

    private func scheduleNextBurst(after milliseconds: Int64) {
        world.scheduler.after(milliseconds) { [unowned self] in
            if isStopped || sentCount >= world.options.records { return }
            sendBurst()
            let duration = world.options.chaosMilliseconds * Int64(1 + 2 * world.options.disasters.count)
            let pace = duration / Int64(max(1, world.options.records / 4))
            // Occasionally stay idle for a long time, so that timers fire without any input.
            scheduleNextBurst(after: random.one(in: 20) ? random.int64(2_000...8_000) : random.int64(0...2 * pace))
        }
    }

    private func sendBurst() {
        if world.options.waitsForOrders && random.one(in: 4) { sendUnusableOrders() }
        if world.options.waitsForOrders { announceImport() }
        let records = (0..<random.int(1...6)).flatMap { _ -> [Record] in
            if let identity { return makeRecords(identity) }
            var record = makeRecord()
            if let portraits, record.topic != World.outputs.events {
                record.value = record.value.map(portraits.decorate)
            }
            return [record]
        }
        sentCount += records.count
        if world.options.isTransactionalUpstream && random.one(in: 3) { return sendTransaction(records) }
        for record in records { append(record, producer: 0) }
    }

    /// Makes the intake conclude that orders are missing, until this source sends its next usable one.
    private func sendUnusableOrders() {
        let tomorrow = CivilTime.text(world.scheduler.now + CivilTime.millisecondsPerDay)
        let order = #"{"type":"purchase","event_id":"x","customer_id":"c1","amount":"1","occurred_at":"\#(tomorrow)"}"#
        let record = Record(topic: World.outputs.events, value: order, source: random.pick(world.sourcePartitions))
        for _ in 0..<3 { append(record, producer: 0) }
    }

    /// Stands in for the intake, which stops the time only in a shop without live orders.
    private func announceImport() {
        let now = world.scheduler.now
        let kind = random.pick([ControlRecord.Kind.importBegins, .importEnds, .timeStops, .timeResumes])
        var record = ControlRecord(kind, time: now - random.int64(0...10_000))
        record.isAnnounced = random.one(in: 2)
        if kind == .importBegins && record.time?.isMultiple(of: 2) == true { record.endOfHistory = record.time }
        for log in world.cluster.logs(of: World.outputs.events) where log.previousLogs.isEmpty {
            let value = world.cluster.arena.store(record.encoded)
            log.append(LogEntry(timestamp: now, key: nil, value: value, headers: []), producer: 0)
        }
    }

    private struct Record {
        /// The input to write to. If it is the intake's output topic, the record goes to one of the intake's source
        /// topics instead.
        var topic: String
        var key: String?
        var value: String?
        var headers: [RecordHeader] = []
        /// The source partition to write to, or nil for a random one.
        var source: TopicPartition?
        var action: CustomerAction?
    }

    /// Sends records in an upstream transaction, which stays open for a while and then commits or aborts.
    private func sendTransaction(_ records: [Record]) {
        let producer = world.cluster.newProducer()
        let logs = records.map { append($0, producer: producer) }
        let outcome: LogEntry.TransactionOutcome = random.one(in: 3) ? .aborted : .committed
        openTransactions += 1
        world.scheduler.after(random.delay(1_500)) { [unowned self] in
            openTransactions -= 1
            for log in logs { log.writeMarker(producer, outcome, at: world.scheduler.now) }
        }
    }

    @discardableResult
    private func append(_ record: Record, producer: Int) -> PartitionLog {
        let isSource = record.topic == World.outputs.events
        let log = world.cluster.log(
            isSource
                ? record.source ?? random.pick(world.sourcePartitions)
                : TopicPartition(topic: record.topic, partition: partition(of: record.key ?? "")))
        // Nothing is produced to a partition after it has been recreated.
        if !log.previousLogs.isEmpty { return log }
        var timestamp = world.scheduler.now
        if world.options.hasCreateTime { timestamp += random.int64(-3_000...300) }
        if isSource || identity != nil { while !usedTimestamps.insert(timestamp).inserted { timestamp += 1 } }
        if let action = record.action { world.customerActions[timestamp] = action }
        let arena = world.cluster.arena
        let usesAvro = isSource && world.sourceOptions.hasRegistry && random.one(in: 3)
        log.append(
            LogEntry(
                timestamp: timestamp, key: isSource ? nil : record.key.map { arena.store(Array($0.utf8)) },
                value: record.value.map {
                    arena.store(usesAvro ? SimulatedRegistry.encodeAvro($0, random) : Array($0.utf8))
                },
                headers: record.headers), producer: producer)
        return log
    }

    private func partition(of key: String) -> Int32 {
        // Producers of other inputs must partition customers as the intake does, with Kafka's default partitioner.
        if world.options.hasIntake || world.options.hasRestores { return world.shard(of: key) }
        // FNV-1a gives the same hash in every process.
        var hash: UInt32 = 2_166_136_261
        for byte in key.utf8 { hash = (hash ^ UInt32(byte)) &* 16_777_619 }
        return Int32(hash % UInt32(world.options.shards))
    }

    // MARK: Records

    private func makeRecords(_ identity: IdentityWorkload) -> [Record] {
        // The post-run checks compare individual orders, so event time advances slowly here. Otherwise orders would get
        // old enough to be rolled up into totals.
        if world.options.isEventClock { eventTime += random.int64(0...random.pick([3_600_000, 80 * 3_600_000])) }
        let now = world.options.isEventClock ? eventTime : world.scheduler.now - random.int64(0...20)
        let actions = identity.next(at: now)
        if world.options.hasImports && random.one(in: 10) { importOrder(before: now) }
        if world.options.undoesImport && random.one(in: 2) { sendOrderForUndo(at: now) }
        if world.options.hasRestores { return actions.compactMap(recordForRestores) }
        return actions.map { action in
            var record = Record(topic: World.outputs.events, key: nil, value: action.json, action: action)
            // Use a fixed partition for order updates and for actions that are sent together, so that they stay in
            // sequence.
            if action.kind == .order { record.source = world.sourcePartitions[0] }
            if actions.count > 1 { record.source = TopicPartition(topic: World.outputs.requests, partition: 0) }
            if random.one(in: 12) { record.headers = [RecordHeader(name: "rfm-backfill", value: nil)] }
            return record
        }
    }

    /// A restore reads records again, and may interleave partitions differently. The records of a run with merges thus
    /// share one partition, and other runs have only records whose order does not matter.
    private func recordForRestores(_ action: CustomerAction) -> Record? {
        let options = world.options
        var action = action
        let usesRequests = options.seed % 3 == 0 && !options.disasters.contains { $0 == .cluster || $0 == .move }
        if !options.hasIdentity { action.also = [] }
        if action.kind == .order && usesRequests { return nil }
        if !options.hasIdentity && [.order, .merge, .erase].contains(action.kind) { return nil }
        // The audit recognises a record by its id, so even a duplicate gets a new one.
        generatedCount += 1
        action.eventID += "-\(generatedCount)"
        if action.kind == .purchase {
            (action.region, action.refuses) = (random.pick(["east", "west"]), random.one(in: 8))
        }
        if options.hasVisitors && action.kind == .click && action.also.isEmpty {
            action.isAnonymous = true
            // An id that begins with "v" never buys.
            if random.one(in: 2) { action.customer = "v\(action.customer)" }
        }
        action.isBackfill = options.hasBackfill && random.one(in: 20)
        let topic = random.pick(options.topics)
        // An input that comes and goes has its own customers.
        if !options.topics(0).contains(topic) { action.customer = "x\(action.customer)" }
        var record = Record(topic: topic, key: action.customer, value: action.json, action: action)
        if action.isBackfill { record.headers = [RecordHeader(name: "rfm-backfill", value: nil)] }
        if generatedCount % 40 == 0 && options.topics(0).contains(topic) {
            (record.value, record.action) = (
                #"{"type":"purchase","note":"\#(String(repeating: "x", count: 2_000))"}"#, nil
            )
        }
        world.trace.record(
            world.scheduler.now,
            "workload: \(record.action?.json ?? "unusable")\(action.isBackfill ? " as backfill" : "")")
        if options.hasIdentity {
            record.source = .init(topic: usesRequests ? World.outputs.requests : "src.0", partition: 0)
        }
        return record
    }

    /// Sends a live order or a row of the wrong file. The ids "k0" to "k2" have both, and those with "w" only such rows.
    /// A row is not marked as backfill, so that it causes events as an announced import does.
    private func sendOrderForUndo(at now: Int64) {
        generatedCount += 1
        let isWrong = world.isSendingWrongFile && !random.one(in: 4)
        let customer = "\(isWrong && random.one(in: 2) ? "w" : "k")\(random.int(0...2))"
        let id = "\(isWrong ? "w" : "k")-\(generatedCount)"
        var action = CustomerAction(kind: .purchase, eventID: id, customer: customer, time: now)
        action.order = .init(id: id, placedAt: now, units: 200)
        var record = Record(topic: World.outputs.events, value: action.json, action: action)
        record.source = TopicPartition(topic: isWrong ? World.outputs.requests : "src.0", partition: 0)
        if isWrong { record.headers = [RecordHeader(name: SourceRecord.importHeader, value: nil)] }
        append(record, producer: 0)
    }

    /// Imports an old order. Its customer is in no other input, because a restore applies imports ahead of those.
    private func importOrder(before now: Int64) {
        guard world.options.hasIntake, world.cluster.topics[world.importTopic] != nil else { return }
        let (number, time) = (world.imports.count, now - random.int64(1...60) * CivilTime.millisecondsPerDay)
        var action = CustomerAction(kind: .purchase, eventID: "i\(number)", customer: "h\(number % 5)", time: time)
        (action.order, action.isBackfill) = (.init(id: action.eventID, placedAt: time, units: 80), true)
        // A recount waits only for order updates.
        if world.options.importPatience != nil { action.kind = .order }
        var timestamp = world.options.hasIdentity ? world.scheduler.now : time
        while !usedTimestamps.insert(timestamp).inserted { timestamp += 1 }
        world.customerActions[timestamp] = action
        let arena = world.cluster.arena
        let entry = LogEntry(
            timestamp: timestamp, key: arena.store(Array(action.customer.utf8)),
            value: arena.store(Array(action.json.utf8)),
            headers: ["rfm-backfill", SourceRecord.importHeader].map { RecordHeader(name: $0, value: nil) })
        world.imports.append(entry)
        world.sendImport(entry)
    }

    private func makeRecord() -> Record {
        generatedCount += 1
        let number = generatedCount
        let customer = "c\(min(random.int(1...world.options.customers), random.int(1...world.options.customers)))"
        let topic = random.pick(world.options.topics)
        if world.options.isEventClock {
            eventTime += random.int64(0...random.pick([3_600_000, 40 * 3_600_000, 900 * 3_600_000]))
        }
        let now =
            world.options.isEventClock ? eventTime : world.scheduler.now - random.int64(0...random.pick([20, 2_000]))
        if world.options.hasVisitors && topic != World.outputs.events && random.one(in: 3) {
            // Some of these ids buy later, and some have bought already.
            let id = "c\(random.int(1...2 * world.options.customers))"
            return Record(topic: topic, key: id, value: click(id, number, at: now, "\"anonymous\":true,"))
        }
        switch random.int(0...99) {
        case 0..<40: return purchase(topic, customer, number, at: now)
        case 40..<45:
            return purchase(topic, customer, number, at: now - random.int64(0...100 * CivilTime.millisecondsPerDay))
        case 45..<55 where !recentPurchases.isEmpty: return refund(number, at: now)
        case 55..<62 where !recentPurchases.isEmpty:
            let old = random.pick(recentPurchases)
            return Record(topic: old.topic, key: old.customer, value: old.json)
        case 62..<70: return unusableRecord(topic, customer, number, at: now)
        case let kind:
            var record =
                kind < 78 && !recentPurchases.isEmpty
                ? orderUpdate(number, at: now)
                : Record(topic: topic, key: customer, value: click(customer, number, at: now))
            if random.one(in: 12) { record.headers = [RecordHeader(name: "rfm-backfill", value: nil)] }
            return record
        }
    }

    private func click(_ id: String, _ number: Int, at occurred: Int64, _ extraFields: String = "") -> String {
        "{\"type\":\"click\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(id)\",\(extraFields)\"occurred_at\":\"\(CivilTime.text(occurred))\"}"
    }

    private func purchase(_ topic: String, _ customer: String, _ number: Int, at occurred: Int64) -> Record {
        let order = random.one(in: 8) && !recentPurchases.isEmpty ? random.pick(recentPurchases).order : "o\(number)"
        let currency = random.one(in: 10) ? "\"currency\":\"USD\"," : ""
        let json =
            "{\"type\":\"purchase\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(customer)\",\"order_id\":\"\(order)\",\(currency)"
            + "\"amount\":\"\(random.int(0...300)).\(random.int(10...99))\",\"occurred_at\":\"\(CivilTime.text(occurred))\"}"
        if recentPurchases.count < 40 {
            recentPurchases.append((customer, order, json, topic))
        } else {
            recentPurchases[random.int(0...39)] = (customer, order, json, topic)
        }
        return Record(topic: topic, key: customer, value: json)
    }

    private func refund(_ number: Int, at occurred: Int64) -> Record {
        let old = random.pick(recentPurchases)
        let order = random.one(in: 5) ? "o\(number)" : old.order
        let amount = random.one(in: 2) ? "" : "\"amount\":\"\(random.int(0...200)).00\","
        return Record(
            topic: random.one(in: 3) ? random.pick(world.options.topics) : old.topic, key: old.customer,
            value:
                "{\"type\":\"refund\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(old.customer)\",\"order_id\":\"\(order)\",\(amount)"
                + "\"occurred_at\":\"\(CivilTime.text(occurred))\"}")
    }

    private func orderUpdate(_ number: Int, at occurred: Int64) -> Record {
        var old = orderRandom.pick(recentPurchases)
        // These ids begin with an order update, which may be unpaid.
        if number % 5 == 0 { old.customer = "c\(world.options.customers + 1 + number % 7)" }
        let order = orderRandom.one(in: 5) ? "o\(number)" : old.order
        let status = orderRandom.pick(["counts", "counts", "gone", "pending"])
        let updated =
            orderRandom.one(in: 3)
            ? "" : "\"updated_at\":\"\(CivilTime.text(occurred - orderRandom.int64(0...5_000)))\","
        let bound = number % 3 == 0 ? OrderState.lowerBoundPrefix : ""
        let returned = orderRandom.one(in: 2) ? "" : "\"returned\":\"\(bound)\(orderRandom.int(0...100)).00\","
        return Record(
            topic: orderRandom.one(in: 3) ? orderRandom.pick(world.options.topics) : old.topic, key: old.customer,
            value:
                "{\"type\":\"order\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(old.customer)\",\"order_id\":\"\(order)\",\(updated)\(returned)"
                + "\"amount\":\"\(orderRandom.int(0...300)).00\",\"status\":\"\(status)\",\"occurred_at\":\"\(CivilTime.text(occurred))\"}"
        )
    }

    private func unusableRecord(_ topic: String, _ customer: String, _ number: Int, at occurred: Int64) -> Record {
        let click = { self.click($0, number, at: $1, $2) }
        switch random.int(0...6) {
        case 0: return Record(topic: topic, key: customer, value: "{\"type\":\"purchase\",")
        case 1: return Record(topic: topic, key: customer, value: nil)
        case 2:
            return Record(
                topic: topic, key: customer, value: "{\"type\":\"newsletter\",\"customer_id\":\"\(customer)\"}")
        case 3: return Record(topic: topic, key: customer, value: click("x" + customer, occurred, ""))
        case 4:
            return Record(
                topic: topic, key: customer, value: click(customer, world.scheduler.now + 86_400_000, ""),
                headers: [RecordHeader(name: "trace", value: Array("t\(number)".utf8))])
        case 5: return Record(topic: topic, key: nil, value: click(customer, occurred, ""))
        default:
            return Record(
                topic: topic, key: customer,
                value: click(customer, occurred, "\"note\":\"\(String(repeating: "x", count: 2_000))\",") + "}")
        }
    }
}
