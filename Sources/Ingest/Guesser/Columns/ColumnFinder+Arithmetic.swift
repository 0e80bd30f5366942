// Checks the amount column of an imported table, which was chosen by its name, against the other numbers in its rows.
// The column may turn out to be a unit price, a quantity, or only part of the total. If the numbers leave this unclear,
// the import refuses the table and asks the user.
import Codec
import Tables

extension ColumnFinder {
    func checkAmount(_ columns: inout Columns) throws(Refusal) {
        columns.quantity = quantity
        if userColumn(for: .amount) == nil {
            if let amount = singleColumn(of: columns) { try checkUnitPriceOrQuantity(amount, &columns) }
            try checkForUnrecognisedTotal(&columns)
        }
        if case .product = columns.amount { return }
        if columns.quantity == nil && !isSpecified(.quantity) { try checkMissingQuantity(columns) }
        // A stock ledger records sales as negative quantities. In such a table a negative quantity is not a return, so
        // the quantity column is ignored.
        if let quantity = columns.quantity {
            let sold = table.parsed.pairs(quantity, columns.amounts[0]).filter { $0.1 > 0 }
            if sold.count(where: { $0.0 < 0 }) * 2 > sold.count { columns.quantity = nil }
        }
    }

    func singleColumn(of columns: Columns) -> Int? {
        switch columns.amount {
        case .column(let amount): amount
        case .parts(let plus, let minus): plus.count == 1 && minus.isEmpty && columns.quantity == nil ? plus[0] : nil
        case .product: nil
        }
    }

    private func checkUnitPriceOrQuantity(_ amount: Int, _ columns: inout Columns) throws(Refusal) {
        if names[amount].hasAny([.total, .paid]) { return }
        if let quantity = userColumn(for: .quantity) {
            columns.amount = .product(price: amount, quantity: quantity)
        } else if columns.quantity == nil, !choices.isDeclaredAbsent(.quantity), let price = price(beside: amount) {
            guard let isTotal = priceScaling(of: price, with: amount)?.isTotal else {
                throw refusal(
                    "'\(names[amount].text)', such as '\(profiles[amount].example)', may be a quantity or money",
                    [.product(price: price, quantity: amount), .column(amount)])
            }
            columns.amount = isTotal ? .column(price) : .product(price: price, quantity: amount)
            columns.quantity = amount
            columns.reasons[price] = "'\(names[amount].text)' is the quantity"
        }
    }

    /// Switches the amount to a column with an unrecognised name if the arithmetic shows that it holds the real total.
    /// Refuses the table if such a column merely looks more like money than the chosen one.
    private func checkForUnrecognisedTotal(_ columns: inout Columns) throws(Refusal) {
        let amount = columns.amounts[0]
        let unknown = unknownColumns(given: columns).filter {
            profiles[$0].isAmount && profiles[$0].nonzeroRows > 0 && !profiles[$0].isYesOrNo
        }
        let subtotals = names.indices.filter {
            $0 != amount && profiles[$0].isAmount && (names[$0].has(.net) || names[$0].hasAll([.total, .otherAmount]))
        }
        let isTotal = names[amount].has(.total) && !names[amount].has(.item)
        if let (column, formula) = derivedTotal(from: [amount] + (isTotal ? [] : subtotals.prefix(2)), among: unknown) {
            // A column that merely equals price times quantity adds no information.
            if case .product = columns.amount, !formula.hasAdjustments { return }
            columns.amount = .column(column)
            columns.reasons[column] = "it is \(formula.summary)"
            return
        }
        guard singleColumn(of: columns) != nil, !profiles[amount].isMoney, profiles[amount].valueCounts.count < 50,
            isCount(amount) || !names[amount].hasAny([.amount, .total]),
            let money = unknown.first(where: { profiles[$0].isMoney && isMostlyLess(amount, than: $0) })
        else { return }
        throw refusal(
            "two columns could be the amount, '\(names[amount].text)' (judging by its name) and '\(names[money].text)' (judging by its "
                + "values, such as '\(profiles[money].example)')", [.column(amount)] + readings(of: money))
    }

