// Decides when `rfmd fit --scheduled` makes a fit, and what becomes of it.
import Analysis
import Codec
import Model
import Rules
import Settings
import Worker

struct RefitPolicy {
    enum Decision: Equatable {
        case publish
        case holdBack
        case discard(reason: String)
    }

    let configuration: Configuration
    let fits: PublishedFits
    /// The wall-clock time in ms.
    let now: Int64

    /// How long a held-back refit is not replaced, in ms. The timers of other machines fire within this time.
    private static let heldBackMilliseconds: Int64 = 12 * 3_600_000

    private var inForce: FitRecord? { fits.inForce(for: configuration.compiled) }

    private var isFresh: Bool { inForce.map { now - $0.publishedAt < configuration.settings.fit.interval } ?? false }

    /// Returns the names of what the rules read and `fit` has no value for.
    private func gaps(in fit: Fit) -> Set<String> {
        let statistics = configuration.rules.statistics.map(\.name).filter { fit.statistics[$0] == .some(nil) }
        return Set(statistics + (configuration.rules.needsModel && fit.model == nil ? ["the model"] : []))
    }

    /// Why no fit has to be made now, or nil if one is due.
    var reasonToWait: String? {
        if let held = fits.heldBack, now - held.publishedAt < RefitPolicy.heldBackMilliseconds {
            return "the refit \(held.fit.id) was held back a short while ago"
        }
        guard let inForce, isFresh, gaps(in: inForce.fit).isEmpty else { return nil }
        let dueAt = inForce.publishedAt + configuration.settings.fit.interval
        return "the fit \(inForce.fit.id) stays in force until \(CivilTime.text(dueAt))"
    }

    /// Decides about a new fit that would move at most `movedShare` of the customers on any ladder.
    func decision(for fit: Fit, movedShare: Double) -> Decision {
        if let reason = fit.uselessness(for: configuration.rules) { return .discard(reason: reason) }
        // If no fit covers the configuration, the daemon may still be running earlier rules with the newest one.
        guard
            let previous = inForce
                ?? fits.records.first(where: { $0.heldBackShare == nil && $0.fit.currency == fit.currency })
        else { return .publish }
        // A value that was absent moves many customers when it appears, as it does with the first fit.
        if !gaps(in: previous.fit).isSubset(of: gaps(in: fit)) { return .publish }
        if isFresh {
            return .discard(reason: "a new fit has no more values than \(previous.fit.id), which is not due yet")
        }
        return movedShare > Double(configuration.settings.fit.maxMoved) / 100 ? .holdBack : .publish
    }
}

extension Fit {
    /// Returns why this fit is not worth putting into force for `rules`, or nil if it is.
    func uselessness(for rules: Ruleset) -> String? {
        if rules.needsModel {
            return missingModelReason.map { "the rules need a model, and there is none because \($0)" }
        }
        if rules.statistics.contains(where: { statistics[$0.name].flatMap(\.self) != nil }) { return nil }
        return "none of the statistics that the rules need has a value, which takes \(Statistic.minCustomers) customers"
    }
}
