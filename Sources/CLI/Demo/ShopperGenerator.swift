// Generates the purchases, refunds and clicks of fictional shoppers for `rfmd demo`, one day at a time. The records are
// in rfmd's native JSON format.
import Model

package struct DemoRecord: Equatable, Sendable {
    package enum Kind: Sendable { case purchase, refund, click, feedback, duplicate, bad }

    package var kind: Kind
    package var key: [UInt8]
    package var value: [UInt8]
    /// The event time in UTC milliseconds, which is also the record's timestamp.
    package var occurredAt: Int64

    /// Returns the partition for the record's key, so that all of a customer's records go to the same partition.
    package func partition(of partitions: Int32) -> Int32 { Int32(Digest(of: key).low % UInt64(partitions)) }
}

/// A deterministic generator. The same seed, shopper count and first day produce the same records.
///
/// The shop already has regular customers on its first day. From then on, newcomers arrive every day, a little faster
/// than others leave. Some shoppers stop abruptly, some buy less and less, and some come back. Every day therefore
/// looks like the one before, however long the demo runs, until the store's slump begins.
package struct ShopperGenerator: Sendable {
    private struct Shopper: Sendable {
        var name: String
        var profile: ShopperProfile
        /// The average number of days between purchases.
        var usualGap: Int64
        /// The average purchase amount, in major currency units.
        var usualAmount: Int64
        var nextPurchaseDay: Int64
        var remainingOrders: Int64
        /// The day from which the shopper buys half as often, and browses less and less.
        var fadeDay = Int64.max
        /// The day on which the shopper stops buying.
        var stopDay = Int64.max
        /// The day on which the shopper starts buying again.
        var returnDay = Int64.max
        /// The automated campaign (playbook) whose email reaches the shopper today.
        var mail: String?
        /// The day on which the shopper places an extra order because of an email.
        var extraOrderDay: Int64?
        var lastOrder: (id: String, amount: Int64)?
        var tastes: ShopperTastes
    }

    private var random: ShopperRandom
    /// The shoppers who may still generate events.
    private var shoppers: [Shopper] = []
    private let size: Int64
    private let start: Int64
    private let slumpDay: Int64
    private var day: Int64 = 0
    private var lastShopperID = 0
    private var lastEventID = 0

    /// The long-run number of active shoppers, as a percentage of the initial number.
    private static let growthPercent: Int64 = 125
    /// How many days a shopper may keep browsing after they stop buying.
    private static let lingeringDays: Int64 = 14
    private static let names = [
        "ada", "ben", "chen", "dina", "emil", "fang", "grete", "hao", "ines", "jun", "kofi", "lin", "mei", "nora",
        "omar", "ping", "rosa", "sun", "tomas", "uma", "wang", "xia", "yusuf", "zoe", "王芳", "李伟", "张敏", "刘洋",
    ]
    private static let actions = ["view", "view", "view", "view", "search", "cart", "share", "review"]
    private static let products = ["tea-pot", "lamp", "scarf", "headphones", "backpack", "mug", "novel", "sneakers"]

    /// Creates a shop with about `count` active shoppers. `start` is the first simulated midnight, in UTC milliseconds.
    /// From `slumpDay` on, most purchases in the store do not take place, which gives the cockpit a change to name.
    package init(seed: UInt64, shoppers count: Int, start: Int64, slumpDay: Int64 = .max) {
        self.slumpDay = slumpDay
        (random, size, self.start) = (ShopperRandom(seed: seed), Int64(count), start)
        for profile in ShopperProfile.all where profile.maxOrders == .max {
            for _ in 0..<size * profile.sharePercent / 100 { add(profile, isEstablished: true) }
        }
    }

    /// Returns the next day's records, in time order.
    package mutating func nextDay() -> [DemoRecord] {
        for profile in ShopperProfile.all {
            let newcomers = arrivals(of: profile, before: day + 1) - arrivals(of: profile, before: day)
            for _ in 0..<newcomers { add(profile, isEstablished: false) }
        }
        var records: [DemoRecord] = []
        for index in shoppers.indices {
            updateInterest(index)
            readMail(index, &records)
            browse(index, &records)
            if shoppers[index].remainingOrders > 0, day >= shoppers[index].nextPurchaseDay,
                day < shoppers[index].stopDay
            {
                if day >= slumpDay && shoppers[index].tastes.channel == "store" && random.chance(percent: 80) {
                    shoppers[index].nextPurchaseDay = day + shoppers[index].usualGap
                } else {
                    buy(index, &records)
                }
            }
        }
        if let record = invalidRecord() { records.append(record) }
        shoppers.removeAll { [day] in $0.returnDay == .max && day - ShopperGenerator.lingeringDays >= $0.stopDay }
        day += 1
        // Swift's sort is stable, so records with the same time keep their order.
        return records.sorted { $0.occurredAt < $1.occurredAt }
    }

    /// Schedules a playbook's email to reach the shopper the next day.
    package mutating func mail(_ name: String, from playbook: String) {
        if let index = shoppers.firstIndex(where: { $0.name == name }) { shoppers[index].mail = playbook }
    }

    /// Returns one visit per partition, each made by an active shopper at `time`. These visits advance the event clock
    /// of every partition to `time`.
    package mutating func visits(at time: Int64, partitions: Int32) -> [DemoRecord] {
        var visits: [DemoRecord] = []
        var remaining = Set(0..<partitions)
        for shopper in shoppers where shopper.fadeDay == .max && !remaining.isEmpty {
            let visit = record(.click, shopper.name, newID(), at: time, "\"action\":\"visit\"")
            if remaining.remove(visit.partition(of: partitions)) != nil { visits.append(visit) }
        }
        return visits
    }

    /// Returns the total number of newcomers who arrive before `day`. Enough arrive to replace those who leave and to
    /// make the shop grow.
    private func arrivals(of profile: ShopperProfile, before day: Int64) -> Int64 {
        day * size * profile.sharePercent * ShopperGenerator.growthPercent / (profile.lifetimeDays * 100 * 100)
    }

    /// Adds a shopper. A newcomer buys immediately, whereas an established shopper starts partway between two
    /// purchases.
    private mutating func add(_ profile: ShopperProfile, isEstablished: Bool) {
        let firstName = ShopperGenerator.names[lastShopperID % ShopperGenerator.names.count]
        lastShopperID += 1
        let name = "\(firstName)-\(lastShopperID)"
        let gap = random.number(profile.gapDays)
        let amount = random.number(profile.amount)
        let wait = isEstablished ? random.number(0...gap - 1) : 0
        shoppers.append(
            Shopper(
                name: name, profile: profile, usualGap: gap, usualAmount: amount, nextPurchaseDay: day + wait,
                remainingOrders: profile.maxOrders,
                tastes: ShopperTastes(
                    number: lastShopperID, firstName: firstName, usualAmount: amount,
                    joined: CivilTime.text(start + day * CivilTime.millisecondsPerDay))))
    }

    /// Lets a shopper come back, or lose interest. The chance of losing interest is the same every day.
    private mutating func updateInterest(_ index: Int) {
        if day == shoppers[index].returnDay {
            shoppers[index].fadeDay = .max
            shoppers[index].stopDay = .max
            shoppers[index].returnDay = .max
        }
        guard shoppers[index].fadeDay == .max, random.once(in: shoppers[index].profile.lifetimeDays) else { return }
        let stopDay = day + (random.chance(percent: 35) ? 4 * shoppers[index].usualGap : 0)
        shoppers[index].fadeDay = day
        shoppers[index].stopDay = stopDay
        if random.chance(percent: 20) { shoppers[index].returnDay = stopDay + random.number(25...120) }
    }

    /// Simulates the shopper's reaction to an email: the feedback events, and an extra order a few days after a click.
    /// These emails work far better than real ones, because the shop is too small for a modest effect to be measurable.
    private mutating func readMail(_ index: Int, _ records: inout [DemoRecord]) {
        let shopper = shoppers[index]
        if shopper.extraOrderDay == day {
            buy(index, &records)
            shoppers[index].nextPurchaseDay = shopper.nextPurchaseDay
            shoppers[index].remainingOrders = shopper.remainingOrders
        }
        guard let playbook = exchange(&shoppers[index].mail, with: nil) else { return }
        let steps = ["sent", "opened", "clicked"].prefix(random.chance(percent: 70) ? 3 : Int(random.number(1...2)))
        let time = randomTime()
        for step in steps {
            let fields = "\"campaign\":\"\(playbook)\",\"feedback\":\"\(step)\""
            records.append(record(.feedback, shopper.name, newID(), at: time, fields))
        }
        if steps.count == 3 && shopper.usualAmount > 0 { shoppers[index].extraOrderDay = day + random.number(1...3) }
    }

    private mutating func browse(_ index: Int, _ records: inout [DemoRecord]) {
        let (usualPercent, fadeDay) = (shoppers[index].profile.browsePercent, shoppers[index].fadeDay)
        let percent = day >= fadeDay ? usualPercent / (2 + (day - fadeDay) / 5) : usualPercent
        if !random.chance(percent: percent) { return }
        for _ in 0..<random.number(1...3) {
            let id = newID()
            let action = random.one(of: ShopperGenerator.actions)
            let product = random.one(of: ShopperGenerator.products)
            let fields = "\"action\":\"\(action)\",\"product\":\"\(product)\"" + shoppers[index].tastes.takeAttributes()
            records.append(record(.click, shoppers[index].name, id, at: randomTime(), fields))
        }
    }

    private mutating func buy(_ index: Int, _ records: inout [DemoRecord]) {
        let shopper = shoppers[index]
        let midnight = start + day * CivilTime.millisecondsPerDay
        let at = midnight + shoppers[index].tastes.timeOfDay(from: randomTime() - midnight)
        // Occasionally, the previous order is refunded at the time of the next purchase.
        if let order = shopper.lastOrder, random.once(in: 30) {
            let amount = random.chance(percent: 50) ? ",\"amount\":\"\(ShopperGenerator.money(order.amount / 2))\"" : ""
            records.append(record(.refund, shopper.name, newID(), at: at, "\"order_id\":\"\(order.id)\"\(amount)"))
        }
        let id = newID()
        var cents = shopper.usualAmount * random.number(50...150)
        if random.once(in: 25) { cents *= 3 }
        cents += random.number(0...99)
        let purchase = record(
            .purchase, shopper.name, id, at: at,
            "\"order_id\":\"o-\(id)\",\"amount\":\"\(ShopperGenerator.money(cents))\"" + shoppers[index].tastes.basket()
                + shoppers[index].tastes.takeAttributes())
        records.append(purchase)
        if random.once(in: 50) {
            var duplicate = purchase
            duplicate.kind = .duplicate
            records.append(duplicate)
        }
        // The next gap is 20 % to 180 % of the usual one, and is most likely to be close to it.
        let gapPercent = random.number(20...120) + random.number(0...60)
        let gap = day >= shopper.fadeDay ? 2 * shopper.usualGap : shopper.usualGap
        shoppers[index].nextPurchaseDay = day + max(1, (gap * gapPercent + 50) / 100)
        shoppers[index].lastOrder = ("o-\(id)", cents)
        shoppers[index].remainingOrders -= 1
    }

    /// On each of the first three days, returns the kind of invalid record that a faulty cash register might send.
    /// These records demonstrate dead-letter handling, but are too few to raise an alert.
    private mutating func invalidRecord() -> DemoRecord? {
        let (name, at) = ("till", start + day * CivilTime.millisecondsPerDay + CivilTime.millisecondsPerDay / 2)
        switch day {
        case 0: return record(.bad, name, newID(), at: at, "\"amount\":\"-5.00\"", type: "purchase")
        case 1: return record(.bad, name, newID(), at: at, "\"amount\":\"12.3456\"", type: "purchase")
        case 2:
            return DemoRecord(
                kind: .bad, key: Array(name.utf8), value: Array("<html>502 Bad Gateway</html>".utf8), occurredAt: at)
        default: return nil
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
