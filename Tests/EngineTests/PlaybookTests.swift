// Tests playbooks, which are automated campaigns. When a playbook is triggered, the customer enters it after an
// optional wait, and is assigned by hash to an arm (a variant) or to the holdout. An entry into an arm causes an
// action, which is a request to contact the customer. Covers only what the Python reference implementation in
// Tests/Oracle does not: hash test vectors, new rules, rebuilds, snapshots and the size of playbook states.
import Model
import Rules
import Testing

@testable import Engine

private let day = CivilTime.millisecondsPerDay
private let start = CivilTime.day(year: 2026, month: 1, day: 5) * day

private func playbook(_ name: String = "win_back", _ change: (inout PlaybookSource) -> Void = { _ in })
    -> PlaybookSource
{
    var playbook = PlaybookSource(name: name, trigger: .warning("silent"))
    change(&playbook)
    return playbook
}

private func ruleset(_ playbooks: [PlaybookSource], silence: String = "10d", _ contact: ContactPolicy = .init()) throws
    -> Ruleset
{
    try Ruleset(
        ladders: [], warnings: [.init(name: "silent", severity: .low, rule: "since_order >= \(silence)", cooldown: 0)],
        zone: .utc, currencyExponent: 2, halfLives: [7 * day, 28 * day], playbooks: playbooks, contact: contact)
}

extension Engine {
    /// Creates an engine in which customer `c7` orders on day 0, and so becomes silent on day 10.
    fileprivate convenience init(_ rules: Ruleset, rebuiltUpTo: Int64 = .min) {
        self.init(rules: rules, hashKey: 1, rebuiltUpTo: rebuiltUpTo)
        order(on: 0)
    }

    fileprivate func order(on days: Int64, mute: Mute = .none) {
        Event(
            kind: .purchase, customer: "c7", id: "o\(days)", occurredAt: start + days * CivilTime.millisecondsPerDay,
            amount: 1_000, mute: mute
        )
        .apply(to: self)
    }

    /// Advances to the start of a day, and returns the playbook decisions made up to that point.
    @discardableResult
    fileprivate func steps(until days: Int64) throws -> [String] {
        repeat { finishSlice(advancingTo: start + days * CivilTime.millisecondsPerDay) } while !isSettled
        return try takeChanges().map(\.summary).filter { !$0.contains("silent") }
    }
}

@Suite struct PlaybookTests {
    private let entry = ["trialEntered win_back action", "actionDue win_back action"]

    @Test(arguments: [("c7", 2_351, 2_053), ("c8", 6_307, 7_957), ("客7", 3_564, 756)])
    func theBucketsAreTheDocumentedOnes(customer: String, holdout: Int, arm: Int) {
        Array(customer.utf8).withUnsafeBytes { id in
            #expect(Assignment.bucket(.holdout, salt: "win_back", customer: id) == holdout)
            #expect(Assignment.bucket(.arm, salt: "win_back", customer: id) == arm)
            #expect(Assignment.arm(of: id, salt: "win_back", holdout: holdout + 1, weights: [1]) == nil)
            #expect(Assignment.arm(of: id, salt: "win_back", holdout: holdout, weights: [arm, 10_000 - arm]) == 1)
            #expect(Assignment.arm(of: id, salt: "win_back", holdout: 0, weights: [arm + 1, 9_999 - arm]) == 0)
        }
    }

    @Test func aHeldOutEntryCountsTowardsTheContactCapAndHasNoAction() throws {
        var contact = ContactPolicy()
        contact.cap = .init(times: 1, period: 7 * day)
        let engine = Engine(
            try ruleset([playbook { $0.holdout = 2_352 }, playbook("call") { $0.wait = day }], contact))
        #expect(try engine.steps(until: 12) == ["trialEntered win_back holdout", "trialSkipped call cap"])
        engine.order(on: 12)
        #expect(try engine.steps(until: 13) == [])
    }

    @Test func newRulesTriggerNothing() throws {
        let added = Engine(try ruleset([]))
        try added.steps(until: 11)
        added.install(try ruleset([playbook()]), limits: StateLimits())
        #expect(try added.steps(until: 20) == [])

        let stricter = Engine(try ruleset([playbook()]))
        try stricter.steps(until: 6)
        stricter.install(try ruleset([playbook()], silence: "5d"), limits: StateLimits())
        #expect(try stricter.steps(until: 20) == [])
        stricter.order(on: 20)
        #expect(try stricter.steps(until: 26) == entry)
    }

