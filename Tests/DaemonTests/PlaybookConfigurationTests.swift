// Tests how playbooks are read from the configuration, and the errors and warnings about them. A playbook is a
// configured campaign that reacts to a warning, a segment change or a tag. A playbook's arms are the variants that are
// compared with a holdout group.
import Analysis
import Codec
import Model
import Rules
import Settings
import Testing

@testable import Config

@Suite struct PlaybookConfigurationTests {
    private static let day: Int64 = 86_400_000
    private static let declarations = """
        attributes: { marketing: consent, region: text }
        dimensions: [category]
        tags: [{ name: recent, when: recency < 3 }]

        """
    private static let crm = "kind: klaviyo, key: k"

    private func load(_ text: String) throws(SettingsProblems) -> Configuration {
        try Configuration.load(text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
    }

    private func problems(_ text: String) -> [SettingsProblem] {
        do throws(SettingsProblems) { _ = try load(text) } catch { return error.problems }
        return []
    }

    private func file(_ keys: String, trigger: String = "{ warning: overdue }") -> String {
        Self.declarations + "playbooks:\n  - { name: p, trigger: \(trigger), \(keys) }\n"
    }

    @Test func everyKeyReachesTheVersionTheRoutesOrTheEconomics() throws {
        let configuration = try load(
            Self.declarations + """
                contact: { at_most: { times: 2, in: 7d }, quiet: 21:00-9:30, consent: marketing, requires_consent: yes }
                campaigns: { feedback: true, margin: 0.5, for: 14d }
                destinations: [{ name: crm, \(Self.crm) }, { name: sms, \(Self.crm) }]
                playbooks:
                  - name: win_back
                    trigger: { ladder: tier, from: high_value, to: [ordinary, lost] }
                    wait: 1d
                    when: spend_total >= 200
                    again: 60d
                    expires: 2d
                    holdout: 12.5%
                    salt: spring
                    favourite: category
                    consent: marketing
                    to: crm
                    with: { shop: de, urgent: false }
                    cost: 0.07
                    arms:
                      - { name: reminder }
                      - name: coupon
                        weight: 3
                        to: sms
                        with: { text: $10 off, percent: 10, urgent: true }
                        cost: 0.0005
                        cost_per_order: "10"
                    measure: { for: 45d, margin: 40%, limit: 500 }
                  - { name: plain, trigger: { tag: recent } }
                """)
        var expected = PlaybookSource(
            name: "win_back", trigger: .ladder("tier", from: ["high_value"], to: ["ordinary", "lost"]))
        (expected.wait, expected.again) = (Self.day, 60 * Self.day)
        (expected.expires, expected.window) = (2 * Self.day, 45 * Self.day)
        (expected.condition, expected.holdout, expected.salt) = ("spend_total >= 200", 1_250, "spring")
        (expected.favourite, expected.consent) = ("category", "marketing")
        expected.arms = [
            .init(name: "reminder", parameters: ["shop": "de", "urgent": "false"]),
            .init(
                name: "coupon", weight: 3,
                parameters: ["shop": "de", "urgent": "true", "text": "$10 off", "percent": "10"]),
        ]
        #expect(configuration.version.playbooks == [expected, PlaybookSource(name: "plain", trigger: .tag("recent"))])
        var contact = ContactPolicy()
        (contact.cap, contact.quiet) = (.init(times: 2, period: 7 * Self.day), .init(start: 1_260, end: 570))
        (contact.consent, contact.requiresConsent, contact.readsFeedback) = ("marketing", true, true)
        #expect(configuration.version.contact == contact)
        #expect(
            configuration.actionRoutes.map { "\($0.playbook) \($0.arm) \($0.destination)" } == [
                "win_back reminder crm", "win_back coupon sms",
            ])
        let campaigns = configuration.campaigns
        let economics = try #require(campaigns.playbooks["win_back"])
        #expect(campaigns.margin == 0.5 && campaigns.window == 14 * Self.day)
        #expect(campaigns.playbooks["plain"]?.margin == 0.5 && economics.margin == 0.4)
        #expect(economics.spendLimit == 50_000)
        #expect(economics.costs["reminder"] == .init(perCustomer: 7))
        #expect(economics.costs["coupon"] == .init(perCustomer: 0.05, perOrder: 1_000))
    }

