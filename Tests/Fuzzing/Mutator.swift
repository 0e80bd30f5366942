// Generates inputs by randomly mutating the corpus, like libFuzzer but without coverage guidance.
import TestSupport

/// A generator of fuzz inputs. The same seed always yields the same inputs.
package struct Mutator {
    private let target: FuzzTarget
    private let corpus: [[UInt8]]
    private let tokens: [[UInt8]]
    private var random: RandomSource

    package init(_ target: FuzzTarget, corpus: [[UInt8]], seed: UInt64) {
        self.target = target
        self.corpus = corpus.isEmpty ? [[]] : corpus
        tokens = target.tokens.map { Array($0.utf8) }
        random = RandomSource(seed: seed)
    }

    package mutating func next() -> [UInt8] {
        var bytes = random.pick(corpus)
        for _ in 0..<random.int(1...4) { mutate(&bytes) }
        return Array(bytes.prefix(target.maxLength))
    }

    private mutating func mutate(_ bytes: inout [UInt8]) {
        switch random.int(0...8) {
        case 0: insert([UInt8(truncatingIfNeeded: random.next())], into: &bytes)
        case 1: if !tokens.isEmpty { insert(random.pick(tokens), into: &bytes) }
        case 2: if !bytes.isEmpty { bytes.removeSubrange(part(of: bytes)) }
        case 3: if !bytes.isEmpty { insert(Array(bytes[part(of: bytes)]), into: &bytes) }
        case 4:
            // Splice the start of this input with the end of another.
            let other = random.pick(corpus)
            bytes = Array(bytes[..<random.int(0...bytes.count)] + other[random.int(0...other.count)...])
        case 5: setNumber(in: &bytes)
        case 6: bytes.removeLast(random.int(0...min(8, bytes.count)))
        default:
            guard !bytes.isEmpty else { return }
            let index = random.int(0...bytes.count - 1)
            if random.one(in: 2) {
                bytes[index] ^= 1 << UInt8(random.int(0...7))
            } else {
                bytes[index] = random.pick([0, 1, 0x7F, 0x80, 0xFF, UInt8(truncatingIfNeeded: random.next())])
            }
        }
    }

    private mutating func insert(_ more: [UInt8], into bytes: inout [UInt8]) {
        bytes.insert(contentsOf: more, at: random.int(0...bytes.count))
    }

    private mutating func part(of bytes: [UInt8]) -> Range<Int> {
        let from = random.int(0...bytes.count - 1)
        return from..<min(bytes.count, from + random.int(1...32))
    }

    /// Overwrites one, two, four or eight bytes with a boundary value.
    private mutating func setNumber(in bytes: inout [UInt8]) {
        let size = random.pick([1, 2, 4, 8])
        guard bytes.count >= size else { return }
        let start = random.int(0...bytes.count - size)
        let boundary = random.pick([
            0, 1, .max, .max - 1, .min, UInt64(Int64.max), 1 << 32, UInt64(bytes.count), 1 << 15,
        ])
        for index in 0..<size { bytes[start + index] = UInt8(truncatingIfNeeded: boundary >> UInt64(8 * index)) }
    }
}
