// While the state of a merged id is on its way to the surviving customer, that customer is suspended: their events are
// applied, but nothing is decided. This file has what the one decision at the end must know.
import Model

struct Suspension: Equatable {
    /// The shard's clock at the latest merge, in ms, or .min if it had none.
    var since: Int64
    /// False if the merges and all events since were backfill.
    var isLive: Bool
    /// The strongest cause so far, and for an event its id.
    private(set) var cause = Cause.deadline
    private(set) var event: [UInt8] = []
    var isFirstFit = false
    /// The keys of the warnings that were open for the merged ids.
    var openWarnings: [UInt64] = []

    init(since: Int64, isLive: Bool) { (self.since, self.isLive) = (since, isLive) }

    /// New rules come first, so that their changes trigger no playbook here either.
    private static let precedence: [Cause] = [.version, .merge, .event, .deadline]

    mutating func note(_ cause: Cause, event: UnsafeRawBufferPointer? = nil) {
        self.cause = Suspension.precedence.first { $0 == cause || $0 == self.cause } ?? cause
        if self.cause != .event { self.event = [] } else if let event { self.event = Array(event) }
    }
}

extension [[UInt8]: Suspension] {
    /// Writes the suspensions in the order of their customers' ids (docs/development/formats/snapshot.md).
    func append(to buffer: ByteBuffer) {
        for (customer, suspension) in sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            buffer.appendShortText(customer)
            buffer.append(suspension.since)
            buffer.append(UInt8((suspension.isLive ? 1 : 0) | (suspension.isFirstFit ? 2 : 0)))
            buffer.append(suspension.cause.rawValue)
            suspension.event.withUnsafeBytes(buffer.appendLengthPrefixed)
            buffer.append(UInt8(suspension.openWarnings.count))
            for key in suspension.openWarnings { buffer.append(key) }
        }
    }

    /// Throws unless an engine could have written these bytes.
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
            suspension.note(cause, event: event)
            for _ in 0..<(try reader.read(UInt8.self)) { suspension.openWarnings.append(try reader.read()) }
            self[customer] = suspension
        } while reader.remaining > 0
        let encoded = ByteBuffer()
        append(to: encoded)
        guard encoded.bytes.hasSameBytes(as: bytes) else { throw .init(offset: 0) }
    }
}
