// Tests /v1/edits with the real compiler, a replayed shop and a log of edits in memory.
import Analysis
import Codec
import Foundation
import HTTPServer
import History
import Model
import Offline
import Queries
import Rules
import Settings
import Synchronization
import TestSupport
import Testing
import Worker

@testable import Cockpit
@testable import Config
@testable import Reporting

final class EditedShop: RuleEditor {
    static let text = """
        kafka: { bootstrap: b }
        inputs: [{ topic: t }]
        cockpit: { editing: true }
        ladders: [{ name: tier, rungs: [{ name: top, when: orders_total >= 8 }, { name: rest }] }]
        destinations:
          - { name: crm, kind: slack, url: "http://127.0.0.1:1/", events: [tier] }
          - { name: falls, kind: slack, url: "http://127.0.0.1:1/", events: [tier], to: rest }
        playbooks: [{ name: back, trigger: { ladder: tier, to: top }, to: crm }]

        """
    private static let shard = Result { try replay(text) }

    private let log = Mutex(PublishedState(group: "rfmd"))
    private let loaded: Mutex<LiveConfiguration>
    /// Runs between the check of the next draft and its publication.
    let rival = Mutex<(@Sendable () throws -> Void)?>(nil)
    let logged = Mutex<[String]>([])
    let isKafkaDown = Atomic(false)
    let segments = SegmentStore(":memory:")
    let shards = FollowedShards()
    let recorder = Mutex<CampaignRecorder?>(nil)

    init() throws {
        loaded = Mutex(try Self.load(Self.text))
        shards.start([try Self.shard.get()])
    }

    private static func load(_ text: String) throws -> LiveConfiguration {
        let configuration = try Configuration.load(
            text: Array(text.utf8), file: "f", origin: .operatorFile, usesTopics: false)
        return LiveConfiguration(configuration)
    }

    static func replay(_ text: String) throws -> StaticShard {
        let runs = try BacktestRuns()
        defer { withExtendedLifetime(runs) {} }
        let events = try runs.write(SampleOrder.shop(customers: 300, days: 300).ndjson)
        return try SavedState.read(runs.state(events, runs.write(text)))
    }

    func rewriteFile(_ text: String) throws { try loaded.withLock { $0 = try Self.load(text) } }

    var file: any RuleFile { loaded.withLock { $0 } }
    var published: PublishedState? { log.withLock { $0 } }
    var head: Int { log.withLock { $0.edits.head } }
    var version: Version { file.inForce(log.withLock { $0 }).compiled.version }
    var threshold: String? { version.ladders.first { $0.name == "tier" }?.rungs[0].rule }

    func publish(_ revision: Revision, after fit: FitRecord?) throws(TransportFailure) -> Bool {
        if isKafkaDown.load(ordering: .relaxed) { throw .abort("timed out") }
        #expect(throws: Never.self) { try rival.withLock { $0.take() }?() }
        return log.withLock { log in
            log = EditState(self, log).adding(revision, after: fit)
            return log.edits.revisions.last == revision
        }
    }

    var cockpit: Cockpit {
        var options = Cockpit.Options()
        (options.editor, options.segments) = (self, segments)
        options.onCampaignChange = { user, method, name in
            self.logged.withLock { $0.append("\(user ?? "") \(method) \(name)") }
        }
        return Cockpit(shards, options, campaignRecorder: recorder.withLock { $0 })
    }

    @discardableResult
    func send(_ request: HTTPRequest, as role: Role = .manager, expecting status: UInt32 = 200) throws -> [String: Any]
    {
        let (authenticator, folder) = (Authenticator(hostNames: []), try TemporaryFolder())
        var request = request
        request.headers = ["host": "localhost", "origin": "http://localhost"]
        request.headers["cookie"] = authenticator.startSession(Principal(name: "梅", role: role), request)
        let response = CockpitServer(cockpit, authenticator, try UserStore(folder.url("people").path)).handle(request)
        guard case .whole(let body) = response.body else { throw TextFailure(text: "the response is streamed") }
        #expect(response.status == status, "\(String(decoding: request.body.prefix(200) + body, as: UTF8.self))")
        return try #require(try JSONSerialization.jsonObject(with: Data(body)) as? [String: Any])
    }

