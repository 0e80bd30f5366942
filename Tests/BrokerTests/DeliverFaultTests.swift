// Tests the guarantees of the sender, `rfmd deliver`, which passes events on to other systems. The sender is
// killed, its receivers misbehave, or retention deletes records.
import Foundation
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct DeliverFaults {
        @Test(.needsKafka) func killingTheSenderLosesAndReordersNothing() throws {
            var random = TestRandom("killingTheSenderLosesAndReordersNothing")
            let fixture = try DeliveryFixture(
                "deliver-kills",
                ["hook": "webhook", "dead": "webhook", "segment": "segment", "braze": "braze", "slack": "slack"])
            let receivers = fixture.receivers
            let faults = ["fail", "drop_after", "throttle", "drop_before", "stall"]
            for (name, every) in [("hook", 60), ("segment", 4), ("braze", 4), ("slack", 2)] {
                try receivers.set(name, .init(faults: faults, every: every, enforcesRetryAfter: false))
                try fixture.add(name, "timeout: 2s, events: [\(name == "slack" ? "warnings" : "tier")]")
            }
            try receivers.set("dead", .init(dead: true))
            try fixture.add("dead", "events: [tier]")

            let (kills, perKill, customers) = (TestMode.choose(short: 20, long: 50), 30, 100)
            let total = kills * perKill
            let producer = try TestProducer(fixture.topics.cluster.bootstrap, transactionalID: fixture.topics.name)
            var (produced, warnings, logs) = ([String](), [Int](), "")
            for round in 0..<kills {
                let sender = try fixture.start()
                if round % 10 == 3 {
                    try producer.begin()
                    try producer.send([DeliveryFixture.change(total + round, of: "aborted")], to: fixture.tierTopic)
                    try producer.abort()
                }
                let records = (round * perKill..<(round + 1) * perKill).map {
                    DeliveryFixture.change($0, of: "c\($0 % customers)")
                }
                produced += records.map { String(decoding: $0.value ?? [], as: UTF8.self) }
                try producer.begin()
                try producer.send(records, to: fixture.tierTopic)
                // A chat digest summarises several events in one message, and lists at most ten customers. Send few
                // enough warnings for each one to appear.
                if round % 5 == 0 {
                    warnings.append(2 * total + round)
                    let warning = DeliveryFixture.warning(2 * total + round, of: "warned\(2 * total + round)")
                    try producer.send([warning], to: fixture.topics.outputs.warnings)
                }
                try producer.commit()
                usleep(UInt32(random.nextInt(700_000)))
                try sender.kill9()
                logs += sender.log
            }
            #expect(try !receivers.events("hook").isEmpty, "no sender lived long enough to send")

            let sender = try fixture.start()
            for name in ["hook", "segment"] {
                let status = try fixture.awaitSettled(name, read: total)
                #expect(status["read"] == total && status["done"] == total, "\(status)")
                let numbers = try receivers.events(name).map(\.number)
                #expect(Set(numbers).symmetricDifference(0..<total).isEmpty, "\(name)")
                #expect(firstOutOfOrder(numbers, customers: customers) == nil, "\(name)")
                let attempts = Dictionary(grouping: try receivers.requests(name).flatMap(\.events), by: \.number)
                #expect(attempts.values.contains { $0.count > 1 }, "expected a retried event at \(name)")
                #expect(attempts.values.first { all in all.contains { $0 != all[0] } } == nil, "\(name)")
            }
            #expect(Set(try receivers.requests("hook").compactMap(\.fault)) == Set(faults))
            let changed = try receivers.events("hook").first { $0.number >= total || $0.body != produced[$0.number] }
            #expect(changed == nil)

            func expectAtMostOnce(_ name: String, of expected: [Int], arrivals: () throws -> [Int]) throws {
                let status = try fixture.awaitSettled(name, read: expected.count)
                #expect(status["done"] + status["in_doubt"] == expected.count, "\(status)")
                let (arrived, listed) = (try arrivals(), try fixture.run("list", name, "--json"))
                #expect(
                    !arrived.isEmpty && Set(arrived).count == arrived.count,
                    "expected \(name) to receive events, each at most once")
                #expect(Set(arrived).isSubset(of: expected))
                let unexplained = Set(expected).subtracting(arrived).filter {
                    !listed.contains("\"\(DeliveryFixture.id($0))\"")
                }
                #expect(unexplained.isEmpty, "every event missing from \(name) should be listed as in doubt")
            }
            try expectAtMostOnce("braze", of: Array(0..<total)) { try receivers.events("braze").map(\.number) }
            #expect(firstOutOfOrder(try receivers.events("braze").map(\.number), customers: customers) == nil)
            try expectAtMostOnce("slack", of: warnings) {
                try receivers.taken("slack").flatMap { digest in warnings.filter { digest.text.contains("warned\($0)") }
                }
            }
            try fixture.awaitStatus("dead") { $0["waiting"] == total && $0.state == "failing" }

            var outputs = [
                "log": Data((logs + sender.log).utf8), "/metrics": Data(try fixture.page("/metrics").utf8),
                "/status": Data(try fixture.page("/status").utf8),
            ]
            for file in try FileManager.default.contentsOfDirectory(atPath: fixture.queues.url.path) {
                outputs[file] = try Data(contentsOf: fixture.queues.url(file))
            }
            #expect(outputs["hook.db"] != nil)
            for (output, bytes) in outputs {
                let leaked = receivers.confidentialTexts.filter { bytes.range(of: Data($0.utf8)) != nil }
                #expect(leaked.isEmpty, "\(output)")
            }
            try sender.stop()
        }

        @Test func senderHonoursRetryAfterAndBodyErrorsButNoRedirect() throws {
            let fixture = try DeliveryFixture(
                "deliver-answers", ["slow": "webhook", "moved": "webhook", "busy": "dingtalk"])
            try fixture.receivers.set("slow", .init(faults: ["throttle"], every: 4))
            try fixture.receivers.set("moved", .init(faults: ["redirect"]))
            try fixture.receivers.set("busy", .init(faults: ["busy"]))
            try fixture.add("slow", "concurrency: 1")
            for name in ["moved", "busy"] { try fixture.add(name) }
            let sender = try fixture.start()
            try fixture.topics.producer().send(
                (0..<5).map { DeliveryFixture.change($0, of: "c\($0)") }, to: fixture.tierTopic)

            #expect(try fixture.awaitStatus("busy") { $0.state == "failing" }["done"] == 0)
            try fixture.receivers.set("busy", .init())
            #expect(try fixture.awaitSettled("busy", read: 5)["done"] == 5)
            #expect(try fixture.awaitSettled("slow", read: 5)["done"] == 5)
            #expect(try fixture.receivers.requests("slow").count == 6)
            try fixture.awaitStatus("moved") { $0.state == "misconfigured" && $0["waiting"] == 5 }
            // The sender must not follow the redirect.
            #expect(try fixture.receivers.taken("moved").isEmpty)
            try sender.stop()
        }

        @Test func aWrongSecretKeepsEveryMessageWaiting() throws {
            let fixture = try DeliveryFixture("deliver-secret", ["hook": "webhook"])
            try fixture.receivers.set("hook", .init(secrets: [MockReceivers.nextSecret]))
            try fixture.add("hook")
            let sender = try fixture.start()
            try fixture.topics.producer().send(
                (0..<20).map { DeliveryFixture.change($0, of: "c\($0)") }, to: fixture.tierTopic)
            try fixture.awaitStatus("hook") { $0.state == "misconfigured" && $0["waiting"] == 20 }
            #expect(try fixture.page("/readyz").contains("misconfigured"))
            try fixture.receivers.set("hook", .init())
            try fixture.awaitStatus("hook") { $0.state == "ok" && $0["done"] == 20 }
            try sender.stop()
        }

        @Test func klaviyoAcceptsALoneRepeatAndSegmentSourcesGetDifferentIDs() throws {
            let kinds = ["crm": "klaviyo", "one": "segment", "two": "segment"]
            let fixture = try DeliveryFixture("deliver-repeats", kinds)
            try fixture.receivers.set("crm", .init(faults: ["fail"], every: 2))
            for name in kinds.keys { try fixture.add(name) }
            let sender = try fixture.start()
            try fixture.topics.producer().send(
                (0..<2).map { DeliveryFixture.change($0, of: "c1") }, to: fixture.tierTopic)
            for name in kinds.keys { #expect(try fixture.awaitSettled(name, read: 2)["done"] == 2) }
            #expect(try fixture.receivers.requests("crm").flatMap(\.events).map(\.number) == [0, 1, 1])
            #expect(Set(try ["one", "two"].flatMap { try fixture.receivers.events($0).map(\.id) }).count == 4)
            try sender.stop()
        }

        @Test func eventsLostToRetentionAreCounted() throws {
            let fixture = try DeliveryFixture("deliver-lost", partitions: 1, ["hook": "webhook"])
            try fixture.add("hook")
            try fixture.start().stop()
            try fixture.topics.producer().send(
                (0..<100).map { DeliveryFixture.change($0, of: "c1") }, to: fixture.tierTopic)
            let admin = try fixture.topics.brokers.admin()
            defer { admin.close() }
            try admin.deleteRecords(before: [(TopicPartition(topic: fixture.tierTopic, partition: 0), 60)])
            let sender = try fixture.start()
            #expect(try fixture.awaitSettled("hook", read: 40)["lost"] == 60)
            #expect(try fixture.receivers.events("hook").map(\.number) == Array(60..<100))
            try sender.stop()
        }

        /// One destination stores the whole backlog, and the other leaves most of it in the topic.
        @Test func backlogForADeadReceiverDoesNotGrowMemoryAndDrains() throws {
            let (total, customers) = TestMode.choose(short: (6_000, 1_000), long: (1_000_000, 5_000))
            let small = TestMode.choose(short: 500, long: 2_000)
            let fixture = try DeliveryFixture("deliver-backlog", ["large": "webhook", "small": "webhook"])
            for (name, limit) in [("large", total), ("small", small)] {
                try fixture.receivers.set(name, .init(dead: true))
                try fixture.add(name, "events: [tier], queue: \(limit)")
            }
            let (sender, producer) = (try fixture.start(), try fixture.topics.producer())
            let seconds: Double = TestMode.choose(short: 120, long: 3_600)
            func memory(after numbers: Range<Int>) throws -> Int {
                for number in numbers {
                    let padding = TestMode.choose(short: 10_000, long: 0)
                    let record = DeliveryFixture.change(number, of: "c\(number % customers)", padding: padding)
                    try producer.send(record, to: fixture.tierTopic)
                }
                try producer.flush()
                try fixture.awaitStatus("large", seconds: seconds) { $0["waiting"] == numbers.upperBound }
                try fixture.awaitStatus("small") { $0["waiting"] == small && $0.lag == numbers.upperBound - small }
                return try sender.memory().current
            }
            // The events sent after the first measurement total at least 40 MB.
            let (early, late) = (try memory(after: 0..<total / 3), try memory(after: total / 3..<total))
            #expect(late - early < 24 << 20, "the sender grew from \(early >> 20) to \(late >> 20) MiB")

            for name in ["large", "small"] { try fixture.receivers.set(name, .init(fast: true)) }
            for name in ["large", "small"] {
                #expect(try fixture.awaitSettled(name, read: total, seconds: seconds)["done"] == total)
                let prefix = DeliveryFixture.id(0).utf8.count - 1
                let numbers = try fixture.receivers.lines(name).compactMap {
                    Int(String(decoding: $0.dropFirst(prefix), as: UTF8.self))
                }
                let distinct = Set(numbers).count
                #expect(distinct == total, "\(name)")
                #expect(firstOutOfOrder(numbers, customers: customers) == nil, "\(name)")
            }
            try sender.stop()
        }
    }
}
