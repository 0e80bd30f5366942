// How a file tells its cells apart: the way in which most of its rows have the same number of them.

extension Dialect {
    /// nil if no way makes columns.
    static func find(_ text: TextStream) throws(Refusal) -> Dialect? {
        var best: (dialect: Dialect, score: Double)?
        for separator in [0x2C, 0x3B, 0x09, 0x7C] as [UInt8] {
            // Exports with tabs often write quotes as they stand: 12" is a length.
            for quotes in separator == 0x09 ? [true, false] : [true] {
                let dialect = Dialect(separator: separator, quotes: quotes)
                let score = try score(text, dialect)
                if score > best?.score ?? 0 { best = (dialect, score) }
            }
        }
        return best?.dialect
    }

    private static let sampleRows = 300

    /// Higher the more rows are as wide as most, and the more columns that makes.
    private static func score(_ text: TextStream, _ dialect: Dialect) throws(Refusal) -> Double {
        let rows = DelimitedRows(text, dialect)
        try rows.rewind()
        var widths: [Int: Int] = [:]
        var count = 0
        while count < sampleRows {
            // A quote that is never closed: not this way.
            guard let next = try? rows.next() else { break }
            if next.isBlank { continue }
            count += 1
            widths[next.count, default: 0] += 1
        }
        let usual = widths.filter { $0.key > 1 }.max { ($0.value, $0.key) < ($1.value, $1.key) }
        guard let usual, count > 0 else { return 0 }
        let share = Double(usual.value) / Double(count)
        // Fewer rows of the same text: a quote swallowed some of them.
        return share * share * (1 + Double(min(usual.key, 20)) / 20) * (1 + Double(usual.value) / Double(sampleRows))
    }
}
