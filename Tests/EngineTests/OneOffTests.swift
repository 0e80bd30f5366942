// Tests the trigger `once` where the oracle cannot: with new rules, merges, rebuilds and restores.
import Model
import Rules
import Testing

@testable import Engine

@Suite struct OneOffTests {
    private let sent = ["a trialEntered sale action", "a actionDue sale action"]

    private func rules(at time: Int64 = time(ofDay: 12), when rule: String = "warned('silent')", wait: Int64 = 0) throws
        -> Ruleset
    {
        var sale = PlaybookSource(name: "sale", trigger: .once(time))
        (sale.condition, sale.again, sale.wait) = (rule, 0, wait)
        return try Merging.rules(playbooks: [sale])
    }

    /// On day 12, `a` is silent and `b` is not.
    private func shop(_ engine: Engine? = nil) throws -> Engine {
        let engine = try engine ?? Merging.engine()
        Merging.event(.purchase, "a", "1", 100).apply(to: engine)
        Merging.event(.purchase, "b", "2", 100, on: 12).apply(to: engine)
        try engine.summaries()
        return engine
    }

    private func run(_ engine: Engine, _ rules: Ruleset? = nil, for duration: Int64 = 10) throws -> [String] {
        if let rules { engine.install(rules, limits: StateLimits()) }
        let end = try #require(engine.clock) + duration
        repeat { engine.finishSlice(advancingTo: end) } while !engine.isSettled || engine.clock != end
        return try engine.summaries().filter { $0.contains("sale") }
    }

    @Test(arguments: [-3_599_999, 0, 5] as [Int64])
    func itReachesOnlyItsAudienceAtOnce(offset: Int64) throws {
        let engine = try shop()
        #expect(try run(engine, rules(at: time(ofDay: 12) + offset)) == sent)
        #expect(try run(engine, for: 60 * Merging.day) == [])
        #expect(!engine.playbookStates.hasState(1))
    }

