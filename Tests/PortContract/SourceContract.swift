// The contracts of `RecordSource` and `LogReader` (Sources/Runtime/Worker/Ports/Ports.swift). Each clause tests one
// guarantee that every implementation must provide.
import Worker

/// A copy of a consumed record. The copy owns its bytes.
struct ReadRecord: Equatable {
    var offset: Int64
    var key: [UInt8]?
    var value: [UInt8]?
    var timestamp: Int64?
    var headers: [RecordHeader] = []

    init(_ record: RawRecord, headers: [RecordHeader] = []) {
        offset = record.offset
        key = record.key.map { [UInt8]($0) }
        value = record.value.map { [UInt8]($0) }
        timestamp = record.timestamp
        self.headers = headers
    }

    var text: String { String(decoding: value ?? [], as: UTF8.self) }
}

/// A consumer group member that keeps track of the group events and records from its source.
final class Member {
    let source: any RecordSource
    private let harness: any BrokerHarness
    /// Whether to accept each assignment immediately. A rebalance does not complete until the member accepts its
    /// assignment.
    private let acceptsAssignments: Bool
    private(set) var membership: (any Membership)?
    private(set) var assigned: [TopicPartition] = []
    private(set) var failure: TransportFailure?
    private(set) var revocations = 0
    private(set) var records: [TopicPartition: [ReadRecord]] = [:]
    private(set) var endOffsets: [TopicPartition: Int64] = [:]

    init(_ harness: any BrokerHarness, _ instance: String, acceptsAssignments: Bool = false) throws {
        self.harness = harness
        self.acceptsAssignments = acceptsAssignments
        source = try harness.source(instance)
    }

    /// Polls the group once, and unassigns any revoked partitions.
    func poll(timeout: Int32 = 50) throws {
        switch source.poll(timeout: timeout) {
        case .assigned(let partitions, let membership):
            (assigned, self.membership) = (partitions, membership)
            if acceptsAssignments { try source.assign(Dictionary(uniqueKeysWithValues: partitions.map { ($0, 0) })) }
        case .revoked:
            revocations += 1
            (assigned, membership) = ([], nil)
            source.unassign()
        case .failed(let failure): self.failure = failure
        case .connection, nil: break
        }
    }

    func awaitAssignment(of count: Int) throws {
        try harness.waitFor("an assignment of \(count) partitions") {
            try poll()
            if let failure { throw failure }
            return membership != nil && assigned.count == count
        }
    }

    func take(_ partition: TopicPartition) throws {
        var raw: [RawRecord] = []
        let end = try source.take(partition, limit: 100, into: &raw)
        records[partition, default: []] += raw.map { ReadRecord($0, headers: source.headers(of: $0)) }
        source.release(raw[...])
        if let end { endOffsets[partition] = end }
    }

    /// Reads until the source reports `end` as the partition's end offset.
    func read(_ partition: TopicPartition, to end: Int64) throws -> [ReadRecord] {
        try harness.waitFor("the end of \(partition) at \(end) (last reported: \(endOffsets[partition] ?? -1))") {
            try poll(timeout: 0)
            source.wait(timeout: 50)
            try take(partition)
            return endOffsets[partition] == end
        }
        return records[partition] ?? []
    }
}

extension BrokerHarness {
    func range(of partition: TopicPartition) throws -> (first: Int64, end: Int64) {
        let reader = try reader()
        defer { reader.close() }
        return try reader.range(of: partition)
    }

    /// Returns all committed records that a reader sees from `offset` onwards.
    func read(_ partition: TopicPartition, from offset: Int64 = 0, progress: () throws -> Void = {}) throws
        -> [ReadRecord]
    {
        let reader = try reader()
        defer { reader.close() }
        var found: [ReadRecord] = []
        var problem: (any Error)?
        let end = try reader.range(of: partition).end
        try reader.read(
            partition, from: offset, end: end,
            progress: { () throws(TransportFailure) in
                do { try progress() } catch { problem = error }
            },
            body: { (record: RawRecord) throws(TransportFailure) in found.append(ReadRecord(record)) })
        if let problem { throw problem }
        return found
    }
}

