// Generates the input of a run: purchases, refunds, clicks, order updates, duplicates, late and unusable records, and
// idle periods.
import Model
import Worker

final class Workload {
    private let world: World
    private let dice: SeededRandom
    /// A separate generator for order updates, so that they do not change the timing and the faults of existing seeds.
    private let ordersDice: SeededRandom
    private var sent = 0
    private var made = 0
    private var isOver = false
    /// The current event time in runs that replay old data with the event clock, in ms.
    private var eventTime: Int64
    /// The Kafka timestamps used in source topics. Each record gets a unique one, by which the auditor finds its event
    /// or dead letter.
    private var times: Set<Int64> = []
    private var recent: [(customer: String, order: String, json: String, topic: String)] = []

    init(_ world: World, dice: SeededRandom) {
        self.world = world
        self.dice = dice
        ordersDice = SeededRandom(world.options.seed, 14)
        eventTime = world.schedule.now - 400 * CivilTime.millisecondsPerDay
        next(after: dice.int64(0...3_000))
    }

    /// Stops producing. Transactions that are already open still complete.
    func stop() { isOver = true }

    /// The number of upstream transactions that are open.
    private(set) var open = 0

    private func next(after milliseconds: Int64) {
        world.schedule.after(milliseconds) { [unowned self] in
            if isOver || sent >= world.options.records { return }
            burst()
            let pace = world.options.chaosMilliseconds / Int64(max(1, world.options.records / 4))
            // Occasionally stay idle for a long time, so that timers fire without any input.
            next(after: dice.one(in: 20) ? dice.int64(2_000...8_000) : dice.int64(0...2 * pace))
        }
    }

    private func burst() {
        let records = (0..<dice.int(1...6)).map { _ in makeRecord() }
        sent += records.count
        if world.options.isTransactionalUpstream && dice.one(in: 3) { return sendTransaction(records) }
        for record in records { append(record, producer: 0) }
    }

    private struct Record {
        var topic: String
        var key: String?
        var value: String?
        var headers: [RecordHeader] = []
    }

    /// Sends records in an upstream transaction, which stays open for a while and then commits or aborts.
    private func sendTransaction(_ records: [Record]) {
        let producer = world.cluster.newProducer()
        let logs = records.map { append($0, producer: producer) }
        let fate: LogEntry.Fate = dice.one(in: 3) ? .aborted : .committed
        open += 1
        world.schedule.after(dice.delay(1_500)) { [unowned self] in
            open -= 1
            for log in logs { log.mark(producer, fate, at: world.schedule.now) }
        }
    }

    @discardableResult
    private func append(_ record: Record, producer: Int) -> PartitionLog {
        let isSource = record.topic == World.outputs.events
        let log = world.cluster.log(
            isSource
                ? dice.pick(world.sourcePartitions)
                : TopicPartition(topic: record.topic, partition: partition(of: record.key ?? "")))
        // Nothing is produced to a partition after it has been recreated.
        if !log.past.isEmpty { return log }
        var timestamp = world.schedule.now
        if world.options.hasCreateTime { timestamp += dice.int64(-3_000...300) }
        if isSource { while !times.insert(timestamp).inserted { timestamp += 1 } }
        let arena = world.cluster.arena
        let isPacked = isSource && world.sourceOptions.hasRegistry && dice.one(in: 3)
        log.append(
            LogEntry(
                timestamp: timestamp, key: isSource ? nil : record.key.map { arena.keep(Array($0.utf8)) },
                value: record.value.map { arena.keep(isPacked ? SimulatedRegistry.packed($0, dice) : Array($0.utf8)) },
                headers: record.headers), producer: producer)
        return log
    }

    private func partition(of key: String) -> Int32 {
        // Producers of other inputs must partition customers as the intake does, with Kafka's default partitioner.
        if world.options.hasIntake {
            return Array(key.utf8).withUnsafeBytes {
                KeyPlacement.murmur2.partition(of: $0, among: world.options.shards)
            }
        }
        // FNV-1a gives the same hash in every process.
        var hash: UInt32 = 2_166_136_261
        for byte in key.utf8 { hash = (hash ^ UInt32(byte)) &* 16_777_619 }
        return Int32(hash % UInt32(world.options.shards))
    }

    // MARK: Records

