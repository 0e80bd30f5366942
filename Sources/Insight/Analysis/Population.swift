// The customers that a model learns from: everyone who has ordered, or a deterministic sample of them if the shop is
// large.
import Engine
import Model
import Rules

package struct Population: Sendable {
    /// The number of customers above which a sample is taken. A larger sample would not improve the estimates of the
    /// model's few parameters.
    package static let sampleSize = 30_000

    /// The sampled customers, in an order that does not depend on how they are spread across engines.
    package private(set) var customers: [CustomerOrders]
    /// The number of customers with an order, including those outside the sample.
    package private(set) var customerCount: Int
    /// The first day of the shop's history.
    package let firstDay: Int64
    /// The latest day that the history has reached.
    package private(set) var today: Int64

    package var historyDays: Int64 { max(0, today - firstDay) }

    /// Collects the customers from `source`, using the time zone and currency from `rules`.
    package init<Source: CustomerSource>(
        _ source: Source, rules: Ruleset, sampleSize: Int = Population.sampleSize
    ) throws(Source.Failure) {
        try self.init(source, try PopulationCounts(source, rules: rules), rules: rules, sampleSize: sampleSize)
    }

    init<Source: CustomerSource>(
        _ source: Source, _ counts: PopulationCounts, rules: Ruleset, sampleSize: Int
    ) throws(Source.Failure) {
        let (query, sample) = (Query(against: rules), Sample(sampleSize, of: counts.customers))
        let parts = try source.scan { engine, _ -> [(hash: UInt64, orders: CustomerOrders)] in
            let reader = CustomerReader(engine, query, at: counts.time)
            return (0..<reader.customerCount).compactMap { ordinal in
                guard sample.contains(ordinal, reader) else { return nil }
                return CustomerOrders(ordinal, reader).map { (reader.idHash(ordinal), $0) }
            }
        }
        customers = parts.joined().sorted { $0.hash < $1.hash }.map(\.orders)
        customerCount = counts.customers
        today = rules.zone.day(of: counts.time)
        firstDay = counts.firstDay ?? today
    }

    /// Returns true if the shop can be reconstructed as of `day`.
    ///
    /// A customer has to be left out if that day falls among their old orders, which are only kept as totals. All such
    /// customers ordered again later, so leaving them out makes the shop's customers look more likely to churn than
    /// they were. At most one in a hundred may be left out.
    package func isKnown(on day: Int64) -> Bool {
        customers.count { $0.isUnknown(on: day) } * 100 <= customers.count { $0.firstDay <= day }
    }

    /// Returns the population as of the end of `day`. Check `isKnown` first. If this is a sample, the new
    /// `customerCount` is an estimate.
    package func asOf(_ day: Int64) -> Population {
        var past = self
        past.customers = customers.compactMap { $0.asOf(day) }
        past.customerCount = customerCount * past.customers.count / max(1, customers.count)
        past.today = day
        return past
    }
}

/// The counts that are needed before a sample can be taken. They cover every customer.
struct PopulationCounts: Sendable {
    /// The latest time that any engine has reached, in ms.
    private(set) var time = Int64.min
    /// The number of customers who ordered within `Statistic.populationDays`.
    private(set) var recentCustomers = 0
    /// The number of new customers per day, based on the date of their first order.
    private var newCustomers: [Int64: Int] = [:]

    init<Source: CustomerSource>(_ source: Source, rules: Ruleset) throws(Source.Failure) {
        let query = Query(against: rules.withoutRules(fit: nil))
        let now = try source.scan { $1 }.compactMap(\.self).max() ?? 0
        time = now
        for part in try source.scan({ engine, _ in PopulationCounts(CustomerReader(engine, query, at: now)) }) {
            recentCustomers += part.recentCustomers
            newCustomers.merge(part.newCustomers, uniquingKeysWith: +)
        }
    }

    private init(_ reader: CustomerReader) {
        let zone = reader.query.rules.zone
        for ordinal in 0..<reader.customerCount {
            let features = reader.features(ordinal)
            if features.ordersTotal > 0 { newCustomers[zone.day(of: features.firstOrder), default: 0] += 1 }
            if features.hasRecentOrder { recentCustomers += 1 }
        }
    }

    /// The number of customers with an order.
    var customers: Int { newCustomers.values.reduce(0, +) }

    /// The day of the shop's first order, or nil if there is none.
    ///
    /// Stray dates such as 1970-01-01 must not make a young shop look old. The earliest customers, up to 1% of the
    /// total, are therefore ignored if they are followed by a year with no new customers.
    var firstDay: Int64? {
        let (days, total) = (newCustomers.sorted { $0.key < $1.key }, customers)
        var (first, earlier) = (days.first?.key, 0)
        for (day, next) in zip(days, days.dropFirst()) {
            earlier += day.value
            if earlier * 100 > total { break }
            if next.key - day.key > 365 { first = next.key }
        }
        return first
    }
}

extension Features {
    /// True if the customer has ordered recently enough to be included in the statistics.
    var hasRecentOrder: Bool { ordersTotal > 0 && recency < Statistic.populationDays }
}

extension Ruleset {
    /// Returns a ruleset with the same constants but no rules for segments, warnings, tags or campaigns. Such a ruleset
    /// makes reading a customer cheaper, and leaves room for a query's own time windows.
    func withoutRules(fit: Fit?) -> Ruleset {
        do {
            return try Ruleset(
                ladders: [], warnings: [], zone: zone, currencyExponent: currencyExponent,
                halfLives: [Int64(constants.halfLife0), Int64(constants.halfLife1)], fit: fit, schema: schema)
        } catch { preconditionFailure("a ruleset without rules cannot be invalid") }
    }
}
