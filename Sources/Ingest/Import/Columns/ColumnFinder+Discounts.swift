// Finds the discount columns of an imported table, and decides which of them remain to be deducted from its prices or
// item totals.
import Codec
import Intake
import Model

extension ColumnFinder {
    /// Finds the discounts to deduct from a price or an item total. The amount paid already includes them.
    func findDiscounts(_ columns: inout Columns) throws(Refusal) {
        guard let price = priceBeforeDiscounts(in: columns.amount) else { return }
        for column in names.indices where isDiscountedPrice(column) && !priceCandidates.contains(column) {
            columns.reasons[column] = "too many rows have no discounted price"
        }
        if isDiscountedPrice(price) { columns.reasons[price] = "it is the price after discounts" }
        let isProduct = if case .product = columns.amount { true } else { false }
        for column in discountColumns {
            if let reason = reasonToSkip(column, deductedFrom: price) {
                columns.reasons[column] = reason
                continue
            }
            if !isProduct {
                // Only rates remain, because a sum of parts already has the discounts that are money.
                guard isDiscountRate(column), !names[column].hasAny([.shipping, .tax]) else { continue }
                // An item total is usually net of its rate.
                if itemTotals.contains(price) && choices.discounts == nil && !isUndiscounted(price, despite: column) {
                    columns.reasons[column] =
                        "'\(names[price].text)' is taken to be discounted; if not, pass --discounts percent"
                    continue
                }
            }
            columns.discounts.append(Discount(column: column, form: try form(of: column, columns.orderKey)))
        }
    }

    /// Returns the column that discounts apply to, or nil if the amount is what the customer paid.
    private func priceBeforeDiscounts(in amount: Columns.Amount) -> Int? {
        switch amount {
        case .product(let price, _):
            return price
        case .parts(let plus, _):
            return itemTotals.contains(plus[0]) || priceCandidates.contains(plus[0]) ? plus[0] : nil
        case .column(let column):
            return userColumn(for: .amount) == nil && itemTotals.contains(column) && !isFinalItemTotal(column)
                ? column : nil
        }
    }

    /// Returns true if a column that mentions a discount holds the reduced price. Where a discount would be zero, such
    /// a column repeats the full price or is empty, and elsewhere it is usually more than half of it.
    func isDiscountedPrice(_ column: Int) -> Bool {
        guard names[column].has(.discount) else { return false }
        if names[column].isDiscountedPrice || column == userColumn(for: .amount) { return true }
        guard names[column].has(.price), choices.discounts != .money, !isRate(column) else { return false }
        let isSparse = profiles[column].nonzeroRows * 10 <= profiles[column].rows * 9
        return names.indices.contains { price in
            guard names[price].has(.price), !names[price].has(.discount) else { return false }
            let rows = table.parsed.pairs(column, price).filter { $0.0 > 0 }
            return rows.nearlyAll { $0 <= $1 } && rows.count { $0 * 2 > $1 } * 3 > rows.count * 2
                && rows.contains { isSparse ? $0 < $1 : $0 == $1 }
        }
    }

    /// The columns that hold at least one discount.
    private var discountColumns: [Int] {
        names.indices.filter { column in
            var name = names[column]
            guard name.has(.discount), !isDiscountedPrice(column) else { return false }
            // "Percent" and "rate" usually mark some other amount, but not in `Discount percent` or `Discount rate`.
            if isDiscountRate(column) {
                name = ColumnName(
                    name.normalised.replacing("percent", with: " ").replacing("discount rate", with: "discount"))
            }
            return !name.hasAny([.otherAmount, .number]) && !nonzeroNumbers(in: column).isEmpty
        }
    }

    /// Returns true if the option, the name or the cells say that a discount column holds rates.
    func isDiscountRate(_ column: Int) -> Bool {
        if let form = choices.discounts { return form == .percent }
        return isRate(column) || profiles[column].valueCounts.keys.contains { $0.contains("%") }
    }

