// Tests how the destinations of `rfmd deliver` (webhooks, chats and marketing systems) are configured, which errors are
// reported, and that error messages never reveal a secret.
import Delivery
import Foundation
import Rules
import Testing
import Webhooks
import Worker

@testable import Config
@testable import Settings
@testable import Setup

@Suite struct DestinationConfigurationTests {
    private static let signing = "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
    private let chat = "name: a, kind: slack, url: 'https://chat.example/x'"

    private func load(_ text: String) throws(SettingsProblems) -> Configuration {
        let base = "kafka: { bootstrap: b }\ninputs: [{ topic: t }]\npreset: four-tier\n"
        return try Configuration.load(
            text: Array((base + text).utf8), file: "f", origin: .operatorFile, usesTopics: false)
    }

    /// Returns the errors from loading the configuration or, if it loads, from reading its secrets.
    private func problems(_ text: String) -> [String] {
        do throws(SettingsProblems) { _ = try load(text).destinations() } catch {
            return error.problems.map(\.description)
        }
        return []
    }

    @Test(arguments: [
        ("url: 'postgresql://u:hush%zz@db/shop'", "percent-encoded"),
        ("url: 'postgresql://u:hush@1@db/shop'", "percent-encoded"),
        ("url: 'https://hush.example'", "expected a URL"), ("url: u, table: a.b.c", "SCHEMA.TABLE"),
        ("url: u, events: tier", "takes only"),
    ])
    func mistakesInATableAreReported(keys: String, message: String) {
        let found = problems("outputs: { profiles: true }\ndestinations: [{ name: a, kind: postgres, \(keys) }]")
        #expect(found.count == 1 && found[0].contains(message) && !found[0].contains("hush"), "\(found)")
    }

    @Test func loadingNeedsNoSecretsAndChangesNothingForTheDaemon() throws {
        let configuration = try load(
            """
            destinations:
              - { name: erp, kind: webhook, url: { credential: erp-url }, secrets: [{ credential: erp }], events: [tier, warnings] }
              - { name: sales, kind: feishu, url: { file: /nonexistent/sales-url }, events: [warnings, alerts], digest: 15m }
              - { name: team, kind: slack, url: $RFMD_UNSET_URL }
            deliver: { folder: /var/lib/rfmd-deliver }
            outputs: { topics: { alerts: shop.alerts } }
            """)
        #expect(configuration.topics(ofDestination: "sales")?.events == ["rfm.churn-warnings", "shop.alerts"])
        #expect(configuration.topics(ofDestination: "team")?.events == ["rfm.tier-changes", "rfm.churn-warnings"])
        #expect(configuration.topics(ofDestination: "erp")?.ladders == ["rfm.tier-changes", "rfm.lifecycle-changes"])
        #expect(configuration.topics(ofDestination: "other") == nil)
        #expect(configuration.destinationProblems().map(\.isUnavailable) == [true, true, true, true])
        #expect(configuration.unpublishedAlertWarnings.map(\.key) == ["destinations[1].events"])
        let without = try load("")
        #expect(configuration.keysRequiringRestart(after: without) == [])
        #expect(configuration.version == without.version)
    }

    @Test func onlyAWebhookCanAskForIdentityEvents() throws {
        let hook = "name: a, kind: webhook, url: 'https://a.example/x', secrets: \(Self.signing), events: [identity]"
        let configuration = try load("erasure: { within: 30d }\ndestinations: [{ \(hook) }]")
        #expect(configuration.topics(ofDestination: "a")?.events == ["rfm.identity"])
        #expect(problems("destinations: [{ \(hook) }]").joined().contains("neither 'identity' nor 'erasure'"))
        #expect(problems("destinations: [{ \(chat), events: [identity] }]").joined().contains("to a webhook"))
    }

    @Test func anActionDestinationGetsOtherEventsOnlyOnRequest() throws {
        let configuration = try load(
            """
            contact: { quiet: "21:00-09:00" }
            playbooks:
              - name: call
                trigger: { ladder: tier, from: high_value }
                arms: [{ name: x, to: a }, { name: y, to: b }, { name: z }]
            destinations:
              - { \(chat) }
              - { name: b, kind: slack, url: 'https://chat.example/x', events: [warnings] }
              - { name: c, kind: slack, url: 'https://chat.example/x' }
            """)
        let all = try configuration.destinations()
        #expect(all.map(\.topics.actions) == ["rfm.actions", "rfm.actions", nil])
        #expect(all.map(\.topics.events.count) == [0, 1, 2])
        #expect(all.map { $0.destination.actions.routes.map(\.arm) } == [["x"], ["y"], []])
        #expect(all[0].destination.actions.quiet == .init(start: 21 * 60, end: 9 * 60))
    }

