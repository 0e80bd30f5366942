// Proposes ladders from the data up to a cutoff day, called the cut. A ladder is a customer segmentation, and its rungs
// are the segments. Each ladder is measured by how stable it is from month to month, and by how well it separates the
// revenue in the period after the cut, called the horizon.
import Codec
import Engine
import Rules

package struct Suggestions: Sendable, Equatable {
    package enum Method: String, Sendable, CaseIterable { case percentiles, kmeans, tree }

    package struct Proposal: Sendable, Equatable {
        package var ladder: LadderSource
        /// For each rung, the rule that selects its customers who have ordered, whatever the other rungs' rules say.
        package var groups: [String]
        /// How well the ladder separated the revenue in the horizon after the cut. That period was not used for
        /// training.
        package var separation: Separation
        /// The mean adjusted Rand index between the method's rung assignments in consecutive months, or nil if there is
        /// no earlier month.
        package var stability: Double?
        /// For K-Means, the share of customers whose rung matches their cluster.
        package var agreement: Double?
    }

    package let split: TimeSplit
    /// The number of sampled customers who had ordered by the cut.
    package let customers: Int
    /// The proposal of each method. A method has no entry if it had too few customers to learn from, or could not tell
    /// them apart.
    package private(set) var proposals: [Method: Proposal] = [:]
    /// The kinds of data that the history lacks. If there are any, the measures are estimates.
    package let gaps: [ShopHistory.Gap]

    /// The minimum number of customers that a method needs.
    package static let minCustomers = 2 * Statistic.minCustomers
    private static let earlierMonths: Int64 = 3
    private static let daysPerMonth: Int64 = 30

    /// A ladder and the rungs that its compiled rules assigned, by customer ordinal. Only customers who have ordered
    /// are included.
    private struct RungAssignment {
        var ladder: LadderSource
        var groups: [String]
        var rungs: [Int: Int] = [:]
        var agreement: Double?
    }

    package init(_ history: ShopHistory, _ split: TimeSplit) {
        self.split = split
        let months = (0...Suggestions.earlierMonths).reversed().map { split.cut - $0 * Suggestions.daysPerMonth }
        let days = Set(months + months.map { $0 - split.horizon }).sorted()
        gaps = history.gaps(on: days[0], days: Int64(Statistic.populationDays))
        let playback = Playback(history, until: days[0])
        var values: [Int64: [(ordinal: Int, values: RFM)]] = [:]
        var assignments: [[Method: RungAssignment]] = []
        for day in days {
            playback.advance(to: day)
            values[day] = Suggestions.values(playback.reader(), on: day)
            guard months.contains(day), let now = values[day], let earlier = values[day - split.horizon] else {
                continue
            }
            let reader = playback.reader()
            let revenue = earlier.map {
                Playback.outcome(of: $0.ordinal, reader, after: day - split.horizon, days: split.horizon).spend
            }
            var byMethod: [Method: RungAssignment] = [:]
            for method in Method.allCases {
                let ladder = Suggestions.propose(method, now.map(\.values), earlier.map(\.values), revenue, history)
                byMethod[method] = ladder.map { Suggestions.assignRungs(now, on: $0, named: method, playback, history) }
            }
            assignments.append(byMethod)
        }

        playback.advance(to: split.cut + split.horizon)
        let (reader, ordinals) = (playback.reader(), values[split.cut]?.map(\.ordinal) ?? [])
        customers = ordinals.count
        let revenue = ordinals.map {
            Double(Playback.outcome(of: $0, reader, after: split.cut, days: split.horizon).spend)
        }
        for (method, assignment) in assignments.last ?? [:] {
            let randIndexes = zip(assignments, assignments.dropFirst()).compactMap { before, after -> Double? in
                guard let before = before[method]?.rungs, let after = after[method]?.rungs else { return nil }
                return adjustedRandIndex(before.compactMap { ordinal, rung in after[ordinal].map { (rung, $0) } })
            }
            let separation = Separation(
                names: assignment.ladder.rungs.map(\.name), rungIndices: ordinals.compactMap { assignment.rungs[$0] },
                revenue: revenue)
            proposals[method] = Proposal(
                ladder: assignment.ladder, groups: assignment.groups, separation: separation,
                stability: randIndexes.isEmpty ? nil : randIndexes.mean,
                agreement: assignment.agreement)
        }
    }

    private static func values(_ reader: CustomerReader, on day: Int64) -> [(ordinal: Int, values: RFM)] {
        let window = Int64(Statistic.populationDays)
        return (0..<reader.customerCount).compactMap { ordinal in
            guard let customer = CustomerOrders(ordinal, reader) else { return nil }
            let year = customer.totals(after: day - window, days: window)
            return (ordinal, [customer.recency(on: day), year.orders, year.spend])
        }
    }

    /// Proposes a ladder with one method. Percentiles and clusters come from the customers who ordered in the last
    /// year. The tree is trained on `earlier`, the customers' values one horizon ago, to predict their `revenue` since
    /// then.
    private static func propose(
        _ method: Method, _ now: [RFM], _ earlier: [RFM], _ revenue: [Int64], _ history: ShopHistory
    ) -> ProposedLadder? {
        let customers = method == .tree ? earlier : now.filter(hasRecentOrder)
        if customers.count < minCustomers { return nil }
        let minorUnits = (0..<history.emptyRuleset.currencyExponent).reduce(1.0) { units, _ in units * 10 }
        let ladder =
            switch method {
            case .percentiles: ProposedLadder(percentilesOf: customers)
            case .kmeans: ProposedLadder(clustersOf: customers, minorUnits: minorUnits)
            case .tree: ProposedLadder(treeOf: customers, laterRevenue: revenue)
            }
        return ladder.rungs.count > 1 ? ladder : nil
    }

    private static func hasRecentOrder(_ customer: RFM) -> Bool { customer.x < Statistic.populationDays }

    /// Compiles the ladder's text and evaluates it, so that what is measured is exactly what a user would paste.
    private static func assignRungs(
        _ customers: [(ordinal: Int, values: RFM)], on ladder: ProposedLadder, named method: Method,
        _ playback: Playback, _ history: ShopHistory
    ) -> RungAssignment {
        var version = history.version
        let source = ladder.source(name: "by_\(method.rawValue)", currencyExponent: version.money.exponent)
        (version.ladders, version.warnings, version.tags, version.scores) = ([source], [], [], nil)
        let rules = version.ruleset(with: nil)
        let reader = playback.reader(rules)
        var assignment = RungAssignment(ladder: source, groups: ladder.rules(currencyExponent: version.money.exponent))
        for (ordinal, _) in customers {
            assignment.rungs[ordinal] =
                rules.ladders[0].code.decide(reader.features(ordinal), reader.query.constants).rung
        }
        if let (model, clusterByRung) = ladder.clusters {
            let matches = customers.filter { hasRecentOrder($0.values) }.map { ordinal, values in
                assignment.rungs[ordinal].map { clusterByRung[$0] } == model.cluster(of: values) ? 1.0 : 0
            }
            assignment.agreement = matches.mean
        }
        return assignment
    }
}
