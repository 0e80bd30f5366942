// Amounts in their original payment currency, and their conversion to the base currency. rfmd keeps all totals in the
// base currency. Minor units are a currency's smallest unit, such as cents.

/// A foreign currency, with the exchange rate that applied when the record was read.
public struct ExchangeRate: BitwiseCopyable, Equatable, Sendable {
    /// The letters of the currency code, packed into an integer. It is 0 if the currency is not known yet.
    package var currency: UInt32
    /// The currency's number of decimal places.
    package var exponent: Int32
    /// One unit of the currency is worth `coefficient` × 10^-`scale` of the base currency.
    package var coefficient: Int64
    package var scale: Int32

    package init(currency: UInt32, exponent: Int32, coefficient: Int64, scale: Int32) {
        (self.currency, self.exponent, self.coefficient, self.scale) = (currency, exponent, coefficient, scale)
    }

    package init(_ code: String, exponent: Int, rate: Decimal) {
        self.init(
            currency: code.utf8.prefix(4).reduce(0) { $0 << 8 | UInt32($1) }, exponent: Int32(exponent),
            coefficient: rate.coefficient, scale: Int32(rate.scale))
    }

    /// False if the rate could not have come from a valid configuration. Such a rate could push amounts out of range.
    package var isValid: Bool {
        currency != 0 && coefficient > 0 && (0...4).contains(exponent) && (-18...18).contains(scale)
    }

    /// Converts minor units of this currency to minor units of a base currency with `places` decimal places, rounded
    /// half to even.
    package func toBase(_ units: Int64, places: Int) -> Int64 {
        let amount = Decimal(coefficient: units, scale: Int(exponent))
        let baseAmount = try? amount.converted(
            rate: Decimal(coefficient: coefficient, scale: Int(scale)), exponent: places)
        return (baseAmount ?? (units < 0 ? .min : .max)).clampedToOrderLimit
    }

    /// Converts minor units of the base currency to minor units of this currency, rounded half to even.
    package func fromBase(_ amount: Int64, places: Int) -> Int64 {
        let shift = Int(exponent) + Int(scale) - places
        let (numeratorFactor, denominatorFactor) = (
            Int128.power(ofTen: max(0, shift)), Int128.power(ofTen: max(0, -shift))
        )
        guard let numeratorFactor, let denominatorFactor,
            let product = Int128(amount).multipliedExactly(numeratorFactor),
            let divisor = Int128(coefficient).multipliedExactly(denominatorFactor),
            let units = Int64(exactly: product.dividedHalfToEven(by: divisor))
        else { return Limits.orderMinorUnits }
        return units.clampedToOrderLimit
    }
}

/// A record's original amount and currency, which are kept in addition to the amount in the base currency.
public struct PaidAmount: BitwiseCopyable, Equatable, Sendable {
    /// The amount in minor units of its currency. If the record does not specify a currency, `digits` gives the scale.
    package var units: Int64
    /// The number of decimal places in `units`, for an amount that inherits its order's currency. The value
    /// `alreadyMinorUnits` means that `units` needs no scaling.
    package var digits: Int32
    package var rate: ExchangeRate

    package static let alreadyMinorUnits: Int32 = 7

    package init(units: Int64, digits: Int32 = PaidAmount.alreadyMinorUnits, rate: ExchangeRate = .orderCurrency) {
        (self.units, self.digits, self.rate) = (units, digits, rate)
    }

    /// Returns the amount in minor units of a currency with `places` decimal places, rounded half to even.
    package func minorUnits(places: Int) -> Int64 {
        if digits == PaidAmount.alreadyMinorUnits { return units }
        let shift = places - Int(digits)
        guard let factor = Int128.power(ofTen: abs(shift)) else { return Limits.orderMinorUnits }
        let exact = shift >= 0 ? Int128(units) * factor : Int128(units).dividedHalfToEven(by: factor)
        return (Int64(exactly: exact) ?? .max).clampedToOrderLimit
    }
}

extension ExchangeRate {
    /// The placeholder for a refund that does not specify a currency and therefore inherits its order's currency.
    package static let orderCurrency = ExchangeRate(currency: 0, exponent: 0, coefficient: 0, scale: 0)

    @inline(__always) package var isOrderCurrency: Bool { currency == 0 }
}

extension Int64 {
    /// The value clamped to the maximum order total, which is the same for every currency. This keeps sums within 64
    /// bits after any conversion.
    package var clampedToOrderLimit: Int64 {
        Swift.max(-Limits.orderMinorUnits, Swift.min(self, Limits.orderMinorUnits))
    }
}

extension Int128 {
    /// Returns 10^`exponent`, or nil on overflow.
    static func power(ofTen exponent: Int) -> Int128? {
        if exponent > 38 { return nil }
        var power: Int128 = 1
        for _ in 0..<exponent { power *= 10 }
        return power
    }

    /// Returns the product, or nil on overflow.
    func multipliedExactly(_ factor: Int128) -> Int128? {
        let (product, overflow) = multipliedReportingOverflow(by: factor)
        return overflow ? nil : product
    }

    /// Divides and rounds half to even. `divisor` must be positive.
    func dividedHalfToEven(by divisor: Int128) -> Int128 {
        let (quotient, remainder) = quotientAndRemainder(dividingBy: divisor)
        let rest = divisor.magnitude - remainder.magnitude
        let roundsAwayFromZero =
            remainder.magnitude > rest || (remainder.magnitude == rest && quotient % 2 != 0)
        return quotient + (roundsAwayFromZero ? (self < 0 ? -1 : 1) : 0)
    }
}
