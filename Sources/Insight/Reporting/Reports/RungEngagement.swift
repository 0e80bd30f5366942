// Finds rungs (segments) of the first ladder (segmentation) whose customers click more and order less than usual.
//
// Rules assign customers to a rung based on their orders and clicks, so the history of its current members is not a
// fair baseline. On a rung of lapsed customers, for example, orders would always appear to have fallen. Instead, a rung
// is compared with the customers who were on it in earlier weeks.
import History
import Rules

/// The clicks and the recent orders of the customers on one rung.
struct RungEngagement: Mergeable {
    static let alertID = "clicks_without_orders"
    /// Rungs with fewer customers are not tested, because the normal approximation would be poor.
    private static let minCustomers = 30.0

    private var customers = 0.0
    private var (clicks, clicksSquared, orders, ordersSquared) = (0.0, 0.0, 0.0, 0.0)

    var hasClicks: Bool { clicks > 0 }

    mutating func addCustomer(clicks: Double, orders: Int) {
        customers += 1
        self.clicks += clicks
        clicksSquared += clicks * clicks
        self.orders += Double(orders)
        ordersSquared += Double(orders * orders)
    }

    mutating func add(_ other: RungEngagement) {
        customers += other.customers
        clicks += other.clicks
        clicksSquared += other.clicksSquared
        orders += other.orders
        ordersSquared += other.ordersSquared
    }

    // MARK: History

    /// The history stores each sum as a daily value, in thousandths.
    private static var storedSums: [(name: String, path: WritableKeyPath<RungEngagement, Double>)] {
        [
            ("customers", \.customers), ("clicks", \.clicks), ("clicks squared", \.clicksSquared),
            ("orders", \.orders), ("orders squared", \.ordersSquared),
        ]
    }

    /// Returns the key prefix for each rung's daily values. The prefix contains a hash (FNV-1a) of the rules and
    /// half-lives that the sums depend on, so that changing any of them starts a new baseline.
    private static func keys(_ rules: Ruleset) -> [String] {
        guard let ladder = rules.ladders.first?.source else { return [] }
        let definition =
            ladder.rungs.map { "\($0.name) \($0.rule ?? "")\n" }.joined()
            + "\(Int64(rules.constants.halfLife0)) \(Int64(rules.constants.halfLife1))"
            + (rules.basis(of: 0) == .buyers ? " buyers" : "")
        let hash = definition.utf8.reduce(0x811C_9DC5 as UInt32) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return ladder.rungs.map { "engagement \(hash) \($0.name)" }
    }

    /// Saves today's sums, if the shop has clicks. Each scan overwrites them, so a day keeps the values from its last
    /// scan.
    static func save(_ aggregates: CustomerAggregates, to store: HistoryStore) throws(DatabaseFailure) {
        guard aggregates.engagement.contains(where: \.hasClicks) else { return }
        var values: [String: Int64] = [:]
        for (key, rung) in zip(keys(aggregates.rules), aggregates.engagement) {
            for (name, path) in storedSums {
                values["\(key) \(name)"] = Int64(min(rung[keyPath: path] * 1_000, 1e18).rounded())
            }
        }
        try store.setDailyValues(on: aggregates.today, values)
    }

    /// Tests yesterday's sums, so that the result changes only once a day. Returns nil if they were not saved.
    static func reading(_ aggregates: CustomerAggregates, _ store: HistoryStore, _ observed: ObservedDays)
        throws(DatabaseFailure)
        -> Alerts.Reading?
    {
        let blank = Alerts.Alert(id: alertID, severity: .medium, value: 0)
        guard aggregates.engagement.contains(where: \.hasClicks), let ladder = aggregates.rules.ladders.first?.source
        else { return Alerts.Reading(alert: blank) }
        let day = aggregates.today - 1
        let earlierDays = observed.baselinePeriods(for: day...day).map(\.upperBound)
        var findings: [GroupTest.Finding] = []
        for (key, rung) in zip(keys(aggregates.rules), ladder.rungs) {
            var byDay: [Int64: RungEngagement] = [:]
            for (name, path) in storedSums {
                for (day, value) in try store.dailyValues("\(key) \(name)", from: earlierDays.min() ?? day, to: day) {
                    byDay[day, default: RungEngagement()][keyPath: path] = Double(value) / 1_000
                }
            }
            guard let latest = byDay[day] else { return nil }
            var alert = blank
            (alert.since, alert.ladder, alert.rung) = (day - GroupTest.days, ladder.name, rung.name)
            alert.condition = aggregates.members(of: rung.name, on: 0)
            if let finding = latest.finding(alert, comparedWith: earlierDays.compactMap { byDay[$0] }) {
                findings.append(finding)
            }
        }
        return GroupTest.reading(findings, blank: blank)
    }

    // MARK: The test

    /// Compares the mean clicks and orders per customer with their medians in earlier weeks. The less significant of
    /// the two changes determines the score, so a rung is unusual only if both are significant.
    private func finding(_ alert: Alerts.Alert, comparedWith weeks: [RungEngagement]) -> GroupTest.Finding? {
        let weeks = weeks.filter { $0.customers >= RungEngagement.minCustomers }
        guard customers >= RungEngagement.minCustomers, weeks.count >= Alerts.minWeeks else { return nil }
        func median(_ value: (RungEngagement) -> Double) -> Double { Alerts.median(weeks.map(value)) ?? 0 }
        func compare(_ sum: KeyPath<RungEngagement, Double>, _ squares: KeyPath<RungEngagement, Double>) -> (
            now: Double, usual: Double, score: Double
        ) {
            func mean(_ rung: RungEngagement) -> Double { rung[keyPath: sum] / rung.customers }
            func variance(_ rung: RungEngagement) -> Double {
                rung[keyPath: squares] / rung.customers - mean(rung) * mean(rung)
            }
            let usual = median(mean)
            // Use the Poisson variance as a lower bound.
            let spread = max(variance(self), median(variance), usual)
            let error = (spread / customers + spread / median { $0.customers }).squareRoot()
            return (mean(self), usual, error > 0 ? (mean(self) - usual) / error : 0)
        }
        let (clicking, ordering) = (compare(\.clicks, \.clicksSquared), compare(\.orders, \.ordersSquared))
        guard clicking.usual > 0 else { return nil }
        let rise = clicking.now / clicking.usual - 1
        var alert = alert
        (alert.value, alert.baseline, alert.clicksRise) = (orders, ordering.usual * customers, rise)
        return GroupTest.Finding(
            alert: alert, score: min(clicking.score, -ordering.score),
            isLarge: rise > GroupTest.minChange && ordering.now < (1 - GroupTest.minChange) * ordering.usual)
    }
}

extension Features {
    /// Returns the customer's decayed click count, using the shorter half-life.
    func recentClicks(_ constants: RuleConstants) -> Double {
        if activity0 < 0 { return 0 }
        let isFirst = constants.halfLife0 <= constants.halfLife1
        let halvings = Double(max(0, time - activityAt)) / min(constants.halfLife0, constants.halfLife1)
        return (isFirst ? activity0 : activity1) * Exponential.exp2(-halvings)
    }
}
