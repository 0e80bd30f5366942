// An embedded log in a temporary folder. A test chooses the time of each append and sweep, so that none has to wait.
import Foundation
import SQLite
import TestSupport
import Threads
import Worker

@testable import LocalLog

let (minute, hour, day): (Int64, Int64, Int64) = (60_000, 3_600_000, 86_400_000)

/// A record as a test sees it. Without a value, it is a tombstone.
struct Entry: Equatable {
    var offset: Int64
    var key: String?
    var value: String?

    init(_ offset: Int64, _ key: String?, _ value: String?) {
        (self.offset, self.key, self.value) = (offset, key, value)
    }

    init(_ record: RawRecord) {
        let texts = [record.key, record.value].map { $0.map { String(decoding: $0, as: UTF8.self) } }
        self.init(record.offset, texts[0], texts[1])
    }
}

final class TestLog {
    typealias Batch = [(key: String?, value: String?)]

    let log: LocalLog
    /// The wall-clock time at which the log was created. All other times in a test count from here.
    let start: Int64
    private let folder: TemporaryFolder
    private let scrubInterval: Int64?
    private var opened: (file: LogFile, sweeper: Sweeper)?

    init(scrubInterval: Int64? = nil) throws {
        folder = try TemporaryFolder()
        log = LocalLog(folder: folder.url("data").path, group: "group", instance: "test")
        self.scrubInterval = scrubInterval
        try log.create()
        start = TrustedClock().now()
    }

    var file: LogFile { get throws { try open().file } }
    var sweeper: Sweeper { get throws { try open().sweeper } }

    private func open() throws -> (file: LogFile, sweeper: Sweeper) {
        if let opened { return opened }
        let new = (try log.open(), try Sweeper(log, scrubInterval: scrubInterval) { _ in })
        opened = new
        return new
    }

    /// Closes the file, as the end of a process does. The next use opens it again.
    func close() { opened = nil }

    // MARK: Writing

    /// Creates a topic, and returns its first partition.
    @discardableResult
    func create(_ topic: String, partitions: Int32 = 1, _ settings: [String: String] = [:]) throws -> TopicPartition {
        _ = try open()
        try log.admin().create(
            [TopicSpecification(name: topic, partitions: partitions, configuration: settings.map { ($0, $1) })])
        return TopicPartition(topic: topic, partition: 0)
    }

    func append(_ batch: Batch, to partition: TopicPartition, at time: Int64 = 0) throws {
        try append([(partition, batch)], at: time)
    }

    /// Appends the batches in this order. One transaction saves the time that a sync for each would take.
    func append(_ batches: [(TopicPartition, Batch)], at time: Int64 = 0) throws {
        try file.write { database in
            for (partition, batch) in batches {
                let pending = PendingRecords()
                for (key, value) in batch {
                    CopiedRecord(key: key.map { Array($0.utf8) }, value: value.map { Array($0.utf8) }).withBytes {
                        pending.add(to: pending.run(for: partition), key: $0, value: $1, headers: [], timestamp: nil)
                    }
                }
                _ = try pending.append(to: database, at: start + time)
            }
        }
    }

    func trim(_ partition: TopicPartition, before offset: Int64) throws {
        try log.admin().deleteRecords(before: [(partition, offset)])
    }

    func commit(_ offset: Int64, in partition: TopicPartition, group: String) throws {
        let sink = try log.transactionalProducer(name: "committer", messageBytes: 0)
        try sink.initialize { false }
        _ = try sink.commit(InputOffsets(offsets: [(partition, offset)], membership: LocalMembership(group: group)))
    }

    // MARK: Sweeping

    /// Sweeps, and throws if the sweeper reports a problem. It asks `isStopping` before each of its steps.
    func sweep(at time: Int64, isStopping: @escaping () -> Bool = { false }) throws {
        let problems = try sweeper.run(Sweep(file: file, now: start + time, isStopping: isStopping))
        if !problems.isEmpty { throw UnmetExpectation("the sweeper reported \(problems)") }
    }

    /// Stops a sweep after some steps, and closes the file. Returns false if the sweep ended earlier.
    @discardableResult
    func sweep(at time: Int64, stoppingAfter steps: Int) throws -> Bool {
        var asked = 0
        try sweep(at: time) {
            asked += 1
            return asked > steps
        }
        close()
        return asked > steps
    }

    // MARK: Reading

    func read(_ partition: TopicPartition) throws -> [Entry] {
        var entries: [Entry] = []
        let reader = try log.reader()
        try reader.read(
            partition, from: 0, end: reader.range(of: partition).end, progress: {}, body: { entries.append(Entry($0)) })
        return entries
    }

    func range(of partition: TopicPartition) throws -> Range<Int64> {
        let (first, end) = try log.reader().range(of: partition)
        return first..<end
    }

    func consumer(joining subscription: Subscription? = nil) throws -> any RecordSource {
        try log.consumer(
            name: "test", joining: subscription, prefetch: PrefetchLimits(partitions: 1), intake: nil,
            clock: TrustedClock())
    }

    /// Holds a read transaction on a connection of its own, as a command does that was suspended at that moment.
    func whileAnotherReaderIsSuspended(_ body: () throws -> Void) throws {
        let database = try Database(log.path)
        try database.execute("BEGIN; SELECT count(*) FROM batches")
        defer { database.close() }
        try body()
    }

    func rowCount(in table: String = "batches") throws -> Int64? {
        try file.read { try $0.number("SELECT count(*) FROM \(table)") }
    }

    /// Whether any row still holds this text, visible or not.
    func stores(_ text: String) throws -> Bool {
        try file.read { try $0.number("SELECT 1 FROM batches WHERE instr(bytes, ?)", .bytes(Array(text.utf8))) } != nil
    }
}

/// Returns records without keys, whose values are `record 0;`, `record 1;` and so on, each with `padding` more bytes.
func numbered(_ numbers: Range<Int>, padding: Int = 0) -> TestLog.Batch {
    numbers.map { (nil, "record \($0);" + String(repeating: ".", count: padding)) }
}
