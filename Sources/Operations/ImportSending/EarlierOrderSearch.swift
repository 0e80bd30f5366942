// Finds the orders of earlier imports in the daemon's state. The state has only a hash of each order id, so the ids come
// from the files, the intake's owners and the imported records that the topics still hold.
import Codec
import Config
import Engine
import History
import Import
import Intake
import Model
import Offline
import Settings
import Tables
import TextIO
import Worker

package struct EarlierOrderSearch {
    private let configuration: Configuration
    private let reporter: Reporter
    private let loaded: LoadedState?

    /// `layout` returns the digest of the files' headers, once they have been read.
    package static func lookup(
        _ configuration: Configuration, _ reporter: Reporter, keepingIn loaded: LoadedState?,
        layout: @escaping () -> Digest?
    )
        -> EarlierOrder.Lookup
    {
        { (customers, orders, period) throws(Refusal) in
            do throws(TextFailure) {
                return try EarlierOrderSearch(configuration: configuration, reporter: reporter, loaded: loaded).find(
                    customers: customers, orders: orders, period, layout())
            } catch { throw Refusal("the orders of earlier imports cannot be read: \(error.text)") }
        }
    }

    /// Returns true if the intake has yet to pass on an earlier import, so that a search would fail.
    package static func needsDaemon(_ configuration: Configuration, _ reporter: Reporter) -> Bool {
        guard let live = try? LiveTopics(configuration, reporter) else { return false }
        defer { live.close() }
        return (try? ShardCopies.lackEarlierImport(configuration, live)) == true
    }

    private func find(customers: Set<String>, orders: Set<String>, _ period: ClosedRange<Int64>?, _ layout: Digest?)
        throws(TextFailure) -> EarlierOrder.Found
    {
        var found = EarlierOrder.Found([])
        if customers.isEmpty && orders.isEmpty { return found }
        let live = try LiveTopics(configuration, reporter)
        defer { live.close() }
        let (shards, stored) = (try ShardCopies(configuration, live), StoredIntake(live))
        try live.brokers.ask(stored.catchUp())
        loaded?.intake = stored
        var ids = orders.union(stored.owners.values.flatMap(\.keys))
        var hasReadTopic = false
        var storedAsWritten: Set<String> = []
        let aliases = stored.aliases
        found.survivor = { String(decoding: aliases.survivor(of: Array($0.utf8)), as: UTF8.self) }
        let requested = Set(customers.map(found.survivor))
        let store = UploadStore(in: configuration.settings.cockpit.folder.value)
        let ofLayout = try? store.orders(of: layout ?? .zero, in: period ?? 0...0)
        found.isLayoutNew = ofLayout?.isNew == true
        found.loadFiles = { try? store.files(of: layout ?? .zero, in: period ?? 0...0) }
        found.exportTimes = (try? store.exportTimes()) ?? [:]
        // Reading it for each order would copy the whole configuration.
        let baseCurrency = configuration.version.money.currency
        try shards.forEachShard(keepingIn: loaded) { shard throws(TextFailure) in
            let engine = shard.engine
            if let end = engine.endOfHistory { found.endOfHistory = max(end, found.endOfHistory ?? .min) }
            var idsByKey = Dictionary(ids.map { (shard.key(ofOrder: $0), $0) }) { $1 }
            for ordinal in 0..<shard.customers.customerCount {
                let customer = shard.customers.withID(ordinal) { String(decoding: $0, as: UTF8.self) }
                // Releases up to 0.6.0 kept no-break spaces, and a stored id must not change.
                let plain = IDSpelling.withPlainSpaces(customer).map { IDSpelling.customer($0, isPhone: false) }
                if let plain { found.spellings[plain] = customer }
                if plain == nil && requested.contains(customer) { storedAsWritten.insert(customer) }
                for key in engine.orderKeys(of: ordinal) {
                    if !hasReadTopic && idsByKey[key] == nil {
                        hasReadTopic = true
                        let imported = try importedIDs(in: shards.topic, live)
                        ids.formUnion(imported)
                        for id in imported { idsByKey[shard.key(ofOrder: id)] = id }
                    }
                    guard let id = idsByKey[key], let order = engine.storedOrder(key, of: ordinal),
                        period?.contains(order.time) == true || requested.contains(plain ?? customer)
                            || orders.contains(id)
                    else { continue }
                    var earlier = EarlierOrder(
                        id: id, customer: customer, time: order.time, updatedAt: order.importedAt ?? order.time,
                        amount: order.amount, returned: order.returned,
                        currency: order.currency ?? baseCurrency)
                    earlier.isLive = order.importedAt == nil
                    earlier.isCancelled = order.isCancelled
                    earlier.isOfLayout = ofLayout?.contains(id) == true
                    earlier.refunds = engine.refunds(ofOrder: key, of: ordinal)
                    earlier.products = engine.values(ofOrder: key, of: ordinal, in: "product")
                    found.orders.append(earlier)
                }
            }
        }
        for customer in storedAsWritten { found.spellings[customer] = nil }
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
