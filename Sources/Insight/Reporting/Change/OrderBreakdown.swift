// Revenue and orders in a period and an earlier one: in total, by kind of customer, by region, and by each value of the
// orders' dimensions, such as category, store or channel.
import Engine
import Model
import Rules

/// The orders of one group in both periods.
package struct OrderChange: Mergeable {
    private(set) var now = OrderDays.Totals()
    private(set) var before = OrderDays.Totals()
    /// The customers who ordered in either period.
    package private(set) var customers = 0
    private(set) var orders = PairedSums()
    private(set) var revenue = PairedSums()

    /// The change in revenue, in minor units.
    package var difference: Int128 { now.revenue - before.revenue }

    fileprivate mutating func add(customer: OrderBreakdown.Purchases) {
        guard customer.now.orders + customer.before.orders > 0 else { return }
        now.add(customer.now)
        before.add(customer.before)
        customers += 1
        orders.addCustomer(recent: Double(customer.now.orders), earlier: Double(customer.before.orders))
        revenue.addCustomer(
            recent: Double(Int64(clamping: customer.now.revenue)),
            earlier: Double(Int64(clamping: customer.before.revenue)))
    }

    package mutating func add(_ other: OrderChange) {
        now.add(other.now)
        before.add(other.before)
        customers += other.customers
        orders.add(other.orders)
        revenue.add(other.revenue)
    }
}

