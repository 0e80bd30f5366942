// How a shard fixes its next slice, from what is in hand and what is known of its inputs' ends.
import Codec
import Engine
import Model

extension Shard {
    /// Fixes the next slice from what is in hand, or nil if there is nothing to do. `answers` tell per input where it ends.
    func cut(reading: Int64, answers: [EndAnswer?]) -> Slice? {
        let ended = zip(inputs, answers).map { $0.endedAt($1, reading: reading) }
        let taken = available(reading: reading, ended: ended)
        let ranges = zip(inputs, taken).map { $0.position..<$0.end(taking: $1, most: bounds.recordsPerSlice) }
        var endedAt: Int64?
        let isAtEnd = inputs.indices.allSatisfy { inputs[$0].waiting == taken[$0] && ended[$0] != nil }
        // In event mode only records move the clock.
        if isAtEnd && applier.version.clockMode == .wall { endedAt = ended.compactMap { $0 }.min() }
        let slice = Slice(version: versionDigest, reading: reading, endedAt: endedAt, ranges: ranges)
        if taken.contains(where: { $0 > 0 }) { return slice }
        guard let clock = engine.clock else { return nil }
        return engine.hasDue(at: max(clock, endedAt ?? clock)) ? slice : nil
    }

    /// Whoever was known from history alone stands at its last record, and new rules would call nobody: time passes first, up to where history ends.
    func isInHistory(reading: Int64) -> Bool {
        guard applier.version.clockMode == .wall, let clock = engine.clock else { return false }
        return clock < engine.emitFrom && engine.emitFrom <= reading && inputs.allSatisfy { $0.waiting == 0 }
    }

    /// nil as long as it is not known that the inputs hold no more.
    func leaveHistory(reading: Int64, answers: [EndAnswer?]) -> Slice? {
        let ended = zip(inputs, answers).compactMap { $0.endedAt($1, reading: reading) }
        guard ended.count == inputs.count, let endedAt = ended.min(), endedAt >= engine.emitFrom else { return nil }
        var slice = emptySlice(reading: reading)
        slice.endedAt = endedAt
        return slice
    }

    /// Markers of transactions were read behind the last record, and the positions stand before them.
    var hasPassedMarkers: Bool { inputs.contains { $0.waiting == 0 && $0.readUpTo > $0.position } }

    /// A slice without a record, which only moves the positions behind what was read.
    func emptySlice(reading: Int64) -> Slice {
        Slice(
            version: versionDigest, reading: reading, endedAt: nil,
            ranges: inputs.map { $0.position..<$0.end(taking: 0, most: bounds.recordsPerSlice) })
    }

    /// A record is waiting that would be rejected because it lies so far ahead of the machine's clock.
    func isAhead(of reading: Int64) -> Bool {
        guard applier.version.clockMode == .wall else { return false }
        let latest = reading + RecordApplier.clockTolerance
        return inputs.contains { input in input.records[input.head...].contains { ($0.timestamp ?? .min) > latest } }
    }

    /// How many records of each input may be applied now: a record waits until every other input has one in hand or is at its end.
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

    /// The input whose head is applied next: by Kafka timestamp, ties by topic name. nil if none has a record.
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
