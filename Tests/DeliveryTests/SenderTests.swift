// Tests the sender and its queue against a simulated receiver and clock. The sender is `rfmd deliver`, which forwards
// events to other systems. While a receiver keeps failing, the sender pauses and sends only single probe requests.
import Foundation
import HTTPClient
import History
import Intake
import TestSupport
import Testing

@testable import Delivery
@testable import Webhooks

/// Runs a sender against a simulated destination, which is a webhook by default. The clock advances only while the
/// sender waits. Event number n has the id "n". Any other request, such as a sample, has the number -1.
final class SenderSimulation {
    var now: Int64 = 1_767_225_600_000
    var respond: (_ number: Int) -> (outcome: WebPool.Outcome, delay: Int64) = { _ in (status(200), 10) }
    private(set) var requests: [(number: Int, time: Int64)] = []
    private(set) var bodies: [String] = []
    /// What the sender has reported, as text. It is recorded only while `lookup` is set.
    private(set) var reports = ""
    private(set) var sender: Sender?
    let queue: DeliveryQueue
    private let folder: TemporaryFolder
    var destination: Destination
    var lookup: ContactLookup?
    var refusals: KnownRefusals?
    var inboxes: InboxGuard?
    var erasures: (() -> KnownErasures)?
    /// Given the current time, returns the time up to which the actions topic has been read.
    var actionsReadAt: (Int64) -> Int64? = { $0 }
    var allowsRequest: (_ isRepeatable: Bool) -> Bool = { _ in true }
    private(set) var pauses = 0
    private var inFlight: [(tag: Int, outcome: WebPool.Outcome, end: Int64)] = []

    init(kind: KindName = .webhook, rate: Double? = nil, queue: DeliveryQueue? = nil) throws {
        destination = Destination(name: "erp", kind: kind)
        folder = try TemporaryFolder()
        self.queue = try queue ?? DeliveryQueue(folder.url("erp.db").path)
        (destination.url, destination.rate) = (Secret("http://127.0.0.1/hook"), rate)
        try restart()
    }

    /// Discards the sender and its in-flight requests, as a crash would, and starts a new sender.
    func restart() throws {
        inFlight = []
        sender = try Sender(
            destination, queue, Link(self), lookup: lookup, erasures: erasures, refusals: refusals, inboxes: inboxes,
            now: { [unowned self] in now },
            actionsReadAt: { [unowned self] in actionsReadAt(now) },
            report: { [unowned self] in
                if case .paused = $0 { pauses += 1 }
                if lookup != nil { reports += "\($0)\n" }
            })
        sender?.allowsRequest = { [unowned self] in allowsRequest($0) }
    }

    /// Prevents the sender from retaining the simulation. Otherwise the temporary folder would never be removed.
    private final class Link: Transport {
        private unowned let target: SenderSimulation
        init(_ target: SenderSimulation) { self.target = target }
        func start(_ request: WebPool.Request, tag: Int) { target.start(request, tag: tag) }
        func poll(_ milliseconds: Int64) -> [(tag: Int, outcome: WebPool.Outcome)] { target.poll(milliseconds) }
    }

    func add(_ numbers: Range<Int>, customers: Int) throws {
        let entries = try numbers.map { number in
            let (event, body) = try parsedEvent(id: "\(number)", #""customer_id":"c\#(number % customers)""#)
            return DeliveryQueue.Entry(event, body: body)
        }
        try queue.append(entries, now: now)
    }

    func run(for milliseconds: Int64) throws {
        let end = now + milliseconds
        while now < end { try sender?.step() }
    }

    func start(_ request: WebPool.Request, tag: Int) {
        let number = request.headers.first { $0.name == "webhook-id" }.flatMap { Int($0.value) } ?? -1
        requests.append((number, now))
        bodies.append(String(decoding: request.body, as: UTF8.self))
        let (outcome, delay) = respond(number)
        inFlight.append((tag, outcome, now + delay))
    }

    func poll(_ milliseconds: Int64) -> [(tag: Int, outcome: WebPool.Outcome)] {
        now = max(now, min(now + milliseconds, inFlight.map(\.end).min() ?? .max))
        defer { inFlight.removeAll { $0.end <= now } }
        return inFlight.filter { $0.end <= now }.map { ($0.tag, $0.outcome) }
    }
}

private func status(_ code: Int, retryAfter: Int64? = nil) -> WebPool.Outcome {
    .response(WebPool.Response(status: code, retryAfter: retryAfter))
}

private func parsedEvent(id: String = "1", type: String = "rfm.tier.changed.v1", _ data: String) throws -> (
    OutputEvent, [UInt8]
) {
    let body = Array(#"{"id":"\#(id)","type":"\#(type)","time":"2026-01-01T00:00:00.000Z","data":{\#(data)}}"#.utf8)
    let event = body.withUnsafeBytes { OutputEvent($0, Document()) }
    return (try #require(event), body)
}

@Suite struct SenderTests {
    @Test func aReceiverThatDoesNotKnowSomeCustomersStillGetsTheOthers() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { (status($0 % 50 == 49 ? 404 : 200), 10) }
        try simulation.add(0..<480, customers: 480)
        try simulation.run(for: 30_000)
        let counts = try simulation.queue.counts()
        #expect(counts.done == 471 && counts.refused + counts.waiting == 9 && counts.refused >= 7, "\(counts)")
    }

    @Test func aRevokedKeyMarksNoMessageAsRefused() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { [unowned simulation] _ in (status(simulation.requests.count > 100 ? 401 : 200), 10) }
        try simulation.add(0..<120, customers: 120)
        try simulation.run(for: 3_600_000)
        let counts = try simulation.queue.counts()
        #expect(counts.done == 100 && counts.waiting == 20 && simulation.requests.count < 140, "\(counts)")
    }

    @Test func theReasonForARetryIsKeptUntilARequestSucceeds() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { _ in (status(500), 10) }
        try simulation.add(0..<1, customers: 1)
        try simulation.run(for: 1_000)
        #expect(simulation.sender?.pause == nil && simulation.sender?.retryReason?.contains("500") == true)
        simulation.respond = { _ in (status(200), 10) }
        try simulation.run(for: 60_000)
        #expect(simulation.sender?.retryReason == nil)
    }

