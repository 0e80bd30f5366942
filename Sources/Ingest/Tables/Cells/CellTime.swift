// Parses dates and times as people and spreadsheets write them: 14.09.2025, 9/14/25 8:12 PM, Sep 14, 2025, 2025年9月14日.
import Intake
import Model

/// Whether the day or the month comes first in a numeric date.
package enum DateOrder: String, Sendable {
    case dayFirst = "dmy"
    case monthFirst = "mdy"
}

package struct CellTime: Equatable {
    /// The date in days since 1970 when read day first, or nil if that reading is invalid.
    package var dayFirst: Int64?
    /// The date in days since 1970 when read month first, or nil if that reading is invalid.
    package var monthFirst: Int64?
    /// The time of day in ms since midnight, or nil for a date without a time.
    package var timeOfDay: Int64?
    /// The UTC offset in ms, or nil if the text specifies no zone.
    package var offset: Int64?

    /// Whether the two readings give different valid dates.
    package var isAmbiguous: Bool { dayFirst != nil && monthFirst != nil && dayFirst != monthFirst }

    package func day(_ order: DateOrder?) -> Int64? {
        guard isAmbiguous else { return dayFirst ?? monthFirst }
        return order == .monthFirst ? monthFirst : order == .dayFirst ? dayFirst : nil
    }

    /// Returns nil if the text is not a date or a date with a time.
    package init?(_ text: UnsafeRawBufferPointer) {
        guard text.count >= 6, text.count <= 72 else { return nil }
        // A run of 15 or 16 digits, such as 2000011111111111, is an order number and not a compact date.
        if text.count == 15 || text.count == 16, text.allSatisfy({ $0 &- 0x30 < 10 }) { return nil }
        // Most exports write times like 2025-09-14 10:12:00, which `TimeText` would parse twice.
        let plain = text.count == 19 ? CivilTime.parse(text, assumingUTC: true).map(TimeText.local) : nil
        if let parsed = plain ?? TimeText(text) {
            let milliseconds: Int64
            switch parsed {
            case .timestamp(let timestamp):
                let utcOffset = CellTime.offset(atEndOf: text)
                (milliseconds, offset) = (timestamp + utcOffset, utcOffset)
            case .local(let local): milliseconds = local
            case .date(let day): milliseconds = day
            }
            let day = CivilTime.floorDivide(milliseconds, CivilTime.millisecondsPerDay)
            (dayFirst, monthFirst) = (day, day)
            if case .date = parsed { return }
            timeOfDay = milliseconds - day * CivilTime.millisecondsPerDay
            return
        }
        var reader = TimeScanner(text)
        guard reader.read() else { return nil }
        (dayFirst, monthFirst) = reader.days()
        if dayFirst == nil && monthFirst == nil { return nil }
        timeOfDay = reader.timeOfDay
        offset = reader.timeOfDay == nil ? nil : reader.offset
    }

    /// Returns whether the date uses dots, as in 14.09.2025. Nearly every country that writes dates this way puts the
    /// day first.
    package static func isDotted(_ text: String) -> Bool {
        let parts = text.drop { !$0.isNumber }.split(separator: ".", maxSplits: 2, omittingEmptySubsequences: false)
        return parts.count == 3 && parts[..<2].allSatisfy { (1...2).contains($0.count) && $0.allSatisfy(\.isNumber) }
    }

    /// Returns the UTC offset in ms of a suffix such as +02:00, -0400 or +09, or 0 if there is no such suffix.
    private static func offset(atEndOf text: UnsafeRawBufferPointer) -> Int64 {
        guard let sign = text.lastIndex(where: { $0 == 0x2B || $0 == 0x2D }), text[..<sign].contains(0x3A) else {
            return 0
        }
        let digits = text[(sign + 1)...].filter { $0 &- 0x30 < 10 }.map { Int64($0 &- 0x30) }
        guard digits.count == 2 || digits.count == 4 else { return 0 }
        let minutes = (digits[0] * 10 + digits[1]) * 60 + (digits.count == 4 ? digits[2] * 10 + digits[3] : 0)
        return minutes * (text[sign] == 0x2D ? -60_000 : 60_000)
    }

    /// Parses a time of day such as `19:40:12` or `7:40 PM` into ms since midnight. Returns nil for anything else.
    package static func timeOfDay(_ text: UnsafeRawBufferPointer) -> Int64? {
        guard text.count >= 4, text.count <= 16, text.prefix(3).contains(0x3A) else { return nil }
        var reader = TimeScanner(text)
        return reader.read() && reader.isTimeOnly ? reader.timeOfDay : nil
    }

    /// Parses a numeric time: a spreadsheet's days since 1899-12-30, or seconds or ms since 1970. `serialDateOffset`
    /// corrects the day count for spreadsheets that use a later epoch.
    package init?(number text: UnsafeRawBufferPointer, serialDateOffset: Int64 = 0) {
        // Spreadsheets in some locales write a decimal comma, as in 45914,425.
        let withDecimalPoint = text.contains(0x2C) ? text.map { $0 == 0x2C ? 0x2E : $0 } : []
        let read = withDecimalPoint.isEmpty ? try? Decimal(text) : withDecimalPoint.withUnsafeBytes { try? Decimal($0) }
        guard let number = read, number.coefficient > 0 else { return nil }
        var milliseconds: Int64
        if let seconds = try? number.converted(rate: Decimal(coefficient: 1, scale: 0), exponent: 0),
            seconds > 600_000_000
        {
            milliseconds = seconds > 100_000_000_000 ? seconds : seconds * 1_000
            offset = 0
        } else {
            // Round to whole seconds to remove floating-point noise.
            let day = Decimal(coefficient: 86_400, scale: 0)
            guard let seconds = try? number.converted(rate: day, exponent: 0), seconds > 20_000 * 86_400,
                seconds < 80_000 * 86_400
            else { return nil }
            milliseconds = (seconds + (serialDateOffset - 25_569) * 86_400) * 1_000
        }
        guard milliseconds < Limits.latestTime else { return nil }
        let day = CivilTime.floorDivide(milliseconds, CivilTime.millisecondsPerDay)
        milliseconds -= day * CivilTime.millisecondsPerDay
        (dayFirst, monthFirst) = (day, day)
        timeOfDay = offset == nil && milliseconds == 0 ? nil : milliseconds
    }
}

