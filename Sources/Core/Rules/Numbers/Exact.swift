// Rational arithmetic in Int128, which is used to evaluate most rules. The size of each rational is bounded when the
// rule is compiled, so no operation can overflow. A value is "absent" if it is undefined, as after a division by zero.

/// The rational `numerator / denominator`. The denominator is positive, or 0 if the value is absent.
///
/// The checker (Checker.swift) computes how many bits each subexpression can need. Anything that could need more than
/// 126 bits is computed by WideExact.swift instead.
package struct Exact: Sendable {
    package var numerator: Int128
    package var denominator: Int128

    package static let absent = Exact(numerator: 0, denominator: 0)

    @inline(__always)
    package init(numerator: Int128, denominator: Int128) {
        self.numerator = numerator
        self.denominator = denominator
    }

    @inline(__always)
    package init(_ value: Int64) { self.init(numerator: Int128(value), denominator: 1) }

    /// Creates a value from a number of millionths, or an absent value from nil.
    init(millionths: Int64?) {
        self = millionths.map { Exact(numerator: Int128($0), denominator: 1_000_000) } ?? .absent
    }

    @inline(__always)
    package var isAbsent: Bool { denominator == 0 }

    package var double: Double { isAbsent ? .nan : Exact.double(numerator) / Exact.double(denominator) }

    /// Converts to the nearest Double. The standard library's Int128 conversion is generic and takes half a
    /// microsecond, so it is bypassed for values that fit in Int64. Most values do.
    @inline(__always)
    private static func double(_ value: Int128) -> Double {
        if let short = Int64(exactly: value) { return Double(short) }
        return Double(value)
    }

    /// Multiplies two values. Most factors fit in Int64, so their product needs only a single multiplication that
    /// cannot overflow.
    @inline(__always)
    private static func product(_ a: Int128, _ b: Int128) -> Int128 {
        if let short = Int64(exactly: a), let other = Int64(exactly: b) { return Int128(short) &* Int128(other) }
        return a * b
    }

    static func + (a: Exact, b: Exact) -> Exact {
        if a.isAbsent || b.isAbsent { return .absent }
        if a.denominator == 1 && b.denominator == 1 {
            return Exact(numerator: a.numerator + b.numerator, denominator: 1)
        }
        return Exact(
            numerator: product(a.numerator, b.denominator) + product(b.numerator, a.denominator),
            denominator: product(a.denominator, b.denominator))
    }

    static prefix func - (a: Exact) -> Exact { Exact(numerator: -a.numerator, denominator: a.denominator) }

    static func - (a: Exact, b: Exact) -> Exact { a + (-b) }

    static func * (a: Exact, b: Exact) -> Exact {
        Exact(numerator: product(a.numerator, b.numerator), denominator: product(a.denominator, b.denominator))
    }

    static func / (a: Exact, b: Exact) -> Exact {
        if a.isAbsent || b.isAbsent || b.numerator == 0 { return .absent }
        let numerator = product(a.numerator, b.denominator)
        let denominator = product(a.denominator, b.numerator)
        return b.numerator < 0
            ? Exact(numerator: -numerator, denominator: -denominator)
            : Exact(numerator: numerator, denominator: denominator)
    }

    /// Returns the sign of a - b. Neither value may be absent.
    @inline(__always)
    static func compare(_ a: Exact, _ b: Exact) -> Int {
        if a.denominator == b.denominator { return a.numerator < b.numerator ? -1 : a.numerator == b.numerator ? 0 : 1 }
        let left = product(a.numerator, b.denominator)
        let right = product(b.numerator, a.denominator)
        return left < right ? -1 : left == right ? 0 : 1
    }

    /// The value rounded down and rounded up to an integer.
    var floorAndCeiling: (floor: Int128, ceiling: Int128) {
        if let short = Int64(exactly: numerator), let divisor = Int64(exactly: denominator) {
            let (quotient, remainder) = short.quotientAndRemainder(dividingBy: divisor)
            let floor = Int128(remainder < 0 ? quotient - 1 : quotient)
            return (floor, remainder == 0 ? floor : floor + 1)
        }
        let (quotient, remainder) = numerator.quotientAndRemainder(dividingBy: denominator)
        if remainder == 0 { return (quotient, quotient) }
        return remainder < 0 ? (quotient - 1, quotient) : (quotient, quotient + 1)
    }
}
