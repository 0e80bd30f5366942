// Tests the state budget, which limits the bytes of customer state in a shard. The size that the engine tracks must
// equal the size computed from a snapshot, and an event must be refused exactly when it would exceed the budget.
import Engine
import Model
import Rules
import TestSupport
import Testing

@Suite struct StateSizeTests {
    private static let day = CivilTime.millisecondsPerDay
    private static let ids = (0..<12).map { $0 % 3 == 0 ? "customer number \($0) has a long id" : "c\($0)" }

    private static func rules(_ number: Int, _ zone: ZoneTable) throws -> Ruleset {
        let ladder = LadderSource(
            name: "tier", rungs: [.init(name: "some", rule: "orders(90d) >= 1"), .init(name: "none", rule: nil)])
        let warnings = [
            WarningSource(name: "quiet", severity: .low, rule: "idle > 36h", cooldown: 2 * day),
            WarningSource(name: "thin", severity: .low, rule: "spend(7d) < 50 && orders_total > 0", cooldown: day),
        ]
        return try Ruleset(
            ladders: [ladder], warnings: Array(warnings.prefix(number)), zone: zone, currencyExponent: 2,
            halfLives: [7 * day, 28 * day])
    }

    /// Computes the size from a snapshot, without sharing any code with the engine. The formula is in
    /// docs/development/details/limits.md, and the snapshot format is in docs/development/formats/snapshot.md.
    private static func sizeFromSnapshot(_ engine: Engine) throws -> Int { try sizes(engine).values.reduce(0, +) }

    /// Returns the size of each customer, by id.
    private static func sizes(_ engine: Engine) throws -> [[UInt8]: Int] {
        let buffer = ByteBuffer()
        engine.beginSnapshot(into: buffer)
        buffer.removeAll()
        while engine.continueSnapshot(into: buffer, limit: .max) {}
        engine.endSnapshot()
        var reader = ByteReader(buffer.bytes)
        var sizes: [[UInt8]: Int] = [:]
        while reader.remaining > 0 {
            _ = try reader.readBytes(4 + 4 + 3 * 8)
            let entries = Int(try reader.read(UInt16.self))
            let idLength = Int(try reader.read(UInt8.self))
            _ = try reader.read(UInt8.self)
            let parts = try reader.read(UInt8.self)
            _ = try reader.readBytes(1)
            let id = [UInt8](try reader.readBytes(idLength))
            _ = try reader.readBytes((parts & 2 == 0 ? 0 : 28) + (parts & 4 == 0 ? 0 : 24))
            _ = try reader.readBytes(entries * (parts & 8 == 0 ? 24 : 16))
            if parts & 16 != 0 { _ = try reader.readBytes(Int(try reader.read(UInt32.self))) }
            // Visitors have a budget of their own.
            if parts & 32 != 0 { continue }
            var slots = entries == 0 ? 0 : 1
            while slots < entries { slots *= 2 }
            sizes[id] = 144 + (idLength > 16 ? idLength : 0) + 25 * slots
        }
        return sizes
    }

