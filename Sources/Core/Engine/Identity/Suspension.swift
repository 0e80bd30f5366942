// While the state of a merged id is on its way to the surviving customer, that customer is suspended: their events are
// applied, but the rules are not evaluated for them. A `Suspension` stores what is needed for the single evaluation
// that follows when the suspension ends.
import Model

struct Suspension: Equatable {
    /// The shard's clock at the latest merge, in ms, or `.min` if the shard had no clock yet.
    var since: Int64
    /// False if the merges and all events since then were backfill. The final evaluation is then muted as backfill.
    var isLive: Bool
    /// The cause that the final evaluation reports, which is the highest-precedence cause seen so far.
    private(set) var cause = Cause.deadline
    /// The id of the latest event if `cause` is `.event`, and otherwise empty.
    private(set) var event: [UInt8] = []
    /// True if the suspension deferred the customer's first evaluation with a fitted churn model or statistic.
    var isFirstFit = false
    /// True if an order from long ago was applied, so that the evaluation triggers no playbook.
    var hasOldOrder = false
    /// The keys of the warnings that were open for the merged ids.
    var openWarnings: [UInt64] = []
    /// The keys of those that would have been open without the latest edit, or nil if they are the same.
    var openInShadow: [UInt64]?

    init(since: Int64, isLive: Bool) { (self.since, self.isLive) = (since, isLive) }

    /// The causes, from the highest precedence to the lowest. A new rules version comes first, because the changes that
    /// it causes must not trigger automated campaigns, whether or not the customer is suspended.
    private static let precedence: [Cause] = [.version, .merge, .event, .deadline]

    /// Records the cause of a deferred evaluation, unless the cause recorded so far takes precedence.
    mutating func note(_ cause: Cause, event: UnsafeRawBufferPointer? = nil) {
        self.cause = Suspension.precedence.first { $0 == cause || $0 == self.cause } ?? cause
        if self.cause != .event { self.event = [] } else if let event { self.event = Array(event) }
    }

    /// Call this when the latest edit is undone or followed by another.
    mutating func endShadow(isRestored: Bool) {
        if let shadow = openInShadow.take(), isRestored { openWarnings = shadow }
    }
}

extension [[UInt8]: Suspension] {
    /// Writes the suspensions sorted by customer id (docs/development/formats/snapshot.md).
    func append(to buffer: ByteBuffer) {
        for (customer, suspension) in sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            buffer.appendShortText(customer)
            buffer.append(suspension.since)
            var flags: UInt8 = (suspension.isLive ? 1 : 0) | (suspension.isFirstFit ? 2 : 0)
            if suspension.hasOldOrder { flags |= 4 }
            if suspension.openInShadow != nil { flags |= 8 }
            buffer.append(flags)
            buffer.append(suspension.cause.rawValue)
            suspension.event.withUnsafeBytes(buffer.appendLengthPrefixed)
            for case let keys? in [suspension.openWarnings, suspension.openInShadow] {
                buffer.append(UInt8(keys.count))
                for key in keys { buffer.append(key) }
            }
        }
    }

    /// Decodes the suspensions. Throws unless the bytes are exactly what `append(to:)` would write for them.
    init(encoded bytes: UnsafeRawBufferPointer) throws(ByteReader.CorruptDataError) {
        self = [:]
        var reader = ByteReader(bytes)
        repeat {
            let (customer, since) = (try reader.readShortText(), try reader.read(Int64.self))
            let (flags, cause) = (try reader.read(UInt8.self), Cause(rawValue: try reader.read()))
            let event = try reader.readLengthPrefixed()
            guard let cause, event.count <= Limits.eventIDBytes, since == .min || Entry.canRepresent(since) else {
                throw .init(offset: reader.offset)
            }
            var suspension = Suspension(since: since, isLive: flags & 1 != 0)
            suspension.isFirstFit = flags & 2 != 0
            suspension.hasOldOrder = flags & 4 != 0
            suspension.note(cause, event: event)
            suspension.openWarnings = try reader.readWarningKeys()
            if flags & 8 != 0 { suspension.openInShadow = try reader.readWarningKeys() }
            self[customer] = suspension
        } while reader.remaining > 0
        let encoded = ByteBuffer()
        append(to: encoded)
        guard encoded.bytes.hasSameBytes(as: bytes) else { throw .init(offset: 0) }
    }
}

extension ByteReader {
    fileprivate mutating func readWarningKeys() throws(CorruptDataError) -> [UInt64] {
        var keys: [UInt64] = []
        for _ in 0..<(try read(UInt8.self)) { keys.append(try read()) }
        return keys
    }
}