    /// A digest is a chat message that summarises several events. It is in doubt if it may or may not have arrived.
    @Test func aDigestInDoubtDoesNotPauseItsChat() throws {
        let simulation = try SenderSimulation(kind: .slack)
        simulation.respond = { _ in (.unanswered("timeout"), 10) }
        try simulation.add(0..<1, customers: 1)
        try simulation.run(for: 3_600_000)
        #expect(try simulation.queue.counts().inDoubt == 1)
        #expect(simulation.pauses == 0)
    }

    @Test func threeRequestsInDoubtInARowMakeADestinationFail() throws {
        let simulation = try SenderSimulation(kind: .slack)
        func send(_ number: Int) throws -> Pause? {
            try simulation.add(number..<number + 1, customers: 1)
            try simulation.run(for: 600_000)
            return simulation.sender?.pause
        }
        simulation.respond = { _ in (.unanswered("timeout"), 10) }
        #expect(try (0..<3).map(send) == [nil, nil, .failing("timeout")])
        simulation.respond = { _ in (.response(WebPool.Response(status: 200, body: Array("ok".utf8))), 10) }
        #expect(try send(3) == nil)
    }

    @Test func aGatewaysRetryAfterIsHonoured() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { _ in (status(502, retryAfter: 600_000), 10) }
        try simulation.add(0..<1, customers: 1)
        try simulation.run(for: 599_000)
        #expect(simulation.requests.count == 1)
        try simulation.run(for: 5_000)
        #expect(simulation.requests.count == 2)
    }

    #if SLOW_TESTS
    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func crashesAndFaultsLoseAndReorderNothing(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let (simulation, customers) = (try SenderSimulation(), random.int(1...40))
        var (taken, total) = (Set<Int>(), 0)
        simulation.respond = { number in
            let delay = random.int64(1...400)
            if number < 0 { return (status(200), delay) }
            if number % 37 == 36 { return (status(422), delay) }
            if random.one(in: 6) {
                let faults = [status(500), status(429, retryAfter: 2_000), .notSent("refused"), .unanswered("reset")]
                return (random.pick(faults), delay)
            }
            taken.insert(number)
            return (random.one(in: 10) ? .unanswered("timed out") : status(200), delay)
        }
        for _ in 0..<30 {
            let count = random.int(0...20)
            try simulation.add(total..<total + count, customers: customers)
            total += count
            try simulation.run(for: random.int64(1...3_000))
            if random.one(in: 2) { try simulation.restart() }
            let counts = try simulation.queue.counts()
            #expect(counts.read == Int64(total) && counts.read == counts.done + counts.stored)
            #expect(counts.done <= Int64(taken.count))
        }
        for _ in 0..<2_000 where try simulation.queue.counts().waiting > 0 { try simulation.run(for: 5_000) }

        let (counts, refused) = (try simulation.queue.counts(), (0..<total).filter { $0 % 37 == 36 })
        #expect(taken == Set(0..<total).subtracting(refused))
        #expect(counts.done == Int64(taken.count) && counts.stored == Int64(refused.count))
        #expect(counts.refused == Int64(refused.count))
        let events = simulation.requests.map(\.number).filter { $0 >= 0 }
        for numbers in Dictionary(grouping: events, by: { $0 % customers }).values {
            #expect(numbers == numbers.sorted())
        }
    }
    #endif

    @Test func restartsDoNotBypassTheRateLimit() throws {
        let simulation = try SenderSimulation(rate: 2)
        try simulation.add(0..<100, customers: 100)
        for _ in 0..<20 {
            try simulation.run(for: 700)
            try simulation.restart()
        }
        let times = simulation.requests.map(\.time)
        #expect(times.count > 20)
        #expect(zip(times, times.dropFirst()).allSatisfy { $1 - $0 >= 500 })
    }

    @Test func retryAfterSurvivesARestart() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { _ in (status(429, retryAfter: 30_000), 10) }
        try simulation.add(0..<1, customers: 1)
        try simulation.run(for: 1_000)
        #expect(simulation.sender?.pause == .throttled)
        simulation.respond = { _ in (status(200), 10) }
        try simulation.restart()
        try simulation.run(for: 28_000)
        #expect(simulation.requests.count == 1)
        try simulation.run(for: 3_000)
        #expect(try simulation.queue.counts().done == 1)
    }

    @Test func aDeadReceiverGetsOnlyProbesUntilItReturns() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { _ in (.notSent("refused"), 10) }
        try simulation.add(0..<500, customers: 100)
        try simulation.run(for: 100_000)
        #expect(simulation.sender?.pause == .failing("refused"))
        // The first 16 requests fail together. Probes follow after 1, 3, 7, 15, 31 and 63 s.
        #expect(simulation.requests.count == 22)
        simulation.respond = { _ in (status(200), 10) }
        try simulation.run(for: 35_000)
        #expect(simulation.sender?.pause == nil)
        #expect(try simulation.queue.counts().done == 500)
    }

    @Test func after410NothingIsSentUntilAPersonResumes() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { _ in (status(410), 10) }
        try simulation.add(0..<3, customers: 1)
        try simulation.run(for: 1_000)
        simulation.respond = { _ in (status(200), 10) }
        try simulation.restart()
        try simulation.run(for: 4_000_000)
        #expect(simulation.sender?.pause == .gone)
        #expect(simulation.requests.count == 1)
        try simulation.queue.resume(now: simulation.now)
        try simulation.run(for: 2_000)
        #expect(simulation.requests.map(\.number) == [0, 0, 1, 2])
    }

    @Test func aPoisonMessageBlocksOnlyItsCustomer() throws {
        let simulation = try SenderSimulation()
        simulation.respond = { (status($0 == 13 ? 500 : 200), 10) }
        try simulation.add(0..<100, customers: 10)
        try simulation.run(for: 60_000)
        #expect(simulation.sender?.pause == nil)
        #expect(try simulation.queue.counts().done == 91)
        #expect(simulation.requests.allSatisfy { $0.number % 10 != 3 || $0.number <= 13 })
        simulation.respond = { _ in (status(200), 10) }
        try simulation.run(for: 120_000)
        #expect(try simulation.queue.counts().done == 100)
    }

    @Test func eachFilterListAppliesOnlyToRelevantEvents() throws {
        let change = try parsedEvent(
            #""customer_id":"c","from":"high","to":"lost","rule":{"ladder":"tier"},"cause":{"kind":"version"}"#
        ).0
        let warning = try parsedEvent(
            type: "rfm.churn.warning.raised.v1", #""customer_id":"c","warning":"overdue","cause":{"kind":"deadline"}"#
        ).0
        let alert = try parsedEvent(type: "rfm.alert.raised.v1", #""alert":"left_best","ladder":"tier""#).0
        func accepted(_ list: WritableKeyPath<EventFilter, [String]>, _ value: String) -> [Bool] {
            var filter = EventFilter()
            filter[keyPath: list] = [value]
            return [change, warning, alert].map(filter.accepts)
        }
        let (all, noChange) = ([true, true, true], [false, true, true])
        #expect(accepted(\.types, "rfm.tier.changed.v1") == [true, false, false])
        #expect(accepted(\.ladders, "tier") == all && accepted(\.ladders, "lifecycle") == noChange)
        #expect(accepted(\.rungs, "high") == all && accepted(\.rungs, "lost") == all)
        #expect(accepted(\.rungs, "ordinary") == noChange)
        #expect(accepted(\.from, "high") == all && accepted(\.from, "lost") == noChange)
        #expect(accepted(\.to, "lost") == all && accepted(\.to, "high") == noChange)
        #expect(accepted(\.warnings, "overdue") == all && accepted(\.warnings, "other") == [true, false, true])
        #expect(accepted(\.causes, "deadline") == noChange)
    }
}
