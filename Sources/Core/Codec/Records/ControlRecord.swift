// The control records that erase and merge customers, or say how far the orders are known
// (docs/development/formats/intake.md). They are exchanged between the intake, which routes records to partitions, and
// the shards, each of which holds one partition's customers.
//
// A control record's key is a customer id, or empty if it is about nobody. Its value is never JSON, so an event cannot
// be mistaken for a control record.
import Model

package struct ControlRecord: Equatable, Sendable {
    package enum Kind: UInt8, Sendable {
        /// Tells a shard to erase the customer.
        case erase = 1
        /// Tells a shard to remove a customer who is being merged into the id in `survivor`, and to reply with a
        /// `state` record.
        case leave
        /// A shard's reply to `leave`, which goes back to the intake through the relay topic. It carries the removed
        /// customer's state.
        case state
        /// Tells a shard to stop evaluating rules for the surviving customer until a `join` with `isLast` arrives.
        case suspend
        /// Tells a shard to add a removed customer's state to the surviving customer.
        case join
        /// A no-op record. It makes an idle shard write a snapshot, and makes the broker close a log segment.
        case filler
        /// Gives a customer the statements about consents in `state`, which is an encoded `ContactHistory`.
        case consent
        /// Tells a shard to erase every customer whose id is another spelling of this email address.
        case eraseSpellings
        /// Tells a shard that orders may be missing from `time` on.
        case ordersMissing
        /// Tells a shard that orders are no longer missing after `time`.
        case ordersComplete
        /// Precedes the events of an import whose files end at `time`. The import writes it.
        case importBegins
        /// Follows those events.
        case importEnds
        /// Tells a shard that the shop lives on files, which have brought the orders up to `time`.
        case timeStops
        /// Tells a shard that the shop no longer lives on files.
        case timeResumes

        package var isAboutOrders: Bool {
            switch self {
            case .ordersMissing, .ordersComplete, .importBegins, .importEnds, .timeStops, .timeResumes: true
            case .erase, .leave, .state, .suspend, .join, .filler, .consent, .eraseSpellings: false
            }
        }

        /// Whether the record goes to every shard.
        package var isBroadcast: Bool { self == .eraseSpellings || isAboutOrders }
    }

    package var kind: Kind
    /// The event time in ms, if the request had one.
    package var time: Int64?
    /// Whether an `erase` or a `leave` emits an output event even if the shard does not know the id.
    package var announcesUnknown = false
    /// Whether this `join` is the last one that the surviving customer is waiting for.
    package var isLast = false
    /// In an `importBegins`, whether the import's changes are to emit events.
    package var isAnnounced = false
    /// In an `importBegins`, the latest `Engine.endOfHistory` of all shards. It is stored in the place of `merge`.
    package var endOfHistory: Int64?
    /// The merge number, which correlates a `state` reply with its `leave`.
    package var merge: Int64 = 0
    /// In a `leave`, the surviving id, which is the id that the customer is merged into.
    package var survivor: [UInt8] = []
    /// In a `state` or a `join`, the removed customer's state as encoded by `Engine.leave`.
    package var state: [UInt8] = []

    /// The bytes that every control record starts with. The last byte is the format version.
    private static let prefix = Array("\u{7F}rfmd\u{1}".utf8)

    package init(_ kind: Kind, time: Int64? = nil) { (self.kind, self.time) = (kind, time) }

    /// An `erase` that repeats an earlier one for the sake of its output event.
    package static var announcedErasure: ControlRecord {
        var record = ControlRecord(.erase)
        record.announcesUnknown = true
        return record
    }

    package var encoded: [UInt8] {
        let buffer = ByteBuffer()
        buffer.append(contentsOf: ControlRecord.prefix)
        buffer.append(kind.rawValue)
        buffer.append(UInt8((announcesUnknown ? 1 : 0) | (isLast ? 2 : 0) | (isAnnounced ? 4 : 0)))
        buffer.append(time ?? .min)
        buffer.append(endOfHistory ?? merge)
        survivor.withUnsafeBytes(buffer.appendLengthPrefixed)
        buffer.append(contentsOf: state)
        return buffer.array
    }

    /// Decodes a record value. Returns nil if it is not a valid control record.
    package init?(_ value: UnsafeRawBufferPointer?) {
        guard let value, value.starts(with: ControlRecord.prefix) else { return nil }
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: value[ControlRecord.prefix.count...]))
        do {
            guard let kind = Kind(rawValue: try reader.read()) else { return nil }
            let (flags, time) = (try reader.read(UInt8.self), try reader.read(Int64.self))
            self.init(kind, time: time == .min ? nil : time)
            (announcesUnknown, isLast, isAnnounced) = (flags & 1 != 0, flags & 2 != 0, flags & 4 != 0)
            (merge, survivor) = (try reader.read(), Array(try reader.readLengthPrefixed()))
            state = Array(try reader.readBytes(reader.remaining))
        } catch { return nil }
        if kind == .importBegins && merge != 0 { (endOfHistory, merge) = (merge, 0) }
        let validTimes = Limits.earliestTime..<Limits.latestTime
        guard time.map(validTimes.contains) != false, endOfHistory.map(validTimes.contains) != false,
            survivor.count <= Limits.customerIDBytes
        else { return nil }
    }
}