    /// Returns why a discount would be deducted twice if its column were read, or nil if it would not.
    private func reasonToSkip(_ column: Int, deductedFrom price: Int) -> String? {
        if isDiscount(column, includedIn: price) { return "it is already deducted from '\(names[price].text)'" }
        guard isDiscountRate(column) else { return nil }
        let sameDiscount = components(.discount).first { !isDiscountRate($0) && isAmount($0, ofRate: column, price) }
        return sameDiscount.map { "'\(names[$0].text)' has the same discount as an amount" }
    }

    /// Returns true if the money in `column` is, in nearly all discounted rows, what `rate` takes off the price. The
    /// rate may be a percentage or a fraction, and the money may be for one unit or for the whole row.
    private func isAmount(_ column: Int, ofRate rate: Int, _ price: Int) -> Bool {
        let (amounts, prices) = (table.parsed.numbers(column), table.parsed.numbers(price))
        let counts: [Double?]? = quantity.map { table.parsed.numbers($0) }
        let matches = table.sample.enumerated().compactMap { index, row -> Bool? in
            guard let number = row[rate].discountNumber, number.coefficient != 0, let price = prices[index],
                let share = Double("\(number.coefficient.magnitude)e\(-number.scale)")
            else { return nil }
            let (amount, count) = (abs(amounts[index] ?? 0), abs(counts?[index] ?? 1))
            return [0.01, 1, count / 100, count].contains { abs(abs(price) * share * $0 - amount) <= 0.011 * count }
        }
        return matches.nearlyAll { $0 }
    }

    /// Returns true if `total` is a discounted price, or an item total from which the discount is already deducted.
    /// Such a total is less than price times quantity in the discounted rows, but not in the others.
    func isDiscount(_ discount: Int, includedIn total: Int) -> Bool {
        if names[discount].hasAny([.order, .shipping]) { return false }
        // A coupon or voucher is deducted after the item's own discount.
        if isDiscountedPrice(total) { return names[discount].normalised.contains("discount") }
        if table.possibleAmounts.contains(where: { names[$0].has(.price) && equals(total, $0, less: discount) }) {
            return true
        }
        let (discounted, others) = comparisons(of: total, discount)
        return discounted.isMostly(-1) && !others.isMostly(-1)
    }

    /// Returns true if `reduced` is `full` less the discount, whether that is money, a fraction or a percentage.
    func equals(_ reduced: Int, _ full: Int, less discount: Int) -> Bool {
        let (after, before) = (table.parsed.values(reduced).map(abs), table.parsed.values(full).map(abs))
        let discounts = table.parsed.values(discount).map(abs)
        return reduced != full
            && discounts.indices.filter { discounts[$0] > 0 }.nearlyAll { row in
                after[row] < before[row]
                    && [1, before[row], before[row] / 100].contains {
                        ParsedSample.areEqual(before[row] - $0 * discounts[row], after[row])
                    }
            }
    }

    /// Returns true if the item total equals price times quantity even in the rows that have a discount.
    private func isUndiscounted(_ total: Int, despite discount: Int) -> Bool {
        comparisons(of: total, discount).discounted.isMostly(0)
    }

    /// Compares an item total with price times quantity, in the rows that have this discount and in those that have no
    /// discount at all. Each result is -1 if the total is less, 0 if it is equal, and 1 if it is more.
    private func comparisons(of total: Int, _ discount: Int) -> (discounted: [Int], others: [Int]) {
        guard itemTotals.contains(total), let price = priceCandidates.first(where: { $0 != total }) else {
            return ([], [])
        }
        let (totals, prices) = (table.parsed.numbers(total), table.parsed.numbers(price))
        let counts: [Double?]? = quantity.map { table.parsed.numbers($0) }
        let allDiscounts = discountColumns
        var (discounted, others): ([Int], [Int]) = ([], [])
        for (index, row) in table.sample.enumerated() {
            guard let itemTotal = totals[index], let unitPrice = prices[index] else { continue }
            let count: Double = counts?[index] ?? 1
            let (actual, full) = (abs(itemTotal), abs(unitPrice * count))
            let comparison = ParsedSample.areEqual(actual, full) ? 0 : actual < full ? -1 : 1
            if row[discount].hasNonzeroDigit {
                discounted.append(comparison)
            } else if !allDiscounts.contains(where: { row[$0].hasNonzeroDigit }) {
                others.append(comparison)
            }
        }
        return (discounted, others)
    }

