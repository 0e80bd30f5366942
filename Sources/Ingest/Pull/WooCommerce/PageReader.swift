// Reads a page of WooCommerce's orders although the shop may fail on one order, or on so many at once. A page that fails
// is halved, down to single orders. That happens only while the shop returns other orders, so that an outage stays one.

struct OrderPage {
    /// The orders in their order, with nil for each on which the shop fails.
    var slots: [PulledOrder?]
    /// How many orders were requested.
    var size: Int
    /// The length of the whole list, if the shop states it.
    var total: Int?

    var orders: [PulledOrder] { slots.compactMap(\.self) }
}

final class PageReader {
    static let newestFirst = ["orderby": "id", "order": "desc"]
    /// WooCommerce allows no more.
    static let largestSize = 100
    /// After this many pages, a host that was too slow is tried with twice the size.
    private static let pagesBeforeDoubling = 20

    private let api: WooCommerceAPI
    private var size: Int
    private var pagesAtThisSize = 0

    init(_ api: WooCommerceAPI, size: Int = largestSize) { (self.api, self.size) = (api, size) }

    func page(of list: WooCommerceAPI.Query, at offset: Int) throws(PullFailure) -> OrderPage {
        if pagesAtThisSize == Self.pagesBeforeDoubling { resize(to: min(2 * size, Self.largestSize)) }
        while true {
            do {
                let (orders, total) = try api.orders(list.limited(to: size, at: offset))
                pagesAtThisSize += 1
                return OrderPage(slots: orders, size: size, total: total)
            } catch {
                try requireOtherOrders(after: error)
                // A page needs two orders, because its first one only shows that it touches the page before.
                if size > 2 {
                    resize(to: max(2, size / 2))
                    continue
                }
                let page = try singleOrders(of: list, at: offset, after: error)
                if page.orders.count < page.slots.count { resize(to: Self.largestSize) }
                return page
            }
        }
    }

    private func resize(to newSize: Int) { (size, pagesAtThisSize) = (newSize, 0) }

    /// Makes a page of the order at `offset`, the unreadable ones that follow it, and the next readable one.
    private func singleOrders(of list: WooCommerceAPI.Query, at offset: Int, after failure: PullFailure)
        throws(PullFailure) -> OrderPage
    {
        var page = OrderPage(slots: [], size: 0)
        while page.slots.count < 2 || page.slots[page.slots.count - 1] == nil {
            if page.slots.count - page.orders.count > PulledOrder.maxUnreadable { throw .tooManyUnreadable }
            page.size += 1
            do {
                let (orders, total) = try api.orders(list.limited(to: 1, at: offset + page.slots.count))
                page.total = total
                // WooCommerce itself drops some unreadable orders, so only the total shows the end.
                if orders.isEmpty && offset + page.slots.count >= total ?? 0 { break }
                page.slots.append(orders.first)
            } catch {
                try requireOtherOrders(after: error)
                page.slots.append(nil)
            }
        }
        // If the list has moved between these requests, an order may have slipped through.
        if case let first?? = page.slots.first,
            try api.orders(list.limited(to: 1, at: offset)).orders.first?.id != first.id
        {
            throw failure
        }
        return page
    }

    /// Throws the failure unless the shop returns some order. It tries three, because any of them may be unreadable.
    private func requireOtherOrders(after failure: PullFailure) throws(PullFailure) {
        guard failure.mayConcernOneOrder else { throw failure }
        for (order, offset) in [("asc", 0), ("desc", 0), ("desc", PulledOrder.maxUnreadable)] {
            let other = try? api.orders(["orderby": "id", "order": order].limited(to: 1, at: offset))
            if other?.orders.isEmpty == false { return }
        }
        throw failure
    }
}

extension WooCommerceAPI.Query {
    func limited(to size: Int, at offset: Int) -> Self {
        merging(["per_page": String(size), "offset": String(offset)]) { $1 }
    }
}
