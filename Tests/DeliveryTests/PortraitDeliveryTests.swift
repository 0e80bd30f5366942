// Tests how portrait data, such as a customer's tags and consents, is delivered to chats and marketing systems, and how
// that delivery is configured. Also tests the wording of the alerts about clicks and regions. A sync sends every
// customer's current profile to a destination.
import Foundation
import HTTPClient
import History
import Intake
import Rules
import TestSupport
import Testing

@testable import Config
@testable import Delivery
@testable import SenderService
@testable import Settings

@Suite struct PortraitDeliveryTests {
    private static let declarations = """
        attributes: { region: text, email: contact, mobile: contact, marketing: consent }
        tags: [{ name: owl, when: "orders(90d) >= 2" }, { name: vip, when: "orders(90d) >= 9" }]

        """

    private func load(_ text: String) throws(SettingsProblems) -> Configuration {
        let base = "kafka: { bootstrap: b }\ninputs: [{ topic: t }]\npreset: four-tier\n"
        return try Configuration.load(
            text: Array((base + text).utf8), file: "f", origin: .operatorFile, usesTopics: false)
    }

    private func problems(_ text: String) -> [String] {
        do throws(SettingsProblems) { _ = try load(text) } catch { return error.problems.map(\.message) }
        return []
    }

    private func tag(_ name: String, _ verb: String = "entered", of id: String = "c1", consents: String = "") -> String
    {
        ChatSamples.event(
            "tag.\(verb)", ChatSamples.common(id, "10.00", "event") + #","tag":"\#(name)","consents":{\#(consents)}"#)
    }

    private func message(_ json: String) -> Message { Message(number: 1, id: "e1", body: Array(json.utf8)) }
    private func event(_ json: String) throws -> OutputEvent { try #require(message(json).event(Document())) }

    private func brazeBody(_ message: Message) -> String {
        var destination = Destination(name: "crm", kind: .braze)
        destination.tags = ["owl", "vip"]
        return String(decoding: Braze.request(for: [message], to: destination, now: 0).request.body, as: UTF8.self)
    }

    @Test func aDestinationGetsItsTagsAndContact() throws {
        let configuration = try load(
            Self.declarations + """
                destinations:
                  - { name: a, kind: klaviyo, key: k, events: tags, tags: owl, contact: email }
                  - { name: b, kind: klaviyo, key: k }
                """)
        let all = try configuration.destinations()
        let (first, second) = (all[0].destination, all[1].destination)
        #expect(all[0].topics.events == ["rfm.tags"] && first.filter.tags == ["owl"] && first.tags == ["owl", "vip"])
        #expect(first.contact == .init("email", socket: "/run/rfmd-cockpit/socket") && first.identifier == "email")
        #expect(!all[1].topics.events.contains("rfm.tags") && all[1].topics.ladders.last == "rfm.tags")
        #expect(second.identifier == nil && ContactLookup(for: second) == nil)
    }

    @Test func aLadderMayStillBeNamedTags() throws {
        let configuration = try load(
            """
            ladders: [{ name: tags, rungs: [{ name: all }] }]
            destinations: [{ name: a, kind: klaviyo, key: k, events: tags }]
            """)
        #expect(configuration.topics(ofDestination: "a")?.events == ["rfm.tags-changes"])
    }

    @Test(arguments: [
        ("events: tags, tags: owll", "did you mean 'owl'?"), ("tags: owl", "'events' selects no tags"),
        ("types: rfm.tag.left.v1", "can never match"), ("contact: region, id_is: email", "unknown contact 'region'"),
        ("contact: mobile", "set id_is"),
    ])
    func eachMistakeHasOneMessage(keys: String, expected: String) {
        let found = problems(Self.declarations + "destinations: [{ name: a, kind: klaviyo, key: k, \(keys) }]")
        #expect(found.count == 1 && found[0].contains(expected), "\(found)")
    }

    @Test func tagEventsNeedTagsAndNoLadderMayTakeATagsPropertyName() {
        let destination = "destinations: [{ name: a, kind: klaviyo, key: k, events: tags }]\n"
        #expect(problems(destination) == ["there are no tag events, because the configuration has no tags"])
        let ladder = "ladders: [{ name: tag_owl, rungs: [{ name: all }] }]\n"
        #expect(problems(Self.declarations + destination + ladder).first?.contains("rename the ladder") == true)
    }

    @Test func theTagFilterDropsOnlyTheEventsOfOtherTags() throws {
        var filter = EventFilter()
        filter.tags = ["owl"]
        let events = try [tag("owl"), tag("owl", "left"), tag("vip"), ChatSamples.warning("c1")].map(event)
        #expect(events.map(filter.accepts) == [true, true, false, true])
    }

    @Test(arguments: ["entered", "left"])
    func aTagEventSetsOnlyItsOwnProperty(verb: String) {
        var message = message(tag("owl", verb, consents: #""mail":true,"sms":false,"post":null"#))
        message.updatesProfile = true
        let body = brazeBody(message)
        #expect(body.contains(#""rfm_tag_owl":\#(verb == "entered")"#) && !body.contains("rfm_tag_vip"))
        #expect(body.contains(#""name":"rfm_tag_\#(verb)""#))
        #expect(body.contains(#""tag":"owl","consent_mail":true,"consent_sms":false,"spend_30d""#))
    }

    @Test(arguments: [
        ("", [false, false, false, true, true, true]), ("consent: a", [false, false, false, true, true, false]),
        ("consent: a, requires_consent: true", [true, true, false, true, true, false]),
    ])
    func aMarketingSystemFollowsTheContactPolicy(policy: String, withheld: [Bool]) throws {
        let configuration = try load(
            """
            attributes: { a: consent, b: consent }
            contact: { \(policy) }
            playbooks: [{ name: p, trigger: { warning: overdue }, consent: b, to: k }]
            destinations: [{ name: k, kind: klaviyo, key: k }]
            """)
        var destination = try configuration.destinations()[0].destination
        let consents = ["", #""a":null"#, #""a":true"#, #""a":false"#, #""a":false,"b":true"#, #""a":true,"b":false"#]
        let events = try consents.map { try event(tag("owl", consents: $0)) }
        #expect(events.map(destination.withholds) == withheld)
        #expect(destination.actions.consents == ["p": "b"] && destination.watchedConsents == ["a", "b"])
        destination.kind = .webhook
        #expect(!events.contains(where: destination.withholds))
    }

    @Test func aSyncSetsEveryTagSkipsOptOutsAndReplacesRefusedProfiles() throws {
        let folder = try TemporaryFolder()
        let queue = try DeliveryQueue(folder.url("crm.db").path)
        let export = """
            {"next_offsets":{}}
            {"customer_id":"c1","consents":{"marketing":null},"tags":["vip"]}
            {"customer_id":"c2","consents":{"marketing":false},"tags":[]}
            {"end":true,"customers":2}
            """
        let spool = ExportFile()
        spool.append(Array((export + "\n").utf8))
        var sync = ProfileSync(ladders: [], topics: [], now: 1_767_268_800_000)
        (sync.policy, sync.looksUpContact) = (ContactPolicy(), true)
        #expect(try sync.add(spool, to: queue) == (1, 1))
        let first = try #require(try queue.ready(now: 1, limit: 9, except: [:]).first)
        #expect(brazeBody(first.message).contains(#""external_id":"c1","rfm_tag_owl":false,"rfm_tag_vip":true"#))

        try queue.settle([(first.claim, .refused("no contact"))])
        _ = try sync.add(spool, to: queue)
        let counts = try queue.counts()
        #expect([counts.read, counts.skipped, counts.discarded, counts.waiting, counts.refused] == [4, 2, 1, 1, 0])
        withExtendedLifetime(folder) {}
    }

    @Test func aDigestCountsTagsAndListsNobodyWhoRefused() throws {
        let refusal = ChatSamples.warning("c9").replacing(#""episode""#, with: #""consents":{"a":false},"episode""#)
        let events = [tag("owl"), tag("owl", of: "c2"), tag("vip", "left"), refusal]
        let (english, chinese) = (try ChatSamples.text(events), try ChatSamples.text(events, .zh))
        #expect(english.contains("raised: 1\n• Tag “owl” added: 2\n• Tag “vip” removed: 1") && !english.contains("c9"))
        #expect(chinese.contains("• 获得标签“owl”：2\n• 失去标签“vip”：1"))
    }

    @Test func alertsAboutClicksAndRegionsAreWordedInBothLanguages() throws {
        func text(_ verb: String, _ language: Destination.Language) throws -> String {
            let measurements = #""value":31,"usual":80,"unit":"count","region":"@华东""#
            let alerts = ["clicks_without_orders", "region_orders_fell"].map {
                ChatSamples.alert($0, verb, measurements)
            }
            return try ChatSamples.text(alerts, language).split(separator: "\n").filter { $0.hasPrefix("•") }.joined()
        }
        #expect(
            try text("raised", .en)
                == "• Customers in High value are clicking more but ordering less: 31 orders in 14 days (usually about 80)"
                + "• Orders from ＠华东 fell: 31 orders in 14 days (usually about 80)")
        #expect(
            try text("raised", .zh)
                == "• “高价值”客户点击增多但下单减少：14 天内 31 单（平时约 80）• “＠华东”的订单下降：14 天内 31 单（平时约 80）")
        #expect(
            try text("resolved", .en)
                == "• Resolved: more clicks but fewer orders in High value• Resolved: unusually few orders from ＠华东")
        #expect(try text("resolved", .zh) == "• 已解除：“高价值”客户点击增多但下单减少• 已解除：“＠华东”的订单偏少")
    }
}
