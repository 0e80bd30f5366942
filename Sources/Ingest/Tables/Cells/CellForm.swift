// Classifies one cell of an imported table by its text alone. Every cell of a table is classified, so the common cases
// work on bytes and create no strings.

/// What a cell looks like. `ColumnProfile` counts the forms of a column, and explains most of them. `RowSampler` keeps
/// rows of each form.
package struct CellForm: OptionSet, Hashable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package static let time = CellForm(rawValue: 1 << 0)
    static let serialTime = CellForm(rawValue: 1 << 1)
    static let timeOfDay = CellForm(rawValue: 1 << 2)
    package static let amount = CellForm(rawValue: 1 << 3)
    static let nonzero = CellForm(rawValue: 1 << 4)
    static let cents = CellForm(rawValue: 1 << 5)
    static let email = CellForm(rawValue: 1 << 6)
    static let multiWordName = CellForm(rawValue: 1 << 7)
    static let textWithoutDigits = CellForm(rawValue: 1 << 8)
    static let freeText = CellForm(rawValue: 1 << 9)
    static let uppercaseCode = CellForm(rawValue: 1 << 10)
    static let endsInDigit = CellForm(rawValue: 1 << 11)
    static let masked = CellForm(rawValue: 1 << 12)

    // The remaining forms are not counted. They only set apart the cells that a check may depend on.
    private static let percentage = CellForm(rawValue: 1 << 13)
    private static let negative = CellForm(rawValue: 1 << 14)
    private static let aboveOne = CellForm(rawValue: 1 << 15)
    private static let aboveHundred = CellForm(rawValue: 1 << 16)
    private static let decimalPoint = CellForm(rawValue: 1 << 17)
    private static let decimalComma = CellForm(rawValue: 1 << 18)
    /// A date or an amount that can be read in two ways.
    private static let ambiguous = CellForm(rawValue: 1 << 19)
    private static let onlyDayFirst = CellForm(rawValue: 1 << 20)
    private static let onlyMonthFirst = CellForm(rawValue: 1 << 21)

    /// Whether the cell is a date that needs the order of day and month, or shows it.
    var concernsDateOrder: Bool { contains(.time) && !isDisjoint(with: [.ambiguous, .onlyDayFirst, .onlyMonthFirst]) }

    /// A checksum of the currency symbol beside an amount.
    private static func symbol(_ checksum: UInt8) -> CellForm { CellForm(rawValue: UInt32(checksum) << 24) }

    private mutating func insert(_ form: CellForm, if condition: Bool) { if condition { formUnion(form) } }

    /// Classifies the cells of one column.
    struct Classifier {
        /// Whether a text with letters is an amount, by the text's `pattern`. Parsing a currency symbol is slow.
        private var moneyPatterns: [UInt64: Bool] = [:]
        private static let maxPatterns = 200

        /// Returns the form of a cell that is not empty, and its magnitude if it is an amount, or else 0.
        mutating func classify(_ row: Row, _ column: Int) -> (form: CellForm, magnitude: Double) {
            let bytes = row[column]
            let text = ByteCounts(bytes)
            var form = CellForm(text: bytes, text)
            if text.digits == 0 || form.contains(.email) { return (form, 0) }
            form.insert(.percentage, if: bytes.last == 0x25)
            form.insert(.timeOfDay, if: CellTime.timeOfDay(bytes) != nil)
            // A date that begins with a word has two numbers, so an id such as C1042 is not worth parsing.
            if bytes[0] < 0x41 || text.numbers > 1, let time = CellTime(bytes) {
                form.insert(.time)
                form.insert(.ambiguous, if: time.isAmbiguous)
                form.insert(.onlyDayFirst, if: time.monthFirst == nil)
                form.insert(.onlyMonthFirst, if: time.dayFirst == nil)
            } else if text.digits >= 5, CellTime(number: bytes) != nil {
                form.insert(.serialTime)
            }
            guard let shape = CellAmount.shape(bytes, isMoneyText: { isMoneyText($0, pattern: text.pattern) }) else {
                return (form, 0)
            }
            let magnitude = shape.decimalSeparator == nil ? text.allDigits : text.allDigits / text.lastNumberScale
            form.formUnion([.amount, .symbol(text.letterSum)])
            form.insert(.nonzero, if: shape.isNonzero)
            if let separator = shape.decimalSeparator {
                form.insert(separator == 0x2E ? .decimalPoint : .decimalComma)
                let isRound = shape.isNonzero && bytes.suffix(2).allSatisfy { $0 == 0x30 }
                form.insert(.cents, if: bytes.dropLast(2).last == separator && !isRound)
            }
            form.insert(.ambiguous, if: shape.isAmbiguous)
            form.insert(.negative, if: row.hasMinus(column))
            form.insert(.aboveOne, if: magnitude > 1)
            form.insert(.aboveHundred, if: magnitude > 100)
            return (form, magnitude)
        }

        private mutating func isMoneyText(_ bytes: UnsafeRawBufferPointer, pattern: UInt64) -> Bool {
            if let known = moneyPatterns[pattern] { return known }
            let isMoney = CellAmount.isMoneyText(bytes)
            if moneyPatterns.count < Classifier.maxPatterns { moneyPatterns[pattern] = isMoney }
            return isMoney
        }
    }
}