    /// Returns the distinct nonzero numbers in a discount column. A column of voucher codes has none.
    private func nonzeroNumbers(in column: Int) -> [Decimal] {
        let texts = profiles[column].valueCounts.keys
        let numbers = texts.compactMap(\.discountNumber)
        guard numbers.count * 10 >= texts.count * 9 else { return [] }
        return numbers.filter { $0.coefficient != 0 }
    }

    /// Returns the form of one of the `discountColumns`.
    private func form(of column: Int, _ key: Int?) throws(Refusal) -> Discount.Form {
        let texts = profiles[column].valueCounts.keys
        let nonzero = nonzeroNumbers(in: column)
        // Among fractions, 1 is a discount of 100%. If it is the only discount, it is more likely to be 1%.
        let areFractions =
            nonzero.allSatisfy { $0.excessOverOne <= 0 } && nonzero.contains { $0.excessOverOne < 0 }
        let name = names[column]
        if choices.discounts == .money { return isPerOrder(column, key) ? .moneyPerOrder : .money }
        if profiles[column].hasPercentFormat && !texts.contains(where: { $0.contains("%") }) { return .share(of: 1) }
        let isShare = isDiscountRate(column) || name.mentionsRate
        if isShare { return .share(of: areFractions && !texts.contains { $0.contains("%") } ? 1 : 100) }
        // Values such as 5, 10 and 15 may be percentages. Money would have cents or a currency symbol somewhere.
        let areIntegersUpTo100 = texts.allSatisfy {
            Int(IDSpelling.number($0)).map { (0...100).contains($0) } ?? false
        }
        if (areFractions || areIntegersUpTo100) && !name.has(.amount) {
            throw Refusal(
                "\(table.name): '\(name.text)' may be an amount or a percentage, such as '\(texts.max() ?? "")'. Say which: --discounts money or "
                    + "--discounts percent",
                asking: [
                    .values(
                        "discounts", "What are the discounts in '\(name.text)', such as \(texts.max() ?? "")?",
                        [("money", "amounts"), ("percent", "percentages of the price")])
                ])
        }
        return isPerOrder(column, key) ? .moneyPerOrder : .money
    }

    /// Returns whether every discounted multi-row order repeats the same discount on each row.
    private func isPerOrder(_ column: Int, _ key: Int?) -> Bool {
        guard let key else { return false }
        let orders = Dictionary(grouping: table.sample, by: { $0[key] }).values.filter { rows in
            rows.count > 1 && rows.contains { $0[column].hasNonzeroDigit }
        }
        return !orders.isEmpty && orders.allSatisfy { rows in rows.allSatisfy { $0[column] == rows[0][column] } }
    }
}

extension [Int] {
    fileprivate func isMostly(_ value: Int) -> Bool { count { $0 == value } * 2 > count }
}

extension String {
    /// The number in a sampled discount cell. A comma is the decimal separator unless the cell also has a point.
    fileprivate var discountNumber: Decimal? { Discount.number(self, contains(",") && !contains(".") ? 0x2C : 0x2E) }

    fileprivate var hasNonzeroDigit: Bool { contains { $0 >= "1" && $0 <= "9" } }
}

extension Decimal {
    /// A number that is negative if the magnitude is below 1, zero if it is 1, and positive if it is above 1.
    fileprivate var excessOverOne: Int64 {
        let one = (0..<min(18, max(0, scale))).reduce(Int64(1)) { power, _ in power * 10 }
        return abs(coefficient) - one
    }
}
