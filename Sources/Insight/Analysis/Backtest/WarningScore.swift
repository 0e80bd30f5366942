// Scores one churn warning in a backtest, or all of them together: its precision, the baseline that it has to beat, and
// its recall.

package struct WarningScore: Sendable, Equatable {
    /// The fewest raises, or customers who left, that a verdict may rest on.
    package static let minCases = 30

    package let raised: Int
    /// The number of raises that no order followed within the horizon.
    package let correct: Int
    /// The precision of warning customers at random, among those who could have been warned instead.
    package let baseline: Double?
    /// How many of the customers who left had been warned before they became lost.
    package let warnedLeavers: Int
    /// Their share of the yearly spend of all who left. It is nil if there is no such spend.
    package let recall: Double?
    package let repeatBuyerRecall: Double?
    /// The recall of early warnings among regular customers. Unlike `recall`, it is low for a rule that fires only when
    /// the customer is as good as lost.
    package let earlyRecall: Double?

    package var precision: Double? { raised == 0 ? nil : Double(correct) / Double(raised) }

    /// Nil if there are too few raises to say, or if everybody churned, so that no warning could have done better.
    package var isBetterThanBaseline: Bool? {
        guard raised >= WarningScore.minCases, let precision, let baseline, baseline < 1 else { return nil }
        return precision > baseline
    }

    private struct Outcome {
        var raise: WarningReplay.Raise
        var isRepeatBuyer: Bool
        var spend: Int64
        var isCorrect: Bool
    }

    /// Scores the warning with the given index. If that is nil, it scores the first warning of each silence.
    init(_ replay: WarningReplay, warning: Int?) {
        let mask: UInt32 = warning.map { 1 << $0 } ?? .max
        var outcomes: [Outcome] = []
        for customer in replay.customers.values {
            var silences = Set<Int64>()
            for raise in customer.raises where raise.warning & mask != 0 {
                let counts = warning != nil || silences.insert(raise.lastOrderDay).inserted
                guard counts, replay.days.contains(raise.day) else { continue }
                // A timer raises a warning at midnight, so even an order later on the same day proves it wrong.
                let hasReturned = customer.hasOrder(
                    after: raise.at, until: replay.zone.end(of: raise.day + replay.horizon))
                let totals = customer.totals(at: raise.at)
                outcomes.append(
                    Outcome(
                        raise: raise, isRepeatBuyer: totals.orders > 1, spend: totals.spend, isCorrect: !hasReturned))
            }
        }
        raised = outcomes.count
        correct = outcomes.count(where: \.isCorrect)
        baseline = WarningScore.baseline(outcomes, mask, replay)
        warnedLeavers = replay.leavers.count { $0.warnings & mask != 0 }
        recall = WarningScore.recall(replay.leavers, mask) { $0.warnings }
        repeatBuyerRecall = WarningScore.recall(replay.leavers, mask) { $0.isRepeatBuyer ? $0.warnings : nil }
        earlyRecall = WarningScore.recall(replay.leavers, mask) { $0.earlyWarnings }
    }

    /// `warnings` returns the warnings that count for a leaver, or nil to leave them out.
    private static func recall(
        _ leavers: [WarningReplay.Leaver], _ mask: UInt32, warnings: (WarningReplay.Leaver) -> UInt32?
    ) -> Double? {
        let total = leavers.filter { warnings($0) != nil }.reduce(0) { $0 + Double($1.yearlySpend) }
        let warned = leavers.filter { (warnings($0) ?? 0) & mask != 0 }.reduce(0) { $0 + Double($1.yearlySpend) }
        return total > 0 ? warned / total : nil
    }

    /// Replaces each raise with the churn rate of the customer's peers at the checkpoint before it, and returns the
    /// mean. A one-time buyer's peers are one-time buyers, and a repeat buyer's are repeat buyers. A peer is not lost,
    /// does not have the warning yet, and is within its reach: not silent for longer than every warned customer, and
    /// not smaller in total spend than every one.
    private static func baseline(_ outcomes: [Outcome], _ mask: UInt32, _ replay: WarningReplay) -> Double? {
        var rates: [Double] = []
        for isRepeatBuyer in [false, true] {
            let warned = outcomes.filter { $0.isRepeatBuyer == isRepeatBuyer }
            var raises = warned.map(\.raise)
            guard let longestSilence = raises.map(\.recency).max(), let lowestSpend = warned.map(\.spend).min() else {
                continue
            }
            for (day, candidates) in replay.checkpoints.reversed() {
                let peers = candidates.filter {
                    $0.isRepeatBuyer == isRepeatBuyer && $0.openWarnings & mask == 0 && $0.recency <= longestSilence
                        && $0.spend >= lowestSpend
                }
                if peers.isEmpty { continue }
                let (start, end) = (replay.zone.end(of: day), replay.zone.end(of: day + replay.horizon))
                let churned = peers.count { replay.customers[$0.ordinal]?.hasOrder(after: start, until: end) == false }
                rates += repeatElement(Double(churned) / Double(peers.count), count: raises.count { $0.day > day })
                raises.removeAll { $0.day > day }
            }
        }
        return rates.isEmpty ? nil : rates.mean
    }
}