    @Test func costsMarginsAndEmptySectionsMakeNoNewRulesVersion() throws {
        let digest = try load(file("holdout: 20%")).version.digest
        #expect(try load(file("holdout: 20%, cost: 1, measure: { margin: 10%, limit: 9 }")).version.digest == digest)
        #expect(try load(file("holdout: 21%")).version.digest != digest)
        #expect(try load("playbooks: []\ncontact: {}\ncampaigns: { margin: 40% }").version == load("").version)
    }

    @Test(arguments: ["20%", "0.2", ".2", "20 %", "\"20.00%\""]) func aShareHasSeveralSpellings(text: String) throws {
        #expect(try load(file("holdout: \(text)")).version.playbooks.first?.holdout == 2_000)
    }

    @Test(arguments: [("21:00 - 09:00", 1_260, 540), ("22-8", 1_320, 480), ("1:00–24:00", 60, 0)])
    func quietHoursHaveSeveralSpellings(text: String, start: Int, end: Int) throws {
        #expect(try load("contact: { quiet: \(text) }").version.contact.quiet == .init(start: start, end: end))
    }

    @Test func theEndsOfEveryRangeCompile() throws {
        _ = try load(file("wait: 0d, again: 0d, expires: 1m, holdout: 0, measure: { for: 1m }"))
        _ = try load(
            file(
                "wait: 400d, again: 400d, expires: 365d, holdout: 99.99%, measure: { for: 365d }, "
                    + "arms: [{ name: a, weight: 10000 }]") + "contact: { at_most: { times: 32, in: 400d } }")
    }

    @Test(arguments: [
        ("holdout: 20", "holdout", "such as 20% or 0.2"), ("holdout: 100%", "holdout", "below 100%"),
        ("holdout: 0.001%", "holdout", "up to two decimal places"), ("wait: 401d", "wait", "must be between"),
        ("expires: 0d", "expires", "must be between"), ("measure: { for: 366d }", "measure.for", "must be between"),
        ("measure: { margin: 0% }", "measure.margin", "above 0"), ("cost: -1", "cost", "expected an amount"),
        ("measure: { limit: 0.001 }", "measure.limit", "at most 2 decimal places"),
        ("when: recncy > 3", "when", "recency"), ("holdot: 20%", "holdot", "did you mean 'holdout'"),
        ("favourite: categroy", "favourite", "did you mean 'category'"),
        ("consent: region", "consent", "no consent 'region'; known: marketing"),
        ("to: crm, arms: [{ name: a }, { name: b }]", "to", "no destination 'crm'"),
        ("arms: [{ name: holdout }]", "arms[0].name", "is reserved"),
        ("arms: [{ name: a }, { name: a }]", "arms[1].name", "already has a variant"),
        ("arms: [{ name: a, weight: 0 }]", "arms[0].weight", "from 1 to 10000"),
        ("with: { a: [b] }", "with.a", "expected a string"),
    ])
    func aMistakeIsReportedOnceAtItsKey(keys: String, key: String, message: String) {
        let found = problems(file(keys))
        #expect(found.map(\.key) == ["playbooks[0].\(key)"] && found.first?.location?.line == 5, "\(found)")
        #expect(found.first?.message.contains(message) == true, "\(found)")
    }

    @Test(arguments: [
        ("overdue", "expected { warning: NAME }"), ("{}", "exactly one"),
        ("{ warning: overdue, tag: recent }", "exactly one"), ("{ warning: overdu }", "did you mean 'overdue'"),
        ("{ tag: recnet }", "did you mean 'recent'"), ("{ ladder: teir, to: lost }", "did you mean 'tier'"),
        ("{ ladder: tier, to: [lost, ordinry] }", "did you mean 'ordinary'"), ("{ ladder: tier }", "specify a rung"),
        ("{ warning: overdue, to: crm }", "at the same level as 'trigger'"),
        ("{ ladder: tier, from: lost, to: [lost, ordinary] }", "can never fire"),
    ])
    func aWrongTriggerIsExplained(trigger: String, message: String) {
        let found = problems(file("wait: 1h", trigger: trigger))
        #expect(found.count == 1 && found.first?.message.contains(message) == true, "\(found)")
    }

