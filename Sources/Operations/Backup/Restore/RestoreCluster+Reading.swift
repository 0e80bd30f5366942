// Reads a cluster for a restore, and finds a backup's positions in its topics.
import Codec
import Intake
import Model
import Threads
import Worker

typealias Positions = [BackupManifest.Position]

extension BackupManifest.Position {
    /// The offset after the last record that was read. Transaction markers may lie between it and `offset`.
    var afterPrevious: Int64 { previous.map { $0.offset + 1 } ?? offset }
}

extension CopiedRecord {
    var digest: Digest { RecordFingerprint(self).digest }
    func has(header name: String) -> Bool { headers.contains { $0.name == name } }

    /// The time at which the record was first written. rfmd's topics give each copy a new timestamp.
    var writtenAt: Int64? {
        headers.last { $0.name == SourceRecord.copyHeader }?.value.flatMap {
            Int64(String(decoding: $0, as: UTF8.self))
        }
            ?? timestamp
    }

    /// Returns a copy that keeps `writtenAt` in any topic.
    package func dated() -> CopiedRecord {
        guard let timestamp, !has(header: SourceRecord.copyHeader) else { return self }
        var copy = self
        copy.headers.append(RecordHeader(name: SourceRecord.copyHeader, value: Array("\(timestamp)".utf8)))
        return copy
    }
}

extension RestoreCluster {
    /// Repeats a request for a while, because a new partition may not have a leader yet.
    package func patiently<Result>(_ request: @autoclosure () throws -> Result) throws -> Result {
        let deadline = clock.elapsed() + 30_000
        while clock.elapsed() < deadline {
            do { return try request() } catch TransportFailure.retriable, TransportFailure.missing { clock.sleep(100) }
        }
        return try request()
    }

    package func partitions(of topic: String) throws -> [TopicPartition] {
        try patiently(topics()).partitions(of: topic)
    }

    package func range(of partition: TopicPartition) throws -> (first: Int64, end: Int64) {
        try patiently(reader.range(of: partition))
    }

    package func logStart(of partition: TopicPartition) throws -> Int64 { try range(of: partition).first }

    /// Returns the first record in `from..<end` that satisfies `matches`.
    func first(
        in partition: TopicPartition, from: Int64 = 0, end: Int64 = .max,
        where matches: (CopiedRecord) throws -> Bool = { _ in true }
    ) throws -> CopiedRecord? {
        var outcome: Result<CopiedRecord, any Error>?
        func check(_ raw: RawRecord) throws(TransportFailure) {
            let record = CopiedRecord(raw, headers: headers(of: raw))
            do { if try matches(record) { outcome = .success(record) } } catch { outcome = .failure(error) }
            if outcome != nil { throw .abort("the search has ended") }
        }
        let end = min(end, try range(of: partition).end)
        do { try reader.read(partition, from: from, end: end, progress: {}, body: check) } catch {
            if outcome == nil { throw error }
        }
        return try outcome?.get()
    }

    /// Reads a topic, if it exists. A partition without an offset is read from its start.
    func scan(_ topic: String, from offsets: [Int64] = [], _ body: (CopiedRecord, Int32) throws -> Void) throws {
        for partition in try partitions(of: topic) {
            _ = try first(in: partition, from: offsets.dropFirst(Int(partition.partition)).first ?? 0) {
                try body($0, partition.partition)
                return false
            }
        }
    }

    /// Returns each partition's first offset at or after `time`. `.min` gives its start, and `.max` its end.
    func offsets(in topic: String, at time: Int64) throws -> [Int64] {
        try partitions(of: topic).map {
            let (first, end) = try range(of: $0)
            return time <= 0 ? first : time == .max ? end : try patiently(offset(in: $0, at: time)) ?? end
        }
    }