    @Test func aFilterOnADestinationWithOnlyActionsIsAnError() {
        let found = problems(
            """
            playbooks: [{ name: call, trigger: { ladder: tier, from: high_value }, to: a }]
            destinations: [{ \(chat), causes: [event] }]
            """)
        #expect(found.count == 1 && found[0].contains("filters do not apply to actions"), "\(found)")
    }

    @Test func aDestinationGetsItsValuesAndTrimmedSecrets() throws {
        let path = NSTemporaryDirectory() + "/rfmd-secret-\(UUID())"
        try Data("\u{FEFF} https://chat.example/x \r\n\r\n".utf8).write(to: URL(fileURLWithPath: path))
        defer { unlink(path) }
        chmod(path, 0o600)
        let configuration = try load(
            """
            money: { currency: CNY }
            destinations:
              - { name: a, kind: feishu, url: { file: \(path) }, secret: s3, language: zh, to: lost, digest: 15m, rate: 0.1 }
              - { name: b, kind: slack, url: { file: /nonexistent/url } }
            """)
        let destination = try #require(try configuration.destinations(named: "a").first).destination
        #expect(destination.url == Secret("https://chat.example/x") && destination.secrets == [Secret("s3")])
        #expect(destination.filter.to == ["lost"] && destination.digestInterval == 900_000 && destination.rate == 0.1)
        #expect(destination.rungLabels["tier"]?["high_value"] == "高价值" && destination.currency == "CNY")
        #expect(destination.cockpitLink == "http://127.0.0.1:9470")
        #expect(throws: SettingsProblems.self) { try configuration.destinations() }
    }

