// Implements `rfmd import --compare`. It applies the imported events to private copies of the daemon's shards, and
// looks at what becomes of each order. The engine's own rules therefore decide what is a duplicate.
import Analysis
import Codec
import Config
import Engine
import Import
import Model
import Offline
import Reporting
import TextIO
import Worker

package struct ImportComparison {
    private enum Effect: String, CaseIterable {
        case new, amount, refund, cancellation, date, known

        static let changes: [Effect] = [.amount, .refund, .cancellation, .date]
    }

    private struct OrderName: Hashable {
        let customer: String
        let id: String
    }

    /// `amount` is in minor units of the shop's currency, after refunds. For a change, it is the difference.
    private typealias Total = (orders: Int, amount: Int64)

    private var totals: [Effect: Total] = [:]
    private var examples: [(order: OrderName, effect: Effect, before: StoredOrder, after: StoredOrder)] = []
    private let money: MoneyRules
    /// Whether sending would emit events. A shop's first orders never do.
    private var isAnnounced = false
    /// In a shop that lives on files, the last day that they have covered, and whether these files begin well after it.
    private var knownUntil: (day: String, hasGap: Bool)?
    /// Whether the files have new columns and no known customer, as a list of suppliers' bills would.
    private var isUnfamiliar = false
    private var optOuts: OptOutReach?

    private static let maxExamples = 5

    /// Call this after `ImportSender.prepare`.
    package init(_ importer: Importer, _ configuration: Configuration, _ live: LiveTopics, _ options: SendingOptions)
        throws(TextFailure)
    {
        money = configuration.version.money
        let (progress, (orders, refunds, cancellations)) = (options.progress, importer.eventCounts)
        defer { progress.end() }
        var (shardsLeft, applied) = (live.counts[live.outputs.journal] ?? 0, 0)
        if shardsLeft == 0 { throw TextFailure(text: "there is no state to compare with yet: start rfmd first") }
        var finished: Set<String> = []
        isUnfamiliar = importer.isLayoutNew
        if let listed = importer.listedOptOuts {
            let links = LinkedIDs()
            // A user who may not read that topic still gets the customers who have the addresses now.
            if live.counts[live.outputs.intake] != nil {
                _ = try? IntakeStateSearch.forEachRecord(in: live.outputs.intake, live.reader, links.apply)
            }
            optOuts = OptOutReach(listed.addresses, links)
        }
        try ShardCopies(configuration, live).forEachShard(from: options.loaded) { shard throws(TextFailure) in
            shardsLeft -= 1
            optOuts?.add(shard.customers)
            let knownCount = shard.customers.customerCount
            isAnnounced = isAnnounced || options.announces && shard.engine.endOfHistory != nil
            if let time = shard.engine.ordersKnownUntil {
                let day = CivilTime.text(day: configuration.version.zone.day(of: time))
                knownUntil = (day, importer.firstOrderTime ?? time > time + Importer.maxPause)
            }
            var (names, earlier) = ([OrderName](), [OrderName: StoredOrder?]())
            importer.forEachOrderEvent { event in
                // A new customer is the same in every shard, so the last one takes them all.
                let name = OrderName(customer: event.customer, id: event.order)
                guard shardsLeft == 0 ? !finished.contains(name.customer) : shard.ordinal(of: name.customer) != nil
                else { return }
                if applied % 10_000 == 0 {
                    progress.update(.comparing, rows: applied, of: orders + refunds + cancellations)
                }
                applied += 1
                if isUnfamiliar, shard.ordinal(of: name.customer) ?? .max < knownCount { isUnfamiliar = false }
                if earlier[name] == nil {
                    earlier[name] = .some(shard.order(name.id, of: name.customer))
                    names.append(name)
                }
                apply(event, to: shard)
            }
            for name in names {
                finished.insert(name.customer)
                if let order = shard.order(name.id, of: name.customer) { count(name, earlier[name] ?? nil, order) }
            }
        }
    }

    /// Also counts an order that is so old that the engine keeps only its customer's totals.
    private mutating func apply(_ event: ImportedEvent, to shard: ShardCopy) {
        let header = RecordHeader("rfm-backfill", event.isAlreadyKnown ? "told" : "true")
        let outcome = Array(event.customer.utf8).withUnsafeBytes { shard.apply(event.json, key: $0, [header]) }
        let decoder = shard.decoder
        guard outcome == .accepted || outcome == .duplicate, decoder.event.pointee.kind == .order,
            !decoder.orderState.pointee.isVoided, shard.order(event.order, of: event.customer) == nil
        else { return }
        var returned = decoder.orderState.pointee.returned ?? 0
        if decoder.event.pointee.isForeignCurrency {
            returned = decoder.paid.pointee.rate.toBase(returned, places: money.exponent)
        }
        count(outcome == .accepted ? .new : .known, (decoder.event.pointee.amount ?? 0) - returned)
    }

    private mutating func count(_ name: OrderName, _ before: StoredOrder?, _ after: StoredOrder) {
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
        if examples.count < Self.maxExamples { examples.append((name, effect, before, after)) }
    }

    private mutating func count(_ effect: Effect, _ amount: Int64) {
        totals[effect, default: (0, 0)].orders += 1
        totals[effect, default: (0, 0)].amount &+= amount
    }

    // MARK: The result

    private func total(_ effects: [Effect]) -> Total {
        effects.compactMap { totals[$0] }.reduce((0, 0)) { ($0.0 + $1.orders, $0.1 &+ $1.amount) }
    }

    package var counts: (new: Int64, changed: Int64, known: Int64) {
        (Int64(total([.new]).orders), Int64(total(Effect.changes).orders), Int64(total([.known]).orders))
    }

    package var text: String {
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
            "    \(ShellText.escaped($0.order.id)) of \(ShellText.escaped($0.order.customer)): \($0.effect.rawValue), "
                + "from \(amount($0.before.net)) to \(amount($0.after.net))"
        }
        lines.append("  \(known.orders.counted("order is", "orders are")) already known: \(amount(known.amount))")
        if let optOuts { lines.append(optOuts.line) }
        if let knownUntil, knownUntil.hasGap {
            lines.append(
                "Warning: rfmd's orders end on \(knownUntil.day), and the files begin more than three days later. If a file is "
                    + "missing, import it first, because its buyers would otherwise seem not to have ordered")
        }
        return lines.map { "\($0)\n" }.joined() + layoutWarning
    }

    package var layoutWarning: String {
        isUnfamiliar
            ? "Warning: the files have new columns and no known customer. Check that they list your sales\n" : ""
    }

    package func write(to json: JSONWriter) {
        func write(_ effects: [Effect]) {
            json.number("orders", Int64(total(effects).orders))
            json.money("amount", total(effects).amount, exponent: money.exponent)
        }
        json.string("currency", money.currency)
        json.bool("is_announced", isAnnounced)
        json.string("known_until", knownUntil?.day)
        json.bool("has_gap", knownUntil?.hasGap == true)
        json.bool("is_unfamiliar", isUnfamiliar)
        json.object("new") { write([.new]) }
        json.object("changed") {
            write(Effect.changes)
            for effect in Effect.changes { json.number("\(effect.rawValue)s", Int64(total([effect]).orders)) }
            json.objects("examples", examples) {
                json.string("order_id", $0.order.id)
                json.string("customer_id", $0.order.customer)
                json.string("kind", $0.effect.rawValue)
                json.money("before", $0.before.net, exponent: money.exponent)
                json.money("after", $0.after.net, exponent: money.exponent)
                json.timestamp("before_time", $0.before.time)
                json.timestamp("after_time", $0.after.time)
            }
        }
        json.object("known") { write([.known]) }
        if let optOuts { json.object("opt_outs") { optOuts.write(to: json) } }
    }
}
