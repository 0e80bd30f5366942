// Finds and applies the discount columns of an imported table whose amounts are price times quantity. A discount is an
// amount per row, an amount per order, or a percentage.
import Codec
import Intake
import Model

struct Discount: Equatable {
    enum Form: Equatable {
        case money
        /// An amount for the whole order, repeated on each of its rows.
        case moneyPerOrder
        /// A share of the price. The denominator is 100 for a percentage and 1 for a fraction.
        case share(of: Int64)
    }

    var column: Int
    var form: Form

    /// Tells the user how the column's numbers are read.
    var note: String {
        switch form {
        case .money: ""
        case .moneyPerOrder: "once for each order"
        case .share(let denominator): "a rate, where 1 means \(100 / denominator)%"
        }
    }

    /// Returns the amount after the discount, in minor units, or nil if the text is not a valid share.
    static func remainder(of amount: Int64, less text: String, of denominator: Int64, _ decimalSeparator: UInt8?)
        -> Int64?
    {
        // The share is rounded to eight decimal places, because a workbook stores 14% as 0.14000000000000001.
        let precision: Int64 = 100_000_000
        let one = Decimal(coefficient: 1, scale: 0)
        guard let share = try? number(text, decimalSeparator)?.converted(rate: one, exponent: 8),
            share.magnitude <= denominator * precision
        else {
            return nil
        }
        let factor = Decimal(coefficient: denominator * precision - abs(share), scale: denominator == 100 ? 10 : 8)
        return try? Decimal(coefficient: amount, scale: 0).converted(rate: factor, exponent: 0)
    }

    fileprivate static func number(_ text: String, _ decimalSeparator: UInt8?) -> Decimal? {
        var withoutPercentSign = text.replacing("%", with: "")
        return withoutPercentSign.withUTF8 {
            try? AmountText(UnsafeRawBufferPointer($0), decimalSeparator: decimalSeparator ?? 0x2E).number
        }
    }
}

extension ColumnFinder {
    /// Finds the discount columns. Discounts apply only if the amount is computed as price times quantity. A column
    /// with the amount paid already includes them.
    func discounts(applyingTo amount: Columns.Amount, _ key: Int?) throws(Refusal) -> [Discount] {
        guard case .product = amount else { return [] }
        var found: [Discount] = []
        for column in names.indices
        where names[column].has(.discount) && !names[column].hasAny([.otherAmount, .number]) {
            if let form = try form(of: column, key) { found.append(Discount(column: column, form: form)) }
        }
        return found
    }

    private static let percentWords = ["percent", "prozent", "pourcent", "porcent", "pct", "=rate", "比例", "折扣率"]

    /// Returns the form of a discount column, or nil if the column is not numeric or contains only zeros.
    private func form(of column: Int, _ key: Int?) throws(Refusal) -> Discount.Form? {
        let texts = profiles[column].valueCounts.keys
        let numbers = texts.compactMap { text in
            Discount.number(text, text.contains(",") && !text.contains(".") ? 0x2C : 0x2E)
        }
        // A column of voucher codes is not a discount.
        guard numbers.count * 10 >= texts.count * 9 else { return nil }
        let nonzero = numbers.filter { $0.coefficient != 0 }
        guard !nonzero.isEmpty else { return nil }
        // Among fractions, 1 is a discount of 100%. If it is the only discount, it is more likely to be 1%.
        let areFractions =
            nonzero.allSatisfy { $0.excessOverOne <= 0 } && nonzero.contains { $0.excessOverOne < 0 }
        let name = names[column]
        if choices.discounts == .money { return isPerOrder(column, key) ? .moneyPerOrder : .money }
        if profiles[column].hasPercentFormat && !texts.contains(where: { $0.contains("%") }) { return .share(of: 1) }
        let isShare =
            choices.discounts == .percent || name.text.contains("%") || texts.contains { $0.contains("%") }
            || Vocabulary.stems(ColumnFinder.percentWords.joined(separator: ",")).contains {
                $0.occurs(in: Array(name.normalised.utf8))
            }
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
            rows.count > 1 && rows.contains { $0[column].contains { $0 >= "1" && $0 <= "9" } }
        }
        return !orders.isEmpty && orders.allSatisfy { rows in rows.allSatisfy { $0[column] == rows[0][column] } }
    }
}

extension Decimal {
    /// A number that is negative if the magnitude is below 1, zero if it is 1, and positive if it is above 1.
    fileprivate var excessOverOne: Int64 {
        let one = (0..<min(18, max(0, scale))).reduce(Int64(1)) { power, _ in power * 10 }
        return abs(coefficient) - one
    }
}
