// Tests of real daemons. Most of them share one broker, and each test has its own topics and consumer group.
import Foundation
import TestSupport
import Testing
import Worker

/// Within one process, these tests run serially. Tests/run.py runs several suites at a time on the same broker.
@Suite(.serialized, .needsKafka) struct BrokerTests {}

/// These suites run without a broker too, apart from their tests with the trait `.needsKafka`. A suite about a feature
/// has the trait `.prefersLog`. A kill test takes its `Transport` as an argument, and passes it to its `DaemonFixture`.
@Suite(.serialized) struct TransportTests {}

/// Returns a purchase record: `{"type":"purchase",…}`.
func purchase(_ customer: String, _ event: String, _ amount: String, _ at: String, extraFields: String = "") -> String {
    "{\"type\":\"purchase\",\"event_id\":\"\(event)\",\"customer_id\":\"\(customer)\",\"amount\":\"\(amount)\",\"occurred_at\":\"\(at)\"\(extraFields)}"
}

func click(_ customer: String, _ event: String, _ at: String) -> String {
    "{\"type\":\"click\",\"event_id\":\"\(event)\",\"customer_id\":\"\(customer)\",\"occurred_at\":\"\(at)\"}"
}

/// Groups events by topic and customer. Keeps their order and strips the fields that identify the run (id and source).
func eventsByCustomer(_ records: [StoredRecord], topic: (String) -> String) -> [String: [String]] {
    var result: [String: [String]] = [:]
    for record in records {
        result["\(topic(record.partition.topic)) \(String(decoding: record.key ?? [], as: UTF8.self))", default: []]
            .append(record.valueText(from: "\"type\":") ?? record.valueText)
    }
    return result
}

/// Describes the first difference between two runs, or returns nil if there is none.
func firstDifference(_ one: [String: [String]], _ other: [String: [String]]) -> String? {
    for key in Set(one.keys).union(other.keys).sorted() {
        let (left, right) = (one[key] ?? [], other[key] ?? [])
        if left == right { continue }
        let index =
            zip(left, right).enumerated().first { $0.element.0 != $0.element.1 }?.offset ?? min(left.count, right.count)
        return
            "\(key): \(left.count) and \(right.count) events; at \(index):\n  \(index < left.count ? left[index] : "-")\n  \(index < right.count ? right[index] : "-")"
    }
    return nil
}
