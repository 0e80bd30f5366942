// Tests which ids are visitors, what becomes of them, and how a new rules version treats them.
import Codec
import Engine
import Foundation
import Intake
import Model
import Settings
import TestSupport
import Testing
import Worker

@testable import Config

private let (start, day): (Int64, Int64) = (1_735_725_600_000, 86_400_000)

private func event(_ type: String, _ id: String, _ days: Int64, _ more: String = "") -> String {
    #"{"type":"\#(type)","event_id":"\#(id)\#(days)","customer_id":"\#(id)","occurred_at":"\#(CivilTime.text(start + days * day))","amount":"5"\#(more)}"#
}

private func visit(_ id: String, _ days: Int64, _ more: String = "") -> String {
    event("click", id, days, #","anonymous":true,"action":"cart""# + more)
}

private let declarations = """
    actions: [cart]
    tags: [{ name: carted, when: 'clicks(90d, "cart") > 0' }]

    """

@Suite struct VisitorCommandTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func rfmd(_ arguments: [String], _ records: [String], _ yaml: String) throws -> String {
        let file = try folder.write(records.joined(separator: "\n"), to: "events.ndjson")
        let result = try Command.run(
            try Repository.binary(), arguments + [file, "-c", try folder.write(yaml, to: "rfmd.yaml")])
        try #require(result.status == 0, "\(result.errorText)")
        return result.outputText
    }

    /// Returns the ids of the output events that contain `text`.
    private func ids(_ records: [String], _ yaml: String, with text: String = "rfm.") throws -> Set<String> {
        let lines = try rfmd(["replay", "--until", "2025-06-01T00:00:00Z"], records, yaml).split(separator: "\n")
        return Set(
            lines.filter { $0.contains(text) }.compactMap { $0.firstMatch(of: /"customer_id":"([^"]*)"/) }
                .map { String($0.1) })
    }

    private static let segment = (
        #""type":"track","event":"Product Viewed","messageId":"m","timestamp":"2025-01-01T10:00:00Z""#,
        [
            #""anonymousId":"v1""#, #""userId":"","anonymousId":"v2""#, #""userId":"a","anonymousId":"1""#,
            #""userId":"b","anonymousId":"b""#,
        ]
    )
    private static let native = #""type":"click","event_id":"e","occurred_at":"2025-01-01T10:00:00Z""#
    /// For each input, the members that its records share and those of each record. Only a and b are not anonymous.
    private static let inputs: [String: (String, [String])] = [
        "format: segment": segment, "format: rudderstack": segment,
        "format: native": (
            native,
            [#""customer_id":"v1","anonymous":true"#, #""customer_id":"a","anonymous":false"#, #""customer_id":"b""#]
        ),
        "format: cloudevents": (
            native, [#""subject":"v1","data":{"anonymous":true}"#, #""subject":"a","anonymous":[]"#, #""subject":"b""#]
        ),
        "fields: { anonymous: /guest }": (
            native, [#""customer_id":"v1","guest":1"#, #""customer_id":"a","anonymous":true"#, #""customer_id":"b""#]
        ),
        "fields: { customer_id: [/user, /cookie], anonymous: /cookie }": (
            native, [#""cookie":"v1""#, #""user":"a","cookie":"yes""#, #""user":"b""#]
        ),
        "format: sensors": (
            #""type":"track","event":"$pageview","_track_id":1,"time":1735725600000"#,
            [
                #""distinct_id":"v1","anonymous_id":"v1""#, #""distinct_id":"v2","properties":{"$is_login_id":false}"#,
                #""distinct_id":"a","login_id":"a","anonymous_id":"v3""#, #""distinct_id":"b""#,
            ]
        ),
    ]

    #if SLOW_TESTS
    @Test(arguments: inputs.keys.sorted(), ["", "identity: {}"])
    func bothReadersKnowAnonymousIDs(input: String, identity: String) throws {
        let (shared, own) = try #require(Self.inputs[input])
        let (records, yaml) = (own.map { "{\(shared),\($0)}" }, "inputs: [{ topic: t, \(input) }]\n\(identity)\n")
        #expect(try ids(records, yaml + "visitors: {}") == ["a", "b"])
        #expect(try ids(records, yaml).contains("v1"))
    }

    @Test(arguments: ["", "attributes: { joined: date }"]) func aCartJoinsThePersonAndTriggersTheirPlaybook(
        more: String
    ) throws {
        let yaml =
            declarations + "identity: {}\nvisitors: {}\nplaybooks: [{ name: remind, trigger: { tag: carted } }]\n"
            + more
        func login(_ id: String, _ days: Int64) -> String { event("profile", id, days, #","also":["v-\#(id)"]"#) }
        let records = [
            event("purchase", "old", 0), event("purchase", "late", 0), login("first", 0), visit("v-first", 1),
            visit("v-old", 1), visit("v-new", 1), visit("v-late", 1), visit("gus", 1), visit("v-none", 1),
            login("old", 2), event("purchase", "gus", 2), login("new", 30), login("late", 31),
        ]
        #expect(try ids(records, yaml, with: "rfm.action.due") == ["old", "new", "first", "gus"])
        #expect(try ids(records, yaml, with: #""event_id":"""#).isEmpty)
        #expect(try ids(records, yaml, with: "v-none").isEmpty && ids(records, yaml, with: "merged").isEmpty)
    }
    #endif

    @Test(arguments: [1, 40], ["", "limits: { customers_per_shard: 2 }"])
    func aRefusalOutlivesTheVisitorAndTheirLimit(days: Int64, limits: String) throws {
        let refusal = #","attributes":{"marketing":false}"#
        let records = [
            visit("v1", 0), visit("v2", 0), visit("v3", 0, refusal), visit("gus", 0, refusal),
            event("purchase", "ann", days, #","also":["v3"]"#), event("purchase", "gus", days),
        ]
        let yaml = "visitors: {}\nattributes: { marketing: consent }\n\(limits)\n"
        #expect(try ids(records, yaml + "identity: {}", with: #""marketing":false"#) == ["ann", "gus"])
        #expect(try ids(records, yaml, with: #""marketing":false"#) == ["gus"])
    }

    @Test func everyVisitorWhoBuysKeepsTheirTexts() throws {
        let visits = ["a", "b", "c"].map { visit($0, 0, #","attributes":{"region":"r-\#($0)"}"#) }
        let records = visits + ["a", "b", "c"].map { event("purchase", $0, 1) }
        let yaml = "visitors: {}\nattributes: { region: text }\ntags: [{ name: located, when: has(customer.region) }]"
        #expect(try ids(records, yaml, with: "located") == ["a", "b", "c"])
    }

    @Test func cookiesLeaveRoomForAnAddress() throws {
        let records =
            [event("purchase", "a@x.org", 0)]
            + ["v1", "v2", "v3", "a@x.org"].map { event("click", "ann", 1, #","also":["\#($0)"]"#) }
        #expect(try ids(records, "visitors: {}\nidentity: { max_ids: 3 }", with: "merged") == ["a@x.org"])
    }

    @Test func anErasedVisitorsClicksAreGone() throws {
        let records =
            [visit("a", 0), visit("b", 0), event("erase", "a", 1)] + ["a", "b"].map { event("purchase", $0, 2) }
        #expect(try ids(records, declarations + "visitors: {}\nerasure: {}", with: "carted") == ["b"])
    }

    @Test func whatIfPreviewsTheClearOut() throws {
        let new = try folder.write("visitors: { clear: true }", to: "new.yaml")
        let text = try rfmd(
            ["whatif", new, "--state"], [visit("v1", 0), visit("v2", 0), event("purchase", "a", 0)], "{}")
        #expect(text.contains("would remove 2 customers"), "\(text)")
    }
}

@Suite struct VisitorStateTests {
    private final class Shop {
        let engine: Engine
        private var applier: RecordApplier

        init(_ yaml: String) throws {
            let configuration = try Configuration.load(
                text: Array(yaml.utf8), file: "test", origin: .operatorFile, usesTopics: false)
            engine = Engine(rules: configuration.rules, limits: configuration.version.limits, hashKey: 1)
            applier = RecordApplier(engine: engine, version: configuration.version)
        }

        func reload(_ yaml: String) throws {
            let version = try #require(try Shop(yaml).applier.version.encoded.withUnsafeBytes(Version.init(encoded:)))
            engine.install(try version.ruleset(), limits: version.limits)
            applier = RecordApplier(engine: engine, version: version)
            apply([])
        }

        /// Returns the customers whose output events have this name.
        @discardableResult
        func apply(_ records: [String], until days: Int64 = 0, naming name: String = "carted") -> [String] {
            let context = RecordContext(input: 0, key: nil, timestamp: nil, wallTime: start + 400 * day)
            for record in records {
                _ = Array(record.utf8).withUnsafeBytes { applier.applyStandalone($0, context, isKeyed: false) }
            }
            repeat { engine.finishSlice(advancingTo: start + days * day) } while !engine.isSettled
            var ids: [String] = []
            engine.takeEffects {
                if $0.name.elementsEqual(name.utf8) { ids.append(String(decoding: $0.customer, as: UTF8.self)) }
            }
            return ids
        }
    }

    @Test func aStreamOfVisitorsNeitherGrowsNorMovesCustomers() throws {
        let shop = try Shop(declarations + "visitors: { keep: 2d }")
        let sizes = (10..<40).map { (days: Int64) in
            shop.apply((100..<300).map { visit(String(repeating: "v", count: 200) + "\(days)-\($0)", days) })
            return shop.engine.stateBytes
        }
        // Only the index may still gain a few overflow lines.
        #expect(sizes[29] - sizes[10] < 4_096 && shop.engine.visitorCount == 400)
        #expect(shop.engine.removedCustomers == 0 && shop.engine.size == 0)
    }

    /// Otherwise, a state that is made again without these records would have only the refusal.
    @Test func theLedgerLearnsOfAVisitorsGrantThatALateRefusalFollowed() throws {
        let (shop, ledger) = (try Shop("visitors: {}\nattributes: { marketing: consent }"), ContactLedger())
        shop.engine.contactMemory = ledger
        shop.apply([
            event("profile", "ann", 2, #","anonymous":true,"attributes":{"marketing":true}"#),
            event("profile", "ann", 1, #","anonymous":true,"attributes":{"marketing":false}"#),
            event("purchase", "ann", 3),
        ])
        let statements = try #require(ledger[Array("ann".utf8)]).statements
        #expect(shop.engine.customerCount == 1 && shop.engine.countRefusingCustomers() == 0)
        #expect(statements.map(\.isRefusal) == [false])
    }

    @Test func aFloodNeverTakesABuyersRoom() throws {
        let shop = try Shop("visitors: {}\nlimits: { bytes_per_shard: 1MiB }")
        let records = (0..<8_000).map { visit("v\($0)", 0) } + [event("purchase", "ann", 0)]
        #expect(shop.apply(records, naming: "tier") == ["ann"])
        #expect(shop.engine.visitorCount == 1_820 && shop.engine.droppedVisits == 6_180)
    }

    @Test func aReloadChangesKeepAndDeclarationsForPresentVisitors() throws {
        let shop = try Shop(declarations + "visitors: { keep: 10d }")
        shop.apply([visit("a", 0), visit("b", 4), visit("c", 5)])
        try shop.reload(declarations + "visitors: { keep: 5d }")
        #expect(shop.engine.visitorCount == 2)
        try shop.reload(declarations.replacing("[cart]", with: "[browse, cart]") + "visitors: { keep: 20d }")
        #expect(shop.apply([event("purchase", "a", 23), event("purchase", "b", 23)]) == ["b"])
        #expect(shop.engine.visitorCount == 1)
        try shop.reload(declarations)
        #expect(shop.engine.visitorCount == 0)
    }

    @Test func theClearOutTakesOnlyClicksAndHappensOnce() throws {
        let yaml = declarations + "attributes: { marketing: consent, region: text }\n"
        let shop = try Shop(yaml)
        shop.apply([
            event("purchase", "long-ago", -900), visit("long-ago", 0), visit("stale", 0), visit("a@x.org", 0),
            visit("refused", 0, #","attributes":{"marketing":false}"#),
            visit("east", 0, #","attributes":{"region":"e"}"#),
            visit("buyer", 0), event("purchase", "buyer", 1), visit("recent", 40), visit("unpaid", 40),
            event("order", "unpaid", 40, #","order_id":"o","status":"pending""#),
        ])
        try shop.reload(yaml + "visitors: { clear: true }")
        #expect(shop.engine.customerCount == 6 && shop.engine.visitorCount == 1)
        #expect(shop.apply([event("click", "recent", 41)]) == ["recent"])
        try shop.reload(yaml + "visitors: { clear: true, keep: 9d }")
        #expect(shop.engine.customerCount == 7)
    }

    @Test(arguments: ["", "visitors: { keep: 1d }"]) func aSnapshotKeepsTheVisitorsOfItsStart(next: String) throws {
        let yaml = declarations + "visitors: { keep: 5d }"
        let (shop, restored, buffer) = (try Shop(yaml), try Shop(yaml), ByteBuffer())
        shop.apply([event("purchase", "ann", 0)] + (0..<40).map { visit("v\($0)", $0 / 10) })
        let digest = shop.engine.stateDigest()
        shop.engine.beginSnapshot(into: buffer)
        try restored.engine.restoreHeader(buffer.bytes, oldRules: nil)
        buffer.removeAll()
        _ = shop.engine.continueSnapshot(into: buffer, limit: 200)
        shop.apply([visit("v15", 4), event("purchase", "v25", 4), visit("new", 5)])
        try shop.reload(next + "\nactions: [browse]")
        while shop.engine.continueSnapshot(into: buffer, limit: .max) {}
        try restored.engine.restoreCustomers(buffer.bytes)
        try restored.engine.finishRestore()
        #expect(restored.engine.stateDigest() == digest)
        #expect(try SnapshotIDs.count(Array("v25".utf8), in: buffer.bytes) == 1)
        restored.apply([], until: 6)
        #expect(restored.engine.visitorCount == 20)
    }
}
