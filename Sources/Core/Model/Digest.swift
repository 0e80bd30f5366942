// A 128-bit XXH3 hash. rfmd uses it to identify a version of the rules, to verify that a replay produces the same
// output, and to chain the records of its journal (the recovery log).
import CXXHash

public struct Digest: Hashable, Sendable, CustomStringConvertible {
    public var high: UInt64
    public var low: UInt64

    public static let zero = Digest(high: 0, low: 0)

    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// Computes the digest of `bytes`. Different uses pass different seeds, so that their digests cannot be confused.
    public init(of bytes: UnsafeRawBufferPointer, seed: UInt64 = 0) {
        let hash = rfmd_hash128(bytes.baseAddress, bytes.count, seed)
        self.init(high: hash.high, low: hash.low)
    }

    public init(of bytes: [UInt8], seed: UInt64 = 0) {
        self = bytes.withUnsafeBytes { Digest(of: $0, seed: seed) }
    }

    /// The digest as 32 lower-case hexadecimal digits.
    public var description: String {
        let buffer = ByteBuffer(capacity: 32)
        append(to: buffer)
        return String(decoding: buffer.bytes, as: UTF8.self)
    }

    /// The first 12 hexadecimal digits. Events use this form to identify a rules version.
    public var short: String { String(description.prefix(12)) }

    /// Appends the same digits as `description`.
    public func append(to buffer: ByteBuffer) {
        let to = buffer.extend(32)
        for index in 0..<4 {
            let half = index < 2 ? high : low
            let digits = Digest.hexadecimal(UInt32(truncatingIfNeeded: index % 2 == 0 ? half >> 32 : half))
            to.storeBytes(of: digits.bigEndian, toByteOffset: index * 8, as: UInt64.self)
        }
    }

    /// Returns eight hexadecimal digits, with the first digit in the most significant byte. It spreads the nibbles over
    /// the bytes and converts them all at once.
    private static func hexadecimal(_ value: UInt32) -> UInt64 {
        var nibbles = UInt64(value)
        nibbles = (nibbles | nibbles << 16) & 0x0000_FFFF_0000_FFFF
        nibbles = (nibbles | nibbles << 8) & 0x00FF_00FF_00FF_00FF
        nibbles = (nibbles | nibbles << 4) & 0x0F0F_0F0F_0F0F_0F0F
        // This is 1 in each byte whose nibble is above 9.
        let letters = (nibbles &+ 0x0606_0606_0606_0606) >> 4 & 0x0101_0101_0101_0101
        return nibbles &+ 0x3030_3030_3030_3030 &+ letters &* 0x27
    }

    /// Parses 32 hexadecimal digits, as in `description`. Returns nil if the text cannot be parsed.
    public init?(hex text: some StringProtocol) { self.init(hexBytes: ArraySlice(text.utf8)) }

    package init?(hexBytes digits: ArraySlice<UInt8>) {
        guard digits.count == 32 else { return nil }
        self.init(high: 0, low: 0)
        for digit in digits {
            let nibble: UInt8
            switch digit {
            case UInt8(ascii: "0")...UInt8(ascii: "9"): nibble = digit - UInt8(ascii: "0")
            case UInt8(ascii: "a")...UInt8(ascii: "f"): nibble = digit - UInt8(ascii: "a") + 10
            case UInt8(ascii: "A")...UInt8(ascii: "F"): nibble = digit - UInt8(ascii: "A") + 10
            default: return nil
            }
            (high, low) = (high << 4 | low >> 60, low << 4 | UInt64(nibble))
        }
    }
}
