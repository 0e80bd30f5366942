// Parses the sample of an imported table, which is its first rows, into numbers and dates so that columns can be
// compared. These values never reach the output.
import Intake
import Model

/// Parses the columns of a sample on demand and caches the results. Not thread-safe.
final class ParsedSample {
    private let sample: [[String]]
    private var numbers: [Int: [Double?]] = [:]
    private var days: [Int: [Int64?]] = [:]

    init(_ sample: [[String]]) { self.sample = sample }

    /// Returns the number in each row, or nil for a cell that is not a number.
    func numbers(_ column: Int) -> [Double?] {
        if let cached = numbers[column] { return cached }
        let found = sample.map { row -> Double? in
            var cell = row[column]
            let amount = cell.withUTF8 { bytes in
                let text = UnsafeRawBufferPointer(bytes)
                return (try? AmountText(text, decimalSeparator: nil)) ?? (try? AmountText(text, decimalSeparator: 0x2E))
            }
            return amount.flatMap { Double("\($0.number.coefficient)e\(-$0.number.scale)") }
        }
        numbers[column] = found
        return found
    }

    /// Returns the date in each row as days since 1970, or nil for a cell that is not a date. Dates are read day first
    /// unless the column shows otherwise.
    func days(_ column: Int) -> [Int64?] {
        if let cached = days[column] { return cached }
        let times = sample.map { row -> CellTime? in
            var cell = row[column]
            return cell.withUTF8 {
                CellTime(UnsafeRawBufferPointer($0)) ?? CellTime(number: UnsafeRawBufferPointer($0))
            }
        }
        let order: DateOrder = times.contains { $0 != nil && $0?.dayFirst == nil } ? .monthFirst : .dayFirst
        let found = times.map { $0?.day(order) }
        days[column] = found
        return found
    }

    /// Returns the values of the rows that have a number in both columns.
    func pairs(_ one: Int, _ other: Int) -> [(Double, Double)] {
        zip(numbers(one), numbers(other)).compactMap { one, other in one.flatMap { one in other.map { (one, $0) } } }
    }

    /// Returns true if two amounts differ by no more than a rounding error.
    static func areEqual(_ one: Double, _ other: Double) -> Bool { abs(one - other) < 0.015 }
}
