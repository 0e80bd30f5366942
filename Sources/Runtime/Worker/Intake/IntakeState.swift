// The persistent state of the intake, the stage that maps source records to events and repartitions them. It is stored
// as human-readable records in a compacted topic, so that another process can take over
// (docs/development/formats/intake.md).
import Model

/// One record of the intake's state topic, `rfm.intake`.
enum IntakeStateRecord: Equatable {
    /// The format version of the topic's records.
    case format(Int64)
    /// The consumer group that owns the topic.
    case group(String)
    /// The partitioner of the events topic. It is written with the first event.
    case placement(KeyPartitioner)
    /// A time, in ms, at which every source had been read to its end. The events for all those records are committed.
    case readUntil(Int64)
    /// The next offset to read in each partition of a source, in partition order.
    case positions(source: String, [Int64])
    /// The customer who placed an order. A nil customer is written as a tombstone.
    case owner(source: String, order: [UInt8], customer: [UInt8]?)

    /// The format version that this build writes, which is also the newest that it can read.
    static let formatVersion: Int64 = 1

    var key: [UInt8] {
        switch self {
        case .format: Array("format".utf8)
        case .group: Array("group".utf8)
        case .placement: Array("placement".utf8)
        case .readUntil: Array("read-until".utf8)
        case .positions(let source, _): Array("positions/\(source)".utf8)
        case .owner(let source, let order, _): Array("owner/\(IntakeStateRecord.escaped(source))/".utf8) + order
        }
    }

    /// Percent-encodes `/` and `%`. A shop's name may contain any character, but the key uses a slash as its separator.
    private static func escaped(_ name: String) -> String {
        name.contains { $0 == "%" || $0 == "/" }
            ? name.replacing("%", with: "%25").replacing("/", with: "%2F") : name
    }

    private static func unescaped(_ name: String) -> String {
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

    /// Decodes a record. Returns nil for anything else, such as another program's record or the placeholder that an
    /// aborted transaction writes.
    init?(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer?) {
        let owner = Array("owner/".utf8)
        if key.starts(with: owner) {
            let rest = key.dropFirst(owner.count)
            guard let slash = rest.firstIndex(of: UInt8(ascii: "/")) else { return nil }
            self = .owner(
                source: IntakeStateRecord.unescaped(String(decoding: rest[..<slash], as: UTF8.self)),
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
            guard let placement = KeyPartitioner(rawValue: text) else { return nil }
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

/// The intake's state, rebuilt by reading the state topic from start to end.
struct IntakeState {
    var positions: [String: [Int64]] = [:]
    var readUntil: Int64?
    var partitioner: KeyPartitioner?
    var group: String?
    let owners = OrderOwnerIndex()
    /// True if the topic has no state records.
    private(set) var isNew = true

    /// Reads all committed records. `now`, in ms, determines which orders have expired.
    static func read(
        _ partition: TopicPartition, _ reader: any LogReader, now: Int64,
        progress: () throws(TransportFailure) -> Void, pause: () throws(TransportFailure) -> Void
    ) throws(WorkerFailure) -> IntakeState {
        var state = IntakeState()
        var format: Int64 = 0
        do throws(TransportFailure) {
            // A newly created topic may not have a leader yet.
            let range = try retrying(pause) { () throws(TransportFailure) in try reader.range(of: partition) }
            try reader.read(partition, from: range.first, end: range.end, progress: progress) { record in
                guard let key = record.key, let entry = IntakeStateRecord(key: key, value: record.value) else { return }
                state.isNew = false
                switch entry {
                case .format(let number): format = max(format, number)
                case .group(let name): state.group = name
                case .placement(let partitioner): state.partitioner = partitioner
                case .readUntil(let time): state.readUntil = time
                case .positions(let source, let offsets): state.positions[source] = offsets
                case .owner(let source, let order, let customer):
                    state.owners.load(customer, of: order, source: source, at: record.timestamp ?? now, now: now)
                }
            }
        } catch { throw .transport(error) }
        if format > IntakeStateRecord.formatVersion {
            throw .refused(
                "the topic '\(partition.topic)' was written by a newer rfmd (format \(format), this one supports \(IntakeStateRecord.formatVersion)): run "
                    + "the newer version")
        }
        return state
    }
}

/// Encodes order-owner records for the import, which knows who placed older orders.
package enum OrderOwnerEncoder {
    package static func record(shop: String, order: String, customer: String) -> (key: [UInt8], value: [UInt8]) {
        let record = IntakeStateRecord.owner(source: shop, order: Array(order.utf8), customer: Array(customer.utf8))
        return (record.key, record.value ?? [])
    }
}

/// Decodes the intake's progress for readers that tail the state topic.
package enum IntakeProgressDecoder {
    /// Returns the time up to which every source has been read, or nil if this is not a `read-until` record.
    package static func readUntil(_ record: RawRecord) -> Int64? {
        guard let key = record.key, case .readUntil(let time)? = IntakeStateRecord(key: key, value: record.value) else {
            return nil
        }
        return time
    }
}
