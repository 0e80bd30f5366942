// Fetches a WooCommerce shop's orders, one page at a time, as records for the format `woocommerce`.
import HTTPClient
import Model

package final class WooCommerceSource: DeletingSource {
    private static let maxStalls = 100

    package let api: WooCommerceAPI
    private let pages: PageReader
    private let currency: String
    /// The pages in a row without a new order, for each `since` that is being read. They are not part of the stored
    /// position, so that a new source can go on from there once the shop works again.
    private var stalls: [Int64?: Int] = [:]
    /// Polls leave these out, because halving the page again would cost dozens of requests. The poller looks them up.
    private var unreadableIDs: Set<Int> = []

    /// `currency` is the base currency.
    package init(_ api: WooCommerceAPI, currency: String) {
        (self.api, pages, self.currency) = (api, PageReader(api), currency)
    }

    package func now() throws(PullFailure) -> Int64 { try api.now() }

    package func read(since: Int64?, from position: String?, _ receive: (PulledOrder) throws(PullFailure) -> Void)
        throws(PullFailure) -> String?
    {
        let paging = OrderPaging(position: position)
        var query = ["status": paging.list.rawValue, "orderby": "id", "order": "asc"]
        if let since {
            query["modified_after"] = Self.modifiedAfter(since)
            query["dates_are_gmt"] = "true"
            if !unreadableIDs.isEmpty {
                query["exclude"] = unreadableIDs.sorted().map(String.init).joined(separator: ",")
            }
        }
        let page = try pages.page(of: query, at: paging.offset)
        let (newCount, next) = try paging.advance(over: page)
        stalls[since] = newCount == 0 && next != nil ? stalls[since, default: 0] + 1 : nil
        if stalls[since, default: 0] > Self.maxStalls { throw .ignoredPaging }
        let unreadable = UnreadableOrders(
            api: api, list: query, isPoll: since != nil, excluded: since == nil ? [] : unreadableIDs)
        for order in page.orders.suffix(newCount) + unreadable.orders(in: page, at: paging.offset) {
            try receive(order)
            guard let id = order.number else { continue }
            if order.isUnreadable { unreadableIDs.insert(id) } else { unreadableIDs.remove(id) }
        }
        return next?.position
    }

    package func lookUp(_ id: String, placedAt: Int64?) throws(PullFailure) -> (order: PulledOrder, isRemoval: Bool) {
        let order = try api.order(id)
        if let number = Int(id) { unreadableIDs.remove(number) }
        return order.map { ($0, false) } ?? (removal(of: id, placedAt: placedAt), true)
    }

    /// The record keeps the order's date, or it would look like an order of today that was cancelled.
    private func removal(of id: String, placedAt: Int64?) -> PulledOrder {
        let date = Self.text(placedAt ?? api.shopTime)
        let json =
            #"{"id":\#(id),"status":"trash","total":"0","currency":"\#(currency)","date_created_gmt":"\#(date)"}"#
        return PulledOrder(id: id, placedAt: placedAt, modifiedAt: nil, value: Array(json.utf8))
    }

    /// The parameter is exclusive. It reaches back another hour, because WordPress passes both it and an order's time
    /// through the shop's zone, which shifts them in the nights when the clocks change.
    static func modifiedAfter(_ since: Int64) -> String { text(max(0, since - 1_000 - 3_600_000)) }

    /// Leaves out the `Z`. Together with `dates_are_gmt`, it would make WooCommerce shift the time.
    private static func text(_ time: Int64) -> String { String(CivilTime.text(time).prefix(19)) }
}