extension CellForm {
    /// Returns the forms that describe a cell as text.
    fileprivate init(text bytes: UnsafeRawBufferPointer, _ counts: ByteCounts) {
        self = []
        var (hasLetter, hasNumeral) = (counts.lowercase + counts.uppercase > 0, counts.digits > 0)
        if counts.nonASCII > 0 && !hasNumeral {
            let text = String(decoding: bytes, as: UTF8.self)
            (hasLetter, hasNumeral) = (text.contains(where: \.isLetter), text.contains(where: \.isNumber))
        }
        if counts.hasIDPunctuation, let atSign = bytes.firstIndex(of: 0x40) {
            insert(.email, if: atSign > 0 && bytes[atSign...].contains(0x2E))
        }
        insert(.masked, if: counts.hasTwoAsterisks)
        insert(.multiWordName, if: counts.hasSpace && !hasNumeral)
        insert(.freeText, if: counts.hasSpace && counts.lowercase + counts.nonASCII > 2)
        insert(.textWithoutDigits, if: hasLetter && !hasNumeral && !counts.hasIDPunctuation)
        insert(.uppercaseCode, if: bytes.count >= 5 && counts.uppercase + counts.digits == bytes.count)
        insert(.endsInDigit, if: bytes[bytes.count - 1] &- 0x30 < 10 && bytes.count <= 40 && !counts.hasSpace)
    }
}

/// What one scan over a cell's bytes finds.
private struct ByteCounts {
    var (digits, lowercase, uppercase, nonASCII) = (0, 0, 0, 0)
    /// The number of separate runs of digits.
    var numbers = 0
    var (hasSpace, hasTwoAsterisks) = (false, false)
    /// Whether the cell has one of `@`, `_`, `#` and `/`.
    var hasIDPunctuation = false
    /// All digits read as one integer, and the power of ten that the last run of them spans: 1250 and 100 for `12.50`.
    var (allDigits, lastNumberScale) = (0.0, 1.0)
    /// The sum of the bytes of letters and currency symbols.
    var letterSum: UInt8 = 0
    /// A hash of the cell in which all digits count as the same.
    var pattern = StableHash.empty

    init(_ bytes: UnsafeRawBufferPointer) {
        var previous: UInt8 = 0
        for byte in bytes {
            switch byte {
            case 0x30...0x39:
                if previous &- 0x30 >= 10 { (numbers, lastNumberScale) = (numbers + 1, 1) }
                digits += 1
                (allDigits, lastNumberScale) = (allDigits * 10 + Double(byte - 0x30), lastNumberScale * 10)
            case 0x61...0x7A: lowercase += 1
            case 0x41...0x5A: uppercase += 1
            case 0x80...: nonASCII += 1
            case 0x20: hasSpace = true
            case 0x2A: hasTwoAsterisks = hasTwoAsterisks || previous == 0x2A
            case 0x40, 0x5F, 0x23, 0x2F: hasIDPunctuation = true
            default: break
            }
            if byte > 0x40 || byte == 0x24 { letterSum &+= byte }
            pattern = StableHash.adding(byte &- 0x30 < 10 ? 0x30 : byte, to: pattern)
            previous = byte
        }
    }
}

/// FNV-1a, which is fast on short cells and the same in every process.
package enum StableHash {
    package static let empty: UInt64 = 0xCBF2_9CE4_8422_2325

    static func adding(_ byte: UInt8, to hash: UInt64) -> UInt64 { (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }

    package static func of(_ bytes: UnsafeRawBufferPointer) -> UInt64 { bytes.reduce(empty) { adding($1, to: $0) } }
}
