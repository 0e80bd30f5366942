// A shop in Berlin with random orders and random moves between rungs (customer segments) from 2021-11-10 to 2024-03-20.
// It also provides the naive computations that tests compare its reports with.
import Codec
import Engine
import HTTPServer
import History
import Model
import Rules
import ShopSupport
import Testing

@testable import Cockpit
@testable import Reporting

struct ShopWithPast {
    enum Source: CaseIterable {
        /// The data comes from files. The last day is complete, and an archive keeps the old orders that the state has
        /// rolled up into totals.
        case files
        /// The data comes from a daemon. It is noon on the last day, and rolled-up orders are known only as totals.
        case daemon
    }

    typealias Order = (customer: String, day: Int64, hour: Int64, amount: Int64)

    static let (opening, today) = (day("2021-11-10"), day("2024-03-20"))
    static let rungs = ["best", "churned", "lost", "other"]
    private static let hour: Int64 = 3_600_000
    private static let zone = ZoneTable(
        name: "Europe/Berlin",
        transitions: ["2022-03-27", "2022-10-30", "2023-03-26", "2023-10-29"].map { (day($0) * 24 + 1) * hour },
        offsets: [1, 2, 1, 2, 1].map { $0 * hour })

    let source: Source
    let shop: TestShop
    let history: HistoryQueries
    /// The orders, oldest first. The fully refunded orders that the shop also receives are left out.
    let orders: [Order]
    /// Each customer's rung at the end of each day. These moves are random, and unrelated to the orders.
    let rungsByDay: [Int64: [String: String]]

    static func day(_ date: String) -> Int64 { (CivilTime.parse(date + "T00:00:00Z") ?? 0) / TestShop.day }

    static func days(_ first: String, _ last: String) -> DayRange { day(first)...day(last) }

    private static func time(_ day: Int64, _ hour: Int64) -> Int64 {
        zone.timestamp(ofLocal: (day * 24 + hour) * ShopWithPast.hour + 1_800_000)
    }

    init(_ source: Source) throws {
        let (opening, today) = (ShopWithPast.opening, ShopWithPast.today)
        var random = SplitMix64(seed: 7)
        func next(_ count: Int64) -> Int64 { Int64(random.next() % UInt64(count)) }
        // Two orders have a mistyped year. The others are close to midnight, where a wrong UTC offset would move them
        // to another day.
        var orders: [Order] = [
            ("typo1", ShopWithPast.day("2001-05-05"), 0, 900), ("typo2", ShopWithPast.day("2012-05-05"), 0, 900),
        ]
        for day in opening...today {
            for hour: Int64 in source == .daemon && day == today ? [0, 0] : [0, 0, 23] {
                orders.append(("c\(next(1 + next(30 + (day - opening) / 3)))", day, hour, 1 + next(90)))
            }
        }
        self.source = source
        self.orders = orders
        let store = try HistoryStore(":memory:", .init(days: 10_000, bytes: 1 << 30))
        history = HistoryQueries(store, nil) { _ in }
        shop = try ShopWithPast.shop(orders, source)

        let customers = Set(orders.map(\.customer)).sorted()
        var (batch, now, rungsByDay) = (HistoryBatch(), [String: String](), [Int64: [String: String]]())
        for day in opening...today {
            for hour: Int64 in [0, 0, 9, 23] {
                let (customer, to) = (customers[Int(next(Int64(customers.count)))], ShopWithPast.rungs[Int(next(4))])
                if now[customer] == to { continue }
                batch.changes.append(
                    Change(
                        at: ShopWithPast.time(day, hour), day: day, customer: Array(customer.utf8), kind: .rung,
                        subject: "tier", from: now[customer], to: to, cause: .event, version: "v1"))
                now[customer] = to
            }
            rungsByDay[day] = now
        }
        self.rungsByDay = rungsByDay
        try store.write(batch)
        let counts: HistoryStore.Counts = (rungsByDay[today - 1] ?? [:]).values.reduce(into: [:]) {
            $0[$1, default: 0] += 1
        }
        try store.fillInRungCounts("tier", backTo: opening, from: today, counts, endOf: ShopWithPast.zone.end)
        shop.cockpit.history = history
    }

