// Tests that what the engine stores about unpaid orders and merged waits survives snapshots, new rules and limits, and
// that the first edition decides as it always did.
import Model
import Rules
import Testing

@testable import Engine

@Suite struct UnpaidOrderStateTests {
    private func rules(_ edition: Edition = .current, hold: Int64 = 0, visitors: VisitorPolicy? = nil) throws -> Ruleset
    {
        var playbook = PlaybookSource(name: "call", trigger: .warning("silent"))
        playbook.wait = 3 * Merging.day
        let warning = WarningSource(
            name: "silent", severity: .low, rule: "since_order >= 10d", cooldown: 90 * Merging.day,
            hold: hold * Merging.day)
        return try Ruleset(
            ladders: [], warnings: [warning], zone: .utc, currencyExponent: 2,
            halfLives: [7 * Merging.day, 28 * Merging.day],
            playbooks: [playbook], mergesCustomers: true, edition: edition, visitors: visitors)
    }

    private func update(_ customer: String, on day: Int64, isVoided: Bool) -> Event {
        var event = Merging.event(.order, customer, "o", 100)
        event.orderState = OrderState(isVoided: isVoided, updatedAt: time(ofDay: day))
        return event
    }

    @Test(arguments: [Edition.first, .second])
    func aCancellationSurvivesNewRulesAndASnapshot(edition: Edition) throws {
        let engine = try Merging.engine([update("b", on: 2, isVoided: true)], rules: rules(edition, visitors: .init()))
        #expect(engine.customerCount == (edition == .first ? 1 : 0))
        engine.install(try rules(edition), limits: StateLimits())
        try engine.summaries(upTo: 100)
        let copy = try engine.restored(rules: engine.rules)
        update("b", on: 1, isVoided: false).apply(to: copy)
        #expect(copy.totals() == [0, 0])
        try engine.summaries(upTo: 400)
        #expect(engine.visitorCount == 0)
    }

    @Test func aMergedPendingOrderStaysASignOfLife() throws {
        let rules = try Merging.rules(schema: PortraitSchema(attributes: [], dimensions: [], actions: ["cart"]))
        let engine = try Merging.engine([Merging.event(.purchase, "b", "o", 100, on: 2)], rules: rules)
        engine.absorb(try Merging.engine([Merging.event(.pendingOrder, "a", "p", nil, on: 5)], rules: rules))
        #expect(CustomerReader(engine).features(0).lastEvent == time(ofDay: 5))
    }

    @Test func aFailedOrderAsAGuestDoesNotTakeTheCauseFromAFirstOrder() throws {
        let guest = try Merging.engine([update("a", on: 0, isVoided: true), Merging.event(.click, "a", "k", nil)])
        let engine = try Merging.engine()
        engine.suspend("b", on: 1)
        Merging.event(.purchase, "b", "p", 100, on: 1).apply(to: engine)
        engine.join("b", guest.leave("a"))
        #expect(try engine.takeChanges().map(\.cause) == ["p"])
    }

    @Test(arguments: [true, false]) func onlyAnExplicitMergeOfAVisitorIsAnnounced(isExplicit: Bool) throws {
        let engine = try Merging.engine([update("a", on: 0, isVoided: true)])
        try #require(engine.visitorCount == 1)
        _ = Array("a".utf8).withUnsafeBytes { id in
            Array("b".utf8).withUnsafeBytes {
                engine.leave(id, into: $0, at: nil, announcedAt: isExplicit ? time(ofDay: 1) : nil, mute: .none)
            }
        }
        #expect(engine.effectCount == (isExplicit ? 1 : 0))
    }

    @Test func noLimitDropsACancellationInSilence() throws {
        let engine = Engine(rules: try rules(), limits: StateLimits(customers: 1), hashKey: 1)
        for id in ["a", "b"] { update(id, on: 0, isVoided: true).apply(to: engine) }
        #expect(engine.visitorCount == 1 && engine.customerCount == 1)
        let before = engine.stateDigest()
        #expect(update("c", on: 0, isVoided: true).apply(to: engine, at: time(ofDay: 5)) == .refused(.customers))
        #expect(engine.stateDigest() == before)
    }

    @Test(arguments: [Edition.first, .second])
    func theLimitOfAHoldSurvivesAMergeAndASnapshot(edition: Edition) throws {
        let rules = try rules(edition, hold: 10)
        let renewals = ([9, 18, 27] as [Int64]).map { Merging.event(.pendingOrder, "a", "p\($0)", nil, on: $0) }
        let engine = try Merging.engine(rules: rules)
        engine.absorb(try Merging.engine([Merging.event(.purchase, "a", "o", 100)] + renewals, rules: rules))
        let copy = try engine.restored(rules: rules)
        #expect(try copy.summaries(upTo: 28) == [])
        #expect(try copy.summaries(upTo: 29) == (edition == .first ? [] : ["b raised silent low"]))
    }

    @Test(arguments: [Edition.first, .second])
    func aMergedWaitAndCooldownSurviveASnapshot(edition: Edition) throws {
        let old = try Merging.engine([Merging.event(.purchase, "a", "o", 100)], rules: rules(edition))
        try old.summaries(upTo: 11)
        let new = try Merging.engine(rules: old.rules)
        new.absorb(old)
        let copy = try new.restored(rules: old.rules)
        #expect(try copy.summaries(upTo: 20).contains("b actionDue call action") == (edition == .second))
        Merging.event(.purchase, "b", "p", 100, on: 20).apply(to: copy)
        #expect(try copy.summaries(upTo: 99).isEmpty == (edition == .second))
    }
}
