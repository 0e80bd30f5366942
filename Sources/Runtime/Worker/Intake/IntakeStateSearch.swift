// Searches the intake's state topic, `rfm.intake`, for customer ids. It is used by the commands that erase customers or
// delete that topic. The intake is the stage that maps and repartitions source records.
import Codec
import Intake
import Model

package enum IntakeStateSearch {
    /// Returns the customer ids in one record.
    package static func ids(key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?) -> [[UInt8]] {
        key.flatMap { IntakeStateRecord(key: $0, value: value) }?.ids ?? []
    }

    /// Calls `body` with each stored owner of the shop's orders, oldest first. Anonymous owners are left out.
    package static func forEachOwner(
        ofShop shop: String, in topic: String, _ reader: any LogReader,
        _ body: (_ order: String, _ customer: String, _ updatedAt: Int64?) -> Void
    ) throws(TransportFailure) {
        try forEachRecord(in: topic, reader) {
            guard case .owner(shop, let order, let customer?, let time) = $0,
                !customer.withUnsafeBytes(\.isPlaceholderCustomer)
            else { return }
            body(String(decoding: order, as: UTF8.self), String(decoding: customer, as: UTF8.self), time)
        }
    }

    /// Returns the owners of all orders, and the sales that several sources may report.
    package static func owners(in topic: String, _ reader: any LogReader) throws(TransportFailure) -> OrderOwnerIndex {
        let index = OrderOwnerIndex()
        try forEachRecord(in: topic, reader) {
            switch $0 {
            case .sale(let key, let value): index.sales?.load(value, as: key)
            case .owner(let shop, let order, let customer, _):
                index.load(customer, of: order, source: shop, at: 0, now: 0)
            default: break
            }
        }
        return index
    }

    /// Returns all current aliases, sorted bytewise by id. An alias is an id that was merged into another.
    package static func aliases(in topic: String, _ reader: any LogReader) throws(TransportFailure) -> [AliasTable
        .Alias]
    {
        var aliases: [Digest: AliasTable.Alias] = [:]
        try forEachRecord(in: topic, reader) { if case .alias(let digest, let alias) = $0 { aliases[digest] = alias } }
        return aliases.values.sorted { $0.id.lexicographicallyPrecedes($1.id) }
    }

    /// Returns the offset from which a later call can continue.
    @discardableResult
    fileprivate static func forEachRecord(
        in topic: String, from offset: Int64 = 0, _ reader: any LogReader, _ body: (IntakeStateRecord) -> Void
    ) throws(TransportFailure) -> Int64 {
        let partition = TopicPartition(topic: topic, partition: 0)
        let range = try reader.range(of: partition)
        // An offset beyond the end belongs to a topic that a recount or a restore has replaced.
        try reader.read(
            partition, from: offset > range.end ? range.first : max(offset, range.first), end: range.end, progress: {},
            body: { record in
                if let key = record.key, let found = IntakeStateRecord(key: key, value: record.value) { body(found) }
            })
        return range.end
    }
}

/// A copy of the records from which a `SourceWatch` continues.
package struct WatchRecords: Sendable {
    package private(set) var values: [String: String] = [:]
    private var offset: Int64 = 0

    package init() {}

    /// Reads what the intake has stored since the last call.
    package mutating func update(from topic: String, _ reader: any LogReader) throws(TransportFailure) {
        offset = try IntakeStateSearch.forEachRecord(in: topic, from: offset, reader) {
            if case .watch(let key, let value) = $0 { values[key] = value }
        }
    }
}
