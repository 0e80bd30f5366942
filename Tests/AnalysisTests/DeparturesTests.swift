// Tests that departures (merges and erasures of customer ids) are applied to the earlier events collected for an
// analysis, and that a sample keeps all events of a merged customer together.
import Codec
import Engine
import Model
import Testing

@testable import Analysis

@Suite struct DeparturesTests {
    private func order(_ customer: String, in log: inout EventLog) {
        Array(customer.utf8).withUnsafeBytes { id in
            log.add(
                EngineInput(
                    kind: .purchase, customer: id, event: id, order: id, occurredAt: 1_700_000_000_000, amount: 1))
        }
    }

    @Test func earlierEventsFollowAChainOfMergesOrAreErased() {
        var log = EventLog()
        for id in ["a", "b", "x", "y"] { order(id, in: &log) }
        for (old, survivor) in [("a", "b"), ("b", "c"), ("x", "y")] {
            log.merge(Array(old.utf8), into: Array(survivor.utf8))
        }
        for id in ["y", "x"] { Array(id.utf8).withUnsafeBytes { log.add(ControlRecord(.erase), of: $0) } }
        order("x", in: &log)
        log.applyDepartures()
        for id in ["a", "y"] { order(id, in: &log) }
        var ids: [String] = []
        log.forEachEvent { _, id in ids.append(String(decoding: id, as: UTF8.self)) }
        #expect(ids == ["c", "c", "x", "c"])
    }

    @Test func aSampleKeepsAMergedPersonTogether() {
        var log = EventLog()
        for number in 0..<500 {
            for id in ["guest\(number)", "account\(number)"] { order(id, in: &log) }
            log.merge(Array("guest\(number)".utf8), into: Array("account\(number)".utf8))
        }
        log.applyDepartures()
        var sample = EventSample(maxCustomers: 100)
        sample.add(log)
        let sizes = Dictionary(grouping: sample.events, by: \.customer).values.map(\.count)
        #expect(sample.share < 1 && Set(sizes) == [2])
    }
}
