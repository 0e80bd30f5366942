// Tests what the sender transmits and stores about erased or merged customers. The sender is `rfmd deliver`, which
// forwards events to other systems. `marker` is the erased customer's id, chosen to be easy to search for in files.
import Foundation
import HTTPClient
import HTTPServer
import History
import Model
import TestSupport
import Testing

@testable import Delivery
@testable import Intake
@testable import Webhooks

private let (marker, day): (String, Int64) = ("marker-7f3a", 86_400_000)

private final class ErasureFixture {
    let simulation: SenderSimulation
    var known = KnownErasures(ErasurePolicy(within: 30 * day))
    /// The time at which the sender last read the list of erased ids. A nil value means that the list is always up to
    /// date.
    var listReadAt: Int64?

    init(_ kind: KindName = .webhook) throws {
        simulation = try SenderSimulation(kind: kind)
        simulation.erasures = { [unowned self] in
            known.readAt = listReadAt ?? simulation.now
            return known
        }
        try simulation.restart()
    }

    func add(_ id: Int, _ customer: String, type: String = "rfm.tier.changed.v1", _ rest: String = "") throws {
        let (event, body) = try self.event(id, customer, type: type, rest)
        try simulation.queue.append([DeliveryQueue.Entry(event, body: body)], now: simulation.now)
    }

    func event(_ id: Int, _ customer: String, type: String, _ rest: String) throws -> (OutputEvent, [UInt8]) {
        let json = """
            {"id":"\(id)","type":"\(type)","time":"\(CivilTime.text(simulation.now))",\
            "data":{"customer_id":"\(customer)"\(rest)}}
            """
        let body = Array(json.utf8)
        let parsed = body.withUnsafeBytes { OutputEvent($0, Document()) }
        return (try #require(parsed), body)
    }

    func erase(at time: Int64? = nil, returnedAt: Int64? = nil) {
        let time = time ?? simulation.now
        _ = known.list.set(.init(cutoff: time, erasedAt: time, returnedAt: returnedAt), for: Array(marker.utf8))
        known.revision += 1
    }

    func answer(_ status: @escaping (Int) -> Int) {
        simulation.respond = { (.response(WebPool.Response(status: status($0), body: Array("no \(marker)".utf8))), 10) }
    }

    var sent: [Int] { simulation.requests.map(\.number) }

    var filesHaveMarker: Bool {
        ["", "-wal"].contains {
            FileManager.default.contents(atPath: simulation.queue.path + $0)?.range(of: Data(marker.utf8)) != nil
        }
    }

    /// Returns the non-zero message counts by state, and checks that they add up to the number of messages read.
    func states() throws -> [String: Int64] {
        let counts = try simulation.queue.counts()
        let states = QueueCounts.all.dropFirst().map { ($0.name, counts[keyPath: $0.count]) }.filter { $0.1 != 0 }
        #expect(states.map(\.1).reduce(0, +) == counts.read)
        return Dictionary(uniqueKeysWithValues: states)
    }
}

@Suite struct ErasureDeliveryTests {
    @Test func anErasedCustomerIsRemovedFromTheQueueOfAPausedDestination() throws {
        let fixture = try ErasureFixture()
        fixture.answer { $0 == 1 ? 422 : $0 < 0 ? 200 : 410 }
        for id in 1...3 { try fixture.add(id, marker) }
        try fixture.simulation.run(for: 2_000)
        try fixture.add(4, "other")
        #expect(try fixture.states() == ["refused": 1, "waiting": 3])
        #expect(fixture.filesHaveMarker)
        fixture.erase()
        fixture.simulation.now += day
        try fixture.simulation.run(for: 2_000)
        #expect(try fixture.states() == ["discarded": 3, "waiting": 1])
        #expect(!fixture.filesHaveMarker)
    }

    @Test func onlyTheErasedEventIsSentAfterAnErasure() throws {
        let fixture = try ErasureFixture()
        fixture.erase()
        try fixture.simulation.run(for: 2_000)
        try fixture.add(1, marker)
        try fixture.add(2, marker, type: EventType.erased.rawValue)
        try fixture.add(3, "other")
        try fixture.simulation.run(for: 2_000)
        #expect(fixture.sent == [3, 2])
        #expect(try fixture.states() == ["discarded": 1, "done": 2])
    }

    @Test func anEventWaitsUntilTheErasedListCanShowWhetherTheCustomerReturned() throws {
        let fixture = try ErasureFixture()
        let erasedAt = fixture.simulation.now
        try fixture.add(1, marker)
        fixture.erase()
        fixture.simulation.now += 1_000
        fixture.listReadAt = fixture.simulation.now - 1
        try fixture.add(2, marker)
        try fixture.simulation.run(for: 3_000)
        #expect(fixture.sent.isEmpty)
        fixture.erase(at: erasedAt, returnedAt: erasedAt + 1_000)
        fixture.listReadAt = nil
        try fixture.simulation.run(for: 2_000)
        #expect(fixture.sent == [2])
        #expect(try fixture.states() == ["discarded": 1, "done": 1])
    }

