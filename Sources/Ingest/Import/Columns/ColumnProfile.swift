// Classifies the values of a column, independently of its name.
import Model

/// Counts how many values of each kind a column has in the sample, which is the first rows of the table.
struct ColumnProfile {
    /// The number of rows in the sample, including those in which this column is empty.
    private(set) var rows = 0
    /// The number of rows that have a value.
    private(set) var filledRows = 0
    /// The number of values that are a date, with or without a time of day.
    private(set) var times = 0
    /// The count of numbers that may be spreadsheet serial dates or Unix timestamps.
    private(set) var serialTimes = 0
    /// The number of values that are a time of day without a date.
    private(set) var timesOfDay = 0
    /// The number of values that are numbers.
    private(set) var amounts = 0
    /// The number of rows that have a non-zero number.
    private(set) var nonzeroRows = 0
    /// The number of amounts that have non-zero cents or are `0.00`. A value such as `17.00` does not count, because a
    /// spreadsheet may format any number that way.
    private(set) var amountsWithCents = 0
    /// The number of values that look like email addresses.
    private(set) var emails = 0
    /// The number of three-letter currency codes.
    private(set) var currencies = 0
    /// The number of currency codes, symbols and names, such as `EUR`, `€` and `Euro`.
    private(set) var currencyWords = 0
    /// The number of values with spaces and no digits, such as full names.
    private(set) var multiWordNames = 0
    /// The number of values with letters and no digits, such as full, first or last names.
    private(set) var textsWithoutDigits = 0
    /// The number of phrases, with or without digits, such as `2 croissants`.
    private(set) var freeTexts = 0
    /// The number of values that have only upper-case letters and digits, such as booking codes.
    private(set) var uppercaseCodes = 0
    /// The number of values that have no spaces and end in a digit, such as `#1042` and `INV-17`.
    private(set) var valuesEndingInDigit = 0
    /// The number of values that are masked with asterisks, such as `138****1111`.
    private(set) var masked = 0
    /// The number of values that equal the previous value.
    private(set) var repeated = 0
    /// Whether a workbook displays any of the numbers as a percentage.
    private(set) var hasPercentFormat = false
    /// The first non-empty value.
    private(set) var example = ""
    /// The number of rows for each distinct value, for up to `maxDistinctValues` values.
    private(set) var valueCounts: [String: Int] = [:]
    private var previous = ""

    static let maxDistinctValues = 200

    mutating func add(_ row: Row, _ column: Int) {
        rows += 1
        let bytes = row[column]
        if bytes.isEmpty { return }
        filledRows += 1
        let text = String(decoding: bytes, as: UTF8.self)
        if example.isEmpty { example = text }
        if row.isPercent(column) { hasPercentFormat = true }
        if text == previous { repeated += 1 }
        previous = text
        if valueCounts.count < ColumnProfile.maxDistinctValues || valueCounts[text] != nil {
            valueCounts[text, default: 0] += 1
        }
        if CellTime.timeOfDay(bytes) != nil { timesOfDay += 1 }
        if CellTime(bytes) != nil { times += 1 } else if CellTime(number: bytes) != nil { serialTimes += 1 }
        if let amount = CellAmount.shape(bytes) {
            amounts += 1
            if amount.isNonzero { nonzeroRows += 1 }
            if let separator = amount.decimalSeparator, bytes.dropLast(2).last == separator,
                !text.hasSuffix("00") || !amount.isNonzero
            {
                amountsWithCents += 1
            }
        }
        if let atSign = bytes.firstIndex(of: 0x40), atSign > 0, bytes[atSign...].contains(0x2E) { emails += 1 }
        if bytes.count == 3, Currencies.exponent(text.uppercased()) != nil { currencies += 1 }
        if bytes.count <= 48, CellCurrency.codes(text) != nil { currencyWords += 1 }
        if text.contains("**") { masked += 1 }
        if text.contains(" "), !text.contains(where: \.isNumber) { multiWordNames += 1 }
        if bytes.contains(0x20), bytes.count(where: { $0 >= 0x61 && $0 <= 0x7A || $0 >= 0x80 }) > 2 {
            freeTexts += 1
        }
        if text.contains(where: \.isLetter), !text.contains(where: { $0.isNumber || "@_#/".contains($0) }) {
            textsWithoutDigits += 1
        }
        if bytes.count >= 5, bytes.allSatisfy({ $0 >= 0x41 && $0 <= 0x5A || $0 &- 0x30 < 10 }) { uppercaseCodes += 1 }
        if bytes.last.map({ $0 &- 0x30 < 10 }) == true, bytes.count <= 40, !bytes.contains(0x20) {
            valuesEndingInDigit += 1
        }
    }

    /// Returns true if `count` covers nearly all values. A few exceptions are allowed, such as the total rows at the
    /// end of a short table.
    private func nearlyAll(_ count: Int) -> Bool {
        count > 0 && filledRows - count <= max(filledRows / 20, count >= 4 ? 2 : count >= 2 ? 1 : 0)
    }

    /// True if at least 90% of the rows have a value.
    var isMostlyFilled: Bool { filledRows * 10 >= rows * 9 }
    /// True if at least 10% of the rows are empty or zero.
    var isSparse: Bool { nonzeroRows * 10 <= rows * 9 }
    var isTime: Bool { nearlyAll(times) }
    var isSerialTime: Bool { nearlyAll(serialTimes + times) }
    var isTimeOfDay: Bool { nearlyAll(timesOfDay) }
    /// True if nearly all values are numbers. They need not be money.
    var isAmount: Bool { nearlyAll(amounts) && !isTime }
    /// True if the values are numbers, and most of them have cents.
    var isMoney: Bool { isAmount && amountsWithCents * 2 > filledRows }
    var isEmail: Bool { emails * 2 > filledRows }
    var isCurrency: Bool { nearlyAll(currencies) }
    var isMultiWordName: Bool { multiWordNames * 2 > filledRows }
    var isTextWithoutDigits: Bool { textsWithoutDigits * 2 > filledRows }
    var isMasked: Bool { masked * 2 > filledRows }
    var isYesOrNo: Bool { !valueCounts.isEmpty && valueCounts.keys.allSatisfy { ColumnProfile.yesOrNo($0) != nil } }
    var isFreeText: Bool { freeTexts * 2 > filledRows }
    var isUppercaseCode: Bool { uppercaseCodes * 2 > filledRows }
    var endsInDigit: Bool { nearlyAll(valuesEndingInDigit) }
    /// True if every value is a cross, a tick or a yes.
    var isCheckMark: Bool {
        !valueCounts.isEmpty
            && valueCounts.keys.allSatisfy {
                ColumnProfile.checkMarks.contains($0.lowercased()) || ColumnProfile.yesOrNo($0) == true
            }
    }
    /// True if hardly any value occurs twice.
    var isMostlyDistinct: Bool { valueCounts.values.reduce(0, +) - valueCounts.count <= valueCounts.count / 20 }

    /// Returns true if a cell is ticked, says yes, or says "returned".
    static func isTicked(_ text: String) -> Bool {
        yesOrNo(text) == true || checkMarks.contains(text.lowercased()) || StatusWords.meaning(text) == .returned
    }

    private static let checkMarks = ["x", "✓", "✔", "√"]

    /// Parses yes or no in many languages. Returns nil for anything else.
    static func yesOrNo(_ text: String) -> Bool? {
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
