// Tests the intake, the stage that maps source records to events and repartitions them by customer id. Source records
// become events exactly once, and any backlog in a source topic is counted before customers are evaluated. A shard
// holds the customers of one partition, and a direct input is a topic that the shards read without the intake.
import Foundation
import Model
import TestSupport
import Testing
import Worker

extension TransportTests {
    @Suite(.prefersLog) struct IntakePipeline {
        private func now() -> String { ISO8601DateFormatter().string(from: Date()) }

        /// Creates a fixture for inputs that go through the intake.
        private func makeFixture(_ label: String, partitions: Int32 = 3, ladders: [String] = []) throws -> DaemonFixture
        {
            try DaemonFixture(label, partitions: partitions, ladders: ladders)
        }

        private func enableIntake(_ fixture: DaemonFixture, _ options: inout DaemonFixture.Options) {
            options.inputYAML = fixture.inputs.map { "  - { topic: \($0), intake: true }" }.joined(separator: "\n")
            options.extraYAML += "\npartitions: \(fixture.partitions)"
        }

        /// Returns the ids of the events that the intake wrote, in offset order within each partition.
        private func mappedEventIDs(_ fixture: DaemonFixture) throws -> [String] {
            let marker = "\"event_id\":\""
            return try fixture.read(fixture.outputs.events).compactMap { record in
                record.valueText(from: marker).map { String($0.dropFirst(marker.count).prefix { $0 != "\"" }) }
            }
        }

        @Test func aReloadChangesHowASourceIsRead() throws {
            let fixture = try makeFixture("remapped")
            let producer = try fixture.producer()
            func yaml(_ kinds: String) -> String {
                fixture.yaml {
                    enableIntake(fixture, &$0)
                    $0.inputYAML =
                        "  - { topic: \(fixture.inputs[0]), intake: true, kind: { at: /type, purchase: [\(kinds)] } }"
                }
            }
            func send(_ event: String) throws {
                let order = purchase("c1", event, "20.00", "2025-01-01T00:00:00Z")
                try producer.send(
                    [NewRecord("c1", order.replacingOccurrences(of: "purchase", with: "sale"))], to: fixture.inputs[0])
            }
            let daemon = try DaemonProcess(yaml("purchase")).awaitReady()
            try send("e1")
            try daemon.awaitStatus("intake lag 0, records 1")
            #expect(try daemon.reload(yaml("purchase, sale")) == nil)
            try send("e2")
            try wait(for: "the event", seconds: 60, context: daemon.log.suffix(4_000).description) {
                try mappedEventIDs(fixture) == ["e2"]
            }
            try daemon.awaitStatus("records 2, events 1")
            try daemon.stop()
        }

        @Test(.needsKafka) func killsLoseNothingAndRepeatNothing() throws {
            var random = TestRandom("killsLoseNothingAndRepeatNothing")
            let fixture = try makeFixture("intake-kills")
            let producer = try fixture.producer()
            let count = TestMode.choose(short: 20_000, long: 60_000)
            let sender = ClickSender(producer, to: fixture.inputs[0], count: count, perSecond: 2_000)
            let configure: (inout DaemonFixture.Options) -> Void = { enableIntake(fixture, &$0) }
            var collector: JournalCollector?
            for iteration in 0..<TestMode.choose(short: 5, long: 15) {
                let daemon = try fixture.startDaemon(configure)
                if iteration == 0 || random.nextInt(3) > 0 { try daemon.awaitReady() }
                if collector == nil { collector = try JournalCollector(fixture) }
                usleep(UInt32(random.nextInt(1_500)) * 1_000)
                try daemon.kill9()
            }
            try sender.finish()
            let last = try fixture.startDaemon(configure).awaitReady()
            try fixture.awaitDrained(last, group: "\(fixture.group)-intake", inputs: fixture.inputs)
            try fixture.awaitDrained(last, inputs: [fixture.outputs.events])
            try last.stop()
            try #require(
                try fixture.read(fixture.inputs[0]).count == count, "the source does not contain all sent records")
            let ids = try mappedEventIDs(fixture)
            #expect(ids.count == count && Set(ids).count == count, "seed \(random.seed)")
            let audit = try Auditor(fixture, inputs: [fixture.outputs.events]).run(try #require(collector))
            #expect(audit.counts.accepted == UInt64(count))
        }

