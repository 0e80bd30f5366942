// Compares rfmd's customers with the truth about invented shops, and reduces each difference to the sales that cause it.
import Testing
import Worker

struct Verdict {
    typealias Fault = (person: InventedShop.Person, text: String)

    private var people = 0
    private var excusable = 0
    private var excused: [KnownLimit: Int] = [:]

    /// Returns the people who are not exactly one customer with their orders and their spend, or whose records were
    /// rejected. A person without any sale need not be a customer.
    static func faults(of shop: InventedShop, _ intake: RestartingIntake) -> [Fault] {
        let customers = intake.customers
        return shop.people.compactMap { person in
            let (truth, id) = (shop.purchases(of: person), shop.customerID(of: person))
            let found = customers.filter { person.ids.contains($0.id) }
            let rejections = intake.rejected.filter { input, _ in
                input.record.key.map { person.ids.contains(String(decoding: $0, as: UTF8.self)) }
                    ?? shop.sales.contains { $0.number == input.record.offset && $0.buyer == person }
            }.map(\.reason)
            let buyers = found.filter { $0.orders > 0 || $0.spend != 0 }
            let areOrdersRight =
                buyers.isEmpty
                ? truth.orders == 0
                : buyers.count == 1 && (buyers[0].orders, buyers[0].spend) == truth
                    && buyers[0].id == id ?? buyers[0].id
            if areOrdersRight && rejections.isEmpty && found.count <= 1 { return nil }
            let text = "expected \(id ?? "a customer") with \(truth), found \(found), rejected \(rejections)"
            return (person, text)
        }
    }

    static func limit(excusing fault: Fault, in shop: InventedShop) -> KnownLimit? {
        let sales = shop.sales.filter { $0.buyer == fault.person || $0.payer == fault.person }
        return KnownLimit.allCases.first { limit in sales.contains { limit.applies(to: $0, in: shop) } }
    }

    /// Records an issue for a refused import, and for each fault that no known limit excuses. `again` runs a shop with
    /// fewer sales.
    mutating func judge(
        _ shop: InventedShop, _ result: Result<RestartingIntake, any Error>, seed: UInt64,
        again: (InventedShop) throws -> RestartingIntake
    ) {
        guard case .success(let intake) = result else {
            return Self.report(shop, seed: seed) { smaller in
                do { _ = try again(smaller) } catch { return "\(error)" }
                return nil
            }
        }
        people += shop.people.count
        excusable += shop.people.count { Self.limit(excusing: ($0, ""), in: shop) != nil }
        let ids = Set(shop.people.flatMap(\.ids))
        #expect(intake.customers.allSatisfy { ids.contains($0.id) }, "seed \(seed): \(intake.customers)")
        for fault in Self.faults(of: shop, intake) {
            if let limit = Self.limit(excusing: fault, in: shop) {
                excused[limit, default: 0] += 1
                continue
            }
            Self.report(shop, seed: seed) { smaller in
                guard let intake = try? again(smaller),
                    let remaining = Self.faults(of: smaller, intake).first(where: { $0.person == fault.person }),
                    Self.limit(excusing: remaining, in: smaller) == nil
                else { return nil }
                return "person \(fault.person.index): \(remaining.text)"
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

    /// Removes sales for as long as the shop has the `problem`, and records an issue with what is left.
    private static func report(_ shop: InventedShop, seed: UInt64, problem: (InventedShop) -> String?) {
        var (shop, text) = (shop, problem(shop) ?? "the problem does not repeat")
        for size in [16, 8, 4, 2, 1] {
            for start in stride(from: 0, to: shop.sales.count, by: size).reversed() {
                var smaller = shop
                smaller.sales.removeSubrange(start..<min(start + size, shop.sales.count))
                if let remaining = problem(smaller) { (shop, text) = (smaller, remaining) }
            }
        }
        let heading =
            "\(shop.platform), numbering \(shop.numbering), metadata \(shop.metadata), tracked by \(shop.trackedName) "
            + "less \(shop.untrackedCents), \(shop.history.map(describe) ?? "no import")"
        let lines = ["seed \(seed): \(text)", heading] + shop.sales.map { describe($0, in: shop) }
        Issue.record("\(lines.joined(separator: "\n  "))")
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
