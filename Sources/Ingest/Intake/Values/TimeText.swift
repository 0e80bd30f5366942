// Parses times from strings: timestamps with a time zone, local times and plain dates.
import Model

package enum TimeText {
    case timestamp(Int64)
    /// A wall-clock time, in ms since 1970 as if it were UTC.
    case local(Int64)
    /// A date without a time of day, represented as midnight at the start of that day.
    case date(Int64)

    /// Returns nil if `text` is not a time.
    package init?(_ text: UnsafeRawBufferPointer) {
        if let timestamp = CivilTime.parse(text.trimmed) {
            self = .timestamp(timestamp)
        } else {
            self.init(TimeText.withoutRegion(text.trimmed)) { $0.date() ?? $0.rfc5322DatePart() }
        }
    }

    /// Removes the region that Java appends, as in `2025-09-14T10:00:00+02:00[Europe/Berlin]`. The offset is
    /// sufficient.
    private static func withoutRegion(_ text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        guard text.last == UInt8(ascii: "]"), let bracket = text.lastIndex(of: UInt8(ascii: "[")) else { return text }
        return UnsafeRawBufferPointer(rebasing: text[..<bracket])
    }

    /// Removes a trailing `Z`, so that the text is parsed as a local time.
    static func withoutUTCDesignator(_ text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        text.last == UInt8(ascii: "Z") ? UnsafeRawBufferPointer(rebasing: text.dropLast()) : text
    }

    /// Parses a time such as `14.09.2025 10:12`. Every country that writes dates with dots puts the day first.
    package init?(dotted text: UnsafeRawBufferPointer) { self.init(text) { $0.dottedDatePart() } }

    private init?(_ text: UnsafeRawBufferPointer, _ date: (inout Reader) -> Int64?) {
        var reader = Reader(bytes: text.trimmed)
        guard let day = date(&reader) else { return nil }
        // Debezium and XML Schema write a plain date as `2025-09-14Z`.
        if reader.isAtEnd || reader.bytes[reader.cursor...].elementsEqual("Z".utf8) {
            self = .date(day)
            return
        }
        guard let time = reader.time(), let offset = reader.offset() else { return nil }
        switch offset {
        case .none: self = .local(day + time)
        case .some(let offset): self = .timestamp(day + time - offset)
        }
    }

    private struct Reader {
        let bytes: UnsafeRawBufferPointer
        var cursor = 0
        /// True if the time has no separators, as in 20250914161231.
        var isCompact = false

        var isAtEnd: Bool { cursor == bytes.count }

        init(bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

        private mutating func number(_ digits: ClosedRange<Int>) -> Int64? {
            let start = cursor
            var value: Int64 = 0
            while cursor < bytes.count, cursor - start < digits.upperBound, bytes[cursor] &- 0x30 < 10 {
                value = value * 10 + Int64(bytes[cursor] &- 0x30)
                cursor += 1
            }
            return cursor - start >= digits.lowerBound ? value : nil
        }

        private mutating func take(_ characters: StaticString) -> Bool {
            guard cursor < bytes.count else { return false }
            for index in 0..<characters.utf8CodeUnitCount where characters.utf8Start[index] == bytes[cursor] {
                cursor += 1
                return true
            }
            return false
        }

        /// Reads a date that starts with the year, and returns the start of that day in ms since 1970.
        mutating func date() -> Int64? {
            guard let year = number(4...4) else { return nil }
            let separator = cursor < bytes.count ? bytes[cursor] : 0
            isCompact = separator &- 0x30 < 10
            if !isCompact && !take("-/") { return nil }
            guard let month = number(isCompact ? 2...2 : 1...2),
                isCompact || cursor < bytes.count && bytes[cursor] == separator
            else { return nil }
            if !isCompact { cursor += 1 }
            return number(isCompact ? 2...2 : 1...2).flatMap { Reader.startOfDay(year, month, $0) }
        }

        /// Reads a date such as `Sun, 14 Sep 2025`, as used in email and HTTP (RFC 5322). Rewinds to the start of the
        /// text first.
        mutating func rfc5322DatePart() -> Int64? {
            cursor = 0
            if let comma = bytes.firstIndex(of: UInt8(ascii: ",")), comma <= 9 { cursor = comma + 1 }
            while take(" ") {}
            guard let day = number(1...2), take(" "), let month = monthName(), take(" "), let year = number(4...4)
            else {
                return nil
            }
            return Reader.startOfDay(year, month, day)
        }

        private mutating func monthName() -> Int64? {
            guard cursor + 3 <= bytes.count else { return nil }
            let name = String(decoding: bytes[cursor..<cursor + 3], as: UTF8.self).lowercased()
            let months = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
            guard let index = months.firstIndex(of: name) else { return nil }
            cursor += 3
            return Int64(index) + 1
        }

        mutating func dottedDatePart() -> Int64? {
            guard let day = number(1...2), take("."), let month = number(1...2), take("."), let year = number(4...4)
            else { return nil }
            return Reader.startOfDay(year, month, day)
        }

        private static func startOfDay(_ year: Int64, _ month: Int64, _ day: Int64) -> Int64? {
            guard (1...12).contains(month), day >= 1, day <= CivilTime.daysInMonth(year: year, month: month) else {
                return nil
            }
            return CivilTime.day(year: year, month: month, day: day) * CivilTime.millisecondsPerDay
        }

        /// Reads a time of day, in ms since midnight.
        mutating func time() -> Int64? {
            let hasSeparator = take("Tt ")
            guard hasSeparator || isCompact, let hour = number(isCompact && !hasSeparator ? 2...2 : 1...2) else {
                return nil
            }
            let hasColons = cursor < bytes.count && bytes[cursor] == UInt8(ascii: ":")
            if hasColons { cursor += 1 }
            guard let minute = number(2...2) else { return nil }
            var second: Int64 = 0
            if hasColons ? take(":") : cursor < bytes.count && bytes[cursor] &- 0x30 < 10 {
                guard let parsedSecond = number(2...2) else { return nil }
                second = parsedSecond
            }
            var milliseconds: Int64 = 0
            if take(".,") {
                var unit: Int64 = 100
                let start = cursor
                while let digit = number(1...1) { (milliseconds, unit) = (milliseconds + digit * unit, unit / 10) }
                if cursor == start { return nil }
            }
            guard hour <= 23, minute <= 59, second <= 60 else { return nil }
            return ((hour * 60 + minute) * 60 + second) * 1_000 + milliseconds
        }

        /// Reads the UTC offset, in ms. Returns `.some(nil)` if the text has no offset, and nil if the remaining text
        /// is not a valid offset.
        mutating func offset() -> Int64?? {
            while take(" ") {}
            if isAtEnd { return .some(nil) }
            let rest = String(decoding: bytes[cursor...], as: UTF8.self)
            if ["Z", "UTC", "GMT", "z", "+0000 UTC"].contains(rest) { return 0 }
            let isNegative = bytes[cursor] == UInt8(ascii: "-")
            guard take("+-"), let hours = number(2...2) else { return nil }
            _ = take(":")
            let minutes = isAtEnd ? 0 : number(2...2)
            guard let minutes, isAtEnd, hours <= 23, minutes <= 59 else { return nil }
            return (isNegative ? -1 : 1) * (hours * 60 + minutes) * 60_000
        }
    }
}
