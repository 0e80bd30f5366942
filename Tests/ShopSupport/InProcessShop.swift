// The parts of a shop that runs inside the test process: its rules version, its engines, its events and its clock.
import Codec
import Engine
import Model
import Rules

extension Version {
    /// Returns the rules version of a shop that reads native events from the topic `shop`.
    package static func shop(
        ladders: [LadderSource] = [], warnings: [WarningSource] = [], zone: ZoneTable = .utc,
        clock: ClockMode = .event, currency: String = "USD"
    ) -> Version {
        Version(
            engineNumber: Engine.revision, ladders: ladders, warnings: warnings,
            halfLives: [7 * CivilTime.millisecondsPerDay, 28 * CivilTime.millisecondsPerDay], zone: zone,
            clockMode: clock, maxFuture: 600_000, money: MoneyRules(currency: currency, exponent: 2),
            mappings: [.native(topic: "shop")])
    }

    /// Returns an engine with these rules and no customers.
    package func makeEngine(limits: StateLimits = StateLimits()) throws -> Engine {
        Engine(rules: try ruleset(), limits: limits, hashKey: 1)
    }
}

extension Engine {
    /// Applies an event that occurred at `time`. `amount` is in minor units. By default, the event id is the customer
    /// id, the order id is the event id, and the event arrives as it occurs.
    @discardableResult
    package func send(
        _ kind: EngineInput.Kind, _ customer: String, id: String? = nil, order: String? = nil, at time: Int64,
        arrivingAt arrival: Int64? = nil, amount: Int64?, mute: Mute = .none, isBackfill: Bool = false,
        isLiveProfile: Bool = false, portrait: [UInt8] = []
    ) -> Outcome {
        Array(customer.utf8).withUnsafeBytes { customerBytes in
            Array((id ?? customer).utf8).withUnsafeBytes { eventBytes in
                Array((order ?? id ?? customer).utf8).withUnsafeBytes { orderBytes in
                    portrait.withUnsafeBytes { portrait in
                        let input = EngineInput(
                            kind: kind, customer: customerBytes, event: eventBytes, order: orderBytes,
                            occurredAt: time, amount: amount, mute: mute, isBackfill: isBackfill,
                            isLiveProfile: isLiveProfile, portrait: portrait)
                        return apply(input, at: arrival ?? time)
                    }
                }
            }
        }
    }

    /// Advances the clock by one slice, and discards the effects.
    package func skip(to time: Int64) {
        finishSlice(advancingTo: time)
        effects.removeAll()
    }

    /// Advances the clock until every timer that is due at `time` has fired, and keeps the effects.
    package func settle(at time: Int64) {
        repeat { finishSlice(advancingTo: time) } while !isSettled
    }
}
