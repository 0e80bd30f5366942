// The binary encoding of one customer in a snapshot (docs/development/formats/snapshot.md). A fixed-size header is
// followed by the id, the totals of old ("rolled-up") orders, the click activity, and the entries, which are the
// customer's individual orders, refunds and warnings.
import Model

/// The fixed-size part of a customer, exactly as it is laid out in the file: 38 bytes, little-endian, without padding.
struct EncodedCustomerHeader: BitwiseCopyable {
    static let bytes = MemoryLayout<EncodedCustomerHeader>.size

    var ordinal: UInt32
    let rungs: (UInt8, UInt8, UInt8, UInt8)
    let due: Int64
    let firstSeen: Int64
    let lastEvent: Int64
    let entryCount: UInt16
    let idLength: UInt8
    var version: UInt8
    let parts: Parts
    /// The base time of the packed entries (see PackedEntry), or 0 if the entries are unpacked.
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
        /// The entries are followed by a length (4 bytes) and tagged sections.
        static let sections = Parts(rawValue: 1 << 4)
        /// The row belongs to the engine's visitors, whose ordinals are separate.
        static let visitor = Parts(rawValue: 1 << 5)

        static let all: Parts = [.ignoresClicks, .rolledUp, .activity, .packed, .sections, .visitor]
    }

    enum Section: UInt16 {
        /// `RolledUpOrders.days`, if it differs from `estimatedDays`.
        case rolledUpDays = 1
        /// The customer's attributes, tags, click counts and order dimensions, if there are any.
        case portrait
        /// The customer's progress through automated campaigns (`PlaybookState`), unless it is empty.
        case playbooks
        /// The ids that were merged into the customer, if there are any.
        case formerIDs
        /// `RolledUpOrders.latestGaps`, unless it is 0.
        case latestGaps
        /// The `Verdicts` of the shadow decisions, if they differ from the real ones.
        case shadowVerdicts
    }

    /// Creates the header for a customer's row. `epoch` is the base time of the entries if they are packed.
    init(_ ordinal: Int, _ row: CustomerRow, epoch: UInt8?, hasSections: Bool, isVisitor: Bool) {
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
        if hasSections { parts.insert(.sections) }
        if isVisitor { parts.insert(.visitor) }
        self.parts = parts
        self.epoch = epoch ?? 0
    }

    /// Copies the header into a row, except for the row's contents, id and entries.
    func restore(_ row: UnsafeMutablePointer<CustomerRow>) {
        row.pointee.rungs = rungs
        row.pointee.due = due
        row.pointee.firstSeen = firstSeen
        row.pointee.lastEvent = lastEvent
        row.pointee.version = version
        row.pointee.ignoresClicks = parts.contains(.ignoresClicks)
    }

    @inline(__always) var rolledUpBytes: Int { parts.contains(.rolledUp) ? RolledUpOrders.storedBytes : 0 }
    @inline(__always) var activityBytes: Int { parts.contains(.activity) ? MemoryLayout<Activity>.size : 0 }
    @inline(__always) var entryBytes: Int {
        Int(entryCount)
            * (parts.contains(.packed) ? MemoryLayout<PackedEntry>.stride : MemoryLayout<Entry>.stride)
    }

    /// The size of the encoded customer without the sections.
    @inline(__always) var bytesBeforeSections: Int {
        EncodedCustomerHeader.bytes + Int(idLength) + rolledUpBytes + activityBytes + entryBytes
    }
}

/// One encoded customer in a snapshot: the header, the id, the rolled-up orders and the activity if present, the
/// entries, and any sections.
struct EncodedCustomer {
    let header: EncodedCustomerHeader
    /// The whole encoded customer.
    let bytes: UnsafeRawBufferPointer
    /// The number of days with a rolled-up order. Set only if the `rolledUpDays` section is present.
    fileprivate var rolledUpDays: UInt32?
    fileprivate var latestGaps: UInt64?
    fileprivate(set) var portrait: UnsafeRawBufferPointer?
    fileprivate(set) var playbooks: UnsafeRawBufferPointer?
    fileprivate(set) var formerIDs: UnsafeRawBufferPointer?
    fileprivate(set) var shadowVerdicts: UnsafeRawBufferPointer?

