// Adds a column to a table by looking up each row's customer in a table of customers.

final class LookupRows: RowSource {
    private let table: Table
    private let key: Int
    private var values: [String: String] = [:]
    private let row = Row()

    init(_ table: Table, key: Int, in source: Table, key sourceKey: Int, value: Int) throws(Refusal) {
        (self.table, self.key) = (table, key)
        try source.rewind()
        while let row = try source.rows.next() {
            guard let id = CustomerText.identifier(row[sourceKey]) else { continue }
            if let earlier = values.updateValue(row.text(value), forKey: id), earlier != row.text(value) {
                throw Refusal(
                    "\(source.name), row \(row.number): an earlier row also has the customer '\(id)'. Keep one of them")
            }
        }
    }

    func rewind() throws(Refusal) { try table.rows.rewind() }

    func next() throws(Refusal) -> Row? {
        guard let original = try table.rows.next() else { return nil }
        row.begin(original.number, from: original.copy, width: table.columns.count)
        if let id = CustomerText.identifier(row[key]), let value = values[id] { row.append(Array(value.utf8)) }
        row.endCell()
        return row
    }
}
