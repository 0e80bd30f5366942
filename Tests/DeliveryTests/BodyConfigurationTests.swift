// Tests how a webhook's own headers, method and body are configured, and which mistakes are reported.
import Rules
import Testing
import Webhooks

@testable import Config
@testable import Delivery
@testable import Settings

@Suite struct BodyConfigurationTests {
    private func load(
        _ keys: String, playbook: String? = nil, kind: String = "webhook", origin: TextOrigin = .operatorFile,
        waits: Bool = false
    )
        throws(SettingsProblems) -> Configuration
    {
        let text = """
            kafka: { bootstrap: b }
            inputs: [{ topic: t\(waits ? ", intake: true" : "") }]
            preset: four-tier
            attributes: { email: contact, name: contact, marketing: consent }
            contact: { quiet: "21:00-09:00", wait_for_orders: \(waits) }
            \(playbook.map { "playbooks: [{ name: back, trigger: { ladder: tier, from: high_value }, \($0) }]" } ?? "")
            destinations: [{ name: api, kind: \(kind), url: 'http://127.0.0.1:1/', \(keys) }]
            """
        return try Configuration.load(text: Array(text.utf8), file: "f", origin: origin, usesTopics: false)
    }

    private func problems(_ keys: String, playbook: String? = nil, kind: String = "webhook") -> String {
        do throws(SettingsProblems) { _ = try load(keys, playbook: playbook, kind: kind).destinations() } catch {
            return error.text
        }
        return ""
    }

    @Test func aBodyNeedsNoSecretAndGetsNoEvents() throws {
        let keys =
            "method: PUT, headers: { Ocp-Apim-Subscription-Key: k }, body: { a: [5, '5', +49, null], b: {}, c: $5 off }"
        let configured = try load(keys).destinations()[0]
        let (destination, json) = (configured.destination, configured.destination.body?.json { _ in nil })
        #expect(json == #"{"a":[5,"5","+49",null],"b":{},"c":"$5 off"}"#)
        #expect(destination.kind == .customWebhook && destination.method == "PUT" && configured.topics.events.isEmpty)
        #expect(destination.headers["Ocp-Apim-Subscription-Key"]?.revealed() == "k")
        #expect(destination.watchedConsents == ["marketing"] && destination.actions.quiet != nil)
        #expect(try load("headers: { X-Key: k }").destinations()[0].destination.kind == .webhook)
    }

    @Test(arguments: [
        ("body: '{}'", "without quotes around it"), ("body: ", "expected a mapping or a list"),
        ("body: { a: {{ arm }} }", "put quotes around a value that starts"), ("body: ['{{ arm']", "expected a field"),
        ("body: ['{{ contact.email }}']", "did you mean 'contacts.email'"),
        ("body: ['${{ with.amount }} off']", "for a literal dollar sign"),
        ("body: ['{{ contacts.phone }}']", "declare it in 'attributes'"),
        ("body: ['{{ contacts.name }} {{ contacts.email }}']", "receives the message: email, name"),
        ("body: [1], events: alerts", "can check consent"), ("body: [1], events: identity", "can check consent"),
        ("body: [1], start: earliest", "would get old messages"),
        ("body: [1], to: lost", "can never match"), ("body: [1], method: GET", "not one of POST, PUT, PATCH"),
        ("headers: { A: b }, test_to: a", "or a webhook with a body"), ("method: PUT", "a signing secret"),
        ("headers: { Authorization Bearer hush }", "'Name: value'"), ("headers: { A: b,hush }", "'Name: value'"),
        ("headers: hush", "'Name: value'"), ("headers: { A: hush, a: hush }", "duplicate header"),
        ("headers: { HOST: hush }", "sets this header itself"), (#"headers: { A: "hush\nb" }"#, "line break"),
    ])
    func aMistakeIsReportedWithoutASecret(keys: String, message: String) {
        let found = problems(keys)
        #expect(found.contains(message) && !found.contains("hush"), "\(found)")
    }

    @Test(arguments: [
        ("body: [1]", "event deadline"), ("body: [1], causes: version", "version"),
        ("headers: { A: b }", "event deadline version merge"),
    ])
    func newRulesAndMergesReachCustomersOnlyOnRequest(keys: String, expected: String) throws {
        let filter = try load("events: tier, \(keys)").destinations()[0].destination.filter
        let causes: [String] = ["event", "deadline", "version", "merge"].filter { filter.accepts("any", cause: $0) }
        #expect(causes.joined(separator: " ") == expected)
    }

    @Test(arguments: [
        ("body: [1], contact: email, events: warnings", true),
        ("body: [1], contact: email, events: tier, causes: deadline", true),
        ("body: [1], contact: email, events: tier, causes: event", false), ("body: [1], contact: email", false),
        ("body: [1], events: warnings", false),
        ("headers: { A: b }, events: warnings, causes: deadline", false),
    ])
    func aShopThatWaitsForOrdersSendsCustomersNoEventOfATimer(keys: String, isRefused: Bool) {
        var found = ""
        do throws(SettingsProblems) { _ = try load(keys, waits: true) } catch { found = error.text }
        #expect(isRefused ? found.contains("use a campaign") : found.isEmpty, "\(found)")
    }

    @Test func onlyTheKindWebhookHasABody() {
        #expect(problems("body: [1]", kind: "slack").contains("does not apply to slack"))
        #expect(problems("body: [1]", kind: "custom_webhook").contains("is not one of"))
    }

    @Test func aMarketingSystemTakesItsTestAddressFromTheCommand() {
        #expect(!problems("key: k, test_to: a", kind: "klaviyo").contains("test_to"))
    }

    @Test func eachArmMustFillTheBody() throws {
        let (body, arms) = ("body: ['{{ with.code }}']", "to: api, arms: [{ name: a, with: { code: A } }, { name: b }]")
        #expect(problems(body, playbook: arms).contains("the body of 'api' needs with.code:"))
        #expect(problems(body, playbook: arms + ", with: { code: B }") == "")
        #expect(problems("body: ['{{ with.code ?? }}']", playbook: arms) == "")
        #expect(problems("body: ['{{ favourite }}']", playbook: arms).contains("needs favourite"))
        // A posted configuration has no `with`.
        let posted = try load(body + ", test_to: $ME", playbook: "to: api, with: { code: A }", origin: .request)
        #expect(posted.settings.destinations[0].kind == .customWebhook)
    }

    @Test func itsEventsReachAHoldout() throws {
        let configuration = try load("body: [1], events: tier", playbook: "holdout: 20%")
        #expect(configuration.destinationsSeeingHoldout(of: "back").map(\.name.value) == ["api"])
    }
}
