// What the intake writes down for whoever runs it next: records of a compacted topic, as text that people can read
// (docs/development/formats/intake.md).
import Model

/// One record of rfm.intake.
enum IntakeNote: Equatable {
    /// The format of what follows.
    case format(Int64)
    /// Whose all this is.
    case group(String)
    /// How customers are dealt out to the partitions of the events: written with the first of them.
    case placement(KeyPlacement)
    /// Every source was read to its end at this instant, ms, and what it held is committed.
    case readUntil(Int64)
    /// The next offset to read of each partition of a source, in their order.
    case positions(source: String, [Int64])
    /// Who placed an order; nil: forgotten.
    case owner(source: String, order: [UInt8], customer: [UInt8]?)

    /// What this program writes, and the newest that it reads.
    static let formatNumber: Int64 = 1

    var key: [UInt8] {
        switch self {
        case .format: Array("format".utf8)
        case .group: Array("group".utf8)
        case .placement: Array("placement".utf8)
        case .readUntil: Array("read-until".utf8)
        case .positions(let source, _): Array("positions/\(source)".utf8)
        case .owner(let source, let order, _): Array("owner/\(IntakeNote.escaped(source))/".utf8) + order
        }
    }

    /// The name of a shop is anything, and ends at a slash here.
    private static func escaped(_ name: String) -> String {
        name.contains { $0 == "%" || $0 == "/" }
            ? name.replacing("%", with: "%25").replacing("/", with: "%2F") : name
    }

    private static func plain(_ name: String) -> String {
        name.contains("%") ? name.replacing("%2F", with: "/").replacing("%25", with: "%") : name
    }

    var value: [UInt8]? {
        switch self {
        case .format(let number), .readUntil(let number): Array(String(number).utf8)
        case .group(let name): Array(name.utf8)
        case .placement(let placement): Array(placement.rawValue.utf8)
        case .positions(_, let offsets): Array(offsets.map { String($0) }.joined(separator: " ").utf8)
        case .owner(_, _, let customer): customer
        }
    }

    /// nil for what is none of these: another's record, or a mark that a transaction was aborted.
    init?(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer?) {
        let owner = Array("owner/".utf8)
        if key.starts(with: owner) {
            let rest = key.dropFirst(owner.count)
            guard let slash = rest.firstIndex(of: UInt8(ascii: "/")) else { return nil }
            self = .owner(
                source: IntakeNote.plain(String(decoding: rest[..<slash], as: UTF8.self)),
                order: Array(rest[(slash + 1)...]), customer: value.map { Array($0) })
            return
        }
        guard let value else { return nil }
        let (name, text) = (String(decoding: key, as: UTF8.self), String(decoding: value, as: UTF8.self))
        if name.hasPrefix("positions/") {
            let offsets = text.split(separator: " ").map { Int64($0) }
            guard offsets.allSatisfy({ $0 != nil }) else { return nil }
            self = .positions(source: String(name.dropFirst("positions/".count)), offsets.compactMap(\.self))
            return
        }
        if name == "group" {
            self = .group(text)
            return
        }
        if name == "placement" {
            guard let placement = KeyPlacement(rawValue: text) else { return nil }
            self = .placement(placement)
            return
        }
        guard let number = Int64(text) else { return nil }
        switch name {
        case "format": self = .format(number)
        case "read-until": self = .readUntil(number)
        default: return nil
        }
    }
}

/// What the notes come to, read from the first to the last.
struct IntakeMemory {
    var positions: [String: [Int64]] = [:]
    var readUntil: Int64?
    var placement: KeyPlacement?
    var group: String?
    let owners = OrderOwnerIndex()
    /// Whether anything was ever written.
    private(set) var isNew = true

    /// Reads everything that is committed. `now`, ms, tells which orders are too old to be known.
    static func read(
        _ partition: TopicPartition, _ reader: any LogReader, now: Int64,
        progress: () throws(TransportFailure) -> Void, pause: () throws(TransportFailure) -> Void
    ) throws(WorkerFailure) -> IntakeMemory {
        var memory = IntakeMemory()
        var format: Int64 = 0
        do throws(TransportFailure) {
            // A topic that was made just now is not led yet.
            let range = try retrying(pause) { () throws(TransportFailure) in try reader.range(of: partition) }
            try reader.read(partition, from: range.first, end: range.end, progress: progress) { record in
                guard let key = record.key, let note = IntakeNote(key: key, value: record.value) else { return }
                memory.isNew = false
                switch note {
                case .format(let number): format = max(format, number)
                case .group(let name): memory.group = name
                case .placement(let placement): memory.placement = placement
                case .readUntil(let instant): memory.readUntil = instant
                case .positions(let source, let offsets): memory.positions[source] = offsets
                case .owner(let source, let order, let customer):
                    memory.owners.learn(customer, of: order, source: source, at: record.timestamp ?? now, now: now)
                }
            }
        } catch { throw .transport(error) }
        if format > IntakeNote.formatNumber {
            throw .refused(
                "the topic '\(partition.topic)' was written by a newer rfmd (format \(format), this one knows \(IntakeNote.formatNumber)): start "
                    + "that one")
        }
        return memory
    }
}

/// For an import, which knows who placed older orders.
package enum IntakeOwner {
    package static func note(shop: String, order: String, customer: String) -> (key: [UInt8], value: [UInt8]) {
        let note = IntakeNote.owner(source: shop, order: Array(order.utf8), customer: Array(customer.utf8))
        return (note.key, note.value ?? [])
    }
}

/// For whoever follows what the intake writes down.
package enum IntakeClock {
    /// The instant up to which every source was read, if this record tells it.
    package static func readUntil(_ record: RawRecord) -> Int64? {
        guard let key = record.key, case .readUntil(let instant)? = IntakeNote(key: key, value: record.value) else {
            return nil
        }
        return instant
    }
}
