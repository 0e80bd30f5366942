// Finds the discount columns of an imported table, and decides which of them remain to be deducted from its prices or
// item totals.
import Codec
import Tables

extension ColumnFinder {
    /// Finds the discounts to deduct from a price or an item total. The amount paid already includes them.
    func findDiscounts(_ columns: inout Columns) throws(Refusal) {
        guard !columns.hasStatedSum, let price = priceBeforeDiscounts(in: columns.amount) else { return }
        if isDiscountedPrice(price) { columns.reasons[price] = "it is the price after discounts" }
        for column in discountColumns {
            if let reason = reasonToSkip(column, deductedFrom: price) {
                columns.reasons[column] = reason
                continue
            }
            if columns.amount.quantity == nil {
                // Only rates remain, because a sum of parts already has the discounts that are money.
                guard isDiscountRate(column), !names[column].hasAny([.shipping, .tax]) else { continue }
                // An item total is usually net of its rate.
                let isUndiscounted = shortfalls(of: price) { $0[column].hasNonzeroDigit }.mostly { $0 == 0 }
                if itemTotals.contains(price) && choices.discounts == nil && !isUndiscounted {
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
        return names.indices.contains { price in
            guard names[price].has(.price), !names[price].has(.discount) else { return false }
            let rows = table.parsed.pairs(column, price).filter { $0.0 > 0 }
            return rows.nearlyAll { $0 <= $1 } && rows.count { $0 * 2 > $1 } * 3 > rows.count * 2
                && rows.contains { profiles[column].isSparse ? $0 < $1 : $0 == $1 }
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
        return isRate(column) || profiles[column].variety.contains { $0.contains("%") }
    }

    /// Returns why a discount would be deducted twice if its column were read, or nil if it would not.
    private func reasonToSkip(_ column: Int, deductedFrom price: Int) -> String? {
        if isDiscount(column, includedIn: price) { return "it is already deducted from '\(names[price].text)'" }
        guard isDiscountRate(column) else { return nil }
        let sameDiscount = components(.discount).first { !isDiscountRate($0) && isAmount($0, ofRate: column, price) }
        return sameDiscount.map { "'\(names[$0].text)' has the same discount as an amount" }
    }

    /// Returns a column of discounts that are exactly their rate times `total`, which is therefore not discounted yet.
    func discount(calculatedFrom total: Int) -> Int? {
        let rates = discountColumns.filter(isDiscountRate)
        return components(.discount).first { column in
            !isDiscountRate(column) && profiles[column].nonzeroRows > 0
                && rates.contains { isAmount(column, ofRate: $0, total) }
        }
    }

    /// Returns true if the money in `column` is, in nearly all discounted rows, what `rate` takes off the price. The
    /// rate may be a percentage or a fraction, and the money may be for one unit or for the whole row.
    private func isAmount(_ column: Int, ofRate rate: Int, _ price: Int) -> Bool {
        let (amounts, prices) = (table.parsed.numbers(column), table.parsed.numbers(price))
        let counts: [Double?]? = quantity.map { table.parsed.numbers($0) }
        let matches = table.sample.enumerated().compactMap { index, row -> Bool? in
            guard let share = row[rate].discountNumber, share != 0, let price = prices[index] else { return nil }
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
        let all = discountColumns + [discount]
        return shortfalls(of: total) { $0[discount].hasNonzeroDigit }.mostly { $0 > 0 }
            && !shortfalls(of: total) { row in !all.contains { row[$0].hasNonzeroDigit } }.mostly { $0 > 0 }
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

    /// Returns how far an item total is below price times quantity, in each of the selected rows.
    private func shortfalls(of total: Int, where isSelected: ([String]) -> Bool) -> [Double] {
        guard itemTotals.contains(total), let price = priceCandidates.first(where: { $0 != total }) else { return [] }
        let (totals, full) = (table.parsed.numbers(total), table.parsed.values(price, times: quantity).map(abs))
        return full.indices.filter { isSelected(table.sample[$0]) && table.parsed.numbers(price)[$0] != nil }
            .compactMap { row in totals[row].map { full[row] - abs($0) } }.map { ParsedSample.areEqual($0, 0) ? 0 : $0 }
    }

    /// Returns the distinct nonzero numbers in a discount column. A column of voucher codes has none.
    private func nonzeroNumbers(in column: Int) -> [Double] {
        let texts = profiles[column].variety
        let numbers = texts.compactMap(\.discountNumber)
        guard numbers.count * 10 >= texts.count * 9 else { return [] }
        return numbers.filter { $0 != 0 }
    }

    /// Returns the form of one of the `discountColumns`.
    private func form(of column: Int, _ key: Int?) throws(Refusal) -> Discount.Form {
        let texts = profiles[column].variety
        let nonzero = nonzeroNumbers(in: column)
        // Among fractions, 1 is a discount of 100%. If it is the only discount, it is more likely to be 1%.
        let areFractions = nonzero.allSatisfy { $0 <= 1 } && nonzero.contains { $0 < 1 }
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
                        [("money", "amounts"), ("percent", "percentages of the price")]
                    ).about(table, column: name.text, example: texts.max())
                ])
        }
        return isPerOrder(column, key) ? .moneyPerOrder : .money
    }

    /// Returns whether every discounted multi-row order repeats the same discount on each row.
    private func isPerOrder(_ column: Int, _ key: Int?) -> Bool {
        let orders = table.parsed.groups(by: key).values.filter { rows in
            rows.count > 1 && rows.contains { table.sample[$0][column].hasNonzeroDigit }
        }
        return !orders.isEmpty && orders.allSatisfy { table.parsed.agree($0, on: column) }
    }
}

extension String {
    /// The magnitude of a sampled discount cell. A comma is the decimal separator unless the cell also has a point.
    fileprivate var discountNumber: Double? {
        Discount.number(self, contains(",") && !contains(".") ? 0x2C : 0x2E).flatMap(ParsedSample.double).map(abs)
    }

    package var hasNonzeroDigit: Bool { contains { $0 >= "1" && $0 <= "9" } }
}
