// Tests wall-clock behaviour: backfill emits no events, timers fire without input, and an open transaction can block an
// input.
import Foundation
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct WallClockTime {
        private func now() -> String { ISO8601DateFormatter().string(from: Date()) }

        @Test func backfillChangesStateAndEmitsNothing() throws {
            let fixture = try DaemonFixture("backfill", partitions: 1)
            let producer = try fixture.producer()
            try producer.send(
                (0..<20).map { NewRecord("old\($0)", purchase("old\($0)", "a\($0)", "1.00", now())) },
                to: fixture.inputs[0])
            let useWallClock: (inout DaemonFixture.Options) -> Void = {
                $0.clock = "wall"
                $0.emitFrom = nil
            }
            let daemon = try fixture.startDaemon(useWallClock).awaitReady()
            let collector = try JournalCollector(fixture)
            try fixture.awaitDrained(daemon)
            #expect(try fixture.events().isEmpty)
            let header = [RecordHeader(name: "rfm-backfill", value: Array("1".utf8))]
            try producer.send(
                [
                    NewRecord(
                        "late", purchase("late", "b1", "1.00", "2025-01-01T00:00:00Z"), timestamp: 1_735_689_600_000),
                    NewRecord("marked", purchase("marked", "b2", "1.00", now()), headers: header),
                    NewRecord("old1", purchase("old1", "b3", "1.00", now())),
                    NewRecord("live", purchase("live", "b4", "1.00", now())),
                ], to: fixture.inputs[0])
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let events = try fixture.events()
            // The backfilled order of "old1" was counted, so their second order makes them active.
            #expect(Set(events.map { String(decoding: $0.key ?? [], as: UTF8.self) }) == ["old1", "live"])
            try Auditor(fixture).run(collector)
        }

        @Test(.needsKafka) func deadlinesFireWithinASecondWithoutInput() throws {
            let fixture = try DaemonFixture("no-input", partitions: 2, ladders: ["pulse"])
            let daemon = try fixture.startDaemon {
                $0.clock = "wall"
                $0.extraYAML = BrokerTests.inactivityRules
            }.awaitReady()
            let collector = try JournalCollector(fixture)
            let producer = try fixture.producer()
            // A click's time is rounded down to the second. Its first timer must not be due as soon as it is sent.
            Thread.sleep(until: Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded(.up) + 0.01))
            try producer.send(
                (0..<200).map { NewRecord("c\($0)", click("c\($0)", "e\($0)", now())) }, to: fixture.inputs[0])
            try fixture.awaitEvents("all customers to be cold", daemon) { events in
                events.filter { $0.valueText.contains("\"to\":\"cold\"") }.count == 200
            }
            try daemon.stop()
            var maxDelay: Int64 = 0
            for event in try fixture.events() where event.valueText.contains("\"kind\":\"deadline\"") {
                let object = try #require(
                    try JSONSerialization.jsonObject(with: Data(event.value ?? [])) as? [String: Any])
                let formatter = ISO8601DateFormatter()
                formatter.formatOptions = [.withInternetDateTime, .withFractionalSeconds]
                let due = try #require((object["time"] as? String).flatMap(formatter.date))
                // The broker sets this topic's timestamps.
                maxDelay = max(maxDelay, try #require(event.timestamp) - Int64(due.timeIntervalSince1970 * 1_000))
            }
            try Auditor(fixture).run(collector)
            let plainDuration = try slowestPlainTransaction(fixture)
            print(
                "deadlinesFireWithinASecondWithoutInput: the slowest event was \(maxDelay) ms late, and a plain transaction took up to \(plainDuration) ms"
            )
            // An event may narrowly miss one transaction and have to wait for the next. The daemon's transactions also
            // write to more partitions than a plain transaction does. The limit scales with `plainDuration` to allow
            // for an overloaded broker.
            #expect(maxDelay > 0 && maxDelay <= max(1_000, 8 * plainDuration))
        }

        /// Times twenty plain transactions and returns the slowest one's duration in ms. An extra warm-up transaction
        /// is not timed, because the client is still discovering the brokers.
        private func slowestPlainTransaction(_ fixture: DaemonFixture) throws -> Int64 {
            let producer = try TestProducer(fixture.cluster.bootstrap, transactionalID: "\(fixture.name)-plain")
            var slowest: Int64 = 0
            for number in 0...20 {
                let startedAt = Date()
                try producer.begin()
                try producer.send([NewRecord("c\(number)", "{}")], to: fixture.inputs[0])
                try producer.commit()
                if number > 0 { slowest = max(slowest, Int64(Date().timeIntervalSince(startedAt) * 1_000)) }
            }
            return slowest
        }

        @Test(.needsKafka, arguments: [true, false])
        func openInputTransactionBlocksOnlyItsOwnShard(commits: Bool) throws {
            let fixture = try DaemonFixture("open", partitions: 2, ladders: ["pulse"])
            let producer = try fixture.producer()
            let daemon = try fixture.startDaemon {
                $0.clock = "wall"
                $0.extraYAML = BrokerTests.inactivityRules
            }.awaitReady()
            let collector = try JournalCollector(fixture)
            for partition in 0..<2 as Range<Int32> {
                try producer.send(
                    [NewRecord("first\(partition)", click("first\(partition)", "e", now()))], to: fixture.inputs[0],
                    partition: partition)
            }
            try fixture.awaitDrained(daemon)
            let upstream = try TestProducer(fixture.cluster.bootstrap, transactionalID: fixture.name)
            try upstream.begin()
            try upstream.send([NewRecord("inside", click("inside", "e", now()))], to: fixture.inputs[0], partition: 0)
            try producer.send([NewRecord("behind", click("behind", "e", now()))], to: fixture.inputs[0], partition: 0)
            try producer.send([NewRecord("second", click("second", "e", now()))], to: fixture.inputs[0], partition: 1)
            // The other shard's customer goes cold, which shows that its clock has advanced by three seconds.
            try fixture.awaitEvents("the other shard to advance", daemon) { events in
                events.contains {
                    $0.valueText.contains("\"subject\":\"second\"") && $0.valueText.contains("\"to\":\"cold\"")
                }
            }
            let blockedShardEvents = try fixture.events().filter { $0.partition.partition == 0 }
            #expect(
                !blockedShardEvents.contains {
                    $0.valueText.contains("\"subject\":\"behind\"") || $0.valueText.contains("\"subject\":\"inside\"")
                })
            if commits { try upstream.commit() } else { try upstream.abort() }
            try fixture.awaitEvents("the blocked shard to resume", daemon) { events in
                events.contains {
                    $0.valueText.contains("\"subject\":\"behind\"") && $0.valueText.contains("\"to\":\"cold\"")
                }
            }
            try daemon.stop()
            let events = try fixture.events()
            #expect(events.contains { $0.valueText.contains("\"subject\":\"inside\"") } == commits)
            #expect(
                events.contains {
                    $0.valueText.contains("\"subject\":\"first0\"") && $0.valueText.contains("\"to\":\"cold\"")
                })
            try Auditor(fixture).run(collector)
        }
    }
}