    @Test(arguments: [false, true])
    func onlyACapStopsASecondCampaign(hasCap: Bool) throws {
        var (contact, playbooks, events) = (ContactPolicy(), [PlaybookSource](), [String]())
        if hasCap { contact.cap = .init(times: 1, period: Merging.day) }
        let engine = try shop()
        for name in ["sale1", "sale2"] {
            playbooks.append(PlaybookSource(name: name, trigger: .once(try #require(engine.clock))))
            events = try run(engine, Merging.rules(playbooks: playbooks, contact: contact), for: 240_000)
        }
        #expect(events.contains("a trialSkipped sale2 cap") == hasCap)
        #expect(events.contains("a actionDue sale2 action") != hasCap)
    }

    @Test func anOldOneIsNotSent() throws {
        #expect(try run(shop(), rules(at: time(ofDay: 12) - 3_600_000)) == [])
    }

    /// The entry is due 1 ms after the campaign's time.
    @Test(arguments: [3_600_000, 3_600_001] as [Int64], [Edition.third, .fourth])
    func aMissedOneIsSkipped(delay: Int64, edition: Edition) throws {
        let sale = try rules(at: time(ofDay: 13)).playbooks[0].source
        let engine = try shop(Merging.engine(rules: Merging.rules(playbooks: [sale], edition: edition)))
        engine.wallTime = time(ofDay: 13) + delay
        let expected = delay > 3_600_000 && edition == .fourth ? ["a trialSkipped sale ended"] : sent
        #expect(try run(engine, for: Merging.day + delay) == expected)
    }

    @Test(arguments: [50, 130] as [Int64], [Edition.third, .fourth])
    func aLongPauseOfActionsSkipsIt(pausedMinutes: Int64, edition: Edition) throws {
        let sale = try rules(at: time(ofDay: 12) + 5).playbooks[0].source
        let engine = try shop(Merging.engine(rules: Merging.rules(playbooks: [sale], edition: edition)))
        var events: [String] = []
        for minute in Int64(1)...200 {
            engine.pausesActions = minute <= pausedMinutes
            engine.wallTime = time(ofDay: 12) + minute * 60_000
            events += try run(engine, for: 60_000)
        }
        let expected = pausedMinutes > 120 && edition == .fourth ? ["a trialSkipped sale ended"] : sent
        #expect(events == expected)
    }

    @Test func aLaterTimeAlsoAppliesToThoseWhoAreWaiting() throws {
        let engine = try shop()
        #expect(try run(engine, rules(wait: Merging.day)) == [])
        let moved = try rules(at: time(ofDay: 15), wait: Merging.day)
        #expect(try run(engine, moved, for: 3 * Merging.day) == ["a trialSkipped sale removed"])
        #expect(try run(engine, for: Merging.day) == sent)
    }

    @Test func theAudienceIsChosenAtItsTimeAlsoAfterASnapshot() throws {
        let (engine, rules) = (try shop(), try rules(at: time(ofDay: 15), when: "recency == 15"))
        #expect(try run(engine, rules) == [])
        #expect(try run(engine.restored(rules: rules), for: 60 * Merging.day) == sent)
    }

    @Test func laterRulesAndAPauseRepeatNothing() throws {
        let engine = try shop()
        #expect(try run(engine, rules()) == sent)
        #expect(try run(engine, rules(when: "true")) == [])
        #expect(try run(engine, Merging.rules()) == ["a actionWithdrawn sale action removed"])
        #expect(try run(engine, rules()) == [])
    }

    @Test func aMergedPersonGetsItOnce() throws {
        let (first, second) = (try shop(), try shop())
        #expect(try run(first, rules()) == sent)
        #expect(try run(second, rules(when: "!warned('silent')", wait: 15)) == [])
        second.absorb(first)
        #expect(try run(second) == ["b trialSkipped sale again"])
    }

    @Test func aRecountARebuildAndARestoreSendNothing() throws {
        let (rules, end) = (try rules(at: time(ofDay: 13), wait: 2 * Merging.day), time(ofDay: 14))
        let restored = Engine(rules: rules, hashKey: 0)
        restored.beginCatchUp(restoredAt: end, isComplete: true)
        let recounted = Engine(rules: rules, hashKey: 0, emitFrom: end)
        for engine in [recounted, Engine(rules: rules, hashKey: 0, rebuiltUpTo: end), restored] {
            #expect(try run(shop(engine), for: 5 * Merging.day) == [] && engine.playbookStates.size == 0)
        }
        #expect(try run(shop(Merging.engine(rules: rules)), for: 5 * Merging.day) == sent)
    }

    @Test(arguments: ["again", "cap"])
    func aPausedPlaybookKeepsItsLimits(reason: String) throws {
        var (playbook, contact) = (PlaybookSource(name: "sale", trigger: .warning("silent")), ContactPolicy())
        if reason == "cap" { (playbook.again, contact.cap) = (0, .init(times: 1, period: 30 * Merging.day)) }
        let rules = try Merging.rules(playbooks: [playbook], contact: contact)
        let engine = try shop(Merging.engine(rules: rules))
        _ = try run(engine, Merging.rules())
        Merging.event(.purchase, "a", "3", 100, on: 13).apply(to: engine)
        let resumed = try run(engine.restored(rules: engine.rules), rules, for: 11 * Merging.day)
        #expect(resumed.filter { $0.hasPrefix("a") } == ["a trialSkipped sale \(reason)"])
    }

    /// Installs the campaign of a week in place of the previous one, and lets that week pass.
    @discardableResult
    private func send(
        week: Int, _ engine: Engine, againDays: Int64 = 0, cap: ContactPolicy.Cap? = nil,
        beside others: [PlaybookSource] = [],
        isUncorrected: Bool = false
    ) throws -> [String] {
        var sale = PlaybookSource(name: "sale\(week)", trigger: .once(try #require(engine.clock)))
        var contact = ContactPolicy()
        (sale.again, contact.cap) = (againDays * Merging.day, cap)
        let rules = try Merging.rules(playbooks: others + [sale], contact: contact, isUncorrected: isUncorrected)
        return try run(engine, rules, for: 7 * Merging.day).filter { $0.hasPrefix("a") }
    }

    private func entered(_ engine: Engine) -> [String] { engine.playbookStates[0].entries.map(\.playbook) }

    @Test func theRulesOfTheLastReleaseKeepTheEntriesOf400Days() throws {
        let engine = try shop()
        var ledger = ContactHistory()
        for week in 0..<200 {
            try send(week: week, engine, isUncorrected: true)
            ledger.add(ContactHistory(entries: engine.playbookStates[0].entries))
        }
        #expect(ledger.entries.count == 58 && ledger.entries == engine.playbookStates[0].entries)
        #expect(engine.retention.isEmpty)
    }

    @Test(arguments: [(0, nil, 1), (30, nil, 5), (0, 7, 1), (0, 15, 3), (0, 22, 4)] as [(Int64, Int64?, Int)])
    func aFinishedOneStaysOnlyForAgainAndTheCap(againDays: Int64, capDays: Int64?, kept: Int) throws {
        var engine = try shop()
        for week in 1...52 {
            try send(
                week: week, engine, againDays: againDays, cap: capDays.map { .init(times: 4, period: $0 * Merging.day) }
            )
            if week == 50 { engine = try engine.restored(rules: engine.rules) }
        }
        #expect(entered(engine) == (1...52).suffix(kept).map { "sale\($0)" })
    }

    @Test func theCapCountsFinishedOnes() throws {
        let (engine, cap) = (try shop(), ContactPolicy.Cap(times: 2, period: 22 * Merging.day))
        let sentIn = try (1...12).filter {
            try send(week: $0, engine, cap: cap).contains("a actionDue sale\($0) action")
        }
        #expect(sentIn == [1, 2, 5, 6, 9, 10])
    }

    /// With `again: 0`, only the latest entry is left when the cap is added.
    @Test(arguments: [(0, false), (30, true)] as [(Int64, Bool)])
    func aNewCapCountsTheEntriesThatAreLeft(againDays: Int64, isCapped: Bool) throws {
        let engine = try shop()
        for week in 1...3 { try send(week: week, engine, againDays: againDays) }
        let events = try send(week: 4, engine, cap: .init(times: 3, period: 30 * Merging.day))
        #expect(events.contains("a trialSkipped sale4 cap") == isCapped)
    }

    @Test func aNameThatIsUsedAgainHeedsAgain() throws {
        let engine = try shop()
        for week in 1...3 { try send(week: week, engine, againDays: 30) }
        #expect(try send(week: 1, engine, againDays: 30) == ["a trialSkipped sale1 again"])
    }

    @Test func aConfiguredOneAndAPausedPlaybookKeepTheirEntries() throws {
        var old = PlaybookSource(name: "old", trigger: .once(time(ofDay: 12)))
        var call = PlaybookSource(name: "call", trigger: .warning("silent"))
        (old.again, call.again) = (0, 0)
        let engine = try shop(Merging.engine(rules: Merging.rules(playbooks: [call])))
        for week in 1...9 { try send(week: week, engine, beside: [old]) }
        #expect(entered(engine) == ["call", "old", "sale9"])
    }

    @Test func aRestoredShardKnowsTheFinishedOnes() throws {
        let saved = try shop()
        for week in 1...3 { try send(week: week, saved, againDays: 15) }
        let engine = Engine(rules: saved.rules, hashKey: 0)
        try saved.divide(among: 0..<1, by: { _ in 0 }, { try engine.adopt($2, from: $1) })
        try send(week: 4, engine)
        #expect(entered(engine) == ["sale2", "sale3", "sale4"])
    }
}
