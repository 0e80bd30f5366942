// Provokes each refusal that the page translates, and checks the cause by which the page recognises it.
import Analysis
import Codec
import Foundation
import HTTPServer
import History
import Model
import Synchronization
import TestSupport
import Testing

@testable import Cockpit
@testable import Config
@testable import Reporting

#if SLOW_TESTS
@Suite final class RefusalTests {
    private let shop: EditedShop
    private var provoked: Set<String> = []

    init() throws { shop = try EditedShop() }

    /// `value` is what the page puts into its own text.
    private func expect(_ kind: String, _ value: String? = nil, in problem: [String: Any]) {
        let cause = problem["cause"] as? [String: Any] ?? [:]
        let foundValue = (cause["name"] ?? cause["max_days"]).map { "\($0)" }
        #expect(cause["kind"] as? String == kind && foundValue == value, "\(problem)")
        provoked.insert(kind)
    }

    /// Returns the value at this path in one of the repository's JSON files.
    private func json(_ file: String, at path: String...) throws -> Any? {
        let root = try JSONSerialization.jsonObject(with: Data(try Repository.text(file).utf8))
        return path.reduce(Optional(root)) { ($0 as? [String: Any])?[$1] }
    }

    @discardableResult
    private func set(_ kind: String, _ names: [String], _ definition: String, _ status: UInt32 = 422) throws
        -> [String: Any]
    {
        let changes = names.map { #"{"kind":"\#(kind)","name":"\#($0)","definition":\#(definition)}"# }
        return try shop.post(#""confirm":true,"changes":[\#(changes.joined(separator: ","))]"#, expecting: status)
    }

    @discardableResult
    private func tag(_ rule: String, _ status: UInt32 = 422) throws -> [String: Any] {
        try set("tag", ["a"], #"{"when":"\#(rule)"}"#, status)
    }

    private func create(_ collection: String, _ parameters: [String: String]) throws -> [String: Any] {
        let query = parameters.merging(["name": "sale"]) { $1 }
        return try shop.send(HTTPRequest("/v1/\(collection)", query, post: []), expecting: 422)
    }

    @Test func thePageRecognisesEachRefusalThatItTranslates() throws {
        try refuseRules()
        try refuseHistory()
        try refuseSegments()
        try refuseSending()
        try refuseUnloadedFile()
        let documented = try json(
            "Sources/Insight/Cockpit/openapi.json",
            at: "components", "schemas", "RefusalCause", "properties", "kind", "enum")
        #expect(provoked == Set(documented as? [String] ?? []))
        let catalogue = try json("Sources/Page/en.json") as? [String: Any] ?? [:]
        #expect(provoked.filter { catalogue["refusal.\($0)"] == nil } == [])
    }

    private func refuseRules() throws {
        for digit in ["0", "1"] {
            expect("number", in: try tag("spend_total > 1" + String(repeating: digit, count: 60)))
        }
        expect("whole", in: try tag("idle > 1.5d"))
        expect("window", "\(Limits.windowDays)", in: try tag("orders(0d) > 1"))
        expect("window", "400", in: try tag("orders(700d) > 1"))
        expect("size", in: try tag(String(repeating: "1", count: Revision.maxBytes), 413))
        expect("count", in: try set("warning", (0...Limits.warnings).map { "w\($0)" }, #"{"when":"recency > 1"}"#))
        let rules = [
            "x > 1", "tier == 'x'", "warned('x')", "tagged('x')", "customer.x", "since('x') > 1d", "top(x, 9d) == 'a'",
        ]
        for rule in rules { expect("missing", "x", in: try tag(rule)) }
        expect("missing", "x", in: try set("playbook", ["p"], #"{"trigger":{"ladder":"x","to":"top"}}"#))
    }

    private func refuseHistory() throws {
        expect("stale", in: try shop.post(#""undo":1"#, from: 9, expecting: 409))
        expect("stale", in: try shop.post(#""undo":1,"file":"old""#, expecting: 409))
        for rule in ["recency > 1", "recency > 2"] { try tag(rule, 200) }
        expect("later", in: try shop.post(#""undo":1"#, expecting: 422))
        expect("unchanged", in: try tag("recency > 2"))
        try set("tag", ["a"], "null", 200)
        try shop.rewriteFile(EditedShop.text + "tags: [{ name: a, when: recency > 3 }]")
        expect("file", in: try shop.post(#""undo":3"#, expecting: 422))
        try set("pause", ["back"], "{}", 200)
        expect("unchanged", in: try set("pause", ["back"], "{}"))
        shop.isKafkaDown.store(true, ordering: .relaxed)
        expect("unconfirmed", in: try tag("recency > 4", 503))
    }

    private func refuseUnloadedFile() throws {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let text = EditedShop.text + "snapshots: { folder: \(folder.url.path) }\n"
        try shop.rewriteFile(text)
        let loaded = try #require(shop.file as? LiveConfiguration).file
        try LoadedFile.save(loaded)
        try shop.rewriteFile(text + "tags: [{ name: a, when: recency > 3 }]")
        expect("unloaded", "a", in: try tag("recency > 4", 409))
    }

    private func refuseSegments() throws {
        expect("size", in: try create("segments", [:]))
        expect("window", "400", in: try create("segments", ["where": "orders(700d) > 1"]))
        for number in 0..<SegmentStore.capacity {
            _ = try shop.segments.replace(nil, with: .init(name: "\(number)", rule: "true", author: nil, time: 1))
        }
        expect("count", in: try create("segments", ["where": "true"]))
    }

    private func refuseSending() throws {
        func playbook(to name: String) -> String { #"{"trigger":{"ladder":"tier","to":"top"},"to":"\#(name)"}"# }
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        try shop.recorder.withLock { $0 = try CampaignRecorder(folder.url("db").path, CampaignSettings()) { _ in } }
        expect("count", in: try set("playbook", (0..<Limits.playbooks).map { "p\($0)" }, playbook(to: "crm")))
        expect("destination", "x", in: try set("playbook", ["p"], playbook(to: "x")))
        expect("destination", "x", in: try create("campaigns", ["to": "x"]))
        expect("nobody", in: try create("campaigns", ["to": "crm", "where": "false"]))
        try shop.rewriteFile(EditedShop.text + "tags: [{ name: a, when: churn_risk > 0.5 }]")
        expect("model", in: try create("campaigns", ["to": "crm", "where": "churn_risk > 0.5"]))
        try shop.rewriteFile(EditedShop.text + "attributes: { mail: consent, sms: consent }\ncontact: { consent: sms }")
        expect("consent", "falls", in: try set("playbook", ["p"], playbook(to: "falls")))
        let gateway = "  - { name: sms, kind: webhook, url: 'http://127.0.0.1:1/', body: ['{{ with.code }}'] }\n"
        try shop.rewriteFile(EditedShop.text.replacing("playbooks:", with: gateway + "playbooks:"))
        expect("code", "sms", in: try set("playbook", ["p"], playbook(to: "sms")))
    }
}
#endif