/// Scans the numbers and words of a date and time, in any order.
private struct TimeScanner {
    private let text: UnsafeRawBufferPointer
    private var cursor = 0
    private var numbers: (Int64, Int64, Int64) = (0, 0, 0)
    /// The number of digits in each entry of `numbers`.
    private var digits: (Int, Int, Int) = (0, 0, 0)
    /// How many entries of `numbers` have been read.
    private var count = 0
    private var month: Int64?
    /// Whether the word for `month` may instead be a weekday, as `mar` is in Spanish, French and Italian.
    private var mayBeWeekday = false
    private var isAfternoon: Bool?
    private(set) var timeOfDay: Int64?
    private(set) var offset: Int64?

    init(_ text: UnsafeRawBufferPointer) { self.text = text }

    var isTimeOnly: Bool { count == 0 && month == nil }

    mutating func read() -> Bool {
        while cursor < text.count {
            let byte = text[cursor]
            let isRead: Bool
            switch byte {
            case 0x30...0x39: isRead = readNumber()
            case 0x2B where timeOfDay != nil, 0x2D where timeOfDay != nil && (count == 3 || month != nil):
                isRead = readOffset()
            case 0x20, 0x2C, 0x2D, 0x2E, 0x2F, 0x09, 0x28, 0x29, 0x3B, 0x27, 0x5B, 0x5D:
                (isRead, cursor) = (true, cursor + 1)
            case 0x41...0x5A, 0x61...0x7A, 0x80...: isRead = readWord()
            default: isRead = false
            }
            if !isRead { return false }
        }
        if mayBeWeekday && count == 3 { month = nil }
        if let isAfternoon, let twelveHourTime = timeOfDay {
            let hour = twelveHourTime / 3_600_000
            guard hour <= 12 else { return isAfternoon }
            timeOfDay = twelveHourTime + (isAfternoon ? (hour == 12 ? 0 : 12) : hour == 12 ? -12 : 0) * 3_600_000
        }
        return true
    }

    private mutating func number() -> (value: Int64, digits: Int) {
        let start = cursor
        var value: Int64 = 0
        while cursor < text.count, text[cursor] &- 0x30 < 10, cursor - start < 9 {
            value = value * 10 + Int64(text[cursor] &- 0x30)
            cursor += 1
        }
        return (value, cursor - start)
    }

