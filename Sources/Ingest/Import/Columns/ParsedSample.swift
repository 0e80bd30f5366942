// The sample of a table as numbers and days, to hold columns against each other. Nothing that is written is calculated here.
import Intake
import Model

/// Not for two threads at once.
final class ParsedSample {
    private let sample: [[String]]
    private var numbers: [Int: [Double?]] = [:]
    private var days: [Int: [Int64?]] = [:]

    init(_ sample: [[String]]) { self.sample = sample }

    /// By row; nil where a cell is no number.
    func numbers(_ column: Int) -> [Double?] {
        if let known = numbers[column] { return known }
        let found = sample.map { row -> Double? in
            var cell = row[column]
            let amount = cell.withUTF8 { bytes in
                let text = UnsafeRawBufferPointer(bytes)
                return (try? AmountText(text, decimalSign: nil)) ?? (try? AmountText(text, decimalSign: 0x2E))
            }
            return amount.flatMap { Double("\($0.number.coefficient)e\(-$0.number.scale)") }
        }
        numbers[column] = found
        return found
    }

    /// By row, since 1970; nil where a cell is no date. The day stands first unless the column shows otherwise.
    func days(_ column: Int) -> [Int64?] {
        if let known = days[column] { return known }
        let times = sample.map { row -> WrittenTime? in
            var cell = row[column]
            return cell.withUTF8 {
                WrittenTime(UnsafeRawBufferPointer($0)) ?? WrittenTime(number: UnsafeRawBufferPointer($0))
            }
        }
        let order: DateOrder = times.contains { $0 != nil && $0?.dayFirst == nil } ? .monthFirst : .dayFirst
        let found = times.map { $0?.day(order) }
        days[column] = found
        return found
    }

    /// Of the rows that have a number in both.
    func pairs(_ one: Int, _ other: Int) -> [(Double, Double)] {
        zip(numbers(one), numbers(other)).compactMap { one, other in one.flatMap { one in other.map { (one, $0) } } }
    }

    /// But for what rounding does to a sum.
    static func areEqual(_ one: Double, _ other: Double) -> Bool { abs(one - other) < 0.015 }
}
