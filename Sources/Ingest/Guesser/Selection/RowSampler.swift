// Reads every row of a table once, to profile its columns and to choose the rows in which they are compared.
//
// The sample is spread evenly over the table. It is then topped up until it has a few rows of every kind, however rare
// and however late. A kind is a form of cell in a column, one of a column's first values, or the outcome of comparing
// two amounts in a row. So the sampler needs no knowledge of refunds or discounts
// (docs/development/decisions/0087-every-row-is-profiled.md).
import Tables

final class RowSampler {
    /// Adjacent rows of one order, which are kept or dropped together.
    private final class Piece {
        /// The pieces with the lowest ranks are kept. Ranks are scattered over the table.
        let rank: UInt64
        /// The hash of the order number.
        let key: UInt64
        /// The first piece of a long order, which may be the only one to state its customer or total.
        let head: Piece?
        var rows: [(position: Int, row: Row.Copy)] = []

        init(rank: UInt64, key: UInt64, head: Piece?) { (self.rank, self.key, self.head) = (rank, key, head) }
    }

    /// Keeps the lowest-ranking `capacity` rows of one kind, each as the piece that holds it. All kinds use the same
    /// ranks, so a common kind chooses rows that the even sample has anyway, and does not skew it.
    private final class Reservoir {
        private let capacity: Int
        private var entries: [Piece] = []
        private(set) var worstRank = UInt64.max

        init(capacity: Int) { self.capacity = capacity }

        func offer(_ piece: Piece) {
            guard piece.rank < worstRank else { return }
            entries.append(piece)
            guard entries.count == 2 * capacity else { return }
            entries = pieces
            worstRank = entries[capacity - 1].rank
        }

        var pieces: [Piece] { Array(entries.sorted { $0.rank < $1.rank }.prefix(capacity)) }
    }

    /// The rows to keep of each kind. That is enough for the checks that rest on statistics.
    private static let rowsPerKind = 32
    /// So many of a column's first distinct words, such as statuses or currencies, are kinds of their own.
    private static let maxWords = 20
    private static let rowsPerWord = 2
    /// So many adjacent rows share a rank, so that they stay together even if the order number is not known yet.
    private static let rowsPerRank = 32
    private static let rowsPerPiece = 16
    /// The most amounts of one row to compare with each other.
    private static let maxComparedAmounts = 16
    /// The multiples of this number spread evenly over all 64-bit values.
    private static let goldenRatio: UInt64 = 0x9E37_79B9_7F4A_7C15

    private unowned let table: Table
    private let key: Int?
    private let quantity: Int?
    private let counters: [ColumnCounter]
    /// Whether each column's name allows it to hold money or a quantity.
    private let isCompared: [Bool]
    private let even: Reservoir
    /// The rows whose order number also occurs further up, with other orders in between.
    private let recurring = Reservoir(capacity: rowsPerKind)
    private var byKind: [Int: Reservoir] = [:]
    /// A cache of each kind's `worstRank`, which turns most rows away without a lookup in `byKind`.
    private var cutoffs = Array(repeating: (kind: -1, rank: UInt64.max), count: 1 << 10)
    private var seenKeys: Set<UInt64> = []
    private var piece: Piece?
    private var amounts: [(column: Int, magnitude: Double)] = []
    private(set) var rowCount = 0
    /// The number of the last row that may be another header.
    private(set) var lastHeaderRow = 0
    /// The currency is not known yet, so the rows are checked for both kinds.
    private(set) var splitCells: (withCents: SplitCells, withoutCents: SplitCells)

    /// Reads up to `limit` rows. `key` and `quantity` are the columns that probably hold the order number and the
    /// quantity.
    init(_ table: Table, limit: Int = .max, key: Int? = nil, quantity: Int? = nil) throws(Refusal) {
        (self.table, self.key, self.quantity) = (table, key, quantity)
        counters = table.columns.map { _ in ColumnCounter() }
        isCompared = table.columns.map { $0.hasAny(.money) || !$0.hasAny([.number, .phone, .time, .incidental]) }
        even = Reservoir(capacity: table.evenSampleRows)
        splitCells = (SplitCells(table.columns, hasCents: true), SplitCells(table.columns, hasCents: false))
        try table.rewind()
        var position = 0
        while rowCount < limit, let row = try table.rows.next() {
            position += 1
            if table.mayBeHeader(row) { lastHeaderRow = row.number }
            if row.exclusion == nil { add(row, at: position) }
        }
    }

    var profiles: [ColumnProfile] { counters.map { ColumnProfile($0, rows: rowCount) } }

