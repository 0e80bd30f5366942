// Replays a shop's past events through the daemon's rule engine up to a chosen day, for backtests. The engine never
// sees later events.
import Codec
import Engine
import Model
import Rules

/// A replay in progress. A customer's ordinal, which is their index in the engine, stays the same throughout the
/// replay.
final class Playback {
    let engine: Engine
    /// Receives each effect, which is a decision of the engine such as a raised warning. The effect is valid only
    /// during the call.
    var onEffect: ((Effect) -> Void)?
    private var remaining: ArraySlice<StoredEvent>
    private var time: Int64

    /// Plays the history up to the end of `day`. Without rules, it only collects the orders.
    init(_ history: ShopHistory, rules: Ruleset? = nil, until day: Int64) {
        engine = Engine(
            rules: rules ?? history.emptyRuleset, hashKey: Genesis.fixedHashKey, indexSeed: .random(in: 0 ... .max))
        (remaining, time) = (history.events[...], .min)
        advance(to: day)
    }

    /// Applies the events and fires the timers up to the end of `day`.
    func advance(to day: Int64) {
        time = engine.rules.zone.end(of: day)
        while let event = remaining.first, event.knownAt <= time {
            event.apply(to: engine)
            remaining.removeFirst()
            engine.takeEffects(onEffect)
        }
        repeat {
            engine.finishSlice(advancingTo: time)
            engine.takeEffects(onEffect)
        } while !engine.isSettled
    }

    /// Returns a reader for the current replay day. It uses the engine's rules unless others are given.
    func reader(_ rules: Ruleset? = nil) -> CustomerReader {
        CustomerReader(engine, Query(against: rules ?? engine.rules), at: time)
    }

    /// Returns a customer's order count and net spend for the `days` days after `day`.
    static func outcome(
        of ordinal: Int, _ reader: CustomerReader, after day: Int64, days: Int64
    ) -> (orders: Int64, spend: Int64) {
        CustomerOrders(ordinal, reader)?.totals(after: day, days: days) ?? (0, 0)
    }

    /// Returns a customer's net spend in the year that ends on `day`, which must be the current replay day.
    static func yearlySpend(of ordinal: Int, _ reader: CustomerReader, on day: Int64) -> Int64 {
        outcome(of: ordinal, reader, after: day - RevenueAtRisk.days, days: RevenueAtRisk.days).spend
    }
}
