// Pages through WooCommerce's orders, although the API has only offsets and the list may change between two requests.
// The list is sorted by id, and each page must touch the one before, so an order that stays in the list is never
// skipped. An order that joins or leaves it has a new modification time, so the next poll finds it.

struct OrderPaging: Equatable {
    /// WooCommerce's status `any` leaves out the trash.
    enum List: String { case any, trash }

    var list = List.any
    var offset = 0
    /// The orders up to this id have been passed on.
    var lastID = 0

    var position: String { "\(list.rawValue) \(offset) \(lastID)" }

    /// Returns how many readable orders at the end of this page are to be passed on, and the next page if there is one.
    func advance(over page: OrderPage) throws(PullFailure) -> (newCount: Int, next: OrderPaging?) {
        let (ids, count) = (page.orders.compactMap(\.number), page.slots.count)
        guard zip(ids, ids.dropFirst()).allSatisfy({ $0 < $1 }) else { throw .ignoredPaging }
        var next = self
        if offset > 0 && (page.slots.first??.number ?? .max) > lastID {
            // Orders have left the list, so others may have moved up to before this page.
            next.offset = max(0, offset - max(1, page.size - 1))
            return (0, next)
        }
        // In a list by id, no id is below its offset. A cache that always returns the first page breaks that rule.
        guard offset <= lastID else { throw .ignoredPaging }
        let newCount = ids.count { $0 > lastID }
        // A short page need not be the last, because WooCommerce drops unreadable orders, and plugins limit pages.
        let covered = offset + (newCount == 0 ? page.size : count)
        if count < page.size && covered >= page.total ?? 0 {
            return (newCount, list == .any ? OrderPaging(list: .trash) : nil)
        }
        next.offset += max(1, count - 1)
        next.lastID = max(lastID, ids.last ?? 0)
        return (newCount, next)
    }
}

extension OrderPaging {
    /// A missing or damaged position means the first page.
    init(position: String?) {
        self.init()
        let words = position?.split(separator: " ") ?? []
        guard words.count == 3, let list = List(rawValue: String(words[0])), let offset = UInt32(words[1]),
            let lastID = Int(words[2]), lastID >= 0
        else { return }
        (self.list, self.offset, self.lastID) = (list, Int(offset), lastID)
    }
}