let sourceContract: [Clause<any BrokerHarness>] = [
    Clause("a partition is reported as open while it has an open transaction", needs: .openTransactions) { harness in
        let reader = try harness.reader()
        defer { reader.close() }
        let partitions = [harness.first, harness.second]
        try harness.send([ContractRecord("a")], to: harness.first)
        try harness.send([ContractRecord("a")], to: harness.second)
        try require(try reader.openTransactions(in: partitions).isEmpty, "expected no open transactions")
        for outcome in [ContractOutcome.committed, .aborted] {
            let end = try harness.sendInOpenTransaction([ContractRecord("b")], to: harness.second)
            let open = try reader.openTransactions(in: partitions)
            try require(open == [harness.second], "expected only the second partition to be open, got \(open)")
            try end(outcome)
            try harness.waitFor("the end of the transaction") { try reader.openTransactions(in: partitions).isEmpty }
        }
    },
    Clause("records arrive in offset order, with their key, value, timestamp and headers") { harness in
        let header = RecordHeader(name: "h", value: [1, 2])
        let sent = [
            ContractRecord(key: [1], value: [2], timestamp: 1_700_000_000_000, headers: [header]),
            ContractRecord(key: nil, value: [3]), ContractRecord(key: [4], value: nil),
            ContractRecord(
                key: [], value: [],
                headers: [RecordHeader(name: "n", value: nil), RecordHeader(name: "e", value: []), header]),
        ]
        try harness.send(sent, to: harness.first)
        let member = try Member(harness, "a")
        defer { member.source.close() }
        try member.awaitAssignment(of: 2)
        try member.source.assign([harness.first: 0, harness.second: 0])
        let read = try member.read(harness.first, to: 4)
        try require(read.map(\.offset) == [0, 1, 2, 3], "expected offsets 0 to 3, got \(read.map(\.offset))")
        for (record, sent) in zip(read, sent) {
            try require(
                record.key == sent.key && record.value == sent.value && record.headers == sent.headers,
                "sent \(sent), read \(record)")
            try require(sent.timestamp == nil || record.timestamp == sent.timestamp, "wrong timestamp in \(record)")
        }
        try require(try member.read(harness.second, to: 0).isEmpty, "an empty partition returned a record")
    },
    Clause("reading starts at the assigned offset") { harness in
        try harness.send((0..<5).map { ContractRecord("\($0)") }, to: harness.first)
        let member = try Member(harness, "a")
        defer { member.source.close() }
        try member.awaitAssignment(of: 2)
        try member.source.assign([harness.first: 3, harness.second: 0])
        try require(try member.read(harness.first, to: 5).map(\.offset) == [3, 4], "expected offsets 3 and 4")
    },
    Clause("aborted records are invisible, and the end offset counts control records") { harness in
        try harness.send([ContractRecord("plain")], to: harness.first)
        try harness.sendInOpenTransaction([ContractRecord("no")], to: harness.first)(.aborted)
        try harness.sendInOpenTransaction([ContractRecord("yes")], to: harness.first)(.committed)
        let member = try Member(harness, "a")
        defer { member.source.close() }
        try member.awaitAssignment(of: 2)
        try member.source.assign([harness.first: 0, harness.second: 0])
        let end = try harness.range(of: harness.first).end
        let expected = 2 + harness.abortedOffsets + harness.marker
        try require(end == expected, "expected end offset \(expected), got \(end)")
        let read = try member.read(harness.first, to: end)
        try require(read.map(\.text) == ["plain", "yes"], "expected the committed records, got \(read.map(\.text))")
    },
    Clause("an open transaction holds back the end offset, but not the high watermark", needs: .openTransactions) {
        harness in
        try harness.send([ContractRecord("a")], to: harness.first)
        let end = try harness.sendInOpenTransaction([ContractRecord("b")], to: harness.first)
        try harness.send([ContractRecord("c")], to: harness.first)
        try require(try harness.range(of: harness.first) == (0, 3), "the high watermark is not 3")
        let member = try Member(harness, "a")
        defer { member.source.close() }
        try member.awaitAssignment(of: 2)
        try member.source.assign([harness.first: 0, harness.second: 0])
        try require(try member.read(harness.first, to: 1).map(\.text) == ["a"], "read past the last stable offset")
        try harness.waitFor("an end offset of 1") {
            try member.poll()
            return member.source.endOffset(of: harness.first)?.offset == 1
        }
        try end(.committed)
        try require(try member.read(harness.first, to: 4).map(\.text) == ["a", "b", "c"], "expected a, b and c")
        try harness.waitFor("an end offset of 4") {
            try member.poll()
            return member.source.endOffset(of: harness.first)?.offset == 4
        }
    },
    Clause("the end offset is requested twice a second, and carries the time of its request") { harness in
        let member = try Member(harness, "a")
        defer { member.source.close() }
        try member.awaitAssignment(of: 2)
        let before = harness.clock
        try member.source.assign([harness.first: 0, harness.second: 0])
        try require(
            member.source.endOffset(of: harness.first) == nil, "an end offset from an earlier assignment is visible")
        try harness.waitFor("an end offset") {
            try member.poll()
            return member.source.endOffset(of: harness.first) != nil
        }
        try harness.send([ContractRecord("a")], to: harness.first)
        let acknowledged = harness.clock
        for _ in 0..<5 {
            guard let last = member.source.endOffset(of: harness.first) else {
                throw ContractViolation("the end offset has disappeared")
            }
            try require(
                last.requestedAt >= before && last.requestedAt <= harness.clock, "requested at \(last.requestedAt)")
            try harness.waitFor("a newer end offset") {
                try member.poll()
                return (member.source.endOffset(of: harness.first)?.requestedAt ?? 0) > last.requestedAt
            }
            guard let next = member.source.endOffset(of: harness.first) else {
                throw ContractViolation("the end offset has disappeared")
            }
            // Requests are sent twice a second, but allow for a busy machine.
            try require(
                next.requestedAt - last.requestedAt < 3_000,
                "\(next.requestedAt - last.requestedAt) ms between two requests")
            try require(
                next.requestedAt <= acknowledged || next.offset == 1,
                "an end offset requested after the acknowledgement does not include the record: \(next)")
        }
    },
    Clause("deleted records cause a failure, and are not skipped") { harness in
        try harness.send((0..<5).map { ContractRecord("\($0)") }, to: harness.first)
        try harness.deleteRecords(before: 3, of: harness.first)
        let member = try Member(harness, "a")
        defer { member.source.close() }
        try member.awaitAssignment(of: 2)
        try member.source.assign([harness.first: 1, harness.second: 0])
        try mustFail("reading deleted records", { if case .fatal = $0 { true } else { false } }) {
            _ = try member.read(harness.first, to: 5)
        }
    },
    Clause("wake interrupts a wait, even one that begins later") { harness in
        let member = try Member(harness, "a")
        defer { member.source.close() }
        try member.awaitAssignment(of: 2)
        try member.source.assign([harness.first: 0, harness.second: 0])
        // Wait until the source is idle, so that only `wake` can end the next wait early.
        try harness.waitFor("the source to be idle") {
            try member.poll(timeout: 0)
            let before = harness.clock
            member.source.wait(timeout: 500)
            return harness.clock - before >= 400
        }
        let before = harness.clock
        member.source.wake()
        member.source.wait(timeout: 20_000)
        try require(harness.clock - before < 10_000, "wake did not interrupt a wait of \(harness.clock - before) ms")
    },
    Clause("members share the partitions, and each is notified of revocations", needs: .severalMembers) { harness in
        let one = try Member(harness, "a", acceptsAssignments: true)
        defer { one.source.close() }
        try one.awaitAssignment(of: 2)
        let other = try Member(harness, "b", acceptsAssignments: true)
        defer { other.source.close() }
        try harness.waitFor("each member to get a partition") {
            try one.poll()
            try other.poll()
            return one.assigned.count == 1 && other.assigned.count == 1
        }
        try require(one.revocations == 1, "expected one revocation, got \(one.revocations)")
        try require(
            Set(one.assigned + other.assigned) == [harness.first, harness.second],
            "both members have the same partition")
    },
    Clause("an instance is fenced when another one replaces it", needs: .severalMembers) { harness in
        let old = try Member(harness, "a", acceptsAssignments: true)
        defer { old.source.close() }
        try old.awaitAssignment(of: 2)
        let new = try Member(harness, "a", acceptsAssignments: true)
        defer { new.source.close() }
        try harness.waitFor("the old instance to be fenced, and the new one to get its partitions") {
            try old.poll()
            try new.poll()
            if case .fenced? = old.failure { return new.assigned.count == 2 }
            return false
        }
        try require(new.failure == nil, "the new instance failed: \(String(describing: new.failure))")
    },
]