    private var rolledUpOffset: Int { EncodedCustomerHeader.bytes + Int(header.idLength) }
    private var entriesOffset: Int { rolledUpOffset + header.rolledUpBytes + header.activityBytes }

    var ordinal: Int { Int(header.ordinal) }
    var id: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[EncodedCustomerHeader.bytes..<rolledUpOffset])
    }
    var entries: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes[entriesOffset..<header.bytesBeforeSections])
    }
    /// The epoch of the entries, or nil if they are unpacked.
    var epoch: UInt8? { header.parts.contains(.packed) ? header.epoch : nil }

    var rolledUp: RolledUpOrders? {
        if !header.parts.contains(.rolledUp) { return nil }
        var rolledUp = RolledUpOrders(net: 0, first: 0, last: 0, count: 0)
        withUnsafeMutableBytes(of: &rolledUp) {
            $0.copyBytes(from: bytes[rolledUpOffset...].prefix(header.rolledUpBytes))
        }
        rolledUp.days = rolledUpDays ?? rolledUp.estimatedDays
        rolledUp.latestGaps = latestGaps ?? 0
        return rolledUp
    }

    /// Reads the sections. Returns false if they are corrupt or not in canonical form.
    fileprivate mutating func readSections() -> Bool {
        let estimate = rolledUp?.estimatedDays
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[(header.bytesBeforeSections + 4)...]))
        do {
            try reader.readSections {
                (section: EncodedCustomerHeader.Section, reader) throws(ByteReader.CorruptDataError) in
                switch section {
                case .rolledUpDays: rolledUpDays = try reader.read(UInt32.self)
                case .latestGaps: latestGaps = try reader.read(UInt64.self)
                case .portrait: portrait = try reader.readBytes(reader.remaining)
                case .playbooks: playbooks = try reader.readBytes(reader.remaining)
                case .formerIDs: formerIDs = try reader.readBytes(reader.remaining)
                case .shadowVerdicts: shadowVerdicts = try reader.readBytes(reader.remaining)
                }
            }
        } catch { return false }
        if portrait?.isEmpty == true || formerIDs?.isEmpty == true { return false }
        if let latestGaps { return latestGaps != 0 && estimate != nil && rolledUpDays != estimate }
        return rolledUpDays == nil
            ? portrait != nil || playbooks != nil || formerIDs != nil || shadowVerdicts != nil
            : estimate != nil && rolledUpDays != estimate
    }

    var activity: Activity? {
        if !header.parts.contains(.activity) { return nil }
        return bytes.loadUnaligned(fromByteOffset: rolledUpOffset + header.rolledUpBytes, as: Activity.self)
    }
}

/// Iterates over encoded customers. The input may be corrupt.
struct EncodedCustomerIterator {
    private var remaining: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) { remaining = CatchUp.isChunk(bytes) ? .init(start: nil, count: 0) : bytes }

    /// Returns the next customer, or nil at the end.
    mutating func next() throws(Engine.CorruptState) -> EncodedCustomer? {
        if remaining.isEmpty { return nil }
        guard remaining.count >= EncodedCustomerHeader.bytes else { throw EncodedCustomerIterator.truncated }
        let header = remaining.loadUnaligned(as: EncodedCustomerHeader.self)
        guard header.idLength > 0,
            header.entryCount <= 2 * Limits.entriesPerCustomer + Limits.warnings + Limits.ladders + 2
        else {
            throw Engine.CorruptState(reason: "customer \(header.ordinal) is out of range")
        }
        var length = header.bytesBeforeSections
        if header.parts.contains(.sections) {
            guard remaining.count >= length + 4 else { throw EncodedCustomerIterator.truncated }
            length += 4 + Int(remaining.loadUnaligned(fromByteOffset: length, as: UInt32.self))
        }
        guard remaining.count >= length else { throw EncodedCustomerIterator.truncated }
        defer { remaining = UnsafeRawBufferPointer(rebasing: remaining[length...]) }
        var customer = EncodedCustomer(header: header, bytes: UnsafeRawBufferPointer(rebasing: remaining[..<length]))
        if header.parts.contains(.sections) && !customer.readSections() {
            throw Engine.CorruptState(reason: "customer \(header.ordinal) has an invalid section")
        }
        return customer
    }

    private static var truncated: Engine.CorruptState { Engine.CorruptState(reason: "a customer is cut off") }
}