    @Test func eachMistakeHasOneMessage() {
        let mistakes = [
            ("name: a, kind: slak, url: u", "did you mean 'slack'?"),
            ("name: a, kind: klaviyo, key: /dev/null", "{ file: PATH }"),
            ("name: a, kind: slack", "url: is required"),
            ("name: a, kind: webhook, url: u", "secrets: is required"),
            ("name: a, kind: braze, key: k", "url: is required"),
            ("name: a, kind: postgres, url: u", "set 'outputs.profiles: true'"),
            ("name: a, kind: slack, url: u, table: t", "applies only to postgres"),
            ("name: a, kind: customerio, key: k", "site_id: is required"),
            ("name: a, kind: klaviyo, key: k, id_is: zzz", "is not one of"),
            ("name: a, kind: klaviyo, key: k, events: alerts", "only events about individual customers"),
            ("name: a, kind: klaviyo, key: \"a\\nb\"", "control character"),
            ("name: a, kind: webhook, url: 'https://erp.example', secrets: short", "expected whsec_"),
            ("name: a, kind: slack, url: 'ftp://chat.example'", "destinations[0].url: "),
            ("name: a, kind: feishu, url: u, key: k", "did you mean 'secret'?"),
            ("name: a/b, kind: slack, url: u", "letters, digits"),
            ("\(chat) }, { name: A, kind: slack, url: u", "more than case"),
            ("\(chat), rate: 5", "slack allows at most"),
            ("\(chat), events: []", "empty list"),
            ("\(chat), events: teir", "did you mean 'tier'?"),
            ("\(chat), events: downgrades", "grace period"),
            ("\(chat), ladders: teir", "unknown ladder"),
            ("\(chat), to: lots", "did you mean 'lost'?"),
            ("\(chat), warnings: overdu", "did you mean 'overdue'?"),
            ("\(chat), causes: timer", "unknown cause"),
            ("\(chat), types: raised", "unknown event type"),
            ("\(chat), types: rfm.lifecycle.changed.v1", "can never match"),
            ("\(chat), ladders: lifecycle", "can never match"),
            ("\(chat), to: dormant", "can never match"),
            ("\(chat), from: lost, to: lost", "can never match"),
            ("\(chat), events: tier, warnings: overdue", "can never match"),
            ("\(chat), events: alerts, causes: event", "can never match"),
        ]
        for (entry, expected) in mistakes {
            let found = problems("destinations: [{ \(entry) }]")
            #expect(found.count == 1 && found[0].contains(expected), "\(entry): \(found)")
        }
        #expect(
            problems("destinations: { name: a, kind: webhook, url: 'https://e.example', secrets: \(Self.signing) }")
                == [])
        #expect(problems("webhooks: []").first?.contains("under 'destinations'") == true)
        #expect(problems("alerts: []").first?.contains("cockpit.alerts") == true)
    }

    @Test func noMessageShowsAPlainSecret() {
        let entries = [
            "{ name: a, kind: slak, url: 'https://chat.example/HIDDEN' }", "{ name: a, kind: klaviyo, kye: HIDDEN }",
            "{ name: a, kind: klaviyo, key:HIDDEN }", "{ name: a, kind: klaviyo key HIDDEN }",
            "{ name: a, kind: slack, url: 'https://chat.example/HIDDEN }", "{ name: a, kind: slack, url: HIDDEN }",
            "{ name: a, kind: webhook, url: u, secrets: whsec_HIDDEN1, whsec_HIDDEN2 }",
            "{ name: a, kind: slack, url: { file: 'https://chat.example/HIDDEN' } }",
            "{ name: a, kind: slack, url: { https://chat.example/HIDDEN } }",
            "{ name: a, kind: klaviyo, key: a$HIDDEN }",
            "name: a\n    kind: klaviyo\n    key HIDDEN", "name: a\n    key:\n      - HIDDEN\n    kind: klaviyo",
            "name: a\n    kind: klaviyo\nkey: HIDDEN", "https://chat.example/HIDDEN",
        ]
        for entry in entries {
            let found = problems("destinations:\n  - \(entry)")
            #expect(!found.isEmpty && !found.joined().contains("HIDDEN"), "\(entry): \(found)")
        }
        let shown = problems("destinations:\n  - { kind: slak, name: a, url: abc }").joined()
        #expect(shown.hasSuffix("\n      - { kind: slak, name: a, url: *** }\n                ^"), "\(shown)")
    }

    @Test(arguments: [
        "contact:\n  quiet: 21-99", "contact: { quiet: 21:00 - 99:00, consent: marketing }", "erasure: { within: 3x }",
        "identity: { max_ids: many }", "campaigns: { margin: 400%, for: 30d }",
        "playbooks: [{ name: p, trigger: { warning: overdue }, when: 'clicks(7d, \"cart\") > recncy', wait: 1d }]",
        "playbooks:\n  - name: p\n    trigger: { warning: overdue }\n    when: >\n      recncy > 3",
    ])
    func valuesInTheSectionsAfterTheDestinationsAreShown(section: String) throws {
        let found = problems("destinations: [{ \(chat) }]\n\(section)")
        let lastLine = try #require(section.split(separator: "\n").last)
        #expect(found.joined().contains("\n    \(lastLine)\n"), "\(found)")
    }

    /// Each case is a part of a destination that is misindented, or that was pasted below another section.
    @Test(arguments: [
        "contact: email\n    key: HIDDEN", "contact: email key: HIDDEN", "tags: [vip]\n    key: HIDDEN",
        "warnings: overdue\n    key: HIDDEN", "ladders:\n      - tier\n    key: HIDDEN",
        "erasure:\n  within: 30d\n  - { name: b, kind: klaviyo, key: HIDDEN }",
        "workers: 1\nidentity: {}\ntime:\n  zone: UTC\n  - { name: b, kind: klaviyo, key: HIDDEN }",
        "playbooks:\n  - { name: b, kind: slack, url: 'https://chat.example/HIDDEN' }",
    ])
    func secretsInTheSectionsAfterTheDestinationsAreMasked(section: String) {
        // Only the snippets are checked, because a message may name an unknown key.
        let found = problems("destinations:\n  - name: a\n    kind: klaviyo\n\(section)")
        let snippets = found.flatMap { $0.split(separator: "\n").dropFirst() }.joined()
        #expect(snippets.contains("******") && !snippets.contains("HIDDEN"), "\(found)")
    }

    @Test func theAlertsNameAndTopicAreReservedOnlyIfAlertsAreEnabled() {
        for text in [
            "ladders: [{ name: alerts, rungs: [{ name: all }] }]\n", "outputs: { topics: { warnings: rfm.alerts } }\n",
        ] {
            #expect(problems(text) == [])
            #expect(problems(text + "cockpit: { alerts: true }").count == 1)
        }
    }

    @Test func aclsAreListedOnlyForWhatIsConfigured() throws {
        let without = KafkaRequirements(try load("")).text
        #expect(!without.contains("rfm.alerts") && !without.contains("rfmd deliver"))
        let text = KafkaRequirements(
            try load("cockpit: { alerts: true }\ndestinations: [{ \(chat), events: [warnings, alerts] }]")
        ).text
        #expect(text.contains("acls --operation Read --topic rfm.alerts --topic rfm.churn-warnings\n"))
        #expect(text.contains("--operation Write --operation DescribeConfigs --topic rfm.alerts\n"))
    }
}
