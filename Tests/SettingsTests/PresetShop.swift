// A test shop: an engine that runs a preset's rules over a list of orders and clicks. A preset is a built-in set of
// rules.
import Analysis
import Codec
import Engine
import Model
import Rules
import Settings

@testable import Config

struct PresetShop {
    struct Event {
        var customer: String
        /// The number of days since 1970. The event happens at noon UTC.
        var day: Int64
        /// The amount of an order, or nil for a click.
        var cents: Int64?

        init(_ customer: String, day: Int64, cents: Int64? = 2_000) {
            (self.customer, self.day, self.cents) = (customer, day, cents)
        }
    }

    private let rules: Ruleset
    private let engine: Engine

    /// Applies the events in date order, and advances the clock to the end of `today`.
    init(
        _ settings: String, fit: Fit? = nil, _ events: [Event], today: Int64, onEffect: (Effect) -> Void = { _ in }
    ) throws {
        let text = "kafka: { bootstrap: b }\ninputs: [{ topic: t }]\n" + settings
        rules = try Configuration.load(text: text, file: "test", origin: .operatorFile).version.ruleset(with: fit)
        let engine = Engine(rules: rules, hashKey: 1)
        self.engine = engine
        func settle(at time: Int64) throws {
            repeat {
                engine.finishSlice(advancingTo: time)
                var reader = ByteReader(engine.effects.bytes)
                while reader.remaining > 0 { onEffect(try reader.readEffect()) }
                engine.effects.removeAll()
                engine.effectCount = 0
            } while !engine.isSettled
        }
        let length = CivilTime.millisecondsPerDay
        var number = 0
        for (day, events) in Dictionary(grouping: events, by: \.day).sorted(by: { $0.key < $1.key }) {
            let noon = day * length + length / 2
            try settle(at: noon)
            for event in events {
                number += 1
                Array(event.customer.utf8).withUnsafeBytes { customer in
                    withUnsafeBytes(of: number) { id in
                        let input = EngineInput(
                            kind: event.cents == nil ? .click : .purchase, customer: customer, event: id, order: id,
                            occurredAt: noon, amount: event.cents)
                        _ = engine.apply(input, at: noon)
                    }
                }
            }
        }
        try settle(at: (today + 1) * length - 1)
    }

    /// Fits the churn model and statistics to this shop's customers. The statistics are those that the ruleset `other`
    /// needs, which defaults to the shop's own rules.
    func fit(for other: Ruleset? = nil) -> Fit { Fit([engine], rules: other ?? rules, currency: "USD") }

    /// Each customer's rung on the first ladder, that is, their segment in the first segmentation.
    var rungs: [String: String] {
        let reader = CustomerReader(engine, Query(against: rules), at: engine.clock ?? 0)
        var rungs: [String: String] = [:]
        for ordinal in 0..<engine.customerCount {
            rungs[reader.withID(ordinal) { String(decoding: $0, as: UTF8.self) }] = reader.rung(of: ordinal, on: 0)
        }
        return rungs
    }
}
