// The records of all partitions of all sources, read ahead a little and taken in the order of their times.
import Model

struct SourceRecords {
    /// Records of one partition that wait: sources may have hundreds of them.
    private static let mostWaiting = 2_000
    private static let mostBytesWaiting = 1 << 20

    private(set) var inputs: [InputBuffer]

    /// `positions`: the next offset to read of each partition.
    init(_ positions: [(TopicPartition, Int64)]) {
        inputs = positions.map { InputBuffer($0.0, from: $0.1) }
    }

    var hasWaiting: Bool { inputs.contains { $0.waiting > 0 } }

    /// The timestamp of the oldest record in hand, ms.
    var waitsSince: Int64? { inputs.compactMap(\.waitsSince).min() }

    /// Takes what has arrived, as far as there is room; false if that is nothing.
    mutating func read(from source: any RecordSource) throws(TransportFailure) -> Bool {
        var didRead = false
        for index in inputs.indices {
            let room = SourceRecords.mostWaiting - inputs[index].waiting
            if room <= 0 || inputs[index].waitingBytes >= SourceRecords.mostBytesWaiting { continue }
            let before = inputs[index].readUpTo
            let end = try source.take(inputs[index].partition, limit: room, into: &inputs[index].records)
            inputs[index].noteRead(end: end)
            if inputs[index].readUpTo != before { didRead = true }
        }
        return didRead
    }

    /// The input whose record comes next, by the records' times, ties in the order of the inputs. nil as long as another one may still have an
    /// earlier record: it has none in hand and is not known to be at its end.
    func next(reading: Int64, _ source: any RecordSource) -> Int? {
        var first: Int?
        var earliest = Int64.max
        for index in inputs.indices {
            if inputs[index].waiting == 0 {
                if inputs[index].endedAt(source.end(of: inputs[index].partition), reading: reading) == nil {
                    return nil
                }
                continue
            }
            let time = inputs[index].records[inputs[index].head].timestamp ?? reading
            if first == nil || time < earliest { (first, earliest) = (index, time) }
        }
        return first
    }

    /// How many records of this input may be taken at once before another input's has its turn.
    func run(of index: Int, reading: Int64, most: Int) -> ArraySlice<RawRecord> {
        var until = Int64.max
        for other in inputs.indices where other != index && inputs[other].waiting > 0 {
            until = min(until, inputs[other].records[inputs[other].head].timestamp ?? reading)
        }
        let waiting = inputs[index].records[inputs[index].head...].prefix(most)
        var count = 1
        while count < waiting.count, (waiting[waiting.startIndex + count].timestamp ?? reading) <= until { count += 1 }
        return waiting.prefix(count)
    }

    /// The next `count` records of an input are dealt with, and their memory is free.
    mutating func finish(_ count: Int, of index: Int, release: (ArraySlice<RawRecord>) -> Void) {
        let head = inputs[index].head
        release(inputs[index].records[head..<head + count])
        inputs[index].head += count
        inputs[index].position = inputs[index].records[head + count - 1].offset + 1
        if inputs[index].waiting == 0 {
            inputs[index].records.removeAll(keepingCapacity: true)
            inputs[index].head = 0
            inputs[index].position = inputs[index].readUpTo
        } else if inputs[index].head > inputs[index].waiting {
            inputs[index].records.removeSubrange(..<inputs[index].head)
            inputs[index].head = 0
        }
    }

    /// Positions pass what follows the last record, as the markers of transactions do: one before a marker that was deleted would look as if a
    /// record had been lost. Which inputs have moved.
    mutating func passMarkers() -> Set<Int> {
        var moved: Set<Int> = []
        for index in inputs.indices where inputs[index].waiting == 0 && inputs[index].position < inputs[index].readUpTo
        {
            inputs[index].position = inputs[index].readUpTo
            moved.insert(index)
        }
        return moved
    }

    mutating func letGo(release: (ArraySlice<RawRecord>) -> Void) {
        for index in inputs.indices { inputs[index].forgetRecords(release) }
    }

    /// The instant at which every source was read to its end, if all were and what they held is dealt with; ms.
    func endedAt(_ source: any RecordSource) -> Int64? {
        var earliest = Int64.max
        for input in inputs {
            guard let answer = source.end(of: input.partition),
                (input.waiting == 0 ? input.readUpTo : input.position) >= answer.offset
            else { return nil }
            earliest = min(earliest, answer.askedAt)
        }
        return inputs.isEmpty ? nil : earliest
    }
}
