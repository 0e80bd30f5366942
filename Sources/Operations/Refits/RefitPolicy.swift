// Decides when `rfmd fit --scheduled` computes a new fit (churn model and population statistics), and whether to
// publish it, discard it or hold it back. A held-back fit is stored but not activated, because it would move too many
// customers to another segment. The active fit is said to be "in force".
import Codec
import Config
import Model
import Rules
import Settings
import Worker

package struct RefitPolicy {
    package enum Decision: Equatable {
        case publish
        case holdBack
        case discard(reason: String)
    }

    package let configuration: Configuration
    package let fits: PublishedFits
    /// The wall-clock time in ms.
    package let now: Int64

    package init(configuration: Configuration, fits: PublishedFits, now: Int64) {
        self.configuration = configuration
        self.fits = fits
        self.now = now
    }

    /// How long to wait before refitting after a refit was held back, in ms. This is long enough for the systemd timers
    /// on other machines to have fired.
    private static let holdBackCooldownMilliseconds: Int64 = 12 * 3_600_000

    private var inForce: FitRecord? { fits.inForce(for: configuration.compiled) }

    var isFresh: Bool {
        guard let inForce, !fits.isOutdated(inForce) else { return false }
        return now - inForce.publishedAt < configuration.settings.fit.interval
    }

    /// Returns the names of the values that the rules read but `fit` lacks.
    private func missingValues(in fit: Fit) -> Set<String> {
        let statistics = configuration.rules.statistics.map(\.name).filter { fit.statistics[$0] == .some(nil) }
        return Set(statistics + (configuration.rules.needsModel && fit.model == nil ? ["the model"] : []))
    }

    /// Why no new fit is needed yet, or nil if one is due.
    package var reasonToWait: String? {
        if let held = fits.heldBack, !fits.isOutdated(held),
            now - held.publishedAt < RefitPolicy.holdBackCooldownMilliseconds
        {
            return "the refit \(held.fit.id) was held back recently"
        }
        guard let inForce, isFresh, missingValues(in: inForce.fit).isEmpty else { return nil }
        let dueAt = inForce.publishedAt + configuration.settings.fit.interval
        return "the fit \(inForce.fit.id) stays in force until \(CivilTime.text(dueAt))"
    }

    /// Why a fit that was just computed must not be put into force, or nil if it may be.
    func objection(toNew fit: Fit) -> String? {
        if let reason = fit.reasonNotToApply(for: configuration.rules) { return reason }
        guard let inForce, inForce.fit.hasStatistics(for: configuration.rules),
            !fit.hasStatistics(for: configuration.rules)
        else { return nil }
        return "the rules would lose all their statistics, because too few customers have ordered in the last "
            + "\(Statistic.populationDays) days"
    }

    /// Decides what to do with a new fit. `movedShare` is the largest share of customers that it would move in any one
    /// segmentation, from 0 to 1.
    package func decision(for fit: Fit, movedShare: Double) -> Decision {
        if let reason = objection(toNew: fit) { return .discard(reason: reason) }
        // If no fit covers the configuration, the daemon may still be running earlier rules with the newest fit.
        guard
            let previous = inForce
                ?? fits.records.first(where: { $0.heldBackShare == nil && $0.fit.currency == fit.currency })
        else { return .publish }
        // Do not hold back a fit that supplies a previously missing value. Like the first fit, it is expected to move
        // many customers.
        if !missingValues(in: previous.fit).isSubset(of: missingValues(in: fit)) { return .publish }
        if isFresh {
            return .discard(
                reason:
                    "a new fit would supply no values that are missing from \(previous.fit.id), and a refit is not due yet"
            )
        }
        return movedShare > Double(configuration.settings.fit.maxMovedPercent) / 100 ? .holdBack : .publish
    }
}
