// The contracts of `TopicAdmin` and `TopicReader`, and of what a daemon in another process means for a group.
import Worker

let adminContract: [Clause<any ClusterHarness>] = [
    Clause("a topic has the partitions and settings that it was first created with") { harness in
        let (admin, brokers) = (try harness.admin(), harness.brokers("a"))
        let (topic, absent) = ("\(harness.name).new", "\(harness.name).absent")
        let settings = [("cleanup.policy", "compact"), ("retention.ms", "123456")]
        try harness.create([topic], partitions: 3, configuration: settings)
        try admin.create([TopicSpecification(name: topic, partitions: 5, configuration: [("retention.ms", "1")])])
        let rejected = try admin.tryCreate(
            [TopicSpecification(name: absent, partitions: 1, configuration: [])], validateOnly: true)
        try require(rejected.isEmpty, "a valid topic was rejected: \(rejected)")
        let topics = try admin.topics()
        try require(topics[topic] == 3 && topics[absent] == nil, "unexpected topics \(topics)")
        let counts = try brokers.partitionCounter(of: [topic, absent])()
        try require(counts == [topic: 3], "unexpected partition counts \(counts)")
        let stored = try admin.configuration(of: topic)
        let defaults = [("message.timestamp.type", "CreateTime"), ("retention.bytes", "-1")]
        for (name, value) in settings + defaults + [("max.message.bytes", "1048588")] {
            try require(stored[name] == value, "\(name) is \(stored[name] ?? "missing"), not \(value)")
        }
        let id = try admin.clusterID()
        try require(try !id.isEmpty && id == brokers.admin().clusterID(), "the cluster id is empty or has changed")
    },
    Clause("a topic that grows keeps its records, and its new partitions are empty") { harness in
        try harness.send([ContractRecord("a")], to: harness.second)
        let admin = try harness.admin()
        try admin.grow(harness.input, to: 3)
        let third = TopicPartition(topic: harness.input, partition: 2)
        try harness.waitFor("the new partition") {
            try admin.topics()[harness.input] == 3 && (try? harness.range(of: third)) != nil
        }
        try require(try harness.range(of: third) == (0, 0), "the new partition is not empty")
        try require(try harness.read(harness.second).map(\.text) == ["a"], "the old partition has changed")
    },
    Clause("a recreated topic has no record, setting or committed offset of its predecessor") { harness in
        let partition = TopicPartition(topic: harness.sizeLimited, partition: 0)
        let (member, sink) = try harness.memberAndSink("a")
        defer { member.source.close() }
        defer { sink.close() }
        let transaction = ContractTransaction(
            messages: [(partition, ContractRecord("old"))], offsets: [(partition, 1), (harness.first, 7)])
        _ = try transaction.commit(to: sink, as: try harness.membership(member))
        try require(try harness.read(partition).count == 1, "the record is missing")
        let admin = try harness.admin()
        try admin.delete([partition.topic, "\(harness.name).absent"])
        try harness.waitFor("the deletion") { try admin.topics()[partition.topic] == nil }
        try mustFail("asking about a deleted topic", { if case .missing = $0 { true } else { false } }) {
            _ = try harness.reader().openTransactions(in: [partition])
        }

        try harness.create([partition.topic], partitions: 1, configuration: [])
        try require(try harness.range(of: partition) == (0, 0), "the new topic is not empty")
        try require(try admin.configuration(of: partition.topic)["max.message.bytes"] != "2000", "a setting remains")
        let reader = try harness.topicReader()
        try harness.waitFor("only the other topic's offset to remain") {
            try reader.committed([partition, harness.first]) == [harness.first: 7]
        }
        try harness.send([ContractRecord("new")], to: partition)
        let read = try harness.read(partition)
        try require(read.map(\.text) == ["new"] && read[0].offset == 0, "expected only the new record, got \(read)")
    },
    Clause("a group can be deleted only after its daemon has stopped, and then has no offsets") { harness in
        let (admin, reader, brokers) = (try harness.admin(), try harness.topicReader(), harness.brokers("a"))
        try require(try !brokers.groupHasMembers(), "a new group has members")
        try harness.send([ContractRecord("not JSON")], to: harness.first)
        try harness.whileDaemonRuns("a") {
            try require(try reader.lag(in: [harness.first], timeout: 30_000).isEmpty, "the record was not read")
            try require(try brokers.groupHasMembers(), "the daemon is not a member")
            try require(try admin.delete(group: harness.name) == .isInUse, "the group of a running daemon was deleted")
        }
        try harness.waitFor("the group to be empty") { try !brokers.groupHasMembers() }
        try require(try admin.delete(group: "\(harness.name)-absent") == .done, "an unknown group is in use")
        try require(try reader.committed([harness.first]) == [harness.first: 1], "the offset is gone too early")
        try require(try admin.delete(group: harness.name) == .done, "an empty group is in use")
        try require(try reader.committed([harness.first, harness.second]).isEmpty, "an offset remains")
    },
    Clause("the log start offset only moves forward, and never beyond the end") { harness in
        for partition in [harness.first, harness.second] {
            try harness.send((0..<5).map { ContractRecord("\($0)") }, to: partition)
        }
        try harness.admin().deleteRecords(before: [(harness.first, 3), (harness.second, 1)])
        try harness.deleteRecords(before: 2, of: harness.first)
        try mustFail("deleting beyond the end", { _ in true }) {
            try harness.deleteRecords(before: 6, of: harness.first)
        }
        try require(try harness.range(of: harness.first) == (3, 5), "the first range is not (3, 5)")
        try require(try harness.range(of: harness.second) == (1, 5), "the second range is not (1, 5)")
        let (reader, partitions) = (try harness.topicReader(), [harness.first, harness.outputs[0]])
        for ends in [try reader.highWatermarks(of: partitions), try reader.lastStableOffsets(of: partitions)] {
            try require(ends == [harness.first: 5, harness.outputs[0]: 0], "unexpected end offsets \(ends)")
        }
    },
    Clause("a time lookup finds the first remaining record that is not older, though times are out of order") {
        harness in
        let start: Int64 = 1_700_000_000_000
        for times: [Int64] in [[10, 30], [20], [30, 50, 40]] {
            try harness.send(
                times.map { ContractRecord(key: nil, value: [1], timestamp: start + $0) }, to: harness.first)
        }
        let reader = try harness.topicReader()
        func expect(_ offsets: KeyValuePairs<Int64, Int64?>) throws {
            for (time, expected) in offsets {
                let found = try reader.offset(in: harness.first, at: start + time)
                try require(found == expected, "time \(time): expected offset \(expected ?? -1), got \(found ?? -1)")
            }
        }
        try expect([0: 0, 10: 0, 11: 1, 20: 1, 30: 1, 31: 4, 50: 4, 51: nil])
        try harness.deleteRecords(before: 2, of: harness.first)
        try expect([0: 2, 31: 4])
        try require(try reader.offset(in: harness.second, at: start) == nil, "an empty partition has an offset")
    },
    Clause("only the intake's events are being written, and only once the intake has written its state") { harness in
        let topics = try harness.createIntakeTopics()
        let events = TopicPartition(topic: topics.events, partition: 0)
        let source = try harness.follower(watching: topics)
        defer { source.close() }
        try source.assign([events: 0, harness.first: 0])
        try require(!source.isBeingWritten(events), "an intake that never ran is writing")
        // An intake with a backlog writes its state, but no watermark.
        try harness.waitFor("the intake to count as running") {
            try harness.send([ContractRecord("state")], to: TopicPartition(topic: topics.intake, partition: 0))
            _ = source.poll(timeout: 20)
            return source.isBeingWritten(events)
        }
        try require(source.endOffset(of: events) == nil, "there is an end offset without a watermark")
        try require(!source.isBeingWritten(harness.first), "the intake writes to a topic that is read directly")
    },
]
