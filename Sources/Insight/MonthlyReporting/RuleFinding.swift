// Finds the rules that the monthly report flags for review. A ladder is a segmentation of the customers, and a rung is
// one of its segments. A fit consists of the churn model and the statistics learnt from the shop's orders.
import History
import Model
import Reporting
import Rules

package enum RuleFinding: Equatable {
    case emptyRung(ladder: String, rung: String)
    case crowdedRung(ladder: String, rung: String, share: Double)
    case flappingRung(ladder: String, rung: String, departures: Int, returns: Int)
    case weakWarning(name: String, precision: Double, baseline: Double)
    case missedLeavers(recall: Double)
    case guessingModel
    case missingFit
    case staleFit(days: Int64)
    case heldBackRefit(share: Double)

    /// With fewer customers than this, an empty or a crowded rung says little about its rule.
    private static let minCustomers = 100
    private static let crowdedShare = 0.9
    /// A rung is flapping if too many customers who leave it return within this many days. There must be at least
    /// `minReturns` returns, and they must make up at least `flappingShare` of the departures.
    static let flappingDays: Int64 = 7
    private static let flappingShare = 0.25
    private static let minReturns = 10
    private static let maxFitDays: Int64 = 90

    /// Checks each rung's current size, and how often customers left it and returned during `days`.
    package static func ofRungs(_ daily: DailyAggregates, in days: DayRange) throws(DatabaseFailure) -> [RuleFinding] {
        let aggregates = daily.aggregates
        let (after, until) = try daily.calendar.bounds(of: days)
        var findings: [RuleFinding] = []
        for (ladder, sizes) in zip(aggregates.rules.ladders.map(\.source), aggregates.ladders) {
            let reversals = try daily.history?.store.reversals(
                on: ladder.name, after: after, until: until, within: flappingDays * CivilTime.millisecondsPerDay)
            let counted = sizes.reduce(0) { $0 + $1.customers }
            for (index, size) in sizes.enumerated() {
                let rung = ladder.rungs[index].name
                if counted >= minCustomers && sizes.count > 1 {
                    let share = Double(size.customers) / Double(counted)
                    if size.customers == 0 && !mayBeEmpty(index, of: ladder, daily) {
                        findings.append(.emptyRung(ladder: ladder.name, rung: rung))
                    }
                    if share >= crowdedShare {
                        findings.append(.crowdedRung(ladder: ladder.name, rung: rung, share: share))
                    }
                }
                if let moves = reversals?[rung], moves.returns >= minReturns,
                    Double(moves.returns) >= flappingShare * Double(moves.departures)
                {
                    findings.append(
                        .flappingRung(
                            ladder: ladder.name, rung: rung, departures: moves.departures, returns: moves.returns))
                }
            }
        }
        return findings
    }

    /// Returns true if the shop's data explains an empty rung, so that its rule is not to blame.
    private static func mayBeEmpty(_ index: Int, of ladder: LadderSource, _ daily: DailyAggregates) -> Bool {
        let (rung, aggregates) = (ladder.rungs[index], daily.aggregates)
        if ladder.isLost(index) {
            // The adaptive preset waits for three horizons and a grace period.
            let horizon = aggregates.rules.fit?.model?.horizon ?? 0
            return daily.isFilling(window: max(365, 4 * horizon), on: aggregates.today)
        }
        let lastMonth = (aggregates.lastWholeDay - 29)...aggregates.lastWholeDay
        return rung.isForProspects || rung.name == "new" && aggregates.days.newCustomers(lastMonth) == 0
    }

    package static func ofWarnings(_ accuracy: WarningAccuracy?) -> [RuleFinding] {
        guard let accuracy else { return [] }
        var findings: [RuleFinding] = accuracy.warnings.compactMap {
            guard $0.isWeak, let precision = $0.precision, let baseline = $0.baseline else { return nil }
            return .weakWarning(name: $0.name, precision: precision, baseline: baseline)
        }
        if accuracy.isMostlyLate, let recall = accuracy.earlyRecall {
            findings.append(.missedLeavers(recall: recall))
        }
        if accuracy.isModelGuessing { findings.append(.guessingModel) }
        return findings
    }

    /// Checks whether the fit is missing, stale or held back. `rules` is the daemon's ruleset. A new fit is held back
    /// if it would move too many customers to another rung, and `heldBackShare` is the share of customers that it would
    /// move.
    package static func ofFit(_ rules: Ruleset, today: Int64, heldBackShare: Double?) -> [RuleFinding] {
        guard rules.needsFit else { return [] }
        guard let fit = rules.fit else { return [.missingFit] }
        let age = today - rules.zone.day(of: fit.asOf)
        return (age > maxFitDays ? [.staleFit(days: age)] : [])
            + (heldBackShare.map { [.heldBackRefit(share: $0)] } ?? [])
    }
}