        /// Only one of two processes runs the intake. When it is killed, the other takes over.
        @Test(.needsKafka) func theIntakeMovesToAnotherProcess() throws {
            let fixture = try makeFixture("two-intakes", partitions: 2)
            let configure: (String) -> (inout DaemonFixture.Options) -> Void = { name in
                { options in
                    options.instance = name
                    enableIntake(fixture, &options)
                }
            }
            let first = try fixture.startDaemon(configure("a")).awaitReady()
            try first.awaitLog("code=intake_started")
            let second = try fixture.startDaemon(configure("b")).awaitReady()
            let sender = ClickSender(try fixture.producer(), to: fixture.inputs[0], count: 20_000, perSecond: 2_000)
            let committed = try fixture.committedOffsets(of: "\(fixture.group)-intake")
            let source = (0..<fixture.partitions).map { TopicPartition(topic: fixture.inputs[0], partition: $0) }
            try wait(for: "the intake to commit 6,000 clicks", context: first.log + second.log) {
                try (committed(source) ?? [:]).values.reduce(0, +) >= 6_000
            }
            let intakeOwner = second.log.contains("code=intake_started") ? second : first
            let other = intakeOwner === second ? first : second
            try intakeOwner.kill9()
            try sender.finish()
            try fixture.awaitDrained(other, group: "\(fixture.group)-intake", inputs: fixture.inputs)
            try fixture.awaitDrained(other, inputs: [fixture.outputs.events])
            try other.stop()
            let ids = try mappedEventIDs(fixture)
            #expect(ids.count == 20_000 && Set(ids).count == 20_000)
        }

        /// An invalid record becomes a dead letter that carries the source topic and offset. Tombstones and added
        /// partitions are handled normally.
        @Test(.needsKafka) func deadLettersNameTheSourceAndNewPartitionsAreRead() throws {
            let fixture = try makeFixture("odd-records", partitions: 2)
            let producer = try fixture.producer()
            let topic = fixture.inputs[0]
            let future = ISO8601DateFormatter().string(from: Date().addingTimeInterval(7_200))
            try producer.send(NewRecord(key: nil, value: Array("{\"type\":".utf8)), to: topic, partition: 1)
            try producer.send(
                NewRecord(key: nil, value: Array(click("early", "e0", future).utf8)), to: topic, partition: 1)
            try producer.send(NewRecord(key: Array("gone".utf8), value: nil), to: topic, partition: 0)
            try producer.send(
                NewRecord(key: Array("4711".utf8), value: Array(click("c1", "e1", now()).utf8)), to: topic, partition: 0
            )
            let daemon = try fixture.startDaemon {
                enableIntake(fixture, &$0)
                $0.clock = "wall"
            }.awaitReady()
            try wait(for: "the first event", context: daemon.log) { try mappedEventIDs(fixture) == ["e1"] }
            let deadLetters = try fixture.read(fixture.outputs.deadLetters)
            #expect(deadLetters.map { $0.header("__rfmd.errors.reason") } == ["not_json", "too_far_in_future"])
            #expect(deadLetters.allSatisfy { $0.header("__rfmd.errors.topic") == topic })
            #expect(deadLetters.map { $0.header("__rfmd.errors.offset") } == ["0", "1"])
            #expect(deadLetters.first?.valueText == "{\"type\":")

            let altered = try Kafka.tool(
                "kafka-topics.sh",
                ["--bootstrap-server", fixture.cluster.bootstrap, "--alter", "--topic", topic, "--partitions", "4"])
            #expect(altered.status == 0, "\(altered.errorText)")
            let late = try fixture.producer()
            try late.send(NewRecord(key: nil, value: Array(click("c2", "e2", now()).utf8)), to: topic, partition: 3)
            try late.flush()
            try wait(for: "the event from the new partition", context: daemon.log) {
                Set(try mappedEventIDs(fixture)) == ["e1", "e2"]
            }
            try daemon.stop()
            #expect(daemon.log.contains("code=records_rejected worker=intake not_json=1 too_far_in_future=1"))
        }