    /// How often a product's price is proportional to its quantity, and how often it is constant.
    struct Scaling {
        var (proportional, constant) = (0, 0)
        /// Whether the price covers the whole quantity, or nil if the counts do not show it.
        var isTotal: Bool? { proportional == constant ? nil : proportional > constant }
    }

    /// Returns nil if no column identifies the product.
    func priceScaling(of price: Int, with quantity: Int) -> Scaling? {
        let product = names.indices.first {
            (names[$0].has(.item) || names[$0].normalised.contains("categor")) && !profiles[$0].isAmount
                && profiles[$0].filledRows > 0
        }
        if let product { return priceScaling(of: price, with: quantity, by: product) }
        // A text column with an unrecognised name is treated as the product if it predicts the price.
        return names.indices.lazy.filter {
            names[$0].concepts.isEmpty && profiles[$0].filledRows > 0 && !profiles[$0].isAmount
        }
        .prefix(3).map { priceScaling(of: price, with: quantity, by: $0) }
        .first { $0.proportional >= 3 && $0.proportional > 4 * $0.constant }
    }

    private func priceScaling(of price: Int, with quantity: Int, by product: Int) -> Scaling {
        var seen: [String: (units: Double, price: Double)] = [:]
        var scaling = Scaling()
        let (quantities, prices) = (table.parsed.numbers(quantity), table.parsed.numbers(price))
        for (index, row) in table.sample.enumerated() {
            guard let units = quantities[index], let price = prices[index], units > 0, price > 0 else { continue }
            if let previous = seen.updateValue((units, price), forKey: row[product]), previous.units != units {
                if previous.price == price { scaling.constant += 1 }
                if abs(previous.price * units - price * previous.units) < 0.02 * units { scaling.proportional += 1 }
            }
        }
        return scaling
    }

    /// Returns the price column if `amount` looks like a quantity. In many languages the word for "amount" also means
    /// "how many". Such a column holds small integers, and another column holds the price.
    private func price(beside amount: Int) -> Int? {
        guard isCount(amount), table.parsed.numbers(amount).contains(1), !names[amount].has(.price) else { return nil }
        return numericColumns(
            .price, except: [.otherAmount, .tax, .shipping, .discount, .returned, .original, .number]
        )
        .first { isMostlyLess(amount, than: $0) }
    }

    private func isMostlyLess(_ one: Int, than other: Int) -> Bool {
        let pairs = table.parsed.pairs(one, other)
        return pairs.count { $0.0 < $0.1 } * 5 > pairs.count * 4
    }

    /// Returns true if the column looks like a count: all values are integers, and most are small.
    private func isCount(_ column: Int, upTo limit: Double = 50) -> Bool {
        guard profiles[column].isAmount,
            profiles[column].variety.allSatisfy({ Int(IDSpelling.number($0)) != nil })
        else {
            return false
        }
        let numbers = table.parsed.numbers(column).compactMap(\.self)
        return numbers.count { (1...limit).contains(abs($0)) } * 4 > numbers.count * 3
    }

    /// Looks for a column in `candidates` that can be calculated from one of `bases` by applying the quantity, taxes,
    /// shipping or discounts. Returns that column and the matching formula.
    func derivedTotal(from bases: [Int], among candidates: [Int]) -> (column: Int, formula: Formula)? {
        if candidates.isEmpty { return nil }
        for base in bases {
            let formulas = formulas(startingFrom: base)
            let rows = table.sample.indices.filter { table.parsed.numbers(base)[$0] != nil }
            for column in candidates {
                let found = table.parsed.values(column)
                func mismatches(_ formula: Formula) -> Int { rows.count - formula.matches(found, in: rows) }
                let baselineMismatches = mismatches(formulas[0])
                if baselineMismatches >= 2,
                    let formula = formulas.dropFirst().first(where: { mismatches($0) * 5 <= baselineMismatches })
                {
                    return (column, formula)
                }
            }
        }
        return nil
    }

    /// One way to calculate a total from the numbers in a row.
    struct Formula {
        /// The result for each row of the sample.
        var sums: [Double?]
        var summary: String
        /// True if the formula includes taxes, shipping or a discount.
        var hasAdjustments = false
        var hasDiscount = false

