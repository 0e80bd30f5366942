// The records with which the intake and the shards carry out erasures and merges (docs/development/formats/intake.md).
// Their key is a customer id. Their value is never JSON, so no event can be taken for one.
import Model

package struct ControlRecord: Equatable, Sendable {
    package enum Kind: UInt8, Sendable {
        case erase = 1
        /// The customer is merged into `survivor`. Their shard replies with `state` on the relay topic.
        case leave
        case state
        /// The customer waits for a `join` that is marked as the last.
        case suspend
        case join
        /// It does nothing, but it makes a quiet shard write a snapshot and the broker close a segment.
        case filler
    }

    package var kind: Kind
    /// The event time in ms, if the request had one.
    package var time: Int64?
    /// Whether an `erase` or a `leave` is announced even if the id is unknown.
    package var announcesUnknown = false
    package var isLast = false
    /// The number that ties a `state` to its `leave`.
    package var merge: Int64 = 0
    package var survivor: [UInt8] = []
    /// What `Engine.leave` returned.
    package var state: [UInt8] = []

    /// The last byte is the format.
    private static let prefix = Array("\u{7F}rfmd\u{1}".utf8)

    package init(_ kind: Kind, time: Int64? = nil) { (self.kind, self.time) = (kind, time) }

    package var encoded: [UInt8] {
        let buffer = ByteBuffer()
        buffer.append(contentsOf: ControlRecord.prefix)
        buffer.append(kind.rawValue)
        buffer.append(UInt8((announcesUnknown ? 1 : 0) | (isLast ? 2 : 0)))
        buffer.append(time ?? .min)
        buffer.append(merge)
        survivor.withUnsafeBytes(buffer.appendLengthPrefixed)
        buffer.append(contentsOf: state)
        return buffer.array
    }

    /// Returns nil for any other value.
    package init?(_ value: UnsafeRawBufferPointer?) {
        guard let value, value.starts(with: ControlRecord.prefix) else { return nil }
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: value[ControlRecord.prefix.count...]))
        do {
            guard let kind = Kind(rawValue: try reader.read()) else { return nil }
            let (flags, time) = (try reader.read(UInt8.self), try reader.read(Int64.self))
            self.init(kind, time: time == .min ? nil : time)
            (announcesUnknown, isLast) = (flags & 1 != 0, flags & 2 != 0)
            (merge, survivor) = (try reader.read(), Array(try reader.readLengthPrefixed()))
            state = Array(try reader.readBytes(reader.remaining))
        } catch { return nil }
        guard time.map((Limits.earliestTime..<Limits.latestTime).contains) != false,
            survivor.count <= Limits.customerIDBytes
        else { return nil }
    }
}
