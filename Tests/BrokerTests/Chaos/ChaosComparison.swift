// Compares the events of two runs by customer and partition, and reports lost, duplicated or reordered events with
// their offsets.
import Foundation
import Testing
import Worker

enum ChaosComparison {
    private struct OutputEvent {
        var content: String
        var location: String
    }

    /// Returns one line for each event that occurs in only one run or in a different order.
    static func differences(
        _ records: [StoredRecord], of name: String, from expected: [StoredRecord], of expectedName: String
    ) -> [String] {
        let actualByCustomer = byCustomer(records, name)
        let expectedByCustomer = byCustomer(expected, expectedName)
        var lines: [String] = []
        for key in Set(actualByCustomer.keys).union(expectedByCustomer.keys).sorted() {
            let (actual, expected) = (actualByCustomer[key] ?? [], expectedByCustomer[key] ?? [])
            for change in actual.map(\.content).difference(from: expected.map(\.content)) {
                switch change {
                case .remove(let index, let content, _):
                    lines.append("\(key): lost, at \(expected[index].location) of an uninterrupted run: \(content)")
                case .insert(let index, let content, _):
                    lines.append("\(key): duplicated, reordered or wrong, at \(actual[index].location): \(content)")
                }
            }
        }
        return lines
    }

    /// Groups the events by topic, partition and customer. Keeps their order and strips the fields that identify the
    /// run.
    private static func byCustomer(_ records: [StoredRecord], _ run: String) -> [String: [OutputEvent]] {
        var result: [String: [OutputEvent]] = [:]
        for record in records {
            let text = record.valueText
            let from = text.range(of: "\"type\":")?.lowerBound ?? text.startIndex
            let topic = record.partition.topic.dropFirst(run.count + 1)
            let key = "\(topic) \(record.partition.partition) \(String(decoding: record.key ?? [], as: UTF8.self))"
            result[key, default: []].append(
                OutputEvent(content: String(text[from...]), location: "\(record.partition) offset \(record.offset)"))
        }
        return result
    }
}

/// Checks that the comparison detects the errors that a chaos run must not cause.
@Suite struct ChaosComparisonTests {
    private func record(_ offset: Int64, _ customer: String, _ content: String, _ run: String) -> StoredRecord {
        StoredRecord(
            partition: TopicPartition(topic: "\(run).tier", partition: 1), offset: offset, timestamp: nil,
            key: Array(customer.utf8),
            value: Array("{\"id\":\"\(run)-\(offset)\",\"type\":\"\(content)\"}".utf8), headers: [])
    }

    private func differences(_ change: (inout [StoredRecord]) -> Void) -> [String] {
        let events = [("ann", "up"), ("bob", "up"), ("ann", "down"), ("ann", "up")]
        let baseline = events.enumerated().map { record(Int64($0.offset), $0.element.0, $0.element.1, "baseline") }
        var faulty = events.enumerated().map { record(Int64(2 * $0.offset), $0.element.0, $0.element.1, "chaos") }
        change(&faulty)
        return ChaosComparison.differences(faulty, of: "chaos", from: baseline, of: "baseline")
    }

    @Test func reportsLostDuplicatedAndReorderedDecisions() {
        #expect(differences { _ in } == [])
        #expect(differences { $0.swapAt(0, 1) } == [], "the order between customers is not guaranteed")
        #expect(differences { $0.remove(at: 1) }.map { $0.hasPrefix("tier 1 bob: lost, at baseline.tier") } == [true])
        let duplicated = differences { $0.append($0[1]) }
        #expect(
            duplicated.count == 1 && duplicated[0].contains("tier 1 bob: duplicated")
                && duplicated[0].contains("offset 2"))
        #expect(differences { $0.swapAt(0, 2) }.count >= 2)
        #expect(differences { $0[3].partition.partition = 2 }.count == 2)
    }
}
