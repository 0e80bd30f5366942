// Exact numbers for the reference implementation of rules. Arbitrary-precision numbers use schoolbook decimal
// arithmetic. Small numbers use `Int128`, which is fast enough to try many cases.

/// A rational number backed by `Int128` and reduced after every operation. Operations throw on overflow.
package struct Rational: Equatable, Sendable, Number {
    package struct Overflow: Error {}

    package let numerator: Int128
    package let denominator: Int128

    package init(_ numerator: Int128, _ denominator: Int128) {
        var (a, b) = (numerator.magnitude, denominator.magnitude)
        while b != 0 { (a, b) = (b, a % b) }
        let divisor = Int128(a) * (denominator < 0 ? -1 : 1)
        self.numerator = numerator / divisor
        self.denominator = denominator / divisor
    }

    private static func product(_ a: Int128, _ b: Int128) throws(Overflow) -> Int128 {
        let (value, overflow) = a.multipliedReportingOverflow(by: b)
        if overflow { throw Overflow() }
        return value
    }

    package static func add(_ a: Rational, _ b: Rational, sign: Int128) throws(Overflow) -> Rational {
        let left = try product(a.numerator, b.denominator)
        let (sum, overflow) = left.addingReportingOverflow(sign * (try product(b.numerator, a.denominator)))
        if overflow { throw Overflow() }
        return Rational(sum, try product(a.denominator, b.denominator))
    }

    package static func multiply(_ a: Rational, _ b: Rational) throws(Overflow) -> Rational {
        Rational(try product(a.numerator, b.numerator), try product(a.denominator, b.denominator))
    }

    package static func divide(_ a: Rational, _ b: Rational) throws(Overflow) -> Rational? {
        if b.numerator == 0 { return nil }
        return Rational(try product(a.numerator, b.denominator), try product(a.denominator, b.numerator))
    }

    package static func compare(_ a: Rational, _ b: Rational) throws(Overflow) -> Int {
        Int((try add(a, b, sign: -1)).numerator.signum())
    }

    package var negated: Rational { Rational(-numerator, denominator) }

    package var double: Double { Double(numerator) / Double(denominator) }
}

/// A number type that rules can be evaluated with.
package protocol Number {
    init(_ numerator: Int128, _ denominator: Int128)
    static func add(_ a: Self, _ b: Self, sign: Int128) throws(Rational.Overflow) -> Self
    static func multiply(_ a: Self, _ b: Self) throws(Rational.Overflow) -> Self
    /// Returns nil for a division by zero.
    static func divide(_ a: Self, _ b: Self) throws(Rational.Overflow) -> Self?
    /// Returns the sign of a - b.
    static func compare(_ a: Self, _ b: Self) throws(Rational.Overflow) -> Int
    var negated: Self { get }
    var double: Double { get }
}

extension Number {
    package init(_ whole: Int128) { self.init(whole, 1) }
}

/// An arbitrary-precision signed integer in base 10,000, with the least significant digit first.
package struct BigInteger: Equatable {
    package var digits: [Int]
    package var isNegative: Bool

    package init(_ digits: [Int], isNegative: Bool) {
        self.digits = digits
        while self.digits.last == 0 { self.digits.removeLast() }
        self.isNegative = isNegative && !self.digits.isEmpty
    }

    package init(_ value: Int128) {
        var (digits, remaining) = ([Int](), value.magnitude)
        while remaining > 0 {
            digits.append(Int(remaining % 10_000))
            remaining /= 10_000
        }
        self.init(digits, isNegative: value < 0)
    }

    package static prefix func - (value: BigInteger) -> BigInteger {
        BigInteger(value.digits, isNegative: !value.isNegative)
    }

    package static func * (a: BigInteger, b: BigInteger) -> BigInteger {
        var digits = [Int](repeating: 0, count: a.digits.count + b.digits.count + 1)
        for i in a.digits.indices { for j in b.digits.indices { digits[i + j] += a.digits[i] * b.digits[j] } }
        return BigInteger(propagateCarries(digits), isNegative: a.isNegative != b.isNegative)
    }

    package static func + (a: BigInteger, b: BigInteger) -> BigInteger {
        let count = max(a.digits.count, b.digits.count) + 1
        func signed(_ value: BigInteger, _ index: Int) -> Int {
            index < value.digits.count ? (value.isNegative ? -1 : 1) * value.digits[index] : 0
        }
        let sums = (0..<count).map { signed(a, $0) + signed(b, $0) }
        let isNegative = (sums.last { $0 != 0 } ?? 0) < 0
        return BigInteger(propagateCarries(sums.map { isNegative ? -$0 : $0 }), isNegative: isNegative)
    }

    /// Propagates carries so that every digit is between 0 and 9,999. The number must not be negative.
    private static func propagateCarries(_ sums: [Int]) -> [Int] {
        var (digits, carry) = (sums, 0)
        for index in digits.indices {
            let value = digits[index] + carry
            digits[index] = (value % 10_000 + 10_000) % 10_000
            carry = (value - digits[index]) / 10_000
        }
        precondition(carry == 0)
        return digits
    }

    /// The value of the five most significant digits, and the number of digits below them.
    package var leadingDigits: (value: Double, below: Int) {
        let top = digits.suffix(5)
        return (top.reversed().reduce(0.0) { $0 * 10_000 + Double($1) }, digits.count - top.count)
    }
}

/// An arbitrary-precision rational number. It is never reduced to lowest terms.
package struct LongRational: Number {
    package var numerator: BigInteger
    /// Always positive.
    package var denominator: BigInteger

    package init(_ numerator: BigInteger, _ denominator: BigInteger) {
        self.numerator = denominator.isNegative ? -numerator : numerator
        self.denominator = denominator.isNegative ? -denominator : denominator
    }

    package init(_ numerator: Int128, _ denominator: Int128) {
        self.init(BigInteger(numerator), BigInteger(denominator))
    }

    package static func add(_ a: LongRational, _ b: LongRational, sign: Int128) -> LongRational {
        let right = b.numerator * a.denominator
        return LongRational(a.numerator * b.denominator + (sign < 0 ? -right : right), a.denominator * b.denominator)
    }

    package static func multiply(_ a: LongRational, _ b: LongRational) -> LongRational {
        LongRational(a.numerator * b.numerator, a.denominator * b.denominator)
    }

    package static func divide(_ a: LongRational, _ b: LongRational) -> LongRational? {
        b.numerator.digits.isEmpty ? nil : LongRational(a.numerator * b.denominator, a.denominator * b.numerator)
    }

    package static func compare(_ a: LongRational, _ b: LongRational) -> Int {
        let difference = add(a, b, sign: -1).numerator
        return difference.digits.isEmpty ? 0 : difference.isNegative ? -1 : 1
    }

    package var negated: LongRational { LongRational(-numerator, denominator) }

    package var double: Double {
        let (above, below) = (numerator.leadingDigits, denominator.leadingDigits)
        var value = above.value / below.value
        for _ in 0..<abs(above.below - below.below) { value *= above.below > below.below ? 1e4 : 1e-4 }
        return numerator.isNegative ? -value : value
    }
}
