// Tests what the log's consumers do that the contract leaves open, because Kafka does it in another way.
import TestSupport
import Testing
import Threads
import Worker

@Suite struct LogConsumerTests {
    private func assignment(of source: any RecordSource) -> [String]? {
        guard case .assigned(let partitions, _) = source.poll(timeout: 0) else { return nil }
        return partitions.map(\.description)
    }

    @Test func workersDivideThePartitionsByNumberOnceAllTopicsExist() throws {
        let log = try TestLog()
        try log.create("a", partitions: 3)
        let sources = try (0..<2).map { try log.consumer(joining: Subscription(["a", "b"], member: ($0, 2))) }
        #expect(sources.map(assignment) == [nil, nil])
        try log.create("b", partitions: 3)
        var assigned: [[String]?] = [nil, nil]
        try wait(for: "both assignments") {
            assigned = zip(assigned, sources).map { $0 ?? assignment(of: $1) }
            return !assigned.contains(nil)
        }
        #expect(assigned == [["a[0]", "a[2]", "b[0]", "b[2]"], ["a[1]", "b[1]"]])
        #expect(sources.map(assignment) == [nil, nil])
    }

    @Test func aRecordOfThisProcessIsVisibleAtOnceAndEndsTheWait() throws {
        let log = try TestLog()
        let (partition, source) = (try log.create("events"), try log.consumer())
        try source.assign([partition: 0])
        var records: [RawRecord] = []
        #expect(try source.take(partition, limit: 10, into: &records) == 0)
        try log.log.write([([1], [2])], to: partition.topic)
        let before = TrustedClock.monotonic()
        source.wait(timeout: 20_000)
        #expect(TrustedClock.monotonic() - before < 10_000)
        #expect(try source.take(partition, limit: 10, into: &records) == 1)
    }

    @Test func takenRecordsOutlastTheirDeletionAndTheAssignment() throws {
        let log = try TestLog()
        let (partition, source) = (try log.create("events"), try log.consumer())
        try log.append(numbered(0..<3), to: partition)
        try source.assign([partition: 0])
        var records: [RawRecord] = []
        _ = try source.take(partition, limit: 2, into: &records)
        source.unassign()
        try log.sweep(at: 100 * day)
        #expect(records.map(Entry.init) == [Entry(0, nil, "record 0;"), Entry(1, nil, "record 1;")])
        source.release(records[...])
    }

    @Test func aRecreatedTopicIsNotTakenForItsPredecessor() throws {
        let log = try TestLog()
        let (partition, source) = (try log.create("events"), try log.consumer())
        try log.append(numbered(0..<1), to: partition)
        try source.assign([partition: 0])
        var records: [RawRecord] = []
        _ = try source.take(partition, limit: 10, into: &records)
        try log.log.admin().delete([partition.topic])
        try log.create(partition.topic)
        try log.log.write([([1], [2]), ([1], [2])], to: partition.topic)
        #expect(throws: TransportFailure.fatal("events[0]: the records at offset 1 are gone")) {
            try source.take(partition, limit: 10, into: &records)
        }
    }

    @Test func aReaderThatADeletionOvertakesNoticesTheGap() throws {
        let log = try TestLog()
        let partition = try log.create("events")
        try log.append(numbered(0..<4, padding: 1 << 20), to: partition)
        var (offsets, gaps) = ([Int64](), 0)
        try log.log.reader().readSkippingDeleted(
            partition, from: 0, end: 4, progress: {}, onGap: { gaps += 1 },
            body: { record throws(TransportFailure) in
                offsets.append(record.offset)
                try log.log.admin().deleteRecords(before: [(partition, 3)])
            })
        #expect(offsets == [0, 3] && gaps == 1)
    }
}
