// Tests every built-in format against records from its source system.
import Foundation
import Intake
import Testing

#if SLOW_TESTS
@Suite struct TopicTests {
    /// Returns the final state of the customers according to `expect.json`.
    private func expected(_ topic: TopicCase) -> [String] {
        topic.customers.compactMap { customer, value in
            let state = value as? [String: Any] ?? [:]
            let sums = (state["spend"] as? [String: String] ?? [:]).compactMapValues { Decimal(string: $0) }
            return ReferenceOrderModel.line(customer, state["orders"] as? Int ?? 0, sums, state["clicks"] as? Int ?? 0)
        }.sorted()
    }

    /// Converts an event from `expect.json` to a native event.
    private func native(_ event: [String: Any], line: Int, known: ReferenceOrderModel) -> [String: Any] {
        var event = event
        event["type"] = event["kind"]
        event["event_id"] = "line \(line)"
        if event["replaces"] as? Bool == true { event["type"] = "order" }
        return event
    }

    @Test(arguments: try TopicCase.names)
    func everyRecordMapsToItsExpectedEvents(name: String) throws {
        let topic = try TopicCase(name)
        #expect(!topic.records.isEmpty && topic.lines.count == topic.records.count)
        let mapper = RecordMapper(topic.mapping, owners: TestOwners(), schemas: topic.schemas)
        var (actual, expected) = (ReferenceOrderModel(), ReferenceOrderModel())
        for (index, record) in topic.records.enumerated() {
            let line = topic.lines[index]
            let (events, outcome) = mapper.texts(record, offset: Int64(index))
            let context = "\(name), line \(index + 1): \(outcome) \(events)"
            for event in events { actual.apply(try TopicCase.object(event)) }
            for event in line["events"] as? [[String: Any]] ?? [] {
                expected.apply(native(event, line: index + 1, known: expected))
                try checkTimes(event, events, context)
            }
            if line["rejected"] != nil {
                guard case .rejected = outcome else {
                    Issue.record("expected a rejection: \(context)")
                    continue
                }
            } else if case .rejected = outcome {
                Issue.record("unexpected rejection: \(context)")
            }
            #expect(actual.summary == expected.summary, "\(context)")
        }
        #expect(actual.summary == self.expected(topic), "\(name)")
    }

    /// Checks that an event carries the time the order was placed, regardless of which record reports the order.
    private func checkTimes(_ expected: [String: Any], _ events: [String], _ context: String) throws {
        guard expected["kind"] as? String != "refund" else { return }
        let times = [expected["occurred_at"], (expected["or"] as? [String: Any])?["occurred_at"]]
            .compactMap { ($0 as? String).flatMap(timestamp) }
        let found = try events.map { try TopicCase.object($0) }.filter {
            $0["customer_id"] as? String == expected["customer_id"] as? String
        }.compactMap { ($0["occurred_at"] as? String).flatMap(timestamp) }
        #expect(found.contains { times.contains($0) }, "\(context)")
    }

    private func timestamp(_ text: String) -> Double? {
        let date = try? Date(text, strategy: Date.ISO8601FormatStyle(includingFractionalSeconds: text.contains(".")))
        return date?.timeIntervalSince1970
    }
}
#endif
