// Computes the percentiles and means that rules and the RFM scores refer to, over the customers who ordered in the last
// year.
import Engine
import Model
import Rules

extension Statistic {
    /// A statistic is computed only if at least this many customers have a value for its expression.
    package static let minCustomers = 20
    /// The number of customers above which statistics come from a sample.
    package static let sampleSize = 250_000

    /// Returns the value of each statistic by name. `rules` must include the model if a statistic reads it.
    static func values<Source: CustomerSource>(
        of statistics: Set<Statistic>, _ source: Source, _ counts: PopulationCounts, rules: Ruleset
    ) throws(Source.Failure) -> [String: Decimal?] {
        var values = Dictionary(statistics.map { ($0.name, Decimal?.none) }) { first, _ in first }
        let sample = Sample(sampleSize, of: counts.recentCustomers)
        for query in queries(Set(statistics.map(\.expression)).sorted(), rules) {
            let parts = try source.scan { engine, _ in measure(CustomerReader(engine, query, at: counts.time), sample) }
            for (index, expression) in query.source.values.enumerated() {
                let sorted = parts.flatMap { $0[index] }.sorted()
                for statistic in statistics where statistic.expression == expression && sorted.count >= minCustomers {
                    values[statistic.name] = statistic.value(sorted, currencyExponent: rules.currencyExponent)
                }
            }
        }
        return values
    }

    /// Returns queries that together evaluate the expressions. A single query is enough unless the expressions use too
    /// many time windows.
    private static func queries(_ expressions: [String], _ rules: Ruleset) -> [Query] {
        if let query = try? Query(.init(values: expressions), against: rules) { return [query] }
        if expressions.count == 1 { return [] }
        let half = expressions.count / 2
        return queries(Array(expressions[..<half]), rules) + queries(Array(expressions[half...]), rules)
    }

    /// Evaluates each expression in the reader's query across the sample, skipping missing values.
    private static func measure(_ reader: CustomerReader, _ sample: Sample) -> [[Int64]] {
        let query = reader.query
        var columns = query.values.map { _ in [Int64]() }
        for ordinal in 0..<reader.customerCount where sample.contains(ordinal, reader) {
            let features = reader.features(ordinal)
            guard features.hasRecentOrder else { continue }
            for index in columns.indices {
                if let value = query.values[index].measure(features, query.constants) { columns[index].append(value) }
            }
        }
        return columns
    }

    /// Computes the statistic from a query's fixed-point values, and returns it as a decimal. Amounts are converted
    /// from minor to major units.
    private func value(_ sorted: [Int64], currencyExponent: Int) -> Decimal? {
        let scale = type == .money ? currencyExponent : type == .number ? Fit.statisticScales.upperBound : 0
        if let percent { return (try? Decimal(percent)).map { Statistic.shortest(threshold($0, sorted), scale) } }
        let (sum, count) = (sorted.reduce(Int128(0)) { $0 + Int128($1) }, Int128(sorted.count))
        func mean(times factor: Int128) -> Int64? {
            Int64(exactly: (2 * sum * factor + sum.signum() * count) / (2 * count))
        }
        // A mean amount keeps two more decimal places than the currency has, if there is room for them.
        if type == .money, let finer = mean(times: 100) { return Statistic.shortest(finer, scale + 2) }
        return mean(times: 1).map { Statistic.shortest($0, scale) }
    }

    /// Returns the percentile, or one step less if it is the highest value, which several customers share but at most
    /// half of them. `>` would otherwise select nobody, as among the subscribers of one plan.
    private func threshold(_ percent: Decimal, _ sorted: [Int64]) -> Int64 {
        let value = sorted.percentile(percent)
        guard value == sorted.last else { return value }
        let sharing = sorted.count { $0 == value }
        guard sharing > 1, 2 * sharing <= sorted.count else { return value }
        let one: Int64 = 1_000_000
        return value - (type == .number && sorted.allSatisfy { $0 % one == 0 } ? one : 1)
    }

    /// Returns a decimal without trailing zeros in its fraction.
    private static func shortest(_ coefficient: Int64, _ scale: Int) -> Decimal {
        scale > 0 && coefficient % 10 == 0
            ? shortest(coefficient / 10, scale - 1) : Decimal(coefficient: coefficient, scale: scale)
    }
}

extension [Int64] {
    /// Returns the nearest-rank percentile: the smallest value that is greater than or equal to at least `percent`
    /// percent of the values. The array must be sorted and non-empty.
    package func percentile(_ percent: Decimal) -> Int64 {
        var (numerator, denominator) = (Int128(percent.coefficient) * Int128(count), Int128(100))
        for _ in 0..<abs(percent.scale) { if percent.scale > 0 { denominator *= 10 } else { numerator *= 10 } }
        return self[Swift.min(Swift.max(Int((numerator + denominator - 1) / denominator), 1), count) - 1]
    }
}

extension Decimal {
    /// The value of a statistic as text, with all of its decimal places.
    package var text: String { ByteBuffer.text { $0.appendDecimal(coefficient, places: scale) } }
}