    private mutating func readNumber() -> Bool {
        let (value, width) = number()
        if cursor < text.count, text[cursor] == 0x3A, timeOfDay == nil { return readTimeOfDay(value) }
        // After a complete date, a dot or an `h` may separate hours from minutes, as in 14/01/2025 15.05 or 15h05.
        let hasDay = count == 3 || month != nil && count == 2
        if hasDay, timeOfDay == nil, cursor + 2 < text.count, text[cursor] == 0x2E || text[cursor] | 0x20 == 0x68,
            text[cursor + 1] &- 0x30 < 10, text[cursor + 2] &- 0x30 < 10
        {
            return readTimeOfDay(value)
        }
        guard width <= 4, count < 3 else { return false }
        switch count {
        case 0: (numbers.0, digits.0) = (value, width)
        case 1: (numbers.1, digits.1) = (value, width)
        default: (numbers.2, digits.2) = (value, width)
        }
        count += 1
        return true
    }

    private mutating func readTimeOfDay(_ hour: Int64) -> Bool {
        cursor += 1
        let minute = number()
        guard hour <= 24, minute.digits == 2, minute.value <= 59 else { return false }
        var milliseconds = (hour * 60 + minute.value) * 60_000
        if cursor < text.count, text[cursor] == 0x3A {
            cursor += 1
            let second = number()
            guard second.digits == 2, second.value <= 60 else { return false }
            milliseconds += second.value * 1_000
            if cursor + 1 < text.count, text[cursor] == 0x2E || text[cursor] == 0x2C, text[cursor + 1] &- 0x30 < 10 {
                cursor += 1
                var fraction = number()
                while fraction.digits > 3 { fraction = (fraction.value / 10, fraction.digits - 1) }
                while fraction.digits < 3 { fraction = (fraction.value * 10, fraction.digits + 1) }
                milliseconds += fraction.value
            }
        }
        timeOfDay = milliseconds
        return true
    }

    private mutating func readOffset() -> Bool {
        let isNegative = text[cursor] == 0x2D
        cursor += 1
        var (value, width) = number()
        guard width > 0 else { return true }
        if width <= 2 {
            value *= 100
            if cursor < text.count, text[cursor] == 0x3A {
                cursor += 1
                value += number().value
            }
        }
        let milliseconds = (value / 100 * 60 + value % 100) * 60_000
        guard value <= 1_400 else { return false }
        offset = (offset ?? 0) + (isNegative ? -milliseconds : milliseconds)
        return true
    }

    private mutating func readWord() -> Bool {
        let start = cursor
        while cursor < text.count,
            text[cursor] >= 0x80 || (text[cursor] | 0x20) >= 0x61 && (text[cursor] | 0x20) <= 0x7A
        { cursor += 1 }
        let written = String(decoding: text[start..<cursor], as: UTF8.self)
        let spelled = ColumnName.normalised(written)
        let word = Weekdays.removingIdeographs(from: spelled)
        if word.isEmpty && !spelled.isEmpty || Weekdays.isName(word) { return true }
        if month == nil || mayBeWeekday, let found = TimeWords.month(word) {
            (month, mayBeWeekday) = (found, Weekdays.isAbbreviation(word))
        } else if let meridiem = TimeWords.meridiems[word]
            ?? (timeOfDay == nil || written == "Sa" ? nil : TimeWords.trailingMeridiems[word])
        {
            isAfternoon = meridiem
        } else if word == "a" || word == "p", let end = endOfMeridiem() {
            (isAfternoon, cursor) = (word == "p", end)
        } else if let hours = TimeWords.zones[word] {
            offset = Int64(hours * 3_600_000)
        } else {
            // An order number such as `PO-2025-03-14` is not a date with a weekday.
            let beginsCode =
                cursor - start == 2 && start == 0 && cursor < text.count && text[cursor] > 0x2C && text[cursor] != 0x2E
            return TimeWords.fillerWords.contains(word) || Weekdays.isAbbreviation(word) && !beginsCode
        }
        return true
    }

    /// Returns the index after the `m` in `p.m.` or `p. m.`.
    private func endOfMeridiem() -> Int? {
        guard cursor < text.count, text[cursor] == 0x2E else { return nil }
        var next = cursor + 1
        // A non-breaking space is the two bytes C2 A0.
        while next < text.count, text[next] == 0x20 || text[next] == 0xC2 || text[next] == 0xA0 { next += 1 }
        return next < text.count && text[next] | 0x20 == 0x6D ? next + 1 : nil
    }

