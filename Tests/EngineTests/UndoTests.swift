// Tests that an undo restores verdicts, and withdraws a mistake's actions. Tests/Serve/undo.py compares with the oracle.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

private let day = CivilTime.millisecondsPerDay
private let hour = day / 24

private struct Shop {
    var gold = 1_000
    var silence = 60
    var lowest = "member"
    var hasWarning = true
    var hasSecondLadder = false
    var runsSurvey = true
    var oneOffs: [PlaybookSource] = []
    var window = "spend_total"
    var coupon = "BACK10"
    var audience: String?
    var edition = Edition.current

    func rules(edit: Int = 0, without: Shop? = nil) throws -> Ruleset {
        let tier = LadderSource(
            name: "tier", rungs: [.init(name: "gold", rule: "\(window) >= \(gold)"), .init(name: lowest, rule: nil)],
            grace: 30 * day, margin: 1_250)
        let age = LadderSource(
            name: "age", rungs: [.init(name: "old", rule: "recency > 9"), .init(name: "new", rule: nil)])
        var winBack = PlaybookSource(name: "win_back", trigger: .warning("silent"))
        var survey = PlaybookSource(name: "survey", trigger: .tag("quiet"))
        (winBack.wait, survey.wait) = (3 * day, 3 * day)
        (winBack.arms[0].parameters, winBack.condition) = (["coupon": coupon], audience)
        let lastEdit = try without.map { try LastEdit(revision: edit, rulesWithout: $0.rules()) }
        return try Ruleset(
            ladders: hasSecondLadder ? [age, tier] : [tier],
            warnings: hasWarning ? [.init(name: "silent", severity: .low, rule: "since_order > \(silence)d")] : [],
            zone: .utc, currencyExponent: 0, halfLives: [7 * day, 28 * day],
            tags: [.init(name: "quiet", rule: "recency >= \(silence)")],
            playbooks: (hasWarning ? [winBack] : []) + (runsSurvey ? [survey] : []) + oneOffs, mergesCustomers: true,
            edition: edition, lastEdit: lastEdit)
    }
}

extension Engine {
    @discardableResult
    fileprivate func run(to time: Int64? = nil, under rules: Ruleset? = nil) throws -> [Change] {
        if let rules { install(rules, limits: StateLimits()) }
        repeat { finishSlice(advancingTo: time) } while !isSettled
        return try takeChanges()
    }

    fileprivate func count(_ condition: String) throws -> Int {
        try (0..<customerCount).count { try customer("c\($0)", meets: condition) }
    }

    fileprivate func verdicts(of ordinal: Int) -> Verdicts {
        let savedBlock = store.open(table.row(ordinal))
        defer { store.close(table.row(ordinal), savedBlock) }
        return verdicts(of: ordinal, under: rules)
    }
}

@Suite struct UndoTests {
    private let right = Shop()
    private let mistaken = Shop(gold: 100, silence: 600)

    /// 100 customers spend 110, 120, … 1,100 on day 0. On day 61, a manager changes three thresholds by mistake.
    private func editedShop(edition: Edition = .current) throws -> Engine {
        var (right, mistaken) = (right, mistaken)
        (right.edition, mistaken.edition) = (edition, edition)
        let engine = Engine(rules: try right.rules(), hashKey: 0)
        for number in 0..<100 {
            Merging.event(.purchase, "c\(number)", "o", Int64(110 + 10 * number)).apply(to: engine)
        }
        try engine.run(to: time(ofDay: 61))
        try engine.run(under: mistaken.rules(edit: 1, without: right))
        #expect(try [engine.count("tier == 'gold'"), engine.count("warned('silent')")] == [100, 0])
        return engine
    }