        /// Kafka deletes a group's offsets seven days after its last member leaves. The intake and the shards must
        /// still resume where they stopped.
        @Test(.needsKafka) func expiredGroupOffsetsLoseNothing() throws {
            let fixture = try makeFixture("expired-offsets", partitions: 2)
            let producer = try fixture.producer()
            func send(_ numbers: Range<Int>) throws {
                for number in numbers {
                    let value = Array(click("c\(number % 7)", "e\(number)", now()).utf8)
                    try producer.send(NewRecord(key: nil, value: value), to: fixture.inputs[0])
                }
                try producer.flush()
            }
            let configure: (inout DaemonFixture.Options) -> Void = { enableIntake(fixture, &$0) }
            try send(0..<500)
            let before = try fixture.startDaemon(configure).awaitReady()
            let collector = try JournalCollector(fixture)
            try wait(for: "the first events", context: before.log) { try mappedEventIDs(fixture).count == 500 }
            try fixture.awaitDrained(before, inputs: [fixture.outputs.events])
            try before.stop()
            try deleteGroups(fixture, [fixture.group, "\(fixture.group)-intake"])
            try send(500..<800)
            let after = try fixture.startDaemon(configure).awaitReady()
            try wait(for: "the later events", context: after.log) { try mappedEventIDs(fixture).count >= 800 }
            try fixture.awaitDrained(after, inputs: [fixture.outputs.events])
            try after.stop()
            let ids = try mappedEventIDs(fixture)
            #expect(ids.count == 800 && Set(ids).count == 800)
            let audit = try Auditor(fixture, inputs: [fixture.outputs.events]).run(collector)
            #expect(audit.counts.accepted == 800)
        }

        /// The daemon refuses to use another group's intake topics, which describe other customers. It also refuses to
        /// start if the events topic was deleted, because the intake's state is useless without that topic.
        @Test(.needsKafka) func foreignOrDeletedIntakeTopicsAreRefused() throws {
            let fixture = try makeFixture("intake-owner", partitions: 2)
            let producer = try fixture.producer()
            try producer.send([NewRecord("c1", click("c1", "e1", now()))], to: fixture.inputs[0])
            let configure: (inout DaemonFixture.Options) -> Void = { enableIntake(fixture, &$0) }
            let first = try fixture.startDaemon(configure).awaitReady()
            try wait(for: "the event", context: first.log) { try mappedEventIDs(fixture) == ["e1"] }
            try first.stop()

            let other = try DaemonFixture("others", inputs: fixture.inputs, partitions: 2, createsInputs: false)
            let otherYAML = other.yaml { enableIntake(other, &$0) }
            let foreignDaemon = try DaemonProcess(
                otherYAML.replacing(other.outputs.events, with: fixture.outputs.events)
                    .replacing(other.outputs.intake, with: fixture.outputs.intake))
            try foreignDaemon.awaitLog("belongs to the group '\(fixture.group)'")

            try fixture.brokers.delete(fixture.outputs.events)
            let restarted = try fixture.startDaemon(configure)
            try restarted.awaitLog("was deleted, but '\(fixture.outputs.intake)' shows")
        }

        /// Deletes consumer groups, as Kafka does seven days after the last member leaves.
        private func deleteGroups(_ fixture: DaemonFixture, _ groups: [String]) throws {
            let admin = try fixture.brokers.admin()
            defer { admin.close() }
            for group in groups {
                try wait(for: "the group to be deleted", seconds: 90) { try admin.delete(group: group) == .done }
            }
        }

        /// If records need the intake but it is disabled, both the log and the dead letters explain why.
        @Test func recordsThatNeedTheIntakeAreReported() throws {
            let fixture = try DaemonFixture("needs-mapping", partitions: 1)
            let producer = try fixture.producer()
            let schemaPrefixed = [0, 0, 0, 0, 7] + Array(click("c1", "e1", now()).utf8)
            try producer.send(NewRecord(key: Array("c1".utf8), value: schemaPrefixed), to: fixture.inputs[0])
            try producer.flush()
            let daemon = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(daemon)
            try daemon.stop()
            let reason = "a schema registry's serializer wrote them"
            #expect(
                daemon.log.contains(
                    "set intake: true code=input_needs_intake topic=\(fixture.inputs[0]) because=\"\(reason)\""
                ), "\(daemon.log)")
            let deadLetter = try #require(try fixture.read(fixture.outputs.deadLetters).first)
            #expect(deadLetter.header("__rfmd.errors.exception.message")?.contains("intake: true") == true)
        }

