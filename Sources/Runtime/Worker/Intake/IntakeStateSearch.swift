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

    /// Returns all current aliases, sorted bytewise by id. An alias is an id that was merged into another.
    package static func aliases(in topic: String, _ reader: any LogReader) throws(TransportFailure) -> [AliasTable
        .Alias]
    {
        var aliases: [Digest: AliasTable.Alias] = [:]
        try forEachRecord(in: topic, reader) { if case .alias(let digest, let alias) = $0 { aliases[digest] = alias } }
        return aliases.values.sorted { $0.id.lexicographicallyPrecedes($1.id) }
    }

    package static func addressBook(in topic: String, _ reader: any LogReader) throws(TransportFailure) -> AddressBook {
        var entries: [Digest: AddressBook.Entry] = [:]
        try forEachRecord(in: topic, reader) { if case .addresses(let key, let entry) = $0 { entries[key] = entry } }
        return AddressBook(entries.values)
    }

    /// Returns the offset from which a later call can continue.
    @discardableResult
    package static func forEachRecord(
        in topic: String, from offset: Int64 = 0, _ reader: any LogReader, _ body: (IntakeStateRecord) -> Void
    ) throws(TransportFailure) -> Int64 {
        let partition = TopicPartition(topic: topic, partition: 0)
        let range = try reader.range(of: partition)
        try reader.read(
            partition, from: max(offset, range.first), end: range.end, progress: {},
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

    package func isOfReplacedTopic(_ topic: String, _ reader: any LogReader) throws(TransportFailure) -> Bool {
        try offset > reader.range(of: TopicPartition(topic: topic, partition: 0)).end
    }

    /// Reads what the intake has stored since the last call. `others` gets the records that are not the watch's.
    package mutating func update(
        from topic: String, _ reader: any LogReader, others: (IntakeStateRecord) -> Void = { _ in }
    ) throws(TransportFailure) {
        offset = try IntakeStateSearch.forEachRecord(in: topic, from: offset, reader) {
            if case .watch(let key, let value) = $0 { values[key] = value } else { others($0) }
        }
    }
}
