// Generates the input for a simulation run that merges and erases customers: orders, events that link a person's ids,
// merge and erase requests, and duplicate records.
import Intake
import Model

/// The content of one generated source record. The reference model, `IdentityModel`, reads this instead of the record's
/// JSON.
struct CustomerAction {
    enum Kind: String { case purchase, refund, order, click, merge, erase }

    /// An order. Amounts are whole currency units, so currency conversion never has to round.
    struct Order {
        var id: String
        var placedAt: Int64
        var units: Int64
        var currency = "CNY"

        var minorUnitsPerUnit: Int64 { currency == "USD" ? 710 : currency == "EUR" ? 800 : 100 }
    }

    var kind: Kind
    var eventID: String
    var customer: String
    /// The time of the event. For an order update, it is the time of the update.
    var time: Int64
    var order: Order?
    /// Other ids of the same person.
    var also: [String] = []
    /// The surviving id of a merge.
    var into = ""
    /// True for an erasure that may name an id that was merged away, and then erases the whole person.
    var isWholePerson = false
    /// True for an order update without `updated_at`.
    var isUndated = false
    var region: String?
    /// True if the record, which must have a region, refuses marketing.
    var refuses = false
    var isAnonymous = false
    var isBackfill = false
    var isImport: Bool { eventID.hasPrefix("i") }
    var isOfWrongFile: Bool { eventID.hasPrefix("w") }

    static let alsoFields = ["also_1", "also_2"]

    /// The record's JSON. A refund's amount is always one unit of the currency.
    var json: String {
        var fields = [("type", kind.rawValue), ("event_id", eventID), ("customer_id", customer)]
        if let order {
            let amount = "\(kind == .refund ? 1 : order.units).00"
            fields += [("order_id", order.id), ("amount", amount), ("currency", order.currency)]
        }
        if kind == .order { fields.append(("status", "counts")) }
        if kind == .order && !isUndated { fields.append(("updated_at", CivilTime.text(time))) }
        if kind == .merge { fields.append(("into", into)) }
        if isWholePerson { fields.append(("person", "true")) }
        for (name, id) in zip(CustomerAction.alsoFields, also) { fields.append((name, id)) }
        fields.append(("occurred_at", CivilTime.text(occurredAt)))
        let attributes = region.map { #""attributes":{"region":"\#($0)"\#(refuses ? #","marketing":false"# : "")},"# }
        return "{\(attributes ?? "")\(isAnonymous ? #""anonymous":true,"# : "")"
            + fields.map { "\"\($0.0)\":\"\($0.1)\"" }.joined(separator: ",") + "}"
    }

    var occurredAt: Int64 { kind == .order ? order?.placedAt ?? time : time }
}

extension Options {
    var identityPolicy: IdentityPolicy {
        var policy = IdentityPolicy()
        if SeededRandom(seed, 646).one(in: 4) { policy.maxIDs = 4 }
        return policy
    }

    /// The erasure settings for this seed. With the shorter deadline, the periodic cleanup runs every five seconds.
    var erasurePolicy: ErasurePolicy {
        ErasurePolicy(within: SeededRandom(seed, 647).pick([150_000, 30 * CivilTime.millisecondsPerDay]))
    }
}

/// Generates random actions. Account ids start with "a", guest ids with "g", and device ids with "d".
final class IdentityWorkload {
    private let random: SeededRandom
    private var count = 0
    private var purchases: [CustomerAction] = []
    /// The latest update of each order. A further update can move the order to another customer.
    private var updates: [CustomerAction] = []
    private var requests: [CustomerAction] = []

    /// Returns true for one seed in four. The random stream number was chosen so that the regression seeds run without
    /// merges and erasures (Tests/SimulatorTests/SeedTests.swift).
    static func isEnabled(_ seed: UInt64) -> Bool { SeededRandom(seed, 645).one(in: 4) }

    init(seed: UInt64) { random = SeededRandom(seed, 648) }

