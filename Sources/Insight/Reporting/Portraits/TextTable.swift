// A table with one row per distinct string, such as each region or product. A shard finds a row by the string's numeric
// code, so each string is copied only once. Codes differ between shards, so tables are merged by comparing the strings
// themselves.
import Rules

/// Totals that can be computed for each shard and then summed.
package protocol Mergeable: Sendable {
    mutating func add(_ other: Self)
}

extension Int: Mergeable {
    package mutating func add(_ other: Int) { self += other }
}

extension Array: Mergeable where Element: Mergeable {
    /// Adds element by element. The other array must not be longer.
    package mutating func add(_ other: [Element]) { for index in other.indices { self[index].add(other[index]) } }
}

struct TextTable<Row: Mergeable>: Mergeable {
    /// A text and its row. The text is stored as bytes, which is how rules compare it. Swift strings would treat
    /// differently composed accents as equal.
    typealias Entry = (text: [UInt8], row: Row)

    private(set) var entries: [Entry] = []
    private var indexByCode: [UInt32: Int] = [:]
    /// The index of each text in `entries`. It stays empty until another table is added.
    private var indexByText: [[UInt8]: Int] = [:]
    private let emptyRow: Row

    init(emptyRow: Row) { self.emptyRow = emptyRow }

    /// Updates the row for the text with this code. All calls must be for the same shard, and must precede `add`.
    mutating func update(code: UInt32, _ portrait: Portrait, _ body: (inout Row) -> Void) {
        if let index = indexByCode[code] { return body(&entries[index].row) }
        indexByCode[code] = entries.count
        entries.append(([UInt8](portrait.text(withCode: code)), emptyRow))
        body(&entries[entries.count - 1].row)
    }

    mutating func add(_ other: TextTable) {
        indexByCode = [:]
        for index in indexByText.count..<entries.count { indexByText[entries[index].text] = index }
        for entry in other.entries {
            if let index = indexByText[entry.text] {
                entries[index].row.add(entry.row)
            } else {
                indexByText[entry.text] = entries.count
                entries.append(entry)
            }
        }
    }

    /// The row for a text, which is empty if the table lacks the text.
    subscript(text: [UInt8]) -> Row {
        (indexByText[text] ?? entries.firstIndex { $0.text == text }).map { entries[$0].row } ?? emptyRow
    }

    /// Returns the `limit` highest-ranked entries. Ties are broken by byte order.
    func top<Rank: Comparable>(_ limit: Int, by rank: (Row) -> Rank) -> [Entry] {
        func precedes(_ one: Entry, _ other: Entry) -> Bool {
            let (first, second) = (rank(one.row), rank(other.row))
            return first == second ? one.text.lexicographicallyPrecedes(other.text) : first > second
        }
        var top: [Entry] = []
        for entry in entries {
            if top.count == limit {
                guard let last = top.last, precedes(entry, last) else { continue }
                top.removeLast()
            }
            top.insert(entry, at: top.firstIndex { precedes(entry, $0) } ?? top.count)
        }
        return top
    }
}
