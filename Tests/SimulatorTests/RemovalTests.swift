// Scripted tests of customer merges and erasures, for situations that the simulator's random seeds cannot reach. The
// tests use the simulator's rules.
//
// A merge moves a customer's state between shards, each of which holds the customers of one partition. The old id
// leaves its shard, and its state then joins the id that survives the merge. In between, the surviving id is suspended,
// which means that the engine makes no decisions about it.
import Codec
import Engine
import Model
import Rules
import Testing
import Worker

@testable import Simulator

@Suite struct RemovalTests {
    private static let start: Int64 = 1_772_409_580_000

    /// An engine that runs on the wall clock, with rules that use customer attributes and tags.
    private final class TestShard {
        let engine: Engine
        private var applier: RecordApplier
        var now = RemovalTests.start

        init(rules number: Int) throws {
            let version = TestShard.version(number)
            let engine = Engine(rules: try version.ruleset(), hashKey: 1)
            self.engine = engine
            applier = RecordApplier(engine: engine, version: version)
        }

        private static func version(_ number: Int) -> Version {
            var options = Options(seed: 1)
            (options.topics, options.variesInputs, options.isEventClock) = ([World.outputs.events], false, false)
            (options.hasIdentity, options.hasPortraits) = (true, true)
            options.limits = [StateLimits](repeating: StateLimits(), count: 3)
            return SimulatedRules.version(number, options)
        }

        func install(rules number: Int) throws {
            let version = TestShard.version(number)
            engine.install(try version.ruleset(), limits: version.limits)
            applier = RecordApplier(engine: engine, version: version)
            engine.finishSlice(advancingTo: nil)
        }

        private func apply(for customer: String, _ body: (RecordContext) -> Disposition) -> Disposition {
            Array(customer.utf8).withUnsafeBytes {
                body(RecordContext(input: 0, key: $0, timestamp: now, wallTime: now))
            }
        }

        func buy(_ customer: String, order: Int = 0, attributes: String = "") {
            let json = """
                {"type":"purchase","event_id":"e\(order)","customer_id":"\(customer)","order_id":"\(customer)-\(order)",\
                "amount":"1.00","occurred_at":"\(CivilTime.text(now))","attributes":{\(attributes)}}
                """
            let disposition = apply(for: customer) { context in
                Array(json.utf8).withUnsafeBytes { applier.apply($0, context) }
            }
            #expect(disposition == .accepted)
        }

        func send(_ record: ControlRecord, for customer: String) {
            let disposition = apply(for: customer) { applier.apply(record, $0, mute: .none) }
            #expect(disposition == .control)
        }

        /// Removes a customer, and returns the final `join` record, which carries their state to the survivor.
        func leave(_ customer: String, into survivor: String) -> ControlRecord {
            var (leave, join) = (ControlRecord(.leave), ControlRecord(.join))
            leave.survivor = Array(survivor.utf8)
            send(leave, for: customer)
            (join.isLast, join.state) = (true, applier.handovers.popLast()?.record.state ?? [])
            return join
        }

        /// Returns a (customer, name) pair for each new effect of the given kind. An effect is a decision of the
        /// engine, and its name is that of the segmentation or tag concerned.
        func takeEffects(_ kind: EffectKind) -> [[String]] {
            var found: [[String]] = []
            engine.takeEffects { effect in
                if effect.kind != kind { return }
                found.append([effect.customer, effect.name].map { String(decoding: $0, as: UTF8.self) })
            }
            return found
        }
    }

    #if SLOW_TESTS
    /// After a change of rules, the engine re-evaluates every customer in a sweep, which takes several steps.
    @Test func removalsDuringASweepAndASnapshot() throws {
        let (shard, count) = (try TestShard(rules: 0), Limits.deadlinesPerSlice + 50)
        let oldRules = shard.engine.rules
        for number in 0..<count { shard.buy("c\(number)") }
        try shard.install(rules: 1)
        try #require(!shard.engine.isSettled)
        let (digest, header, customers) = (shard.engine.stateDigest(), ByteBuffer(), ByteBuffer())
        shard.engine.beginSnapshot(into: header)
        // Remove three customers. The sweep has already visited the first two, but not the third. Nor has it visited
        // the customers who move into the table slots that become free.
        shard.send(ControlRecord(.erase), for: "c0")
        _ = shard.leave("c1", into: "elsewhere")
        shard.send(ControlRecord(.erase), for: "c\(count - 10)")
        shard.buy("new")
        shard.engine.finishSlice(advancingTo: nil)
        while shard.engine.continueSnapshot(into: customers, limit: .max) {}

        // Only the new rules have the segmentation `value`, so each customer whom they are applied to changes segment
        // in it.
        let decided = Set(shard.takeEffects(.rungChanged).filter { $0[1] == "value" })
        #expect(decided.count == count + 1 && shard.engine.isSettled && shard.engine.customerCount == count - 2)
        let restored = try TestShard(rules: 1).engine
        try restored.restoreHeader(header.bytes, oldRules: oldRules)
        try restored.restoreCustomers(customers.bytes)
        try restored.finishRestore()
        #expect(restored.stateDigest() == digest)
    }
    #endif

    @Test func newRulesAreNotAppliedToASuspendedCustomer() throws {
        let shard = try TestShard(rules: 0)
        for customer in ["old", "survivor"] { shard.buy(customer) }
        let join = shard.leave("old", into: "survivor")
        shard.send(ControlRecord(.suspend), for: "survivor")
        shard.engine.takeEffects(nil)
        try shard.install(rules: 1)
        #expect(shard.takeEffects(.rungChanged).isEmpty)
        shard.send(join, for: "survivor")
        #expect(shard.takeEffects(.rungChanged) == [["survivor", "value"]])
    }

    @Test func stateJoinsAShardWithOtherFieldsAndAnEarlierClock() throws {
        let (sender, receiver) = (try TestShard(rules: 0), try TestShard(rules: 1))
        sender.now += 1_000
        sender.buy("old", attributes: #""born":"1990-01-01""#)
        receiver.buy("survivor")
        receiver.send(ControlRecord(.suspend), for: "survivor")
        receiver.send(sender.leave("old", into: "survivor"), for: "survivor")
        // `likes_tea` also matches two orders after 23:00, so it needs the orders of both ids.
        #expect(receiver.takeEffects(.tagEntered) == [["survivor", "adult"], ["survivor", "likes_tea"]])
        #expect(receiver.engine.clock == Self.start)
    }

    #if SLOW_TESTS
    @Test func joinBeyondTheEntryLimitKeepsEveryOrder() throws {
        let (shard, orders) = (try TestShard(rules: 2), Limits.entriesPerCustomer / 2 + 10)
        // Suspended customers are not evaluated after each order, which keeps this test fast.
        for customer in ["old", "survivor"] {
            shard.send(ControlRecord(.suspend), for: customer)
            for order in 0..<orders { shard.buy(customer, order: order) }
        }
        shard.send(shard.leave("old", into: "survivor"), for: "survivor")
        #expect(shard.engine.overfullMerges == 1 && shard.engine.suspendedCount == 0)
        #expect(CustomerReader(shard.engine).features(0).ordersTotal == Int64(2 * orders))
    }
    #endif
}
