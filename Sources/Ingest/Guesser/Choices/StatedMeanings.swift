// What the user says that a column's values mean (`--meaning COLUMN=VALUE=MEANING`). It overrides the status words.
import Tables

package enum RowMeaning: String, CaseIterable, Sendable {
    case sale, refund, refunded, nothing

    package var status: OrderStatus {
        switch self {
        case .sale: .sale
        case .refund: .refund
        case .refunded: .returned
        case .nothing: .gone
        }
    }

    package var detail: String {
        switch self {
        case .sale: "the row counts"
        case .refund: "the row is subtracted from an earlier sale"
        case .refunded: "the row is a sale that was refunded in full"
        case .nothing: "the row is left out"
        }
    }

    /// Returns the value of `--meaning` that gives this meaning to a column's value.
    package func entry(_ column: String, _ value: String) -> String {
        "\(column)=\(value)=\(rawValue)".split(whereSeparator: \.isNewline).joined(separator: " ")
    }
}

extension ImportChoices {
    /// Adds a value of `--meaning`, which replaces an earlier one for the same column and value.
    package mutating func addMeaning(_ entry: String) throws(Refusal) {
        let subject = Self.subject(ofMeaning: entry)
        guard subject.contains("="),
            let meaning = RowMeaning.allCases.first(where: { Self.key(entry) == "\(subject)=\($0.rawValue)" })
        else {
            throw Refusal(
                ofOption:
                    "--meaning: '\(entry)' is not of the form COLUMN=VALUE=MEANING, as in 'Type=Credit Note=refund'. "
                    + "The meanings are sale, refund, refunded and nothing")
        }
        meanings[subject] = meaning
        typedMeanings[subject] = entry
    }

    /// Returns the `COLUMN=VALUE` of a value of `--meaning`, in the form in which it is compared.
    package static func subject(ofMeaning entry: String) -> String {
        key(String(entry[..<(entry.lastIndex(of: "=") ?? entry.endIndex)]))
    }

    /// Keeps the punctuation, because the statuses `1` and `-1` differ.
    static func key(_ text: String) -> String { text.lowercased().filter { !$0.isWhitespace } }

    /// Throws if no table has a meaning's column. Its value may be missing, because the next export may have it.
    package func checkMeanings(against tables: [Table]) throws(Refusal) {
        let names = tables.flatMap { table in table.columns.indices.map { table.uniqueName(of: $0) } }
        let prefixes = names.map { Self.key("\($0)=") }
        for subject in meanings.keys.sorted() where !tables.isEmpty {
            if prefixes.contains(where: { subject.hasPrefix($0) }) { continue }
            let (column, all) = (subject.prefix { $0 != "=" }, names.joined(separator: ", "))
            throw Refusal(ofOption: "--meaning: no table of orders has a column '\(column)'. The columns are \(all)")
        }
    }

    /// Returns the values of `--meaning` that match no row, and so may be mistyped.
    package func unmatchedMeanings(in tables: [Table]) throws(Refusal) -> [String] {
        var unmatched = typedMeanings
        for table in tables {
            let stated = StatedMeanings(table, self)
            for column in stated.columns {
                for value in try stated.plausibleValues(in: column, of: table) {
                    unmatched[Self.key("\(table.uniqueName(of: column))=") + value] = nil
                }
            }
        }
        return unmatched.values.sorted()
    }
}

