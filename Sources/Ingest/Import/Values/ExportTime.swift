// Extracts the export time from a file name or a title, such as order_export_2025-10-28-08-00-12.csv,
// Report-Nov-02-2025.csv or 导出时间：2025-10-02 09:00:00.
import Model

enum ExportTime {
    /// Returns all times in the text. Each is rounded up, so a date without a time means the end of that day. `order`
    /// is the date order of the file's rows, if it is known.
    static func times(in text: String, _ zone: ZoneTable, _ order: DateOrder? = nil) -> [Int64] {
        var reader = Reader(rest: Array(text)[...], order: order)
        var times: [Int64] = []
        var previous: Character = " "
        while let first = reader.rest.first {
            let isTokenStart =
                first.isWholeNumber
                ? !previous.isWholeNumber
                : first.isLetter && (!previous.isLetter || first.isUppercase && previous.isLowercase)
            if isTokenStart, let day = reader.date() {
                times.append(time(of: day, &reader, zone))
                previous = "0"
            } else {
                previous = first
                reader.rest = reader.rest.dropFirst()
            }
        }
        return times
    }

    /// Combines a date with the time of day that follows it, unless the following text is another date.
    private static func time(of day: Int64, _ reader: inout Reader, _ zone: ZoneTable) -> Int64 {
        let date = day * CivilTime.millisecondsPerDay
        var next = reader
        next.skipSeparators()
        guard next.date() == nil, let hour = reader.numberInRange(0...23), let minute = reader.numberInRange(0...59)
        else {
            return zone.timestamp(ofLocal: date + CivilTime.millisecondsPerDay) - 1
        }
        return zone.timestamp(
            ofLocal: date + ((hour * 60 + minute) * 60 + (reader.numberInRange(0...59) ?? 59)) * 1_000)
    }

    private struct Reader {
        var rest: ArraySlice<Character>
        let order: DateOrder?

        /// Parses a date and returns it in days since 1970. Consumes nothing if there is no date.
        mutating func date() -> Int64? {
            let start = rest
            if let day = yearFirst() ?? yearLast(start) { return day }
            rest = start
            return nil
        }

        /// Parses dates such as 20251002, 2025-10-02, 2025年10月2日 and 2025-Nov-02.
        private mutating func yearFirst() -> Int64? {
            guard let year = year(), let month = numberInRange(1...12) ?? month(), let day = numberInRange(1...31)
            else { return nil }
            return Reader.day(year, month, day)
        }

        /// Parses dates such as Nov-02-2025, 2 November 2025 and 02.11.2025.
        private mutating func yearLast(_ start: ArraySlice<Character>) -> Int64? {
            rest = start
            if let month = month() {
                guard let day = numberInRange(1...31) else { return nil }
                return year().flatMap { Reader.day($0, month, day) }
            }
            guard let first = numberInRange(1...31) else { return nil }
            let separator = rest.first
            if let month = month() { return year().flatMap { Reader.day($0, month, first) } }
            guard let separator, !separator.isWholeNumber, let second = numberInRange(1...31), rest.first == separator,
                let year = year()
            else {
                return nil
            }
            let (dayFirst, monthFirst) = (Reader.day(year, second, first), Reader.day(year, first, second))
            guard let dayFirst, let monthFirst, dayFirst != monthFirst else { return dayFirst ?? monthFirst }
            // Dates with dots have the day first.
            return separator == "." || order == .dayFirst ? dayFirst : order == .monthFirst ? monthFirst : nil
        }

        private static func day(_ year: Int64, _ month: Int64, _ day: Int64) -> Int64? {
            guard (1...12).contains(month), day <= CivilTime.daysInMonth(year: year, month: month) else { return nil }
            return CivilTime.day(year: year, month: month, day: day)
        }

        mutating func skipSeparators() { rest = rest.drop { "-_.,:/ T年月日时分".contains($0) } }

        private mutating func year() -> Int64? {
            let saved = rest
            skipSeparators()
            if let value = number(4...4), (2_000..<2_100).contains(value) { return value }
            rest = saved
            return nil
        }

        private mutating func month() -> Int64? {
            let saved = rest
            skipSeparators()
            let word = rest.prefix { $0.isLetter }
            rest = rest.dropFirst(word.count)
            if let month = TimeWords.month(named: String(word)) { return month }
            rest = saved
            return nil
        }

        /// Parses a number of one or two digits within `range`, after any separators. Consumes nothing if there is
        /// none.
        mutating func numberInRange(_ range: ClosedRange<Int64>) -> Int64? {
            let saved = rest
            skipSeparators()
            if let value = number(1...2), range.contains(value) { return value }
            rest = saved
            return nil
        }

        private mutating func number(_ width: ClosedRange<Int>) -> Int64? {
            let found = rest.prefix(width.upperBound).prefix { $0.isASCII && $0.isWholeNumber }
            guard found.count >= width.lowerBound else { return nil }
            rest = rest.dropFirst(found.count)
            return Int64(String(found))
        }
    }
}
