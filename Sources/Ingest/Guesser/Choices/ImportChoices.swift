// The options of `rfmd import`. Each one overrides something that the importer would otherwise detect.
import Intake
import Model
import Tables

package struct ImportChoices: Sendable {
    /// The roles that a user can assign to a column. The raw value is the name of the option.
    package enum Role: String, CaseIterable, Sendable {
        case order, buyer, guest, time, amount, quantity, refunded
        case currency = "currency-column"

        /// Whether the option accepts `none`, which means that the table has no such column.
        var isOptional: Bool { [.order, .guest, .quantity, .refunded, .currency].contains(self) }
    }

    /// How to interpret the numbers in a discount column.
    package enum DiscountForm: String, Sendable {
        case money, percent
    }

    /// What an invoice is that has been issued but not paid.
    package enum Unpaid: String, Sendable {
        case sale, nothing
    }

    /// What the rows without a date, a customer and a number are.
    package enum Undated: String, Sendable {
        case subtotals, items
    }

    /// The column name for each role. A name applies to every table that has such a column.
    package var columns: [Role: String] = [:]
    /// The column name for each declared customer attribute or order dimension (`--column`), or `none` to skip it.
    package var portraitColumns: [String: String] = [:]
    /// The sheets to read from each workbook, separated by commas, or `all`.
    package var sheet: String?
    /// What each file or sheet contains, by its name in lower case.
    package var tableRoles: [String: TableRole] = [:]
    /// When the files were exported, in ms since 1970. The files show each order's state at that time.
    package var exportTime: Int64?
    /// The time zone for times that do not specify one.
    package var zone: String?
    package var currency: String?
    package var dateOrder: DateOrder?
    /// The decimal separator: `.` or `,`.
    package var decimalSeparator: UInt8?
    package var discounts: DiscountForm?
    package var unpaid: Unpaid?
    package var undated: Undated?
    /// Which of a payment provider's rows repeat the shop's orders.
    package var overlap: SaleOverlap?
    package var conflicts = ConflictAnswers()
    /// True for `--overlap none`, with which every table has sales of its own.
    package var keepsSalesApart = false
    /// True if the provider's input has `overlap: none`. That has the same effect, if a table has payments.
    package var separatesPayments = false
    /// The statuses that count as sales. If any are given, no other status counts.
    package var saleStatuses: [String] = []
    /// Whether a customer appears only on their first row, so that an empty cell means the customer above.
    package var inheritsCustomerFromAbove = false
    /// The statuses that do not count as sales. Other known statuses keep their meaning, and unknown statuses count as
    /// sales.
    package var nonSaleStatuses: [String] = []
    /// What the user says that the values of consent columns mean, by `consentKey`.
    package private(set) var consentValues: [String: ConsentMeaning] = [:]
    /// What the user says that values mean for their rows, by `subject(ofMeaning:)`.
    var meanings: [String: RowMeaning] = [:]
    /// The same entries as they were typed.
    var typedMeanings: [String: String] = [:]

    /// The value of `--order` that makes one order of a customer's rows of one day.
    package static let customerDay = "customer-day"
    var groupsByDay: Bool { columns[.order] == Self.customerDay }
    /// The value of `--order` for items that each repeat their order's total, and have no order number.
    package static let sameTotal = "same-total"
    var groupsByTotal: Bool { columns[.order] == Self.sameTotal }

    package init() {}

    /// Adds a comma-separated list, in which each entry is `VALUE`, `COLUMN=VALUE` or `COLUMN=*`.
    package mutating func addConsentValues(_ list: String, meaning: ConsentMeaning) throws(Refusal) {
        for entry in list.split(separator: ",") {
            let earlier = consentValues.updateValue(meaning, forKey: ImportChoices.consentKey(String(entry)))
            if let earlier, earlier != meaning {
                throw Refusal(
                    FileProblem(.answers, cell: String(entry)),
                    "'\(entry)' is listed under both --\(earlier.rawValue) and --\(meaning.rawValue)")
            }
        }
    }

    package static func consentKey(_ entry: String) -> String { key(entry).filter { $0 != "," } }

    /// Returns the column that the user chose for `role`, or nil if no column was chosen or this table lacks it.
    package func column(_ role: Role, in table: Table) -> Int? {
        guard let requested = columns[role], !isDeclaredAbsent(role) else { return nil }
        if role == .amount, let sum = sum(in: table) { return sum.columns[0] }
        return table.column(named: requested) ?? (role == .buyer ? fullNameColumns(in: table)?.given : nil)
    }

    /// Returns the columns of an option such as `--amount 'Net + Tax - Discount'`. A name may contain these signs too, so
    /// the longest one wins.
    func sum(in table: Table) -> Columns.Amount? {
        guard let requested = columns[.amount]?.replacing("−", with: "-"),
            requested.contains(where: { "+-".contains($0) })
        else { return nil }
        let names = table.columns.map { Self.key($0.text) }
        var (rest, plus, minus) = (Substring("+" + Self.key(requested)), [Int](), [Int]())
        while let sign = rest.popFirst() {
            let matches = names.indices.filter { !names[$0].isEmpty && rest.hasPrefix(names[$0]) }
            guard "+-".contains(sign), let column = matches.max(by: { names[$0].count < names[$1].count }) else {
                return nil
            }
            if sign == "+" { plus.append(column) } else { minus.append(column) }
            rest = rest.dropFirst(names[column].count)
        }
        return plus.count + minus.count > 1 ? .parts(plus: plus, minus: minus) : nil
    }

    /// Splits a sum whose columns are not all known. A hyphen without spaces may belong to a name.
    private static func terms(ofSum sum: String) -> [String] {
        let terms: [Substring] = sum.replacing(" - ", with: "+").split(whereSeparator: { "+−".contains($0) })
        return terms.map { $0.split(separator: " ").joined(separator: " ") }
    }

    /// Returns the two columns of an option such as `--buyer 'First name+Last name'`.
    func fullNameColumns(in table: Table) -> (given: Int, family: Int)? {
        guard let requested = columns[.buyer], !table.columns.contains(where: { $0.text == requested }) else {
            return nil
        }
        let parts = requested.split(separator: "+").map { table.column(named: String($0)) }
        guard parts.count == 2, let given = parts[0], let family = parts[1] else { return nil }
        return (given, family)
    }

    /// Returns whether the user said that no column has this role.
    package func isDeclaredAbsent(_ role: Role) -> Bool {
        role.isOptional && columns[role]?.lowercased() == "none" || role == .order && groupsByDay
            || [.order, .quantity].contains(role) && groupsByTotal
    }

    /// Filters the tables of each file by `--sheet`.
    func sheets(of files: [[Table]]) throws(Refusal) -> [[Table]] {
        guard let sheet else { return files }
        let all = files.joined().compactMap(\.sheet)
        // A sheet's own name may contain commas.
        func parts(_ list: String) -> [String] { list.split(separator: ",").map { String($0.drop { $0 == " " }) } }
        let exact = all.filter { $0.lowercased() == sheet.lowercased() }
        if all.isEmpty || exact.isEmpty && sheet.lowercased() == "all" { return files }
        let chosen = exact.isEmpty ? all.filter { parts(sheet.lowercased()).contains(parts($0.lowercased())) } : exact
        let known = chosen.flatMap { parts($0.lowercased()) }
        if let unknown = chosen.isEmpty ? sheet : parts(sheet).first(where: { !known.contains($0.lowercased()) }) {
            throw Refusal(
                ofOption:
                    "--sheet: there is no sheet '\(unknown)' with a table. The sheets are \(all.joined(separator: ", "))",
                asking: [.sheet(among: all)])
        }
        return files.map { $0.filter { $0.sheet.map { chosen.contains($0) } ?? true } }
    }

    /// Throws if no table has the column that the user chose for `role`, because the name is probably a typo.
    package func check(_ role: Role, against tables: [Table]) throws(Refusal) {
        guard let requested = columns[role], !isDeclaredAbsent(role), let first = tables.first,
            tables.allSatisfy({ column(role, in: $0) == nil })
        else { return }
        var seen: Set = [""]
        let all = tables.flatMap { $0.columns.map(\.text) }.filter { seen.insert($0).inserted }
        let terms = role == .amount ? Self.terms(ofSum: requested) : []
        let missing = terms.first(where: { term in tables.allSatisfy { $0.column(named: term) == nil } }) ?? requested
        let hint = Spelling.nearest(missing, among: all).map { "; did you mean '\($0)'?" } ?? "."
        let subject = tables.count == 1 ? "\(first.name) has no" : "no table has a"
        throw Refusal(
            FileProblem(.answers, column: missing),
            "\(subject) column '\(missing)' for --\(role.rawValue)\(hint) The columns are \(all.joined(separator: ", "))",
            asking: [.column(role, in: first)])
    }
}

/// What a value says about a consent. The raw value is the option that lists such values.
package enum ConsentMeaning: String, CaseIterable, Sendable {
    case grant = "grants"
    case refusal = "refusals"
    case nothing = "undecided"

    package var text: String { self == .grant ? "granted" : self == .refusal ? "refused" : "no statement" }
}