    /// Returns the backup's offsets in every partition, unless the topic is no longer the one that the backup saw.
    func offsets(in topic: String, of backup: BackupManifest) throws -> [Int64]? {
        let partitions = try partitions(of: topic)
        guard id == backup.clusterID, let positions = backup.sources[topic] ?? backup.outputs[topic],
            partitions.count >= positions.count
        else { return nil }
        let mayBeCompacted =
            backup.outputs[topic] == nil || ["versions", "erased"].contains { backup.topics[$0] == topic }
        for (partition, position) in zip(partitions, positions) {
            let (range, known) = (try range(of: partition), position.previous)
            if range.end < position.offset { return nil }
            // Without a fingerprint, there is nothing to compare. In `rfm.events`, which a backup can always read, a
            // missing fingerprint means that no record preceded the position, and that is checked.
            if known == nil && topic != backup.topics["events"] { continue }
            let found = try first(in: partition, from: known?.offset ?? 0, end: position.offset)
            // A record that compaction or retention has removed is no sign of another topic.
            if found == nil && (mayBeCompacted || known?.offset ?? 0 < range.first) { continue }
            if found.map(RecordFingerprint.init) != known { return nil }
        }
        return positions.map(\.offset) + partitions.dropFirst(positions.count).map { _ in 0 }
    }

    /// Returns true if any partition still has the last record that the backup had read in it.
    func hasAnyLastRecord(in topic: String, of positions: Positions) throws -> Bool {
        try zip(partitions(of: topic), positions).contains { partition, position in
            try patiently(
                reader.identity(of: partition, readUpTo: position.offset, last: position.previous, progress: {}))
                == .same
        }
    }

    /// Returns the offsets after the last records that were read, if the topic is a mirror that has all of them.
    func offsets(inMirror topic: String, of positions: Positions) throws -> [Int64]? {
        let partitions = try partitions(of: topic)
        guard partitions.count >= positions.count, positions.contains(where: { $0.previous != nil }) else { return nil }
        let offsets: [Int64] = try zip(partitions, positions).compactMap { partition, position in
            guard let known = position.previous else {
                return position.offset == 0 ? try range(of: partition).first : nil
            }
            guard let time = known.timestamp, let from = try patiently(offset(in: partition, at: time)) else {
                return nil
            }
            return try first(in: partition, from: from) { $0.timestamp == time && $0.digest == known.digest }
                .map { $0.offset + 1 }
        }
        if offsets.count == partitions.count { return offsets }
        // The mirror has more partitions. They can be read from their start if they were merely added, but not if the
        // old records were spread over them. Only unchanged offsets prove the former.
        guard offsets == positions.map(\.afterPrevious) else { return nil }
        return offsets + partitions.dropFirst(offsets.count).map { _ in 0 }
    }

    /// Returns the partitions that have deleted records at or after these offsets.
    func expired(in topic: String, from offsets: [Int64]) throws -> [TopicPartition] {
        try zip(partitions(of: topic), offsets).filter { try range(of: $0).first > $1 }.map(\.0)
    }

    /// Returns the offsets at `time`, and the partitions that may have deleted later records: those that have deleted
    /// some, and keep none from before it. It looks for a record, because compaction and transactions leave offsets
    /// without one.
    func gap(in topic: String, since time: Int64) throws -> (starts: [Int64], expired: [TopicPartition]) {
        let all = try partitions(of: topic)
        let starts = try offsets(in: topic, at: time)
        let expired = try zip(all, starts).filter { try range(of: $0).first > 0 && first(in: $0, end: $1) == nil }
        return (starts, expired.map(\.0))
    }

    /// Waits until everything that was committed can be read. The brokers abort a killed daemon's transactions once
    /// they time out.
    func awaitTransactions(in topics: [String]) throws {
        let (all, deadline) = (try topics.flatMap(partitions), clock.elapsed() + 120_000)
        while !all.isEmpty, let open = try patiently(reader.openTransactions(in: all)).first {
            if clock.elapsed() > deadline {
                throw TextFailure(
                    text:
                        "a transaction in \(open) does not end: stop its writer, or abort it with kafka-transactions.sh"
                )
            }
            clock.sleep(50)
        }
    }
}
