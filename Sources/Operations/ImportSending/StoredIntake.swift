// Holds what an import needs of the intake's state topic, `rfm.intake`. It reads each record once, however often the
// import asks for the latest state.
import Codec
import Import
import Intake
import Model
import Offline
import Worker

final class StoredIntake {
    /// A later step replaces it, because each step closes its own reader.
    var live: LiveTopics
    private var nextOffset: Int64 = 0
    private var aliasRecords: [Digest: AliasTable.Alias] = [:]
    private(set) var saleRecords: [UInt64: [UInt8]] = [:]
    /// Lets the owners share the bytes of each customer's id.
    private var customers: Set<String> = []
    /// The owners by shop and order id. Anonymous orders are left out.
    private(set) var owners: [String: [String: KnownSales.Owner]] = [:]

    init(_ live: LiveTopics) { self.live = live }

    var exists: Bool { live.counts[live.outputs.intake] != nil }

    var aliases: AliasTable { AliasTable(aliasRecords.values) }

    /// Reads the records that have been written since the last call.
    func catchUp() throws(TransportFailure) {
        guard exists else { return }
        let partition = TopicPartition(topic: live.outputs.intake, partition: 0)
        let range = try live.reader.range(of: partition)
        try live.reader.read(partition, from: max(nextOffset, range.first), end: range.end, progress: {}, body: load)
        nextOffset = range.end
    }

    private func load(_ record: RawRecord) {
        switch record.key.flatMap({ IntakeStateRecord(key: $0, value: record.value) }) {
        case .alias(let key, let alias): aliasRecords[key] = alias
        case .sale(let key, let value): saleRecords[key] = value
        case .owner(let shop, let order, let customer, let updatedAt):
            owners[shop, default: [:]][String(decoding: order, as: UTF8.self)] = customer.flatMap { id in
                if id.withUnsafeBytes(\.isPlaceholderCustomer) { return nil }
                let customer = customers.insert(String(decoding: id, as: UTF8.self)).memberAfterInsert
                return KnownSales.Owner(customer: customer, updatedAt: updatedAt, writtenAt: record.timestamp ?? .max)
            }
        default: break
        }
    }
}