    /// Returns the date in days since 1970, first in its day-first reading and then in its month-first reading.
    func days() -> (Int64?, Int64?) {
        func year(_ value: Int64, _ digits: Int) -> Int64 {
            digits == 4 ? value : digits == 2 ? value + (value < 70 ? 2_000 : 1_900) : -1
        }
        func day(_ year: Int64, _ month: Int64, _ day: Int64) -> Int64? {
            guard year >= 1_900, year < 2_200, (1...12).contains(month), day >= 1,
                day <= CivilTime.daysInMonth(year: year, month: month)
            else { return nil }
            return CivilTime.day(year: year, month: month, day: day)
        }
        if let month {
            guard count == 2 else { return (nil, nil) }
            let found =
                digits.0 == 4
                ? day(numbers.0, month, numbers.1) : day(year(numbers.1, digits.1), month, numbers.0)
            return (found, found)
        }
        guard count == 3 else { return (nil, nil) }
        if digits.0 == 4 || numbers.0 > 31 {
            let found = day(year(numbers.0, digits.0), numbers.1, numbers.2)
            return (found, found)
        }
        let last = year(numbers.2, digits.2)
        return (day(last, numbers.1, numbers.0), day(last, numbers.0, numbers.1))
    }
}

package enum TimeWords {
    fileprivate static func month(_ word: String) -> Int64? {
        if word.hasPrefix("juil") || word.hasPrefix("lug") { return 7 }
        return months[String(word.prefix(3))]
    }

    /// Recognises a month name in free text. The word must be a full name or have three or four letters, so `Nov`,
    /// `Sept` and `November` match, but `Marketing` does not.
    package static func month(named text: String) -> Int64? {
        let word = ColumnName.normalised(text)
        return word.count >= 3 && (word.count <= 4 || names.contains(word)) ? month(word) : nil
    }

    private static let names = Set(
        """
        january february march april august september october november december januar februar marz oktober dezember \
        janvier fevrier avril juillet aout septembre octobre novembre decembre enero febrero marzo abril junio julio agosto \
        septiembre octubre noviembre diciembre gennaio febbraio aprile maggio giugno luglio settembre ottobre dicembre \
        januari februari maart augustus janeiro fevereiro marco junho julho setembro outubro novembro dezembro
        """.split(separator: " ").map(String.init))

    private static let months: [String: Int64] = {
        let names = [
            "jan ene gen sty oca янв", "feb fev lut sub фев", "mar mrz mae mrt мар", "apr avr abr kwi nis апр",
            "may mai mag mei maj май мая", "jun jui giu cze haz июн", "jul lip tem июл", "aug aou ago agu agt sie авг",
            "sep set wrz eyl сен", "oct okt ott out paz eki окт", "nov lis kas ноя", "dec dez dic des gru ara дек",
        ]
        var months: [String: Int64] = [:]
        for (index, words) in names.enumerated() {
            for word in words.split(separator: " ") { months[String(word)] = Int64(index + 1) }
        }
        return months
    }()

    /// Words for AM and PM. The value is true for PM.
    fileprivate static let meridiems: [String: Bool] = [
        "am": false, "pm": true, "上午": false, "下午": true, "午前": false, "午後": true, "오전": false, "오후": true, "晚上": true,
    ]

    /// Words that mean AM or PM only when they follow a time. `Sa`, spelled so, means Saturday.
    fileprivate static let trailingMeridiems: [String: Bool] = ["sa": false, "ch": true, "ص": false, "م": true]

    /// UTC offsets in hours. CST and IST can each mean three zones, so a time with either abbreviation is treated as
    /// having no zone.
    fileprivate static let zones: [String: Int] = [
        "utc": 0, "gmt": 0, "z": 0, "wet": 0, "west": 1, "bst": 1, "cet": 1, "mez": 1, "cest": 2, "mesz": 2, "eet": 2,
        "eest": 3,
        "msk": 3, "est": -5, "edt": -4, "cdt": -5, "mst": -7, "mdt": -6, "pst": -8, "pdt": -7, "jst": 9, "kst": 9,
        "hkt": 8,
        "sgt": 8, "aest": 10, "aedt": 11,
    ]

    fileprivate static let fillerWords: Set<String> = [
        "t", "at", "hs", "h", "hrs", "ore", "uur", "klo", "kl", "las", "as", "alle", "um", "uhr", "de", "del", "den",
        "le", "of", "th", "st", "nd", "rd", "年", "년", "cst", "ist", "г", "di", "do",
    ]
}
