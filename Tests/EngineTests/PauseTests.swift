// Tests whom the cap lets into a campaign after an earlier one was stopped. The cap is one message a week.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

private let day = CivilTime.millisecondsPerDay
private let hour = day / 24

@Suite struct PauseTests {
    private let engine: Engine

    init() throws { engine = try Merging.engine((0..<20).map { Merging.event(.purchase, "c\($0)", "o", 10) }) }

    private func campaign(_ name: String, onDay day: Int64, to destination: String? = "crm") -> PlaybookSource {
        var source = PlaybookSource(name: name, trigger: .once(time(ofDay: day)))
        (source.holdout, source.destinations) = (5_000, [destination])
        return source
    }

    private func rules(_ playbooks: PlaybookSource..., isUncorrected: Bool = false, after edit: LastEdit? = nil) throws
        -> Ruleset
    {
        var contact = ContactPolicy()
        contact.cap = .init(times: 1, period: 7 * day)
        return try Merging.rules(playbooks: playbooks, contact: contact, isUncorrected: isUncorrected, lastEdit: edit)
    }

    /// Installs the rules on that day, and returns how many customers enter a playbook, in an arm or the holdout.
    private func entries(under rules: Ruleset, onDay day: Int64, of other: Engine? = nil) throws -> Int {
        let engine = other ?? engine
        try engine.summaries(upTo: day)
        engine.install(rules, limits: StateLimits())
        repeat { engine.finishSlice(advancingTo: time(ofDay: day) + hour) } while !engine.isSettled
        return try engine.takeChanges().count { $0.summary.hasPrefix("trialEntered") }
    }

    @Test(arguments: ["crm", nil], ["crm", nil])
    func aPauseFreesBothGroupsOnlyIfTheSenderHandlesBothCampaigns(first: String?, second: String?) throws {
        #expect(try entries(under: rules(campaign("spring", onDay: 1, to: first)), onDay: 1) == 20)
        #expect(try entries(under: rules(), onDay: 2) == 0)
        let (restored, corrected) = (
            try engine.restored(rules: engine.rules), campaign("corrected", onDay: 3, to: second)
        )
        let isFree = first != nil && second != nil
        #expect(CustomerReader(restored).isCapped(0, for: corrected, at: time(ofDay: 3)) != isFree)
        #expect(try entries(under: rules(corrected), onDay: 3, of: restored) == (isFree ? 20 : 0))
    }

    @Test func theEndOfACampaignWhoseActionsHaveExpiredFreesNobody() throws {
        #expect(try entries(under: rules(campaign("spring", onDay: 1)), onDay: 1) == 20)
        #expect(try entries(under: rules(campaign("summer", onDay: 5)), onDay: 5) == 0)
    }

    /// The first rules are those of 0.4.0, or of a shop that has not turned editing on yet.
    @Test(arguments: [true, false])
    func aPauseFreesNobodyWhoEnteredBeforeTheSenderCounted(isUpgrade: Bool) throws {
        let uncounted = campaign("spring", onDay: 1, to: isUpgrade ? "crm" : nil)
        #expect(try entries(under: rules(uncounted, isUncorrected: isUpgrade), onDay: 1) == 20)
        #expect(try entries(under: rules(campaign("spring", onDay: 1)), onDay: 2) == 0)
        #expect(try entries(under: rules(campaign("corrected", onDay: 3)), onDay: 3) == 0)
    }

    /// All 20 enter a win-back on day 10, while a mistaken edit is in force.
    @Test(arguments: [true, false]) func anUndoFreesTheCapOnlyIfItWithdrawsEveryAction(isOfOffer: Bool) throws {
        var right = PlaybookSource(name: "win_back", trigger: .warning("silent"))
        right.destinations = ["crm"]
        var mistaken = right
        if isOfOffer { mistaken.holdout = 5_000 } else { mistaken.condition = "orders_total > 0" }
        let edit = try LastEdit(revision: 1, rulesWithout: rules(right))
        #expect(try entries(under: rules(right), onDay: 9) == 0)
        repeat { engine.finishSlice(advancingTo: time(ofDay: 10) - hour) } while !engine.isSettled
        engine.install(try rules(mistaken, after: edit), limits: StateLimits())
        repeat { engine.finishSlice(advancingTo: time(ofDay: 10) + hour) } while !engine.isSettled
        #expect(try engine.takeChanges().count { $0.summary.hasPrefix("trialEntered") } == 20)
        #expect(try entries(under: rules(right), onDay: 10) == 0)
        let corrected = try rules(right, campaign("corrected", onDay: 11))
        #expect(try entries(under: corrected, onDay: 11) == (isOfOffer ? 20 : 0))
    }

    /// The sender counts by id, so it would not know that `account` had got the first campaign as `c0`.
    @Test(arguments: [true, false])
    func aPauseDoesNotFreeACustomerWhoEnteredUnderAnotherID(mergesFirst: Bool) throws {
        #expect(try entries(under: rules(campaign("spring", onDay: 1)), onDay: 1) == 20)
        if mergesFirst { engine.join("account", engine.leave("c0", into: "account")) }
        #expect(try entries(under: rules(), onDay: 2) == 0)
        if !mergesFirst { engine.join("account", engine.leave("c0", into: "account")) }
        let restored = try engine.restored(rules: engine.rules)
        let (survivor, corrected) = (try #require(restored.ordinal(ofID: "account")), campaign("corrected", onDay: 3))
        #expect(CustomerReader(restored).isCapped(survivor, for: corrected, at: time(ofDay: 3)))
        #expect(try entries(under: rules(corrected), onDay: 3, of: restored) == 19)
    }

    @Test func aPauseOutlastsAChangeOfPartitions() throws {
        #expect(try entries(under: rules(campaign("spring", onDay: 1)), onDay: 1) == 20)
        #expect(try entries(under: rules(), onDay: 2) == 0)
        let other = Engine(rules: engine.rules, hashKey: 0)
        try engine.divide(among: 0..<1, by: { _ in 0 }, { try other.adopt($2, from: $1) })
        #expect(try entries(under: rules(campaign("corrected", onDay: 3)), onDay: 3, of: other) == 20)
    }
}