    private static func shop(_ orders: [Order], _ source: Source) throws -> TestShop {
        let rules = ["orders_total >= 12", "orders_total == 1", "orders_total == 2", nil]
        let tier = LadderSource(name: "tier", rungs: zip(rungs, rules).map { .init(name: $0, rule: $1) })
        let version = Version.shop(ladders: [tier], zone: zone)
        let engine = try version.makeEngine()
        if source == .files { engine.archive = OrderArchive() }
        func apply(_ kind: EngineInput.Kind, _ order: Order, id: String, amount: Int64?) {
            let occurredAt = time(order.day, order.hour)
            let at = max(occurredAt, time(opening, 0))
            engine.skip(to: at)
            let outcome = engine.send(
                kind, order.customer, id: "\(kind) \(id)", order: id, at: occurredAt, arrivingAt: at, amount: amount)
            #expect(outcome == .accepted)
        }
        for (index, order) in orders.enumerated() {
            apply(.purchase, order, id: "o\(index)", amount: order.amount * 100)
            guard index % 20 == 19 else { continue }
            // A fully refunded order must not appear in any metric.
            apply(.purchase, order, id: "r\(index)", amount: 5_000)
            apply(.refund, order, id: "r\(index)", amount: nil)
        }
        engine.skip(to: source == .files ? zone.end(of: today) : time(today, 12))
        return TestShop([engine], version)
    }

    // MARK: Naive computations

    var lastWholeDay: Int64 { source == .files ? ShopWithPast.today : ShopWithPast.today - 1 }

    /// Returns the orders placed on these days, or nil if some of them are no longer available to the cockpit, which is
    /// the service that computes the reports.
    func orders(in days: DayRange) -> [Order]? {
        days.lowerBound < firstKnownDay ? nil : orders.filter { days.contains($0.day) }
    }

    /// The first day for which the cockpit has every order. With an archive, this is the opening day. Otherwise it is
    /// the day after the last rolled-up order.
    var firstKnownDay: Int64 {
        source == .files ? ShopWithPast.opening : (shop.cockpit.lastRolledUpDay ?? .max - 1) + 1
    }

    func revenue(_ days: DayRange) -> Double? { orders(in: days).map(ShopWithPast.sum) }

    static func sum(_ orders: [Order]) -> Double { Double(orders.reduce(0) { $0 + $1.amount }) }

    func buyers(_ days: DayRange, minOrders: Int = 1) -> Set<String>? {
        orders(in: days).map {
            Set(Dictionary(grouping: $0, by: \.customer).filter { $0.value.count >= minOrders }.keys)
        }
    }

    func repeatRate(_ days: DayRange) -> Double? {
        buyers(days).map { ShopWithPast.share(buyers(days, minOrders: 2)?.count ?? 0, of: $0.count) }
    }

    static func share(_ part: Int, of whole: Int) -> Double { Double(part) / Double(whole) }

    func newCustomers(_ days: DayRange) -> Set<String> {
        Set(Dictionary(grouping: orders, by: \.customer).filter { days.contains($0.value[0].day) }.keys)
    }

    /// Returns the customers whom the rules put on a rung today, based on their order counts. This is independent of
    /// `rungsByDay`.
    func customers(on rung: String) -> Set<String> {
        let byCustomer = Dictionary(grouping: orders, by: \.customer).mapValues(\.count)
        return Set(
            byCustomer.filter { rung == ($0.value >= 12 ? "best" : [1: "churned", 2: "lost"][$0.value] ?? "other") }
                .keys)
    }

    /// Returns the customers who became lost during `days`, and the churn rate. The rate excludes customers who were
    /// already lost at the start.
    func churn(_ days: DayRange) -> (customers: Set<String>, rate: Double)? {
        guard let before = rungsByDay[days.lowerBound - 1], let after = rungsByDay[days.upperBound] else { return nil }
        func isLost(_ rung: String?) -> Bool { rung == "lost" || rung == "churned" }
        let kept = before.keys.filter { !isLost(before[$0]) }
        let lost = kept.filter { isLost(after[$0]) }
        return (Set(lost), ShopWithPast.share(lost.count, of: kept.count))
    }

    // MARK: Requests

    /// Returns the customers that a metric's link selects, or nil if the metric has no link.
    func linked(_ metric: TestShop.JSON) throws -> Set<String>? {
        guard var parameters = metric["moved"] as? [String: String] else { return nil }
        (parameters["where"], parameters["limit"]) = (metric.string("where"), "1000")
        return Set(try shop.json("/v1/customers", parameters).objects("rows").compactMap { $0.string("customer_id") })
    }

    func status(_ path: String, _ parameters: [String: String]) -> UInt32 {
        shop.cockpit.handle(HTTPRequest(path, parameters)).status
    }
}
