// Tests what the sender sends and keeps about customers who are erased or merged.
import Foundation
import HTTPClient
import HTTPServer
import History
import Model
import TestSupport
import Testing

@testable import Delivery
@testable import Intake

private let (marker, day): (String, Int64) = ("marker-7f3a", 86_400_000)

private final class ErasureScene {
    let simulation: SenderSimulation
    var known = KnownErasures(ErasurePolicy(within: 30 * day))
    /// The list is current unless this is set.
    var frozenAt: Int64?

    init(_ kind: KindName = .webhook) throws {
        simulation = try SenderSimulation(kind: kind)
        simulation.erasures = { [unowned self] in
            known.readAt = frozenAt ?? simulation.now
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

    /// The counts that are not zero, apart from `read`, which must be their sum.
    func states() throws -> [String: Int64] {
        let counts = try simulation.queue.counts()
        let states = QueueCounts.all.dropFirst().map { ($0.name, counts[keyPath: $0.count]) }.filter { $0.1 != 0 }
        #expect(states.map(\.1).reduce(0, +) == counts.read)
        return Dictionary(uniqueKeysWithValues: states)
    }
}

@Suite struct ErasureDeliveryTests {
    @Test func aPausedDestinationLosesEveryTraceOfTheCustomer() throws {
        let scene = try ErasureScene()
        scene.answer { $0 == 1 ? 422 : 410 }
        for id in 1...3 { try scene.add(id, marker) }
        try scene.simulation.run(for: 2_000)
        try scene.add(4, "other")
        #expect(try scene.states() == ["refused": 1, "waiting": 3])
        #expect(scene.filesHaveMarker)
        scene.erase()
        scene.simulation.now += day
        try scene.simulation.run(for: 2_000)
        #expect(try scene.states() == ["discarded": 3, "waiting": 1])
        #expect(!scene.filesHaveMarker)
    }

    @Test func onlyTheErasedEventIsSentAfterAnErasure() throws {
        let scene = try ErasureScene()
        scene.erase()
        try scene.simulation.run(for: 2_000)
        try scene.add(1, marker)
        try scene.add(2, marker, type: OutputEvent.erasedType)
        try scene.add(3, "other")
        try scene.simulation.run(for: 2_000)
        #expect(scene.sent == [3, 2])
        #expect(try scene.states() == ["discarded": 1, "done": 2])
    }

    @Test func anEventWaitsForAListThatMayHaveTheCustomersReturn() throws {
        let scene = try ErasureScene()
        let erasedAt = scene.simulation.now
        try scene.add(1, marker)
        scene.erase()
        scene.simulation.now += 1_000
        scene.frozenAt = scene.simulation.now - 1
        try scene.add(2, marker)
        try scene.simulation.run(for: 3_000)
        #expect(scene.sent.isEmpty)
        scene.erase(at: erasedAt, returnedAt: erasedAt + 1_000)
        scene.frozenAt = nil
        try scene.simulation.run(for: 2_000)
        #expect(scene.sent == [2])
        #expect(try scene.states() == ["discarded": 1, "done": 1])
    }

    @Test func nothingIsSentWithAnOldList() throws {
        let scene = try ErasureScene()
        scene.frozenAt = scene.simulation.now - day
        try scene.add(1, "other")
        try scene.simulation.run(for: 2_000)
        #expect(scene.sent.isEmpty)
        scene.frozenAt = nil
        try scene.simulation.run(for: 2_000)
        #expect(scene.sent == [1])
    }

    @Test func anUndeliveredErasedEventExpiresInTime() throws {
        let scene = try ErasureScene()
        scene.answer { _ in 422 }
        scene.erase()
        try scene.add(1, marker, type: OutputEvent.erasedType)
        try scene.simulation.run(for: 2_000)
        scene.simulation.now += 26 * day
        try scene.simulation.run(for: 2_000)
        var reasons: [String] = []
        try scene.simulation.queue.forEachMessage(includesOpen: false) {
            reasons.append($0.reason)
            return true
        }
        #expect(reasons.count == 1 && !reasons.joined().contains(marker))
        scene.simulation.now += day
        try scene.simulation.run(for: 2_000)
        #expect(try scene.states() == ["expired": 1])
        #expect(!scene.filesHaveMarker)
    }

    @Test func aDigestLeavesOutAnErasedCustomer() throws {
        let scene = try ErasureScene(.slack)
        scene.simulation.respond = { _ in (.response(WebPool.Response(status: 200, body: Array("ok".utf8))), 10) }
        scene.erase()
        try scene.simulation.run(for: 2_000)
        for (id, customer) in [marker, "other"].enumerated() {
            try scene.add(id, customer, type: "rfm.churn.warning.raised.v1", #","warning":"overdue""#)
        }
        try scene.simulation.run(for: 40_000)
        let text = scene.simulation.bodies.joined()
        #expect(text.contains("other") && !text.contains("7f3a"))
        #expect(try scene.states() == ["discarded": 1, "done": 1])
    }

    @Test(arguments: [KindName.webhook, .segment]) func aFormerIDNeedsNoContact(kind: KindName) throws {
        let scene = try ErasureScene(kind)
        let (type, cause) = ("rfm.churn.warning.resolved.v1", #","cause":{"kind":"merge"}"#)
        let closing = try scene.event(1, "old", type: type, cause).0
        #expect(scene.simulation.destination.withholds(closing) == (kind == .segment))
        scene.simulation.destination.contact = .init("email", socket: "")
        #expect(!scene.simulation.destination.withholds(closing))
        let answer = #"{"customers":[],"unknown":["old"],"behind_ms":0,"shards":{"answering":1,"all":1}}"#
        scene.simulation.lookup = ContactLookup(attribute: "email") { _ in (200, Array(answer.utf8)) }
        try scene.simulation.restart()
        try scene.add(1, "old", type: type, cause)
        if kind == .webhook { try scene.add(2, "old", type: "rfm.customer.merged.v1") }
        try scene.simulation.run(for: 2_000)
        #expect(try scene.states() == (kind == .webhook ? ["done": 2] : ["skipped": 1]))
    }

    @Test(arguments: ["merged", "erased"]) func aWithdrawalIsPassedOnUnlessTheCustomerIsErased(reason: String) throws {
        let scene = try ErasureScene()
        let rest = #","playbook":"p","arm":"a","trial":"t","reason":"\#(reason)","cause":{"kind":"merge"}"#
        let (event, body) = try scene.event(1, marker, type: "rfm.action.withdrawn.v1", rest)
        let entry = DeliveryQueue.Entry(
            event, try #require(event.action), body: body, for: scene.simulation.destination)
        #expect(entry?.message.sendsEvent == (reason == "merged"))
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
            destination.sendSampleAction(of: route, parameters: ["code": "A\"1"], now: 1_767_225_600_000) == .done())
    }
}