    @Test(arguments: [
        ("contact: { quiet: 21:00 }", "contact.quiet"), ("contact: { quiet: 9:00-9:00 }", "contact.quiet"),
        ("contact: { quiet: 9:00-8:01 }", "contact.quiet"), ("contact: { quiet: 21:00-25:00 }", "contact.quiet"),
        ("contact: { at_most: 2 }", "contact.at_most"), ("contact: { at_most: { times: 2 } }", "contact.at_most"),
        ("contact: { at_most: { times: 33, in: 7d } }", "contact.at_most.times"),
        ("contact: { consent: marketing }", "contact.consent"),
        ("contact: { requires_consent: true }", "contact.requires_consent"),
        ("campaigns: { feedback: true }", "campaigns.feedback"),
        ("playbooks: [{ name: p }]", "playbooks[0].trigger"),
        ("playbooks: [{ name: a b, trigger: { warning: overdue } }]", "playbooks[0].name"),
    ])
    func aMistakeOutsideAPlaybooksOptionsIsLocated(text: String, key: String) {
        #expect(problems(text).map(\.key) == [key])
    }

    @Test func namesAreUniqueAndListsAreBounded() {
        func list(_ count: Int, _ item: (Int) -> String) -> String { (0..<count).map(item).joined(separator: ", ") }
        func keys(_ text: String) -> [String] { problems(text).map(\.key) }
        let trigger = "trigger: { warning: overdue }"
        #expect(keys("playbooks: [\(list(2) { _ in "{ name: p, \(trigger) }" })]") == ["playbooks[1].name"])
        for excess in 0...1 {
            let (playbooks, arms) = (Limits.playbooks + excess, Limits.arms + excess)
            let value = String(repeating: "x", count: Limits.armParameterBytes - 1 + excess)
            let found = [
                keys("playbooks: [\(list(playbooks) { "{ name: p\($0), \(trigger) }" })]"),
                keys(file("arms: [\(list(arms) { "{ name: a\($0) }" })]")),
                keys(file("with: { \(list(Limits.armParameters + excess) { "k\($0): v" }) }")),
                keys(file("with: { k: \(value) }")),
            ]
            let expected = ["playbooks", "playbooks[0].arms", "playbooks[0].with", "playbooks[0].with"]
            #expect(found.flatMap(\.self) == (excess == 0 ? [] : expected))
        }
    }

    // MARK: Warnings

    private func warnings(_ text: String) throws -> [String] {
        try load(text).validationWarnings.map(\.key).filter { $0.hasPrefix("playbooks") }
    }

    @Test func validateWarnsOfAWindowUnderADay() throws {
        #expect(try warnings(file("holdout: 20%, measure: { for: 1m }")) == ["playbooks[0].measure.for"])
        #expect(try warnings(file("holdout: 20%, measure: { for: 1d }")) == [])
        #expect(try load("campaigns: { for: 1m }").validationWarnings.map(\.key).contains("campaigns.for"))
    }

    @Test func validateWarnsOfSettingsThatSpoilTheMeasurement() throws {
        #expect(try warnings(file("holdout: 20%")) == [])
        #expect(try warnings(file("wait: 1h")) == ["playbooks[0].holdout"])
        #expect(try warnings(file("holdout: 20%, again: 29d")) == ["playbooks[0].again"])
        #expect(try warnings("playbooks: [{ name: p, trigger: { warning: overdue }, holdout: 20% }]") == ["playbooks"])
    }

    @Test(arguments: [
        ("{ warning: overdue }", "events: warnings", true), ("{ warning: overdue }", "events: tier", false),
        ("{ warning: overdue }", "events: warnings, warnings: slipping", false),
        ("{ warning: overdue }", "events: warnings, types: rfm.churn.warning.resolved.v1", false),
        ("{ tag: recent }", "events: tags", true), ("{ tag: recent }", "events: warnings", false),
        ("{ ladder: tier, from: high_value }", "events: tier, to: lost", true),
        ("{ ladder: tier, from: high_value }", "events: tier, to: high_value", false),
        ("{ ladder: tier, to: high_value }", "events: lifecycle", false),
    ])
    func validateWarnsIfAMarketingSystemGetsTheTrigger(trigger: String, selection: String, warns: Bool) throws {
        let text = file("holdout: 20%", trigger: trigger) + "destinations: [{ name: crm, \(Self.crm), \(selection) }]"
        #expect(try warnings(text) == (warns ? ["playbooks[0].trigger"] : []))
    }
}
