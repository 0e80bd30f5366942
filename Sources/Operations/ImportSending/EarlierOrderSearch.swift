// Finds the orders of earlier imports in the daemon's state. The state has only a hash of each order id, so the ids come
// from the intake's owners and from the imported records that the topics still hold.
import Codec
import Config
import Engine
import Import
import Intake
import Model
import Offline
import Tables
import TextIO
import Worker

package struct EarlierOrderSearch {
    private let configuration: Configuration
    private let reporter: Reporter

    package static func lookup(_ configuration: Configuration, _ reporter: Reporter) -> EarlierOrder.Lookup {
        { (customers, orders) throws(Refusal) in
            do throws(TextFailure) {
                return try EarlierOrderSearch(configuration: configuration, reporter: reporter).find(
                    customers: customers, orders: orders)
            } catch { throw Refusal("the orders of earlier imports cannot be read: \(error.text)") }
        }
    }

    /// Returns true if the intake has yet to pass on an earlier import, so that a search would fail.
    package static func needsDaemon(_ configuration: Configuration, _ reporter: Reporter) -> Bool {
        guard let live = try? LiveTopics(configuration, reporter) else { return false }
        defer { live.close() }
        return (try? ShardCopies.lackEarlierImport(configuration, live)) == true
    }

    private func find(customers: Set<String>, orders: Set<String>) throws(TextFailure) -> [EarlierOrder] {
        if customers.isEmpty && orders.isEmpty { return [] }
        let live = try LiveTopics(configuration, reporter)
        defer { live.close() }
        let (shards, stored) = (try ShardCopies(configuration, live), StoredIntake(live))
        try live.brokers.ask(stored.catchUp())
        let ids = try importedIDs(in: shards.topic, live).union(stored.owners.values.flatMap(\.keys))
        if ids.isEmpty { return [] }
        let aliases = stored.aliases
        let requested = Dictionary(customers.map { (aliases.survivor(of: Array($0.utf8)), $0) }, uniquingKeysWith: min)
        var found: [EarlierOrder] = []
        try shards.forEachShard { shard in
            let engine = shard.engine
            let idsByKey = Dictionary(ids.map { (shard.key(ofOrder: $0), $0) }) { $1 }
            for ordinal in 0..<shard.customers.customerCount {
                let customer = shard.customers.withID(ordinal) { Array($0) }
                for key in engine.orderKeys(of: ordinal) {
                    guard let id = idsByKey[key], requested[customer] != nil || orders.contains(id),
                        let order = engine.storedOrder(key, of: ordinal), let importedAt = order.importedAt,
                        !order.isCancelled
                    else { continue }
                    var earlier = EarlierOrder(
                        id: id, customer: String(decoding: customer, as: UTF8.self), time: order.time,
                        updatedAt: importedAt, amount: order.amount, returned: order.returned,
                        currency: order.currency ?? configuration.version.money.currency)
                    earlier.requestedCustomer = requested[customer]
                    earlier.refunds = engine.refunds(ofOrder: key, of: ordinal)
                    earlier.products = engine.values(ofOrder: key, of: ordinal, in: "product")
                    found.append(earlier)
                }
            }
        }
        return found
    }

    private func importedIDs(in topic: String?, _ live: LiveTopics) throws(TextFailure) -> Set<String> {
        guard let topic else { return [] }
        let decoder = RecordDecoder(.native(topic: topic), money: configuration.version.money)
        var ids: Set<String> = []
        try live.forEachRecord(of: topic) { record, _ in
            guard live.reader.headers(of: record).contains(where: { $0.name == "rfm-backfill" }),
                case .event = decoder.decode(record.value)
            else { return }
            ids.insert(String(decoding: decoder.event.pointee.order, as: UTF8.self))
        }
        return ids
    }
}
