// Notices a source whose records arrive, but give no event (docs/operate/monitor.md), or whose snapshot follows its live
// records. The intake stores what the watch has seen, because a restart does not read those records again.
import Codec
import Model

/// The latest records of a source that gave no event. Those that are skipped on purpose neither count nor end the run.
package struct UnusedRecords: Equatable, Sendable {
    /// This many in a row are a problem.
    package static let limit = 100

    /// The records that match no event. Only a recount reads them again.
    package var unmatched: Int
    /// The records that have become dead letters.
    package var rejected: Int

    package init(unmatched: Int = 0, rejected: Int = 0) { (self.unmatched, self.rejected) = (unmatched, rejected) }

    package var isProblem: Bool { unmatched + rejected >= Self.limit }
}

/// The intake's watch over the records of one source.
package final class RecordWatch {
    /// The beginning of its keys in the intake's state. A recount drops them, because it reads the records again.
    package static let keyPrefix = "records/"

    package private(set) var unused = UnusedRecords()
    private var hasGivenEvent: Bool
    private let key: String
    private var isUnsaved = false
    /// By partition. It is empty unless the format is one of Debezium's.
    package private(set) var snapshots: [Int32: SnapshotOrder] = [:]
    private let snapshotPrefix: String
    private var unsavedPartitions: Set<Int32> = []

    init(_ topic: String, _ records: [String: String], hasGivenEvent: Bool) {
        key = Self.keyPrefix + "unused/" + topic
        let words = records[key]?.split(separator: " ").compactMap { UInt8($0).map(Int.init) } ?? []
        if words.count == 3 { unused = UnusedRecords(unmatched: words[0], rejected: words[1]) }
        self.hasGivenEvent = hasGivenEvent || words.last == 1
        snapshotPrefix = Self.keyPrefix + "snapshot/\(topic)/"
        for (key, text) in records where key.hasPrefix(snapshotPrefix) {
            if let partition = Int32(key.dropFirst(snapshotPrefix.count)) { snapshots[partition] = .init(text: text) }
        }
    }

    private var awaitsEvent: Bool { !hasGivenEvent || unused != UnusedRecords() }

    @inline(__always)
    package func noteEvent() {
        if awaitsEvent { (unused, hasGivenEvent, isUnsaved) = (UnusedRecords(), true, true) }
    }

    /// Notes the record that `mapper` has just read. A selective format leaves out most kinds of records on purpose,
    /// so those count only until an event has shown that the format fits.
    package func note(_ outcome: RecordMapper.Outcome, of mapper: RecordMapper, isSelective: Bool) {
        switch outcome {
        case .events where awaitsEvent && !mapper.hasReadNoSale: noteEvent()
        case .rejected where unused.rejected < UnusedRecords.limit:
            (unused.rejected, isUnsaved) = (unused.rejected + 1, true)
        case .skipped(.noMatchingRule) where unused.unmatched < UnusedRecords.limit:
            if isSelective && hasGivenEvent || mapper.describesCustomer { return }
            (unused.unmatched, isUnsaved) = (unused.unmatched + 1, true)
        default: break
        }
    }

    /// Notes the record from which `mapper` has just made events. `now` is the wall time in ms.
    package func noteRow(of mapper: RecordMapper, partition: Int32, offset: Int64, timestamp: Int64, now: Int64) {
        guard mapper.mapping.hasPreviousRows else { return }
        var order = snapshots[partition] ?? SnapshotOrder()
        order.note(
            isSnapshotRow: mapper.events.contains(where: \.isBackfill), offset: offset, timestamp: timestamp, now: now)
        if snapshots.updateValue(order, forKey: partition) != order { unsavedPartitions.insert(partition) }
    }

    func takeRecords() -> [SourceWatch.Record] {
        var records: [SourceWatch.Record] = exchange(&unsavedPartitions, with: []).sorted().compactMap { partition in
            snapshots[partition].flatMap { $0.text.isEmpty ? nil : (snapshotPrefix + String(partition), $0.text) }
        }
        if exchange(&isUnsaved, with: false) {
            records.append((key, "\(unused.unmatched) \(unused.rejected) \(hasGivenEvent ? 1 : 0)"))
        }
        return records
    }
}

extension RecordMapper {
    /// True if the latest record had only unpaid or cancelled orders, in a source that may also have sales. Such an order
    /// needs no amount, so it does not show that the sales can be read.
    var hasReadNoSale: Bool {
        events.allSatisfy { $0.kind == .order && !$0.isOrder } && mapping.events.contains(where: \.mayBeSale)
    }

    /// True if the format knows the latest record as a customer's, whose rule is off until an attribute is declared.
    fileprivate var describesCustomer: Bool {
        (view.root.map(items) ?? []).contains { item in
            fields.item = item
            return mapping.events.contains { $0.isOptional && matches(anyOf: $0.when) }
        }
    }
}

extension SourceMapping.Event {
    fileprivate var mayBeSale: Bool {
        if kind == .order, case .constant(let status)? = fields[.status]?.first { return status == "counts" }
        return kind == .purchase || kind == .order
    }
}