/// The meanings that apply to one table.
package struct StatedMeanings {
    private var byColumn: [Int: [String: RowMeaning]] = [:]
    /// The columns in which some value has a meaning.
    package private(set) var columns: [Int] = []
    /// Those of `columns` that give the kind of entry.
    private var kinds: [Int] = []

    package init(_ table: Table, _ choices: ImportChoices) {
        for column in table.columns.indices where !choices.meanings.isEmpty && !table.listsRefunds {
            let prefix = ImportChoices.key("\(table.uniqueName(of: column))=")
            for (subject, meaning) in choices.meanings where subject.hasPrefix(prefix) {
                byColumn[column, default: [:]][String(subject.dropFirst(prefix.count))] = meaning
            }
        }
        columns = byColumn.keys.sorted()
        kinds = columns.filter { table.givesKindOfEntry($0) }
    }

    package func of(_ value: String, in column: Int) -> RowMeaning? {
        statedValue(for: value, in: column).flatMap { byColumn[column]?[$0] }
    }

    /// The value `0` stands for zero in any form, and `*` for all other filled cells.
    private func statedValue(for cell: String, in column: Int) -> String? {
        guard let values = byColumn[column] else { return nil }
        let key = ImportChoices.key(cell)
        if values[key] != nil { return key }
        if values["0"] != nil, cell.amountShape?.isNonzero == false { return "0" }
        return cell.isEmpty ? nil : "*"
    }

    /// Returns the stated values that a row has, or that no row needs to have.
    fileprivate func plausibleValues(in column: Int, of table: Table) throws(Refusal) -> Set<String> {
        let all = Set(byColumn[column, default: [:]].keys)
        // A day book's mapping lists every kind of entry, and a mistyped kind that counts leads to a question.
        if namesSales(in: column) { return all }
        var missing = all.subtracting(["*", "cr"])
        // The profile has neither the rows of spending nor all values of a long column.
        try table.rewind()
        while !missing.isEmpty, let row = try table.rows.next() {
            if let value = statedValue(for: row.text(column), in: column) { missing.remove(value) }
        }
        return all.subtracting(missing)
    }

    package func of(_ row: Row, _ column: Int) -> RowMeaning? {
        columns.contains(column) ? of(row.text(column), in: column) : nil
    }

    package func isRefund(_ row: Row) -> Bool { columns.contains { of(row, $0) == .refund } }

    /// Returns whether the row is an entry of another kind, and not an order that does not count. A day book numbers
    /// each kind from 1, so receipt 7 must not cancel sale 7.
    package func isOtherEntry(_ row: Row) -> Bool { kinds.contains { of(row, $0) == .nothing } }

    /// Returns whether the user has said which kinds of entry are sales. No other kind may then count without a question.
    package func namesSales(in column: Int) -> Bool {
        kinds.contains(column) && byColumn[column]?.values.contains(.sale) == true
    }

    /// Returns whether these values need no question before the rows are read.
    func settles(_ values: [String], in column: Int) -> Bool {
        columns.contains(column) && (namesSales(in: column) || values.allSatisfy { of($0, in: column) != nil })
    }
}

extension Table {
    /// The column's name, or a position such as `#3` if it has none or repeats an earlier one.
    package func uniqueName(of column: Int) -> String {
        let text = columns[column].text
        return text.isEmpty || columns[..<column].contains { $0.text == text } ? "#\(column + 1)" : text
    }

    /// Returns whether a column says what kind of entry a row is, such as a sale or a receipt.
    package func givesKindOfEntry(_ column: Int) -> Bool {
        let (name, values) = (columns[column], profiles[column].valueCounts.keys)
        guard values.count < ColumnProfile.maxDistinctValues, !name.hasAny([.item, .paid, .customer, .shipping])
        else { return false }
        if name.isType { return true }
        guard values.count <= 20, profiles[column].isMostlyFilled else { return false }
        // A day book's own entries show this even under a name for a status.
        if values.contains(where: StatusWords.isBookkeeping) && !values.contains(where: StatusWords.isCancelled) {
            return values.contains(where: StatusWords.namesSale)
        }
        let isStatus = name.has(.status) && !["art", "vorgang", "kind"].contains(where: name.normalised.hasSuffix)
        return !isStatus && values.contains { StatusWords.isSaleEntry($0) || StatusWords.isInvoice($0) }
    }
}

extension String {
    package var amountShape: CellAmount.Shape? { Array(utf8).withUnsafeBytes { CellAmount.shape($0) } }
}
