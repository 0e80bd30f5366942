// Reads a record's amounts, both in the configured base currency and in the currency that was paid. Minor units are a
// currency's smallest unit, such as cents.
import CSimdJSON
import Model

extension RecordDecoder {
    /// What the intake writes as the currency of a refund that is in minor units of its order's currency.
    package static let minorUnitsOfOrder = "minor"

    private var currencyCode: String? {
        (try? scalar(.currency)).map { String(decoding: $0.text, as: UTF8.self).uppercased() }
    }

    /// The amount of the decoded event, as a native event must state it to mean the same.
    package var nativeAmount: (units: Int64, places: Int, currency: String?)? {
        guard let amount = event.pointee.amount else { return nil }
        let code = currencyCode
        guard event.pointee.isForeignCurrency else {
            return (amount, money.exponent, code == nil ? nil : money.currency)
        }
        let paid = paid.pointee
        if let code, let rate = money.rates[code] { return (paid.units, rate.exponent, code) }
        let isMinor = paid.digits == PaidAmount.alreadyMinorUnits
        return isMinor ? (paid.units, 0, RecordDecoder.minorUnitsOfOrder) : (paid.units, Int(paid.digits), nil)
    }

    /// Returns the amount in minor units of the base currency, or nil if the record refunds the order's entire
    /// remaining balance. If this sets `event.isForeignCurrency`, `paid` holds the original amount.
    func amount(ofRefund isRefund: Bool) throws(Rejection) -> Int64? {
        let field = Field.amount.name
        guard let (text, isNumber) = try scalar(.amount) else {
            if !isRefund { throw Rejection(.missingField, field: field) }
            guard let sum = try productSum() else { return nil }
            return try minorUnits(sum, ofRefund: true, isMinor: false)
        }
        var amount = try decimal(text, isNumber, .amount)
        // Only the trackers' format lists products.
        if mapping.listsProducts && edition >= .fourth {
            let places = mapping.amountsAreInMinorUnits ? 0 : money.decimalPlaces(of: currencyCode, isRefund: isRefund)
            amount = amount.roundedTotal(to: places, isNumber: isNumber)
        }
        if amount.coefficient < 0 {
            // Some producers write a refund as a negative amount and others as a positive one.
            guard isRefund else { throw Rejection(.negativeAmount, field: field) }
            amount.coefficient = -amount.coefficient
        }
        return try minorUnits(amount, ofRefund: isRefund, isMinor: mapping.amountsAreInMinorUnits)
    }

    /// Reads the refunded amount of an order update, if the record has one. Call it after `amount`. The result is in
    /// minor units of the currency in which the order was paid.
    func readRefundedAmount() throws(Rejection) {
        (writableOrderState.pointee.returned, writableOrderState.pointee.isLowerBound) = (nil, false)
        guard var (text, isNumber) = try scalar(.returned) else { return }
        let prefix = OrderState.lowerBoundPrefix.utf8
        if edition >= .third && text.starts(with: prefix) {
            (text, isNumber) = (UnsafeRawBufferPointer(rebasing: text.dropFirst(prefix.count)), false)
            writableOrderState.pointee.isLowerBound = true
        }
        var refundedAmount = try decimal(text, isNumber, .returned)
        refundedAmount.coefficient = abs(refundedAmount.coefficient)
        let (amountIsForeign, amountPaid) = (event.pointee.isForeignCurrency, paid.pointee)
        writableEvent.pointee.isForeignCurrency = false
        let baseAmount = try minorUnits(
            refundedAmount, ofRefund: false, isMinor: mapping.amountsAreInMinorUnits, .returned)
        let units = event.pointee.isForeignCurrency ? paid.pointee.units : Limits.amountMinorUnits
        (writableEvent.pointee.isForeignCurrency, writablePaid.pointee) = (amountIsForeign, amountPaid)
        writableOrderState.pointee.returned = amountIsForeign ? units : baseAmount
    }

    @inline(__always)
    private func decimal(_ text: UnsafeRawBufferPointer, _ isNumber: Bool, _ field: Field) throws(Rejection) -> Decimal
    {
        let amount: Decimal
        do throws(Decimal.Failure) { amount = try Decimal(text) } catch {
            if error == .notANumber { throw invalidField(field) }
            // The number has more digits than any valid amount. Report whether it has too many decimal places or is too
            // large.
            let places = Decimal.places(text)
            throw Rejection(places > Decimal.maxPlaces ? .tooManyDigits : .amountOutOfRange, field: field.name)
        }
        return isNumber ? amount.withoutFloatNoise : amount
    }

