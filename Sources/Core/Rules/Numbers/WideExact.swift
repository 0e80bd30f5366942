// Arbitrary-precision rational arithmetic for rules whose numbers may overflow Int128. It has the same operations as
// Exact.swift. A value is "absent" if it is undefined, as after a division by zero.

/// The rational `numerator / denominator`. The denominator is positive, or 0 if the value is absent.
struct WideExact {
    var numerator: WideInteger
    var denominator: WideInteger

    init(_ numerator: WideInteger, _ denominator: WideInteger) {
        self.numerator = numerator
        self.denominator = denominator
    }

    init(_ value: Exact, _ arena: inout WideArena) {
        self.init(WideInteger(value.numerator, &arena), WideInteger(value.denominator, &arena))
    }

    static func absent(_ arena: inout WideArena) -> WideExact { WideExact(.absent, &arena) }

    var isAbsent: Bool { denominator.isZero }

    static prefix func - (a: WideExact) -> WideExact { WideExact(-a.numerator, a.denominator) }

    static func sum(_ a: WideExact, _ b: WideExact, _ arena: inout WideArena) -> WideExact {
        if a.isAbsent || b.isAbsent { return .absent(&arena) }
        let left = WideInteger.product(a.numerator, b.denominator, &arena)
        let right = WideInteger.product(b.numerator, a.denominator, &arena)
        return WideExact(
            .sum(left, right, &arena), .product(a.denominator, b.denominator, &arena))
    }

    static func product(_ a: WideExact, _ b: WideExact, _ arena: inout WideArena) -> WideExact {
        WideExact(
            .product(a.numerator, b.numerator, &arena), .product(a.denominator, b.denominator, &arena))
    }

    static func quotient(_ a: WideExact, _ b: WideExact, _ arena: inout WideArena) -> WideExact {
        if a.isAbsent || b.isAbsent || b.numerator.isZero { return .absent(&arena) }
        let numerator = WideInteger.product(a.numerator, b.denominator, &arena)
        let denominator = WideInteger.product(a.denominator, b.numerator, &arena)
        return denominator.isNegative ? WideExact(-numerator, -denominator) : WideExact(numerator, denominator)
    }

    /// Returns the sign of a - b. Neither value may be absent.
    static func compare(_ a: WideExact, _ b: WideExact, _ arena: inout WideArena) -> Int {
        let left = WideInteger.product(a.numerator, b.denominator, &arena)
        let right = WideInteger.product(b.numerator, a.denominator, &arena)
        return WideInteger.compare(left, right)
    }

    /// The value as a Double, accurate to a few units in the last place. A value that is too large becomes the largest
    /// finite Double.
    var double: Double {
        if isAbsent { return .nan }
        if numerator.isZero { return 0 }
        let (top, bottom) = (numerator.leadingBits, denominator.leadingBits)
        let ratio = Double(top.significand) / Double(bottom.significand)
        let exponent = min(max(top.exponent - bottom.exponent, -1_100), 1_100)
        let value = min(Double(sign: .plus, exponent: exponent, significand: ratio), .greatestFiniteMagnitude)
        return numerator.isNegative ? -value : value
    }

    /// `floorAndCeiling` is exact for values of up to this many bits. 2^47 ms is about four thousand years.
    private static let quotientBits = 47

    /// Returns the value rounded down and rounded up to an integer. For a value beyond ±2^47, the results are only
    /// guaranteed to be beyond that bound too.
    func floorAndCeiling(_ arena: WideArena) -> (floor: Int128, ceiling: Int128) {
        let magnitude = numerator.isNegative ? -numerator : numerator
        let quotient = quotient(of: magnitude, bits: WideExact.quotientBits, arena)
        let roundUp: Int128 = compare(quotient, magnitude, arena) == 0 ? 0 : 1
        return numerator.isNegative ? (-quotient - roundUp, -quotient) : (quotient, quotient + roundUp)
    }

    /// Returns the sign of denominator × `quotient` - `magnitude`.
    func compare(_ quotient: Int128, _ magnitude: WideInteger, _ arena: WideArena) -> Int {
        // Allocate from a copy of the arena, so that the product's memory is free again after the comparison.
        var scratch = arena
        let product = WideInteger.product(denominator, WideInteger(quotient, &scratch), &scratch)
        return WideInteger.compare(product, magnitude)
    }

    /// Returns the largest integer of at most `bits` + 1 bits that does not exceed `magnitude` / denominator.
    func quotient(of magnitude: WideInteger, bits: Int, _ arena: WideArena) -> Int128 {
        var quotient: Int128 = 0
        for bit in (0...bits).reversed() where compare(quotient | 1 << Int128(bit), magnitude, arena) <= 0 {
            quotient |= 1 << Int128(bit)
        }
        return quotient
    }
}
