// Tests that the withdrawal of an action reaches the webhook that has the action, at the same address, and that the
// address is stored no longer than that needs.
import Foundation
import HTTPClient
import History
import Model
import TestSupport
import Testing

@testable import Delivery
@testable import Intake

private let (hour, day): (Int64, Int64) = (3_600_000, 86_400_000)
private let firstAddress = #""contacts":{"email":"Ann1@shop.example"}"#
private let noFigures = """
    "values":{"recency":null,"orders":{"90d":0,"365d":0},"spend":{"90d":"0.00","365d":"0.00"}},"cause":{"kind":"merge"},\
    "rules_version":"6a41d07be3c9"}}
    """

@Suite struct WithdrawalTests {
    private let cockpit = SimulatedCockpit()
    private let simulation: SenderSimulation

    init() throws {
        simulation = try cockpit.simulation(.webhook)
        simulation.destination.actions.routes = [.init(playbook: "win_back", arm: "coupon")]
        simulation.destination.expectsMerges = true
        try simulation.restart()
    }

    private func deliverAction() throws {
        try simulation.due(1)
        try simulation.run(for: 2_000)
        #expect(simulation.bodies.map { $0.contains(firstAddress) } == [true])
    }

    private func storedContacts() throws -> [String] {
        try simulation.queue.rows("SELECT contact FROM sent_actions") { $0.text(0) }
    }

    private func filesContain(_ text: String) -> Bool {
        ["", "-wal"].contains {
            FileManager.default.contents(atPath: simulation.queue.path + $0)?.range(of: Data(text.utf8)) != nil
        }
    }

