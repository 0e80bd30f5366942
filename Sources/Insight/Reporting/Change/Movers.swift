// The customers, regions or values of a dimension whose revenue rose and fell most between two periods.

struct Movers: Mergeable {
    struct Row: Sendable {
        /// A customer's id, or a value.
        let text: [UInt8]
        let now: Int128
        let before: Int128

        var difference: Int128 { now - before }
    }

    private static let maxRows = 5
    /// The largest change comes first. Ties go by text, so that the order of the shards does not matter.
    private(set) var gained: [Row] = []
    private(set) var lost: [Row] = []

    /// `text` is evaluated only if the row may be kept.
    mutating func add(_ text: @autoclosure () -> [UInt8], now: Int128, before: Int128) {
        var rows = now > before ? gained : lost
        let size = abs(now - before)
        guard size > 0, rows.count < Self.maxRows || size >= abs(rows[rows.count - 1].difference) else { return }
        let row = Row(text: text(), now: now, before: before)
        let index = rows.firstIndex {
            abs($0.difference) == size ? row.text.lexicographicallyPrecedes($0.text) : abs($0.difference) < size
        }
        rows.insert(row, at: index ?? rows.count)
        if rows.count > Self.maxRows { rows.removeLast() }
        if now > before { gained = rows } else { lost = rows }
    }

    mutating func add(_ other: Movers) {
        for row in other.gained + other.lost { add(row.text, now: row.now, before: row.before) }
    }
}
