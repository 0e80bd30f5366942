// The contract of `TransactionSink` (Sources/Runtime/Worker/Ports/Ports.swift), including how it commits group offsets.
// Each clause tests one guarantee that every implementation must provide.
import Model
import Worker

/// A transaction that a clause produces.
package struct ContractTransaction {
    var messages: [(partition: TopicPartition, record: ContractRecord)]
    var offsets: [(TopicPartition, Int64)]
    /// The indexes of the messages whose offsets the commit must report.
    var tracked: [Int]

    package init(
        messages: [(TopicPartition, ContractRecord)], offsets: [(TopicPartition, Int64)] = [], tracked: [Int] = []
    ) {
        (self.messages, self.offsets, self.tracked) = (messages, offsets, tracked)
    }

    func commit(to sink: any TransactionSink, as membership: (any Membership)?) throws(TransportFailure)
        -> CommitOutcome
    {
        try produce(to: sink)
        return try sink.commit(InputOffsets(offsets: offsets, membership: membership))
    }

    func abort(on sink: any TransactionSink, as membership: any Membership) throws(TransportFailure) {
        try produce(to: sink)
        try sink.abort(InputOffsets(offsets: offsets, membership: membership))
    }

    /// Produces each message in a separate `produce` call and then overwrites the buffer. A sink that keeps a pointer
    /// to the buffer therefore fails the clause.
    package func produce(to sink: any TransactionSink) throws(TransportFailure) {
        let buffer = ByteBuffer()
        var topics: [String] = []
        for (number, (partition, record)) in messages.enumerated() {
            if !topics.contains(partition.topic) { topics.append(partition.topic) }
            buffer.removeAll()
            let part = { (bytes: [UInt8]?) -> Range<Int>? in
                guard let bytes else { return nil }
                let start = buffer.count
                buffer.append(contentsOf: bytes)
                return start..<buffer.count
            }
            let message = OutputMessage(
                topic: topics.firstIndex(of: partition.topic) ?? 0, partition: partition.partition,
                key: part(record.key), value: part(record.value), headers: 0, timestamp: record.timestamp,
                isTracked: tracked.contains(number))
            try sink.produce(
                MessageChunk(topics: topics, bytes: buffer.bytes, messages: [message], headers: [record.headers]))
            let length = buffer.count
            buffer.removeAll()
            buffer.append(contentsOf: [UInt8](repeating: 0xFF, count: length))
        }
    }
}

extension BrokerHarness {
    /// Returns a group member that owns both partitions, and an initialised producer.
    func memberAndSink(_ instance: String) throws -> (member: Member, sink: any TransactionSink) {
        let member = try Member(self, instance, acceptsAssignments: true)
        try member.awaitAssignment(of: 2)
        let sink = try sink(instance)
        try sink.initialize { false }
        return (member, sink)
    }

    func membership(_ member: Member) throws -> any Membership {
        guard let membership = member.membership else {
            throw ContractViolation("the consumer is not a member of the group")
        }
        return membership
    }

    var outputs: [TopicPartition] { (0...1).map { TopicPartition(topic: output, partition: $0) } }
}

/// Returns `count` pseudo-random bytes, which do not compress.
func incompressible(_ count: Int) -> [UInt8] {
    var state: UInt64 = 1
    return (0..<count).map { _ in
        state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return UInt8(truncatingIfNeeded: state >> 56)
    }
}

