// Tests merging a customer from one engine into a customer in another engine, who is called the survivor. `leave`
// removes the old id and returns its state, `suspend` pauses rule evaluation for the survivor, and `join` adds the
// state to the survivor. In most tests, "a" is the old id and "b" is the survivor.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

private func buy(
    _ customer: String, _ order: String, _ amount: Int64 = 100, on day: Int64 = 0, rate: ExchangeRate? = nil
) -> Event {
    Merging.event(.purchase, customer, order, amount, on: day, rate: rate)
}

private func line(_ customer: String, _ id: String, _ amount: Int64) -> Event {
    var event = Merging.event(.purchase, customer, "o", amount, id: id)
    event.addsToOrder = true
    return event
}

private func update(_ customer: String, _ amount: Int64, at day: Int64, isGone: Bool = false) -> Event {
    var event = Merging.event(.order, customer, "o", amount, id: "u\(day)")
    event.orderState = OrderState(isVoided: isGone, updatedAt: time(ofDay: day))
    return event
}

@Suite struct MergeTests {
    /// Applies the events to two engines, merges "a" into "b", and returns the survivor's order count and spend.
    private func union(_ old: [Event], _ survivor: [Event]) throws -> [Int64] {
        let engine = try Merging.engine(survivor)
        engine.absorb(try Merging.engine(old))
        #expect(try engine.restored(rules: engine.rules).stateDigest() == engine.stateDigest())
        return engine.totals()
    }

