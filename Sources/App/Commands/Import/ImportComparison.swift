// Implements `rfmd import --compare`. It applies the imported events to private copies of the daemon's shards, and
// looks at what becomes of each order. The engine's own rules therefore decide what is a duplicate.
import Cockpit
import Codec
import Config
import Engine
import Import
import Model
import Offline
import Options
import TextIO
import Worker

struct ImportComparison {
    private enum Effect: String, CaseIterable {
        case new, amount, refund, cancellation, date, known

        static let changes: [Effect] = [.amount, .refund, .cancellation, .date]
    }

    private typealias Event = (json: [UInt8], headers: [RecordHeader])
    /// `amount` is in minor units of the shop's currency, after refunds. For a change, it is the difference.
    private typealias Total = (orders: Int, amount: Int64)

    private var totals: [Effect: Total] = [:]
    private var examples: [(order: String, customer: String, effect: Effect, before: Int64, after: Int64)] = []
    private let money: MoneyRules

    private static let maxExamples = 5

    /// Call this after `ImportSender.prepare`.
    init(_ importer: Importer, _ configuration: Configuration, _ live: LiveTopics, _ invocation: Invocation)
        throws(TextFailure)
    {
        money = configuration.version.money
        var waiting: [String: [String: [Event]]] = [:]
        importer.forEachOrderEvent { event in
            let header = RecordHeader("rfm-backfill", event.isAlreadyKnown ? "told" : "true")
            waiting[event.customer, default: [:]][event.order, default: []].append((Array(event.json), [header]))
        }
        let (progress, count) = (ImportProgress(invocation), waiting.count)
        defer { progress.end() }
        progress.update(.comparing, rows: 0, of: count)
        var shardsLeft = live.counts[live.outputs.journal] ?? 0
        if shardsLeft == 0 { throw TextFailure(text: "there is no state to compare with yet: start rfmd first") }
        try ShardCopies(configuration, live).forEachShard { shard in
            shardsLeft -= 1
            for customer in waiting.keys.sorted() {
                Array(customer.utf8).withUnsafeBytes { id in
                    // A new customer is the same in every shard.
                    guard shardsLeft == 0 || shard.customers.ordinal(of: id) != nil else { return }
                    let orders = waiting.removeValue(forKey: customer) ?? [:]
                    for (order, events) in orders.sorted(by: { $0.key < $1.key }) { add(events, order, of: id, shard) }
                }
            }
            progress.update(.comparing, rows: count - waiting.count, of: count)
        }
    }

    /// Applies the events of one order, and counts their effect.
    private mutating func add(
        _ events: [Event], _ order: String, of customer: UnsafeRawBufferPointer, _ shard: ShardCopy
    ) {
        let key = Array(order.utf8).withUnsafeBytes(shard.engine.key(ofOrder:))
        func stored() -> StoredOrder? {
            shard.customers.ordinal(of: customer).flatMap { shard.engine.storedOrder(key, of: $0) }
        }
        let before = stored()
        let outcomes = events.map { event in
            event.json.withUnsafeBytes { shard.apply($0, key: customer, event.headers) }
        }
        guard let after = stored() else {
            // The engine has only the totals of the customer's old orders.
            guard let net = net(of: events) else { return }
            if outcomes.contains(.accepted) { return count(.new, net) }
            if outcomes.contains(.duplicate) { count(.known, net) }
            return
        }
        guard let before else { return after.isCancelled ? () : count(.new, after.net) }
        let effect: Effect =
            if after.isCancelled {
                before.isCancelled ? .known : .cancellation
            } else if before.isCancelled
                || (before.amount, before.currency ?? "") != (after.amount, after.currency ?? "")
            {
                .amount
            } else if before.returned != after.returned {
                .refund
            } else {
                before.time == after.time ? .known : .date
            }
        if effect == .known { return count(.known, after.net) }
        count(effect, after.net - before.net)
        if examples.count < Self.maxExamples {
            examples.append((order, String(decoding: customer, as: UTF8.self), effect, before.net, after.net))
        }
    }

    /// Returns what the events say is left of their order, or nil if they cancel it.
    private func net(of events: [Event]) -> Int64? {
        let decoder = RecordDecoder(.native(topic: ""), money: money)
        for event in events {
            guard case .event = event.json.withUnsafeBytes({ decoder.decode($0) }), decoder.event.pointee.kind == .order
            else { continue }
            let (decoded, state) = (decoder.event.pointee, decoder.orderState.pointee)
            let returned = state.returned ?? 0
            let refund =
                decoded.isForeignCurrency
                ? decoder.paid.pointee.rate.toBase(returned, places: money.exponent) : returned
            return state.isVoided ? nil : (decoded.amount ?? 0) - refund
        }
        return nil
    }

    private mutating func count(_ effect: Effect, _ amount: Int64) {
        totals[effect, default: (0, 0)].orders += 1
        totals[effect, default: (0, 0)].amount &+= amount
    }

    // MARK: The result

    private func total(_ effects: [Effect]) -> Total {
        effects.compactMap { totals[$0] }.reduce((0, 0)) { ($0.0 + $1.orders, $0.1 &+ $1.amount) }
    }

    var text: String {
        func amount(_ units: Int64) -> String {
            let buffer = ByteBuffer()
            Decimal.append(units, exponent: money.exponent, to: buffer)
            return "\(money.currency) \(String(decoding: buffer.bytes, as: UTF8.self))"
        }
        let (new, changed, known) = (total([.new]), total(Effect.changes), total([.known]))
        let kinds = Effect.changes.compactMap { effect in totals[effect]?.orders.counted(effect.rawValue) }
        var lines = ["Compared with what rfmd has, after refunds"]
        lines.append("  \(new.orders.counted("order is", "orders are")) new: \(amount(new.amount))")
        lines.append(
            "  \(changed.orders.counted("order has", "orders have")) changed"
                + (kinds.isEmpty ? "" : " by \(amount(changed.amount)): \(kinds.joined(separator: ", "))"))
        lines += examples.map {
            "    \(ShellText.escaped($0.order)) of \(ShellText.escaped($0.customer)): \($0.effect.rawValue), "
                + "from \(amount($0.before)) to \(amount($0.after))"
        }
        lines.append("  \(known.orders.counted("order is", "orders are")) already known: \(amount(known.amount))")
        return lines.map { "\($0)\n" }.joined()
    }

    func write(to json: JSONWriter) {
        func write(_ effects: [Effect]) {
            json.number("orders", Int64(total(effects).orders))
            json.money("amount", total(effects).amount, exponent: money.exponent)
        }
        json.string("currency", money.currency)
        json.object("new") { write([.new]) }
        json.object("changed") {
            write(Effect.changes)
            for effect in Effect.changes { json.number("\(effect.rawValue)s", Int64(total([effect]).orders)) }
            json.objects("examples", examples) {
                json.string("order_id", $0.order)
                json.string("customer_id", $0.customer)
                json.string("kind", $0.effect.rawValue)
                json.money("before", $0.before, exponent: money.exponent)
                json.money("after", $0.after, exponent: money.exponent)
            }
        }
        json.object("known") { write([.known]) }
    }
}