    @Test func removingPlaybooksEndsTheirWaitsAndActionsButKeepsTheirEntries() throws {
        var contact = ContactPolicy()
        contact.cap = .init(times: 1, period: 60 * day)
        let engine = Engine(try ruleset([playbook(), playbook("call") { $0.wait = 5 * day }]))
        #expect(try engine.steps(until: 11) == entry)
        engine.install(try ruleset([]), limits: StateLimits())
        #expect(
            Set(try engine.steps(until: 12)) == [
                "actionWithdrawn win_back action removed", "trialSkipped call removed",
            ])
        engine.install(try ruleset([playbook("renamed")], contact), limits: StateLimits())
        try engine.steps(until: 13)
        engine.order(on: 13)
        #expect(try engine.steps(until: 24) == ["trialSkipped renamed cap"])
    }

    /// The trigger fires on day 10, and the wait of five days changes on day 12.
    @Test(arguments: [(1, 12), (3, 13), (5, 15), (8, 18)] as [(Int64, Int64)], [Edition.third, .fourth])
    func aChangedWaitRunsFromTheTrigger(change: (days: Int64, entryDay: Int64), edition: Edition) throws {
        let engine = Engine(try Merging.rules(playbooks: [playbook { $0.wait = 5 * day }], edition: edition))
        try engine.steps(until: 12)
        let changed = playbook { $0.wait = change.days * day }
        engine.install(try Merging.rules(playbooks: [changed], edition: edition), limits: StateLimits())
        let entryDay = edition == .third ? 15 : change.entryDay
        #expect(try engine.steps(until: entryDay) == [])
        #expect(try engine.steps(until: entryDay + 1) == entry)
    }

    @Test func aWaitThatIsShortenedDuringAnOutageEndsAfterIt() throws {
        let engine = Engine(try ruleset([playbook { $0.wait = 20 * day }]))
        try engine.steps(until: 12)
        engine.wallTime = start + 17 * day
        engine.install(try ruleset([playbook()]), limits: StateLimits())
        #expect(try engine.steps(until: 17) == [])
        #expect(try engine.steps(until: 18) == entry)
    }

    @Test func quietHoursThatChangeDuringTheWaitAreRespected() throws {
        let waiting = playbook { $0.wait = 2 * day }
        let engine = Engine(try ruleset([waiting]))
        try engine.steps(until: 11)
        var contact = ContactPolicy()
        contact.quiet = .init(start: 21 * 60, end: 9 * 60)
        engine.install(try ruleset([waiting], contact), limits: StateLimits())
        repeat { engine.finishSlice(advancingTo: start + 13 * day) } while !engine.isSettled
        let expected: Int64 = 12 * 24 + 9
        let hours: [Int64] = try engine.takeChanges().map { ($0.decidedAt - start) / 3_600_000 }
        #expect(hours == [expected, expected])
    }

    @Test func backfillWithdrawsAnAction() throws {
        let engine = Engine(try ruleset([playbook()]))
        try engine.steps(until: 11)
        engine.order(on: 11, mute: .backfill)
        #expect(try engine.steps(until: 12) == ["actionWithdrawn win_back action ordered"])
    }

    @Test func aRebuildRepeatsNoActionAndRemembersTheEntry() throws {
        let engine = Engine(try ruleset([playbook()]), rebuiltUpTo: start + 11 * day)
        #expect(try engine.steps(until: 11) == [])
        engine.order(on: 12)
        #expect(
            try engine.steps(until: 23) == ["actionWithdrawn win_back action ordered", "trialSkipped win_back again"])
    }

    @Test func aSnapshotKeepsEntriesWaitsAndActions() throws {
        let rules = try ruleset([playbook(), playbook("call") { $0.wait = 5 * day }])
        let engine = Engine(rules)
        try engine.steps(until: 11)
        #expect(engine.playbookStates.size == 160 + 48 + 2 * 128)
        let copy = try engine.restored(rules: rules)
        #expect(copy.stateDigest() == engine.stateDigest() && copy.size == engine.size)
        #expect(try copy.steps(until: 16) == ["trialEntered call action", "actionDue call action"])
        copy.order(on: 500)
        #expect(copy.playbookStates.size == 0)
    }

    @Test func aDamagedSnapshotNeverCrashesTheEngine() throws {
        let rules = try ruleset([playbook(), playbook("call") { $0.wait = 5 * day }])
        let engine = Engine(rules)
        try engine.steps(until: 11)
        let (header, customer) = (ByteBuffer(), ByteBuffer())
        engine.beginSnapshot(into: header)
        _ = engine.continueSnapshot(into: customer, limit: 1 << 20)
        var refused = 0
        for index in 0..<customer.count {
            for mask: UInt8 in [1, 0x80, 0xFF] {
                var bytes = customer.array
                bytes[index] ^= mask
                let copy = Engine(rules: rules, hashKey: 1)
                try copy.restoreHeader(header.bytes, oldRules: nil)
                guard (try? bytes.withUnsafeBytes { try copy.restoreCustomers($0) }) != nil,
                    (try? copy.finishRestore()) != nil
                else {
                    refused += 1
                    continue
                }
                try copy.steps(until: 30)
                copy.order(on: 30)
            }
        }
        #expect(refused > customer.count)
    }

    @Test func onlyTheEntriesThatARuleCanNeedAreKept() {
        var state = PlaybookState()
        state.entries.addUnlessKnown(.init(playbook: "rare", time: 0))
        for time in 1...100 as ClosedRange<Int64> {
            state.entries.addUnlessKnown(.init(playbook: "frequent", time: time))
        }
        #expect(state.entries.map(\.time) == [0] + Array(69...100))
    }
}
