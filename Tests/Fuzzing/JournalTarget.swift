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
        var record = made(&choices)
        let bytes = record.seal(after: previous)
        let read = bytes.withUnsafeBytes { JournalRecord($0) }
        try Finding.require(read == record, "written \(record), read \(read.map { "\($0)" } ?? "nothing")")
        try Finding.require(record.follows(previous), "the record does not chain to the previous one")
        let other = Digest(high: previous.high, low: previous.low &+ 1)
        try Finding.require(!record.follows(other), "the record chains to a wrong digest")
        // No prefix of the encoding may decode as a record.
        let length = Int(choices.number(UInt16.self)) % bytes.count
        let beginning = bytes[..<length].withUnsafeBytes { JournalRecord($0) }
        try Finding.require(beginning == nil, "\(length) of \(bytes.count) bytes decode as a record")
    }

    private static func made(_ choices: inout Choices) -> JournalRecord {
        var genesis = Genesis(
            id: choices.digest(), group: choices.text(), at: choices.number(), emitFrom: choices.number(),
            starts: positions(&choices))
        genesis.rebuiltPositions = positions(&choices)
        genesis.rebuiltUpTo = choices.number()
        var slices: [Slice] = []
        for _ in 0..<choices.byte() % 5 {
            var slice = Slice(
                version: choices.digest(), reading: choices.number(), endedAt: choices.optional { $0.number() },
                ranges: [])
            slice.installs = choices.byte() & 1 == 1
            for _ in 0..<choices.byte() % 4 {
                let (one, other) = (choices.number(Int64.self), choices.number(Int64.self))
                slice.ranges.append(min(one, other)..<max(one, other))
            }
            slices.append(slice)
        }
        return JournalRecord(
            genesis: genesis, shard: choices.number(), batch: choices.number(), slices: slices,
            positions: positions(&choices), version: choices.digest(), clock: choices.optional { $0.number() },
            effects: choices.digest())
    }

    private static func positions(_ choices: inout Choices) -> [String: Int64] {
        var positions: [String: Int64] = [:]
        for _ in 0..<choices.byte() % 4 { positions[choices.text()] = choices.number() }
        return positions
    }
}
