// Finds the ids of a page's unreadable orders, which the shop's errors do not name.

struct UnreadableOrders {
    /// How far from a readable order rfmd looks for an id. Refunds and posts take their ids from the same sequence.
    private static let reach = 30

    let api: WooCommerceAPI
    let list: WooCommerceAPI.Query
    /// True for the list of a poll, whose neighbours may be far apart.
    let isPoll: Bool
    /// The ids that the list leaves out.
    let excluded: Set<Int>

    func orders(in page: OrderPage, at offset: Int) -> [PulledOrder] {
        // If a later page begins with an unreadable order, the paging goes back, and the order is reported then.
        let gaps = page.slots.indices.filter { page.slots[$0] == nil && (offset == 0 || page.slots[0] != nil) }
        guard let first = gaps.first, let last = gaps.last else { return [] }
        let (before, after) = (page.slots[..<first].last ?? nil, page.slots[(last + 1)...].first ?? nil)
        // A plugin that fails on the items lets the shop list the ids.
        let query = list.limited(to: gaps.count, at: offset + first).merging(["_fields": "id"]) { $1 }
        var ids = (try? api.orders(query))?.orders.map(\.id) ?? []
        if ids.isEmpty { ids = failingIDs(count: gaps.count, between: before?.number, and: after?.number) }
        let position = isPoll ? "" : before?.id ?? "0"
        ids += (min(ids.count, gaps.count)..<gaps.count).map { "\(PulledOrder.unnamedPrefix)\(position)+\($0 + 1)" }
        return ids.map { PulledOrder(unreadable: $0, placedAbout: isPoll ? nil : (before ?? after)?.placedAt) }
    }

    /// Requests the likely ids one by one, and returns those that fail.
    private func failingIDs(count: Int, between lower: Int?, and upper: Int?) -> [String] {
        // What a poll finds is mostly new, and so follows the newest readable order.
        let newest =
            isPoll ? (try? PageReader(api, size: 2).page(of: PageReader.newestFirst, at: 0))?.orders.first : nil
        let starts = [lower ?? (isPoll ? nil : 0), newest?.number].compactMap(\.self)
        var (tried, failing) = (excluded, [String]())
        for distance in 1...Self.reach {
            let candidates = starts.map { $0 + distance } + (upper.map { [$0 - distance] } ?? [])
            for id in candidates where id > lower ?? 0 && id < upper ?? .max && tried.insert(id).inserted {
                do { _ = try api.order(String(id)) } catch {
                    if error.mayConcernOneOrder { failing.append(String(id)) }
                    if !error.mayConcernOneOrder || failing.count == count { return failing }
                }
            }
        }
        return failing
    }
}

extension PulledOrder {
    /// WooCommerce's id as a number, to which small distances can be added.
    var number: Int? { Int(id).flatMap { (0 ..< .max / 2).contains($0) ? $0 : nil } }
}
