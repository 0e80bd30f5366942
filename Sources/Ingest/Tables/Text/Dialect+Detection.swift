// Detects the dialect of a delimited file by choosing the one that gives the most rows the same number of cells.

extension Dialect {
    /// Returns the best dialect, or nil if none splits the rows into columns.
    package static func detect(_ text: TextStream) throws(Refusal) -> Dialect? {
        var best: (dialect: Dialect, score: Double)?
        for separator in [0x2C, 0x3B, 0x09, 0x7C] as [UInt8] {
            // Tab-separated exports often do not escape quotes, as in the length 12".
            for allowsQuotes in separator == 0x09 ? [true, false] : [true] {
                let dialect = Dialect(separator: separator, allowsQuotes: allowsQuotes)
                let score = try score(text, dialect)
                if score > best?.score ?? 0 { best = (dialect, score) }
            }
        }
        return best?.dialect
    }

    private static let sampleRows = 300

    /// Scores a dialect. The score grows with the most common row width and with the share of rows that have that
    /// width.
    private static func score(_ text: TextStream, _ dialect: Dialect) throws(Refusal) -> Double {
        let rows = DelimitedRows(text, dialect)
        try rows.rewind()
        var widths: [Int: Int] = [:]
        var count = 0
        while count < sampleRows {
            // Stop at a parse error, such as an unclosed quote, which suggests that this is the wrong dialect.
            guard let next = try? rows.next() else { break }
            if next.isBlank { continue }
            count += 1
            widths[next.count, default: 0] += 1
        }
        let commonWidth = widths.filter { $0.key > 1 }.max { ($0.value, $0.key) < ($1.value, $1.key) }
        guard let commonWidth, count > 0 else { return 0 }
        let share = Double(commonWidth.value) / Double(count)
        // The last factor favours more rows. If a dialect yields fewer rows from the same text, a misread quote has
        // swallowed some of them.
        return share * share * (1 + Double(min(commonWidth.key, 20)) / 20)
            * (1 + Double(commonWidth.value) / Double(sampleRows))
    }
}