    #if SLOW_TESTS
    @Test(arguments: 0..<40)
    func sizeMatchesTheSnapshotAndTheBudgetIsEnforced(seed: Int) throws {
        var random = RandomSource(seed: UInt64(seed))
        let zone = random.pick(TestZones.all)
        // Warnings occupy slots without a budget check, so refusals are predictable only in runs without warnings.
        let warnings = seed % 3
        var rules = try StateSizeTests.rules(warnings, zone)
        var engine = Engine(
            rules: rules, limits: StateLimits(bytes: random.pick([nil, 700, 1_500, 4_000])), hashKey: UInt64(seed))
        var clock: Int64 = 1_772_000_000_000
        var sent: [Event] = []
        var refused = 0
        for step in 0..<160 {
            clock += random.pick([0, 1, 60_000, random.int64(0...Self.day), random.int64(0...20 * Self.day)])
            switch random.int(0...19) {
            case 0: engine.finishSlice(advancingTo: clock)
            case 1: engine = try engine.restored(rules: rules, limit: random.int(1...2_000))
            case 2:
                while !engine.isSettled { engine.finishSlice(advancingTo: nil) }
                rules = try StateSizeTests.rules(warnings == 0 ? 0 : random.int(0...2), zone)
                let bytes: Int? = random.pick([nil, 700, 1_500, 4_000])
                engine.install(rules, limits: StateLimits(bytes: bytes))
                while !engine.isSettled { engine.finishSlice(advancingTo: nil) }
            default:
                let event = StateSizeTests.event(step, clock, sent, &random)
                sent.append(event)
                let expectsRefusal = try StateSizeTests.mustBeRefused(event, engine, rules, at: clock)
                let before = (engine.size, engine.stateDigest(), engine.clock)
                // A failed first order goes to the visitors' budget, and later joins its customer without a check.
                let involvesVisitor =
                    engine.ordinal(ofID: event.customer) == nil
                    && (event.kind == .order && event.orderState.isVoided
                        || Array(event.customer.utf8).withUnsafeBytes(engine.hasVisitor))
                let outcome = event.apply(to: engine, at: clock)
                let context: Comment = "seed \(seed), step \(step): \(event) at \(clock) of \(before.0) bytes"
                if warnings == 0 && !involvesVisitor {
                    #expect((outcome == .refused(.bytes)) == expectsRefusal, context)
                }
                if outcome == .refused(.bytes) {
                    refused += 1
                    #expect(
                        engine.size == before.0 && engine.stateDigest() == before.1 && engine.clock == before.2, context
                    )
                }
            }
            #expect(try StateSizeTests.sizeFromSnapshot(engine) == engine.size, "seed \(seed), step \(step)")
            _ = try engine.takeChanges()
        }
        #expect(refused > 0 || seed % 4 != 0 || engine.limits.bytes == nil, "seed \(seed): nothing was refused")
    }
    #endif

    /// Returns whether the event must be refused. To find out, it applies the event to a copy of the engine. The copy's
    /// budget has room for one more event, but is tight enough that the copy drops old orders just as the engine does.
    private static func mustBeRefused(_ event: Event, _ engine: Engine, _ rules: Ruleset, at clock: Int64) throws
        -> Bool
    {
        guard let budget = engine.limits.bytes else { return false }
        let roomyCopy = try engine.restored(rules: rules, limits: StateLimits(bytes: engine.size + 100_000))
        let outcome = event.apply(to: roomyCopy, at: clock)
        // Other customers may be pruned too, but only after the event, so only this customer's growth counts.
        let id = Array(event.customer.utf8)
        let size = engine.size + (try sizes(roomyCopy)[id] ?? 0) - (try sizes(engine)[id] ?? 0)
        // A refund that is accepted rather than left pending belongs to a known order.
        var updatesKnownOrder = event.kind == .refund && outcome == .accepted
        if event.kind == .order {
            var refund = event
            (refund.kind, refund.id) = (.refund, "another")
            let other = try engine.restored(rules: rules, limits: StateLimits(bytes: engine.size + 100_000))
            updatesKnownOrder = refund.apply(to: other, at: clock) == .accepted
        }
        return size > engine.size && size > budget + (updatesKnownOrder ? budget / 8 : 0)
    }

    private static func event(_ step: Int, _ clock: Int64, _ sent: [Event], _ random: inout RandomSource) -> Event {
        if !sent.isEmpty && random.one(in: 8) { return random.pick(sent) }
        let late = random.pick([0, 0, 0, random.int64(0...10 * day), random.int64(0...120 * day)])
        var event = Event(
            kind: random.pick([.purchase, .purchase, .refund, .order, .click]), customer: random.pick(ids),
            id: "e\(step)",
            occurredAt: clock - late)
        switch event.kind {
        case .click: event.deduplication = random.pick([0, 3_600_000])
        case .purchase:
            event.amount = random.pick([0, 40_00, 160_00])
            event.order = random.one(in: 3) ? "shared\(random.int(0...2))" : "o\(step)"
            event.addsToOrder = random.one(in: 2)
        case .profile: break
        case .order, .pendingOrder:
            event.amount = 40_00
            event.order = "shared\(random.int(0...2))"
            event.orderState = OrderState(
                isVoided: random.one(in: 5), updatedAt: random.pick([nil, clock, clock - day]),
                returned: random.pick([nil, 10_00]))
        case .refund:
            event.amount = random.pick([nil, 10_00, 500_00])
            event.order = "shared\(random.int(0...2))"
            if let order = sent.last(where: { $0.kind == .purchase }), random.one(in: 2) {
                (event.customer, event.order) = (order.customer, order.order)
            }
        }
        return event
    }

    /// A state that exceeds a new, lower limit is still restored in full.
    @Test func stateAboveALowerLimitIsStillRestored() throws {
        let rules = try StateSizeTests.rules(0, .utc)
        let engine = Engine(rules: rules, hashKey: 7)
        for id in StateSizeTests.ids { Event(kind: .click, customer: id, id: "k", occurredAt: 1_000).apply(to: engine) }
        let copy = try engine.restored(rules: rules, limits: StateLimits(customers: 2, bytes: 1 << 20))
        #expect(copy.stateDigest() == engine.stateDigest() && copy.size == engine.size)
        let more = Event(kind: .click, customer: "one more", id: "k", occurredAt: 1_000)
        #expect(more.apply(to: copy) == .refused(.customers))
        #expect(more.apply(to: engine) == .accepted)
    }

    /// Checks the formula and examples in docs/development/details/limits.md, and the memory figures in both READMEs.
    @Test func sizeFormulaMatchesTheDocumentation() throws {
        let text = try Repository.text("docs/development/details/limits.md")
        for part in [
            "\(StateSize.customer) bytes for each customer", "\(StateSize.slot) bytes for each entry slot",
            "more than \(StateSize.shortID) bytes",
        ] { #expect(text.contains(part), "\(part)") }
        func bytes(_ entries: Int) -> Int { StateSize.customer + StateSize.slot * StateSize.slots(for: entries) }
        let examples = text.matches(of: /(?m)^\| (\d+) \| (\d+) \| [\d.]+ GB \|$/)
        #expect(examples.count == 5)
        for example in examples { #expect(Int(example.2) == bytes(Int(example.1) ?? 0), "\(example.0)") }

        // A monthly buyer has one entry for each order within the retention period. The state of five million such
        // customers may use up to three quarters of the machine's memory.
        let days: Int = Limits.orderRetentionDays
        let monthly: Int = bytes(days / 30 + 1)
        let total: Int = monthly * 5_000_000
        func gigabytes(tenths: Int) -> String { "\(tenths / 10).\(tenths % 10) GB" }
        let state = gigabytes(tenths: total / 100_000_000)
        let machine = gigabytes(tenths: total * 4 / 3 / 100_000_000 + 1)
        let english = try Repository.text("README.md")
        #expect(english.contains("for \(days) days, so a customer who orders once a month takes \(monthly) bytes"))
        #expect(english.contains("Five million of them take \(state) and need a machine with \(machine)"))
        let chinese = try Repository.text("README.zh-CN.md")
        for part in ["\(days) 天", "\(monthly) 字节", state, machine] { #expect(chinese.contains(part), "\(part)") }
    }

    /// Bob's order makes the engine roll up Ann's. Her click has expired when Cy's order makes it prune again.
    /// Before 0.5.0, only the engine that had not restarted removed that click, and its batches must replay as they were.
    @Test(arguments: [false, true]) func pruningDoesNotDependOnARestart(isUncorrected: Bool) throws {
        let day = Self.day
        let ladder = LadderSource(
            name: "tier", rungs: [.init(name: "some", rule: "orders(9d) >= 1"), .init(name: "none", rule: nil)])
        let rules = try Ruleset(
            ladders: [ladder], warnings: [], zone: .utc, currencyExponent: 2, halfLives: [day, 2 * day],
            isUncorrected: isUncorrected)
        let engine = Engine(rules: rules, limits: StateLimits(bytes: 100_000), hashKey: 1)
        let expiry = Int64(100 + rules.longestWindow) * day
        Event(kind: .purchase, customer: "ann", id: "o1", occurredAt: 100 * day, amount: 1).apply(to: engine)
        Event(kind: .click, customer: "ann", id: "c1", occurredAt: expiry - 2 * day, deduplication: 7 * day).apply(
            to: engine)
        Event(kind: .purchase, customer: "bob", id: "o2", occurredAt: expiry + 2 * day, amount: 1).apply(to: engine)
        engine.finishSlice(advancingTo: nil)
        let restarted = try engine.restored(rules: rules)
        for each in [engine, restarted] {
            Event(kind: .purchase, customer: "cy", id: "o3", occurredAt: expiry + 9 * day, amount: 1).apply(to: each)
            each.finishSlice(advancingTo: nil)
        }
        #expect((engine.stateDigest() == restarted.stateDigest()) == !isUncorrected)
    }
}
