// Tests that the sender distinguishes a bad message from a wrong secret, a dead chat robot and a repeated event.
import HTTPClient
import Testing

@testable import Delivery

private func answer(_ status: Int, _ body: String = "") -> (outcome: WebPool.Outcome, delay: Int64) {
    (.response(WebPool.Response(status: status, body: Array(body.utf8))), 10)
}

@Suite struct RejectedMessageTests {
    private static let success = #"{"errcode":0,"message":"success"}"#

    #if SLOW_TESTS
    @Test(arguments: [(400, 1, 0), (400, 40, 0), (422, 3, 0), (400, 40, 30)])
    func aWrongSecretLosesAndReordersNothing(status: Int, customers: Int, worksFor: Int) throws {
        let simulation = try SenderSimulation()
        var (taken, isFixed) = ([Int](), false)
        simulation.respond = { [unowned simulation] number in
            // The secret changes while requests overtake each other.
            let count = simulation.requests.count
            guard isFixed || count <= worksFor && count != worksFor - 3 else { return answer(status) }
            taken.append(number)
            return answer(200)
        }
        try simulation.add(0..<120, customers: customers)
        for duration: Int64 in [2_000, 600_000] {
            try simulation.restart()
            try simulation.run(for: duration)
            #expect(simulation.sender?.pause == .misconfigured("HTTP \(status)"))
        }
        #expect(simulation.requests.count < 750)
        isFixed = true
        try simulation.run(for: 65_000)
        #expect(taken.sorted() == Array(0..<120) && simulation.sender?.pause == nil)
        #expect(Dictionary(grouping: taken) { $0 % customers }.values.allSatisfy { $0 == $0.sorted() })
    }
    #endif

    @Test func aSecretThatIsRightOnlyBrieflyLosesNothing() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { [unowned simulation] _ in
            answer((60..<65).contains(simulation.requests.count) ? 200 : 400)
        }
        try simulation.add(0..<40, customers: 40)
        try simulation.run(for: 200_000)
        #expect(try simulation.queue.counts().waiting == 35)
        #expect(simulation.sender?.pause == .misconfigured("HTTP 400"))
    }

    /// In the first two cases, every good message waits behind a bad one.
    @Test(arguments: [(2, 1, 200), (6, 6, 200), (300, 400, 400)])
    func badMessagesAreSetAside(bad: Int, customers: Int, sampleStatus: Int) throws {
        let simulation = try SenderSimulation()
        simulation.respond = { answer($0 < 0 ? sampleStatus : $0 < bad ? 400 : 200) }
        try simulation.add(0..<bad + 50, customers: customers)
        try simulation.run(for: 10_000)
        let counts = try simulation.queue.counts()
        #expect(counts.done == 50 && counts.refused == Int64(bad) && simulation.pauses == 0, "\(counts)")
    }

    /// Until another customer's message succeeds, this receiver cannot be told from one with a wrong secret.
    @Test func aRejectedSampleHoldsTheCustomerUntilAnotherSucceeds() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { answer($0 <= 0 ? 400 : 200) }
        try simulation.add(0..<3, customers: 1)
        try simulation.run(for: 120_000)
        #expect(try simulation.queue.counts().waiting == 3 && simulation.sender?.pause == .misconfigured("HTTP 400"))
        try simulation.add(3..<4, customers: 4)
        try simulation.run(for: 2_000)
        let counts = try simulation.queue.counts()
        #expect(counts.done == 3 && counts.refused == 1 && simulation.sender?.pause == nil, "\(counts)")
    }

    #if SLOW_TESTS
    @Test(arguments: [KindName.klaviyo, .customerio, .segment, .braze, .wecom])
    func aReceiverThatRejectsEverythingLosesNothing(kind: KindName) throws {
        let simulation = try SenderSimulation(kind: kind)
        simulation.respond = { _ in answer(400) }
        for numbers in [0..<20, 20..<40] {
            try simulation.add(numbers, customers: 30)
            try simulation.run(for: 100_000)
            #expect(simulation.sender?.pause == .misconfigured("HTTP 400"))
        }
        let rejected = simulation.requests.count
        simulation.respond = { _ in answer(200, Self.success) }
        try simulation.run(for: 65_000)
        #expect(try simulation.queue.counts().done == 40 && simulation.sender?.pause == nil)
        #expect(rejected < 260 && simulation.requests.count - rejected < 20)
        #expect(!simulation.bodies.contains { $0.contains(Destination.sampleCustomer) })
    }
    #endif

    @Test(arguments: [KindName.klaviyo, .customerio, .segment, .braze])
    func aMarketingSystemsBadMessageIsSetAsideWithoutAPause(kind: KindName) throws {
        let simulation = try SenderSimulation(kind: kind)
        simulation.respond = { [unowned simulation] _ in
            answer(simulation.bodies.last?.contains(/"c(0|7)"/) == true ? 400 : 200, Self.success)
        }
        for numbers in [0..<1, 1..<40] {
            try simulation.add(numbers, customers: 40)
            try simulation.run(for: 20_000)
        }
        let counts = try simulation.queue.counts()
        #expect(counts.done == 38 && counts.refused == 2 && simulation.pauses == 0, "\(counts)")
    }

    @Test func aDigestWithAnUnknownCodeDoesNotHoldBackLaterEvents() throws {
        let simulation = try SenderSimulation(kind: .wecom)
        simulation.respond = { [unowned simulation] _ in
            // Only the second digest has two events.
            answer(200, (try? simulation.queue.counts().sending) == 2 ? Self.success : #"{"errcode":7}"#)
        }
        try simulation.add(0..<3, customers: 3)
        try simulation.run(for: 120_000)
        #expect(try simulation.queue.counts().waiting == 3 && simulation.sender?.pause?.name == "misconfigured")
        try simulation.add(3..<5, customers: 3)
        try simulation.run(for: 45_000)
        let counts = try simulation.queue.counts()
        #expect(counts.done == 2 && counts.refused == 3 && simulation.sender?.pause == nil, "\(counts)")
    }

    @Test(arguments: [1, 20], [false, true]) func klaviyoRepeatsEndAsDone(count: Int, crashes: Bool) throws {
        let simulation = try SenderSimulation(kind: .klaviyo)
        var taken: Set<Substring> = []
        simulation.respond = { [unowned simulation] _ in
            let body = simulation.bodies.last ?? ""
            let ids = body.matches(of: /"unique_id":"(\d+)"/).map(\.1)
            if ids.contains("22") || body.contains("bulk") && !taken.isDisjoint(with: ids) { return answer(400) }
            taken.formUnion(ids)
            return simulation.bodies.count == 1 ? (.unanswered("timeout"), 1_000) : answer(202)
        }
        try simulation.add(0..<count, customers: 30)
        try simulation.run(for: 100)
        if crashes { try simulation.restart() }
        try simulation.run(for: 2_000)
        try simulation.add(count..<25, customers: 30)
        try simulation.run(for: 60_000)
        let counts = try simulation.queue.counts()
        #expect(counts.done == 24 && counts.refused == 1 && taken.count == 24, "\(counts)")
    }
}
