// Generates the purchases, refunds and clicks of fictional shoppers for `rfmd demo`, one day at a time, as records in
// rfmd's native JSON format.
import Model

package struct DemoRecord: Equatable, Sendable {
    package enum Kind: Sendable { case purchase, refund, click, duplicate, bad }

    package var kind: Kind
    package var key: [UInt8]
    package var value: [UInt8]
    /// The event time in UTC milliseconds, which is also the Kafka timestamp.
    package var occurredAt: Int64

    /// Returns the partition for the record's key, so that all records of a customer go to the same partition.
    package func partition(of partitions: Int32) -> Int32 { Int32(Digest(of: key).low % UInt64(partitions)) }
}

/// A deterministic generator. The same seed, shopper count and first day produce the same records.
///
/// Shoppers arrive over the first weeks, buy at their own pace and browse in between. At some point many of them churn:
/// they stop buying and browse less and less. Some come back. As a result, every tier appears, and both warnings are
/// raised and resolved, within two simulated months.
package struct ShopperGenerator: Sendable {
    private struct Shopper: Sendable {
        var name: String
        /// The average number of days between purchases.
        var daysBetweenPurchases: Int64
        /// The range of purchase amounts, in major currency units.
        var amount: ClosedRange<Int64>
        /// The percentage of days on which the shopper browses.
        var browsePercent: Int64
        var arrivalDay: Int64
        /// The day on which the shopper stops buying.
        var churnDay: Int64
        /// The day on which the shopper starts buying again.
        var returnDay: Int64
        var nextPurchaseDay: Int64
        var lastOrder: (id: String, amount: Int64)?
    }

    private var random: ShopperRandom
    private var shoppers: [Shopper] = []
    private let start: Int64
    private var day: Int64 = 0
    private var lastEventID = 0

    private static let names = [
        "ada", "ben", "chen", "dina", "emil", "fang", "grete", "hao", "ines", "jun", "kofi", "lin", "mei", "nora",
        "omar", "ping", "rosa",
        "sun", "tomas", "uma", "wang", "xia", "yusuf", "zoe", "王芳", "李伟", "张敏", "刘洋",
    ]
    private static let actions = ["view", "view", "view", "click", "search", "cart", "favourite", "visit"]
    private static let products = ["tea-pot", "lamp", "scarf", "headphones", "backpack", "mug", "novel", "sneakers"]

    /// Creates `count` shoppers. `start` is the first simulated midnight, in UTC milliseconds.
    package init(seed: UInt64, shoppers count: Int, start: Int64) {
        random = ShopperRandom(seed: seed)
        self.start = start
        for number in 0..<count {
            let name = "\(ShopperGenerator.names[number % ShopperGenerator.names.count])-\(number + 1)"
            shoppers.append(ShopperGenerator.shopper(name, &random))
        }
    }

    private static func shopper(_ name: String, _ random: inout ShopperRandom) -> Shopper {
        let arrivalDay = random.chance(percent: 60) ? random.number(0...2) : random.number(3...60)
        var shopper = Shopper(
            name: name, daysBetweenPurchases: 20, amount: 15...80, browsePercent: 35, arrivalDay: arrivalDay,
            churnDay: .max, returnDay: .max,
            nextPurchaseDay: arrivalDay)
        switch random.number(1...10) {
        case 1...3:
            (shopper.daysBetweenPurchases, shopper.amount, shopper.browsePercent) = (random.number(2...5), 90...320, 80)
        case 4...6: (shopper.daysBetweenPurchases, shopper.amount) = (random.number(6...12), 40...150)
        case 7...9: (shopper.daysBetweenPurchases, shopper.amount) = (random.number(15...30), 10...60)
        default: shopper.nextPurchaseDay = .max
        }
        if random.chance(percent: 60) {
            shopper.churnDay = arrivalDay + random.number(12...70)
            if random.chance(percent: 50) { shopper.returnDay = shopper.churnDay + random.number(18...50) }
        }
        return shopper
    }

    /// Returns all records of the next day, in time order.
    package mutating func nextDay() -> [DemoRecord] {
        var records: [DemoRecord] = []
        for index in shoppers.indices where shoppers[index].arrivalDay <= day {
            let hasChurned = day >= shoppers[index].churnDay && day < shoppers[index].returnDay
            browse(index, hasChurned: hasChurned, &records)
            if day >= shoppers[index].nextPurchaseDay && !hasChurned { buy(index, &records) }
        }
        day += 1
        // Swift's sort is stable, so records with the same time keep their order.
        return records.sorted { $0.occurredAt < $1.occurredAt }
    }

    private mutating func browse(_ index: Int, hasChurned: Bool, _ records: inout [DemoRecord]) {
        let shopper = shoppers[index]
        // Browsing does not stop at once. It dies down within two weeks of the last purchase.
        let browsePercent =
            hasChurned ? shopper.browsePercent / (2 + (day - shopper.churnDay) / 3) : shopper.browsePercent
        if !random.chance(percent: browsePercent) { return }
        for _ in 0..<random.number(1...3) {
            let id = newID()
            let action = random.one(of: ShopperGenerator.actions)
            let product = random.one(of: ShopperGenerator.products)
            records.append(
                record(
                    .click, shopper.name, id, at: randomTime(), "\"action\":\"\(action)\",\"product\":\"\(product)\""))
        }
    }

    private mutating func buy(_ index: Int, _ records: inout [DemoRecord]) {
        let shopper = shoppers[index]
        let at = randomTime()
        // Occasionally, the previous order is refunded at the time of the next purchase.
        if let order = shopper.lastOrder, random.once(in: 15) {
            let amount = random.chance(percent: 50) ? ",\"amount\":\"\(ShopperGenerator.money(order.amount / 2))\"" : ""
            records.append(record(.refund, shopper.name, newID(), at: at, "\"order_id\":\"\(order.id)\"\(amount)"))
        }
        let id = newID()
        let cents = random.number(shopper.amount) * 100 + random.number(0...99)
        let purchase = record(
            .purchase, shopper.name, id, at: at,
            "\"order_id\":\"o-\(id)\",\"amount\":\"\(ShopperGenerator.money(cents))\"")
        records.append(purchase)
        if random.once(in: 50) {
            var duplicate = purchase
            duplicate.kind = .duplicate
            records.append(duplicate)
        }
        if random.once(in: 120) { records.append(bad(shopper.name, at: at)) }
        shoppers[index].lastOrder = ("o-\(id)", cents)
        shoppers[index].nextPurchaseDay = day + max(1, shopper.daysBetweenPurchases + random.number(-1...1))
    }

    /// Returns an invalid record, such as a faulty till might send.
    private mutating func bad(_ name: String, at: Int64) -> DemoRecord {
        switch random.number(1...3) {
        case 1: return record(.bad, name, newID(), at: at, "\"amount\":\"-5.00\"", type: "purchase")
        case 2: return record(.bad, name, newID(), at: at, "\"amount\":\"12.3456\"", type: "purchase")
        default:
            return DemoRecord(
                kind: .bad, key: Array(name.utf8), value: Array("<html>502 Bad Gateway</html>".utf8), occurredAt: at)
        }
    }

    private mutating func newID() -> String {
        lastEventID += 1
        return "e\(lastEventID)"
    }

    private mutating func randomTime() -> Int64 {
        start + day * CivilTime.millisecondsPerDay + random.number(0...CivilTime.millisecondsPerDay - 1)
    }

    private func record(
        _ kind: DemoRecord.Kind, _ name: String, _ id: String, at: Int64, _ fields: String, type: String? = nil
    ) -> DemoRecord {
        let text =
            "{\"type\":\"\(type ?? "\(kind)")\",\"event_id\":\"\(id)\",\"customer_id\":\"\(name)\",\"occurred_at\":\"\(CivilTime.text(at))\",\(fields)}"
        return DemoRecord(kind: kind, key: Array(name.utf8), value: Array(text.utf8), occurredAt: at)
    }

    private static func money(_ cents: Int64) -> String {
        "\(cents / 100).\(cents % 100 < 10 ? "0" : "")\(cents % 100)"
    }
}
