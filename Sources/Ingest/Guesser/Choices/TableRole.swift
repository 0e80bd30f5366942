// What the user says that a table contains (`--table NAME=ROLE`), and the question that asks for it.
import Tables

package enum TableRole: String, CaseIterable {
    case orders, refunds, payments
    case fullRefunds = "full-refunds"
    case refundsInCents = "refunds-in-cents"
    case extraRefunds = "extra-refunds"
    case repeatedRefunds = "repeated-refunds"
    case paymentsInCents = "payments-in-cents"
    case ignored = "none"

    var listsRefunds: Bool {
        [.refunds, .fullRefunds, .refundsInCents, .extraRefunds, .repeatedRefunds].contains(self)
    }

    var detail: String {
        switch self {
        case .orders: "its rows are sales"
        case .refunds: "its rows are subtracted from the orders"
        case .fullRefunds: "each order that it lists was refunded in full"
        case .extraRefunds: "its refunds come on top of those in the other tables"
        case .repeatedRefunds: "it repeats refunds of another table"
        case .payments: "its amounts are in whole units, such as euros"
        case .paymentsInCents, .refundsInCents: "its amounts are in cents"
        case .ignored: "leave the table out"
        }
    }
}

extension ImportChoices {
    /// Adds a comma-separated list of `NAME=ROLE`. A name may contain commas too.
    package mutating func addTableRoles(_ list: String) throws(Refusal) {
        var entry = ""
        for part in list.split(separator: ",") {
            entry += entry.isEmpty ? part.drop { $0 == " " } : ",\(part)"
            guard let sign = entry.lastIndex(of: "="),
                let role = TableRole(rawValue: String(entry[sign...].dropFirst()))
            else { continue }
            tableRoles[entry[..<sign].lowercased()] = role
            entry = ""
        }
        if entry.isEmpty { return }
        let roles = TableRole.allCases.map(\.rawValue).joined(separator: ", ")
        throw Refusal(
            ofOption:
                "--table: '\(entry)' is not of the form NAME=ROLE, as in returns.csv=refunds. The roles are \(roles)")
    }

    /// The role of the table's sheet, or else of its file.
    package func role(of table: Table) -> TableRole? {
        tableRoles[table.ownName.lowercased()] ?? tableRoles[table.file.ownName.lowercased()]
    }

    /// Asks which of the `roles` a file or a sheet has. Each choice keeps the roles of the other tables.
    package func question(about name: String, labelled label: String, among roles: [TableRole]) -> Question {
        let choices = roles.map { role in
            let all = tableRoles.merging([name.lowercased(): role]) { $1 }.map { "\($0)=\($1.rawValue)" }
            return Question.Choice(
                name: role.rawValue, detail: role.detail, options: ["table": all.sorted().joined(separator: ",")])
        }
        return Question(option: "table", text: "What does \(label) contain?", choices: choices, table: label)
    }

    /// Returns a refusal that asks which of the `roles` a table has. `columns` offers further choices before them.
    package func refusal(
        _ table: Table, _ problem: String, or roles: [TableRole], columns: Question? = nil,
        kind: FileProblem.Kind = .refunds
    ) -> Refusal {
        // A table that was taken for refunds may be the orders, so leaving it out must not be the only answer.
        let finder = ColumnFinder(table: table, choices: self, refusals: Refusals())
        let mayBeOrders = roles == [.ignored] && columns == nil && finder.hasCustomerAndTime && finder.hasAmount
        let roles = question(about: table.ownName, labelled: table.name, among: roles + (mayBeOrders ? [.orders] : []))
        var question = columns ?? roles.about(table)
        if columns != nil { question.choices += roles.choices }
        return Refusal(
            FileProblem(kind, table.name), "\(table.name): \(problem). Pass \(question.advice)", asking: [question])
    }
}
