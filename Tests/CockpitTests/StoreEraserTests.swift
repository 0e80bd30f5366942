// Tests the web dashboard's background eraser, which follows the topic of erased customer ids and removes those ids
// from the dashboard's database files.
import Cockpit
import Foundation
import History
import Model
import Reporting
import Synchronization
import TestSupport
import Testing
import Worker

@testable import Intake

/// An in-memory topic of erased ids.
final class ErasedTopicStub: LogReader, Sendable {
    private let state = Mutex((list: ErasedList(), records: [ErasedList.Record]()))
    let isReachable = Atomic(false)

    func erase(_ id: [UInt8]) {
        state.withLock { $0.records += $0.list.set(.init(cutoff: 900, erasedAt: 900, returnedAt: nil), for: id) }
    }

    func range(of partition: TopicPartition) throws(TransportFailure) -> (first: Int64, end: Int64) {
        guard isReachable.load(ordering: .relaxed) else { throw .retriable("no broker") }
        return (0, state.withLock { Int64($0.records.count) })
    }

    func read(
        _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
        body: (RawRecord) throws(TransportFailure) -> Void
    ) throws(TransportFailure) {
        for offset in from..<end {
            let (key, value) = state.withLock { $0.records[Int(offset)] }
            let bytes = UnsafeMutableRawBufferPointer.allocate(byteCount: key.count + value.count, alignment: 1)
            defer { bytes.deallocate() }
            bytes.copyBytes(from: key + value)
            try body(
                RawRecord(
                    offset: offset, timestamp: nil, key: UnsafeRawBufferPointer(rebasing: bytes[..<key.count]),
                    value: UnsafeRawBufferPointer(rebasing: bytes[key.count...]), message: nil))
        }
    }

    func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
    func close() {}
}

@Suite struct StoreEraserTests {
    @Test func erasuresDuringAndAfterAnOutageReachTheFiles() throws {
        let (folder, topic) = (try TemporaryFolder(), ErasedTopicStub())
        let store = try FollowUpStore(folder.url("ticks.db").path)
        let ids = ["first-marker", "second-marker", "bystander"].map { Array($0.utf8) }
        for id in ids {
            try store.add(FollowUpMark(reason: "overdue", episode: 1, by: nil, at: 100, note: "n"), of: id)
        }
        func idsInFiles() -> [[UInt8]] {
            let files = ["ticks.db", "ticks.db-wal"].compactMap {
                FileManager.default.contents(atPath: folder.url($0).path)
            }
            return ids.filter { id in files.contains { $0.range(of: Data(id)) != nil } }
        }
        let problems = Mutex<[String]>([])
        let cleanUps = Mutex(0)
        let eraser = StoreEraser(
            ErasedIDs(topic: "erased", zone: .utc) { topic }, followUps: store, campaigns: nil, period: 10,
            deleteCopies: {
                cleanUps.withLock { $0 += 1 }
                return []
            }, reportProblem: { problem in problems.withLock { $0.append(problem) } })
        func update(until what: String, _ condition: () -> Bool) throws {
            try wait(for: what) {
                eraser.updateInBackground()
                return condition()
            }
        }

        topic.erase(ids[0])
        try update(until: "the outage is reported") { problems.withLock { $0.first?.contains("no broker") == true } }
        #expect(idsInFiles() == ids)
        #expect(cleanUps.withLock { $0 } > 0, "copies that were set aside expire without a broker")
        topic.isReachable.store(true, ordering: .relaxed)
        try update(until: "the first id is gone") { idsInFiles() == [ids[1], ids[2]] }
        topic.erase(ids[1])
        try update(until: "the second id is gone") { idsInFiles() == [ids[2]] }
        #expect(Array(store.marks.keys) == [ids[2]])
    }
}
