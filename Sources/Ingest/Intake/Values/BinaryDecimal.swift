// Decimals as Avro, Kafka Connect and Java write them: a whole number in two's complement, the highest byte first, and how many digits stand after its point.
import Model

enum BinaryDecimal {
    /// Longer numbers are no money: 64 bytes hold 153 digits.
    private static let mostBytes = 64
    private static let mostScale = 200
    /// Columns with a scale of their own have no more digits behind the point: those stay, though they are zeros.
    private static let mostKept = 18

    /// Appends `-129.90`, with the digits of `scale`. False, and nothing appended, if the number is empty or longer than any column's.
    static func append(_ number: UnsafeRawBufferPointer, scale: Int, to text: ByteBuffer) -> Bool {
        guard let first = number.first, number.count <= mostBytes, (-mostScale...mostScale).contains(scale) else {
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
            // At least one digit stands before the point.
            let padded = [UInt8](repeating: 0x30, count: max(0, scale + 1 - digits.count)) + digits
            text.append(contentsOf: Array(padded[..<(padded.count - scale)]))
            var fraction = padded[(padded.count - scale)...]
            // Oracle's NUMBER without a precision comes with 127 digits, nearly all of them zeros.
            if scale > mostKept { while fraction.last == 0x30 { fraction.removeLast() } }
            if !fraction.isEmpty { text.append(UInt8(ascii: ".")) }
            text.append(contentsOf: Array(fraction))
        } else {
            text.append(contentsOf: digits)
            if digits != [0x30] { text.append(contentsOf: [UInt8](repeating: 0x30, count: -scale)) }
        }
        return true
    }

    /// In words of 32 bits, the highest first.
    private static func magnitude(_ number: UnsafeRawBufferPointer, _ isNegative: Bool) -> [UInt32] {
        var words = [UInt32](repeating: 0, count: (number.count + 3) / 4)
        var carry: UInt32 = isNegative ? 1 : 0
        for (place, byte) in number.reversed().enumerated() {
            let sum = UInt32(isNegative ? ~byte : byte) + carry
            carry = sum >> 8
            words[words.count - 1 - place / 4] |= (sum & 0xFF) << (8 * UInt32(place % 4))
        }
        return words
    }

    /// In ASCII; nine of them at a time are what is left of a division by 10^9.
    private static func digits(of number: [UInt32]) -> [UInt8] {
        var (rest, digits) = (number, [UInt8]())
        while rest.contains(where: { $0 != 0 }) {
            var left: UInt64 = 0
            for place in rest.indices {
                let part = left << 32 | UInt64(rest[place])
                rest[place] = UInt32(part / 1_000_000_000)
                left = part % 1_000_000_000
            }
            for _ in 0..<9 {
                digits.append(0x30 + UInt8(left % 10))
                left /= 10
            }
        }
        while digits.last == 0x30 { digits.removeLast() }
        return digits.isEmpty ? [0x30] : digits.reversed()
    }
}
