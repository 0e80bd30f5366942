// The four columns that a person confirms for a table of orders: the customer, the time, the order's number and the
// amount. Each can be changed to any column, because the guesser may have overlooked the right one.
import Guesser
import Tables

package struct MainColumn {
    package let role: ImportChoices.Role
    /// The name of the column, a formula such as `Price × Qty`, or a value of `--order` such as `none`.
    package let value: String
    /// Its choices are all that the role can be changed to.
    package let question: Question
}

extension ParsedTable {
    var grouping: TableMeaning.Grouping {
        if columns.orderKey != nil { return .number }
        return columns.groupsByDay ? .customerDay : columns.groupsByTotal ? .sameTotal : .row
    }

    /// A table of refunds has none, because its columns follow from those of the orders.
    func mainColumns(_ choices: ImportChoices) -> [MainColumn] {
        guard columns.refundTable == nil else { return [] }
        func name(_ column: Int) -> String { table.columns[column].text }
        let all = table.columns.indices.filter {
            table.profiles[$0].filledRows > 0 && table.uniqueName(of: $0) == name($0)
        }
        let buyer = columns.fullName.map { "\(name($0.given)) + \(name($0.family))" } ?? name(columns.customers[0])
        let order =
            (columns.firstRowOrderID ?? columns.orderKey).map(name) ?? (grouping == .row ? "none" : grouping.rawValue)
        return [
            MainColumn(role: .buyer, value: buyer, question: .column(.buyer, in: table, among: all)),
            MainColumn(role: .time, value: name(columns.times[0]), question: .column(.time, in: table, among: all)),
            MainColumn(role: .order, value: order, question: orderQuestion(among: all)),
            MainColumn(
                role: .amount, value: columns.amount.formula(name), question: amountQuestion(among: all, choices)),
        ]
    }

    /// Offers these columns, and then the ways to do without an order number. The last choice is `none`.
    func orderQuestion(among candidates: [Int]) -> Question {
        var question = Question.column(.order, in: table, among: candidates)
        let groupings = Question.values(
            "order", "",
            [
                (ImportChoices.sameTotal, "each item repeats its order's total"),
                (ImportChoices.customerDay, "a customer's rows of one day"),
            ])
        question.choices.insert(contentsOf: groupings.choices, at: question.choices.count - 1)
        return question
    }

    /// Offers these columns as they are, and then each unit price times the quantity.
    private func amountQuestion(among candidates: [Int], _ choices: ImportChoices) -> Question {
        // The user may have said that there is no quantity, and must be able to take that back.
        let named = table.columns.indices.first { table.columns[$0].has(.quantity) && table.profiles[$0].isAmount }
        let quantity = columns.amount.quantity ?? columns.quantity ?? (choices.columns[.quantity] == nil ? nil : named)
        let prices = table.possibleAmounts.filter {
            quantity != nil && $0 != quantity && !table.columns[$0].has(.total)
        }
        let readings = candidates.map(Columns.Amount.column) + prices.map { Columns.Amount($0, times: quantity) }
        var question = Question.amount(in: table, among: readings)
        for (index, reading) in readings.enumerated() {
            question.choices[index].name = reading.formula { table.columns[$0].text }
            question.choices[index].options = options(for: reading, choices)
        }
        return question
    }

    /// Returns the options that give this reading of the amount, whatever `choices` say about the quantity.
    func options(for amount: Columns.Amount, _ choices: ImportChoices) -> [String: String] {
        let mayMultiply = choices.columns[.quantity] != nil || table.columns[amount.columns[0]].has(.unit)
        let quantity = amount.quantity.map { table.columns[$0].text } ?? (mayMultiply ? "none" : nil)
        return ["amount": amount.option(table.columns), "quantity": quantity].compactMapValues(\.self)
    }

    /// The columns with unfamiliar names that are about as large as the amount, as the goods with shipping are.
    var unfamiliarAmounts: [Columns.Amount] {
        guard let amount = columns.mainAmount, columns.refundTable == nil, !table.hasKnownLayout else { return [] }
        return table.possibleAmounts.filter { column in
            guard table.columns[column].concepts.isEmpty, !columns.used.contains(column) else { return false }
            let pairs = table.parsed.pairs(column, amount).map { (abs($0), abs($1)) }
            return pairs.contains { $0 != $1 } && pairs.nearlyAll { $0 <= 2 * $1 && $1 <= 2 * $0 }
        }.map(Columns.Amount.column)
    }

    /// The unread columns in which rows with the same value have the same customer and day.
    var possibleOrderNumbers: [Int] {
        let (used, days) = (columns.used, table.parsed.days(columns.times[0]))
        return table.columns.indices.filter { column in
            guard !used.contains(column), table.profiles[column].isMostlyFilled, !table.profiles[column].isTime,
                !table.holdsMoney(column)
            else { return false }
            let shared = table.parsed.groups(by: column).values.filter { $0.count > 1 }
            return shared.nearlyAll { rows in
                table.parsed.agree(rows, on: columns.customers[0]) && rows.allSatisfy { days[$0] == days[rows[0]] }
            }
        }
    }

    /// Whether most rows have the customer, the time and the amount of another row.
    var mayRepeatTotals: Bool {
        let key = [columns.customers[0], columns.times[0], columns.amounts[0]]
        return Set(table.sample.map { row in key.map { row[$0] } }).count * 3 < table.sample.count * 2
    }
}