    /// Returns the total price of the products listed in a refund, or nil if there are none. Used when the refund has
    /// no amount.
    private func productSum() throws(Rejection) -> Decimal? {
        guard let products, let value = first(products.slots), value.type == CSJ_CONTAINER.rawValue, value.length > 0
        else { return nil }
        let array = RecordDecoder.text(value)
        if !array.contains(UInt8(ascii: "{")) { return nil }
        guard var sum = products.list.sum(of: array) else {
            throw Rejection(
                .wrongField, field: Field.amount.name,
                expected: "a refund amount, or a price for each listed product")
        }
        sum.coefficient = abs(sum.coefficient)
        return sum
    }

    private func minorUnits(
        _ amount: Decimal, ofRefund isRefund: Bool, isMinor: Bool, _ field: Field = .amount
    ) throws(Rejection) -> Int64 {
        let minorUnits: Int64
        do throws(ConversionFailure) {
            minorUnits = try converted(amount, ofRefund: isRefund, isMinor: isMinor)
        } catch {
            switch error {
            case .money(let failure):
                throw Rejection(failure == .tooManyDigits ? .tooManyDigits : .amountOutOfRange, field: field.name)
            case .rejected(let rejection): throw rejection
            }
        }
        guard minorUnits <= Limits.amountMinorUnits else { throw Rejection(.amountOutOfRange, field: field.name) }
        return minorUnits
    }

    private enum ConversionFailure: Error {
        case money(Decimal.MoneyFailure)
        case rejected(Rejection)
    }

    /// Compares currency codes. ISO 4217 uses upper case and Stripe uses lower case, so both are accepted.
    private static func isSameCode(_ code: some Collection<UInt8>, _ text: UnsafeRawBufferPointer) -> Bool {
        code.count == text.count
            && zip(code, text).allSatisfy { $0 == $1 || $1 >= 0x61 && $1 <= 0x7A && $0 == $1 - 32 }
    }

    private func converted(
        _ amount: Decimal, ofRefund isRefund: Bool, isMinor: Bool
    ) throws(ConversionFailure) -> Int64 {
        func inUnits(_ exponent: Int) -> Decimal {
            isMinor ? Decimal(coefficient: amount.coefficient, scale: amount.scale + exponent) : amount
        }
        do {
            guard let (text, isNumber) = try scalar(.currency) else {
                if isRefund && !rates.isEmpty { return try amountInOrderCurrency(amount, isMinor: isMinor) }
                return try inUnits(money.exponent).minorUnits(exponent: money.exponent)
            }
            if isNumber { throw invalidField(.currency) }
            if currencyName.hasSameBytes(as: text) || RecordDecoder.isSameCode(currencyName, text) {
                return try inUnits(money.exponent).minorUnits(exponent: money.exponent)
            }
            guard let (_, rate) = rates.first(where: { RecordDecoder.isSameCode($0.name, text) }) else {
                if isRefund && edition >= .second && text.elementsEqual(RecordDecoder.minorUnitsOfOrder.utf8) {
                    return try amountInOrderCurrency(amount, isMinor: true)
                }
                throw Rejection(unknownCurrency: String(decoding: text.prefix(16), as: UTF8.self), money)
            }
            let units = try inUnits(Int(rate.exponent)).minorUnits(exponent: Int(rate.exponent))
            storePaid(PaidAmount(units: units, rate: rate))
            return rate.toBase(units, places: money.exponent)
        } catch let error as Rejection {
            throw .rejected(error)
        } catch let error as Decimal.MoneyFailure {
            throw .money(error)
        } catch {
            preconditionFailure("no other error is thrown")
        }
    }

    /// Handles a refund that names no currency and is therefore in its order's currency. Stores the amount unconverted
    /// in `paid`, and returns the value that applies if the order is in the base currency.
    private func amountInOrderCurrency(_ amount: Decimal, isMinor: Bool) throws(Decimal.MoneyFailure) -> Int64 {
        let digits = isMinor ? 0 : maxDecimalPlaces
        let decimalPlaces = min(max(0, amount.scale), digits)
        let units = try amount.minorUnits(exponent: isMinor ? 0 : decimalPlaces)
        let paid = PaidAmount(units: units, digits: isMinor ? PaidAmount.alreadyMinorUnits : Int32(decimalPlaces))
        storePaid(paid)
        return paid.minorUnits(places: money.exponent)
    }

    /// Stores the amount in its original currency. An amount above the limit is kept only in the base currency.
    private func storePaid(_ paid: PaidAmount) {
        if paid.units > Limits.amountMinorUnits { return }
        writablePaid.pointee = paid
        writableEvent.pointee.isForeignCurrency = true
    }
}

extension MoneyRules {
    /// How many decimal places an amount may have. A refund without a `code` is in its order's currency, which may be
    /// any of them.
    package func decimalPlaces(of code: String?, isRefund: Bool) -> Int {
        if let code { return code == currency ? exponent : rates[code]?.exponent ?? 0 }
        return isRefund ? rates.values.reduce(exponent) { max($0, $1.exponent) } : exponent
    }
}
