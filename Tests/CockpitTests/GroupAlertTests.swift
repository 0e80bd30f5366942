// Uses simulated shops to test the alerts about rungs (customer segments) and regions. Steady behaviour must not raise
// an alert, but an injected change must.
import Engine
import Foundation
import History
import Model
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct GroupAlertTests {
    /// The probabilities that a customer orders and clicks on a given day.
    private typealias Rates = (_ customer: Int, _ daysAgo: Int64) -> (order: Double, click: Double)

    @Test func aLargeCountStaysAWholeNumber() {
        let json = JSONWriter()
        Alerts.Alert(id: "rejected", severity: .high, value: 36_893_489).write(to: json)
        #expect(String(decoding: json.out.array, as: UTF8.self).contains(#""value":36893489,"#))
    }

    /// Simulates 600 customers in five regions for 120 days, and saves a scan on each of the last 80 days. Returns the
    /// alerts for each of those days, and the shop in its final state.
    private func simulate(_ rates: Rates) throws -> (alerts: [[Alerts.Alert]], shop: TestShop) {
        let shop = try PortraitShop(fit: TestShop.fit)
        let history = HistoryQueries(try HistoryStore(":memory:", .init(days: 10_000, bytes: 1 << 30)), nil) { _ in }
        var (random, alerts) = (SplitMix64(seed: 11), [[Alerts.Alert]]())
        for daysAgo in (0..<Int64(120)).reversed() {
            let time = TestShop.now - daysAgo * TestShop.day
            for customer in 0..<600 {
                let (order, click) = rates(customer, daysAgo)
                if Double.random(in: 0..<1, using: &random) < click { shop.send(.click, customer, at: time) }
                if Double.random(in: 0..<1, using: &random) < order {
                    shop.send(.purchase, customer, at: time, [.text("region", "r\(customer % 5)")])
                }
            }
            guard daysAgo < 80 else { continue }
            let cockpit = shop.open(at: time).cockpit
            let aggregates = try AggregateScan(followUp: nil, try cockpit.displayFit()).run(cockpit.shards)
            history.save(aggregates, of: AllShards(cockpit.shards))
            let all = try Alerts(DailyAggregates(aggregates, history)).alerts
            alerts.append(all.filter { [RungEngagement.alertID, RegionOrders.alertID].contains($0.id) })
        }
        return (alerts, shop.open())
    }

    #if SLOW_TESTS
    @Test func steadyCustomersRaiseNothing() throws {
        let alerts = try simulate { customer, _ in (0.02 + Double(customer % 7) * 0.04, Double(customer % 11) * 0.06) }
        #expect(alerts.alerts.joined().isEmpty)
    }

    @Test func moreClicksAndFewerOrdersAreFound() throws {
        let alerts = try #require(try simulate { _, daysAgo in daysAgo < 21 ? (0.06, 0.6) : (0.15, 0.3) }.alerts.last)
        let alert = try #require(alerts.first { $0.rung == "active" })
        #expect(alert.condition == "tier == \"active\"" && alert.clicksRise ?? 0 > 0.5)
        #expect(alert.value < 0.8 * (alert.baseline ?? 0))
        // Orders fell equally in all regions, so there is no region alert.
        #expect(alerts.allSatisfy { $0.id == RungEngagement.alertID })
    }

    @Test func aRegionWithFewerOrdersIsFoundAndLinksToItsCustomers() throws {
        let (alerts, shop) = try simulate { customer, daysAgo in (customer % 5 == 2 && daysAgo < 15 ? 0.04 : 0.15, 0.3)
        }
        #expect(alerts.last?.map(\.rung) == ["r2"])
        let alert = try #require(try shop.json("/v1/overview").objects("alerts").first { $0.string("region") == "r2" })
        #expect(try shop.json("/v1/count", ["where": alert.string("where") ?? ""]).number("total") == 120)
        let filtered = try shop.json("/v1/overview", ["where": "orders_total > 0"]).objects("alerts")
        #expect(filtered.allSatisfy { $0.string("id") == "one_order_short" })
    }

    @Test func aLastingFallKeepsItsAlertUntilTheRegionRecovers() throws {
        let (alerts, _) = try simulate { customer, daysAgo in
            (customer % 5 == 2 && (15..<85).contains(daysAgo) ? 0.06 : 0.15, 0)
        }
        #expect(alerts[12...65].allSatisfy { $0.map(\.rung) == ["r2"] })
        #expect(alerts.last?.isEmpty == true)
    }
    #endif

    @Test func aLessCertainFallStaysOpen() {
        let alert = Alerts.Alert(id: RegionOrders.alertID, severity: .medium, value: 9, ladder: "region", rung: "north")
        var open: [OpenAlert] = []
        for (score, isLarge, isOpen) in [(2.0, true, false), (5, true, true), (2, true, true), (1, false, false)] {
            let reading = GroupTest.reading(
                [.init(alert: alert, score: score, isLarge: isLarge)],
                blank: .init(id: alert.id, severity: .medium, value: 0))
            open = AlertDecision(open: open, AlertReadings(readings: [reading]), source: "/", now: 1).open
            #expect(open.isEmpty != isOpen)
        }
    }

    #if SLOW_TESTS
    /// Each shop has 30 regions, and its customers place several orders at a time. More shops would raise an alert if
    /// the check did not correct for the number of regions, or if its variance assumed that orders are independent.
    @Test func manySteadyRegionsRarelyRaiseAnAlert() {
        var (random, shopsWithAlert) = (SplitMix64(seed: 5), 0)
        for _ in 0..<500 {
            let regions = (0..<30).map { region -> TextTable<RegionOrders>.Entry in
                var orders = RegionOrders()
                for customer in 0..<60 {
                    let recent = (0..<3).filter { _ in random.next() % 5 == 0 }.count
                    let burst = 1 + customer % 2
                    orders.addCustomer(recent: recent * burst, earlier: (3 - recent) * burst)
                }
                return ([UInt8(65 + region)], orders)
            }
            if RegionOrders.reading(regions, attribute: "region", since: 0, opening: 0).isUnusual {
                shopsWithAlert += 1
            }
        }
        #expect(shopsWithAlert <= 3)
    }
    #endif

    @Test func anOpenAlertStaysWithItsRegion() throws {
        func decide(_ open: [OpenAlert], north: Int, south: Int, at now: Int64) -> AlertDecision {
            let regions = [("north", north), ("south", south), ("east", 4), ("west", 4)].map { name, recent in
                var orders = RegionOrders()
                for _ in 0..<500 { orders.addCustomer(recent: recent, earlier: 16) }
                return (text: Array(name.utf8), row: orders)
            }
            let reading = RegionOrders.reading(regions, attribute: "region", since: 20_000, opening: 0)
            return AlertDecision(open: open, AlertReadings(readings: [reading]), source: "/rfmd/c/g", now: now)
        }
        let raised = decide([], north: 2, south: 4, at: 1)
        #expect(decide(raised.open, north: 2, south: 1, at: 2).records.isEmpty)
        let events = try (raised.records + decide(raised.open, north: 4, south: 1, at: 3).records).map {
            try #require(try JSONSerialization.jsonObject(with: Data($0.value)) as? TestShop.JSON)
        }
        let ids = ["region_orders_fell-1-raised", "region_orders_fell-1-resolved", "region_orders_fell-3-raised"]
        #expect(events.compactMap { $0.string("id") } == ids)
        #expect(events.map { $0.object("data").string("region") } == ["north", "north", "south"])
        #expect(events.map { $0.object("data").number("value") } == [1_000, 2_000, 500])
        #expect(events.allSatisfy { $0.object("data")["rung"] is NSNull })
    }
}
