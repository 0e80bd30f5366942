// A shop's past events in time order, used as input to a backtest. They come from event files, or are rebuilt from the
// daemon's stored state. In that state, old orders are "rolled up", meaning that only their totals are kept.
import Codec
import Engine
import Model
import Rules

package struct ShopHistory: Sendable {
    /// A kind of data that the stored state does not keep. Any result that depends on such data is an estimate.
    /// `portraits` stands for the past values of customers' attributes.
    package enum Gap: String, Sendable {
        case clicks, portraits
        case refundDates = "refund_dates"
        case rolledUpOrders = "rolled_up_orders"
    }

    /// Records which data the stored state lacks for the sampled customers.
    private struct MissingData {
        var hasClicks = false
        var hasRefunds = false
        var lastRolledUpDay = Int64.min
    }

    /// The rules to test. Their existing fit, meaning the churn model and statistics learnt from the customers, is
    /// ignored.
    package let version: Version
    /// The share of the shop's customers that the events cover.
    package let sampledShare: Double
    /// The last day with an order, or yesterday if that is earlier. It is nil if there are no orders.
    package let lastDay: Int64?
    /// The settings of `version`, such as its time zone, compiled without any of its rules.
    let emptyRuleset: Ruleset
    let events: [StoredEvent]
    /// The customers from the stored state, or nil if the events come from files. The model learns from these customers
    /// rather than from `events`, so that it never mistakes the generated dates of rolled-up orders for real ones.
    let statePopulation: Population?
    private var missingData = MissingData()

    /// `now` is the wall-clock time in ms.
    package init(_ sample: EventSample, version: Version, now: Int64) {
        self.init(sample.events, share: sample.share, lastOrderAt: sample.lastOrderAt, nil, version, now: now)
    }

    /// Rebuilds the history for a sample of customers. Each known order becomes a purchase for its net amount.
    package init<Source: CustomerSource>(_ source: Source, version: Version, now: Int64) throws(Source.Failure) {
        let rules = version.ruleset(with: nil).withoutRules(fit: nil)
        let counts = try PopulationCounts(source, rules: rules)
        let (query, sample) = (Query(against: rules), Sample(Population.sampleSize, of: counts.customers))
        let readsPortraits = version.withoutPlaybooks.ruleset(with: nil).readsPortraits
        let parts = try source.scan { engine, _ in
            ShopHistory.rebuild(CustomerReader(engine, query, at: counts.time), sample, withPortraits: readsPortraits)
        }
        // The order in which the engines were scanned must not affect the result.
        let events = parts.flatMap(\.events).sorted { $0.customer < $1.customer }
        self.init(
            events, share: min(1, Double(Population.sampleSize) / Double(max(1, counts.customers))),
            lastOrderAt: events.lazy.map(\.occurredAt).max(),
            try Population(source, counts, rules: rules, sampleSize: Population.sampleSize), version, now: now)
        missingData = MissingData(
            hasClicks: parts.contains(where: \.missingData.hasClicks),
            hasRefunds: parts.contains(where: \.missingData.hasRefunds),
            lastRolledUpDay: parts.map(\.missingData.lastRolledUpDay).max() ?? .min)
    }

    private init(
        _ events: [StoredEvent], share: Double, lastOrderAt: Int64?, _ population: Population?, _ version: Version,
        now: Int64
    ) {
        let buyers = Set(events.lazy.filter(\.isOrder).map(\.customer))
        self.events = events.filter { buyers.contains($0.customer) }.sorted { $0.knownAt < $1.knownAt }
        (self.version, sampledShare, statePopulation) = (version.withoutPlaybooks, share, population)
        emptyRuleset = version.ruleset(with: nil).withoutRules(fit: nil)
        let end = ShopHistory.endBeforeStrayOrders(self.events.filter(\.isOrder).map(\.occurredAt)) ?? lastOrderAt
        lastDay = end.map { min(version.zone.day(of: $0), version.zone.day(of: now) - 1) }
    }

    /// Finds the real end of the data, so that a few orders with a mistyped year do not extend the date range. If there
    /// is a gap of more than a year between orders, and at most 1% of the orders come after the gap, returns the time
    /// of the last order before the gap. Otherwise returns nil.
    static func endBeforeStrayOrders(_ times: [Int64]) -> Int64? {
        let last = times.sorted().suffix(times.count / 100 + 1)
        return zip(last, last.dropFirst()).first { $1 - $0 > 365 * CivilTime.millisecondsPerDay }?.0
    }

    private static func rebuild(_ reader: CustomerReader, _ sample: Sample, withPortraits: Bool) -> (
        events: [StoredEvent], missingData: MissingData
    ) {
        var (events, missingData) = ([StoredEvent](), MissingData())
        let zone = reader.query.rules.zone
        for ordinal in 0..<reader.customerCount where sample.contains(ordinal, reader) {
            var orders = reader.orders(of: ordinal).filter { !$0.isRefunded }.map { (at: $0.at, amount: $0.netAmount) }
            if let rolledUp = reader.rolledUp(of: ordinal) {
                orders = spread(rolledUp, zone) + orders
                missingData.lastRolledUpDay = max(missingData.lastRolledUpDay, zone.day(of: rolledUp.last))
            }
            if reader.hasRefund(ordinal) { missingData.hasRefunds = true }
            if !orders.isEmpty && reader.hasClicked(ordinal) { missingData.hasClicks = true }
            let customer = reader.idHash(ordinal)
            var portrait = RebuiltPortrait(ordinal, reader, isNeeded: withPortraits)
            for (number, order) in orders.enumerated() {
                events.append(
                    StoredEvent(
                        customer: customer, number: number, at: order.at, amount: order.amount,
                        portrait: portrait.take(orderAt: order.at)))
            }
        }
        return (events, missingData)
    }

    /// Generates evenly spaced orders that add up to the given totals. Their number is capped to stay within the
    /// engine's limit on entries per customer.
    static func spread(_ totals: CustomerReader.RolledUp, _ zone: ZoneTable) -> [(at: Int64, amount: Int64)] {
        let (firstDay, count) = (zone.day(of: totals.first), min(totals.orders, Int64(Limits.entriesPerCustomer / 2)))
        let span = zone.day(of: totals.last) - firstDay
        let days = min(PurchaseHistory.possibleDays(totals.days, span: span), count)
        return (0..<count).map { index in
            let day = firstDay + index * days / count * span / max(1, days - 1)
            let time = index == count - 1 ? totals.last : min(max(zone.start(of: day), totals.first), totals.last)
            return (time, totals.netAmount / count + (index < totals.netAmount % count ? 1 : 0))
        }
    }

    package var isFromState: Bool { statePopulation != nil }

    /// Returns true if `day` can be reconstructed. That is impossible if the stored state has rolled up too many orders
    /// around that day.
    func isKnown(on day: Int64) -> Bool { statePopulation?.isKnown(on: day) ?? true }

    /// Returns the customers as they were known at the end of `day`.
    func population(on day: Int64) -> Population {
        statePopulation?.asOf(day) ?? Population([Playback(self, until: day).engine], rules: emptyRuleset)
    }

    /// Returns the fit that would have been computed at the end of `day`.
    func fit(on day: Int64, horizon: Int64) -> Fit {
        Fit(
            [Playback(self, until: day).engine], rules: version.ruleset(with: nil), currency: version.money.currency,
            horizon: horizon, population: statePopulation?.asOf(day))
    }

    /// Returns the kinds of data that are missing for a result on `day`. `days` is how far back the result needs
    /// individual orders.
    func gaps(on day: Int64, days: Int64 = Int64(Limits.orderRetentionDays), readsClicks: Bool = false) -> [Gap] {
        (readsClicks && missingData.hasClicks ? [.clicks] : []) + (missingData.hasRefunds ? [.refundDates] : [])
            + (missingData.lastRolledUpDay > day - days ? [.rolledUpOrders] : [])
    }

    func gaps(on day: Int64, _ inputs: RuleInputs) -> [Gap] {
        let days = inputs.lookbackDays + (inputs.readsFit ? Int64(Limits.orderRetentionDays) : 0)
        return gaps(on: day, days: days, readsClicks: inputs.readsClicks)
            + (isFromState && inputs.readsPortraits ? [.portraits] : [])
    }
}

extension ZoneTable {
    /// Returns the first millisecond of a local day.
    func start(of day: Int64) -> Int64 { timestamp(ofLocal: day * CivilTime.millisecondsPerDay) }
    /// Returns the last millisecond of a local day.
    package func end(of day: Int64) -> Int64 { start(of: day + 1) - 1 }
}
