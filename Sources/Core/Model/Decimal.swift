// Exact decimal numbers from records and the configuration, and their conversion to minor currency units, such as
// cents.

/// The number `coefficient` × 10^-`scale`.
package struct Decimal: Sendable, Equatable {
    package var coefficient: Int64
    package var scale: Int

    package init(coefficient: Int64, scale: Int) {
        self.coefficient = coefficient
        self.scale = scale
    }

    /// The reason a string cannot be parsed as a decimal.
    package enum Failure: Error, Equatable { case notANumber, tooLarge }

    /// Parses a JSON number, such as `-12.50` or `1e3`, with at most 18 significant digits. Trailing zeros in the
    /// fraction do not count as digits.
    package init(_ text: UnsafeRawBufferPointer) throws(Failure) {
        if let plain = Decimal(plain: text) { self = plain } else { try self.init(anyForm: text) }
    }

    /// The fast path for nearly all numbers: at most 18 digits and an optional decimal point. Returns nil for any other
    /// form, valid or not.
    @inline(__always)
    private init?(plain text: UnsafeRawBufferPointer) {
        var value: Int64 = 0
        var point: Int?
        // Trailing zeros are dropped, so that 1.50 is read as 1.5 and is not rejected for having too many digits.
        var zeros = 0
        let maxDigits = 18
        guard text.count > 0, text.count <= maxDigits + 1 else { return nil }
        for at in text.indices {
            let digit = text[at] &- 0x30
            if digit < 10 {
                value = value &* 10 &+ Int64(digit)
                zeros = digit == 0 ? zeros + 1 : 0
            } else if text[at] == 0x2E && point == nil {
                point = at
            } else {
                return nil
            }
        }
        let whole = point ?? text.count
        let places = point.map { text.count - $0 - 1 } ?? 0
        guard whole > 0, whole + places <= maxDigits, point == nil || places > 0, whole == 1 || text[0] != 0x30 else {
            return nil
        }
        if value == 0 { zeros = places }
        for _ in 0..<zeros { value /= 10 }
        self.init(coefficient: value, scale: places - zeros)
    }

    /// Parses an unsigned integer of at most 18 digits. Returns nil for any other form.
    @inline(__always)
    package static func wholeNumber(_ text: UnsafeRawBufferPointer) -> Int64? {
        guard text.count > 0, text.count <= 18, text.count == 1 || text[0] != 0x30 else { return nil }
        var value: Int64 = 0
        for byte in text {
            let digit = byte &- 0x30
            if digit > 9 { return nil }
            value = value &* 10 &+ Int64(digit)
        }
        return value
    }

    private init(anyForm text: UnsafeRawBufferPointer) throws(Failure) {
        var at = 0
        var negative = false
        if at < text.count, text[at] == 0x2D {
            negative = true
            at += 1
        }
        var coefficient: Int64 = 0
        var scale = 0
        var tooLarge = false
        // Zeros are deferred until another digit follows, so that 1000000000000000000000e-18 and 1.000 get a small,
        // exact coefficient.
        var zeros = 0
        func push(_ digit: UInt8) {
            if digit == 0x30 {
                zeros += 1
                return
            }
            flush()
            let (product, overflow) = coefficient.multipliedReportingOverflow(by: 10)
            let (sum, carry) = product.addingReportingOverflow(Int64(digit &- 0x30))
            if overflow || carry || sum > 999_999_999_999_999_999 { tooLarge = true } else { coefficient = sum }
        }
        func flush() {
            guard coefficient != 0 else {
                zeros = 0
                return
            }
            while zeros > 0 && !tooLarge {
                let (product, overflow) = coefficient.multipliedReportingOverflow(by: 10)
                if overflow || product > 999_999_999_999_999_999 { tooLarge = true } else { coefficient = product }
                zeros -= 1
            }
        }
        let start = at
        while at < text.count, text[at] >= 0x30, text[at] <= 0x39 {
            push(text[at])
            at += 1
        }
        guard at > start, at - start == 1 || text[start] != 0x30 else { throw .notANumber }
        if at < text.count, text[at] == 0x2E {
            at += 1
            let fraction = at
            while at < text.count, text[at] >= 0x30, text[at] <= 0x39 {
                push(text[at])
                scale += 1
                at += 1
            }
            guard at > fraction else { throw .notANumber }
        }
        // The remaining deferred zeros are trailing zeros. They only change the scale and do not count towards the 18
        // digits.
        scale -= zeros
        if at < text.count, text[at] == 0x65 || text[at] == 0x45 {
            at += 1
            var isNegativeExponent = false
            if at < text.count, text[at] == 0x2B || text[at] == 0x2D {
                isNegativeExponent = text[at] == 0x2D
                at += 1
            }
            let digits = at
            var exponent = 0
            while at < text.count, text[at] >= 0x30, text[at] <= 0x39 {
                exponent = min(exponent * 10 + Int(text[at] &- 0x30), 100_000)
                at += 1
            }
            guard at > digits else { throw .notANumber }
            scale += isNegativeExponent ? exponent : -exponent
        }
        guard at == text.count else { throw .notANumber }
        if coefficient == 0 && !tooLarge {
            self.init(coefficient: 0, scale: 0)
            return
        }
        if tooLarge { throw .tooLarge }
        self.init(coefficient: negative ? -coefficient : coefficient, scale: scale)
    }

    package init(_ text: String) throws(Failure) { try self.init(bytes: Array(text.utf8)) }

    private init(bytes: [UInt8]) throws(Failure) {
        var result: Result<Decimal, Failure> = .failure(.notANumber)
        bytes.withUnsafeBytes { (raw: UnsafeRawBufferPointer) in
            do throws(Failure) { result = .success(try Decimal(raw)) } catch { result = .failure(error) }
        }
        self = try result.get()
    }

    /// The maximum number of decimal places in any currency.
    package static let maxPlaces = 4

    /// Parses a number of any length, for callers that truncate it anyway. It keeps the first 17 significant digits,
    /// plus one digit that records whether any non-zero digit followed.
    package static func parseTruncating(_ text: UnsafeRawBufferPointer) throws(Failure) -> Decimal {
        do throws(Failure) { return try Decimal(text) } catch { if error != .tooLarge { throw error } }
        var bytes = Array(text)
        var digits = 0
        var first: Int?
        for (at, byte) in bytes.enumerated() {
            if byte == 0x65 || byte == 0x45 { break }
            guard byte >= 0x30, byte <= 0x39, digits > 0 || byte != 0x30 else { continue }
            digits += 1
            if digits <= 17 { continue }
            if first == nil { first = at }
            if byte != 0x30, let first { bytes[first] = 0x31 }
            if at != first { bytes[at] = 0x30 }
        }
        return try Decimal(bytes: bytes)
    }

    /// Returns the number of decimal places as written, including trailing zeros: 3 for `1.230`, 2 for `12345e-2` and 0
    /// for `1.5e3`. `text` must be a valid number.
    package static func places(_ text: UnsafeRawBufferPointer) -> Int {
        var (fraction, at) = (0, 0)
        var hasPoint = false
        while at < text.count, text[at] != 0x65, text[at] != 0x45 {
            if hasPoint { fraction += 1 }
            if text[at] == 0x2E { hasPoint = true }
            at += 1
        }
        if at == text.count { return fraction }
        at += 1
        let isNegativeExponent = at < text.count && text[at] == 0x2D
        if at < text.count, text[at] == 0x2B || text[at] == 0x2D { at += 1 }
        // A larger exponent makes no difference to callers, and could overflow while it is parsed.
        let maxExponent = 1_000_000
        var exponent = 0
        while at < text.count {
            exponent = min(exponent * 10 + Int(text[at] &- 0x30), maxExponent)
            at += 1
        }
        return max(0, isNegativeExponent ? fraction + exponent : fraction - exponent)
    }

    /// The reason a decimal is not a valid amount in a currency.
    package enum MoneyFailure: Error, Equatable { case tooManyDigits, outOfRange }

    /// Converts to minor units of a currency with `exponent` decimal places. It throws rather than rounds.
    package func minorUnits(exponent: Int) throws(MoneyFailure) -> Int64 {
        if coefficient == 0 { return 0 }
        var value = coefficient
        var shift = exponent - scale
        while shift > 0 {
            let (product, overflow) = value.multipliedReportingOverflow(by: 10)
            if overflow { throw .outOfRange }
            value = product
            shift -= 1
        }
        // Parsing dropped the trailing zeros, so the excess digits are significant and must not be rounded away.
        if shift < 0 { throw .tooManyDigits }
        return value
    }

    /// Rounds to at most `digits` decimal places, with ties to even.
    package func rounded(to digits: Int) -> Decimal {
        guard scale > digits, let divisor = Int128.power(ofTen: scale - digits) else { return self }
        let value = Int128(coefficient).dividedHalfToEven(by: divisor)
        return Decimal(coefficient: Int64(value), scale: digits)
    }

    /// Rounds a total that a tracker's page has calculated, such as 10.99 * 1.19. A string such as "1.299" stays as it
    /// is, because its point may separate thousands.
    package func roundedTotal(to digits: Int, isNumber: Bool) -> Decimal {
        isNumber || scale > 3 ? rounded(to: digits).withoutTrailingZeros : self
    }

    /// Multiplies by `rate` and returns the result in minor units of the base currency, rounded half to even.
    package func converted(rate: Decimal, exponent: Int) throws(MoneyFailure) -> Int64 {
        var product = Int128(coefficient) * Int128(rate.coefficient)
        var shift = exponent - scale - rate.scale
        while shift > 0 && product != 0 {
            let (larger, overflow) = product.multipliedReportingOverflow(by: 10)
            if overflow { throw .outOfRange }
            product = larger
            shift -= 1
        }
        if shift < 0 {
            let divisor = Int128.power(ofTen: -shift)
            product = divisor.map { product.dividedHalfToEven(by: $0) } ?? 0
        }
        guard let value = Int64(exactly: product) else { throw .outOfRange }
        return value
    }

    /// The number with binary floating-point noise removed. A number with 16 or 17 digits is rounded to 15 digits, with
    /// ties to even. Shorter numbers have no such noise and are returned unchanged.
    package var withoutFloatNoise: Decimal {
        let tenToThe15: UInt64 = 1_000_000_000_000_000
        guard coefficient.magnitude >= tenToThe15, coefficient.magnitude < tenToThe15 * 100 else { return self }
        let places = coefficient.magnitude < tenToThe15 * 10 ? 1 : 2
        let rounded = Int64(Int128(coefficient).dividedHalfToEven(by: places == 1 ? 10 : 100))
        return Decimal(coefficient: rounded, scale: scale - places).withoutTrailingZeros
    }

    /// Returns the product, or nil if its coefficient does not fit in 64 bits.
    package func multiplied(by other: Decimal) -> Decimal? {
        let (product, overflow) = coefficient.multipliedReportingOverflow(by: other.coefficient)
        return overflow ? nil : Decimal(coefficient: product, scale: scale + other.scale).withoutTrailingZeros
    }

    /// Returns the sum, or nil if its coefficient does not fit in 64 bits.
    package func adding(_ other: Decimal) -> Decimal? {
        let places = max(scale, other.scale)
        guard let ownFactor = Int128.power(ofTen: places - scale),
            let otherFactor = Int128.power(ofTen: places - other.scale),
            let one = Int128(coefficient).multipliedExactly(ownFactor),
            let two = Int128(other.coefficient).multipliedExactly(otherFactor),
            one.magnitude < 1 << 120, two.magnitude < 1 << 120, let coefficient = Int64(exactly: one + two)
        else { return nil }
        return Decimal(coefficient: coefficient, scale: places).withoutTrailingZeros
    }

    /// The same number with no trailing zeros in its coefficient.
    package var withoutTrailingZeros: Decimal {
        if coefficient == 0 { return Decimal(coefficient: 0, scale: 0) }
        var short = self
        while short.coefficient % 10 == 0 {
            (short.coefficient, short.scale) = (short.coefficient / 10, short.scale - 1)
        }
        return short
    }

    /// Appends minor units with exactly `exponent` decimal places, such as `123.45`, `-0.05` or `7`.
    package static func append(_ minorUnits: Int64, exponent: Int, to buffer: ByteBuffer) {
        buffer.appendDecimal(minorUnits, places: exponent)
    }
}
