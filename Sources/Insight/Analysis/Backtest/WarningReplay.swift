// Plays a backtest's warning period through the engine, and records who was warned, who could have been, and who left.
import Engine
import Model
import Rules

/// Warnings are given as masks, with one bit for each in the order of the rules.
struct WarningReplay {
    struct Raise {
        var warning: UInt32
        var at: Int64
        var day: Int64
        var recency: Int64

        /// The day of the last order before the raise, which identifies the silence that it is about.
        var lastOrderDay: Int64 { day - recency }
    }

    struct Customer {
        /// All raises since the first order, oldest first.
        var raises: [Raise] = []
        /// When the customer first became lost after the period began.
        var lostAt = Int64.max
        /// The orders from the start of the period to the end of its last horizon.
        var orders: [(at: Int64, amount: Int64)] = []
        /// The lifetime totals after those orders.
        var totals: (orders: Int64, spend: Int64) = (0, 0)

        func hasOrder(after start: Int64, until end: Int64) -> Bool {
            orders.contains { $0.at > start && $0.at <= end }
        }

        func totals(at time: Int64) -> (orders: Int64, spend: Int64) {
            orders.filter { $0.at > time }.reduce(totals) { ($0.orders - 1, $0.spend - $1.amount) }
        }
    }

    /// A buyer who was not lost at the end of some day.
    struct Candidate {
        var ordinal: Int
        var recency: Int64
        var spend: Int64
        var openWarnings: UInt32
        var isRepeatBuyer: Bool
    }

    /// One of last year's buyers who was not lost when the period began, and did not order again. Their silence
    /// must end up half as long again as their usual gap, so that a yearly buyer between orders is no leaver.
    struct Leaver {
        var yearlySpend: Int64
        var isRepeatBuyer: Bool
        /// The warnings that they had between their last order and becoming lost.
        var warnings: UInt32
        /// Those of the warnings that came within two usual gaps and 14 days of the last order. It is nil for a
        /// customer without a usual gap.
        var earlyWarnings: UInt32?
    }

    private static let daysBetweenCheckpoints = 14

    let days: ClosedRange<Int64>
    let horizon: Int64
    let zone: ZoneTable
    /// The customers by ordinal.
    let customers: [Int: Customer]
    /// The candidates on the eve of the period, and at regular intervals within it.
    let checkpoints: [(day: Int64, candidates: [Candidate])]
    let leavers: [Leaver]

    init(_ history: ShopHistory, _ split: TimeSplit, rules: Ruleset, days: ClosedRange<Int64>) {
        let eve = days.lowerBound - 1
        let start = rules.zone.end(of: eve)
        let playback = Playback(history, rules: rules, until: min(eve, split.firstDay - 1))
        let reader = playback.reader()
        let lostLadder = rules.lostLadder.map { rules.ladders[$0].source }
        var customers: [Int: Customer] = [:]
        playback.onEffect = { effect in
            // A customer who has never ordered cannot churn.
            guard let recency = effect.recency, let ordinal = reader.ordinal(of: effect.customer) else { return }
            let at = effect.decidedAt
            if effect.kind == .warningRaised,
                let index = rules.warnings.firstIndex(where: { $0.source.name.utf8.elementsEqual(effect.name) })
            {
                let raise = Raise(warning: 1 << index, at: at, day: rules.zone.day(of: at), recency: Int64(recency))
                customers[ordinal, default: Customer()].raises.append(raise)
            } else if effect.kind == .rungChanged, at > start, let lostLadder,
                lostLadder.name.utf8.elementsEqual(effect.name), lostLadder.isLost(Int(effect.rung))
            {
                let first = min(at, customers[ordinal]?.lostAt ?? .max)
                customers[ordinal, default: Customer()].lostAt = first
            }
        }

        playback.advance(to: eve)
        let yearlySpend = (0..<reader.customerCount).map { Playback.yearlySpend(of: $0, reader, on: eve) }
        checkpoints = stride(from: eve, to: days.upperBound, by: WarningReplay.daysBetweenCheckpoints).map { day in
            playback.advance(to: day)
            return (day, WarningReplay.candidates(playback.reader()))
        }
        playback.advance(to: days.upperBound + split.horizon)
        let end = playback.reader()
        for ordinal in 0..<end.customerCount {
            let orders = end.orders(of: ordinal).filter { !$0.isRefunded && $0.at > start }
            customers[ordinal, default: Customer()].orders = orders.map { ($0.at, $0.netAmount) }
            let features = end.features(ordinal)
            customers[ordinal]?.totals = (features.ordersTotal, features.spendTotal)
        }

        leavers = checkpoints[0].candidates.compactMap { candidate in
            let silence = candidate.recency + days.upperBound + split.horizon - eve
            let gap = end.usualGap(of: candidate.ordinal)
            guard candidate.recency < RevenueAtRisk.days, let customer = customers[candidate.ordinal],
                customer.orders.isEmpty, 2 * silence >= 3 * (gap ?? 0)
            else { return nil }
            let raises = customer.raises.filter { $0.at < customer.lostAt }
                .filter { $0.at > start || $0.lastOrderDay == eve - candidate.recency }
            // A warning that has been open since before the last order has no raise in this silence.
            let openBefore = raises.filter { $0.at <= start }.reduce(candidate.openWarnings) { $0 & ~$1.warning }
            return Leaver(
                yearlySpend: yearlySpend[candidate.ordinal], isRepeatBuyer: candidate.isRepeatBuyer,
                warnings: raises.reduce(candidate.openWarnings) { $0 | $1.warning },
                earlyWarnings: gap.map { gap in
                    raises.filter { $0.recency <= 2 * gap + 14 }.reduce(openBefore) { $0 | $1.warning }
                })
        }
        self.customers = customers
        self.days = days
        horizon = split.horizon
        zone = rules.zone
    }

    private static func candidates(_ reader: CustomerReader) -> [Candidate] {
        let ranking = CallRanking(reader, nil)
        return (0..<reader.customerCount).compactMap { ordinal in
            let features = reader.features(ordinal)
            if features.ordersTotal == 0 || ranking.isLost(features) { return nil }
            return Candidate(
                ordinal: ordinal, recency: features.recency, spend: features.spendTotal,
                openWarnings: features.openWarnings,
                isRepeatBuyer: features.ordersTotal > 1)
        }
    }
}

extension Ruleset {
    /// The index of the ladder that says who is lost: the first one with a lost rung.
    package var lostLadder: Int? { ladders.firstIndex { $0.source.rungs.indices.contains(where: $0.source.isLost) } }
}
