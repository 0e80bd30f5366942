// Extracts the export time from a file name or a title, such as order_export_2025-10-28-08-00-12.csv,
// Report-Nov-02-2025.csv or 导出时间：2025-10-02 09:00:00.
import Model
import Tables

enum ExportTime {
    /// Returns all times in the text. Each is rounded up, so a date without a time means the end of that day. `order`
    /// is the date order of the file's rows, if it is known.
    static func times(in text: String, _ zone: ZoneTable, _ order: DateOrder? = nil) -> [Int64] {
        var rest = text[...]
        var times: [Int64] = []
        var previous: Character = " "
        while let first = rest.first {
            let isTokenStart =
                first.isWholeNumber
                ? !previous.isWholeNumber
                : first.isLetter && (!previous.isLetter || first.isUppercase && previous.isLowercase)
            guard isTokenStart, let (day, end) = date(startingAt: rest, order) else {
                previous = rest.removeFirst()
                continue
            }
            (rest, previous) = (rest[end...], "0")
            let midnight = day * CivilTime.millisecondsPerDay
            if date(startingAt: rest, order) == nil, let hour = take(below: 24, &rest),
                let minute = take(below: 60, &rest)
            {
                let seconds = (hour * 60 + minute) * 60 + (take(below: 60, &rest) ?? 59)
                times.append(zone.timestamp(ofLocal: midnight + seconds * 1_000))
            } else {
                times.append(zone.timestamp(ofLocal: midnight + CivilTime.millisecondsPerDay) - 1)
            }
        }
        return times
    }

    /// Cuts the three fields of a date from the start of the text, and lets `CellTime` interpret them.
    private static func date(startingAt text: Substring, _ order: DateOrder?) -> (day: Int64, end: String.Index)? {
        for (widths, yearIndex) in [([4, 2, 2], 0), ([2, 2, 4], 2)] {
            var rest = text
            let fields = widths.map { field(maxDigits: $0, &rest) }
            let words = fields.filter { Int($0) == nil }
            guard (2_000..<2_100).contains(Int(fields[yearIndex]) ?? 0), Int(fields[2]) != nil,
                words.allSatisfy({ TimeWords.month(named: String($0)) != nil })
            else { continue }
            // Numbers in front of a year are a date only if the same separator follows both, as in 02.11.2025.
            let (separator, second) = (text[fields[0].endIndex], text[fields[1].endIndex])
            if yearIndex == 2 && words.isEmpty && (separator != second || separator.isWholeNumber) { continue }
            let time = Array(fields.joined(separator: "/").utf8).withUnsafeBytes { CellTime($0) }
            if let day = time?.day(separator == "." ? .dayFirst : order) { return (day, rest.startIndex) }
        }
        return nil
    }

    /// Consumes any separators, and then a word or a number. Numbers may run together, as in 20251002.
    private static func field(maxDigits: Int, _ rest: inout Substring) -> Substring {
        rest = rest.drop { "-_.,:/ T年月日时分".contains($0) }
        let digits = rest.prefix(maxDigits).prefix { $0.isASCII && $0.isWholeNumber }
        let field = digits.isEmpty ? rest.prefix(while: \.isLetter) : digits
        rest = rest[field.endIndex...]
        return field
    }

    /// Consumes the next field only if it is a number below `limit`.
    private static func take(below limit: Int64, _ text: inout Substring) -> Int64? {
        var rest = text
        guard let number = Int64(field(maxDigits: 2, &rest)), number < limit else { return nil }
        text = rest
        return number
    }
}
