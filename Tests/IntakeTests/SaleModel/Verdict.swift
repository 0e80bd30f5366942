// Compares rfmd's customers with the truth about invented shops, and reduces each difference to the sales that cause it.
import Testing
import Worker

struct Verdict {
    /// Unless a fault `affectsOrders`, it is only a further customer without orders.
    typealias Fault = (person: InventedShop.Person, affectsOrders: Bool, text: String)

    private var people = 0
    private var excusable = 0
    private var excused: [KnownLimit: Int] = [:]

    /// Returns the people who are not exactly one customer with their orders and their spend, or whose records were
    /// rejected. A person without any sale need not be a customer.
    static func faults(of shop: InventedShop, _ intake: RestartingIntake) -> [Fault] {
        let customers = intake.customers
        // An import leaves out a payment whose dispute was lost, so the dispute's dead letter finds nothing to refund.
        func isLeftOut(_ sale: InventedShop.Sale) -> Bool {
            sale.reports.contains { $0.news == .dispute(isLost: true) && $0.time < shop.history?.exportedAt ?? 0 }
        }
        return shop.people.compactMap { person in
            let (truth, id) = (shop.purchases(of: person), shop.customerID(of: person))
            let found = customers.filter { person.ids.contains($0.id) }
            let rejections = intake.rejected.filter { input, _ in
                input.record.key.map { person.ids.contains(String(decoding: $0, as: UTF8.self)) }
                    ?? shop.sales.contains { $0.number == input.record.offset && $0.buyer == person && !isLeftOut($0) }
            }.map(\.reason)
            let buyers = found.filter { $0.orders > 0 || $0.spend != 0 }
            let areOrdersRight =
                buyers.isEmpty
                ? truth.orders == 0
                : buyers.count == 1 && (buyers[0].orders, buyers[0].spend) == truth
                    && buyers[0].id == id ?? buyers[0].id
            let affectsOrders = !areOrdersRight || !rejections.isEmpty
            if !affectsOrders && found.count <= 1 { return nil }
            let text = "expected \(id ?? "a customer") with \(truth), found \(found), rejected \(rejections)"
            return (person, affectsOrders, text)
        }
    }

    static func limit(excusing fault: Fault, in shop: InventedShop) -> KnownLimit? {
        let sales = shop.sales.filter { $0.buyer == fault.person || $0.payer == fault.person }
        return KnownLimit.allCases.first { limit in
            (limit.affectsOrders || !fault.affectsOrders) && sales.contains { limit.applies(to: $0, in: shop) }
        }
    }

    /// Records an issue for each fault that no known limit excuses. `again` runs a shop with fewer sales.
    mutating func judge(
        _ shop: InventedShop, _ intake: RestartingIntake, seed: UInt64, again: (InventedShop) throws -> RestartingIntake
    ) {
        people += shop.people.count
        excusable += shop.people.count { Self.limit(excusing: ($0, true, ""), in: shop) != nil }
        let ids = Set(shop.people.flatMap(\.ids))
        #expect(intake.customers.allSatisfy { ids.contains($0.id) }, "seed \(seed): \(intake.customers)")
        for fault in Self.faults(of: shop, intake) {
            if let limit = Self.limit(excusing: fault, in: shop) {
                excused[limit, default: 0] += 1
            } else {
                Issue.record("seed \(seed): \(Self.shrink(fault, in: shop, again))")
            }
        }
    }

    func conclude() {
        // A single shop may be excused entirely.
        #expect(people < 100 || excusable * 4 < people, "the known limits would excuse too many people")
        for (limit, count) in excused {
            withKnownIssue("\(limit.rawValue)") { Issue.record("\(count) of \(people) people") }
        }
    }

    /// Removes sales for as long as the person's fault remains, and describes what is left.
    private static func shrink(
        _ fault: Fault, in shop: InventedShop, _ again: (InventedShop) throws -> RestartingIntake
    ) -> String {
        var (shop, text) = (shop, fault.text)
        func remove(_ isRemoved: (InventedShop.Sale) -> Bool) {
            var smaller = shop
            smaller.sales.removeAll(where: isRemoved)
            guard smaller.sales.count < shop.sales.count, let intake = try? again(smaller),
                let remaining = faults(of: smaller, intake).first(where: { $0.person == fault.person }),
                limit(excusing: remaining, in: smaller) == nil
            else { return }
            (shop, text) = (smaller, remaining.text)
        }
        remove { $0.buyer != fault.person }
        remove { $0.buyer != fault.person && $0.payer != fault.person }
        for sale in shop.sales { remove { $0.id == sale.id } }
        let heading =
            "person \(fault.person.index): \(text)\n  \(shop.platform), numbering \(shop.numbering), metadata \(shop.metadata), "
            + "tracked by \(shop.trackedName) less \(shop.untrackedCents), \(shop.history.map(describe) ?? "no import")"
        return ([heading] + shop.sales.map { describe($0, in: shop) }).joined(separator: "\n  ")
    }

    private static func describe(_ history: InventedShop.History) -> String {
        "live from \(history.liveFrom), imported \(history.commands) at \(history.exportedAt) "
            + (history.hasOrderIDs ? "with ids" : "without ids")
    }

    private static func describe(_ sale: InventedShop.Sale, in shop: InventedShop) -> String {
        let traits = [
            ("renewal", sale.isRenewal), ("as a guest", sale.isAsGuest), ("saved card", sale.payer.savesCard),
            ("paid by person \(sale.payer.index)", sale.payer != sale.buyer), ("identified", sale.buyer.isIdentified),
            ("charge without address", !sale.chargeHasAddress),
        ].filter(\.1).map { ", \($0.0)" }
        let deliveries = shop.deliveries(of: sale).map { "\($0.arrival) \($0.report.news)" }
        return
            "id \(sale.id), number \(sale.number), person \(sale.buyer.index), \(sale.cents) at \(sale.placed), \(sale.fate)"
            + traits.joined() + ": "
            + deliveries.joined(separator: ", ").replacing("IntakeTests.InventedShop.Status", with: "")
    }
}
