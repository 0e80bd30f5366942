// Takes back the imports since a backup, and keeps a later restore from bringing them back (decision 0097).
import Codec
import Intake
import Model
import Threads
import Worker

extension Restore {
    /// Finds the imported records of the gap, and adds the record that makes the intake pass over them.
    func undoImports() throws -> UndoneImport {
        guard var start = sameOffsets(topics.requests)?.first else {
            throw TextFailure(
                text: "an import can be taken back only with 'identity' or 'erasure', and not after a recount or a move"
            )
        }
        if !options.acceptsLoss, let input = try removedInputWithLiveRecords() {
            throw TextFailure(
                text:
                    "the input '\(input)' has had records since the import, but is no longer configured, so taking the "
                    + "import back would lose them: put that input back, reload, and try again")
        }
        try require(
            options.acceptsLoss || !plan.mayLackInputs && plan.unreadable.isEmpty,
            "records since the import have been deleted, so taking it back would lose more than the import")
        // An earlier import stays, even if the intake had not read it at the backup.
        try forEachSaved(.requests) { record, _ in start = max(start, record.offset + 1) }
        let now = max(backup.time, cluster.clock.now())
        var end = start
        var times: ClosedRange<Int64>?
        try cluster.scan(topics.requests, from: [start]) { record, _ in
            guard record.has(header: SourceRecord.importHeader) else { return }
            let time = record.timestamp ?? 0
            let known = times ?? time...time
            times = min(time, known.lowerBound)...max(time, known.upperBound)
            end = record.offset + 1
        }
        let found = UndoneImport(period: backup.time...now, offsets: start..<end, timestamps: times ?? now...now)
        if let begun = published.undoneImports.first(where: { $0.record.key == found.record.key }) { return begun }
        try require(
            cluster.hasAppliedImports(topics), "rfmd has not read the whole import yet: let it run, and try again")
        lasting.add(found.record)
        return found
    }

    /// Returns an input that the intake has read since the backup, and that nothing would read again. The backup need
    /// not know it, because it may have been added and removed in between.
    private func removedInputWithLiveRecords() throws -> String? {
        var read = try cluster.intakePositions(topics)
        // The restore deals with the relay topic itself.
        read[topics.relay] = nil
        for (source, offsets) in read.sorted(by: { $0.key < $1.key }) where !options.sources.contains(source) {
            let start = try backup.sources[source]?.map(\.offset) ?? cluster.offsets(in: source, at: backup.time)
            if zip(offsets, start).contains(where: >) { return source }
        }
        return nil
    }

    /// Refuses a state from between an import and its undo. The shards may come from snapshots, which have their own times.
    func checkUndoneImports() throws {
        if options.isRecount || options.acceptsLoss { return }
        let times = [backup.time] + backup.shards.map(\.record.time)
        for earlier in published.undoneImports where earlier != undone {
            try require(
                !times.contains(where: earlier.wasInForce),
                "this state holds an import that was taken back at \(CivilTime.text(earlier.period.upperBound)): "
                    + "choose an older or a newer backup, or use --accept-loss to get the import back")
        }
    }
}

extension RestoreCluster {
    /// Returns how far the intake has read the partitions of each source.
    fileprivate func intakePositions(_ names: OutputTopics) throws -> [String: [Int64]] {
        var positions: [String: [Int64]] = [:]
        try scan(names.intake) { record, _ in
            if case .positions(let source, let offsets)? = record.intakeState { positions[source] = offsets }
        }
        return positions
    }

    /// An import's opt-outs stay only if they have reached the contact ledger. After an interrupted undo, which has
    /// checked that, the topics that show it may be empty.
    package func hasAppliedImports(_ names: OutputTopics) throws -> Bool {
        func holds(_ header: String, _ topic: String, _ index: Int32, from offset: Int64) throws -> Bool {
            let partition = TopicPartition(topic: topic, partition: index)
            return try first(in: partition, from: offset, where: { $0.has(header: header) }) != nil
        }
        let position = try intakePositions(names)[names.requests]?.first
        if let position, try holds(SourceRecord.importHeader, names.requests, 0, from: position) { return false }
        var next: [Int32: Int64] = [:]
        try scan(names.journal) { record, shard in
            let batch = record.value?.withUnsafeBytes { JournalRecord($0) }
            next[shard] = batch?.offsets[names.events]
        }
        return try !next.sorted { $0.key < $1.key }.contains { shard, offset in
            try holds("rfm-backfill", names.events, shard, from: offset)
        }
    }
}

extension PublishedState {
    func isUndone(_ record: CopiedRecord) -> Bool {
        isUndone(offset: record.offset, timestamp: record.timestamp, headers: record.headers)
    }
}
