// Generates realistic records from a seed: purchases, refunds, clicks, order updates, duplicates, late records and
// invalid records.
import Foundation
import Model
import TestSupport
import Worker

struct EventGenerator {
    private var generator: SplitMix64
    private let customers: Int
    /// The mean time between two events in ms, or nil to use the current time for each event.
    private let meanInterval: Int64?
    private var time: Int64
    private var count = 0
    private var recent: [(customer: String, order: String, json: String)] = []

    /// Creates a generator whose event time starts on 1 January 2025. Event time never passes the current time, because
    /// Kafka 4 rejects a record whose timestamp is more than an hour ahead.
    init(seed: UInt64, customers: Int, meanInterval: Int64?) {
        generator = SplitMix64(seed: seed)
        self.customers = customers
        self.meanInterval = meanInterval
        time = 1_735_689_600_000
    }

    private mutating func random(_ limit: Int) -> Int { Int(generator.next() % UInt64(limit)) }

    mutating func next() -> NewRecord {
        count += 1
        let now = wallClockMilliseconds()
        if let meanInterval { time = min(now, time + Int64(random(Int(2 * meanInterval) + 1))) } else { time = now }
        // Skew the distribution, so that a few customers cause most of the events.
        let customer = "c\(min(random(customers), random(customers)))"
        let kind = random(100)
        switch kind {
        case 0..<45: return purchase(customer, late: kind < 4)
        case 45..<52 where !recent.isEmpty: return refund()
        case 52..<55 where !recent.isEmpty:
            let earlier = recent[random(recent.count)]
            return NewRecord(earlier.customer, earlier.json, timestamp: timestamp)
        case 55: return invalidRecord(customer)
        case 56:
            return NewRecord(
                customer, "{\"type\":\"newsletter\",\"customer_id\":\"\(customer)\"}", timestamp: timestamp)
        case 57..<65 where !recent.isEmpty: return orderUpdate()
        default:
            return NewRecord(
                customer,
                "{\"type\":\"click\",\"event_id\":\"e\(count)\",\"customer_id\":\"\(customer)\",\"occurred_at\":\"\(text(time))\"}",
                timestamp: timestamp)
        }
    }

    private var timestamp: Int64? { meanInterval == nil ? nil : time }

    private func text(_ milliseconds: Int64) -> String { CivilTime.text(milliseconds) }

    private mutating func purchase(_ customer: String, late: Bool) -> NewRecord {
        let occurred = late ? time - Int64(random(30 * 86_400)) * 1_000 : time
        let json =
            "{\"type\":\"purchase\",\"event_id\":\"e\(count)\",\"customer_id\":\"\(customer)\",\"order_id\":\"o\(count)\",\"amount\":\"\(random(300)).\(10 + random(90))\",\"occurred_at\":\"\(text(occurred))\"}"
        if recent.count < 500 {
            recent.append((customer, "o\(count)", json))
        } else {
            recent[random(500)] = (customer, "o\(count)", json)
        }
        return NewRecord(customer, json, timestamp: timestamp)
    }

    private mutating func refund() -> NewRecord {
        let earlier = recent[random(recent.count)]
        let amount = random(2) == 0 ? "" : "\"amount\":\"\(random(100)).00\","
        return NewRecord(
            earlier.customer,
            "{\"type\":\"refund\",\"event_id\":\"e\(count)\",\"customer_id\":\"\(earlier.customer)\",\"order_id\":\"\(earlier.order)\",\(amount)\"occurred_at\":\"\(text(time))\"}",
            timestamp: timestamp)
    }

    /// Returns an order update. It usually refers to an earlier order, and occasionally to a new one.
    private mutating func orderUpdate() -> NewRecord {
        let earlier = recent[random(recent.count)]
        let order = random(4) == 0 ? "s\(count)" : earlier.order
        let status = ["counts", "counts", "counts", "gone", "pending"][random(5)]
        let returned = random(2) == 0 ? "" : "\"returned\":\"\(random(50)).00\","
        let updated = time - Int64(random(3) * random(86_400)) * 1_000
        return NewRecord(
            earlier.customer,
            "{\"type\":\"order\",\"event_id\":\"e\(count)\",\"customer_id\":\"\(earlier.customer)\",\"order_id\":\"\(order)\",\(returned)"
                + "\"amount\":\"\(random(300)).00\",\"status\":\"\(status)\",\"updated_at\":\"\(text(updated))\",\"occurred_at\":\"\(text(time))\"}",
            timestamp: timestamp)
    }