    @Test func nothingIsSentWhileTheErasedListIsStale() throws {
        let fixture = try ErasureFixture()
        fixture.listReadAt = fixture.simulation.now - day
        try fixture.add(1, "other")
        try fixture.simulation.run(for: 2_000)
        #expect(fixture.sent.isEmpty)
        fixture.listReadAt = nil
        try fixture.simulation.run(for: 2_000)
        #expect(fixture.sent == [1])
    }

    @Test func anUndeliveredErasedEventExpiresInTime() throws {
        let fixture = try ErasureFixture()
        fixture.answer { $0 == 1 ? 422 : 200 }
        fixture.erase()
        try fixture.add(1, marker, type: EventType.erased.rawValue)
        try fixture.simulation.run(for: 2_000)
        fixture.simulation.now += 26 * day
        try fixture.simulation.run(for: 2_000)
        var reasons: [String] = []
        try fixture.simulation.queue.forEachMessage(includesOpen: false) {
            reasons.append($0.reason)
            return true
        }
        #expect(reasons.count == 1 && !reasons.joined().contains(marker))
        fixture.simulation.now += day
        try fixture.simulation.run(for: 2_000)
        #expect(try fixture.states() == ["expired": 1])
        #expect(!fixture.filesHaveMarker)
    }

    @Test func aDigestLeavesOutAnErasedCustomer() throws {
        let fixture = try ErasureFixture(.slack)
        fixture.simulation.respond = { _ in (.response(WebPool.Response(status: 200, body: Array("ok".utf8))), 10) }
        fixture.erase()
        try fixture.simulation.run(for: 2_000)
        for (id, customer) in [marker, "other"].enumerated() {
            try fixture.add(id, customer, type: "rfm.churn.warning.raised.v1", #","warning":"overdue""#)
        }
        try fixture.simulation.run(for: 40_000)
        let text = fixture.simulation.bodies.joined()
        #expect(text.contains("other") && !text.contains("7f3a"))
        #expect(try fixture.states() == ["discarded": 1, "done": 1])
    }

    @Test(arguments: [KindName.webhook, .segment])
    func anEventAboutAMergedIDDoesNotWaitForContactDetails(kind: KindName) throws {
        let fixture = try ErasureFixture(kind)
        let (type, cause) = ("rfm.churn.warning.resolved.v1", #","cause":{"kind":"merge"}"#)
        let closing = try fixture.event(1, "old", type: type, cause).0
        #expect(fixture.simulation.destination.withholds(closing) == (kind == .segment))
        fixture.simulation.destination.contact = .init("email", socket: "")
        #expect(!fixture.simulation.destination.withholds(closing))
        let answer = #"{"customers":[],"unknown":["old"],"behind_ms":0,"shards":{"answering":1,"all":1}}"#
        fixture.simulation.lookup = ContactLookup(attribute: "email") { _ in (200, Array(answer.utf8)) }
        try fixture.simulation.restart()
        try fixture.add(1, "old", type: type, cause)
        if kind == .webhook { try fixture.add(2, "old", type: "rfm.customer.merged.v1") }
        try fixture.simulation.run(for: 2_000)
        #expect(try fixture.states() == (kind == .webhook ? ["done": 2] : ["skipped": 1]))
    }

    @Test func aSampleWithAnAddressUsesTheConfiguredIdentifier() throws {
        let receiver = try HTTPServer(at: try #require(ListenAddress("127.0.0.1:0")), .init(acceptsPosts: true)) {
            HTTPResponse(String(decoding: $0.body, as: UTF8.self).contains(#"{"email":"a@b.example"}"#) ? 202 : 400, "")
        }
        defer { withExtendedLifetime(receiver) {} }
        var destination = Destination(name: "crm", kind: .klaviyo)
        (destination.url, destination.identifier) = (Secret(receiver.address), "email")
        #expect(destination.sendSample(to: "a@b.example", now: 1_767_225_600_000).verdict == .done())
    }

    @Test func aSampleActionHasTheArmsParameters() throws {
        let receiver = try HTTPServer(at: try #require(ListenAddress("127.0.0.1:0")), .init(acceptsPosts: true)) {
            let event = $0.body.withUnsafeBytes { OutputEvent($0, Document()) }
            return HTTPResponse(event?.kind == .actionDue && event?["with", "code"] == .string("A\"1") ? 200 : 422, "")
        }
        defer { withExtendedLifetime(receiver) {} }
        var destination = Destination(name: "erp", kind: .webhook)
        destination.url = Secret("\(receiver.address)/hook")
        let route = ActionPolicy.Route(playbook: "win_back", arm: "coupon")
        #expect(
            destination.sendSampleAction(of: route, parameters: ["code": "A\"1"], now: 1_767_225_600_000).verdict
                == .done())
    }
}
