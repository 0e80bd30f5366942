// Formats the binary decimals of Avro, Kafka Connect and Java, which consist of a big-endian two's complement integer
// and a scale.
import Model

enum BinaryDecimal {
    /// The maximum size of a number. 64 bytes hold 153 digits, so anything longer cannot be an amount of money.
    private static let maxBytes = 64
    private static let maxScale = 200
    /// The largest scale for which trailing zeros are kept. Explicitly declared column scales do not exceed it.
    private static let maxPaddedScale = 18

    /// Appends a number such as `-129.90`, with `scale` decimal places. Returns false and appends nothing if the number
    /// is empty, or if its length or scale is beyond what any database column allows.
    static func append(_ number: UnsafeRawBufferPointer, scale: Int, to text: ByteBuffer) -> Bool {
        guard let first = number.first, number.count <= maxBytes, (-maxScale...maxScale).contains(scale) else {
            return false
        }
        let isNegative = first >= 0x80
        if number.count <= 8 && (0...18).contains(scale) {
            var value: Int64 = isNegative ? -1 : 0
            for byte in number { value = value << 8 | Int64(byte) }
            text.appendDecimal(value, places: scale)
            return true
        }
        let digits = digits(of: magnitude(number, isNegative))
        if isNegative { text.append(UInt8(ascii: "-")) }
        if scale > 0 {
            // Pad so that at least one digit precedes the decimal point.
            let padded = [UInt8](repeating: 0x30, count: max(0, scale + 1 - digits.count)) + digits
            text.append(contentsOf: Array(padded[..<(padded.count - scale)]))
            var fraction = padded[(padded.count - scale)...]
            // Oracle's NUMBER without a precision arrives with 127 decimal places, nearly all of them zeros.
            if scale > maxPaddedScale { while fraction.last == 0x30 { fraction.removeLast() } }
            if !fraction.isEmpty { text.append(UInt8(ascii: ".")) }
            text.append(contentsOf: Array(fraction))
        } else {
            text.append(contentsOf: digits)
            if digits != [0x30] { text.append(contentsOf: [UInt8](repeating: 0x30, count: -scale)) }
        }
        return true
    }

    /// Returns the absolute value as 32-bit words, most significant first.
    private static func magnitude(_ number: UnsafeRawBufferPointer, _ isNegative: Bool) -> [UInt32] {
        var words = [UInt32](repeating: 0, count: (number.count + 3) / 4)
        var carry: UInt32 = isNegative ? 1 : 0
        for (index, byte) in number.reversed().enumerated() {
            let sum = UInt32(isNegative ? ~byte : byte) + carry
            carry = sum >> 8
            words[words.count - 1 - index / 4] |= (sum & 0xFF) << (8 * UInt32(index % 4))
        }
        return words
    }

    /// Returns the decimal digits in ASCII. Each division by 10^9 yields nine of them.
    private static func digits(of number: [UInt32]) -> [UInt8] {
        var (rest, digits) = (number, [UInt8]())
        while rest.contains(where: { $0 != 0 }) {
            var remainder: UInt64 = 0
            for index in rest.indices {
                let part = remainder << 32 | UInt64(rest[index])
                rest[index] = UInt32(part / 1_000_000_000)
                remainder = part % 1_000_000_000
            }
            for _ in 0..<9 {
                digits.append(0x30 + UInt8(remainder % 10))
                remainder /= 10
            }
        }
        while digits.last == 0x30 { digits.removeLast() }
        return digits.isEmpty ? [0x30] : digits.reversed()
    }
}