    private mutating func invalidRecord(_ customer: String) -> NewRecord {
        switch random(3) {
        case 0: return NewRecord(customer, "{\"type\":\"purchase\",", timestamp: timestamp)
        case 1:
            return NewRecord(
                customer,
                "{\"type\":\"purchase\",\"event_id\":\"e\(count)\",\"customer_id\":\"\(customer)\",\"amount\":\"-1\",\"occurred_at\":\"\(text(time))\"}",
                timestamp: timestamp, headers: [RecordHeader(name: "trace", value: Array("t\(count)".utf8))])
        default:
            return NewRecord(
                customer,
                "{\"type\":\"click\",\"event_id\":\"e\(count)\",\"customer_id\":\"x\(customer)\",\"occurred_at\":\"\(text(time))\"}",
                timestamp: timestamp)
        }
    }
}

/// Produces records at a fixed rate on its own thread, so that faults are injected under load.
final class LoadGenerator: @unchecked Sendable {
    private let lock = NSCondition()
    private var isDone = false
    private var sent = 0
    private var shouldStop = false
    private var failure: (any Error)?

    /// Creates a new producer after a fatal error; `reason` describes the error. Without this closure, a fatal error
    /// ends the load, and `finish` throws after such an error or any failed delivery.
    private let replaceProducer: (@Sendable (_ reason: String) throws -> any RecordProducer)?

    /// How many records are sent at once at the beginning, however soon the load is stopped.
    private let backlog: Int

    /// Starts producing `count` records at `perSecond` records per second, spread over `topics`.
    init(
        _ generator: EventGenerator, _ producer: any RecordProducer, topics: [String], count: Int, perSecond: Int,
        backlog: Int = 0, replaceProducer: (@Sendable (_ reason: String) throws -> any RecordProducer)? = nil
    ) {
        self.backlog = backlog
        self.replaceProducer = replaceProducer
        Thread.detachNewThread { self.run(generator, producer, topics, count, perSecond) }
    }

    private func run(
        _ generator: EventGenerator, _ producer: any RecordProducer, _ topics: [String], _ count: Int, _ perSecond: Int
    ) {
        var generator = generator
        var producer = producer
        let startedAt = Date()
        do {
            for number in 0..<count {
                if number >= backlog && lock.withLock({ shouldStop }) { break }
                if let replaceProducer, !producer.fatalReason.isEmpty {
                    producer = try replaceProducer(producer.fatalReason)
                }
                // All of a customer's events go to the same topic, to preserve their order.
                let record = generator.next()
                let topic = topics[Int((record.key?.last ?? 0)) % topics.count]
                try producer.send(record, to: topic)
                lock.withLock { sent += 1 }
                let secondsAhead = Double(number - backlog) / Double(perSecond) - Date().timeIntervalSince(startedAt)
                if secondsAhead > 0.02 { usleep(UInt32(secondsAhead * 1_000_000)) }
            }
            // A load that outlives its producers may lose records, such as those queued at a fatal error. That is
            // harmless, because only the records in the topic count.
            let allowsLoss = replaceProducer != nil
            if !allowsLoss || producer.fatalReason.isEmpty { try producer.flush(allowsLoss: allowsLoss) }
        } catch { lock.withLock { failure = error } }
        lock.withLock { isDone = true }
    }

    var isFinished: Bool { lock.withLock { isDone } }

    /// Stops producing and waits for the thread to finish.
    func stop() throws {
        lock.withLock { shouldStop = true }
        try finish()
    }

    func finish() throws {
        try wait(for: "the load to be sent", seconds: 180, progress: lock.withLock { sent }) { isFinished }
        if let failure = lock.withLock({ failure }) { throw failure }
    }
}
