// Decides what goes into a shard's next slice, based on the buffered records and the end offsets of its inputs.
import Codec
import Engine
import Model

extension Shard {
    /// Returns the next slice, or nil if no record can be applied and no timer is due. `endOffsets` has the latest
    /// sample for each input.
    func cut(reading: Int64, answers: [EndAnswer?]) -> Slice? {
        let ended = zip(inputs, answers).map { $0.endedAt($1, reading: reading) }
        let taken = available(reading: reading, ended: ended)
        let ranges = zip(inputs, taken).map { $0.position..<$0.end(taking: $1, most: bounds.recordsPerSlice) }
        var endedAt: Int64?
        let isAtEnd = inputs.indices.allSatisfy { inputs[$0].waiting == taken[$0] && ended[$0] != nil }
        // In event-time mode, only records advance the clock.
        if isAtEnd && applier.version.clockMode == .wall { endedAt = ended.compactMap { $0 }.min() }
        let slice = Slice(version: versionDigest, reading: reading, endedAt: endedAt, ranges: ranges)
        if taken.contains(where: { $0 > 0 }) { return slice }
        guard let clock = engine.clock else { return nil }
        return engine.hasDue(at: max(clock, endedAt ?? clock)) ? slice : nil
    }

    /// Returns true if the shard has only seen backfill, so that its clock is still before `emitFrom` although the wall
    /// clock has passed it. A rules version installed now would emit no events, so the clock must first advance to the
    /// end of the backfill period.
    func isInHistory(reading: Int64) -> Bool {
        guard applier.version.clockMode == .wall, let clock = engine.clock else { return false }
        return clock < engine.emitFrom && engine.emitFrom <= reading && inputs.allSatisfy { $0.waiting == 0 }
    }

    /// Returns an empty slice that advances the clock to the end of the backfill period or beyond. Returns nil until
    /// all inputs are known to be completely read up to that time.
    func leaveHistory(reading: Int64, answers: [EndAnswer?]) -> Slice? {
        let ended = zip(inputs, answers).compactMap { $0.endedAt($1, reading: reading) }
        guard ended.count == inputs.count, let endedAt = ended.min(), endedAt >= engine.emitFrom else { return nil }
        var slice = emptySlice(reading: reading)
        slice.endedAt = endedAt
        return slice
    }

    /// True if transaction markers were fetched after an input's last record, and its next offset is still before them.
    var hasPassedMarkers: Bool { inputs.contains { $0.waiting == 0 && $0.readUpTo > $0.position } }

    /// Returns a slice without records, which only moves the offsets past trailing transaction markers.
    func emptySlice(reading: Int64) -> Slice {
        Slice(
            version: versionDigest, reading: reading, endedAt: nil,
            ranges: inputs.map { $0.position..<$0.end(taking: 0, most: bounds.recordsPerSlice) })
    }

    /// Returns true if a buffered record is so far ahead of `wallTime` that it would be rejected.
    func isAhead(of reading: Int64) -> Bool {
        guard applier.version.clockMode == .wall else { return false }
        let latest = reading + RecordApplier.clockTolerance
        return inputs.contains { input in input.records[input.head...].contains { ($0.timestamp ?? .min) > latest } }
    }

    /// Returns how many records of each input can be applied now. To merge the inputs by timestamp, a record has to
    /// wait until every other input either has a buffered record or is known to be at its end.
    private func available(reading: Int64, ended: [Int64?]) -> [Int] {
        let isDue = engine.clock.map { engine.hasDue(at: $0) } ?? false
        let most = isDue ? min(bounds.recordsPerSlice, Limits.recordsPerSliceWhileDue) : bounds.recordsPerSlice
        if inputs.count == 1 { return [inputs[0].count(most: most, bytes: bounds.recordBytesPerSlice)] }
        var at = inputs.map(\.head)
        let ends = inputs.map(\.records.count)
        var (left, bytesLeft) = (most, bounds.recordBytesPerSlice)
        while left > 0, bytesLeft > 0, inputs.indices.allSatisfy({ at[$0] < ends[$0] || ended[$0] != nil }),
            let next = next(at, ends, reading)
        {
            bytesLeft -= inputs[next].records[at[next]].bytes
            at[next] += 1
            left -= 1
        }
        return inputs.indices.map { at[$0] - inputs[$0].head }
    }

    /// Returns the input whose next record has the earliest Kafka timestamp, or nil if no input has a record left. Ties
    /// are broken by topic name.
    func next(_ at: [Int], _ ends: [Int], _ reading: Int64) -> Int? {
        var first: Int?
        var earliest = Int64.max
        for index in inputs.indices where at[index] < ends[index] {
            let timestamp = inputs[index].records[at[index]].timestamp ?? reading
            if first == nil || timestamp < earliest { (first, earliest) = (index, timestamp) }
        }
        return first
    }
}
