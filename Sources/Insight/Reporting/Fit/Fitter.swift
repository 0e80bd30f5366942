// Computes fits (a churn model and statistics) for the query server, one at a time. While the daemon has no fit, the
// fitter also maintains a display-only fit, so that the dashboard can still show risks.
import Analysis
import Codec
import Model
import Rules
import Synchronization
import Threads
import Worker

package final class Fitter: Sendable {
    private struct State {
        /// The display-only fit, its creation time in ms, and the number of customers in the shards at that time.
        var latest: (fit: Fit, madeAt: Int64, customers: Int)?
        /// The rules of one version, compiled with the display-only fit.
        var compiled: (version: Digest, rules: Ruleset)?
        /// The interval during which background refreshes are skipped. While a refresh is running, it is unbounded.
        var pause: Range<Int64> = 0..<0
        /// A fit that began before a removal may have read the former state, so it is dropped.
        var removals = 0
    }

    package let shards: AllShards
    /// The configured horizon in days, or nil to choose one for each fit.
    private let horizon: Mutex<Int64?>
    /// Whether the first query that needs a fit waits for it.
    private let fitsOnDemand: Bool
    private let now: @Sendable () -> Int64
    private let state = Mutex(State())
    /// Serialises fits to limit memory use.
    private let fitLock = Mutex(())
    /// The minimum pause between background refreshes, in ms. The pause is extended as needed to keep fitting below 1%
    /// of the elapsed time.
    private static let minPause: Int64 = 5_000

    package init(_ shards: FollowedShards, horizon: Int64?, fitsOnDemand: Bool, now: @escaping @Sendable () -> Int64) {
        (self.shards, self.fitsOnDemand, self.now) = (AllShards(shards), fitsOnDemand, now)
        self.horizon = Mutex(horizon)
    }

    package func setHorizon(_ days: Int64?) { horizon.withLock { $0 = days } }

    package func forgetDisplayOnlyFit() { state.withLock { $0 = State(removals: $0.removals + 1) } }

    /// Makes a new fit for `rules` that also covers `others`. If `horizon` is nil, the configured horizon is used.
    package func fit(
        _ rules: VersionCompatibility.CompiledVersion, covering others: [Ruleset] = [], horizon: Int64? = nil
    ) throws(Problem) -> Fit {
        try fitLock.withLock { _ throws(Problem) in
            try Fit(
                shards, rules: rules.rules, covering: others, currency: rules.version.money.currency,
                horizon: horizon ?? self.horizon.withLock { $0 })
        }
    }

    /// Returns the fit to display. It queries the shards, so it must not be called from inside a query.
    package func displayFit() throws(Problem) -> DisplayFit {
        let active = try shards.activeRules()
        if active.version.fit != nil { return DisplayFit(rules: active.rules, isDisplayOnly: false) }
        if fitsOnDemand && state.withLock({ $0.latest == nil }) { makeDisplayOnlyFit() }
        let rules = state.withLock { state in
            if let compiled = state.compiled, compiled.version == active.digest { return compiled.rules }
            // After `rfmd recount` has rebuilt the state, the display-only fit may be in another currency.
            guard let fit = state.latest?.fit, fit.currency == active.version.money.currency else {
                return active.rules
            }
            let rules = active.version.ruleset(with: fit)
            state.compiled = (active.digest, rules)
            return rules
        }
        return DisplayFit(rules: rules, isDisplayOnly: true)
    }

    /// Runs `refresh` on another thread, unless the shards are still loading or a refresh ran recently.
    package func refreshInBackground() {
        guard shards.followed.isCaughtUp(within: 60_000) || shards.followed.haveAppliedJournal else { return }
        let shouldStart = state.withLock { state in
            if state.pause.contains(now()) { return false }
            state.pause = .min ..< .max
            return true
        }
        guard shouldStart else { return }
        SystemThread.detached("fit") { [self] in
            SystemThread.lowerPriority()
            let startedAt = TrustedClock.monotonic()
            refresh()
            let (now, duration) = (self.now(), TrustedClock.monotonic() - startedAt)
            state.withLock { $0.pause = now..<now + max(Fitter.minPause, 100 * duration) }
        }
    }

    /// Makes a display-only fit if one is due.
    func refresh() { if isDue { makeDisplayOnlyFit() } }

    /// Whether a new display-only fit is needed. A fit is normally kept for a day. It is replaced sooner if it has no
    /// model, if it no longer matches the rules, or if the number of customers has doubled, as happens during a
    /// backfill.
    private var isDue: Bool {
        guard let active = try? shards.activeRules(), active.version.fit == nil else { return false }
        guard let (fit, madeAt, customers) = state.withLock({ $0.latest }), fit.model != nil else { return true }
        return !(madeAt..<madeAt + CivilTime.millisecondsPerDay).contains(now())
            || !active.rules.statistics(missingFrom: fit).isEmpty || fit.currency != active.version.money.currency
            || shards.customerCount >= 2 * customers
    }

    /// Makes a new display-only fit. If a shard is unavailable, the previous fit stays until the next attempt.
    private func makeDisplayOnlyFit() {
        let removalsBefore = state.withLock { $0.removals }
        let customers = shards.customerCount
        guard let active = try? shards.activeRules(), let fit = try? fit((active.version, active.rules)) else { return }
        state.withLock { state in
            if state.removals == removalsBefore { (state.latest, state.compiled) = ((fit, now(), customers), nil) }
        }
    }
}
