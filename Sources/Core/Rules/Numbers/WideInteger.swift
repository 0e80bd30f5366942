// Arbitrary-precision integers, allocated in an arena, for the few rules whose numbers do not fit in Int128.

/// The memory for the numbers of one comparison. It is allocated sequentially and released all at once.
///
/// The checker computes the maximum that a comparison can need (`Node.wideLimbs`), so the arena never runs out.
struct WideArena {
    private let limbs: UnsafeMutableBufferPointer<UInt64>
    private var used = 0

    init(_ limbs: UnsafeMutableBufferPointer<UInt64>) { self.limbs = limbs }

    mutating func allocate(_ count: Int) -> UnsafeMutableBufferPointer<UInt64> {
        precondition(used + count <= limbs.count, "the rule needs more arena memory than the checker computed")
        defer { used += count }
        return UnsafeMutableBufferPointer(rebasing: limbs[used..<used + count])
    }
}

/// An integer as a sign and a magnitude. The magnitude is immutable and is stored in an arena. It has no leading zero
/// limbs, so zero has no limbs at all.
struct WideInteger {
    /// The digits in base 2^64, least significant first.
    private(set) var limbs: UnsafeBufferPointer<UInt64>
    private(set) var isNegative: Bool

    var isZero: Bool { limbs.isEmpty }

    private init(_ limbs: UnsafeMutableBufferPointer<UInt64>, isNegative: Bool) {
        var count = limbs.count
        while count > 0 && limbs[count - 1] == 0 { count -= 1 }
        self.limbs = UnsafeBufferPointer(rebasing: limbs[..<count])
        self.isNegative = isNegative && count > 0
    }

    init(_ value: Int128, _ arena: inout WideArena) {
        let limbs = arena.allocate(2)
        limbs[0] = UInt64(truncatingIfNeeded: value.magnitude)
        limbs[1] = UInt64(truncatingIfNeeded: value.magnitude >> 64)
        self.init(limbs, isNegative: value < 0)
    }

    static prefix func - (value: WideInteger) -> WideInteger {
        var result = value
        result.isNegative = !value.isNegative && !value.isZero
        return result
    }

    static func product(_ a: WideInteger, _ b: WideInteger, _ arena: inout WideArena) -> WideInteger {
        let result = arena.allocate(a.limbs.count + b.limbs.count)
        result.initialize(repeating: 0)
        for i in 0..<a.limbs.count {
            var carry: UInt64 = 0
            for j in 0..<b.limbs.count {
                // The sum cannot overflow 128 bits: it is at most (2^64 - 1)^2 + 2 (2^64 - 1), which is 2^128 - 1.
                let (high, low) = a.limbs[i].multipliedFullWidth(by: b.limbs[j])
                let (first, carry1) = low.addingReportingOverflow(result[i + j])
                let (second, carry2) = first.addingReportingOverflow(carry)
                result[i + j] = second
                carry = high &+ (carry1 ? 1 : 0) &+ (carry2 ? 1 : 0)
            }
            result[i + b.limbs.count] = carry
        }
        return WideInteger(result, isNegative: a.isNegative != b.isNegative)
    }

    static func sum(_ a: WideInteger, _ b: WideInteger, _ arena: inout WideArena) -> WideInteger {
        if a.isNegative == b.isNegative { return addMagnitudes(a, b, &arena) }
        return compareMagnitudes(a, b) >= 0 ? subtractMagnitudes(a, b, &arena) : subtractMagnitudes(b, a, &arena)
    }

    /// Returns |a| + |b| with the sign of `a`.
    private static func addMagnitudes(_ a: WideInteger, _ b: WideInteger, _ arena: inout WideArena) -> WideInteger {
        let count = max(a.limbs.count, b.limbs.count)
        let result = arena.allocate(count + 1)
        var carry: UInt64 = 0
        for i in 0..<count {
            let (first, carry1) = a.limb(i).addingReportingOverflow(b.limb(i))
            let (second, carry2) = first.addingReportingOverflow(carry)
            result[i] = second
            carry = (carry1 ? 1 : 0) + (carry2 ? 1 : 0)
        }
        result[count] = carry
        return WideInteger(result, isNegative: a.isNegative)
    }

    /// Returns |a| - |b| with the sign of `a`. It requires |a| >= |b|.
    private static func subtractMagnitudes(_ a: WideInteger, _ b: WideInteger, _ arena: inout WideArena) -> WideInteger
    {
        let result = arena.allocate(a.limbs.count)
        var borrow: UInt64 = 0
        for i in 0..<a.limbs.count {
            let (first, borrow1) = a.limbs[i].subtractingReportingOverflow(b.limb(i))
            let (second, borrow2) = first.subtractingReportingOverflow(borrow)
            result[i] = second
            borrow = (borrow1 ? 1 : 0) + (borrow2 ? 1 : 0)
        }
        return WideInteger(result, isNegative: a.isNegative)
    }

    private func limb(_ index: Int) -> UInt64 { index < limbs.count ? limbs[index] : 0 }

    private static func compareMagnitudes(_ a: WideInteger, _ b: WideInteger) -> Int {
        if a.limbs.count != b.limbs.count { return a.limbs.count < b.limbs.count ? -1 : 1 }
        for i in (0..<a.limbs.count).reversed() where a.limbs[i] != b.limbs[i] {
            return a.limbs[i] < b.limbs[i] ? -1 : 1
        }
        return 0
    }

    /// Returns the sign of a - b.
    static func compare(_ a: WideInteger, _ b: WideInteger) -> Int {
        if a.isNegative != b.isNegative { return a.isNegative ? -1 : 1 }
        return a.isNegative ? -compareMagnitudes(a, b) : compareMagnitudes(a, b)
    }

    /// The magnitude as `significand` × 2^`exponent`, truncated to its 64 most significant bits.
    var leadingBits: (significand: UInt64, exponent: Int) {
        guard let top = limbs.last else { return (0, 0) }
        let shift = top.leadingZeroBitCount
        let below = limbs.count > 1 && shift > 0 ? limbs[limbs.count - 2] >> UInt64(64 - shift) : 0
        return (top << UInt64(shift) | below, (limbs.count - 1) * 64 - shift)
    }
}
