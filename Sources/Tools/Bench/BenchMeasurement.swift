// Benchmark measurements with their units and baselines, formatted as a table or as JSON.

package struct BenchMeasurement: Sendable {
    /// The name used in the table, in the JSON output and in docs/development/performance.md.
    var name: String
    var value: Double
    var unit: String
    /// `value` divided by a baseline from the same run. The baseline is either a hardware limit or a comparable
    /// program.
    var ratio: Double?
    /// A human-readable description of the baseline.
    var baselineDescription: String?

    init(_ name: String, _ value: Double, _ unit: String) {
        self.name = name
        self.value = value
        self.unit = unit
    }

    init(_ name: String, _ value: Double, _ unit: String, over baseline: Double, _ baselineDescription: String) {
        self.init(name, value, unit)
        ratio = baseline == 0 ? nil : value / baseline
        self.baselineDescription = baselineDescription
    }

    package static func table(_ measurements: [BenchMeasurement]) -> String {
        let rows = measurements.map { measurement in
            [
                measurement.name, text(measurement.value), measurement.unit,
                measurement.ratio.map { text($0) } ?? "", measurement.baselineDescription.map { "of " + $0 } ?? "",
            ]
        }
        let widths = (0..<5).map { column in rows.map { $0[column].count }.max() ?? 0 }
            .enumerated().map { max($1, minimumWidths[$0]) }
        return rows.map { row in
            let cells = zip(row, widths).enumerated().map { column, cell in
                let space = String(repeating: " ", count: cell.1 - cell.0.count)
                // Numbers are right-aligned and text is left-aligned.
                return column == 1 || column == 3 ? space + cell.0 : cell.0 + space
            }
            return trimmed(cells.joined(separator: "  ")) + "\n"
        }.joined()
    }

    /// Minimum column widths, so that the tables of different benchmarks line up.
    private static let minimumWidths = [26, 10, 16, 7, 0]

    private static func trimmed(_ text: String) -> String {
        var text = text
        while text.last == " " { text.removeLast() }
        return text
    }

    package static func json(_ measurements: [BenchMeasurement]) -> String {
        let members = measurements.map { measurement in
            var fields = #""value":\#(text(measurement.value)),"unit":"\#(measurement.unit)""#
            if let ratio = measurement.ratio, let baseline = measurement.baselineDescription {
                fields += #","ratio":\#(text(ratio)),"divided_by":"\#(baseline)""#
            }
            return #""\#(measurement.name)":{\#(fields)}"#
        }
        return "{\(members.joined(separator: ","))}\n"
    }

    /// Formats a value with three significant digits. Whole numbers and values of 100 or more get no decimals.
    private static func text(_ value: Double) -> String {
        guard value.isFinite else { return "0" }
        if value.magnitude >= 100 || value == value.rounded() { return String(Int64(value.rounded())) }
        var digits = 0
        var scaled = value.magnitude
        while scaled < 100 && digits < 6 {
            scaled *= 10
            digits += 1
        }
        var scale: Int64 = 1
        for _ in 0..<digits { scale *= 10 }
        let number = Int64((value.magnitude * Double(scale)).rounded())
        let fraction = String(number % scale)
        let sign = value < 0 ? "-" : ""
        return "\(sign)\(number / scale).\(String(repeating: "0", count: digits - fraction.count))\(fraction)"
    }
}