    private func add(_ row: Row, at position: Int) {
        let columns = 0..<min(row.count, counters.count)
        var hasTime = false
        for column in columns where counters[column].classify(row, column).contains(.time) { hasTime = true }
        if table.isDecoration(row, hasTime: hasTime) { return }
        splitCells.withCents.check(row)
        splitCells.withoutCents.check(row)
        let (piece, isContinuation) = piece(for: row)
        piece.rows.append((position, row.copy))
        even.offer(piece)
        rowCount += 1
        amounts.removeAll(keepingCapacity: true)
        for (column, counter) in zip(columns, counters) {
            let (cell, isRepeat) = (counter.cell, counter.count(row, column))
            // It matters whether the further rows of an order repeat a cell, as they do with an order's discount.
            let place = !isContinuation ? 0 : isRepeat ? 1 : 2
            offer(piece, as: .form, column, Int(cell.form.rawValue) * 3 + place)
            if let index = cell.index, index < RowSampler.maxWords, cell.form.isDisjoint(with: [.amount, .time]) {
                offer(piece, as: .word, column, index)
            }
            if cell.magnitude > 0, isCompared[column], amounts.count < RowSampler.maxComparedAmounts {
                amounts.append((column, cell.magnitude))
            }
        }
        offer(piece, as: .width, 0, columns.count)
        compareAmounts(in: piece)
    }

    /// Returns the piece for a row, and whether the row continues the order above it. A row without an order number
    /// does, so in a table without numbers a rare row is kept with its neighbours.
    private func piece(for row: Row) -> (Piece, isContinuation: Bool) {
        // The first rows have the rank 0, and so are always kept.
        let rank = UInt64(rowCount / RowSampler.rowsPerRank) &* RowSampler.goldenRatio
        let number = key.map { StableHash.of(row[$0]) } ?? StableHash.empty
        if let last = piece, number == last.key || number == StableHash.empty {
            if last.rows.count < RowSampler.rowsPerPiece { return (last, true) }
            let next = Piece(rank: rank, key: last.key, head: last.head ?? last)
            piece = next
            return (next, true)
        }
        let next = Piece(rank: rank, key: number, head: nil)
        if !seenKeys.insert(number).inserted { recurring.offer(next) }
        piece = next
        return (next, false)
    }

    /// Compares each pair of the row's amounts, also as a unit price and a total.
    private func compareAmounts(in piece: Piece) {
        func outcome(_ one: Double, _ other: Double) -> Int {
            ParsedSample.areEqual(one, other) ? 0 : one < other ? 1 : 2
        }
        let units = amounts.first { $0.column == quantity }?.magnitude ?? 1
        for (index, one) in amounts.enumerated() {
            for other in amounts[..<index] {
                let (low, high) = (min(one.magnitude, other.magnitude), max(one.magnitude, other.magnitude))
                let outcomes = outcome(one.magnitude, other.magnitude) * 3 + outcome(low * units, high)
                offer(piece, as: .comparison, one.column, other.column * 9 + outcomes)
            }
        }
    }

    private enum Aspect: Int { case form, word, width, comparison }

    private func offer(_ piece: Piece, as aspect: Aspect, _ column: Int, _ detail: Int) {
        let kind = detail << 24 | column << 2 | aspect.rawValue
        let slot = Int((UInt64(truncatingIfNeeded: kind) &* RowSampler.goldenRatio) >> 54)
        if cutoffs[slot].kind == kind && piece.rank >= cutoffs[slot].rank { return }
        let reservoir =
            byKind[kind] ?? Reservoir(capacity: aspect == .word ? RowSampler.rowsPerWord : RowSampler.rowsPerKind)
        reservoir.offer(piece)
        (byKind[kind], cutoffs[slot]) = (reservoir, (kind, reservoir.worstRank))
    }

    /// Returns the sample in the order of the table.
    func sample() throws(Refusal) -> [Row.Copy] {
        var rows: [Int: Row.Copy] = [:]
        for piece in ([even, recurring] + byKind.values).flatMap(\.pieces) {
            for (position, row) in (piece.head?.rows ?? []) + piece.rows { rows[position] = row }
        }
        if rows.count < rowCount { try addEarlierRowsOfRecurringNumbers(to: &rows) }
        return rows.sorted { $0.key < $1.key }.map(\.value)
    }

    /// A refund may come long after its sale, and a till may reuse a number. The earlier rows have been dropped by
    /// then, so only such a table is read a second time.
    private func addEarlierRowsOfRecurringNumbers(to rows: inout [Int: Row.Copy]) throws(Refusal) {
        guard let key else { return }
        var missing = Dictionary(recurring.pieces.map { ($0.key, RowSampler.rowsPerPiece) }, uniquingKeysWith: max)
        let end = recurring.pieces.map { $0.rows[0].position }.max() ?? 0
        try table.rewind()
        for position in stride(from: 1, to: end, by: 1) {
            guard let row = try table.rows.next() else { return }
            let number = StableHash.of(row[key])
            guard let count = missing[number], count > 0, row.exclusion == nil, !table.isDecoration(row) else {
                continue
            }
            (rows[position], missing[number]) = (row.copy, count - 1)
        }
    }
}