    @Test(arguments: [
        "merged", "merge open", "address changed", "address deleted", "consent refused", "cockpit down",
        "setting changed", "setting removed", "records lost",
    ])
    func itArrivesWhereTheActionWent(change: String) throws {
        try deliverAction()
        switch change {
        case "merged": cockpit.survivors = ["c1": "c9"]
        case "merge open": cockpit.unknown = ["c1"]
        case "address changed": cockpit.contacts = ["c1": #""new@shop.example""#]
        case "address deleted": cockpit.contacts = ["c1": "null"]
        case "consent refused": cockpit.refusing = ["c1"]
        case "cockpit down": cockpit.isDown = true
        case "setting changed": simulation.destination.contact = .init("phone", socket: "unused")
        case "setting removed": (simulation.destination.contact, simulation.lookup) = (nil, nil)
        default: try simulation.queue.expireActions()
        }
        try simulation.restart()
        try simulation.run(for: 2_000)
        for _ in 0..<2 { try simulation.withdraw(1) }
        try simulation.run(for: 2_000)
        #expect(simulation.sent == [1, 1_001] && simulation.bodies.last?.contains(firstAddress) == true)
        #expect(simulation.bodies.last?.contains("612.50") == true)
        #expect(try storedContacts().isEmpty)
    }

    @Test func theFiguresStayBackBeforeTheListShowsTheErasure() throws {
        try deliverAction()
        try simulation.withdraw(1, reason: "erased")
        try simulation.run(for: 2_000)
        #expect(simulation.bodies.last?.hasSuffix(noFigures) == true)
    }

    @Test func aRepeatKeepsTheAddressOfARequestThatMayHaveArrived() throws {
        simulation.respond = { $0 == 1 ? (.unanswered("timeout"), 10) : (.notSent("refused"), 10) }
        for trial in 1...2 { try simulation.due(trial) }
        try simulation.run(for: 200)
        cockpit.contacts = ["c1": #""new1@shop.example""#, "c2": #""new2@shop.example""#]
        simulation.respond = { _ in (.response(WebPool.Response(status: 200)), 10) }
        try simulation.run(for: 10_000)
        #expect(try storedContacts().sorted() == ["Ann1@shop.example", "new2@shop.example"])
        #expect(!simulation.bodies.joined().contains("new1"))
    }

    @Test(arguments: [(401, "new"), (422, "new"), (429, "new"), (502, "Ann1")])
    func aRepeatHasTheCorrectedAddressIfTheReceiverHasNotActed(status: Int, mailbox: String) throws {
        simulation.respond = { _ in (.response(WebPool.Response(status: status)), 10) }
        try simulation.due(1, expiresIn: day)
        try simulation.run(for: 200)
        #expect(simulation.bodies.first?.contains(firstAddress) == true)
        cockpit.contacts = ["c1": #""new@shop.example""#]
        simulation.respond = { _ in (.response(WebPool.Response(status: 200)), 10) }
        try simulation.run(for: 130_000)
        #expect(try storedContacts() == ["\(mailbox)@shop.example"] && simulation.states() == ["done": 1])
    }

    @Test func aRefusedWithdrawalKeepsItsAddressUntilItIsDiscarded() throws {
        try deliverAction()
        try simulation.withdraw(1)
        func refuse() throws -> Int64 {
            let claim = try #require(try simulation.queue.ready(now: simulation.now, limit: 1, except: [:]).first).claim
            try simulation.queue.settle([(claim, .refused("HTTP 422"))])
            return claim.number
        }
        #expect(try simulation.queue.retry([try refuse()], now: simulation.now) == 1)
        let number = try refuse()
        #expect(try storedContacts() == ["Ann1@shop.example"])
        #expect(try simulation.queue.discard([number]) == 1)
        #expect(try storedContacts().isEmpty)
    }

    /// The sender was stopped while the action was withdrawn, and starts again after the action's expiry.
    @Test func theAddressStaysUntilTheTopicIsReadBeyondTheExpiry() throws {
        let start = simulation.now
        for trial in 1...2 { try simulation.due(trial, expiresIn: day) }
        try simulation.run(for: 2_000)
        simulation.now += 2 * day
        try simulation.run(for: 2_000)
        try simulation.queue.forgetSentActions(readAt: start + day)
        try simulation.withdraw(1)
        try simulation.queue.forgetSentActions(readAt: simulation.now)
        #expect(try storedContacts() == ["Ann1@shop.example"])
        try simulation.run(for: 2_000)
        #expect(simulation.sent == [1, 2, 1_001] && simulation.bodies.last?.contains(firstAddress) == true)
    }

    @Test(arguments: ["erased", "ordered"], [true, false])
    func anErasureRemovesTheAddressAndTheFiguresButNotTheWithdrawal(reason: String, isReceiverUp: Bool) throws {
        var known = KnownErasures(ErasurePolicy(within: 30 * day))
        simulation.erasures = { [unowned simulation] in
            known.readAt = simulation.now
            return known
        }
        try simulation.restart()
        try deliverAction()
        #expect(filesContain("Ann1@shop.example"))
        try simulation.withdraw(1, reason: reason)
        _ = known.list.set(.init(cutoff: simulation.now, erasedAt: simulation.now), for: Array("c1".utf8))
        known.revision += 1
        if !isReceiverUp { simulation.respond = { _ in (.notSent("refused"), 10) } }
        try simulation.run(for: 3_000)
        #expect(simulation.sent.last == 1_001 && !simulation.bodies.dropFirst().joined().contains("shop.example"))
        #expect(simulation.bodies.last?.hasSuffix(#""reason":"\#(reason)",\#(noFigures)"#) == true)
        simulation.now += day
        try simulation.run(for: 2_000)
        #expect(["Ann1@shop.example", "612.50", "order-77"].filter(filesContain).isEmpty)
        #expect(try simulation.queue.counts().waiting == (isReceiverUp ? 0 : 1))
        simulation.now += 26 * day
        try simulation.run(for: 2_000)
        #expect(try simulation.states() == (isReceiverUp ? ["done": 2] : ["done": 1, "expired": 1]))
        #expect(!filesContain(#""c1""#))
    }

    /// Releases 0.3.0 and 0.4.0 stored no address.
    @Test(arguments: [false, true]) func anActionInAFormat2QueueIsStillWithdrawn(hasContact: Bool) throws {
        let folder = try TemporaryFolder()
        let path = try Format2Queue.write("erp", in: folder, expiresAt: simulation.now + day)
        let upgraded = try cockpit.simulation(.webhook, queue: try DeliveryQueue(path))
        (cockpit.survivors, cockpit.contacts) = (["c1": "c9"], hasContact ? [:] : ["c9": "null"])
        try upgraded.withdraw(1)
        try upgraded.run(for: 2_000)
        #expect(upgraded.sent.sorted() == [2, 3, 1_001])
        #expect(upgraded.bodies.contains { $0.contains("withdrawn") && $0.contains("Ann9@") == hasContact })
        #expect(try upgraded.states() == ["done": 4])
    }
}
