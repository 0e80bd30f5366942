// Tests which inputs `SourceWatch` can watch, and which rejected records it takes for lost orders.
import Config
import Intake
import Settings
import TestSupport
import Testing

@Suite struct WatchedRecordTests {
    private func configuration(_ text: String) throws(SettingsProblems) -> Configuration {
        try Configuration.load(text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
    }

    /// Sends a batch of Segment's calls three times, which is how many rejected orders make an input unreadable, and
    /// returns the problem of that input's orders.
    private func problem(afterBatchOf calls: String..., acceptsOnlyClicks: Bool = false) throws -> Flow.Problem? {
        let configuration = try configuration("inputs: [{ topic: shop, format: segment, intake: true }]")
        let mapper = RecordMapper(try #require(configuration.sources.first), owners: TestOwners())
        let watch = SourceWatch(configuration.watchOptions, now: 0)
        let batch = #"{"batch":[\#(calls.joined(separator: ","))]}"#
        for _ in 0..<3 {
            let outcome = mapper.texts(batch, headers: acceptsOnlyClicks ? [("rfm-only", "clicks")] : []).outcome
            watch.note(outcome, of: mapper, from: watch["shop"], arrivedAt: nil)
        }
        return try #require(watch.status.first { $0.isSourceOrders }).problem
    }

    @Test func aRejectedBatchIsALostOrderIfAnyOfItsCallsWasAnOrder() throws {
        let order =
            #"{"type":"track","event":"Order Completed","userId":"7","messageId":"o","timestamp":"2025-09-01T10:00:00Z","properties":{"order_id":"1","total":5}}"#
        let brokenClick = #"{"type":"track","event":"Product Viewed","userId":"7","messageId":"c","timestamp":"soon"}"#
        #expect(try problem(afterBatchOf: order, brokenClick) == .unreadable)
        #expect(try problem(afterBatchOf: order, brokenClick, acceptsOnlyClicks: true) == nil)
        #expect(try problem(afterBatchOf: brokenClick) == nil)
    }

    /// Sends one record of each kind, a minute apart. The mapping knows `created` and `cancelled`, and has `rule`.
    private func orders(afterKinds kinds: [String], rule: String = "{ type: purchase, when: { /kind: paid } }") throws
        -> Flow.Status
    {
        let configuration = try configuration(
            """
            inputs:
              - topic: shop
                format: mapped
                fields: { customer_id: /user, order_id: /id, amount: /total, occurred_at: /at }
                events:
                  - { type: order, when: { /kind: created }, fields: { status: { value: pending } } }
                  - { type: order, when: { /kind: cancelled }, fields: { status: { value: gone } } }
                  - \(rule)
                  - { type: reject, expected: a known kind }
            """)
        let mapper = RecordMapper(try #require(configuration.sources.first), owners: TestOwners())
        let watch = SourceWatch(configuration.watchOptions, now: 0)
        for (id, kind) in kinds.enumerated() {
            let record = #"{"kind":"\#(kind)","user":"7","id":\#(id),"total":5,"at":"2025-09-01T10:0\#(id):00Z"}"#
            watch.note(mapper.texts(record).outcome, of: mapper, from: watch["shop"], arrivedAt: nil)
        }
        return try #require(watch.status.first { $0.isSourceOrders })
    }

    @Test func onlyASaleShowsThatSalesCanBeRead() throws {
        let kinds = ["paid", "created", "renamed", "created", "renamed", "cancelled", "renamed", "created"]
        #expect(try orders(afterKinds: kinds).problem == .unreadable)
        #expect(try orders(afterKinds: kinds + ["paid"]).problem == nil)
        // A topic without sales could otherwise never recover.
        #expect(try orders(afterKinds: kinds, rule: "{ type: skip, when: { /kind: paid } }").problem == nil)
    }

    /// Otherwise one dead letter would make a shop seem silent whose payments are confirmed once a day.
    @Test func anUnpaidOrderIsStillADeliveryAfterOneRejection() throws {
        #expect(try orders(afterKinds: ["paid", "renamed", "created"]).latest == utc("2025-09-01T10:02"))
    }

    /// Only the inputs that pass through the intake are watched, so `wait_for_orders` could miss the others' silence.
    @Test(arguments: [
        ("{ topic: a }", ["a"]),
        ("{ topic: a, intake: false }", ["a"]),
        ("{ topic: a, intake: true }", []),
        ("{ topic: a }, { topic: b, format: stripe }", ["a"]),
        ("{ topic: a, intake: false }, { topic: b, format: stripe }", []),
    ])
    func waitForOrdersIsRefusedForEachInputThatItWouldMiss(inputs: String, refusedTopics: [String]) {
        var messages: [String] = []
        do { _ = try configuration("contact: { wait_for_orders: true }\ninputs: [\(inputs)]") } catch {
            messages = error.problems.map(\.message)
        }
        let quotedTopics = messages.map { String($0.split(separator: "'")[1]) }
        #expect(quotedTopics == refusedTopics)
    }

    @Test func anInputThatShardsReadDirectlyIsWatched() throws {
        let watched = try configuration("inputs: [{ topic: orders }]").watchOptions.topics
        withKnownIssue("only the intake sees all records of a source") {
            #expect(watched == ["orders"])
        } matching: { _ in
            watched.isEmpty
        }
    }
}