    @discardableResult
    func post(
        _ draft: String, to path: String = "", from seen: Int? = nil, as role: Role = .manager,
        expecting status: UInt32 = 200
    ) throws -> [String: Any] {
        let body = Array(#"{"revision":\#(seen ?? head),\#(draft)}"#.utf8)
        return try send(HTTPRequest("/v1/edits" + path, [:], post: body), as: role, expecting: status)
    }

    func list(_ query: [String: String] = [:]) throws -> [String: Any] {
        try send(HTTPRequest("/v1/edits", query), as: .viewer)
    }
    func states() throws -> [String?] {
        try list().rows("history").flatMap { $0.rows("changes") }.map { $0["state"] as? String }
    }
}

extension [String: Any] {
    func rows(_ key: String) -> [[String: Any]] { self[key] as? [[String: Any]] ?? [] }
}

private func lines(of response: HTTPResponse) throws -> [Substring] {
    guard case .parts(let next) = response.body else { throw TextFailure(text: "the status is \(response.status)") }
    var bytes: [UInt8] = []
    while case .bytes(let part) = next() { bytes += part }
    return String(decoding: bytes, as: UTF8.self).trimmingPrefix("\u{FEFF}").split(whereSeparator: \.isNewline)
}

func change(_ kind: String, _ name: String, _ definition: String) -> String {
    #""changes":[{"kind":"\#(kind)","name":"\#(name)","definition":\#(definition)}]"#
}

func tier(_ orders: Int) -> String {
    change("ladder", "tier", #"{"rungs":[{"name":"top","when":"orders_total >= \#(orders)"},{"name":"rest"}]}"#)
}

func tag(_ name: String, _ rule: String = "orders_total > 1") -> String {
    change("tag", name, #"{"when":"\#(rule)"}"#)
}

@Suite struct EditRouteTests {
    private let shop: EditedShop
    private let pause = change("pause", "back", "{}")
    private let resume = change("pause", "back", "null")

    init() throws { shop = try EditedShop() }

    @Test(arguments: [("crm", 20, ["crm"]), ("crm", 0, []), ("falls", 20, [])])
    func aPreviewNamesTheDestinationThatSeesTheHoldout(to: String, holdout: Int, names: [String]) throws {
        let playbook = #"{"trigger":{"ladder":"tier","to":"top"},"to":"\#(to)","holdout":"\#(holdout)%"}"#
        #expect(
            try shop.post(change("playbook", "new", playbook), to: "/preview")["holdout_seen_by"] as? [String] == names)
    }

    @Test func aPreviewCountsTagsThatReadNewWarningsAndTags() throws {
        try shop.post(change("warning", "few", #"{"severity":"low","when":"orders_total < 3"}"#) + #","confirm":true"#)
        try shop.post(tag("first", "warned('few')") + #","confirm":true"#)
        try shop.post(tag("second", "tagged('second')"), expecting: 422)
        let tags = try shop.post(tag("second", "tagged('first')"), to: "/preview").rows("tags")
        #expect(tags.count == 2 && tags[0]["entering"] as? Int == tags[1]["entering"] as? Int)
    }

    @Test func aCampaignIsSentOnceAndRetired() throws {
        let (folder, name) = (try TemporaryFolder(), "双11: ${sale} 🎉")
        defer { withExtendedLifetime(folder) {} }
        try shop.recorder.withLock { $0 = try CampaignRecorder(folder.url("db").path, CampaignSettings()) { _ in } }
        @discardableResult
        func send(_ more: [String: String] = [:], as role: Role = .manager, _ status: UInt32) throws -> String? {
            let usual = ["name": name, "to": "crm", "where": "tier == 'top'", "margin": "0.4", "cost": "0.07"]
            let request = HTTPRequest("/v1/campaigns", usual.merging(more) { $1 }, post: [])
            return try shop.send(request, as: role, expecting: status)["parameter"] as? String
        }
        try send(as: .editor, 403)
        for (key, value) in ["to": "nowhere", "q": "c1", "moved": "30d", "list": "follow-up", "where": "("] {
            #expect(try send([key: value], 422) == key)
        }
        try send(["where": "false"], 422)
        try send([:], 200)
        #expect(try send([:], 409) == "name")
        shop.cockpit.retireFinishedCampaigns()
        let sent = try #require(shop.version.playbooks.last)
        #expect(
            sent.name == "11_sale-\(Digest(of: Array(name.utf8)).short)" && sent.arms[0].parameters == ["label": name])
        #expect(sent.condition == "tier == 'top'" && sent.holdout == 2_000 && sent.onceTime != nil)
        try shop.post(change("pause", sent.name, "{}"), as: .editor)
        try shop.post(change("pause", sent.name, "null"), expecting: 422)
        try shop.post(#""undo":2"#, expecting: 422)
        try send([:], 409)
        let old = EditDraft.Change(
            object: .init(kind: .playbook, name: "old"), definition: #"{"trigger":{"once":"2001-01-01T00:00:00Z"}}"#)
        try shop.cockpit.applyEdits([old], comment: "", by: Principal(name: "梅", role: .manager))
        shop.cockpit.retireFinishedCampaigns()
        #expect(shop.version.playbooks.map(\.name) == ["back"])
    }

    #if SLOW_TESTS
    /// The destination checks `sms` as its own consent, as the usual one, or as one of all. Later it is removed.
    @Test(
        arguments: zip(
            ["spring", "=1+1", "<b>a: b #c/🎉", String(repeating: "长", count: 85)],
            ["consent: mail", "consent: sms", "", "consent: mail"]))
    func aSentCampaignKeepsItsNameAndRecipients(name: String, contact: String) throws {
        let (folder, runs) = (try TemporaryFolder(), try BacktestRuns())
        defer { withExtendedLifetime((folder, runs)) {} }
        let consents = "attributes: { mail: consent, sms: consent }\n"
        let text =
            EditedShop.text.replacing("to: crm", with: contact == "consent: mail" ? "to: crm, consent: sms" : "to: crm")
            + consents + "contact: { \(contact) }\n"
        let later = EditedShop.text.split(separator: "destinations:")[0] + consents + "contact: { consent: mail }\n"
        let people = [
            "sent": "", "held": "", "skipped": "", "withdrawn": "", "erased": "", "no_mail": #""mail":false"#,
            "no_sms": #""sms":false"#,
        ]
        let events = people.map {
            #"{"type":"click","event_id":"\#($0)","customer_id":"\#($0)","attributes":{\#($1)},"#
                + #""occurred_at":"2026-01-01T00:00:00Z"}\#n"#
        }
        func load(_ text: String) throws {
            try shop.rewriteFile(text)
            shop.shards.start([try SavedState.read(runs.state(runs.write(events.joined()), runs.write(text)))])
        }
        try load(text)
        func restart() throws {
            try shop.recorder.withLock { $0 = try CampaignRecorder(folder.url("db").path, CampaignSettings()) { _ in } }
        }
        try restart()
        let query = ["name": name, "to": "crm", "holdout": "0", "where": "!has(customer.mail)"]
        for query in [query.merging(["preview": "1"]) { $1 }, query] {
            #expect(shop.head == 0)
            let counts = try shop.send(HTTPRequest("/v1/campaigns", query, post: []))
            #expect(["recipients", "left_out"].map { counts[$0] as? Int } == [5, 1])
        }
        let playbook = try #require(shop.version.playbooks.last)
        #expect(playbook.name.wholeMatch(of: /[A-Za-z0-9_-]{1,64}/) != nil)
        let record = CampaignRecord(name: playbook.name, kind: .playbook, phase: playbook.phase, window: 1)
        let entries = ["sent", "held", "no_mail", "no_sms", "unknown", "withdrawn", "erased"].map {
            TrialEvent.entered(
                record, .init(customer: Array($0.utf8), arm: $0 == "held" ? "holdout" : "action", enteredAt: 1))
        }
        let withdrawals = ["withdrawn": "removed", "sent": "merged"].compactMap { id, reason in
            let event = """
                {"id":"1","type":"rfm.action.withdrawn.v1","data":{"customer_id":"\(id)","playbook":"\(playbook.name)",
                "reason":"\(reason)","decided_at":"2026-01-01T00:00:00Z"}}
                """
            return Array(event.utf8).withUnsafeBytes {
                TrialEventParser().parse(RawRecord(offset: 0, timestamp: nil, key: nil, value: $0, message: nil)) { [] }
            }
        }
        try shop.recorder.withLock { try $0?.record(withdrawals + entries, offsets: [:], of: "trials") }
        try load(String(later))
        let end = try shop.cockpit.editState().end(ofOneOff: .init(kind: .playbook, name: playbook.name))
        #expect(end != nil, "an unusable campaign is retired too")
        try shop.post(change("pause", playbook.name, "{}"))
        try restart()
        shop.recorder.withLock { $0?.store.exclude { $0 == Array("erased".utf8) ? .init(at: 2, day: 0) : nil } }
        for key in [name, playbook.name] {
            let listed = try #require(shop.send(HTTPRequest("/v1/campaigns", ["name": key])).rows("campaigns").first)
            #expect(listed["name"] as? String == name && listed["playbook"] as? String == playbook.name)
            let filter = ["name": key, "where": "has(customer.mail) || has(customer.sms)"]
            let filtered = try #require(shop.send(HTTPRequest("/v1/campaigns", filter)).rows("campaigns").first)
            #expect(filtered["matching"] as? Int == 2 && filtered["entered"] as? Int == listed["entered"] as? Int)
            let request = HTTPRequest("/v1/campaigns/\(key)/recipients", ["columns": "mail"])
            #expect(
                try lines(of: shop.cockpit.dispatch(request, over: .inProcess)) == ["customer_id,mail,sms", "sent,,"])
            try shop.send(HTTPRequest("/v1/campaigns", ["name": key], post: []), expecting: 409)
        }
        shop.recorder.withLock { $0?.isCatchingUp = true }
        try shop.send(HTTPRequest("/v1/campaigns/\(name)/recipients"), expecting: 503)
        #expect(shop.logged.withLock { $0 } == ["梅 POST \(name)"])
    }
    #endif

    @Test func aRevisionIsSearchedForCampaignsOnlyOnce() {
        var revisions = ["a", "b", "c"].map { name in
            let text = #"{"trigger":{"once":"2026-01-01T00:00:00Z"},"with":{"label":"\#(name)"}}"#
            let edit = Edit(object: .init(kind: .playbook, name: name), change: .set(text))
            return EditLog(group: "rfmd").next([edit], by: "li", at: 1)
        }
        var sent = SentCampaigns()
        sent.update(from: [revisions[0]])
        revisions[0].edits = []
        for _ in 0..<2 { sent.update(from: revisions) }
        #expect(sent.all.map(\.name) == ["a", "b", "c"])
        sent.update(from: [revisions[1]])
        #expect(sent.all.map(\.name) == ["b"], "a replaced log is read again")
    }

    @Test func anEditorCanOnlyPauseAndNeedsNoShardForThat() throws {
        shop.shards.start([])
        try shop.post(pause, as: .viewer, expecting: 403)
        try shop.post(pause, as: .editor)
        let mixed = pause.dropLast() + #",{"kind":"playbook","name":"back","definition":null}]"#
        for draft in [resume, tier(7), #""undo":1"#, #""preset":"metal""#, String(mixed)] {
            try shop.post(draft, as: .editor, expecting: 403)
        }
        try shop.post(tier(7), expecting: 503)
        #expect(shop.head == 1 && shop.version.playbooks.isEmpty)
        #expect(try shop.list().rows("objects").last?["paused"] as? Bool == true)
        try shop.post(resume)
        #expect(shop.version.playbooks.count == 1)
        for status: UInt32 in [200, 422] { try shop.post(pause, from: 0, as: .editor, expecting: status) }
    }

    @Test func aNewPlaybookDoesNotInheritAPause() throws {
        let start = change("playbook", "p", #"{"trigger":{"ladder":"tier","to":"rest"}}"#)
        for draft in [start, change("pause", "p", "{}"), #""undo":1"#, start] { try shop.post(draft) }
        #expect(shop.version.playbooks.map(\.name) == ["back", "p"])
    }

    @Test func aPreviewCountsEachDestinationsEventsAndALargeMoveNeedsConfirmation() throws {
        let preview = try shop.post(tier(2), to: "/preview", as: .viewer)
        let count = try shop.send(HTTPRequest("/v1/count", ["where": "orders_total >= 2 && orders_total < 8"]))
        let moved = try #require(count["total"] as? Int)
        #expect(preview.rows("events").map { $0["count"] as? Int } == [moved, 0])
        #expect(preview["needs_confirmation"] as? Bool == true)
        try shop.post(tier(2), expecting: 428)
        #expect(shop.head == 0)
        try shop.post(tier(2) + #","confirm":true"#)
        let playbook = change("playbook", "hello", #"{"trigger":{"ladder":"tier","to":"rest"},"to":"crm"}"#)
        #expect(try shop.post(playbook, to: "/preview").rows("reach").map { $0["name"] as? String } == ["hello"])
    }

    @Test func undoReturnsToTheEarlierEditAndThenToTheFile() throws {
        let original = shop.version
        for draft in [tier(7), tier(9), #""undo":2"#] { try shop.post(draft) }
        #expect(try shop.threshold == "orders_total >= 7" && shop.list()["settled"] as? Bool == false)
        let second = try #require(shop.list(["before": "3"]).rows("history").first?.rows("changes").first)
        let rules = ["before", "after"].map { (second[$0] as? [String: Any])?.rows("rungs")[0]["when"] as? String }
        #expect(rules == ["orders_total >= 7", "orders_total >= 9"])
        try shop.post(#""undo":1"#)
        #expect(try shop.version == original && shop.list()["settled"] as? Bool == true)
        #expect(try shop.states() == ["in_force", "replaced", "replaced", "replaced"])
    }

    @Test func neitherAnUndoNorAnOldFormDiscardsALaterChange() throws {
        for draft in [tier(7), tier(9), pause, resume, pause] { try shop.post(draft) }
        for number in [1, 3] { try shop.post(#""undo":\#(number)"#, expecting: 422) }
        let draft = tier(10) + #","file":"\#(try #require(shop.list()["file"] as? String))""#
        try shop.post(draft, to: "/preview")
        try shop.rewriteFile(EditedShop.text.replacing(">= 8", with: ">= 6"))
        try shop.post(draft, expecting: 409)
    }

    @Test func theLoserOfARaceIsCheckedAgain() throws {
        func race(_ winner: String, _ loser: String, _ status: UInt32) throws -> [String: Any] {
            shop.rival.withLock { $0 = { [shop] in _ = try shop.post(winner) } }
            return try shop.post(loser, expecting: status)
        }
        #expect(try race(tier(7), tier(9), 409)["author"] as? String == "梅")
        #expect(try race(tag("a"), tag("b"), 200)["revision"] as? Int == 3)
        _ = try race(change("tag", "a", "null"), change("playbook", "p", #"{"trigger":{"tag":"a"}}"#), 422)
        #expect(shop.threshold == "orders_total >= 7" && shop.version.tags.map(\.name) == ["b"])
    }

    @Test func aBadDraftNamesItsFieldAndPublishesNothing() throws {
        let deep = String(repeating: "[", count: 40) + String(repeating: "]", count: 40)
        let drafts = [
            (tag("a", "recncy > 1"), "tags.a.when"), (tag("a", "orders(700d) > 1"), "changes"),
            (change("tag", "a", #"{"when":\#(deep)}"#), "tags.a"), (change("tag", "a", "null"), "changes"),
            (change("destination", "crm", "{}"), "changes[0]"), (change("tag", "a", "7"), "changes[0]"),
            (change("pause", "none", "{}"), "playbooks.none"), (#""changes":[]"#, "changes"),
            (change("playbook", "p", #"{"trigger":{"ladder":"tier","to":"top"},"to":"x"}"#), "playbooks.p.to"),
            (change("playbook", "p", #"{"trigger":{"once":"2024-01-01T00:00:00Z"}}"#), "changes[0]"),
            (#""undo":1"#, "undo"), (#""preset":"x""#, "preset"), (tier(7) + #","confrim":true"#, "confrim"),
        ]
        for (draft, field) in drafts {
            let problem = try shop.post(draft, expecting: 422)
            #expect((problem["field"] as? String)?.hasPrefix(field) == true, "\(problem)")
        }
        try shop.post(tag("a", String(repeating: "1", count: Revision.maxBytes)), expecting: 413)
        try shop.post(tier(7), from: 5, expecting: 409)
        try shop.post("", expecting: 400)
        #expect(shop.head == 0)
    }

    @Test func labelsStayText() throws {
        try shop.post(tier(8).replacing(#""rest""#, with: #""rest","label":{"en":"\ud83d\ude00 ${HOME} \"<b>\/"}"#))
        #expect(shop.version.ladders[0].rungs[1].labels["en"] == "😀 ${HOME} \"<b>/")
    }

    @Test func aNewStatisticIsAddedToTheFitInForce() throws {
        try shop.post(tag("a", "spend_total > percentile(spend_total, 71)"))
        var fit = try #require(shop.published?.fits.records.first?.fit)
        fit.statistics["percentile(spend_total, 71)"] = .init(coefficient: 1, scale: 0)
        #expect(
            try shop.publish(
                shop.cockpit.editState().published.edits.next([], by: "fit", at: fit.asOf),
                after: FitRecord(fit, publishedAt: fit.asOf)))
        try shop.post(tag("b", "spend_total > percentile(spend_total, 72)"))
        let record = try #require(shop.published?.fits.records.first)
        #expect(record.fit.statistics.filter { $0.key != "percentile(spend_total, 72)" } == fit.statistics)
        #expect(record.publishedAt == fit.asOf && shop.version.tags.count == 2)
    }

    @Test func aPresetIsOneRevision() throws {
        try shop.rewriteFile(String(EditedShop.text.split(separator: "destinations:")[0]))
        let original = shop.version
        try shop.post(#""preset":"adaptive","confirm":true"#)
        #expect(shop.version.ladders != original.ladders && shop.published?.fits.records.count == 1)
        try shop.post(#""undo":1"#)
        #expect(shop.version == original)
    }

    @Test func aFinishedOneOffIsRetiredWithItsPauseAndCannotReturn() throws {
        func send(_ name: String, year: Int) throws {
            let json = #"{"trigger":{"once":"\#(year)-01-01T00:00:00Z"},"when":"orders_total > 1","to":"crm"}"#
            let change = EditDraft.Change(object: .init(kind: .playbook, name: name), definition: json)
            try shop.cockpit.applyEdits([change], comment: "", by: .localProcess)
        }
        for (name, year) in [("old", 2020), ("new", 2030)] { try send(name, year: year) }
        try shop.post(change("pause", "old", "{}"))
        shop.cockpit.retireFinishedCampaigns()
        #expect(shop.published?.edits.revisions.latestEdits.map(\.object.name) == ["new"])
        try shop.post(#""undo":4"#, expecting: 422)
        let problem = #expect(throws: Problem.self) { try send("old", year: 2020) }
        #expect(problem?.status == 409)
    }

    @Test func anUnchangedValueKeepsItsVariable() throws {
        let text = EditedShop.text.replacing("orders_total >= 8", with: "'orders_total >= ${RFMD_TEST_TOP:-8}'")
        try shop.rewriteFile(text)
        try shop.post(tier(8).replacing(#""rest""#, with: #""rest","label":{"en":"Others"}"#))
        let shown = try #require(shop.list().rows("history").first).rows("changes")[0]["after"] as? [String: Any]
        #expect(shown?.rows("rungs")[0]["when"] as? String == "orders_total >= 8")
        let stored = String(decoding: try #require(shop.published).edits.revisions[0].encoded, as: UTF8.self)
        #expect(stored.contains("${RFMD_TEST_TOP:-8}") && !stored.contains(">= 8"))
        #expect(shop.threshold == "orders_total >= 8" && shop.version.ladders[0].rungs[1].labels == ["en": "Others"])
    }
}
