// The timestamp formats and units that a record can use.
import Model

package enum TimeUnit: String, Sendable, CaseIterable {
    case rfc3339
    /// Like RFC 3339, except that a time without a zone is treated as UTC.
    case utc
    case seconds = "s"
    case milliseconds = "ms"
    case microseconds = "us"

    /// Converts a number in this unit to milliseconds since 1970, dropping any finer precision. Returns nil if `text`
    /// is not a number.
    package func timestamp(_ text: UnsafeRawBufferPointer) -> Int64? {
        // With at most 15 digits, the conversion cannot overflow Int64 in any unit.
        if text.count <= 15, let number = Decimal.wholeNumber(text) {
            switch self {
            case .seconds: return number * 1_000
            case .milliseconds: return number
            case .microseconds: return number / 1_000
            case .rfc3339, .utc: break
            }
        }
        let decimal: Decimal
        do throws(Decimal.Failure) { decimal = try Decimal.parseTruncating(text) } catch { return nil }
        var value = Int128(decimal.coefficient)
        var shift = (self == .seconds ? 3 : self == .milliseconds ? 0 : -3) - decimal.scale
        while shift > 0 && value != 0 {
            let (product, overflow) = value.multipliedReportingOverflow(by: 10)
            if overflow { return .max }
            value = product
            shift -= 1
        }
        while shift < 0 && value != 0 && value != -1 {
            let (quotient, remainder) = value.quotientAndRemainder(dividingBy: 10)
            value = remainder < 0 ? quotient - 1 : quotient
            shift += 1
        }
        return Int64(exactly: value) ?? .max
    }
}
