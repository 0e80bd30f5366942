// Tests that an undo restores verdicts, and that a pause frees the cap. Tests/Serve/undo.py compares with the oracle.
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

    func rules(edit: Int = 0, without: Shop? = nil) throws -> Ruleset {
        let tier = LadderSource(
            name: "tier", rungs: [.init(name: "gold", rule: "\(window) >= \(gold)"), .init(name: lowest, rule: nil)],
            grace: 30 * day, margin: 1_250)
        let age = LadderSource(
            name: "age", rungs: [.init(name: "old", rule: "recency > 9"), .init(name: "new", rule: nil)])
        var winBack = PlaybookSource(name: "win_back", trigger: .warning("silent"))
        var survey = PlaybookSource(name: "survey", trigger: .tag("quiet"))
        (winBack.wait, survey.wait) = (3 * day, 3 * day)
        let lastEdit = try without.map { try LastEdit(revision: edit, rulesWithout: $0.rules()) }
        return try Ruleset(
            ladders: hasSecondLadder ? [age, tier] : [tier],
            warnings: hasWarning ? [.init(name: "silent", severity: .low, rule: "since_order > \(silence)d")] : [],
            zone: .utc, currencyExponent: 0, halfLives: [7 * day, 28 * day],
            tags: [.init(name: "quiet", rule: "recency >= \(silence)")],
            playbooks: (hasWarning ? [winBack] : []) + (runsSurvey ? [survey] : []) + oneOffs, lastEdit: lastEdit)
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
    private func editedShop() throws -> Engine {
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

    /// The twin never sees the edit. Orders arrive while it is in force, and the state goes through snapshots.
    @Test(arguments: 0..<40 as Range<UInt64>)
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
        func change(to rules: Ruleset) throws {
            let old = engine.rules
            engine.install(rules, limits: StateLimits())
            engine = try engine.restored(rules: rules, oldRules: old)
            try engine.run()
        }
        try trade(for: 20 * day + random.int64(0...day), orders: 200)
        try change(to: mistaken.rules(edit: 1, without: right))
        try trade(for: 12 * hour, orders: 15)
        // A refit is another version with the same edit.
        try change(to: mistaken.rules(edit: 1, without: right))
        let copy = try engine.restored(rules: engine.rules)
        #expect(copy.stateDigest() == engine.stateDigest())
        try trade(for: 11 * hour, orders: 15)
        try change(to: right.rules())
        for each in [engine, twin] { try each.run(to: now + hour) }

        for ordinal in 0..<twin.customerCount {
            var (found, wanted) = (engine.verdicts(of: ordinal), twin.verdicts(of: ordinal))
            #expect(found.entries.map(\.flags) == wanted.entries.map(\.flags), "customer \(ordinal)")
            for (one, other) in zip(found.entries, wanted.entries) {
                #expect((0...1).contains((one.inheritedRaise ?? one.time) - other.time), "customer \(ordinal)")
            }
            (found.entries, wanted.entries) = ([], [])
            #expect(found == wanted, "customer \(ordinal)")
        }
    }

    @Test(arguments: [true, false])
    func aPausedCampaignFreesTheCapOfBothGroupsIfTheSenderCounts(hasDestination: Bool) throws {
        var contact = ContactPolicy()
        contact.cap = .init(times: 1, period: 7 * day)
        func campaign(_ name: String, at time: Int64) throws -> Ruleset {
            var source = PlaybookSource(name: name, trigger: .once(time))
            (source.holdout, source.destinations) = (5_000, [hasDestination ? "crm" : nil])
            return try Merging.rules(playbooks: [source], contact: contact)
        }
        func entries(of name: String, onDay day: Int64, _ engine: Engine) throws -> Int {
            try engine.run(to: time(ofDay: day))
            let events = try engine.run(to: time(ofDay: day) + hour, under: campaign(name, at: time(ofDay: day)))
            return events.count { $0.summary.hasPrefix("trialEntered") }
        }
        let engine = try Merging.engine((0..<20).map { Merging.event(.purchase, "c\($0)", "o", 10) })
        #expect(try entries(of: "spring", onDay: 1, engine) == 20)
        #expect(try entries(of: "corrected", onDay: 2, engine) == (hasDestination ? 20 : 0))
        // The actions of `corrected` have expired, so its end frees nobody.
        #expect(try entries(of: "summer", onDay: 6, engine) == 0)
    }
}
