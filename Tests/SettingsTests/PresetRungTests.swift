// Checks which rung each preset assigns to typical customers. A preset is a built-in set of rules, and a rung is a
// customer segment. Most customers are named after the rung that they should be on.
import Model
import Rules
import Testing

@Suite struct PresetRungTests {
    private typealias Event = PresetShop.Event
    private static let today: Int64 = 20_000

    private func orders(_ customer: String, daysAgo: [Int64], cents: Int64 = 2_000) -> [Event] {
        daysAgo.map { Event(customer, day: Self.today - $0, cents: cents) }
    }

    private func clicks(_ customer: String, daysAgo: [Int64]) -> [Event] {
        daysAgo.map { Event(customer, day: Self.today - $0, cents: nil) }
    }

    private func rungs(_ settings: String, isFitted: Bool = false, _ events: [[Event]]) throws -> [String: String] {
        let shop = try PresetShop(settings, events.flatMap { $0 }, today: Self.today)
        return try isFitted
            ? PresetShop(settings, fit: shop.fit(), events.flatMap { $0 }, today: Self.today).rungs : shop.rungs
    }

    /// Expects each customer to be on the rung named by their id. Any `/suffix` in the id is ignored.
    private func expectRungsMatchIDs(_ rungs: [String: String], count: Int) {
        #expect(rungs.count == count)
        for (customer, rung) in rungs { #expect(customer.prefix { $0 != "/" } == rung, "\(customer)") }
    }

    @Test(arguments: [
        ("cn8", "unrated", "unrated"), ("shopify11", "unrated", "prospects"), ("metal", "no_card", "no_card"),
        ("subscription", "first_term", "prospect"), ("adaptive", "ordinary", "ordinary"),
    ])
    func absentValuesDoNotMakeACustomerLost(preset: String, buyer: String, visitor: String) throws {
        let events = [orders("buyer", daysAgo: [80]), clicks("visitor", daysAgo: [80])]
        #expect(try rungs("preset: \(preset)", events) == ["buyer": buyer, "visitor": visitor])
    }

    @Test func adaptiveLoadsBesideOwnRulesThatTakeEveryWindow() throws {
        let rule = (1...Limits.windows).map { "orders(\($0)d) > 0" }.joined(separator: " || ")
        let settings = """
            preset: adaptive
            ladders: [{ name: tier, rungs: [{ name: potential, when: \(rule) }, { name: lost }] }]
            """
        expectRungsMatchIDs(try rungs(settings, [orders("potential", daysAgo: [1])]), count: 1)
    }

    @Test func cn8GroupsCustomersByBeingAboveOrBelowThreeMeans() throws {
        var events = [clicks("unrated", daysAgo: [1])]
        for (value, spend) in [("key", Int64(90_000)), ("general", 3_000)] {
            let groups: [(String, [Int64])] = [
                ("value", [5, 6, 7]), ("develop", [5]), ("keep", [200, 201, 202]), ("win_back", [200]),
            ]
            for (group, days) in groups {
                events += (1...3).map {
                    orders("\(value)_\(group)/\($0)", daysAgo: days, cents: spend / Int64(days.count))
                }
            }
        }
        expectRungsMatchIDs(try rungs("preset: cn8", isFitted: true, events), count: 25)
    }

    @Test func shopify11FollowsTheGridOfRAndFM() throws {
        // The rows are the recency score R from 1 to 5. The columns are FM, the mean of the frequency and monetary
        // scores, rounded down.
        let grid = [
            ["dormant", "dormant", "at_risk", "at_risk", "previously_loyal"],
            ["dormant", "dormant", "at_risk", "at_risk", "previously_loyal"],
            ["almost_lost", "almost_lost", "needs_attention", "loyal", "loyal"],
            ["promising", "active", "active", "loyal", "loyal"],
            ["new", "active", "active", "champions", "champions"],
        ]
        let settings = """
            preset: shopify11
            scores: { recency: { cuts: [1, 2, 3, 4] }, frequency: { cuts: [1, 2, 3, 4] }, monetary: { cuts: [60, 120, 180, 240] } }
            """
        var events: [[Event]] = []
        for r in 1...5 {
            for f in 1...5 {
                for m in 1...5 {
                    let name = "\(grid[r - 1][(f + m) / 2 - 1])/\(r)\(f)\(m)"
                    let days = [Int64](repeating: Int64(6 - r), count: f)
                    events.append(orders(name, daysAgo: days, cents: Int64(6_000 * m / f)))
                }
            }
        }
        expectRungsMatchIDs(try rungs(settings, events), count: 125)
    }

    @Test func metalDividesCustomersBySpend() throws {
        let events = (1...100).map { (rank: Int64) in
            let card = rank > 95 ? "gold" : rank > 80 ? "silver" : rank > 50 ? "regular" : "no_card"
            return orders("\(card)/\(rank)", daysAgo: [1], cents: rank * 100)
        }
        expectRungsMatchIDs(try rungs("preset: metal", isFitted: true, events), count: 100)
    }

    @Test func activityCountsClicksAndOrders() throws {
        let events = [
            clicks("high/clicks", daysAgo: Array(0...9)), orders("high/orders", daysAgo: [3, 20]),
            clicks("medium/clicks", daysAgo: [2, 9]), orders("medium/orders", daysAgo: [20]),
            clicks("low", daysAgo: Array(40...60)),
        ]
        expectRungsMatchIDs(try rungs("preset: activity", events), count: 5)
    }

    @Test func educationCountsCoursesAndLessons() throws {
        let events = [
            orders("fan/courses", daysAgo: [30, 100, 300]), orders("fan/lessons", daysAgo: [30]),
            clicks("fan/lessons", daysAgo: Array(0...14)), orders("promising/course", daysAgo: [30]),
            clicks("promising/lessons", daysAgo: Array(0...14)), clicks("passer_by/new", daysAgo: [0]),
            orders("passer_by/former", daysAgo: [400]),
        ]
        expectRungsMatchIDs(try rungs("preset: education", events), count: 6)
    }

    @Test func subscriptionFollowsEachCustomersInterval() throws {
        let events =
            [
                orders("renewed/yearly", daysAgo: [725, 360]), orders("late", daysAgo: [70, 40]),
                orders("lapsed/monthly", daysAgo: [100, 70]), orders("lapsed/once", daysAgo: [70]),
                orders("first_term/once", daysAgo: [60]), orders("first_term/add-on", daysAgo: [20, 20]),
                clicks("prospect", daysAgo: [500]),
            ] + (1...30).map { orders("loyal/\($0)", daysAgo: [181, 151, 121, 91, 61, 31]) }
        expectRungsMatchIDs(try rungs("preset: subscription", isFitted: true, events), count: 37)
    }

    /// No model has been fitted to this shop yet. The customer `often` hovers around the default rules' threshold of
    /// five orders in 90 days, and `quarterly` orders only about every 90 days.
    @Test func adaptiveKeepsRegularBuyersInTheirTiersWithoutAFit() throws {
        let events =
            orders("often", daysAgo: (0..<10).map { 4 + 19 * $0 }, cents: 12_000)
            + orders("quarterly", daysAgo: [91, 182, 272], cents: 30_000)
        var tiers: [String: [String]] = [:]
        _ = try PresetShop("preset: adaptive", events, today: Self.today) { effect in
            guard effect.kind == .rungChanged, effect.name.elementsEqual("tier".utf8) else { return }
            tiers[String(decoding: effect.customer, as: UTF8.self), default: []]
                .append(String(decoding: effect.to, as: UTF8.self))
        }
        #expect(tiers["often"] == ["potential", "high_value"])
        #expect(Set(tiers["quarterly"] ?? []) == ["potential", "ordinary"])
    }
}