let readerContract: [Clause<any BrokerHarness>] = [
    Clause("a reader sees committed records only, up to the given end offset") { harness in
        try harness.send([ContractRecord("a")], to: harness.first)
        try harness.sendInOpenTransaction([ContractRecord("no")], to: harness.first)(.aborted)
        try harness.sendInOpenTransaction([ContractRecord("b")], to: harness.first)(.committed)
        try require(try harness.read(harness.first).map(\.text) == ["a", "b"], "expected a and b")
        try require(try harness.read(harness.first, from: 1).map(\.text) == ["b"], "expected only b")
        try require(try harness.read(harness.second).isEmpty, "an empty partition holds a record")
    },
    Clause("a reader waits for open transactions below its end offset", needs: .openTransactions) { harness in
        let end = try harness.sendInOpenTransaction([ContractRecord("late")], to: harness.first)
        var isOpen = true
        let read = try harness.read(harness.first) {
            if isOpen { try end(.committed) }
            isOpen = false
        }
        try require(read.map(\.text) == ["late"], "expected the late record, got \(read.map(\.text))")
    },
    Clause("a reader starts at the log start offset") { harness in
        try harness.send((0..<4).map { ContractRecord("\($0)") }, to: harness.first)
        try harness.deleteRecords(before: 2, of: harness.first)
        try require(
            try harness.range(of: harness.first) == (2, 4),
            "expected the range (2, 4), got \(try harness.range(of: harness.first))")
        try require(try harness.read(harness.first).map(\.offset) == [2, 3], "expected offsets 2 and 3")
    },
    Clause("offsets continue after all records were deleted") { harness in
        try harness.send((0..<4).map { ContractRecord("\($0)") }, to: harness.first)
        try harness.deleteRecords(before: 4, of: harness.first)
        // An end offset of 0 would mean that the partition was never written.
        try require(try harness.range(of: harness.first) == (4, 4), "the range is not (4, 4)")
        try require(try harness.read(harness.first).isEmpty, "a deleted record is visible")
        try harness.send([ContractRecord("next")], to: harness.first)
        try require(try harness.read(harness.first).map(\.offset) == [4], "the next record is not at offset 4")
    },
]