let sinkContract: [Clause<any BrokerHarness>] = [
    Clause("a committed transaction is visible in full and in order, at the reported offsets") { harness in
        let (member, sink) = try harness.memberAndSink("a")
        defer { member.source.close() }
        defer { sink.close() }
        let header = RecordHeader(name: "h", value: nil)
        let limitedPartition = TopicPartition(topic: harness.sizeLimited, partition: 1)
        let transaction = ContractTransaction(
            messages: [
                (harness.outputs[0], ContractRecord(key: [1], value: [2], headers: [header])),
                (limitedPartition, ContractRecord(key: nil, value: [3])),
                (harness.outputs[0], ContractRecord(key: [4], value: nil, timestamp: 1_700_000_000_000)),
                (harness.outputs[1], ContractRecord(key: [], value: [])),
            ], tracked: [1, 2])
        // The first iteration leaves two messages in the output, one in the other topic, and a marker in both.
        let second = 2 + harness.marker
        for (iteration, offsets) in [[0, 1], [1 + harness.marker, second + 1]].enumerated() {
            let outcome = try transaction.commit(to: sink, as: try harness.membership(member))
            try require(outcome == .committed(offsets: offsets), "transaction \(iteration): \(outcome)")
        }
        let seen = try harness.read(harness.outputs[0])
        try require(seen.map(\.offset) == [0, 1, second, second + 1], "unexpected offsets \(seen.map(\.offset))")
        try require(seen.map(\.key) == [[1], [4], [1], [4]] && seen.map(\.value) == [[2], nil, [2], nil], "\(seen)")
        try require(seen[1].timestamp == 1_700_000_000_000, "unexpected timestamp \(seen[1].timestamp ?? -1)")
        let empty = try harness.read(harness.outputs[1])
        try require(
            empty.map(\.key) == [[], []] && empty.map(\.value) == [[], []], "an empty key or value was not preserved")
        try require(try harness.read(limitedPartition).map(\.key) == [nil, nil], "a null key was not preserved")
    },
    Clause("offsets are committed with their transaction") { harness in
        let (member, sink) = try harness.memberAndSink("a")
        defer { member.source.close() }
        defer { sink.close() }
        try require(
            try member.source.committedOffsets([harness.first, harness.second]).isEmpty,
            "the group already has committed offsets")
        let transaction = ContractTransaction(
            messages: [(harness.outputs[0], ContractRecord("a"))], offsets: [(harness.first, 7)])
        _ = try transaction.commit(to: sink, as: try harness.membership(member))
        let committed = try member.source.committedOffsets([harness.first, harness.second])
        try require(committed == [harness.first: 7], "expected committed offset 7, got \(committed)")
    },
    Clause("an aborted transaction is invisible, and the producer stays usable") { harness in
        let (member, sink) = try harness.memberAndSink("a")
        defer { member.source.close() }
        defer { sink.close() }
        let reader = try harness.reader()
        defer { reader.close() }
        let transaction = ContractTransaction(
            messages: [
                (harness.outputs[0], ContractRecord("no")), (harness.outputs[1], ContractRecord(key: [1], value: nil)),
            ],
            offsets: [(harness.first, 7)], tracked: [0])
        try transaction.abort(on: sink, as: try harness.membership(member))
        let outcome = try transaction.commit(to: sink, as: try harness.membership(member))
        // This offset shows that the aborted message and its marker have reached the broker, if there is one.
        let offset = harness.abortedOffsets
        try require(outcome == .committed(offsets: [offset]), "expected a commit at offset \(offset), got \(outcome)")
        try require(try harness.read(harness.outputs[0]).map(\.offset) == [offset], "an aborted message is visible")
        try transaction.abort(on: sink, as: try harness.membership(member))
        try harness.waitFor("the abort marker") { try reader.openTransactions(in: harness.outputs).isEmpty }
        try require(try harness.read(harness.outputs[1]).count == 1, "an aborted message is visible")
        let committed = try member.source.committedOffsets([harness.first])
        try require(committed == [harness.first: 7], "expected committed offset 7, got \(committed)")
    },
    Clause("offsets from an earlier generation are rejected, which fails their transaction", needs: .severalMembers) {
        harness in
        let (member, sink) = try harness.memberAndSink("a")
        defer { member.source.close() }
        defer { sink.close() }
        let old = try harness.membership(member)
        let other = try Member(harness, "b", acceptsAssignments: true)
        defer { other.source.close() }
        try harness.waitFor("the next generation") {
            try member.poll()
            try other.poll()
            return member.assigned.count == 1 && other.assigned.count == 1
        }
        let transaction = ContractTransaction(
            messages: [(harness.outputs[0], ContractRecord("no"))], offsets: [(harness.first, 7)])
        try mustFail("a commit from an earlier generation", { if case .abort = $0 { true } else { false } }) {
            _ = try transaction.commit(to: sink, as: old)
        }
        // Initialising the next producer aborts the transaction that the closed producer left open.
        sink.close()
        let next = try harness.sink("a")
        defer { next.close() }
        try next.initialize { false }
        try require(try harness.read(harness.outputs[0]).isEmpty, "the rejected transaction is visible")
        try require(
            try member.source.committedOffsets([harness.first, harness.second]).isEmpty,
            "the rejected transaction's offsets were committed")
        _ = try transaction.commit(to: next, as: try harness.membership(member))
        try require(
            try harness.read(harness.outputs[0]).map(\.text) == ["no"], "the current generation's commit is missing")
    },
    Clause("a second producer with the same transactional id fences the first") { harness in
        let (member, sink) = try harness.memberAndSink("a")
        defer { member.source.close() }
        defer { sink.close() }
        let second = try harness.sink("a")
        defer { second.close() }
        try second.initialize { false }
        let transaction = ContractTransaction(
            messages: [(harness.outputs[0], ContractRecord("x"))], offsets: [(harness.first, 1)])
        try mustFail("a commit by the first producer", { if case .fenced = $0 { true } else { false } }) {
            _ = try transaction.commit(to: sink, as: try harness.membership(member))
        }
        _ = try transaction.commit(to: second, as: try harness.membership(member))
        try require(
            try harness.read(harness.outputs[0]).map(\.text) == ["x"], "expected only the second producer's message")
    },
    Clause("an oversized message is reported, nothing is committed, and the producer stays usable") { harness in
        let (member, sink) = try harness.memberAndSink("a")
        defer { member.source.close() }
        defer { sink.close() }
        let limitedPartition = TopicPartition(topic: harness.sizeLimited, partition: 0)
        var transaction = ContractTransaction(
            messages: [
                (harness.outputs[0], ContractRecord("small")),
                (limitedPartition, ContractRecord(key: [1], value: incompressible(3_000))),
            ], offsets: [(harness.first, 3)], tracked: [0])
        guard case .refused(let large) = try transaction.commit(to: sink, as: try harness.membership(member)) else {
            throw ContractViolation("the oversized message was not rejected")
        }
        try require(large.contains(1), "expected message 1 to be rejected, got \(large)")
        try require(try harness.read(harness.outputs[0]).isEmpty, "the small message is visible")
        try require(try member.source.committedOffsets([harness.first]).isEmpty, "the offsets were committed")
        transaction.messages[1].record.value = [120]
        guard case .committed = try transaction.commit(to: sink, as: try harness.membership(member)) else {
            throw ContractViolation("the retry was not committed")
        }
        try require(try harness.read(limitedPartition).map(\.value) == [[120]], "expected only the shortened message")
        try require(try harness.read(harness.outputs[0]).map(\.text) == ["small"], "expected the small message once")
    },
    Clause("an oversized message is reported even if many messages follow it, and none becomes visible") {
        harness in
        let (member, sink) = try harness.memberAndSink("a")
        defer { member.source.close() }
        defer { sink.close() }
        let limitedPartition = TopicPartition(topic: harness.sizeLimited, partition: 0)
        // Send more than the client can buffer, so that the broker rejects the first message long before the last is
        // produced.
        let filler = ContractRecord(key: nil, value: incompressible(1_000))
        var transaction = ContractTransaction(
            messages: [(limitedPartition, ContractRecord(key: [1], value: incompressible(3_000)))]
                + (0..<40_000).map { _ in (harness.outputs[0], filler) }, offsets: [(harness.first, 3)])
        guard case .refused(let large) = try transaction.commit(to: sink, as: try harness.membership(member)) else {
            throw ContractViolation("the oversized message was not rejected")
        }
        try require(large == [0], "expected only message 0 to be rejected, got \(large)")
        transaction.messages.removeLast(39_999)
        transaction.messages[0].record.value = [120]
        guard case .committed = try transaction.commit(to: sink, as: try harness.membership(member)) else {
            throw ContractViolation("the retry was not committed")
        }
        try require(try harness.read(limitedPartition).map(\.value) == [[120]], "expected only the shortened message")
        try require(
            try harness.read(harness.outputs[0]).map(\.value) == [filler.value],
            "expected only the message from the retry")
    },
]
