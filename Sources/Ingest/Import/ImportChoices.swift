// What a user said, so that it need not be found out.
import Model

package struct ImportChoices: Sendable {
    /// What a user may name a column for, by its option.
    package enum Role: String, CaseIterable, Sendable {
        case order, buyer, time, amount, quantity, refunded

        /// `none` says that a table has no such column.
        var isOptional: Bool { [.order, .quantity, .refunded].contains(self) }
    }

    /// What the numbers in a column of discounts are.
    package enum DiscountForm: String, Sendable {
        case money, percent
    }

    /// Names of columns. Each holds for the tables that have it.
    package var columns: [Role: String] = [:]
    /// The only sheet of workbooks that is read.
    package var sheet: String?
    /// When the files were written, ms since 1970: they tell orders as they were then.
    package var exported: Int64?
    /// Of times that have none.
    package var zone: String?
    package var currency: String?
    package var dates: DateOrder?
    /// "." or ",".
    package var decimal: UInt8?
    package var discounts: DiscountForm?
    /// The statuses that are sales; all others are not.
    package var sales: [String] = []
    /// A customer is named on his first row only.
    package var isNamedOnce = false
    /// Those that are none, where the rest is known, or counts.
    package var otherStatuses: [String] = []

    package init() {}

    /// nil if the user named none, or one that this table does not have.
    func column(_ role: Role, in table: Table) -> Int? {
        guard let wanted = columns[role], !lacks(role) else { return nil }
        return table.column(named: wanted) ?? (role == .buyer ? halves(in: table)?.given : nil)
    }

    /// Of `--buyer 'First name+Last name'`.
    func halves(in table: Table) -> (given: Int, family: Int)? {
        guard let wanted = columns[.buyer], !table.columns.contains(where: { $0.text == wanted }) else { return nil }
        let parts = wanted.split(separator: "+").map { table.column(named: String($0)) }
        guard parts.count == 2, let given = parts[0], let family = parts[1] else { return nil }
        return (given, family)
    }

    /// The user said that no column has this role.
    func lacks(_ role: Role) -> Bool { role.isOptional && columns[role]?.lowercased() == "none" }

    /// Of the tables of each file, those that are to be read.
    func sheets(of files: [[Table]]) throws(Refusal) -> [[Table]] {
        guard let sheet else { return files }
        let all = files.joined().compactMap(\.sheet)
        guard all.isEmpty || all.contains(where: { $0.lowercased() == sheet.lowercased() }) else {
            throw Refusal(
                "--sheet: there is no sheet '\(sheet)' with a table. There are \(all.joined(separator: ", "))")
        }
        return files.map { $0.filter { $0.sheet.map { $0.lowercased() == sheet.lowercased() } ?? true } }
    }

    /// A name that none of the tables has is mistyped.
    func check(_ role: Role, against tables: [Table]) throws(Refusal) {
        guard let wanted = columns[role], !lacks(role), let first = tables.first,
            tables.allSatisfy({ column(role, in: $0) == nil })
        else { return }
        var seen: Set = [""]
        let all = tables.flatMap { $0.columns.map(\.text) }.filter { seen.insert($0).inserted }
        let hint = Spelling.nearest(wanted, among: all).map { "; did you mean '\($0)'?" } ?? ":"
        let subject = tables.count == 1 ? "\(first.name) has no" : "no table has a"
        throw Refusal(
            "\(subject) column '\(wanted)' for --\(role.rawValue)\(hint) There are \(all.joined(separator: ", "))")
    }
}
