// Tests the index that maps orders to their customers. Each source has its own entries, and an entry is retained for as
// long as its order.
import Testing

@testable import Worker

@Suite struct OrderOwnerIndexTests {
    private static let day: Int64 = 86_400_000

    private func owner(_ index: OrderOwnerIndex, _ order: String, _ shop: String) -> String? {
        Array(order.utf8).withUnsafeBytes { index.owner(of: $0, source: shop) }.map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    private func remember(_ index: OrderOwnerIndex, _ customer: String, _ order: String, _ shop: String) {
        Array(customer.utf8).withUnsafeBytes { customer in
            Array(order.utf8).withUnsafeBytes { index.remember(owner: customer, of: $0, source: shop) }
        }
    }

    @Test func firstCustomerKeepsTheOrder() {
        let index = OrderOwnerIndex()
        remember(index, "ann@example.com", "1001", "north")
        remember(index, "4711", "1001", "north")
        remember(index, "bob", "1001", "south")
        #expect(owner(index, "1001", "north") == "ann@example.com")
        #expect(owner(index, "1001", "south") == "bob")
        #expect(owner(index, "1002", "north") == nil)
        #expect(index.takePendingRecords().count == 2)
        #expect(index.takePendingRecords().isEmpty)
    }

    /// An anonymous point-of-sale order, whose owner is stored as `-`, is attributed to the first customer who claims
    /// it.
    @Test func namedCustomerReplacesAnAnonymousOwner() {
        let index = OrderOwnerIndex()
        for customer in ["-", "-", "ann", "-", "bob"] { remember(index, customer, "1001", "north") }
        #expect(owner(index, "1001", "north") == "ann")
        #expect(index.takePendingRecords().count == 2)
    }

    /// An expired order is removed from the index, and a tombstone is written for it.
    @Test func expiredOrdersAreRemovedFromTheIndex() {
        let index = OrderOwnerIndex()
        let now = 500 * OrderOwnerIndexTests.day
        let order = Array("1001".utf8)
        index.load(Array("ann".utf8), of: order, source: "north", at: 99 * OrderOwnerIndexTests.day, now: now)
        #expect(owner(index, "1001", "north") == nil)
        #expect(index.takePendingRecords() == [.owner(source: "north", order: order, customer: nil)])
        index.load(Array("ann".utf8), of: order, source: "north", at: 101 * OrderOwnerIndexTests.day, now: now)
        #expect(owner(index, "1001", "north") == "ann")
        index.load(nil, of: order, source: "north", at: now, now: now)
        #expect(owner(index, "1001", "north") == nil)
        #expect(index.takePendingRecords().isEmpty)
    }

    /// Until the state topic is compacted, it can hold an expired record and a recent one for the same order.
    @Test func aRecentRecordCancelsTheTombstoneOfAnExpiredOne() {
        let index = OrderOwnerIndex()
        let now = 500 * OrderOwnerIndexTests.day
        let (renewed, expired) = (Array("1001".utf8), Array("1002".utf8))
        for order in [renewed, expired] { index.load(Array("ann".utf8), of: order, source: "north", at: 0, now: now) }
        index.load(Array("ann".utf8), of: renewed, source: "north", at: now, now: now)
        #expect(owner(index, "1001", "north") == "ann")
        #expect(index.takePendingRecords() == [.owner(source: "north", order: expired, customer: nil)])
    }
}
