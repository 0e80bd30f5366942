// Tests that every order counts once after a recount that keeps orders, whichever field the mapping had wrong.
import Model
import Rules
import Testing

@testable import Engine

@Suite struct KeptOrdersTests {
    private typealias Order = (customer: String, id: String, day: Int64, amount: Int64)

    /// Returns the total of all orders after `old` has aged until `day`, and a recount has read `inputs`.
    /// Returns nil if the recount would refuse.
    private func total(old orders: [Order], until day: Int64 = 30, inputs: [Order], isBackfill: Bool = false) throws
        -> Int64?
    {
        func forEach(_ orders: [Order], _ body: (EngineInput) -> Void) {
            for order in orders {
                Array(order.customer.utf8).withUnsafeBytes { customer in
                    Array(order.id.utf8).withUnsafeBytes { id in
                        var input = EngineInput(
                            kind: .purchase, customer: customer, event: id, order: id,
                            occurredAt: order.day * CivilTime.millisecondsPerDay, amount: order.amount)
                        input.isBackfill = isBackfill
                        body(input)
                    }
                }
            }
        }
        let rules = try Ruleset(
            ladders: Presets.fourTierLadders, warnings: [], zone: .utc, currencyExponent: 2, halfLives: [1_000, 2_000])
        let (old, new) = (Engine(rules: rules, hashKey: 0), Engine(rules: rules, hashKey: 0))
        forEach(orders + orders.suffix(1).map { ($0.customer, "last", day, 0) }) {
            _ = old.apply($0, at: $0.occurredAt)
        }
        #expect((old.latestRolledUpAt != .min) == (day > 400))
        var held = HeldOrders()
        forEach(inputs) { held.add($0, of: Array($0.customer)) }
        new.keepOrders(of: old, except: &held) { _, _, _ in [] }
        if held.possibleDoubles > 0 { return nil }
        #expect(new.effectCount == 0)
        forEach(inputs) { _ = new.apply($0, at: $0.occurredAt) }
        return (0..<new.customerCount).compactMap { MovedCustomer($0, of: new).body }.reduce(0) { sum, body in
            body.entries.filter { $0.kind == .order }.reduce(sum + (body.rolledUp?.net ?? 0)) { $0 + $1.net }
        }
    }

    private let old: [Order] = [("a", "1", 1, 1), ("a", "2", 2, 10)]

    @Test func aHeldOrderIsRecognisedByTwoOfItsFields() throws {
        #expect(try total(old: old, inputs: [("a", "2", 5, 100)]) == 101)
        #expect(try total(old: old, inputs: [("b", "2", 2, 100)]) == 101)
        #expect(try total(old: old, inputs: [("a", "#2", 2, 10)]) == 11)
        #expect(try total(old: old, inputs: [("b", "2", 5, 100)]) == 111)
    }

    @Test func aRolledUpOrderUnderAnotherCustomerIsDetected() throws {
        #expect(try total(old: old, until: 500, inputs: [("b", "2", 2, 10)]) == nil)
        #expect(try total(old: old, until: 500, inputs: [("b", "3", 450, 100)]) == 111)
    }

    @Test(arguments: [false, true]) func rolledUpOrdersCountOnce(isBackfill: Bool) throws {
        let corrected: [Order] = [("a", "1", 1, 100), ("a", "2", 2, 200)]
        for (inputs, expected): ([Order], Int64) in [([], 11), ([old[1]], 11), (corrected, 300)] {
            #expect(try total(old: old, until: 500, inputs: inputs, isBackfill: isBackfill) == expected)
        }
    }
}
