// A compact 16-byte encoding of an `Entry`, the 24-byte record that stores a customer's order or warning. Most entries
// can be packed: recent warnings fit, and so do recent orders unless their amount is very large.
import Model

/// A packed order or warning. Entries that do not fit are stored as `Entry`. Times are relative to an epoch, a base
/// time that all entries in the customer's memory block share.
struct PackedEntry: BitwiseCopyable {
    /// The spacing of epochs as a power of two. 2^34 ms is about half a year.
    private static let epochShift: Int64 = 34
    // The fields of `payload`, from the lowest bit up: the time, the day distance (the local day minus the UTC day,
    // plus 1), the kind and flags, and the value.
    private static let timeBits: UInt64 = 36
    private static let dayBits: UInt64 = 2
    private static let kindAndFlagsBits: UInt64 = 3
    private static let valueBits: UInt64 = 64 - timeBits - dayBits - kindAndFlagsBits

    /// Bit 2 of the kind and flags marks a warning. The two bits below it are the entry's flags.
    private static let warningBit: UInt64 = 4
    /// A day distance that never occurs in a valid entry.
    private static let invalidDayDistance: UInt64 = 3

    private var key: UInt64
    private var payload: UInt64

    /// Returns the epoch to use for packing all of the entries. Returns nil if one of them cannot be packed, or if they
    /// are too far apart. A span of one and a half years always fits.
    static func epoch(of entries: UnsafeMutableBufferPointer<Entry>) -> UInt8? {
        var (first, last) = (Int64.max, Int64.min)
        var (values, unpackableBits): (UInt64, Int64) = (0, 0)
        for entry in entries {
            first = min(first, entry.timeAndFlags)
            last = max(last, entry.timeAndFlags)
            values |= UInt64(bitPattern: entry.value)
            unpackableBits |= entry.timeAndFlags & ~packedBits(isWarning: entry.kind == .warning)
        }
        let epoch = (first >> 16) >> epochShift
        guard unpackableBits == 0, values >> valueBits == 0, epoch >= 0, epoch <= UInt8.max,
            last >> 16 - epoch << epochShift < 1 << Int64(timeBits)
        else { return nil }
        return UInt8(epoch)
    }

    /// Returns the bits of `timeAndFlags` that a packed order or warning can represent.
    @inline(__always)
    private static func packedBits(isWarning: Bool) -> Int64 {
        let flags = isWarning ? Entry.warningFlags : Entry.orderFlags
        let kind = isWarning ? Int64(Entry.Kind.warning.rawValue) : Int64(Entry.Kind.order.rawValue)
        return ~0xFFFF | Entry.dayDistanceBits | Int64(flags.rawValue) | kind
    }

    /// Packs an entry. `epoch` must be the result of `epoch(of:)` for the entry's block.
    @inline(__always)
    init(_ entry: Entry, epoch: UInt8) {
        let bits = UInt64(bitPattern: entry.timeAndFlags & 0xFFFF)
        let isWarning = entry.kind == .warning
        let flags = bits >> (isWarning ? Entry.firstWarningFlag : Entry.firstOrderFlag) & 3
        let kindAndFlags = isWarning ? flags | PackedEntry.warningBit : flags
        key = entry.key
        payload =
            UInt64(bitPattern: entry.time - Int64(epoch) << PackedEntry.epochShift)
            | (bits >> Entry.firstDayBit & 3) << PackedEntry.timeBits
            | kindAndFlags << (PackedEntry.timeBits + PackedEntry.dayBits)
            | UInt64(bitPattern: entry.value) << (64 - PackedEntry.valueBits)
    }

    @inline(__always)
    func entry(epoch: UInt8) -> Entry {
        let time = Int64(epoch) << PackedEntry.epochShift + Int64(payload & (1 << PackedEntry.timeBits - 1))
        let day = payload >> PackedEntry.timeBits & 3
        let kindAndFlags = payload >> (PackedEntry.timeBits + PackedEntry.dayBits)
        let isWarning = kindAndFlags & PackedEntry.warningBit != 0
        let flags = kindAndFlags & 3
        let bits =
            day << Entry.firstDayBit
            | (isWarning
                ? flags << Entry.firstWarningFlag | UInt64(Entry.Kind.warning.rawValue) : flags << Entry.firstOrderFlag)
        return Entry(
            key: key, timeAndFlags: time << 16 | Int64(bits),
            value: Int64(payload >> (64 - PackedEntry.valueBits)))
    }

    /// Validates packed entries from a snapshot. Returns their kinds and the sum of their orders in minor units, or nil
    /// if an engine would not have packed them this way. There must be at least one entry, and the earliest must fall
    /// within the block's epoch.
    static func check(_ bytes: UnsafeRawBufferPointer) -> (contents: CustomerRow.Contents, sum: UInt64)? {
        var contents: CustomerRow.Contents = []
        var sum: UInt64 = 0
        var isInEpoch = false
        for offset in stride(from: 0, to: bytes.count, by: MemoryLayout<PackedEntry>.stride) {
            let payload = bytes.loadUnaligned(fromByteOffset: offset, as: PackedEntry.self).payload
            if payload >> timeBits & invalidDayDistance == invalidDayDistance { return nil }
            if payload & (1 << timeBits - 1) < 1 << UInt64(epochShift) { isInEpoch = true }
            if payload >> (timeBits + dayBits) & warningBit != 0 {
                contents.insert(.warnings)
                if !Entry.lastOrderMarkers.contains(Int64(payload >> (64 - valueBits))) { return nil }
            } else {
                contents.insert(.orders)
                sum += payload >> (64 - valueBits)
            }
        }
        return isInEpoch ? (contents, sum) : nil
    }
}