        @Test func customersKeepTheirShardsWhenTheOnlyDirectInputMovesToTheIntake() throws {
            let fixture = try makeFixture("moved")
            let (producer, names) = (try fixture.producer(), (0..<24).map { "c\($0)" })
            func shard(of key: [UInt8]) -> Int32 {
                key.withUnsafeBytes { KeyPartitioner.crc32.partition(of: $0, among: Int32(fixture.partitions)) }
            }
            func send(_ event: String) throws {
                for name in names {
                    let record = NewRecord(name, click(name, event + name, now()))
                    try producer.send([record], to: fixture.inputs[0], partition: shard(of: Array(name.utf8)))
                }
            }
            try send("first")
            let direct = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(direct)
            try direct.stop()
            let daemon = try fixture.startDaemon { enableIntake(fixture, &$0) }.awaitReady()
            try send("second")
            try wait(for: "the events", seconds: 60) { try mappedEventIDs(fixture).count == names.count }
            try daemon.stop()
            for record in try fixture.read(fixture.outputs.events) {
                #expect(record.partition.partition == shard(of: record.key ?? []))
            }
        }

        /// Without the intake, the shards reject some of this input's records. After the test sets `intake: true` and
        /// replays the dead letters, every record has been counted once. This also holds if the group's offsets have
        /// expired.
        @Test(.needsKafka, arguments: [false, true]) func intakeResumesADirectInputAtTheShardOffsets(
            offsetsExpired: Bool
        ) throws {
            let shops = ["north", "south"].map { "taken-over.\($0)-\(UUID().uuidString.prefix(6))" }
            let fixture = try DaemonFixture("taken-over", inputs: shops, partitions: 2)
            let producer = try fixture.producer()
            for number in 0..<10 {
                let customer = "c\(number)"
                let key = number < 5 ? Array(customer.utf8) : nil
                let value = Array(click(customer, "e\(number)", now()).utf8)
                try producer.send(NewRecord(key: key, value: value), to: fixture.inputs[0])
            }
            try producer.flush()
            let direct = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(direct)
            try direct.stop()
            #expect(direct.log.contains("intake: true"))
            #expect(try fixture.read(fixture.outputs.deadLetters).count == 5)
            if offsetsExpired { try deleteGroups(fixture, [fixture.group]) }

            let configure: (inout DaemonFixture.Options) -> Void = { enableIntake(fixture, &$0) }
            let folder = try TemporaryFolder()
            let file = try folder.write(fixture.yaml(configure), to: "rfmd.yaml")
            let daemon = try fixture.startDaemon(configure).awaitReady()
            try daemon.awaitLog("code=intake_input_taken_over")
            let sent = try Command.run(try Repository.binary(), ["dlq", "replay", "--all", "--config", file])
            #expect(sent.status == 0, "\(sent.errorText)")
            try wait(for: "the events", context: daemon.log) { try mappedEventIDs(fixture).count >= 5 }
            try fixture.awaitDrained(daemon, group: "\(fixture.group)-intake", inputs: fixture.inputs)
            try daemon.stop()
            #expect(try mappedEventIDs(fixture).sorted() == (5..<10).map { "e\($0)" })

            // Switching back is refused. The shards would resume the first input at their old offsets, and double-count
            // everything that the intake has read since.
            let reverted = try fixture.startDaemon {
                $0.inputYAML = "  - { topic: \(shops[0]) }\n  - { topic: \(shops[1]), intake: true }"
                $0.extraYAML += "\npartitions: \(fixture.partitions)"
            }
            try reverted.awaitLog("went through the intake before")
        }

