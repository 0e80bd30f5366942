// Rounds the rational values in rules to a whole number of some small unit, such as millionths. Ties round to even. The
// results are only reported, and never affect whether a rule holds.

extension Exact {
    /// Returns the value times `scale`, or nil if it is absent or its magnitude exceeds Int64.max.
    func rounded(scale: Int64) -> Int64? {
        if isAbsent { return nil }
        let divisor = denominator.magnitude
        let (whole, remainder) = numerator.magnitude.quotientAndRemainder(dividingBy: divisor)
        // The result would not fit in Int64, and the product below might overflow.
        if whole > UInt128(Int64.max) { return nil }
        var magnitude = whole * UInt128(scale)
        if remainder != 0 {
            let (part, scaledRemainder) = divisor.dividingFullWidth(remainder.multipliedFullWidth(by: UInt128(scale)))
            magnitude += part
            let toNext = divisor - scaledRemainder
            if scaledRemainder > toNext || (scaledRemainder == toNext && magnitude % 2 != 0) { magnitude += 1 }
        }
        guard let short = Int64(exactly: magnitude) else { return nil }
        return numerator < 0 ? -short : short
    }

    /// Converts a Double exactly. A value that is too small to register in any unit becomes 0. NaN, infinity and values
    /// that are too large for any unit become absent.
    init(of value: Double) {
        guard value.magnitude < 0x1p63 else {
            self = .absent
            return
        }
        guard value.magnitude >= 0x1p-60 else {
            self.init(0)
            return
        }
        let shift = Int(value.exponent) - Double.significandBitCount
        let significand = Int128(Int64(value.significand * 0x1p52))
        self.init(
            numerator: (value < 0 ? -significand : significand) << Int128(max(shift, 0)),
            denominator: 1 << Int128(max(-shift, 0)))
    }
}

extension WideExact {
    /// Returns the value times `scale`, or nil if it is absent or out of range. Rounding needs no more arena memory
    /// than one arithmetic operation, and the type checker reserves room for it.
    func rounded(scale: Int64, _ arena: inout WideArena) -> Int64? {
        if isAbsent { return nil }
        let magnitude = WideInteger.product(
            numerator.isNegative ? -numerator : numerator, WideInteger(Int128(scale), &arena), &arena)
        var result = quotient(of: magnitude, bits: 63, arena)
        if result > Int128(Int64.max) { return nil }
        // Compare with the midpoint between `result` and the next integer. To avoid fractions, compare twice the
        // magnitude with (2 × result + 1) × denominator.
        let middle = compare(2 * result + 1, .sum(magnitude, magnitude, &arena), arena)
        if middle < 0 || (middle == 0 && result % 2 != 0) { result += 1 }
        guard let short = Int64(exactly: result) else { return nil }
        return numerator.isNegative ? -short : short
    }
}