        /// Counts the rows in which the formula gives the expected value.
        func matches(_ expected: [Double], in rows: [Int]) -> Int {
            rows.count { ParsedSample.areEqual(sums[$0] ?? 0, expected[$0]) }
        }
    }

    /// Returns the candidate formulas for a total. The first formula is the `base` column unchanged.
    func formulas(startingFrom base: Int) -> [Formula] {
        let parsed = table.parsed
        var formulas = [Formula(sums: parsed.numbers(base), summary: "'\(names[base].text)'")]
        if let quantity {
            let sums = zip(formulas[0].sums, parsed.numbers(quantity)).map { price, count in
                price.map { $0 * (count ?? 1) }
            }
            formulas.append(Formula(sums: sums, summary: "\(formulas[0].summary) times '\(names[quantity].text)'"))
        }
        let parts = nonzeroColumns(
            [.tax, .shipping, .discount], except: [.number, .returned, .incidental, .phone, .unit])
        for part in parts.filter({ $0 != base }).prefix(ColumnFinder.maxAdjustments) {
            let isSubtracted = names[part].has(.discount)
            formulas += formulas.map { formula in
                let sums = zip(formula.sums, parsed.numbers(part)).map { sum, part in
                    sum.map { $0 + (isSubtracted ? -abs(part ?? 0) : part ?? 0) }
                }
                return Formula(
                    sums: sums, summary: "\(formula.summary) \(isSubtracted ? "minus" : "plus") '\(names[part].text)'",
                    hasAdjustments: true, hasDiscount: formula.hasDiscount || isSubtracted)
            }
        }
        return formulas
    }

    /// The maximum number of tax, shipping and discount columns to try. Each one doubles the number of formulas.
    private static let maxAdjustments = 5

    /// Refuses the table if it has no quantity column but its price may be a unit price. Without a quantity, the price
    /// normally counts once per row. That may be wrong if the price column's name contains "per", or if another column
    /// looks like a count.
    private func checkMissingQuantity(_ columns: Columns) throws(Refusal) {
        let price = columns.amounts[0]
        let name = names[price]
        guard name.hasAny([.price, .unit]), !name.hasAny([.total, .paid, .order, .invoice]) else { return }
        // Another column with the same values, such as the amount received, confirms the price.
        let isConfirmed = unknownColumns(given: columns).contains {
            profiles[$0].isAmount && table.parsed.numbers($0) == table.parsed.numbers(price)
        }
        if isConfirmed { return }
        let isPerUnit = name.normalised.split(separator: " ").contains { ["per", "pro", "por", "par"].contains($0) }
        let countColumn = unknownCount(beside: columns)
        guard countColumn != nil && userColumn(for: .amount) == nil || isPerUnit else { return }
        let advice = countColumn.map { "If '\(names[$0].text)' is the quantity, pass --quantity \(quoted($0))" }
        throw Refusal(
            "\(table.name): '\(name.text)', such as '\(profiles[price].example)', may be a unit price. "
                + "\(advice ?? "If a column holds the quantity, pass --quantity COLUMN"). If each row is a single item, pass --quantity none",
            asking: [.column(.quantity, in: table, among: countColumn.map { [$0] })])
    }

    /// Returns a column with an unrecognised name that may be the quantity. If the price rises with a count, it is
    /// already a total, such as the price of a whole stay rather than of one night.
    func unknownCount(beside columns: Columns, or others: [Int] = []) -> Int? {
        let price = columns.amounts[0]
        let candidates = unknownColumns(given: columns) + others
        return candidates.first {
            let (profile, isAdjacent) = (profiles[$0], abs($0 - price) <= 2)
            // Distinct values far from the price may be row numbers, which are small too if the table is short.
            guard profile.valueCounts.count > 1, profile.filledRows * 10 >= profiles[price].filledRows * 9,
                isAdjacent || !profile.isMostlyDistinct, isCount($0, upTo: isAdjacent ? 200 : 10)
            else { return false }
            let rows = table.parsed.pairs($0, price).filter { $0 > 0 && $1 > 0 }
            return rows.contains { $0.0 == 1 } && (rows.count < 15 || ParsedSample.elasticity(rows)?.slope ?? 0 < 0.3)
        }
    }
}