        /// A payment, its refund and a notification that the refund failed must all reach the shard as the same order.
        @Test func failedRefundRestoresTheOrderAmount() throws {
            let fixture = try makeFixture("failed-refund", partitions: 1, ladders: ["worth"])
            let producer = try fixture.producer()
            func notify(_ code: String, _ id: String, of payment: String?, cents: Int) throws {
                let original = payment.map { ",\"originalReference\":\"\($0)\"" } ?? ""
                let json =
                    "{\"live\":\"true\",\"notificationItems\":[{\"NotificationRequestItem\":{\"eventCode\":\"\(code)\",\"pspReference\":\"\(id)\""
                    + "\(original),\"additionalData\":{\"shopperReference\":\"ann\"},\"amount\":{\"currency\":\"EUR\",\"value\":\(cents)},"
                    + "\"eventDate\":\"\(now())\",\"success\":\"true\"}}]}"
                try producer.send([NewRecord(key: nil, value: Array(json.utf8))], to: fixture.inputs[0])
            }
            try notify("AUTHORISATION", "P1", of: nil, cents: 8_000)
            try notify("REFUND", "R1", of: "P1", cents: 3_000)
            try notify("REFUND_FAILED", "R1", of: "P1", cents: 3_000)
            let daemon = try fixture.startDaemon {
                $0.inputYAML = "  - { topic: \(fixture.inputs[0]), format: adyen }"
                $0.extraYAML += """

                    partitions: 1
                    money: { currency: EUR }
                    ladders:
                      - name: worth
                        rungs:
                          - { name: whole, when: "spend(90d) == 80 && orders(90d) == 1" }
                          - { name: less }
                    """
            }.awaitReady()
            try fixture.awaitEvents("the third change", daemon) { events in
                events.filter { $0.partition.topic == fixture.outputs.ladders["worth"] }.count == 3
            }
            try daemon.stop()
            let changes = try fixture.read(try #require(fixture.outputs.ladders["worth"]))
            #expect(changes.map { $0.valueText.contains("\"to\":\"whole\"") } == [true, false, true])
        }

        /// Returns options that use the wall clock and add a segmentation, `pulse`, in which a customer goes from
        /// `warm` to `cold` after `seconds` of inactivity.
        private func withIdleLadder(_ fixture: DaemonFixture, _ seconds: Int) -> (inout DaemonFixture.Options) -> Void {
            { options in
                enableIntake(fixture, &options)
                options.clock = "wall"
                options.extraYAML += """

                    ladders:
                      - name: pulse
                        rungs:
                          - { name: warm, when: "idle < \(seconds)s" }
                          - { name: cold }
                    """
            }
        }

        /// Sends a click of c1 whose event time and Kafka timestamp are both `time`.
        private func sendClick(_ fixture: DaemonFixture, at time: Int64) throws {
            let record = NewRecord("c1", click("c1", "e\(time)", CivilTime.text(time)), timestamp: time)
            try fixture.producer().send([record], to: fixture.inputs[0])
        }

        /// Returns the times at which a customer entered `rung`.
        private func entries(into rung: String, _ events: [StoredRecord]) -> [String] {
            events.map(\.valueText).filter { $0.contains("\"to\":\"\(rung)\"") }
                .map { String($0.firstMatch(of: /"time":"([^"]+)"/)?.1 ?? "") }
        }

        /// A killed dead-letter replay can leave a transaction open. That transaction hides any events that the intake
        /// writes afterwards, even though the intake has caught up with its sources.
        @Test(.needsKafka) func timersWaitWhileAnOpenTransactionHidesEvents() throws {
            let fixture = try makeFixture("hidden", partitions: 1, ladders: ["pulse"])
            let daemon = try fixture.startDaemon(withIdleLadder(fixture, 2)).awaitReady()
            func openTransaction(_ id: String) throws -> TestProducer {
                let other = try TestProducer(fixture.cluster.bootstrap, transactionalID: "\(fixture.name)-\(id)")
                try other.begin()
                try other.send([NewRecord("c2", click("c2", id, now()))], to: fixture.outputs.events, partition: 0)
                return other
            }
            // The first click stays hidden until the second is in place, so that the test does not race its timer.
            let first = try openTransaction("first")
            let time = wallClockMilliseconds()
            try sendClick(fixture, at: time)
            try fixture.awaitDrained(daemon, group: "\(fixture.group)-intake")
            let second = try openTransaction("second")
            try sendClick(fixture, at: time + 1)
            try fixture.awaitDrained(daemon, group: "\(fixture.group)-intake")
            try first.abort()
            try fixture.awaitEvents("c1 to be warm", daemon) { !entries(into: "warm", $0).isEmpty }
            let overdueAt = wallClockMilliseconds() + 5_000
            try wait(for: "the intake's watermark to pass the timer", context: daemon.log) {
                try fixture.read(fixture.outputs.intake).contains {
                    $0.key == Array("read-until".utf8) && Int64($0.valueText) ?? 0 > overdueAt
                }
            }
            #expect(try entries(into: "cold", fixture.events()) == [])
            try second.abort()
            try fixture.awaitEvents("c1 to be cold", daemon) { !entries(into: "cold", $0).isEmpty }
            try daemon.stop()
            #expect(try entries(into: "cold", fixture.events()) == [CivilTime.text(time + 2_001)])
        }

        /// The intake's watermark is the time up to which it has read every source. The shards rely on the watermark,
        /// so it must not advance past a record in a partition that the intake has not discovered yet.
        @Test(.needsKafka) func watermarkDoesNotPassARecordInANewPartition() throws {
            let fixture = try makeFixture("new-partition", partitions: 1, ladders: ["pulse"])
            let daemon = try fixture.startDaemon(withIdleLadder(fixture, 10)).awaitReady()
            let altered = try Kafka.tool(
                "kafka-topics.sh",
                [
                    "--bootstrap-server", fixture.cluster.bootstrap, "--alter", "--topic", fixture.inputs[0],
                    "--partitions", "2",
                ])
            try #require(altered.status == 0, "\(altered.errorText)")
            try fixture.producer().send(
                [NewRecord("c1", click("c1", "e1", now()))], to: fixture.inputs[0], partition: 1)
            let storedAt = wallClockMilliseconds()
            try wait(for: "the event", seconds: 60, context: daemon.log) { try mappedEventIDs(fixture) == ["e1"] }
            try daemon.stop()
            let intakeRecords = try fixture.read(fixture.outputs.intake, partitions: 1)
            let readIndex = try #require(intakeRecords.firstIndex { $0.valueText == "0 1" })
            let watermarks = intakeRecords[..<readIndex].filter { $0.key == Array("read-until".utf8) }.compactMap {
                Int64($0.valueText)
            }
            #expect(
                watermarks.allSatisfy { $0 <= storedAt }, "expected no watermark after \(storedAt), got \(watermarks)")
        }

        /// A click arrives while the daemon is down. After the restart, the click is counted before any timer fires, so
        /// the customer is not wrongly reported as inactive.
        @Test func sourceBacklogIsCountedBeforeTimersFire() throws {
            let fixture = try makeFixture("backlog", partitions: 2, ladders: ["pulse"])
            let configure = withIdleLadder(fixture, 1_200)
            let before = try fixture.startDaemon(configure).awaitReady()
            try sendClick(fixture, at: wallClockMilliseconds())
            try fixture.awaitEvents("c1 to be warm", before) { !entries(into: "warm", $0).isEmpty }
            try before.stop()
            let last = wallClockMilliseconds()
            try sendClick(fixture, at: last)
            // Half an hour later, the timer of the first click is overdue. Only that of the second may fire.
            let later = PlannedFault(action: .shiftClock, point: "clock", milliseconds: 1_800_000)
            let after = try fixture.startDaemon(configure, fault: later).awaitReady()
            try fixture.awaitEvents("c1 to be cold", after) { !entries(into: "cold", $0).isEmpty }
            try after.stop()
            #expect(try entries(into: "cold", fixture.events()) == [CivilTime.text(last + 1_200_000)])
        }
    }
}

