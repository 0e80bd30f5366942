// Parses customer attribute values, such as a date of birth, and order dimension values, such as a category.
// docs/development/details/portraits.md lists the accepted forms.

package enum PortraitValue {
    /// A number attribute is stored in millionths.
    package static let numberScale: Int64 = 1_000_000
    package static let numbers = (1 - 1_000_000_000_000 * numberScale)..<(1_000_000_000_000 * numberScale)
    /// A date attribute is stored as the integer YYYYMMDD.
    package static let dates: ClosedRange<Int64> = 1900_01_01...2199_12_31

    @inline(__always)
    package static func trimmed(_ text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte >= 0x09 && byte <= 0x0D }
        var (start, end) = (0, text.count)
        while start < end && isBlank(text[start]) { start += 1 }
        while start < end && isBlank(text[end - 1]) { end -= 1 }
        return UnsafeRawBufferPointer(rebasing: text[start..<end])
    }

    /// Returns the stored form of a trimmed date, number, flag or consent, or nil if the text is not of that type.
    package static func integer(_ text: UnsafeRawBufferPointer, as type: PortraitSchema.AttributeType) -> Int64? {
        switch type {
        case .date: date(text)
        case .number: number(text)
        case .consent:
            consentWords.first { matches(text, lowercase: $0.word) }?.kind.rawValue ?? integer(text, as: .flag)
        case .flag: flag(text).map { $0 ? 1 : 0 }
        case .text, .contact: nil
        }
    }

    private static func number(_ text: UnsafeRawBufferPointer) -> Int64? {
        guard let decimal = try? Decimal(text) else { return nil }
        // `rounded` cannot handle a very large number of decimal places. A value with more than 30 places rounds to
        // zero anyway.
        if decimal.scale > 30 { return 0 }
        let value = try? decimal.rounded(to: 6).withoutTrailingZeros.minorUnits(exponent: 6)
        return value.flatMap { numbers.contains($0) ? $0 : nil }
    }

    private static func date(_ text: UnsafeRawBufferPointer) -> Int64? {
        var (parts, part, digits) = (SIMD4<Int64>.zero, 0, 0)
        for byte in text {
            if byte == UInt8(ascii: "T") || byte == UInt8(ascii: " ") { break }
            if (0x30...0x39).contains(byte), digits < 8 {
                (parts[part], digits) = (parts[part] * 10 + Int64(byte - 0x30), digits + 1)
            } else if (UInt8(ascii: "-")...UInt8(ascii: "/")).contains(byte), part < 2, digits > 0 {
                (part, digits) = (part + 1, 0)
            } else {
                return nil
            }
        }
        guard part == 0 || part == 2 && parts[1] < 100 && parts[2] < 100 else { return nil }
        let date = part == 0 ? parts[0] : (parts[0] * 100 + parts[1]) * 100 + parts[2]
        return isDate(date) ? date : nil
    }

    package static func isDate(_ date: Int64) -> Bool {
        let (month, day) = (date / 100 % 100, date % 100)
        return dates.contains(date) && (1...12).contains(month) && day >= 1
            && day <= CivilTime.daysInMonth(year: date / 10_000, month: month)
    }

    /// Formats a stored date, such as 19800517, as `1980-05-17`.
    package static func text(ofDate date: Int64) -> String {
        let digits = Array(String(date))
        return "\(String(digits[..<4]))-\(String(digits[4..<6]))-\(String(digits[6...]))"
    }

    private static let consentWords: [(word: [UInt8], kind: ConsentStatement.Kind)] = [
        (Array("implied".utf8), .implied), (Array("pending".utf8), .pending), (Array("confirmed".utf8), .confirmed),
    ]
    private static let wordPairs: [(yes: String, no: String)] = [
        ("true", "false"), ("yes", "no"), ("y", "n"), ("1", "0"), ("on", "off"), ("subscribed", "unsubscribed"),
        ("granted", "denied"), ("是", "否"), ("同意", "拒绝"),
    ]
    private static let optPrefixes = ["opted_", "opted-", "opted ", "opted", "opt_", "opt-", "opt ", "opt"]
    private static let flagWords: [(word: [UInt8], value: Bool)] =
        (wordPairs + optPrefixes.map { (yes: "\($0)in", no: "\($0)out") })
        .flatMap { [(Array($0.yes.utf8), true), (Array($0.no.utf8), false)] }

    private static func flag(_ text: UnsafeRawBufferPointer) -> Bool? {
        for index in flagWords.indices where matches(text, lowercase: flagWords[index].word) {
            return flagWords[index].value
        }
        return nil
    }

    /// Compares `text` with a lower-case word, ignoring ASCII case.
    @inline(__always)
    package static func matches(_ text: UnsafeRawBufferPointer, lowercase word: [UInt8]) -> Bool {
        text.count == word.count && text.elementsEqual(word) { ($0 >= 0x41 && $0 <= 0x5A ? $0 | 0x20 : $0) == $1 }
    }
}
