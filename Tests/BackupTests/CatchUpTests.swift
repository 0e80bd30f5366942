// Tests that a restored engine brings subscribers up to date without repeating what was published after the backup.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct CatchUpTests {
    /// Returns a shop that was backed up on day `backup` and failed on day `failure`. Ann ordered on day 0.
    private func shop(backup: Double = 3, failure: Double) throws -> CatchUpShop {
        let shop = try CatchUpShop()
        shop.run(.order("ann"), on: 0)
        shop.run(.wait, on: backup)
        shop.backUp()
        shop.run(.wait, on: failure)
        return shop
    }

    @Test func aDowngradeThatWasUndoneUnseenIsOnlyWithdrawn() throws {
        let shop = try shop(backup: 9, failure: 9)
        try shop.restore(on: 15)
        shop.run(.order("ann"), on: 12)
        shop.endCatchUp(on: 15)
        #expect(shop.news.suffix(2) == ["ann downgradeWithdrawn tier silver silver", "ann warningResolved silent low"])
        #expect(shop.subscriber.events.last?.hasSuffix(" event") == true)
        #expect(!shop.news.contains { $0.contains("rungChanged") } && !shop.engine.isCatchingUp)
    }

    /// Subscribers know that Ann's grace period has ended in bronze, but the restore does not. The daemon may get the
    /// ladder back before it has ever run without it.
    @Test(arguments: [true, false])
    func aLadderThatReturnsDuringTheCatchUpDoesNotContinueFromTheBackup(wasRemoved: Bool) throws {
        let shop = try shop(backup: 9, failure: 12)
        #expect(shop.subscriber.view["ann"]?["tier"] == "bronze")
        shop.readsTopics = false
        try shop.restore(on: 15)
        shop.run(.wait, on: 12)
        let halfLives = [7 * CatchUpShop.day, 28 * CatchUpShop.day]
        let without = try Ruleset(ladders: [], warnings: [], zone: .utc, currencyExponent: 2, halfLives: halfLives)
        if wasRemoved { try shop.changeRules(to: without) }
        try shop.load(shop.snapshot())
        try shop.changeRules(to: CatchUpShop.rules())
        shop.run(.order("ann"), on: 14)
        shop.endCatchUp(on: 15)
        #expect(shop.news.filter { $0.contains(" tier ") } == ["ann rungChanged tier silver"])
    }

    @Test func aPublishedActionIsWithdrawnByAnOrderInTheOutage() throws {
        let shop = try shop(failure: 6)
        try shop.restore(on: 7)
        shop.run(.order("ann"), on: 6.5)
        #expect(shop.news == ["ann actionWithdrawn win ordered action"] && shop.subscriber.problems == [])
    }

    /// The action is decided on day 5 by a clock that is ahead, and withdrawn after a restore on day 3.6.
    @Test func anActionFromAClockThatWasAheadIsWithdrawnOnce() throws {
        let shop = try shop(failure: 6)
        for isFirst in [true, false] {
            try shop.restore(on: 3.6)
            shop.run(.order("ann"), on: 3.5)
            shop.endCatchUp(on: 3.6)
            shop.run(.wait, on: isFirst ? 3.7 : 40)
            #expect(shop.news.count { $0.hasPrefix("ann actionWithdrawn win") } == (isFirst ? 1 : 0))
        }
    }

    @Test(arguments: [true, false])
    func aWaitThatFellDueEntersOnlyIfTheOutputsAreReadable(isReadable: Bool) throws {
        let shop = try shop(failure: 4.5)
        shop.firstOffset = isReadable ? 0 : 1
        try shop.restore(on: 7)
        shop.endCatchUp(on: 7)
        #expect(!shop.news.contains("ann actionDue win action"))
        shop.run(.wait, on: 7.05)
        #expect(shop.news.contains("ann actionDue win action") == isReadable)
        #expect(shop.engine.playbookStates[0].entries.map(\.playbook) == ["thank", "win"])
    }

    /// Ann's trigger precedes the playbook, Bob's follows it, and Cy's lies in the outage.
    @Test(arguments: [true, false])
    func aNewPlaybookBeginsWithItsFirstPublishedTrigger(hasBobEntered: Bool) throws {
        let (shop, rules) = (try CatchUpShop(), try CatchUpShop.rules(playbook: "new"))
        for (id, day) in [("ann", 0), ("bob", 1.5), ("cy", 3.5)] { shop.run(.order(id), on: day) }
        shop.backUp()
        shop.run(.wait, on: 4.5)
        try shop.changeRules(to: rules)
        if hasBobEntered { shop.run(.wait, on: 7) }
        try shop.restore(on: 8)
        try shop.load(shop.snapshot())
        try shop.changeRules(to: rules)
        shop.endCatchUp(on: 8)
        shop.run(.wait, on: 9)
        #expect(shop.news.filter { $0.contains("actionDue new") } == (hasBobEntered ? ["cy actionDue new action"] : []))
    }

    /// Ann meets the new trigger before the change, and Bob after it. His wait is still open at the failure.
    @Test(arguments: [true, false]) func aChangedTriggerCountsFromItsChange(changesRule: Bool) throws {
        let shop = try CatchUpShop()
        let rules = try changesRule ? CatchUpShop.rules(silence: 1) : CatchUpShop.rules(trigger: .tag("fresh"))
        let (ann, bob) = changesRule ? (0, 0.4) : (1.2, 1.4)
        func play(from first: Double, to last: Double) {
            for (id, day) in [("ann", ann), ("bob", bob)] where (first...last).contains(day) {
                shop.run(.order(id), on: day)
            }
            shop.run(.wait, on: last)
        }
        shop.backUp()
        play(from: 0, to: 1.2)
        try shop.changeRules(to: rules)
        play(from: 1.3, to: 1.5)
        try shop.restore(on: 1.6)
        try shop.changeRules(to: rules)
        play(from: 0, to: 1.5)
        shop.endCatchUp(on: 1.6)
        shop.run(.wait, on: 3)
        #expect(shop.news.filter { $0.contains("actionDue win") } == ["bob actionDue win action"])
    }

    /// Ann becomes Bob, who falls silent on day 4. On the second reading, her state arrives only on day 4.6.
    @Test(arguments: [(3.5, 3.6, true), (3.5, 4.5, true), (4.2, 4.5, false)])
    func aSurvivorKeepsTheTriggersThatFollowTheMerge(merge: Double, failure: Double, enters: Bool) throws {
        let shop = try shop(failure: 3)
        shop.run(.leave("ann", into: "bob"), on: 3.5)
        for step in [.wait, CatchUpShop.Step.join("bob")] { shop.run(step, on: merge) }
        shop.run(.wait, on: failure)
        try shop.restore(on: 4.6)
        shop.run(.leave("ann", into: "bob"), on: 3.5)
        shop.endCatchUp(on: 4.6)
        shop.run(.join("bob"), on: 4.6)
        // A published trigger keeps its time.
        shop.run(.wait, on: enters && failure > 4 ? 5.1 : 6)
        #expect(shop.news.contains("bob actionDue win action") == enters && shop.subscriber.problems == [])
    }

    /// The first merge raises Bob's warning, and the second makes him gold. One suspension then covers both.
    @Test func anEarlierMergeOfTheSameSuspensionFiresNoTrigger() throws {
        let shop = try CatchUpShop()
        for (id, day) in [("ann", 0), ("cy", 0.1), ("cy", 0.2)] { shop.run(.order(id), on: day) }
        shop.backUp()
        shop.run(.leave("ann", into: "bob"), on: 3)
        shop.run(.leave("cy", into: "dan"), on: 3)
        for id in ["bob", "dan"] { for step in [.wait, CatchUpShop.Step.join(id)] { shop.run(step, on: 4.3) } }
        for step in [.leave("dan", into: "bob"), CatchUpShop.Step.join("bob")] { shop.run(step, on: 4.4) }
        #expect(shop.subscriber.view["bob"]?["tier"] == "gold")
        try shop.restore(on: 4.5)
        shop.run(.leave("ann", into: "bob"), on: 3)
        Array("bob".utf8).withUnsafeBytes { shop.engine.suspend($0, at: CatchUpShop.time(4.4), mute: .none) }
        shop.run(.join("bob"), on: 4.5)
        shop.endCatchUp(on: 4.5)
        shop.run(.wait, on: 6)
        #expect(shop.states["bob"]?.contains("silent") == true && !shop.news.contains("bob actionDue win action"))
    }

    @Test func anAdditionalWaitDoesNotUseUpThePublishedSkipOfALaterOne() throws {
        let shop = try shop(failure: 3)
        for day in [3.5, 6, 9, 13.5] { shop.run(.order("ann"), on: day) }
        #expect(shop.news.contains("ann trialSkipped win ordered"))
        try shop.restore(on: 14)
        for day in [4.5, 6, 9, 13.5] { shop.run(.order("ann"), on: day) }
        #expect(!shop.news.contains("ann trialSkipped win ordered"))
    }

    @Test func aClockBehindThePublishedEventsUndoesNothing() throws {
        let shop = try shop(failure: 12)
        try shop.restore(on: 100)
        shop.endCatchUp(on: 3)
        #expect(shop.news == [] && !shop.engine.isCatchingUp)
    }

    @Test func aCustomerWhoseMergeWasLostIsAnnouncedAgain() throws {
        let shop = try shop(backup: 7, failure: 7)
        shop.run(.leave("ann", into: "bob"), on: 7)
        try shop.restore(on: 7)
        shop.endCatchUp(on: 7)
        #expect(shop.news == ["ann rungChanged tier silver", "ann warningRaised silent low"])
    }

    /// The first reading dropped the link, because Ann was erased and had not ordered again yet.
    @Test func anIDThatIsNowMergedBeforeItsFirstOrderIsAnnouncedAsMerged() throws {
        let shop = try CatchUpShop()
        shop.backUp()
        shop.run(.order("ann"), on: 1)
        try shop.restore(on: 2)
        for step in [.leave("ann", into: "bob"), .order("bob"), CatchUpShop.Step.join("bob")] { shop.run(step, on: 1) }
        shop.endCatchUp(on: 2)
        #expect(shop.subscriber.view.keys.sorted() == ["bob"] && shop.subscriber.problems == [])
    }

    /// The first reading gave Bob the state of Ann. The second merges him into Cyd before that state has arrived.
    @Test func anIDThatIsMergedWhileItWaitsForAStateEndsItsEpisodes() throws {
        let shop = try CatchUpShop()
        shop.backUp()
        let steps: [CatchUpShop.Step] = [.order("ann"), .leave("ann", into: "bob")]
        for step in steps + [.join("bob")] { shop.run(step, on: 1) }
        #expect(shop.subscriber.view["bob"]?["fresh"] == "")
        try shop.restore(on: 2)
        for step in steps + [.leave("bob", into: "cyd"), .join("cyd")] { shop.run(step, on: 1) }
        shop.endCatchUp(on: 2)
        #expect(shop.subscriber.view["bob"] == nil && shop.subscriber.problems == [])
    }

    /// The first restore lacks the merge, so that subscribers get Ann back. The second has it.
    @Test func aMergeThatWasUndoneIsAnnouncedAgain() throws {
        let shop = try shop(backup: 7, failure: 7)
        shop.run(.leave("ann", into: "bob"), on: 7)
        try shop.restore(on: 7)
        shop.endCatchUp(on: 7)
        try shop.restore(on: 7.5)
        shop.run(.leave("ann", into: "bob"), on: 7)
        #expect(shop.news.contains("ann customerMerged bob") && shop.subscriber.view["ann"] == nil)
    }

    @Test func customersFromLostInputsAreCorrectedUnlessErased() throws {
        let shop = try CatchUpShop()
        shop.backUp()
        for id in ["ann", "bob"] { shop.run(.order(id), on: 0) }
        shop.run(.wait, on: 1)
        try shop.restore(on: 1, lacksInputs: true)
        try shop.load(shop.snapshot())
        Array("bob".utf8).withUnsafeBytes { shop.engine.erase($0, at: nil, announcedAt: nil, mute: .none) }
        shop.endCatchUp(on: 1)
        #expect(shop.subscriber.view.keys.sorted() == ["ann"] && shop.subscriber.view["ann"]?["tier"] == "bronze")
        try check(shop, against: nil, 0)
    }

    @Test func aMergeBeforeAnErasureDoesNotHideTheNextOne() throws {
        let shop = try shop(failure: 3)
        for step: CatchUpShop.Step in [.leave("ann", into: "bob"), .erase("ann")] { shop.run(step, on: 3.1) }
        try shop.restore(on: 4)
        for step: CatchUpShop.Step in [.erase("ann"), .order("ann"), .leave("ann", into: "cy")] {
            shop.run(step, on: 3.2)
        }
        #expect(shop.news.contains { $0.hasPrefix("ann customerMerged") })
    }

    /// A shard that has lost everything reads its inputs again, and so announces an erasure a second time.
    @Test(arguments: [false, true]) func aNewErasureIsAnnouncedAfterARepeatedOne(isRepeated: Bool) throws {
        let shop = try CatchUpShop()
        shop.backUp()
        let empty = shop.snapshot()
        func readInputs() {
            shop.run(.erase("ann"), on: 0)
            shop.run(.order("ann"), on: 1)
        }
        readInputs()
        if isRepeated {
            try shop.load(empty)
            readInputs()
        }
        try shop.restore(on: 3)
        readInputs()
        shop.run(.erase("ann"), on: 2)
        try shop.load(shop.snapshot())
        shop.endCatchUp(on: 3)
        #expect(shop.news.count { $0 == "ann customerErased" } == 1 && shop.subscriber.view["ann"] == nil)
    }

    /// Here that shard has announced Ann again, and has not reached her erasure before the restore. If the erased
    /// list has survived, the restore knows of the erasure, and the intake drops her records.
    @Test(arguments: [false, true])
    func anErasureIsRepeatedIfSubscribersHaveHeardOfTheCustomerAgain(hasErasedList: Bool) throws {
        let shop = try CatchUpShop()
        shop.backUp()
        let empty = shop.snapshot()
        shop.run(.order("ann"), on: 0)
        shop.run(.erase("ann"), on: 1)
        try shop.load(empty)
        shop.run(.order("ann"), on: 0)
        try shop.restore(on: 2)
        if hasErasedList {
            Array("ann".utf8).withUnsafeBytes(shop.engine.noteErased)
        } else {
            shop.run(.order("ann"), on: 0)
        }
        shop.run(.erase("ann"), on: 1)
        shop.endCatchUp(on: 2)
        #expect(shop.news.count { $0 == "ann customerErased" } == 1 && shop.subscriber.view["ann"] == nil)
    }

    @Test func aReturnedCustomerWhoseOrderIsLostIsNotErasedAgain() throws {
        let shop = try CatchUpShop()
        shop.backUp()
        shop.run(.erase("ann"), on: 0)
        shop.run(.order("ann"), on: 1)
        try shop.restore(on: 2)
        shop.run(.erase("ann"), on: 0)
        shop.endCatchUp(on: 2)
        #expect(shop.news == [])
    }

    @Test func aSnapshotHoldsNoErasedIDAndNeedsAllItsChunks() throws {
        let shop = try shop(failure: 6)
        shop.run(.erase("ann"), on: 6)
        try shop.restore(on: 7)
        shop.run(.erase("ann"), on: 6)
        let digest = shop.engine.stateDigest()
        var chunks = shop.snapshot { shop.endCatchUp(on: 7) }
        #expect(shop.news == [] && !chunks.contains { $0.contains("ann".utf8) })
        #expect(try chunks[1].withUnsafeBytes { try SnapshotIDs.count(Array("ann".utf8), in: $0) } == 0)
        try shop.load(chunks)
        #expect(shop.engine.isCatchingUp && shop.engine.stateDigest() == digest)
        while chunks[1].popLast() != nil { #expect(throws: Engine.CorruptState.self) { try shop.load(chunks) } }
    }

    #if SLOW_TESTS
    @Test func theLastSweepIsBoundedAndSurvivesRemovalsAndARestart() throws {
        let shop = try CatchUpShop()
        shop.backUp()
        shop.run(.order("late"), on: 0)
        try shop.restore(on: 0.5)
        let count = 2 * Limits.deadlinesPerSlice + 10
        for index in 0..<count { shop.run(.order("c\(index)"), on: 0) }
        #expect(shop.snapshot().allSatisfy { $0.count < 1_000 })
        shop.endCatchUp(on: 0.5)
        #expect(shop.subscriber.events.count == 2 * Limits.deadlinesPerSlice && !shop.engine.isSettled)
        shop.run(.erase("c3"), on: 0.5)
        try shop.load(shop.snapshot())
        shop.run(.feedback("late"), on: 0.5)
        #expect(!shop.engine.isCatchingUp && shop.subscriber.view.count == count && shop.subscriber.problems == [])
        #expect(shop.subscriber.view["late"]?["tier"] == "bronze")
    }
    #endif

    /// How the second reading of the gap differs from the first.
    enum Difference: CaseIterable { case nothing, outage, timing, lateJoins, rules, lostOrders }

    private func steps(_ random: inout RandomSource) -> [(step: CatchUpShop.Step, day: Double)] {
        var ids = (0..<6).map { "c\($0)" }
        var (survivor, day) = (nil as String?, 0.0)
        return (0..<120).map { index in
            day += Double(random.int(100...900)) / 997
            let (slot, other) = (random.int(0...5), random.pick(ids))
            if random.one(in: 3) || index == 119, let id = survivor.take() { return (.join(id), day) }
            switch random.int(0...19) {
            case 0 where survivor == nil: return (.erase(other), day)
            case 1...2 where survivor == nil && ids[slot] != other && index < 119:
                survivor = other
                return (.leave(exchange(&ids[slot], with: "n\(index)"), into: other), day)
            case 3: return (.feedback(other), day)
            case 4...5: return (.order("imported", mute: random.pick([.none, .backfill])), day)
            case 6...7: return (.wait, day)
            default: return (.order(other), day)
            }
        }
    }

    @Test(arguments: Difference.allCases)
    func subscribersEndRightAfterRandomRestores(difference: Difference) throws {
        for seed in 0..<TestMode.choose(quick: 1, short: 10 as UInt64, long: 400) {
            var random = RandomSource(seed: seed)
            let (steps, shop, steady) = (steps(&random), try CatchUpShop(), try CatchUpShop())
            shop.isBinary = random.one(in: 2)
            let backup = random.int(0...60)
            var end = backup + random.int(1...30)
            for (index, (step, day)) in steps[..<end].enumerated() {
                if index == backup { shop.backUp() }
                shop.run(step, on: day, delay: difference == .timing ? random.int64(0...5_000_000) : 0)
            }
            if difference == .rules && random.one(in: 2) { try shop.changeRules() }
            // The second restore finds the events of the first, which may not have finished, in its gap.
            for isLast in random.one(in: 2) ? [false, true] : [true] {
                if difference != .nothing { end += random.int(0...14) }
                let restoredAt = steps[end - 1].day + (difference == .timing ? 0.08 : 0)
                try shop.restore(on: restoredAt, lacksInputs: difference == .lostOrders)
                if difference == .rules { try shop.changeRules() }
                var lateJoin: CatchUpShop.Step?
                for (step, day) in steps[backup..<end] {
                    switch step {
                    case .order("c0", _) where difference == .lostOrders && shop.states["c0"] != nil: continue
                    case .join where difference == .lateJoins:
                        lateJoin = step
                        continue
                    case .leave, .erase: if let join = lateJoin.take() { shop.run(join, on: day - 0.01) }
                    default: break
                    }
                    shop.run(step, on: day)
                    if random.one(in: 10) { try shop.load(shop.snapshot()) }
                }
                if isLast || random.one(in: 2) { shop.endCatchUp(on: restoredAt) }
                if let lateJoin { shop.run(lateJoin, on: restoredAt) }
            }
            for (step, day) in steps[..<end] { steady.run(step, on: day) }
            steady.subscriber.events = []
            // The survivor of an open merge is held a little longer, which can delay their events.
            let isExact = difference == .nothing && !shop.engine.isCatchingUp
            for (step, day) in steps[end...] {
                for shop in [shop, steady] { shop.run(step, on: day) }
                if shop.engine.suspendedCount > 0 { continue }
                try check(shop, against: [.nothing, .outage].contains(difference) ? steady : nil, seed)
            }
            guard isExact else { continue }
            let events = [shop, steady].map { $0.subscriber.events.filter { !$0.hasPrefix("imported") }.sorted() }
            let different = Set(events[0]).symmetricDifference(events[1]).sorted()
            try #require(different == [] && events[0].count == events[1].count, "seed \(seed): \(different)")
        }
    }

    private func check(_ shop: CatchUpShop, against steady: CatchUpShop?, _ seed: UInt64) throws {
        try #require(shop.subscriber.problems == [], "seed \(seed)")
        try #require(!shop.engine.isCatchingUp, "seed \(seed)")
        var states = shop.states.filter { $0.key != "imported" }
        if let steady { try #require(states == steady.states.filter { $0.key != "imported" }, "seed \(seed)") }
        // A merge reopens a warning without an event.
        for ordinal in 0..<shop.engine.customerCount {
            let id = shop.engine.table.withID(ordinal) { String(decoding: $0, as: UTF8.self) }
            shop.engine.store.forEach(of: shop.engine.table.row(ordinal)) {
                if $0.kind == .warning && $0.flags.contains(.muted) { states[id]?.subtract(["silent", "quiet"]) }
            }
        }
        let view = shop.subscriber.view.filter { $0.key != "imported" }.mapValues {
            Set($0.map { $0 == "tier" ? $1 : $0 })
        }
        try #require(view == states, "seed \(seed)")
    }
}