/// Sends clicks with the ids e0, e1, … from a background thread. They have no key, so they are spread over the topic's
/// partitions.
private final class ClickSender: @unchecked Sendable {
    private let lock = NSLock()
    private var sent = 0
    private var isFinished = false
    private var failure: (any Error)?

    init(_ producer: any RecordProducer, to topic: String, count: Int, perSecond: Int) {
        Thread.detachNewThread { [self] in
            let startedAt = Date()
            do {
                for number in 0..<count {
                    let time = CivilTime.text(wallClockMilliseconds())
                    let json = click("c\(number % 997)", "e\(number)", time)
                    try producer.send(NewRecord(key: nil, value: Array(json.utf8)), to: topic)
                    lock.withLock { sent += 1 }
                    let secondsAhead = Double(number) / Double(perSecond) - Date().timeIntervalSince(startedAt)
                    if secondsAhead > 0.02 { usleep(UInt32(secondsAhead * 1_000_000)) }
                }
                try producer.flush()
            } catch { lock.withLock { failure = error } }
            lock.withLock { isFinished = true }
        }
    }

    func finish() throws {
        try wait(for: "the records to be sent", seconds: 180, progress: lock.withLock { sent }) {
            lock.withLock { isFinished }
        }
        if let failure = lock.withLock({ failure }) { throw failure }
    }
}
