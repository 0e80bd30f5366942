// Orders in a foreign currency. Refunds are deducted in that currency, and the remainder is converted.
import Model
import Rules

/// The amount of a pending refund, packed into 64 bits. In the base currency, the packed value is simply the number of
/// minor units.
struct WaitingAmount {
    private static let unitBits: Int64 = 47
    private static let digitBits: Int64 = 3

    /// The currency that `units` is in.
    enum Currency: Equatable {
        case base
        /// The currency of the order, with this many decimal places (`Paid.digits`).
        case order(digits: Int32)
        /// A foreign currency, given as an index into `Engine.paidRates`.
        case rate(Int)
    }

    var units: Int64
    var currency: Currency

    init(_ units: Int64, _ currency: Currency) { (self.units, self.currency) = (units, currency) }

    /// Unpacks an amount. Returns nil if `value` is not a valid encoding.
    init?(value: Int64, rates: Int) {
        units = value & (1 << WaitingAmount.unitBits - 1)
        let digits = Int32((value >> WaitingAmount.unitBits) & (1 << WaitingAmount.digitBits - 1))
        let place = Int(value >> (WaitingAmount.unitBits + WaitingAmount.digitBits))
        guard units <= Limits.amountMinorUnits, place >= 0, place < rates + 2 else { return nil }
        switch place {
        case 0: currency = .base
        case 1: currency = .order(digits: digits)
        default: currency = .rate(place - 2)
        }
        if self.value != value { return nil }
    }

    var value: Int64 {
        let (place, digits): (Int64, Int64) =
            switch currency {
            case .base: (0, 0)
            case .order(let digits): (1, Int64(digits))
            case .rate(let place): (Int64(place) + 2, 0)
            }
        return units | digits << WaitingAmount.unitBits | place << (WaitingAmount.unitBits + WaitingAmount.digitBits)
    }
}

extension Entry {
    /// Creates the entry that holds an order's amount in its foreign currency.
    init(paid units: Int64, place: Int, order: UInt64) {
        self.init(.paid, key: order, time: Int64(place), value: units)
    }

    /// For a `paid` entry, the index of its rate in `Engine.paidRates`.
    var ratePlace: Int { Int(time) }
}

extension Engine {
    private var places: Int { rules.currencyExponent }

    /// Returns the index of the amount's rate, and adds the rate if it is new. Returns nil if the amount is in the base
    /// currency, or has to be stored in it because the rate table is full.
    func ratePlace(_ paid: UnsafePointer<Paid>?) -> Int? {
        guard let rate = paid?.pointee.rate, !rate.isOfTheOrder else { return nil }
        if let known = paidRates.lastIndex(of: rate) { return known }
        if paidRates.count >= Limits.paidRates { return nil }
        paidRates.append(rate)
        return paidRates.count - 1
    }

    /// Returns the amount of a refund in the form in which it can be stored. The refund must have an amount.
    func waitingAmount(_ input: EngineInput) -> WaitingAmount {
        if let paid = input.paid?.pointee {
            if paid.rate.isOfTheOrder { return WaitingAmount(paid.units, .order(digits: paid.digits)) }
            if let place = ratePlace(input.paid) { return WaitingAmount(paid.units, .rate(place)) }
        }
        return WaitingAmount(input.amount ?? 0, .base)
    }

    /// Returns the amount that this line adds to an order that was paid at `rate`, in minor units of that currency.
    func units(_ input: EngineInput, at rate: PaidRate) -> Int64 {
        if let paid = input.paid?.pointee, paid.rate.currency == rate.currency { return paid.units }
        return rate.units(worth: input.amount ?? 0, places: places)
    }

    /// Deducts a refund from an order. `units` is in minor units of the order's currency, and nil means the whole
    /// remainder. `paid` is the order's foreign-currency entry, if it has one.
    func take(_ units: Int64?, off order: inout Entry, _ paid: inout Entry?) {
        order.flags.insert(.refunded)
        guard let units else {
            order.flags.insert(.wiped)
            return
        }
        guard var own = paid else {
            order.sum -= units
            return
        }
        own.value = (own.value - units).asOrderSum
        paid = own
        convert(&order, own)
    }

    /// Converts the remainder of a refunded order to the base currency as a whole.
    func convert(_ order: inout Entry, _ paid: Entry) {
        order.sum = paidRates[paid.ratePlace].worth(max(0, paid.value), places: places)
    }

    private func inBase(_ refund: WaitingAmount) -> Int64 {
        switch refund.currency {
        case .base: refund.units
        case .order(let digits): Paid(units: refund.units, digits: digits).minorUnits(places: places)
        case .rate(let place): paidRates[place].worth(refund.units, places: places)
        }
    }

    /// Returns the refund in minor units of the currency of an order that was paid at `rate`. A nil `rate` means the
    /// base currency.
    func units(_ refund: WaitingAmount, at rate: PaidRate?) -> Int64 {
        guard let rate else { return inBase(refund) }
        return switch refund.currency {
        case .order(let digits): Paid(units: refund.units, digits: digits).minorUnits(places: Int(rate.exponent))
        case .rate(let place) where paidRates[place].currency == rate.currency: refund.units
        default: rate.units(worth: inBase(refund), places: places)
        }
    }
}
