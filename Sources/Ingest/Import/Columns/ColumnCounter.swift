// Counts the forms and the values in one column of an imported table, row by row. `ColumnProfile` is the result.

final class ColumnCounter {
    struct Cell {
        var form: CellForm = []
        /// The amount without its sign, or 0 if the cell is no amount.
        var magnitude = 0.0
        /// The position in `values`, if the value is among them.
        var index: Int?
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
    private(set) var cell = Cell()
    private var cellsByHash: [UInt64: Cell] = [:]
    private var previousHash = StableHash.empty
    private var classifier = CellForm.Classifier()

    /// Sets `cell` without counting it, because its form helps to decide whether the row counts.
    func classify(_ row: Row, _ column: Int) -> CellForm {
        let hash = StableHash.of(row[column])
        if row[column].isEmpty {
            cell = Cell()
        } else if hash == cell.hash {
            return cell.form
        } else if let known = cellsByHash[hash] {
            cell = known
        } else {
            let (form, magnitude) = classifier.classify(row, column)
            cell = Cell(form: form, magnitude: magnitude, hash: hash)
        }
        return cell.form
    }

    /// Counts the cell that was classified last, and returns whether it repeats the previous value.
    func count(_ row: Row, _ column: Int) -> Bool {
        if row[column].isEmpty { return false }
        if cell.index == nil, values.count < ColumnProfile.maxDistinctValues {
            if values.isEmpty { firstRow = row.number }
            cell.index = values.count
            cellsByHash[cell.hash] = cell
            values.append((row.text(column), 0))
        }
        if let index = cell.index { values[index].rows += 1 }
        if let index = forms.firstIndex(where: { [form = cell.form] in $0.form == form }) {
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
