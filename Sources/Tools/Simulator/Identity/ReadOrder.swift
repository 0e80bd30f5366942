// Records the order in which the intake processes records across all its partitions, because the reference model,
// `IdentityModel`, must see them in the same order. The intake is the mapping and repartition stage. The simulator adds
// a note to each intake transaction, listing the processed records. The note goes to the intake's state topic, and the
// intake itself ignores it.
import Worker

final class ReadOrder {
    private static let key = Array("simulator/read-order".utf8)
    private var released: [RawRecord] = []

    func add(_ records: ArraySlice<RawRecord>) { released += records }

    func clear() { released = [] }

    /// Returns the note for a transaction that commits these offsets, or nil if no records were processed.
    func note(for inputs: InputOffsets, _ world: World) -> LogEntry? {
        // The intake releases a record to its consumer when it has processed the record. It also releases records that
        // it discards, and then reads them again later or not at all. Keep only the records that these offsets cover,
        // and only the last release of each.
        var seen: Set<Int> = []
        var handles: [Int] = []
        for record in released.reversed() {
            let isProcessed = inputs.offsets.contains { partition, next in
                record.offset < next && world.handle(partition, record.offset) == record.message
            }
            let handle = Int(bitPattern: record.message)
            if isProcessed && seen.insert(handle).inserted { handles.append(handle) }
        }
        if handles.isEmpty { return nil }
        let text = handles.reversed().map { String($0) }.joined(separator: " ")
        let arena = world.cluster.arena
        return LogEntry(
            timestamp: world.scheduler.now, key: arena.store(ReadOrder.key), value: arena.store(Array(text.utf8)))
    }

    /// Returns the records that committed transactions have processed, in order.
    static func records(_ world: World) -> [LogEntry] {
        var records: [LogEntry] = []
        for (_, entry) in world.cluster.log(World.intakeStatePartition).committed() {
            guard entry.key?.elementsEqual(ReadOrder.key) == true, let value = entry.value else { continue }
            for word in String(decoding: value, as: UTF8.self).split(separator: " ") {
                if let handle = Int(word), let record = world.entry(OpaquePointer(bitPattern: handle)) {
                    records.append(record)
                }
            }
        }
        return records
    }
}

extension LogEntry {
    var keyText: String { key.map { String(decoding: $0, as: UTF8.self) } ?? "" }
}