    @Test func anOrderUnderBothIDsCountsOnce() throws {
        #expect(try union([buy("a", "o"), buy("a", "p")], [buy("b", "o")]) == [2, 200])
        #expect(
            try union(
                [buy("a", "o", rate: Merging.dollar)],
                [buy("b", "p", rate: Merging.pound), buy("b", "o", rate: Merging.dollar)]) == [2, 500])
        #expect(
            try union([line("a", "1", 1), line("a", "2", 20)], [line("b", "2", 20), line("b", "3", 300)]) == [1, 321])
        #expect(try union([update("a", 70, at: 2)], [update("b", 50, at: 1)]) == [1, 70])
        #expect(try union([update("a", 70, at: 1)], [update("b", 0, at: 2, isGone: true)]) == [0, 0])
    }

    @Test func aMovedOrderCountsWhicheverIDSurvives() throws {
        #expect(try union([update("a", 0, at: 2, isGone: true)], [update("b", 70, at: 2)]) == [1, 70])
        #expect(try union([update("a", 70, at: 2)], [update("b", 0, at: 2, isGone: true)]) == [1, 70])
    }

    @Test(arguments: 0..<3, [false, true]) func aRefundFindsItsOrderAtEveryStep(step: Int, isForeign: Bool) throws {
        let rate = isForeign ? Merging.dollar : nil
        let old = try Merging.engine([buy("a", "o", rate: rate)])
        // The two engines have different indexes for the same rate.
        let new = try Merging.engine([buy("x", "p", rate: Merging.pound)])
        let refund = Merging.event(.refund, "b", "o", 30, on: 1, id: "r", rate: rate)
        if step == 0 { refund.apply(to: new) }
        new.suspend("b")
        if step == 1 { refund.apply(to: new) }
        new.join("b", old.leave("a"))
        #expect(refund.apply(to: new) == (step == 2 ? .accepted : .duplicate))
        #expect(new.totals() == [1, isForeign ? 140 : 70])
    }

    @Test func aPendingRefundKeepsItsRateInAnotherEngine() throws {
        let new = try Merging.engine([buy("b", "p", rate: Merging.pound)])
        new.absorb(try Merging.engine([Merging.event(.refund, "a", "o", 30, id: "r", rate: Merging.dollar)]))
        buy("b", "o", 100).apply(to: new)
        #expect(new.totals() == [2, 340])
    }

    @Test func aTimerThatIsDueDuringTheSuspensionRaisesNoWarning() throws {
        let (old, new) = (try Merging.engine([buy("a", "o", on: 8)]), try Merging.engine([buy("b", "p")]))
        new.suspend("b", on: 9)
        #expect(try new.summaries(upTo: 12) == [])
        let copy = try new.restored(rules: new.rules)
        #expect(copy.stateDigest() == new.stateDigest() && copy.suspendedCount == 1)
        let state = old.leave("a")
        #expect(try old.summaries() == ["a merged into b"])
        for engine in [new, copy] {
            engine.join("b", state)
            #expect(try engine.takeChanges().map { "\($0.summary) by \($0.cause)" } == ["tier once -> often by merge"])
            #expect(try engine.summaries(upTo: 17) == [])
            #expect(try engine.summaries(upTo: 18) == ["b raised silent low"])
        }
        #expect(copy.stateDigest() == new.stateDigest())
    }

    @Test func aChainOfMergesIsEvaluatedOnceAfterTheLastJoin() throws {
        let (old, new) = (try Merging.engine([buy("a", "o"), buy("b", "p")]), try Merging.engine())
        let first = old.leave("a")
        old.suspend("b")
        let second = old.leave("b", into: "c")
        new.suspend("c")
        new.join("c", second, isLast: false)
        #expect(try new.summaries() == [])
        new.join("c", first)
        #expect(try new.summaries() == ["c tier null -> often"])
        #expect(CustomerReader(new).formerIDs(of: 0) == [Array("a".utf8), Array("b".utf8)])
        #expect(old.suspendedCount == 0 && new.suspendedCount == 0 && old.size == 0)
    }

    @Test func anOpenWarningOutlivesAChainOfMerges() throws {
        let (old, new) = (try Merging.engine([buy("a", "o")]), try Merging.engine())
        #expect(try old.summaries(upTo: 10) == ["a raised silent low"])
        old.suspend("b")
        old.join("b", old.leave("a"), isLast: false)
        new.suspend("c")
        new.join("c", old.leave("b", into: "c"))
        #expect(try new.summaries() == ["c tier null -> once"])
        #expect(CustomerReader(new).mutedWarnings(of: 0) == ["silent"])
    }

    @Test(arguments: [(EngineInput.Kind.click, "p"), (.purchase, "merge")])
    func theCauseIsTheMergeOnlyIfTheOldIDHasOrders(kind: EngineInput.Kind, cause: String) throws {
        let old = try Merging.engine([Merging.event(kind, "a", "o", kind == .click ? nil : 100)])
        let new = try Merging.engine()
        new.suspend("b", on: 1)
        buy("b", "p", on: 1).apply(to: new)
        new.join("b", old.leave("a"))
        new.finishSlice(advancingTo: nil)
        #expect(try new.takeChanges().map(\.cause) == [cause])
    }

    @Test func anUnknownIDChangesNothing() throws {
        let (old, new) = (try Merging.engine([buy("x", "o")]), try Merging.engine([buy("b", "p")]))
        let before = new.stateDigest()
        new.absorb(old)
        #expect(try new.stateDigest() == before && new.summaries() == [] && old.summaries() == [])
    }

    @Test func newRulesApplyToASuspendedCustomerOnlyAtTheJoin() throws {
        let new = try Merging.engine([buy("b", "p")])
        new.suspend("b")
        new.install(try Merging.rules(lowest: "seldom"), limits: StateLimits())
        #expect(try new.summaries() == [])
        let copy = try new.restored(rules: new.rules)
        for engine in [new, copy] {
            engine.join("b", [])
            #expect(try engine.summaries() == ["b tier null -> seldom"])
            #expect(engine.customers(on: "tier") == ["often": 0, "seldom": 1])
        }
    }

    @Test(arguments: [Edition.first, .second])
    func attributesAreMatchedByNameAndOnlyTheFirstEditionRedatesARefusal(edition: Edition) throws {
        let other = PortraitSchema(
            attributes: [.init("points", .number), .init("marketing", .consent), .init("region", .text)],
            dimensions: [], actions: [])
        let old = try Merging.engine(
            [
                Merging.profile("a", on: 1, consent: false, in: other),
                Merging.profile("a", on: 3, region: "east", in: other),
            ],
            rules: try Merging.rules(schema: other))
        let new = try Merging.engine(
            [Merging.profile("b", on: 2, region: "west", consent: true)], rules: try Merging.rules(edition: edition))
        new.absorb(old, on: 5)
        Merging.profile("b", on: 4, consent: true).apply(to: new)
        #expect(
            try new.customer("b", meets: #"customer.region == "east" && customer.marketing == \#(edition != .first)"#))
        Merging.profile("b", on: 6, consent: true).apply(to: new)
        #expect(try new.customer("b", meets: "customer.marketing"))
    }

    @Test func theSurvivorKeepsTheContactCap() throws {
        var contact = ContactPolicy()
        contact.cap = .init(times: 1, period: 60 * Merging.day)
        var playbook = PlaybookSource(name: "call", trigger: .warning("silent"))
        playbook.again = Merging.day
        let rules = try Merging.rules(playbooks: [playbook], contact: contact)
        let (old, new) = (
            try Merging.engine([buy("a", "o")], rules: rules), try Merging.engine([buy("b", "p", on: 11)], rules: rules)
        )
        try old.summaries(upTo: 11)
        new.absorb(old)
        #expect(
            try old.summaries() == ["a resolved silent low", "a actionWithdrawn call action merged", "a merged into b"])
        #expect(try new.summaries(upTo: 22).last == "b trialSkipped call cap")
    }

    #if SLOW_TESTS
    @Test func ordersBeyondTheEntryLimitStayInTheTotals() throws {
        let count = Limits.entriesPerCustomer / 2 + 10
        let new = try Merging.engine((0..<count).map { buy("b", "b\($0)", 1, on: 1) })
        new.absorb(try Merging.engine((0..<count).map { buy("a", "a\($0)", 1) }))
        #expect(new.totals() == [Int64(2 * count), Int64(2 * count)] && new.overfullMerges == 1)
        #expect(try new.restored(rules: new.rules).stateDigest() == new.stateDigest())
    }
    #endif

    /// Each order has fixed lines, refunds and updates, so the result does not depend on the sequence in which its
    /// events arrive.
    @Test(arguments: 0..<200 as Range<UInt64>) func aDelayedJoinGivesTheSameTotalsAsASingleID(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let events = (0..<30).map { _ -> Event in
            let (number, part) = (random.int(0...5), random.int64(1...3))
            let rate = number % 2 == 0 ? Merging.dollar : nil
            if random.one(in: 3) {
                return Merging.event(.refund, "b", "o\(number)", part, on: 1, id: "r\(part)", rate: rate)
            }
            var event = buy("b", "o\(number)", number < 2 ? 100 : 100 * part, rate: rate)
            if number >= 4 {
                (event.kind, event.orderState) = (.order, OrderState(isVoided: false, updatedAt: time(ofDay: part)))
            } else if number >= 2 {
                (event.id, event.addsToOrder) = ("line\(part)", true)
            }
            return event
        }
        let (old, new) = (try Merging.engine(), try Merging.engine([buy("x", "p", rate: Merging.pound)]))
        let mergeIndex = random.int(0...29)
        let joinIndex = random.int(mergeIndex...29)
        var state: [UInt8] = []
        for (index, original) in events.enumerated() {
            if index == mergeIndex {
                state = old.leave("a")
                new.suspend("b")
            }
            if index == joinIndex { new.join("b", state) }
            var event = original
            if index < mergeIndex && random.one(in: 2) { event.customer = "a" }
            event.apply(to: event.customer == "a" ? old : new)
        }
        #expect(try new.totals() == Merging.engine(events).totals())
        #expect(try new.restored(rules: new.rules).size == new.size)
    }

    /// A pull writes its history as backfill, and then once more live. The history's link may still be under way then.
    @Test(arguments: [(Edition.fifth, 100, 0), (.fifth, 90, 1), (.fourth, 100, 1)] as [(Edition, Int64, Int)])
    func aLiveRepeatLeavesAMergeOfBackfillQuiet(edition: Edition, amount: Int64, changes: Int) throws {
        let engine = try Merging.engine(rules: Merging.rules(edition: edition))
        Array("b".utf8).withUnsafeBytes { engine.suspend($0, at: nil, mute: .backfill) }
        var history = update("b", 100, at: 1)
        (history.mute, history.isBackfill) = (.backfill, true)
        history.apply(to: engine)
        #expect(update("b", amount, at: 2).apply(to: engine) == .accepted)
        engine.join("b", [])
        #expect(try engine.summaries().count == changes)
        #expect(engine.totals() == [1, amount])
    }

    @Test func aDamagedStateNeverCrashesAndEndsTheSuspension() throws {
        let events = [
            buy("a", "p", rate: Merging.dollar), line("a", "1", 5), Merging.event(.click, "a", "k", nil),
            Merging.event(.refund, "a", "q", 30, id: "r", rate: Merging.pound),
            Merging.profile("a", on: 1, region: "east", consent: false),
        ]
        let (state, rules) = (try Merging.engine(events).leave("a"), try Merging.rules())
        var refused = 0
        for index in state.indices {
            var flipped = state
            flipped[index] ^= index % 2 == 0 ? 0x01 : 0x80
            for damaged in [flipped, Array(state[..<index])] {
                let engine = try Merging.engine([buy("b", "p")], rules: rules)
                if !engine.join("b", damaged) { refused += 1 }
                #expect(engine.suspendedCount == 0)
            }
        }
        #expect(refused > state.count / 2)
    }
}
