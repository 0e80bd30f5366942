// Tests that finished one-off campaigns leave the contact ledger, and that everything else stays.
import Codec
import Intake
import Model
import Rules
import Testing

@testable import Bench

@Suite struct LedgerGrowthTests {
    private static let day = CivilTime.millisecondsPerDay
    private let id = Array("ann".utf8)
    private let refusal = ContactHistory.Statement("mail", at: Workload.start, isRefusal: true)

    #if SLOW_TESTS
    /// A history has 9 bytes, and 26 for each `newsletter_NN`. The default `again` of 30 days covers five campaigns.
    @Test func aYearOfWeeklyCampaignsWritesTheSameEachWeek() throws {
        let sizes = try LedgerBench(customers: 5).run().sizes
        #expect(sizes.map(\.history) == (1...52).map { 9 + 26 * min($0, 5) })
        let weekly = zip(sizes.dropFirst(), sizes).map { $0.written - $1.written }
        let keyBytes = "contacts:bench:0/".utf8.count + 12 + 1 + 32
        #expect(weekly.suffix(44).allSatisfy { $0 == 5 * (keyBytes + 9 + 26 * 5) })
    }
    #endif

    private func time(week: Int) -> Int64 { Workload.start + 7 * Int64(week) * Self.day }

    private func entry(week: Int) -> ContactHistory.Entry { .init(playbook: "sale\(week)", time: time(week: week)) }

    private func version(weeks: Int..., cap: ContactPolicy.Cap? = nil) -> Version {
        var version = WorkerRun.version
        version.contact.cap = cap
        version.playbooks = weeks.map { PlaybookSource(name: "sale\($0)", trigger: .once(time(week: $0))) }
        for index in version.playbooks.indices { version.playbooks[index].again = 0 }
        return version
    }

    private func record(_ history: ContactHistory, writer: String = "0") throws -> VersionsRecord {
        let written = try #require(id.withUnsafeBytes { ContactLedger().add(history, for: $0, writer: writer) })
        return try #require(VersionsRecord(key: written.key, value: written.value, group: ""))
    }

    /// The rules versions of 46 weekly campaigns, as 0.4.0 stored them.
    private func releasedRules(cap: ContactPolicy.Cap? = nil) -> [VersionsRecord] {
        (1...46).map { week in
            var version = version(weeks: week, cap: cap)
            version.isUncorrected = true
            return VersionsRecord(encodedVersion: version.encoded)
        }
    }

    private func ledger(_ records: [VersionsRecord]) -> ContactLedger {
        let ledger = ContactLedger()
        records.forEach(ledger.load)
        return ledger
    }

    private func names(in ledger: ContactLedger) -> [String]? { ledger[id]?.entries.map(\.playbook) }

    @Test(arguments: [false, true]) func theLedgerOfTheLastReleaseShrinks(rulesComeFirst: Bool) throws {
        // No stored version knows `win_back`, so nothing shows that it is finished.
        let entries = [.init(playbook: "win_back", time: time(week: 0))] + (1...46).map(entry)
        let history = try record(ContactHistory(statements: [refusal], entries: entries))
        let rules = releasedRules(cap: .init(times: 2, period: 30 * Self.day))
        let ledger = ledger(rulesComeFirst ? rules + [history] : [history] + rules)
        ledger.follow(version(weeks: 3, 47))
        #expect(names(in: ledger) == ["win_back", "sale3", "sale45", "sale46"])
        #expect(ledger[id]?.statements == [refusal] && ledger.largestHistory == ledger[id]?.encoded.count)

        // A shard's state may still hold the old entries.
        ledger.follow(version(weeks: 47))
        let news = ContactHistory(entries: entries + [entry(week: 47)])
        let written = try #require(id.withUnsafeBytes { ledger.add(news, for: $0, writer: "0") })
        let stored = VersionsRecord(key: written.key, value: written.value, group: "")?.history
        #expect(stored?.entries.map(\.playbook) == ["win_back", "sale46", "sale47"])
        #expect(id.withUnsafeBytes { ledger.add(news, for: $0, writer: "0") } == nil)
    }

    @Test(arguments: [false, true]) func anOlderCopyBringsNothingBack(isReadLast: Bool) throws {
        let old = try record(ContactHistory(statements: [refusal], entries: (1...40).map(entry)), writer: "intake")
        // The shard has kept `sale3`, because it is still configured.
        let new = try record(ContactHistory(entries: [entry(week: 3), entry(week: 46)]))
        let ledger = ledger(releasedRules() + (isReadLast ? [new, old] : [old, new]))
        #expect(names(in: ledger) == ["sale3", "sale46"] && ledger[id]?.statements == [refusal])
    }

    @Test func aNameThatLaterRulesUseForARecurringPlaybookIsKept() throws {
        var recurring = WorkerRun.version
        recurring.playbooks = [PlaybookSource(name: "sale1", trigger: .warning(recurring.warnings[0].name))]
        let history = try record(ContactHistory(entries: [entry(week: 1), entry(week: 2), entry(week: 46)]))
        let ledger = ledger(releasedRules() + [history, history, VersionsRecord(encodedVersion: recurring.encoded)])
        ledger.follow(WorkerRun.version)
        #expect(names(in: ledger) == ["sale1", "sale46"])
    }
}
