// Gives rules and queries access to one customer's portrait, which is their profile: attributes, tags, clicks by
// action, and order dimensions such as categories (docs/rules/portraits.md). A field is the index of a name in
// `PortraitSchema`, and a code identifies a string in the shard's string table.
import Model

/// A view of one customer at one point in time. The owner reuses one instance and calls `load` for each customer, so
/// that reading allocates nothing. The strings and items are valid until the engine's state changes or the next
/// customer is loaded.
package final class Portrait {
    /// An order that has not been fully refunded.
    package struct Order {
        package var key: UInt64
        package var time: Int64
        package var day: Int64
        /// The amount after refunds, in minor units.
        package var net: Int64

        package init(key: UInt64, time: Int64, day: Int64, net: Int64) {
            (self.key, self.time, self.day, self.net) = (key, time, day, net)
        }
    }

    package typealias OrderLoader = (_ ordinal: Int, _ orders: inout [Order]) -> Void

    private var items = UnsafeBufferPointer<PortraitItem>(start: nil, count: 0)
    private var texts = UnsafeBufferPointer<PortraitText>(start: nil, count: 0)
    private let zone: ZoneCalendar
    private let loadOrders: OrderLoader
    private let loadLastPlaced: (_ ordinal: Int) -> Int64
    private var ordinal = 0
    /// The calendar day as of which the customer is evaluated.
    package private(set) var day: Int64 = 0
    private var loadedOrders: [Order] = []
    private var hasLoadedOrders = false
    private var occurrences: [(code: UInt32, time: Int64)] = []

    /// `zone` must outlive the portrait.
    package init(zone: ZoneCalendar, loadOrders: @escaping OrderLoader, loadLastPlaced: @escaping (Int) -> Int64) {
        self.loadLastPlaced = loadLastPlaced
        (self.zone, self.loadOrders) = (zone, loadOrders)
    }

    package func load(
        _ ordinal: Int, items: UnsafeBufferPointer<PortraitItem>, texts: UnsafeBufferPointer<PortraitText>, day: Int64
    ) {
        (self.ordinal, self.items, self.texts, self.day, hasLoadedOrders) = (ordinal, items, texts, day, false)
        assumedTags = nil
    }

    // MARK: Attributes and tags

    /// Returns the stored form of an attribute (see `PortraitValue.integer`), or the code of its text.
    package func attribute(_ field: Int) -> Int64? { items.value(ofAttribute: field) }

    /// Returns a flag or a consent.
    package func flag(_ field: Int) -> Bool? { attribute(field).map { $0 != 0 } }

    /// Returns a text or a contact attribute.
    package func text(_ field: Int) -> UnsafeRawBufferPointer? { attribute(field).map { text(withCode: UInt32($0)) } }

    /// Returns the string with this code. Within one shard, equal strings have equal codes, except for contact details
    /// such as names.
    package func text(withCode code: UInt32) -> UnsafeRawBufferPointer { texts[Int(code)].bytes }

    /// Returns the number of full years since a date attribute, or nil if the date is absent or in the future.
    package func years(since field: Int) -> Int64? {
        guard let date = attribute(field) else { return nil }
        let elapsed = CalendarDate(day: day, isYearly: false).digits - date
        return elapsed < 0 ? nil : elapsed / 10_000
    }

    /// Returns the next day on which `years(since:)` changes.
    func nextAnniversary(of field: Int) -> Int64? {
        guard let date = attribute(field) else { return nil }
        let year = date / 10_000 + (years(since: field).map { $0 + 1 } ?? 0)
        return Anniversary.day(of: date, in: year)
    }

    /// Bit n is set if the customer has tag n.
    /// Replaces the stored tags until the next `load`, for a preview of new rules.
    package var assumedTags: UInt32?

    package var tags: UInt32 { assumedTags ?? items.index(of: .tags).map { UInt32(items[$0].value) } ?? 0 }

    // MARK: Actions

    package func clicks(ofAction field: Int, days: Int64) -> Int64 {
        items[items.clicks(ofAction: field)].reduce(0) { zone.day(of: $1.time) > day - days ? $0 + $1.value : $0 }
    }

    /// Returns the next day on which `clicks(ofAction:days:)` decreases.
    func nextExpiry(ofAction field: Int, days: Int64) -> Int64? {
        items[items.clicks(ofAction: field)].lazy.map { [zone] in zone.day(of: $0.time) + days }
            .filter { [day] in $0 > day }.min()
    }

    /// Returns the time of the latest click with this action, in ms.
    package func latestClick(ofAction field: Int) -> Int64? { items[items.clicks(ofAction: field)].last?.time }

    // MARK: Orders

    /// The time of the latest order that is pending or was paid, even if it was refunded later, or `.min`.
    var lastPlaced: Int64 { loadLastPlaced(ordinal) }

    /// The customer's retained orders, unsorted and excluding fully refunded ones.
    package var orders: [Order] {
        if !hasLoadedOrders {
            loadedOrders.removeAll(keepingCapacity: true)
            loadOrders(ordinal, &loadedOrders)
            hasLoadedOrders = true
        }
        return loadedOrders
    }

    /// Returns an order's values in one dimension. Pass an item's `code` to `text(withCode:)` to get its string.
    package func values(of order: Order, dimension: Int) -> Slice<UnsafeBufferPointer<PortraitItem>> {
        items[items.values(ofOrder: order.key, dimension: dimension)]
    }

    /// Returns the local hour in which an order was placed, from 0 to 23.
    package func hour(of order: Order) -> Int { zone.hour(of: order.time) }

    /// Returns the local weekday on which an order was placed, from 1 for Monday to 7 for Sunday.
    package func weekday(of order: Order) -> Int {
        Int(order.day + 3 - 7 * CivilTime.floorDivide(order.day + 3, 7)) + 1
    }

    /// Returns the code of the dimension value that appears in the most orders over the last `days` days.
    package func top(_ dimension: Int, days: Int64) -> UInt32? {
        occurrences.removeAll(keepingCapacity: true)
        for order in orders where order.day > day - days {
            for item in values(of: order, dimension: dimension) { occurrences.append((item.code, order.time)) }
        }
        occurrences.sort { $0 < $1 }
        var best: (code: UInt32, rank: (count: Int, time: Int64))?
        var count = 0
        for (index, (code, time)) in occurrences.enumerated() {
            count += 1
            if index + 1 < occurrences.count && occurrences[index + 1].code == code { continue }
            defer { count = 0 }
            if let best {
                if (count, time) < best.rank { continue }
                let isTie = (count, time) == best.rank
                if isTie && text(withCode: best.code).lexicographicallyPrecedes(text(withCode: code)) { continue }
            }
            best = (code, (count, time))
        }
        return best?.code
    }
}
