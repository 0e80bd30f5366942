// Chooses ("cuts") the next slice of a shard, the customer state of one partition. A slice is one step of processing: a
// range of offsets for each input, and possibly a time to advance the clock to. The choice depends on the buffered
// records and the inputs' end offsets.
import Codec
import Engine
import Intake
import Model

extension Shard {
    /// Returns the next slice, or nil if no record can be applied and no timer is due. A timer re-evaluates a customer
    /// because time has passed. `endOffsets` has the latest sample for each input. During a wait for the first fit,
    /// `history` has the number of records that each input may contribute.
    func cutSlice(
        wallTime: Int64, endOffsets: [EndOffsetSample?], history: (wait: FirstFitWait, counts: [Int])? = nil
    ) -> Slice? {
        let caughtUpTimes = zip(inputs, endOffsets).map { $0.caughtUpAt($1, wallTime: wallTime) }
        let available = history?.counts ?? inputs.map(\.bufferedCount)
        let taken = applicableCounts(of: available, wallTime: wallTime, caughtUpTimes: caughtUpTimes)
        let ranges = zip(inputs, taken).map { $0.nextOffset..<$0.end(taking: $1, maxRecords: bounds.recordsPerSlice) }
        var caughtUpAt: Int64?
        let isAtEnd = inputs.indices.allSatisfy { inputs[$0].bufferedCount == taken[$0] && caughtUpTimes[$0] != nil }
        // In event-time mode, only records advance the clock.
        if isAtEnd && applier.version.clockMode == .wall { caughtUpAt = caughtUpTimes.compactMap { $0 }.min() }
        var slice = Slice(
            version: versionDigest, wallTime: timeOfRecords(at: wallTime), caughtUpAt: caughtUpAt, ranges: ranges)
        if isAtEnd, let gapEnd = engine.gapEnd ?? engine.importCheckTime {
            slice.hasReadGap = caughtUpTimes.allSatisfy { $0 ?? .min >= gapEnd }
        }
        history?.wait.limit(&slice)
        if slice.hasReadGap || taken.contains(where: { $0 > 0 }) { return slice }
        guard let clock = engine.clock else { return nil }
        return engine.hasDue(at: max(clock, slice.caughtUpAt ?? clock)) ? slice : nil
    }

    /// Returns the time at which records are applied, which is not before the first start even if this machine's clock is
    /// behind. A live order would otherwise be announced while later timers and rules still count as backfill.
    private func timeOfRecords(at wallTime: Int64) -> Int64 {
        let start = min(genesis.emitFrom, genesis.createdAt)
        // Beyond the tolerance, it may as well be the clock of the first start that was wrong.
        return start > wallTime + RecordApplier.clockTolerance ? wallTime : max(wallTime, start)
    }

    /// True if an input's next offset has not moved past the transaction markers that were fetched after its last
    /// record.
    var hasTrailingMarkers: Bool { inputs.contains { $0.bufferedCount == 0 && $0.readUpTo > $0.nextOffset } }

    /// Returns a slice without records, which only moves the offsets past trailing transaction markers.
    func emptySlice(wallTime: Int64) -> Slice {
        Slice(
            version: versionDigest, wallTime: wallTime, caughtUpAt: nil,
            ranges: inputs.map { $0.nextOffset..<$0.end(taking: 0, maxRecords: bounds.recordsPerSlice) })
    }

    /// Returns true if a buffered record is so far ahead of `wallTime` that it would be rejected.
    func hasRecordTooFarAhead(of wallTime: Int64) -> Bool {
        guard applier.version.clockMode == .wall else { return false }
        let latest = wallTime + RecordApplier.clockTolerance
        return inputs.contains { input in input.records[input.head...].contains { ($0.timestamp ?? .min) > latest } }
    }

    /// Returns how many of each input's `available` records can be applied now. The inputs are merged by timestamp, so
    /// a record has to wait until every other input either has a buffered record or is known to be at its end.
    private func applicableCounts(of available: [Int], wallTime: Int64, caughtUpTimes: [Int64?]) -> [Int] {
        let hasDueTimers = engine.clock.map { engine.hasDue(at: $0) } ?? false
        let maxRecords = min(
            bounds.recordsPerSlice, hasDueTimers ? Limits.recordsPerSliceWhileDue : .max,
            1 + ShardBatch.maxRecalledBytes / ((ledger?.largestHistory ?? 0) + 8))
        if inputs.count == 1 {
            return [inputs[0].count(maxRecords: min(maxRecords, available[0]), maxBytes: bounds.recordBytesPerSlice)]
        }
        var nextIndex = inputs.map(\.head)
        let ends = zip(inputs, available).map { $0.head + $1 }
        var (recordsLeft, bytesLeft) = (maxRecords, bounds.recordBytesPerSlice)
        while recordsLeft > 0, bytesLeft > 0,
            inputs.indices.allSatisfy({ nextIndex[$0] < inputs[$0].records.count || caughtUpTimes[$0] != nil }),
            let nextInput = nextInput(nextIndex, ends, wallTime)
        {
            bytesLeft -= inputs[nextInput].records[nextIndex[nextInput]].bytes
            nextIndex[nextInput] += 1
            recordsLeft -= 1
        }
        return inputs.indices.map { nextIndex[$0] - inputs[$0].head }
    }

    /// Returns the input whose next record has the earliest Kafka timestamp, or nil if no input has a record left. Ties
    /// are broken by topic name.
    func nextInput(_ nextIndex: [Int], _ ends: [Int], _ wallTime: Int64) -> Int? {
        var first: Int?
        var earliest = Int64.max
        for index in inputs.indices where nextIndex[index] < ends[index] {
            let timestamp = inputs[index].records[nextIndex[index]].timestamp ?? wallTime
            if first == nil || timestamp < earliest { (first, earliest) = (index, timestamp) }
        }
        return first
    }
}
