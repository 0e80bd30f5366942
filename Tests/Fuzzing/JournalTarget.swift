// Fuzzes the codec for journal records, each of which describes one committed batch. Every record must survive encoding
// and decoding, and only the canonical encoding may be accepted.
import Codec
import Model

extension FuzzTarget {
    /// If the first byte is even, the rest is an encoded record. Otherwise the rest supplies the fields of a record to
    /// encode.
    static let journal = FuzzTarget(
        "journal",
        check: { bytes throws(Finding) in
            var inputReader = FuzzInputReader(bytes)
            if inputReader.byte() & 1 == 0 {
                try JournalCheck.read(inputReader.remaining)
            } else {
                try JournalCheck.write(&inputReader)
            }
        })
}

private enum JournalCheck {
    static func read(_ bytes: UnsafeRawBufferPointer) throws(Finding) {
        guard let record = JournalRecord(bytes) else { return }
        var copy = record
        let written = copy.seal(after: .zero)
        // Ignore the chain digest at the end, because it depends on the previous record, which is unknown here.
        try Finding.require(
            written.dropLast(16).elementsEqual(bytes.dropLast(16)), "a non-canonical encoding was accepted: \(record)")
        copy.chain = record.chain
        try Finding.require(copy == record, "sealing changed more than the chain")
    }

    static func write(_ inputReader: inout FuzzInputReader) throws(Finding) {
        let previous = inputReader.digest()
        var record = makeRecord(&inputReader)
        let bytes = record.seal(after: previous)
        let read = bytes.withUnsafeBytes { JournalRecord($0) }
        try Finding.require(read == record, "written \(record), read \(read.map { "\($0)" } ?? "nothing")")
        try Finding.require(record.follows(previous), "the record does not chain to the previous one")
        let other = Digest(high: previous.high, low: previous.low &+ 1)
        try Finding.require(!record.follows(other), "the record chains to a wrong digest")
        // No prefix of the encoding may decode as a record.
        let length = Int(inputReader.number(UInt16.self)) % bytes.count
        let truncated = bytes[..<length].withUnsafeBytes { JournalRecord($0) }
        try Finding.require(truncated == nil, "\(length) of \(bytes.count) bytes decode as a record")
    }

    private static func makeRecord(_ inputReader: inout FuzzInputReader) -> JournalRecord {
        var genesis = Genesis(
            id: inputReader.digest(), group: inputReader.text(), createdAt: inputReader.number(),
            emitFrom: inputReader.number(),
            startOffsets: offsets(&inputReader))
        genesis.rebuiltOffsets = offsets(&inputReader)
        genesis.rebuiltUpTo = inputReader.number()
        var slices: [Slice] = []
        for _ in 0..<inputReader.byte() % 5 {
            var slice = Slice(
                version: inputReader.digest(), wallTime: inputReader.number(),
                caughtUpAt: inputReader.optional { $0.number() },
                ranges: [])
            slice.installsVersion = inputReader.byte() & 1 == 1
            for _ in 0..<inputReader.byte() % 4 {
                let (one, other) = (inputReader.number(Int64.self), inputReader.number(Int64.self))
                slice.ranges.append(min(one, other)..<max(one, other))
            }
            slices.append(slice)
        }
        return JournalRecord(
            genesis: genesis, shard: inputReader.number(), batch: inputReader.number(), slices: slices,
            offsets: offsets(&inputReader), version: inputReader.digest(), clock: inputReader.optional { $0.number() },
            effects: inputReader.digest())
    }

    private static func offsets(_ inputReader: inout FuzzInputReader) -> [String: Int64] {
        var offsets: [String: Int64] = [:]
        for _ in 0..<inputReader.byte() % 4 { offsets[inputReader.text()] = inputReader.number() }
        return offsets
    }
}
