// Adds playbooks (automated campaigns) to the rule sets of simulated runs that have portraits (customer attributes).
//
// A customer does not enter a playbook as soon as they trigger it, but at their own fixed offset into the hour, outside
// the quiet hours. A wall-clock run lasts far less than an hour unless the clock jumps, so most customers are still
// waiting when a fault strikes.
import Codec
import Model
import Rules

enum SimulatedPlaybooks {
    /// A one-off campaign that edits add and remove repeatedly, before and after its time.
    static var oneOff: PlaybookSource {
        var sale = PlaybookSource(name: "sale", trigger: .once(World.startTime + 5_000))
        (sale.again, sale.holdout, sale.condition) = (0, 2_000, "warned('edited') || tagged('left_cart')")
        return sale
    }

    /// Rule set 1 reorders the playbooks of rule set 0, removes one of them, drops an arm (variant) from another, and
    /// changes that one's wait and the contact policy. Rule set 2 has no playbooks.
    static func add(to version: inout Version, number: Int) {
        if number == 2 { return }
        let day = CivilTime.millisecondsPerDay
        var warned = PlaybookSource(name: "warned", trigger: .warning(version.warnings[0].name))
        (warned.wait, warned.holdout, warned.condition) = (day, 3_000, "spend_total >= 20")
        warned.arms = [.init(name: "letter"), .init(name: "coupon", weight: 2, parameters: ["code": "X"])]
        var moved = PlaybookSource(name: "moved", trigger: .ladder("tier", from: [], to: ["potential", "lost"]))
        (moved.again, moved.expires, moved.favourite) = (5 * day, 40 * day, "category")
        var cart = PlaybookSource(name: "cart", trigger: .tag("left_cart"))
        if number == 1 { cart.onOrder = .continue }
        version.contact.cap = .init(times: 2 - number, period: 30 * day)
        version.contact.quiet = number == 0 ? .init(start: 21 * 60, end: 9 * 60) : .init(start: 9 * 60, end: 12 * 60)
        version.playbooks = [warned, moved, cart]
        if number == 1 {
            warned.arms.removeLast()
            warned.wait = 3 * day
            version.playbooks = [cart, warned]
        }
    }
}
