// Classifies the values of a column, independently of its name.
import Model

/// Counts how many values of each kind a column has in all rows of its table.
package struct ColumnProfile {
    /// The number of rows, including those in which this column is empty.
    package let rows: Int
    /// The number of rows that have a value.
    package let filledRows: Int
    /// The number of the first row that has a value, or 0.
    package let firstRow: Int
    /// The number of values that are a date, with or without a time of day.
    package let times: Int
    /// The count of numbers that may be spreadsheet serial dates or Unix timestamps.
    package let serialTimes: Int
    /// The number of values that are a time of day without a date.
    let timesOfDay: Int
    /// The number of values that are numbers.
    let amounts: Int
    /// The number of rows that have a non-zero number.
    package let nonzeroRows: Int
    /// The number of amounts that have non-zero cents or are `0.00`. A value such as `17.00` does not count, because a
    /// spreadsheet may format any number that way.
    let amountsWithCents: Int
    /// The number of values that look like email addresses.
    let emails: Int
    /// The number of three-letter currency codes.
    package let currencies: Int
    /// The number of currency codes, symbols and names, such as `EUR`, `€` and `Euro`.
    package let currencyWords: Int
    /// The number of values with spaces and no digits, such as full names.
    let multiWordNames: Int
    /// The number of values with letters and no digits, such as full, first or last names.
    package let textsWithoutDigits: Int
    /// The number of phrases, with or without digits, such as `2 croissants`.
    let freeTexts: Int
    /// The number of values that have only upper-case letters and digits, such as booking codes.
    let uppercaseCodes: Int
    /// The number of values that have no spaces and end in a digit, such as `#1042` and `INV-17`.
    let valuesEndingInDigit: Int
    /// The number of values that are masked with asterisks, such as `138****1111`.
    let masked: Int
    /// The number of values that equal the previous value.
    package let repeated: Int
    /// Whether a workbook displays any of the numbers as a percentage.
    package let hasPercentFormat: Bool
    /// Whether any date needs the order of day and month, or shows it.
    package let concernsDateOrder: Bool
    /// The first non-empty value.
    package let example: String
    /// The number of rows for each distinct value, for the first `maxDistinctValues` values.
    package let valueCounts: [String: Int]
    /// The keys of `valueCounts`, and a value of every form that occurs only later, such as the first negative amount.
    package let variety: Set<String>

    package static let maxDistinctValues = 200

    package init(_ counter: ColumnCounter, rows: Int) {
        func count(_ form: CellForm) -> Int {
            counter.forms.reduce(0) { $0 + ($1.form.contains(form) ? $1.rows : 0) }
        }
        (self.rows, filledRows, firstRow) = (rows, count([]), counter.firstRow)
        (times, serialTimes, timesOfDay) = (count(.time), count(.serialTime), count(.timeOfDay))
        (amounts, nonzeroRows, amountsWithCents) = (count(.amount), count(.nonzero), count(.cents))
        (emails, masked, freeTexts) = (count(.email), count(.masked), count(.freeText))
        (multiWordNames, textsWithoutDigits) = (count(.multiWordName), count(.textWithoutDigits))
        (uppercaseCodes, valuesEndingInDigit) = (count(.uppercaseCode), count(.endsInDigit))
        (repeated, hasPercentFormat) = (counter.repeated, counter.hasPercentFormat)
        concernsDateOrder = counter.forms.contains(where: \.form.concernsDateOrder)
        example = counter.values.first?.text ?? ""
        valueCounts = Dictionary(counter.values.map { ($0.text, $0.rows) }, uniquingKeysWith: +)
        variety = Set(valueCounts.keys).union(counter.forms.map(\.example))
        // A column of currencies has few distinct values.
        currencies = valueCounts.filter { Currencies.exponent($0.key.uppercased()) != nil }.values.reduce(0, +)
        currencyWords = valueCounts.filter { $0.key.utf8.count <= 48 && CellCurrency.codes($0.key) != nil }.values
            .reduce(0, +)
    }

    /// Returns true if `count` covers nearly all values. A few exceptions are allowed, such as the total rows at the
    /// end of a short table.
    private func nearlyAll(_ count: Int) -> Bool {
        count > 0 && filledRows - count <= max(filledRows / 20, count >= 4 ? 2 : count >= 2 ? 1 : 0)
    }

    /// True if at least 90% of the rows have a value.
    package var isMostlyFilled: Bool { filledRows * 10 >= rows * 9 }
    /// True if at least 10% of the rows are empty or zero.
    package var isSparse: Bool { nonzeroRows * 10 <= rows * 9 }
    package var isTime: Bool { nearlyAll(times) }
    package var isSerialTime: Bool { nearlyAll(serialTimes + times) }
    package var isTimeOfDay: Bool { nearlyAll(timesOfDay) }
    /// True if nearly all values are numbers. They need not be money.
    package var isAmount: Bool { nearlyAll(amounts) && !isTime }
    /// True if the values are numbers, and most of them have cents.
    package var isMoney: Bool { isAmount && amountsWithCents * 2 > filledRows }
    package var isEmail: Bool { emails * 2 > filledRows }
    package var isCurrency: Bool { nearlyAll(currencies) }
    package var isMultiWordName: Bool { multiWordNames * 2 > filledRows }
    package var isTextWithoutDigits: Bool { textsWithoutDigits * 2 > filledRows }
    package var isMasked: Bool { masked * 2 > filledRows }
    package var isYesOrNo: Bool {
        !valueCounts.isEmpty && valueCounts.keys.allSatisfy { ColumnProfile.yesOrNo($0) != nil }
    }
    package var isFreeText: Bool { freeTexts * 2 > filledRows }
    package var isUppercaseCode: Bool { uppercaseCodes * 2 > filledRows }
    package var endsInDigit: Bool { nearlyAll(valuesEndingInDigit) }
    /// True if every value is a cross, a tick or a yes.
    package var isCheckMark: Bool {
        !valueCounts.isEmpty
            && valueCounts.keys.allSatisfy {
                ColumnProfile.checkMarks.contains($0.lowercased()) || ColumnProfile.yesOrNo($0) == true
            }
    }
    /// True if hardly any value occurs twice.
    package var isMostlyDistinct: Bool { valueCounts.values.reduce(0, +) - valueCounts.count <= valueCounts.count / 20 }

    /// Returns true if a cell is ticked, says yes, or says "returned".
    package static func isTicked(_ text: String) -> Bool {
        yesOrNo(text) == true || checkMarks.contains(text.lowercased()) || StatusWords.meaning(text) == .returned
    }

    private static let checkMarks = ["x", "✓", "✔", "√"]

    /// Parses yes or no in many languages. Returns nil for anything else.
    package static func yesOrNo(_ text: String) -> Bool? {
        switch text.lowercased() {
        case "yes", "y", "true", "1", "1.0", "ja", "j", "oui", "o", "si", "sí", "sì", "s", "sim", "tak", "evet", "ano",
            "igen",
            "да", "так", "是", "はい", "済", "済み", "○", "◯", "완료", "입금", "已收", "예", "네", "ναι", "نعم", "כן", "ใช่", "có",
            "ya", "sudah":
            true
        case "no", "n", "false", "0", "0.0", "nein", "non", "não", "nie", "nee", "nej", "nei", "hayır", "ne", "nem",
            "нет",
            "ні",
            "否", "いいえ", "未", "未済", "×", "미입금", "미완료", "未收", "아니오", "아니요", "όχι", "οχι", "لا", "לא", "ไม่", "ไม่ใช่",
            "không", "tidak", "belum",
            "not yet", "noch nicht", "pas encore":
            false
        default: nil
        }
    }
}
