// Tests what the dashboard reports about playbooks (automated campaigns): a playbook's reach, which is how many
// customers would have entered it, and how it appears in the rules report. Also checks that playbooks do not change the
// segment history that is reconstructed from the orders.
import Codec
import Engine
import History
import Model
import Rules
import ShopSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct PlaybookReportTests {
    private func version(_ trigger: PlaybookSource.Trigger, when condition: String? = nil) -> Version {
        var (version, playbook) = (NamedShop.version, PlaybookSource(name: "win_back", trigger: trigger))
        playbook.condition = condition
        version.playbooks = [playbook]
        version.contact.consent = nil
        return version
    }

    private func whatIf(_ candidate: Version) throws -> TestShop.JSON {
        try NamedShop.make(candidate: candidate).json("/v1/whatif", post: "{}").object("reach")
    }

    /// Three customers ordered 12 days ago and were warned 2 days ago. Their wait ends on their 15th day of silence.
    private func waiting(when condition: String? = nil, hasEarlierOrder: Bool = false) throws -> Double? {
        var version = Version.shop(warnings: [WarningSource(name: "quiet", severity: .low, rule: "recency >= 10")])
        var playbook = PlaybookSource(name: "win_back", trigger: .warning("quiet"))
        (playbook.condition, playbook.wait) = (condition, 5 * TestShop.day)
        version.playbooks = [playbook]
        let engine = try version.makeEngine()
        func order(_ customer: String, daysAgo: Int64, amount: Int64) {
            let time = CampaignShop.time(daysAgo: daysAgo)
            engine.settle(at: time)
            #expect(
                engine.send(.purchase, customer, id: "\(customer)\(daysAgo)", at: time, amount: amount) == .accepted)
        }
        if hasEarlierOrder { order("ann", daysAgo: 30, amount: 1_000) }
        order("ann", daysAgo: 12, amount: 9_000)
        for customer in ["bo", "cy"] { order(customer, daysAgo: 12, amount: 1_000) }
        engine.settle(at: TestShop.now)
        return try CampaignShop(TestShop([engine], version)).listed().first?.number("waiting")
    }

    @Test func onlyTheAudienceIsWaiting() throws {
        #expect(try waiting() == 3)
        #expect(try waiting(when: "spend_total >= 50") == 1)
        #expect(try waiting(when: "recency >= 14") == 3)
        #expect(try waiting(when: "recency < 14") == 0)
    }

    /// Ann entered 15 days ago, and may enter again only after 30 days.
    @Test func aCustomerWhoEnteredRecentlyIsNotWaiting() throws {
        #expect(try waiting(hasEarlierOrder: true) == 2)
    }

    /// "007" triggers the warning three times, and the customer with the long id triggers it once. Both have opted out
    /// of SMS. "bo" has no opt-outs.
    @Test func reachRespectsTodaysConsentsAndSaysSo() throws {
        var candidate = version(.warning("quiet"))
        let reach = try whatIf(candidate)
        let counts = try #require(reach.objects("playbooks").first)
        #expect(counts["skipped"] as? [String: Int] == ["consent": 4])
        #expect(["triggered", "actions", "conversion"].map(counts.number) == [5, 1, 0])
        #expect(reach["estimate"] as? Bool == true && counts["estimated"] as? [String] == ["consents"])

        candidate.contact.consent = "marketing"
        let wider = try #require(try whatIf(candidate).objects("playbooks").first)
        #expect(wider["skipped"] as? [String: Int] == ["again": 2] && wider.number("customers") == 3)
    }

    @Test func onlyTheRulesOfAPlaybookMakeItAnEstimate() throws {
        func reasons(_ version: Version) throws -> [String]? {
            try whatIf(version).objects("playbooks").first?["estimated"] as? [String]
        }
        #expect(try reasons(version(.tag("regular"))) == ["consents"])
        #expect(try reasons(version(.tag("east"))) == ["portraits", "consents"])
        #expect(try reasons(version(.warning("quiet"), when: "idle >= 5d")) == ["clicks", "consents"])
    }

    @Test func theRouteReportsTheRunningPlaybooks() throws {
        let shop = try NamedShop.make(version(.warning("quiet")))
        let counts = try shop.json("/v1/playbooks/reach").objects("playbooks")
        #expect(counts.map { $0.string("name") } == ["win_back"] && counts.first?.number("triggered") == 5)
    }

    /// It is noon, and the campaign was sent at 08:00.
    @Test(arguments: [(7, nil, nil), (9, "09", nil), (13, "13", "13")] as [(Int, String?, String?)])
    func theCampaignsSayWhenQuietHoursEnd(endHour: Int, postponed: String?, quiet: String?) throws {
        var version = version(.once(TestShop.now - 4 * 3_600_000))
        version.contact.quiet = .init(start: 21 * 60, end: endHour * 60)
        let shop = try CampaignShop(NamedShop.make(version), now: TestShop.now)
        func time(_ hour: String) -> String { "2026-02-25T\(hour):00:00.000Z" }
        #expect(try shop.listed().map { $0["postponed_until"] as? String } == [postponed.map(time)])
        let until = quiet.map { "\"\(time($0))\"" } ?? "null"
        #expect(shop.send("GET /v1/campaigns").text.contains("\"quiet_until\":\(until)"))
    }

    @Test func withoutPlaybooksNoResponseMentionsThem() throws {
        let shop = try NamedShop.make()
        #expect(try (shop.json("/v1/playbooks/reach")["playbooks"] as? [Any])?.count == 0)
        #expect(try shop.json("/v1/whatif", post: "{}")["reach"] == nil)
        for path in ["/v1/rules", "/v1/customers/bo"] { #expect(try !shop.text(path).contains("playbook")) }
    }

    @Test func theRulesReportListsPlaybooks() throws {
        let shop = try NamedShop.make(version(.ladder("tier", from: ["top"], to: []), when: "spend_total >= 20"))
        let playbook = try #require(try shop.json("/v1/rules").objects("playbooks").first)
        #expect(playbook.string("playbook") == "win_back" && playbook.string("expression") == "spend_total >= 20")
        #expect(playbook.object("trigger")["from"] as? [String] == ["top"])
        #expect(playbook.number("again_days") == 30 && playbook["arms"] as? [String] == ["action"])
    }

    @Test func aDraftThatExceedsTheWindowLimitNamesThePlaybookThatItBreaks() throws {
        let rule = (1...8).map { "orders(\($0)d) > 0" }.joined(separator: " || ")
        let body = Array(#"{"ladders": {"tier": {"top": "\#(rule)"}}}"#.utf8)
        let draft = try RuleDraft(body, of: version(.warning("quiet"), when: "orders(11d) == 0"))
        let problem = #expect(throws: Problem.self) { try draft.rules() }
        #expect(problem?.status == 422 && problem?.detail?.contains("campaign 'win_back'") == true)
    }

    /// A reconstruction runs without tags. It must drop the playbook too, or else the playbook's tag trigger would not
    /// compile.
    @Test func aPlaybookDoesNotChangeTheReconstructedPast() throws {
        let yesterday = TestShop.now / TestShop.day - 1
        let pasts = try [NamedShop.version, version(.tag("regular"))].map { version in
            let shop = try NamedShop.make(version)
            let store = try HistoryStore(":memory:", .init(days: 400, bytes: 1 << 30))
            let work = try #require(try StateReconstruction(AllShards(shop.cockpit.shards), store))
            try work.run { _ in }
            return (version: work.version, counts: try store.rungCounts(on: "tier", [yesterday - 25, yesterday]))
        }
        #expect(pasts[0].version == pasts[1].version && pasts[0].counts == pasts[1].counts)
        #expect(pasts[0].counts.count == 2)
    }
}