    /// Returns the next actions. They are sent together, so that an action can arrive while a merge started by an
    /// earlier action is still in progress.
    func next(at now: Int64) -> [CustomerAction] {
        switch random.int(0...99) {
        case 0..<26: return [purchase(by: anyID(), at: now)]
        case 26..<36:
            var action = random.one(in: 2) ? purchase(by: id("a"), at: now) : make(.click, id("a"), at: now)
            action.also = random.pick([[id("g")], [id("d")], [id("g"), id("d")]])
            return [action]
        case 36..<46 where !purchases.isEmpty: return [refund(of: random.pick(purchases), at: now)]
        case 46..<58: return [update(at: now)]
        case 58..<66 where !purchases.isEmpty:
            var resent = random.pick(random.pick([purchases, purchases + updates, purchases + requests]))
            if resent.kind == .purchase && random.one(in: 3) { (resent.customer, resent.also) = (id("a"), []) }
            return [resent]
        case 66..<82: return merges(at: now)
        case 82..<88: return [erase(anyID(), at: now)]
        case 88..<94 where !requests.isEmpty: return [purchase(by: random.pick(requests).customer, at: now)]
        default: return [make(.click, anyID(), at: now)]
        }
    }

    /// Returns a random id with this prefix. The range of ids advances over time, because merges and erasures use up
    /// the old ones.
    private func id(_ prefix: String) -> String { "\(prefix)\(count / 20 + random.int(1...3))" }

    private func anyID() -> String { id(random.pick(["a", "a", "g", "d"])) }

    private func make(_ kind: CustomerAction.Kind, _ customer: String, at now: Int64) -> CustomerAction {
        count += 1
        return CustomerAction(kind: kind, eventID: "e\(count)", customer: customer, time: now)
    }

    private func purchase(by customer: String, at now: Int64) -> CustomerAction {
        var action = make(.purchase, customer, at: now)
        action.order = CustomerAction.Order(
            id: "p\(count)", placedAt: now, units: random.int64(50...300), currency: random.pick(["CNY", "USD", "EUR"]))
        purchases.append(action)
        return action
    }

    private func refund(of purchase: CustomerAction, at now: Int64) -> CustomerAction {
        var action = make(.refund, purchase.customer, at: now)
        action.order = purchase.order
        return action
    }

    /// Returns an order update for a random customer. The order was placed before every erasure, so its updates never
    /// bring an erased id back as a new customer.
    private func update(at now: Int64) -> CustomerAction {
        var action = make(.order, anyID(), at: now)
        if updates.isEmpty || random.one(in: 3) {
            let placedAt = now - random.int64(1...60) * CivilTime.millisecondsPerDay
            action.order = CustomerAction.Order(id: "o\(count)", placedAt: placedAt, units: random.int64(50...300))
            action.isUndated = count % 2 == 0
        } else {
            let last = updates.remove(at: random.int(0...updates.count - 1))
            (action.order, action.time, action.isUndated) = (last.order, max(now, last.time + 1), last.isUndated)
        }
        updates.append(action)
        return action
    }

    private func merge(_ old: String, into survivor: String, at now: Int64) -> CustomerAction {
        var action = make(.merge, old, at: now)
        action.into = survivor
        requests.append(action)
        return action
    }

    private func erase(_ customer: String, at now: Int64) -> CustomerAction {
        var action = make(.erase, customer, at: now)
        action.isWholePerson = !random.one(in: 3)
        if random.one(in: 4) { action.also = [id("g")] }
        requests.append(action)
        return action
    }

    private func merges(at now: Int64) -> [CustomerAction] {
        let earlier = purchases.isEmpty || random.one(in: 4) ? nil : random.pick(Array(purchases.suffix(4)))
        let (old, survivor) = (earlier?.customer ?? anyID(), id("a"))
        let first = merge(old, into: survivor, at: now)
        switch random.int(0...6) {
        case 0: return [first, merge(survivor, into: id("a"), at: now)]
        case 1: return [first, merge(survivor, into: old, at: now), first]
        case 2: return [first, merge(anyID(), into: survivor, at: now)]
        case 3: return [first, erase(survivor, at: now)]
        case 4: return [first, purchase(by: old, at: now)]
        default: return [first] + (earlier.map { [refund(of: $0, at: now)] } ?? [])
        }
    }
}
