// Amounts of a column: what stands before the cents is settled for all of it, by the values that can be read in one way only.
import Intake
import Model

enum WrittenAmount {
    /// What can be told of an amount without knowing its decimal sign; nil if it is none.
    struct Look: Equatable {
        var hasValue: Bool
        /// The sign before the cents, if the text proves it.
        var decimalSign: UInt8?
        /// 1.234 and 1,234: a thousand, or one and a bit.
        var isUnclear: Bool
    }

    static func look(_ text: UnsafeRawBufferPointer) -> Look? {
        guard text.count <= 40 else { return nil }
        var (digits, since, before) = (0, 0, 0)
        var (points, commas, others) = (0, 0, 0)
        var last: UInt8 = 0
        var hasValue = false
        var startsWithZero = false
        var letters = 0
        /// Of `59,-`, where a dash stands for no cents.
        var beforeDash: UInt8?
        for (at, byte) in text.enumerated() {
            switch byte {
            case 0x30...0x39:
                if digits == 0 { startsWithZero = byte == 0x30 }
                (digits, since) = (digits + 1, since + 1)
                if byte != 0x30 { hasValue = true }
            case 0x2E, 0x2C:
                // One that no digit follows, as in `Fr. 5` or `59,-`, parts nothing.
                if digits > 0, at + 1 < text.count, text[at + 1] == 0x2D { beforeDash = byte }
                guard digits > 0, at + 1 < text.count, text[at + 1] &- 0x30 < 10 else { continue }
                if points + commas + others == 0 { before = digits }
                if byte == 0x2E { points += 1 } else { commas += 1 }
                (last, since) = (byte, 0)
            case 0x27, 0x20:
                if digits > 0, at + 1 < text.count, text[at + 1] &- 0x30 < 10 {
                    if points + commas + others == 0 { before = digits }
                    (others, since) = (others + 1, 0)
                }
            case 0x2D, 0x28, 0x29, 0x2B:
                if byte == 0x2D && digits > 0 && beforeDash == nil && at + 1 < text.count { return nil }
            case 0x2F, 0x3A, 0x40, 0x5F, 0x23, 0x25, 0x3D: return nil
            default: letters += 1
            }
        }
        guard digits > 0, letters <= 9 else { return nil }
        if letters > 0, !isMoneyText(text) { return nil }
        var look = Look(hasValue: hasValue, decimalSign: nil, isUnclear: false)
        if let beforeDash {
            look.decimalSign = beforeDash
        } else if points > 0 && commas > 0 {
            look.decimalSign = last
        } else if points + commas > 1 {
            look.decimalSign = last == 0x2E ? 0x2C : 0x2E
        } else if points + commas == 1 {
            if since != 3 || before > 3 || startsWithZero || others > 0 {
                look.decimalSign = last
            } else {
                look.isUnclear = true
            }
        }
        return look
    }

    /// Its letters are a currency's sign or code.
    private static func isMoneyText(_ text: UnsafeRawBufferPointer) -> Bool {
        do throws(AmountText.Problem) { _ = try AmountText(text, decimalSign: 0x2E) } catch {
            return (try? AmountText(text, decimalSign: 0x2C)) != nil
        }
        return true
    }
}

/// What the values of one column prove about its decimal sign.
struct DecimalProof {
    private(set) var points = 0
    private(set) var commas = 0
    /// The first value that may be two amounts, and its row.
    private(set) var unclear: (text: String, row: Int)?

    mutating func add(_ row: Row, _ column: Int) {
        if row.isNumber(column) { return }
        guard let look = WrittenAmount.look(row[column]) else { return }
        if look.decimalSign == 0x2E { points += 1 }
        if look.decimalSign == 0x2C { commas += 1 }
        if look.isUnclear && unclear == nil { unclear = (row.text(column), row.number) }
    }

    mutating func add(_ other: DecimalProof) { (points, commas) = (points + other.points, commas + other.commas) }

    /// nil if nothing is proved, or both are.
    var sign: UInt8? { points > 0 && commas == 0 ? 0x2E : commas > 0 && points == 0 ? 0x2C : nil }
}
