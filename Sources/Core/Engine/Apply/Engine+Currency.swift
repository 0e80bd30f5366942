// Handles orders that were paid in a currency other than the shop's base currency. Refunds are deducted in the order's
// currency, and the remainder is converted. Such an order has an extra `paid` entry in the customer's state, which
// holds the foreign amount. Amounts are in minor units, such as cents.
import Model
import Rules

/// The amount of a refund that arrived before its order, packed into 64 bits. In the base currency, the packed value is
/// simply the number of minor units.
struct PendingAmount {
    private static let unitBits: Int64 = 47
    private static let digitBits: Int64 = 3

    /// The currency that `units` is in.
    enum Currency: Equatable {
        case base
        /// The currency of the order, with this many decimal places (`PaidAmount.digits`).
        case order(digits: Int32)
        /// A foreign currency, given as an index into `Engine.paidRates`.
        case rate(Int)
    }

    var units: Int64
    var currency: Currency

    init(_ units: Int64, _ currency: Currency) { (self.units, self.currency) = (units, currency) }

    /// Unpacks an amount. Returns nil if `value` is not a valid encoding.
    init?(value: Int64, rates: Int) {
        units = value & (1 << PendingAmount.unitBits - 1)
        let digits = Int32((value >> PendingAmount.unitBits) & (1 << PendingAmount.digitBits - 1))
        let index = Int(value >> (PendingAmount.unitBits + PendingAmount.digitBits))
        guard units <= Limits.amountMinorUnits, index >= 0, index < rates + 2 else { return nil }
        switch index {
        case 0: currency = .base
        case 1: currency = .order(digits: digits)
        default: currency = .rate(index - 2)
        }
        if self.value != value { return nil }
    }

    var value: Int64 {
        let (index, digits): (Int64, Int64) =
            switch currency {
            case .base: (0, 0)
            case .order(let digits): (1, Int64(digits))
            case .rate(let index): (Int64(index) + 2, 0)
            }
        return units | digits << PendingAmount.unitBits | index << (PendingAmount.unitBits + PendingAmount.digitBits)
    }
}

extension Entry {
    /// Creates the entry that holds an order's amount in its foreign currency.
    init(paid units: Int64, rateIndex: Int, order: UInt64) {
        self.init(.paid, key: order, time: Int64(rateIndex), value: units)
    }

    /// For a `paid` entry, the index of its rate in `Engine.paidRates`.
    var rateIndex: Int { Int(time) }
}

extension Engine {
    private var baseExponent: Int { rules.currencyExponent }

    /// Returns the index of the amount's rate, and adds the rate if it is new. Returns nil if the amount is stored in
    /// the base currency, either because it was paid in that currency or because the rate table is full.
    func rateIndex(_ paid: UnsafePointer<PaidAmount>?) -> Int? {
        guard let rate = paid?.pointee.rate, !rate.isOrderCurrency else { return nil }
        return rateIndex(of: rate)
    }

    func rateIndex(of rate: ExchangeRate) -> Int? {
        if let known = paidRates.lastIndex(of: rate) { return known }
        if paidRates.count >= Limits.paidRates { return nil }
        paidRates.append(rate)
        return paidRates.count - 1
    }

    /// Returns a refund's amount in its storable form. The refund must have an amount.
    func pendingAmount(_ input: EngineInput) -> PendingAmount {
        if let paid = input.paid?.pointee {
            if paid.rate.isOrderCurrency { return PendingAmount(paid.units, .order(digits: paid.digits)) }
            if let index = rateIndex(input.paid) { return PendingAmount(paid.units, .rate(index)) }
        }
        return PendingAmount(input.amount ?? 0, .base)
    }

    /// Returns the amount that this line adds to an order that was paid at `rate`, in minor units of that currency.
    func units(_ input: EngineInput, at rate: ExchangeRate) -> Int64 {
        if let paid = input.paid?.pointee, paid.rate.currency == rate.currency { return paid.units }
        return rate.fromBase(input.amount ?? 0, places: baseExponent)
    }

    /// Deducts a refund from an order. `units` is in minor units of the order's currency, and nil means the whole
    /// remainder. `paid` is the order's foreign-currency entry, if it has one.
    func deduct(_ units: Int64?, from order: inout Entry, _ paid: inout Entry?) {
        order.flags.insert(.refunded)
        guard let units else {
            order.flags.insert(.voided)
            return
        }
        guard var remaining = paid else {
            order.sum -= units
            return
        }
        remaining.value = (remaining.value - units).clampedToOrderLimit
        paid = remaining
        convert(&order, remaining)
    }

    /// Converts a refunded order's remaining balance to the base currency in one step, rather than line by line.
    func convert(_ order: inout Entry, _ paid: Entry) {
        order.sum = paidRates[paid.rateIndex].toBase(max(0, paid.value), places: baseExponent)
    }

    /// Returns the refund in minor units of the order's currency. `rate` is the order's exchange rate, or nil for the
    /// base currency.
    func units(_ refund: PendingAmount, at rate: ExchangeRate?) -> Int64 {
        let own: ExchangeRate? = if case .rate(let index) = refund.currency { paidRates[index] } else { nil }
        return refund.units(at: rate, own: own, places: baseExponent)
    }
}

extension PendingAmount {
    /// Converts this amount to minor units of `rate`'s currency, like `Engine.units(_:at:)`. `own` is the rate of this
    /// amount's currency, and `places` is the number of decimal places of the base currency.
    func units(at rate: ExchangeRate?, own: ExchangeRate?, places: Int) -> Int64 {
        if case .order(let digits) = currency {
            return PaidAmount(units: units, digits: digits).minorUnits(places: rate.map { Int($0.exponent) } ?? places)
        }
        return Engine.CurrencyConversion(from: own, to: rate, places: places).units(units)
    }
}

extension ByteBuffer {
    func append(_ rate: ExchangeRate) {
        append(rate.currency)
        append(rate.exponent)
        append(rate.coefficient)
        append(rate.scale)
    }
}

extension ByteReader {
    mutating func readRate() throws(CorruptDataError) -> ExchangeRate {
        ExchangeRate(currency: try read(), exponent: try read(), coefficient: try read(), scale: try read())
    }
}
