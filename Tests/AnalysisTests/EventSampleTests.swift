// Tests that the sample of a large shop is bounded, keeps all events of each sampled customer, and does not depend on
// what happens after the cut (the end of the training period).
import Engine
import Model
import TestSupport
import Testing

@testable import Analysis

@Suite struct EventSampleTests {
    private let orders = SampleOrder.shop(customers: 1_000, days: 365)

    private func sample(_ orders: [SampleOrder], into empty: EventSample) -> EventSample {
        var sample = empty
        for order in orders {
            Array(order.customer.utf8).withUnsafeBytes { id in
                sample.add(
                    EngineInput(kind: .purchase, customer: id, event: id, order: id, occurredAt: order.time, amount: 1))
            }
        }
        return sample
    }

    @Test func aSampleIsBoundedAndKeepsAllEventsOfItsCustomers() {
        let forwards = sample(orders, into: EventSample(maxCustomers: 200))
        let kept = Set(forwards.events.map(\.customer))
        #expect((100...200).contains(kept.count) && forwards.share == 0.125)
        #expect(forwards.events.count == orders.count { kept.contains(Digest(of: Array($0.customer.utf8)).high) })
        #expect(forwards.lastOrderAt == orders.last?.time)
        #expect(Set(sample(orders.reversed(), into: EventSample(maxCustomers: 200)).events.map(\.customer)) == kept)
        #expect((100...300).contains(sample(orders, into: EventSample(maxEvents: 300)).events.count))
    }

    @Test func laterCustomersDoNotChangeWhoIsSampled() {
        let cut = SampleOrder("", day: SampleOrder.start + 120).time
        let empty = EventSample(cut: cut, maxCustomers: 200)
        #expect(sample(orders, into: empty).share == 0.5)
        #expect(sample(orders.filter { $0.time <= cut }, into: empty).share == 0.5)
    }
}