    private func makeRecord() -> Record {
        made += 1
        let number = made
        let customer = "c\(min(dice.int(1...world.options.customers), dice.int(1...world.options.customers)))"
        let topic = dice.pick(world.options.topics)
        if world.options.isEventClock {
            eventTime += dice.int64(0...dice.pick([3_600_000, 40 * 3_600_000, 900 * 3_600_000]))
        }
        let now = world.options.isEventClock ? eventTime : world.schedule.now - dice.int64(0...dice.pick([20, 2_000]))
        switch dice.int(0...99) {
        case 0..<40: return purchase(topic, customer, number, at: now)
        case 40..<45:
            return purchase(topic, customer, number, at: now - dice.int64(0...100 * CivilTime.millisecondsPerDay))
        case 45..<55 where !recent.isEmpty: return refund(number, at: now)
        case 55..<62 where !recent.isEmpty:
            let old = dice.pick(recent)
            return Record(topic: old.topic, key: old.customer, value: old.json)
        case 62..<70: return unusable(topic, customer, number, at: now)
        case let kind:
            var record =
                kind < 78 && !recent.isEmpty
                ? standing(number, at: now)
                : Record(
                    topic: topic, key: customer,
                    value:
                        "{\"type\":\"click\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(customer)\",\"occurred_at\":\"\(CivilTime.text(now))\"}"
                )
            if dice.one(in: 12) { record.headers = [RecordHeader(name: "rfm-backfill", value: nil)] }
            return record
        }
    }

    private func purchase(_ topic: String, _ customer: String, _ number: Int, at occurred: Int64) -> Record {
        let order = dice.one(in: 8) && !recent.isEmpty ? dice.pick(recent).order : "o\(number)"
        let currency = dice.one(in: 10) ? "\"currency\":\"USD\"," : ""
        let json =
            "{\"type\":\"purchase\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(customer)\",\"order_id\":\"\(order)\",\(currency)"
            + "\"amount\":\"\(dice.int(0...300)).\(dice.int(10...99))\",\"occurred_at\":\"\(CivilTime.text(occurred))\"}"
        if recent.count < 40 {
            recent.append((customer, order, json, topic))
        } else {
            recent[dice.int(0...39)] = (customer, order, json, topic)
        }
        return Record(topic: topic, key: customer, value: json)
    }

    private func refund(_ number: Int, at occurred: Int64) -> Record {
        let old = dice.pick(recent)
        let order = dice.one(in: 5) ? "o\(number)" : old.order
        let amount = dice.one(in: 2) ? "" : "\"amount\":\"\(dice.int(0...200)).00\","
        return Record(
            topic: dice.one(in: 3) ? dice.pick(world.options.topics) : old.topic, key: old.customer,
            value:
                "{\"type\":\"refund\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(old.customer)\",\"order_id\":\"\(order)\",\(amount)"
                + "\"occurred_at\":\"\(CivilTime.text(occurred))\"}")
    }

    private func standing(_ number: Int, at occurred: Int64) -> Record {
        let old = ordersDice.pick(recent)
        let order = ordersDice.one(in: 5) ? "o\(number)" : old.order
        let status = ordersDice.pick(["counts", "counts", "gone", "pending"])
        let updated =
            ordersDice.one(in: 3) ? "" : "\"updated_at\":\"\(CivilTime.text(occurred - ordersDice.int64(0...5_000)))\","
        let returned = ordersDice.one(in: 2) ? "" : "\"returned\":\"\(ordersDice.int(0...100)).00\","
        return Record(
            topic: ordersDice.one(in: 3) ? ordersDice.pick(world.options.topics) : old.topic, key: old.customer,
            value:
                "{\"type\":\"order\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(old.customer)\",\"order_id\":\"\(order)\",\(updated)\(returned)"
                + "\"amount\":\"\(ordersDice.int(0...300)).00\",\"status\":\"\(status)\",\"occurred_at\":\"\(CivilTime.text(occurred))\"}"
        )
    }

    private func unusable(_ topic: String, _ customer: String, _ number: Int, at occurred: Int64) -> Record {
        let click = { (id: String, at: Int64, more: String) in
            "{\"type\":\"click\",\"event_id\":\"e\(number)\",\"customer_id\":\"\(id)\",\(more)\"occurred_at\":\"\(CivilTime.text(at))\"}"
        }
        switch dice.int(0...6) {
        case 0: return Record(topic: topic, key: customer, value: "{\"type\":\"purchase\",")
        case 1: return Record(topic: topic, key: customer, value: nil)
        case 2:
            return Record(
                topic: topic, key: customer, value: "{\"type\":\"newsletter\",\"customer_id\":\"\(customer)\"}")
        case 3: return Record(topic: topic, key: customer, value: click("x" + customer, occurred, ""))
        case 4:
            return Record(
                topic: topic, key: customer, value: click(customer, world.schedule.now + 86_400_000, ""),
                headers: [RecordHeader(name: "trace", value: Array("t\(number)".utf8))])
        case 5: return Record(topic: topic, key: nil, value: click(customer, occurred, ""))
        default:
            return Record(
                topic: topic, key: customer,
                value: click(customer, occurred, "\"note\":\"\(String(repeating: "x", count: 2_000))\",") + "}")
        }
    }
}
