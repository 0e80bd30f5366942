// Fuzzes the journal record codec. Every record must survive encoding and decoding, and only the canonical encoding may
// be accepted.
import Codec
import Model

extension FuzzTarget {
    /// If the first byte is even, the rest is an encoded record. Otherwise the rest supplies the fields of a record to
    /// encode.
    static let journal = FuzzTarget(
        "journal",
        check: { bytes throws(Finding) in
            var choices = Choices(bytes)
            if choices.byte() & 1 == 0 {
                try JournalCheck.read(choices.remaining)
            } else {
                try JournalCheck.write(&choices)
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

    static func write(_ choices: inout Choices) throws(Finding) {
        let previous = choices.digest()
        var record = makeRecord(&choices)
        let bytes = record.seal(after: previous)
        let read = bytes.withUnsafeBytes { JournalRecord($0) }
        try Finding.require(read == record, "written \(record), read \(read.map { "\($0)" } ?? "nothing")")
        try Finding.require(record.follows(previous), "the record does not chain to the previous one")
        let other = Digest(high: previous.high, low: previous.low &+ 1)
        try Finding.require(!record.follows(other), "the record chains to a wrong digest")
        // No prefix of the encoding may decode as a record.
        let length = Int(choices.number(UInt16.self)) % bytes.count
        let truncated = bytes[..<length].withUnsafeBytes { JournalRecord($0) }
        try Finding.require(truncated == nil, "\(length) of \(bytes.count) bytes decode as a record")
    }

    private static func makeRecord(_ choices: inout Choices) -> JournalRecord {
        var genesis = Genesis(
            id: choices.digest(), group: choices.text(), createdAt: choices.number(), emitFrom: choices.number(),
            startOffsets: offsets(&choices))
        genesis.rebuiltOffsets = offsets(&choices)
        genesis.rebuiltUpTo = choices.number()
        var slices: [Slice] = []
        for _ in 0..<choices.byte() % 5 {
            var slice = Slice(
                version: choices.digest(), wallTime: choices.number(), caughtUpAt: choices.optional { $0.number() },
                ranges: [])
            slice.installsVersion = choices.byte() & 1 == 1
            for _ in 0..<choices.byte() % 4 {
                let (one, other) = (choices.number(Int64.self), choices.number(Int64.self))
                slice.ranges.append(min(one, other)..<max(one, other))
            }
            slices.append(slice)
        }
        return JournalRecord(
            genesis: genesis, shard: choices.number(), batch: choices.number(), slices: slices,
            offsets: offsets(&choices), version: choices.digest(), clock: choices.optional { $0.number() },
            effects: choices.digest())
    }

    private static func offsets(_ choices: inout Choices) -> [String: Int64] {
        var offsets: [String: Int64] = [:]
        for _ in 0..<choices.byte() % 4 { offsets[choices.text()] = choices.number() }
        return offsets
    }
}
