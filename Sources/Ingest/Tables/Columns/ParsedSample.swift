// Parses the sample of an imported table into numbers and dates so that columns can be
// compared. These values never reach the output.
import Intake
import Model

/// Parses the columns of a sample on demand and caches the results. Not thread-safe.
package final class ParsedSample {
    private let sample: [[String]]
    private var numbers: [Int: [Double?]] = [:]
    private var days: [Int: [Int64?]] = [:]

    package init(_ sample: [[String]]) { self.sample = sample }

    /// Returns the number in each row, or nil for a cell that is not a number.
    package func numbers(_ column: Int) -> [Double?] {
        if let cached = numbers[column] { return cached }
        let found = sample.map { row -> Double? in
            var cell = row[column]
            let amount = cell.withUTF8 { bytes in
                let text = UnsafeRawBufferPointer(bytes)
                return (try? AmountText(text, decimalSeparator: nil)) ?? (try? AmountText(text, decimalSeparator: 0x2E))
            }
            return amount.flatMap { ParsedSample.double($0.number) }
        }
        numbers[column] = found
        return found
    }

    /// Returns the number in each row, or 0 if it has none, multiplied by the column `factor` if one is given.
    package func values(_ column: Int, times factor: Int? = nil) -> [Double] {
        let values = numbers(column).map { $0 ?? 0 }
        return factor.map { zip(values, numbers($0)).map { $0 * ($1 ?? 1) } } ?? values
    }

    /// Returns the date in each row as days since 1970, or nil for a cell that is not a date. Dates are read day first
    /// unless the column shows otherwise.
    package func days(_ column: Int) -> [Int64?] {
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
    package func pairs(_ one: Int, _ other: Int) -> [(Double, Double)] {
        zip(numbers(one), numbers(other)).compactMap { one, other in one.flatMap { one in other.map { (one, $0) } } }
    }

    /// Groups the rows by their cell in `column`, such as the order number. Without a column, each row is a group.
    package func groups(by column: Int?) -> [String: [Int]] {
        Dictionary(grouping: sample.indices) { row in column.map { sample[row][$0] } ?? "\(row)" }
    }

    /// Returns true if the rows all have the same cell in `column`.
    package func agree(_ rows: [Int], on column: Int) -> Bool { Set(rows.map { sample[$0][column] }).count == 1 }

    package static func double(_ number: Decimal) -> Double? { Double("\(number.coefficient)e\(-number.scale)") }

    /// Returns true if two amounts differ by no more than a rounding error.
    package static func areEqual(_ one: Double, _ other: Double) -> Bool { abs(one - other) < 0.015 }

    /// Regresses log amount on log quantity, which must both be positive, and returns the slope with its standard
    /// error. The slope is near 1 for totals, and near 0 for unit prices. Returns nil if the quantity never varies.
    package static func elasticity(_ rows: [(Double, Double)]) -> (slope: Double, error: Double)? {
        func centredLogs(_ values: [Double]) -> [Double] {
            // Interpolating between powers of two is close enough, and gives the same result on every platform.
            let logs = values.map { Double($0.exponent) + $0.significand }
            let mean = logs.reduce(0, +) / Double(logs.count)
            return logs.map { $0 - mean }
        }
        func dot(_ one: [Double], _ other: [Double]) -> Double { zip(one, other).map(*).reduce(0, +) }
        let (x, y) = (centredLogs(rows.map(\.0)), centredLogs(rows.map(\.1)))
        guard rows.count > 2, dot(x, x) > 0.01 else { return nil }
        let slope = dot(x, y) / dot(x, x)
        return (slope, (max(0, dot(y, y) / dot(x, x) - slope * slope) / Double(rows.count - 2)).squareRoot())
    }
}

extension Array {
    /// Returns true if more than 90% of the elements match, which is never so in an empty array.
    package func nearlyAll(_ matches: (Element) -> Bool) -> Bool { count(where: matches) * 10 > count * 9 }
    /// Returns true if more than half of the elements match.
    package func mostly(_ matches: (Element) -> Bool) -> Bool { count(where: matches) * 2 > count }
}
