// The encoding of one customer in a snapshot. See docs/development/formats/snapshot.md.
import Model

/// The fixed-size part of a customer, exactly as it is laid out in the file: 38 bytes, little-endian, without padding.
struct CustomerImage: BitwiseCopyable {
    static let bytes = MemoryLayout<CustomerImage>.size

    let ordinal: UInt32
    let rungs: (UInt8, UInt8, UInt8, UInt8)
    let due: Int64
    let firstSeen: Int64
    let lastEvent: Int64
    let entryCount: UInt16
    let idLength: UInt8
    let version: UInt8
    let parts: Parts
    /// The epoch of the packed entries, or 0 if the entries are unpacked.
    let epoch: UInt8

    struct Parts: OptionSet {
        var rawValue: UInt8

        static let ignoresClicks = Parts(rawValue: 1 << 0)
        /// `RolledUpOrders` follows the id.
        static let rolledUp = Parts(rawValue: 1 << 1)
        /// `Activity` follows the id and any rolled-up orders.
        static let activity = Parts(rawValue: 1 << 2)
        /// The entries are stored as `PackedEntry`.
        static let packed = Parts(rawValue: 1 << 3)

        static let all: Parts = [.ignoresClicks, .rolledUp, .activity, .packed]
    }

    /// Creates the image of a row. `epoch` is the epoch of the entries if they are packed.
    init(_ ordinal: Int, _ row: CustomerRow, epoch: UInt8?) {
        self.ordinal = UInt32(ordinal)
        rungs = row.rungs
        due = row.due
        firstSeen = row.firstSeen
        lastEvent = row.lastEvent
        entryCount = row.entryCount
        idLength = row.idLength
        version = row.version
        var parts: Parts = row.ignoresClicks ? .ignoresClicks : []
        if row.contents.contains(.rolledUp) { parts.insert(.rolledUp) }
        if row.contents.contains(.activity) { parts.insert(.activity) }
        if epoch != nil { parts.insert(.packed) }
        self.parts = parts
        self.epoch = epoch ?? 0
    }

    /// Copies the image into a row, except for the row's contents, id and entries.
    func restore(_ row: UnsafeMutablePointer<CustomerRow>) {
        row.pointee.rungs = rungs
        row.pointee.due = due
        row.pointee.firstSeen = firstSeen
        row.pointee.lastEvent = lastEvent
        row.pointee.version = version
        row.pointee.ignoresClicks = parts.contains(.ignoresClicks)
    }

    @inline(__always) var rolledUpBytes: Int { parts.contains(.rolledUp) ? MemoryLayout<RolledUpOrders>.size : 0 }
    @inline(__always) var activityBytes: Int { parts.contains(.activity) ? MemoryLayout<Activity>.size : 0 }
    @inline(__always) var entryBytes: Int {
        Int(entryCount)
            * (parts.contains(.packed) ? MemoryLayout<PackedEntry>.stride : MemoryLayout<Entry>.stride)
    }

    /// The size of the whole encoded customer, including the variable parts.
    @inline(__always) var totalBytes: Int {
        CustomerImage.bytes + Int(idLength) + rolledUpBytes + activityBytes + entryBytes
    }
}

/// One encoded customer in a snapshot: the image, the id, the rolled-up orders and the activity if present, and the
/// entries.
struct EncodedCustomer {
    let image: CustomerImage
    /// The whole encoded customer, `image.totalBytes` long.
    let bytes: UnsafeRawBufferPointer

    private var rolledUpOffset: Int { CustomerImage.bytes + Int(image.idLength) }
    private var entriesOffset: Int { rolledUpOffset + image.rolledUpBytes + image.activityBytes }

    var ordinal: Int { Int(image.ordinal) }
    var id: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[CustomerImage.bytes..<rolledUpOffset]) }
    var entries: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[entriesOffset...]) }
    /// The epoch of the entries, or nil if they are unpacked.
    var epoch: UInt8? { image.parts.contains(.packed) ? image.epoch : nil }

    var rolledUp: RolledUpOrders? {
        image.parts.contains(.rolledUp)
            ? bytes.loadUnaligned(fromByteOffset: rolledUpOffset, as: RolledUpOrders.self) : nil
    }

    var activity: Activity? {
        if !image.parts.contains(.activity) { return nil }
        return bytes.loadUnaligned(fromByteOffset: rolledUpOffset + image.rolledUpBytes, as: Activity.self)
    }
}

/// Iterates over encoded customers in bytes that may be corrupt.
struct CustomerScan {
    private var remaining: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) { remaining = bytes }

    /// Returns the next customer, or nil at the end.
    mutating func next() throws(Engine.DamagedState) -> EncodedCustomer? {
        if remaining.isEmpty { return nil }
        guard remaining.count >= CustomerImage.bytes else { throw CustomerScan.truncated }
        let image = remaining.loadUnaligned(as: CustomerImage.self)
        guard image.idLength > 0, image.entryCount <= 2 * Limits.entriesPerCustomer + Limits.warnings else {
            throw Engine.DamagedState(reason: "customer \(image.ordinal) is out of range")
        }
        let length = image.totalBytes
        guard remaining.count >= length else { throw CustomerScan.truncated }
        defer { remaining = UnsafeRawBufferPointer(rebasing: remaining[length...]) }
        return EncodedCustomer(image: image, bytes: UnsafeRawBufferPointer(rebasing: remaining[..<length]))
    }

    private static var truncated: Engine.DamagedState { Engine.DamagedState(reason: "a customer is cut off") }
}