package struct OrderBreakdown: Mergeable {
    /// The groups of the region attribute or of one dimension.
    struct Split: Mergeable {
        /// An order counts with its whole amount for each of its values.
        fileprivate(set) var values = TextTable(emptyRow: OrderChange())
        /// The orders that have a value, each counted once.
        fileprivate(set) var known = OrderChange()
        /// The orders that have several values. rfmd does not know how their amounts divide among them.
        fileprivate(set) var mixed = OrderChange()
        /// The part of `values` that comes from those orders.
        fileprivate(set) var shared = TextTable(emptyRow: OrderChange())

        var hasAmounts: Bool { mixed.customers == 0 }

        mutating func add(_ other: Split) {
            values.add(other.values)
            known.add(other.known)
            mixed.add(other.mixed)
            shared.add(other.shared)
        }
    }

    /// An older division of the customers, which only the API's `customers` keeps. `SplitPart` has replaced it.
    enum CustomerKind: String, CaseIterable {
        /// Their first order came after the earlier period.
        case new
        /// They ordered in both periods.
        case returning
        /// They ordered before the earlier period and in the later one, but not in the earlier one.
        case wonBack = "won_back"
        /// They ordered in the earlier period, but not in the later one.
        case lapsed
    }

    /// One customer's orders.
    struct Purchases {
        var now = OrderDays.Totals()
        var before = OrderDays.Totals()
        /// The day of their first order ever.
        var firstDay = Int64.max
        /// Whether orders of either period may have been rolled up.
        var hasRolledUp = false

        var difference: Int128 { now.revenue - before.revenue }

        mutating func add(net: Int64, isRecent: Bool) {
            let order = OrderDays.Totals(revenue: Int128(net), orders: 1)
            if isRecent { now.add(order) } else { before.add(order) }
        }
    }

    private let periods: PeriodPair
    var days: DayRange { periods.days }
    var earlier: DayRange { periods.earlier }
    private let regionField: Int?
    private(set) var all = OrderChange()
    private(set) var customers = Movers()
    private(set) var kinds: [CustomerKind: OrderChange] = [:]
    private(set) var parts: [SplitPart: OrderChange] = [:]
    /// If set, only the customers who ordered this value in either period are counted, and only in its dimension.
    var focus: (dimension: Int, text: [UInt8])?
    private(set) var regions = Split()
    /// One split for each dimension of the schema.
    private(set) var dimensions: [Split]
    /// False if orders of these periods may have been rolled up, which deletes their dimensions.
    private(set) var hasAllDimensions = true
    /// One customer's values of one dimension. It is a property so that its memory is reused.
    private var occurrences: [(code: UInt32, net: Int64, isRecent: Bool, isShared: Bool)] = []

    /// The periods must not overlap. `region` is the field index of a text attribute.
    init(_ periods: PeriodPair, region: Int?, _ schema: PortraitSchema) {
        (self.periods, regionField) = (periods, region)
        dimensions = schema.dimensions.map { _ in Split() }
    }

    /// Counts one customer. All calls must be for the same shard, and must precede `add`.
    package mutating func count(_ ordinal: Int, _ reader: CustomerReader) {
        if let (dimension, text) = focus {
            let portrait = reader.portrait(of: ordinal)
            let orders = orders(of: ordinal, reader, portrait)
            if orders.contains(where: { has(text, in: dimension, $0, portrait) }) {
                count(dimension, of: orders, portrait)
            }
            return
        }
        let purchases = Self.purchases(of: ordinal, reader, periods)
        if purchases.hasRolledUp { hasAllDimensions = false }
        let part = SplitPart(
            orderedNow: purchases.now.orders > 0, orderedBefore: purchases.before.orders > 0,
            firstDay: purchases.firstDay, periods)
        guard let part else { return }
        let kind: CustomerKind =
            switch part {
            case .both: .returning
            case .onlyBefore: .lapsed
            case .new, .onlyNow: purchases.firstDay > earlier.upperBound ? .new : .wonBack
            }
        parts[part, default: OrderChange()].add(customer: purchases)
        all.add(customer: purchases)
        customers.add(reader.id(of: ordinal), now: purchases.now.revenue, before: purchases.before.revenue)
        kinds[kind, default: OrderChange()].add(customer: purchases)
        guard regionField != nil || !dimensions.isEmpty else { return }
        let portrait = reader.portrait(of: ordinal)
        if let code = regionField.flatMap(portrait.attribute) {
            regions.known.add(customer: purchases)
            regions.values.update(code: UInt32(code), portrait) { $0.add(customer: purchases) }
        }
        if dimensions.isEmpty { return }
        let orders = orders(of: ordinal, reader, portrait)
        for dimension in dimensions.indices { count(dimension, of: orders, portrait) }
    }

    static func purchases(of ordinal: Int, _ reader: CustomerReader, _ periods: PeriodPair) -> Purchases {
        let (days, earlier, rolledUp) = (periods.days, periods.earlier, reader.rolledUpDays(of: ordinal))
        var purchases = Purchases(firstDay: rolledUp?.lowerBound ?? .max)
        func add(_ day: Int64, _ net: Int64) {
            purchases.firstDay = min(purchases.firstDay, day)
            if days.contains(day) || earlier.contains(day) { purchases.add(net: net, isRecent: days.contains(day)) }
        }
        reader.forEachOrder(of: ordinal) { day, net, isCounted in if isCounted { add(day, net) } }
        for refund in periods.isBeforeRefunds ? reader.refunds(of: ordinal) : [] {
            if refund.isWhole {
                add(refund.day, refund.amount)
            } else if days.contains(refund.day) {
                purchases.now.revenue += Int128(refund.amount)
            } else if earlier.contains(refund.day) {
                purchases.before.revenue += Int128(refund.amount)
            }
        }
        if let rolledUp, rolledUp.overlaps(days) || rolledUp.overlaps(earlier) {
            purchases.hasRolledUp = true
            reader.forEachArchivedOrder(of: ordinal, add)
        }
        return purchases
    }

    /// Returns the customer's orders of both periods. Before refunds, their `net` is their whole amount.
    private func orders(of ordinal: Int, _ reader: CustomerReader, _ portrait: Portrait) -> [Portrait.Order] {
        var orders = portrait.orders
        if periods.isBeforeRefunds {
            let refunds = reader.refunds(of: ordinal)
            let amounts = Dictionary(refunds.map { ($0.key, $0.amount) }, uniquingKeysWith: +)
            for index in orders.indices { orders[index].net += amounts[orders[index].key] ?? 0 }
            orders += refunds.filter(\.isWhole).map {
                Portrait.Order(key: $0.key, time: $0.time, day: $0.day, net: $0.amount)
            }
        }
        return orders.filter { days.contains($0.day) || earlier.contains($0.day) }
    }

    private func has(_ text: [UInt8], in dimension: Int, _ order: Portrait.Order, _ portrait: Portrait) -> Bool {
        portrait.values(of: order, dimension: dimension).contains {
            portrait.text(withCode: $0.code).elementsEqual(text)
        }
    }

    private mutating func count(_ dimension: Int, of orders: [Portrait.Order], _ portrait: Portrait) {
        var (known, mixed) = (Purchases(), Purchases())
        occurrences.removeAll(keepingCapacity: true)
        for order in orders {
            let (values, isRecent) = (portrait.values(of: order, dimension: dimension), days.contains(order.day))
            if !values.isEmpty { known.add(net: order.net, isRecent: isRecent) }
            if values.count > 1 { mixed.add(net: order.net, isRecent: isRecent) }
            for value in values { occurrences.append((value.code, order.net, isRecent, values.count > 1)) }
        }
        dimensions[dimension].known.add(customer: known)
        dimensions[dimension].mixed.add(customer: mixed)
        occurrences.sort { $0.code < $1.code }
        var (purchases, shared) = (Purchases(), Purchases())
        for (index, (code, net, isRecent, isShared)) in occurrences.enumerated() {
            purchases.add(net: net, isRecent: isRecent)
            if isShared { shared.add(net: net, isRecent: isRecent) }
            if index + 1 < occurrences.count && occurrences[index + 1].code == code { continue }
            dimensions[dimension].values.update(code: code, portrait) { $0.add(customer: purchases) }
            // Every value gets a row, so that both tables list them in the same order.
            dimensions[dimension].shared.update(code: code, portrait) { $0.add(customer: shared) }
            (purchases, shared) = (Purchases(), Purchases())
        }
    }

    /// Adds the counts of another shard, which must have been created with the same arguments.
    package mutating func add(_ other: OrderBreakdown) {
        all.add(other.all)
        customers.add(other.customers)
        for (kind, change) in other.kinds { kinds[kind, default: OrderChange()].add(change) }
        for (part, change) in other.parts { parts[part, default: OrderChange()].add(change) }
        regions.add(other.regions)
        dimensions.add(other.dimensions)
        hasAllDimensions = hasAllDimensions && other.hasAllDimensions
    }
}
