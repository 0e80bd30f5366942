// Tests the index from orders to their customers. Each source has its own entries, which are kept for as long as the
// order is.
import Testing

@testable import Worker

@Suite struct OwnerBookTests {
    private static let day: Int64 = 86_400_000

    private func owner(_ book: OrderOwnerIndex, _ order: String, _ shop: String) -> String? {
        Array(order.utf8).withUnsafeBytes { book.owner(of: $0, source: shop) }.map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    private func remember(_ book: OrderOwnerIndex, _ customer: String, _ order: String, _ shop: String) {
        Array(customer.utf8).withUnsafeBytes { customer in
            Array(order.utf8).withUnsafeBytes { book.remember(owner: customer, of: $0, source: shop) }
        }
    }

    @Test func whoOrderedFirstKeepsTheOrder() {
        let book = OrderOwnerIndex()
        remember(book, "ann@example.com", "1001", "north")
        remember(book, "4711", "1001", "north")
        remember(book, "bob", "1001", "south")
        #expect(owner(book, "1001", "north") == "ann@example.com")
        #expect(owner(book, "1001", "south") == "bob")
        #expect(owner(book, "1002", "north") == nil)
        #expect(book.takeNotes().count == 2)
        #expect(book.takeNotes().isEmpty)
    }

    /// An anonymous sale at a till is attributed to the customer who claims it later.
    @Test func nobodyGivesWayToSomebody() {
        let book = OrderOwnerIndex()
        for customer in ["-", "-", "ann", "-", "bob"] { remember(book, customer, "1001", "north") }
        #expect(owner(book, "1001", "north") == "ann")
        #expect(book.takeNotes().count == 2)
    }

    /// An expired order is removed from the index, and a tombstone is written for it.
    @Test func ordersAreForgottenAfterTheirTime() {
        let book = OrderOwnerIndex()
        let now = 500 * OwnerBookTests.day
        let order = Array("1001".utf8)
        book.learn(Array("ann".utf8), of: order, source: "north", at: 99 * OwnerBookTests.day, now: now)
        #expect(owner(book, "1001", "north") == nil)
        #expect(book.takeNotes() == [.owner(source: "north", order: order, customer: nil)])
        book.learn(Array("ann".utf8), of: order, source: "north", at: 101 * OwnerBookTests.day, now: now)
        #expect(owner(book, "1001", "north") == "ann")
        book.learn(nil, of: order, source: "north", at: now, now: now)
        #expect(owner(book, "1001", "north") == nil)
        #expect(book.takeNotes().isEmpty)
    }
}
