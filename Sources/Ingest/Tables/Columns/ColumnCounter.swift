// Counts the forms and the values in one column of an imported table, row by row. `ColumnProfile` is the result.

package final class ColumnCounter {
    package struct Cell {
        package var form: CellForm = []
        /// The amount without its sign, or 0 if the cell is no amount.
        package var magnitude = 0.0
        /// The position in `values`, if the value is among them.
        package var index: Int?
        fileprivate var hash = StableHash.empty
    }

    /// The column's first distinct values, up to `ColumnProfile.maxDistinctValues`.
    private(set) var values: [(text: String, rows: Int)] = []
    /// The number of rows of each form, and the first value that had it. A column has few forms.
    private(set) var forms: [(form: CellForm, rows: Int, example: String)] = []
    private(set) var repeated = 0
    /// The number of the first row that has a value.
    private(set) var firstRow = 0
    private(set) var hasPercentFormat = false
    /// The cell that was classified last.
    package private(set) var cell = Cell()
    /// The cells of `values`.
    private var knownCells: [Cell] = []
    /// A hash table of indexes into `knownCells`. A dictionary would hash every cell of the table a second time.
    private var slots = [Int16?](repeating: nil, count: 1_021)
    private var previousHash = StableHash.empty
    private var classifier = CellForm.Classifier()

    package init() {}

    /// Sets `cell` without counting it, because its form helps to decide whether the row counts.
    package func classify(_ row: Row, _ column: Int) -> CellForm {
        let hash = StableHash.of(row[column])
        if row[column].isEmpty {
            cell = Cell()
        } else if hash == cell.hash {
            return cell.form
        } else if let index = slots[slot(of: hash)] {
            cell = knownCells[Int(index)]
        } else {
            let (form, magnitude) = classifier.classify(row, column)
            cell = Cell(form: form, magnitude: magnitude, hash: hash)
        }
        return cell.form
    }

    /// Returns the slot that holds the cell with this hash, or else a free one.
    private func slot(of hash: UInt64) -> Int {
        var slot = Int(hash % UInt64(slots.count))
        while let index = slots[slot], knownCells[Int(index)].hash != hash { slot = (slot + 1) % slots.count }
        return slot
    }

    /// Counts the cell that was classified last, and returns whether it repeats the previous value.
    package func count(_ row: Row, _ column: Int) -> Bool {
        if row[column].isEmpty { return false }
        if cell.index == nil, values.count < ColumnProfile.maxDistinctValues {
            if values.isEmpty { firstRow = row.number }
            cell.index = values.count
            slots[slot(of: cell.hash)] = Int16(values.count)
            knownCells.append(cell)
            values.append((row.text(column), 0))
        }
        if let index = cell.index { values[index].rows += 1 }
        if let index = forms.indices.first(where: { forms[$0].form == cell.form }) {
            forms[index].rows += 1
        } else {
            forms.append((cell.form, 1, row.text(column)))
        }
        if row.isPercent(column) { hasPercentFormat = true }
        guard cell.hash == previousHash else {
            previousHash = cell.hash
            return false
        }
        repeated += 1
        return true
    }
}
