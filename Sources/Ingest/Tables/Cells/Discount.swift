// A discount column of an imported table, and the arithmetic for deducting a rate. A discount is an amount per row, an
// amount per order, or a percentage.
import Intake
import Model

package struct Discount: Equatable {
    package enum Form: Equatable {
        case money
        /// An amount for the whole order, repeated on each of its rows.
        case moneyPerOrder
        /// A share of the price. The denominator is 100 for a percentage and 1 for a fraction.
        case share(of: Int64)
    }

    package var column: Int
    package var form: Form

    package init(column: Int, form: Form) {
        self.column = column
        self.form = form
    }

    /// Tells the user how the column's numbers are read.
    package var note: String {
        switch form {
        case .money: ""
        case .moneyPerOrder: "once for each order"
        case .share(let denominator): "a rate, where 1 means \(100 / denominator)%"
        }
    }

    /// Returns the amount after the discount, in minor units, or nil if the text is not a valid share.
    package static func remainder(
        of amount: Int64, less text: String, of denominator: Int64, _ decimalSeparator: UInt8?
    )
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

    package static func number(_ text: String, _ decimalSeparator: UInt8?) -> Decimal? {
        var withoutPercentSign = text.replacing("%", with: "")
        return withoutPercentSign.withUTF8 {
            try? AmountText(UnsafeRawBufferPointer($0), decimalSeparator: decimalSeparator ?? 0x2E).number
        }
    }
}
