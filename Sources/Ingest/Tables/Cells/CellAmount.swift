// Recognises amounts in the cells of an imported table, and detects a column's decimal separator from its unambiguous
// amounts.
import Intake

package enum CellAmount {
    /// The properties of an amount that do not depend on knowing its decimal separator.
    package struct Shape: Equatable {
        package var isNonzero: Bool
        /// The decimal separator, if the text is unambiguous about it.
        package var decimalSeparator: UInt8?
        /// Whether the separator could mark either thousands or decimals, as in 1.234 and 1,234.
        package var isAmbiguous: Bool
    }

    package static func shape(
        _ text: UnsafeRawBufferPointer, isMoneyText: (UnsafeRawBufferPointer) -> Bool = isMoneyText
    )
        -> Shape?
    {
        guard text.count <= 40 else { return nil }
        var (digits, digitsAfter, digitsBefore) = (0, 0, 0)
        var (points, commas, others) = (0, 0, 0)
        var last: UInt8 = 0
        var isNonzero = false
        var startsWithZero = false
        var letters = 0
        /// The separator in an amount such as `59,-`, where the dash means zero cents.
        var separatorBeforeDash: UInt8?
        for (index, byte) in text.enumerated() {
            switch byte {
            case 0x30...0x39:
                if digits == 0 { startsWithZero = byte == 0x30 }
                (digits, digitsAfter) = (digits + 1, digitsAfter + 1)
                if byte != 0x30 { isNonzero = true }
            case 0x2E, 0x2C:
                // A point or comma with no digit after it, as in `Fr. 5` or `59,-`, is not counted as a separator.
                if digits > 0, index + 1 < text.count, text[index + 1] == 0x2D { separatorBeforeDash = byte }
                guard digits > 0, index + 1 < text.count, text[index + 1] &- 0x30 < 10 else { continue }
                if points + commas + others == 0 { digitsBefore = digits }
                if byte == 0x2E { points += 1 } else { commas += 1 }
                (last, digitsAfter) = (byte, 0)
            case 0x27, 0x20:
                if digits > 0, index + 1 < text.count, text[index + 1] &- 0x30 < 10 {
                    if points + commas + others == 0 { digitsBefore = digits }
                    (others, digitsAfter) = (others + 1, 0)
                }
            case 0x2D, 0x28, 0x29, 0x2B:
                if byte == 0x2D && digits > 0 && separatorBeforeDash == nil && index + 1 < text.count { return nil }
            case 0x2F, 0x3A, 0x40, 0x5F, 0x23, 0x25, 0x3D: return nil
            default: letters += 1
            }
        }
        guard digits > 0, letters <= 9 else { return nil }
        if letters > 0, !isMoneyText(text) { return nil }
        var shape = Shape(isNonzero: isNonzero, decimalSeparator: nil, isAmbiguous: false)
        if let separatorBeforeDash {
            shape.decimalSeparator = separatorBeforeDash
        } else if points > 0 && commas > 0 {
            shape.decimalSeparator = last
        } else if points + commas > 1 {
            shape.decimalSeparator = last == 0x2E ? 0x2C : 0x2E
        } else if points + commas == 1 {
            if digitsAfter != 3 || digitsBefore > 3 || startsWithZero || others > 0 {
                shape.decimalSeparator = last
            } else {
                shape.isAmbiguous = true
            }
        }
        return shape
    }

    /// Returns whether the letters in the text are a currency symbol or code.
    static func isMoneyText(_ text: UnsafeRawBufferPointer) -> Bool {
        do throws(AmountText.Problem) { _ = try AmountText(text, decimalSeparator: 0x2E) } catch {
            return (try? AmountText(text, decimalSeparator: 0x2C)) != nil
        }
        return true
    }
}

/// The evidence that one column's values give about its decimal separator.
package struct DecimalSeparatorEvidence {
    package private(set) var points = 0
    package private(set) var commas = 0
    /// The first ambiguous value, and its row number.
    package private(set) var ambiguous: (text: String, row: Int)?

    package init() {}

    package mutating func add(_ row: Row, _ column: Int) {
        if row.isNumber(column) { return }
        guard let shape = CellAmount.shape(row[column]) else { return }
        if shape.decimalSeparator == 0x2E { points += 1 }
        if shape.decimalSeparator == 0x2C { commas += 1 }
        if shape.isAmbiguous && ambiguous == nil { ambiguous = (row.text(column), row.number) }
    }

    package mutating func add(_ other: DecimalSeparatorEvidence) {
        (points, commas) = (points + other.points, commas + other.commas)
    }

    /// The decimal separator, or nil if there is no evidence or the evidence conflicts.
    package var separator: UInt8? { points > 0 && commas == 0 ? 0x2E : commas > 0 && points == 0 ? 0x2C : nil }
}