    @Test func undoRestoresRungsWarningsAndWaits() throws {
        let engine = try editedShop()
        try engine.run(to: time(ofDay: 62) - 1)
        #expect(engine.undoPeriod(of: 1) == time(ofDay: 61)..<time(ofDay: 62))
        let events = try engine.run(under: right.rules())
        #expect(try [engine.count("tier == 'gold'"), engine.count("warned('silent')")] == [11, 100])
        #expect(
            Dictionary(events.map { ($0.summary, 1) }, uniquingKeysWith: +)
                == ["tier gold -> member": 89, "raised silent low": 100, "entered quiet": 100])
        #expect(events.allSatisfy { $0.cause == "version" })
        let later = try engine.run(to: time(ofDay: 64)).map(\.summary)
        #expect(["survey", "win_back"].map { name in later.count { $0 == "actionDue \(name) action" } } == [100, 100])
    }

    @Test(arguments: [true, false])
    func aLateUndoAndAnOrdinaryEditRestoreNothing(isLate: Bool) throws {
        let engine = try editedShop()
        if isLate {
            try engine.run(to: time(ofDay: 62) + hour)
            #expect(engine.undoPeriod(of: 1) == nil && engine.undo.verdicts.isEmpty)
        }
        try engine.run(under: isLate ? right.rules() : right.rules(edit: 2, without: mistaken))
        #expect(try [engine.count("tier == 'gold'"), engine.count("warned('silent')")] == [100, 0])
    }

    @Test func anUndoEndsTheWaitsThatTheEditBeganAndNoEarlierEditIsShadowedAgain() throws {
        let (earlier, eager) = (try right.rules(edit: 1, without: mistaken), Shop(silence: 10))
        let engine = Engine(rules: earlier, hashKey: 0)
        Merging.event(.purchase, "c0", "o", 10).apply(to: engine)
        try engine.run(to: time(ofDay: 10) - hour)
        try engine.run(under: eager.rules(edit: 2, without: right))
        try engine.run(to: time(ofDay: 10) + hour)
        #expect(
            try Set(engine.run(under: earlier).map(\.summary)) == [
                "resolved silent low", "left quiet", "trialSkipped win_back ended", "trialSkipped survey ended",
            ])
        #expect(engine.undoPeriod(of: 1) == nil && engine.undo.verdicts.isEmpty)
    }

    @Test func aWaitThatEndedDuringTheEditEntersAfterTheUndo() throws {
        let engine = Engine(rules: try right.rules(), hashKey: 0)
        for name in ["c0", "c1"] { Merging.event(.purchase, name, "o", 10).apply(to: engine) }
        try engine.run(to: time(ofDay: 63) - hour)
        try engine.run(under: mistaken.rules(edit: 1, without: right))
        #expect(try engine.run(to: time(ofDay: 63) + 5 * hour).isEmpty)
        var order = Merging.event(.purchase, "c1", "again", 10)
        order.occurredAt = time(ofDay: 63) + 5 * hour
        order.apply(to: engine)
        try engine.run()
        try engine.run(under: right.rules())
        let due = try engine.run(to: time(ofDay: 63) + 6 * hour).filter { $0.summary.hasPrefix("actionDue") }
        #expect(due.map(\.customer) == ["c0", "c0"])
    }

    /// `early` enters the win-back before the edit. `small` and `large` enter it while the edit is in force.
    @Test(arguments: [
        (Shop(coupon: "BACK90", audience: "tier == 'gold'"), ["large"]), (Shop(), ["small"]),
        (Shop(gold: 5, audience: "tier == 'gold'"), ["small"]), (Shop(lowest: "rest", audience: "tier == 'gold'"), []),
    ])
    fileprivate func anUndoWithdrawsTheActionsThatOnlyTheEditHasMade(mistaken: Shop, withdrawn: [String]) throws {
        let right = Shop(audience: "tier == 'gold'")
        let engine = Engine(rules: try right.rules(), hashKey: 0)
        for (name, amount, day) in [("early", 2_000, 0), ("small", 10, 1), ("large", 2_000, 1)] as [(_, Int64, Int64)] {
            Merging.event(.purchase, name, "o", amount, on: day).apply(to: engine)
        }
        try engine.run(to: time(ofDay: 64) - hour)
        try engine.run(to: time(ofDay: 64) + 2 * hour, under: mistaken.rules(edit: 1, without: right))
        let events = try engine.restored(rules: engine.rules).run(under: right.rules())
        let withdrawals = events.filter { $0.summary.hasPrefix("actionWithdrawn") }
        #expect(withdrawals.map(\.customer) == withdrawn)
        #expect(withdrawals.allSatisfy { $0.summary.hasPrefix("actionWithdrawn win_back") })
    }

    /// The customer enters the win-back after 63 days, and leaves its audience two hours later, with their action queued.
    @Test(arguments: [true, false]) func anUndoLeavesTheActionsThatItHasNoReasonToWithdraw(isLate: Bool) throws {
        let right = Shop(audience: "since_order < 1514h")
        let mistaken =
            isLate ? Shop(coupon: "BACK90", audience: right.audience) : Shop(gold: 5, audience: right.audience)
        let engine = Engine(rules: try right.rules(), hashKey: 0)
        Merging.event(.purchase, "c0", "o", 10).apply(to: engine)
        try engine.run(to: time(ofDay: 63) - hour)
        let undoneAt = time(ofDay: 63) + (isLate ? 30 : 20) * hour
        let entered = try engine.run(to: undoneAt, under: mistaken.rules(edit: 1, without: right))
        #expect(entered.contains { $0.summary == "actionDue win_back action" })
        #expect(try !engine.run(under: right.rules()).contains { $0.summary.hasPrefix("actionWithdrawn") })
        #expect(try engine.restored(rules: engine.rules).stateDigest() == engine.stateDigest())
    }

    /// The order would make `c1` gold and end their silence, but only the end of the suspension may find that.
    @Test func anUndoRestoresASuspendedCustomerWithoutEvaluatingThem() throws {
        let engine = try editedShop()
        engine.suspend("c1")
        Merging.event(.purchase, "c1", "large", 2_000, on: 61).apply(to: engine)
        let events = try engine.run(under: right.rules()).filter { $0.customer == "c1" }
        #expect(events.map(\.summary) == ["tier gold -> member", "raised silent low", "entered quiet"])
        engine.join("c1", [])
        #expect(try engine.customer("c1", meets: "tier == 'gold' && !warned('silent')"))
    }

    /// The day and its hour of slack end while `c1` is suspended. The fourth edition restores them all the same.
    @Test(arguments: [hour - 1, hour], [Edition.fourth, .current])
    func aLateUndoDoesNotRestoreASuspendedCustomer(delay: Int64, edition: Edition) throws {
        let engine = try editedShop(edition: edition)
        engine.suspend("c1")
        try engine.run(to: time(ofDay: 62) + delay)
        let isRestored = delay < hour || edition == .fourth
        let events = try engine.run(under: Shop(edition: edition).rules()).filter { $0.customer == "c1" }
        #expect(
            events.map(\.summary) == (isRestored ? ["tier gold -> member", "raised silent low", "entered quiet"] : []))
        engine.join("c1", [])
        #expect(try engine.customer("c1", meets: "tier == 'gold'") == !isRestored)
        #expect(engine.undo.verdicts.isEmpty)
    }

    /// The warning of `c0` is open only without the edit, and their state reaches `b` within the day.
    @Test(arguments: [Edition.fourth, .current]) func aLateUndoDoesNotRestoreAMergedID(edition: Edition) throws {
        let engine = try editedShop(edition: edition)
        engine.suspend("b")
        engine.join("b", engine.leave("c0", into: "b"), isLast: false)
        try engine.run(to: time(ofDay: 62) + hour)
        try engine.run(under: Shop(edition: edition).rules())
        #expect(engine.suspensions[Array("b".utf8)]?.openWarnings.count == (edition == .fourth ? 1 : 0))
        engine.join("b", [])
        #expect(try winBack(ofSurvivorIn: engine) == (edition == .fourth ? ["actionDue win_back action"] : []))
    }

    @Test func anUndoRestoresACustomerWhoIsBeingMerged() throws {
        let engine = try editedShop()
        engine.suspend("c1")
        let state = engine.leave("c0", into: "c1")
        var events = try engine.run(under: right.rules())
        engine.join("c1", state)
        events += try engine.run()
        #expect(try engine.customer("c1", meets: "tier == 'member' && warned('silent')"))
        #expect(events.count { $0.customer == "c1" && $0.summary == "tier gold -> member" } == 1)
    }

    /// Returns what becomes of the wait for the win-back that `c0` has only without the edit, once they have joined `b`.
    private func winBack(ofSurvivorIn engine: Engine) throws -> [String] {
        try engine.run(to: time(ofDay: 64)).filter { $0.customer == "b" }.map(\.summary)
            .filter { $0.contains("win_back") && !$0.hasPrefix("trialEntered") }
    }

    @Test(arguments: [true, false]) func anUndoRestoresTheWaitOfAMergedID(hasArrived: Bool) throws {
        let engine = try editedShop()
        engine.suspend("b")
        let state = engine.leave("c0", into: "b")
        if hasArrived { engine.join("b", state, isLast: false) }
        try engine.run(under: right.rules())
        engine.join("b", hasArrived ? [] : state)
        #expect(try winBack(ofSurvivorIn: engine) == ["actionDue win_back action"])
    }

    @Test func anEditThatTheFileAdoptsIsNotUndoneForAMergedID() throws {
        let engine = try editedShop()
        engine.suspend("b")
        let state = engine.leave("c0", into: "b")
        try engine.run(under: mistaken.rules())
        engine.join("b", state)
        #expect(try winBack(ofSurvivorIn: engine).isEmpty)
    }

    /// The survivor's shard has undone an edit on day 0, and has not seen the edit of day 61 yet.
    @Test func anOldUndoDoesNotUndoANewEditForAMergedID() throws {
        let engine = Engine(rules: try right.rules(), hashKey: 0)
        Merging.event(.purchase, "other", "o", 10).apply(to: engine)
        try engine.run(under: mistaken.rules(edit: 1, without: right))
        try engine.run(to: time(ofDay: 61), under: right.rules())
        engine.suspend("b")
        engine.join("b", try editedShop().leave("c0", into: "b"))
        #expect(try winBack(ofSurvivorIn: engine).isEmpty)
    }

    /// A backup from the day of an edit is restored after its undo. `c0` was in a grace period, and `c1` has moved up.
    @Test func anUndoDuringACatchUpIsAnnouncedAtItsEnd() throws {
        let engine = try shopWithAWithdrawnDowngrade()
        engine.beginCatchUp(restoredAt: time(ofDay: 11), isComplete: true)
        #expect(try engine.run(under: Shop(window: "spend(10d)").rules()).isEmpty)
        engine.hasReadGap = true
        #expect(try engine.summaries() == ["c0 pending tier gold -> member", "c1 tier gold -> member"])
    }

    /// The edit has withdrawn the pending downgrade of `c0`, and has made `c1` gold.
    private func shopWithAWithdrawnDowngrade() throws -> Engine {
        let right = Shop(window: "spend(10d)")
        let engine = Engine(rules: try right.rules(), hashKey: 0)
        for (name, amount) in [("c0", 2_000), ("c1", 200)] as [(_, Int64)] {
            Merging.event(.purchase, name, "o", amount).apply(to: engine)
        }
        try engine.run(to: time(ofDay: 11))
        try engine.run(under: Shop(gold: 100).rules(edit: 1, without: right))
        return engine
    }

    @Test func anUndoDoesNotRestoreADowngradeThatAnOrderHasAverted() throws {
        let engine = try shopWithAWithdrawnDowngrade()
        engine.suspend("c0")
        Merging.event(.purchase, "c0", "again", 2_000, on: 11).apply(to: engine)
        var events = try engine.run(under: Shop(window: "spend(10d)").rules())
        engine.join("c0", [])
        events += try engine.run()
        #expect(events.filter { $0.customer == "c0" }.isEmpty)
    }

    /// The last rung has no rule that the notice could name. After 0.5.0 has crashed on that, the rest of its undo runs
    /// in the third edition.
    @Test(arguments: [Edition.third, .current])
    func anUndoSurvivesAnAvertedDowngradeFromTheLastRung(edition: Edition) throws {
        func rules(lostAfter days: Int, _ lastEdit: LastEdit? = nil) throws -> Ruleset {
            let tier = LadderSource(
                name: "tier",
                rungs: [
                    .init(name: "lost", rule: "recency >= \(days)", rank: 2), .init(name: "member", rule: nil, rank: 1),
                ], grace: 30 * day)
            return try Ruleset(
                ladders: [tier], warnings: [], zone: .utc, currencyExponent: 0, halfLives: [7 * day, 28 * day],
                mergesCustomers: true, edition: edition, lastEdit: lastEdit)
        }
        let right = try rules(lostAfter: 10)
        let engine = Engine(rules: right, hashKey: 0)
        Merging.event(.purchase, "c0", "o", 10).apply(to: engine)
        #expect(try engine.run(to: time(ofDay: 11)).last?.summary == "pending tier member -> lost")
        try engine.run(under: rules(lostAfter: 100, LastEdit(revision: 1, rulesWithout: right)))
        engine.suspend("c0")
        Merging.event(.purchase, "c0", "again", 10, on: 11).apply(to: engine)
        #expect(try engine.run(under: right).isEmpty)
    }

    @Test func anUndoAddsNobodyToAOneOffCampaign() throws {
        var sale = PlaybookSource(name: "sale", trigger: .once(time(ofDay: 61) + hour))
        sale.condition = "tier == 'member'"
        let (right, mistaken) = (Shop(oneOffs: [sale]), Shop(gold: 100, silence: 600, oneOffs: [sale]))
        let engine = try editedShop()
        var events = try engine.run(to: time(ofDay: 61) + 2 * hour, under: mistaken.rules(edit: 1, without: right))
        events += try engine.run(to: time(ofDay: 62), under: right.rules())
        #expect(try engine.count("tier == 'member'") == 89 && !events.contains { $0.summary.contains("sale") })
    }

    /// A merge and the end of a restore evaluate rules after a decision, and rely on the rungs that it has loaded.
    @Test func aShadowDecisionLeavesTheRealRungsLoaded() throws {
        let engine = try editedShop()
        Merging.event(.purchase, "c0", "more", 1, on: 61).apply(to: engine)
        #expect(engine.rules.texts[Int(engine.rungStringIDs[0])] == "gold")
    }

    @Test func anErasureTakesTheShadowVerdictsAndMovesTheLastCustomers() throws {
        let engine = try editedShop()
        engine.erase("c0")
        #expect(engine.undo.verdicts.count == 99)
        let events = try engine.run(under: right.rules())
        // `c99` has taken the place of `c0`, but not their rung.
        #expect(events.count { $0.summary == "tier gold -> member" } == 88)
    }

    /// The twin never sees the edit. Orders and merges arrive while it is in force, and the state goes through snapshots.
    @Test(arguments: 0..<TestMode.choose(quick: 4, short: 40, long: 40) as Range<UInt64>)
    func afterAnUndoTheShopEqualsATwinWithoutTheEdit(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let right = Shop(gold: 300, silence: 6, window: "spend(10d)")
        let mistaken = Shop(
            gold: random.pick([50, 300, 900]), silence: random.pick([2, 6, 60]),
            lowest: random.pick(["member", "rest"]),
            hasWarning: !random.one(in: 4), hasSecondLadder: random.one(in: 3), runsSurvey: !random.one(in: 3),
            window: random.pick(["spend(10d)", "spend(3d)"]))
        var engine = Engine(rules: try right.rules(), hashKey: 0)
        let twin = Engine(rules: try right.rules(), hashKey: 0)
        var now = time(ofDay: 0)
        func trade(for duration: Int64, orders: Int) throws {
            for _ in 0..<orders {
                now += duration / Int64(orders)
                var order = Merging.event(.purchase, "c\(random.int(0...59))", "o\(now)", random.int64(20...250))
                order.occurredAt = now
                for each in [engine, twin] {
                    order.apply(to: each)
                    try each.run(to: now)
                }
            }
        }
        func merge(pairs: Int) throws {
            for _ in 0..<pairs {
                let (id, survivor) = ("c\(random.int(0...29))", "c\(random.int(30...64))")
                for each in [engine, twin] {
                    each.suspend(survivor)
                    #expect(each.join(survivor, each.leave(id, into: survivor)))
                    try each.run(to: now)
                }
            }
        }
        /// Two ids join each of these survivors. `undo` comes after the first has arrived, while the second is on its way.
        func merge(into survivors: Range<Int>, during undo: () throws -> Void) throws {
            var moving: [(survivor: String, states: [[UInt8]])] = []
            for number in survivors {
                let (first, second, survivor) = ("c\(number - 40)", "c\(number - 20)", "c\(number)")
                let states = [engine, twin].map { each in
                    each.suspend(survivor)
                    #expect(each.join(survivor, each.leave(first, into: survivor), isLast: false))
                    return each.leave(second, into: survivor)
                }
                moving.append((survivor, states))
            }
            try undo()
            engine = try engine.restored(rules: engine.rules)
            for (survivor, states) in moving {
                for (each, state) in zip([engine, twin], states) { #expect(each.join(survivor, state)) }
            }
        }
        /// Two ids join one survivor, or the first joins the second, which then joins the survivor.
        func merge(triples: Int) throws {
            for _ in 0..<triples {
                let ids = [0...19, 20...39, 40...64].map { "c\(random.int($0))" }
                let firstSurvivor = random.pick([ids[1], ids[2]])
                for each in [engine, twin] {
                    for survivor in [firstSurvivor, ids[2]] { each.suspend(survivor) }
                    #expect(each.join(firstSurvivor, each.leave(ids[0], into: firstSurvivor), isLast: false))
                }
                engine = try engine.restored(rules: engine.rules)
                for each in [engine, twin] {
                    #expect(each.join(ids[2], each.leave(ids[1], into: ids[2])))
                    try each.run(to: now)
                }
            }
        }
        func change(to rules: Ruleset) throws {
            let old = engine.rules
            engine.install(rules, limits: StateLimits())
            engine = try engine.restored(rules: rules, oldRules: old)
            try engine.run()
        }
        try trade(for: 20 * day + random.int64(0...day), orders: 200)
        let editedAt = now
        try change(to: mistaken.rules(edit: 1, without: right))
        try trade(for: 12 * hour, orders: 15)
        try merge(pairs: 12)
        try merge(triples: 8)
        // A refit is another version with the same edit.
        try change(to: mistaken.rules(edit: 1, without: right))
        let copy = try engine.restored(rules: engine.rules)
        #expect(copy.stateDigest() == engine.stateDigest())
        try trade(for: 11 * hour, orders: 15)
        try merge(into: 45..<60) { try change(to: right.rules()) }
        for each in [engine, twin] { try each.run(to: now + hour) }

        for ordinal in 0..<twin.customerCount {
            var (found, wanted) = (engine.verdicts(of: ordinal), twin.verdicts(of: ordinal))
            #expect(found.entries.map(\.flags) == wanted.entries.map(\.flags), "customer \(ordinal)")
            for (one, other) in zip(found.entries, wanted.entries) {
                #expect(
                    (0...1).contains((one.inheritedRaise ?? one.time) - (other.inheritedRaise ?? other.time)),
                    "customer \(ordinal)")
            }
            (found.entries, wanted.entries) = ([], [])
            if twin.formerIDs.contains(ordinal) {
                // If one of the two ids has entered that day, the other's wait can only end in a skip for `again`.
                let entered = twin.playbookStates[ordinal].entries.filter { $0.time > editedAt }.map(\.playbook)
                found.waits.removeAll { entered.contains($0.playbook) }
                wanted.waits.removeAll { entered.contains($0.playbook) }
            }
            #expect(found == wanted, "customer \(ordinal)")
        }
    }
}
