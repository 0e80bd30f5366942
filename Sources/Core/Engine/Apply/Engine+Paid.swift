// Orders in another currency: refunds are taken off in it, and what is left is converted.
import Model
import Rules

/// What a refund that waits for its order will take off it, in 64 bits. In the base currency it is the plain number of minor units.
struct WaitingAmount {
    private static let unitBits: Int64 = 47
    private static let digitBits: Int64 = 3

    /// Whose minor units they are.
    enum Currency: Equatable {
        case base
        /// With so many digits after the point (`Paid.digits`).
        case order(digits: Int32)
        /// A place in `Engine.paidRates`.
        case rate(Int)
    }

    var units: Int64
    var currency: Currency

    init(_ units: Int64, _ currency: Currency) { (self.units, self.currency) = (units, currency) }

    /// nil for a number that stands for none.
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
    /// Beside an order.
    init(paid units: Int64, place: Int, order: UInt64) {
        self.init(.paid, key: order, time: Int64(place), value: units)
    }

    /// Of such an entry: the place of its rate.
    var ratePlace: Int { Int(time) }
}

extension Engine {
    private var places: Int { rules.currencyExponent }

    /// nil for what is in the base currency, or is kept in it because there are very many rates.
    func ratePlace(_ paid: UnsafePointer<Paid>?) -> Int? {
        guard let rate = paid?.pointee.rate, !rate.isOfTheOrder else { return nil }
        if let known = paidRates.lastIndex(of: rate) { return known }
        if paidRates.count >= Limits.paidRates { return nil }
        paidRates.append(rate)
        return paidRates.count - 1
    }

    /// Of a refund with an amount.
    func waitingAmount(_ input: EngineInput) -> WaitingAmount {
        if let paid = input.paid?.pointee {
            if paid.rate.isOfTheOrder { return WaitingAmount(paid.units, .order(digits: paid.digits)) }
            if let place = ratePlace(input.paid) { return WaitingAmount(paid.units, .rate(place)) }
        }
        return WaitingAmount(input.amount ?? 0, .base)
    }

    /// What this line adds to an order that was paid at `rate`.
    func units(_ input: EngineInput, at rate: PaidRate) -> Int64 {
        if let paid = input.paid?.pointee, paid.rate.currency == rate.currency { return paid.units }
        return rate.units(worth: input.amount ?? 0, places: places)
    }

    /// Takes off an order what a refund takes, in minor units of the order's currency; nil: all that is left. `paid` is the entry beside it if it was
    /// paid in another one.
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

    /// Of an order that a refund names, what is left is converted as a whole.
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

    /// In minor units of the currency of an order that was paid at `rate`; nil: in the base currency.
    func units(_ refund: WaitingAmount, at rate: PaidRate?) -> Int64 {
        guard let rate else { return inBase(refund) }
        return switch refund.currency {
        case .order(let digits): Paid(units: refund.units, digits: digits).minorUnits(places: Int(rate.exponent))
        case .rate(let place) where paidRates[place].currency == rate.currency: refund.units
        default: rate.units(worth: inBase(refund), places: places)
        }
    }
}
