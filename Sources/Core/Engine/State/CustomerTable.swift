// Stores all customers that one engine holds: an array with one fixed-size row per customer, and a hash index from
// customer id to row number, which is called the ordinal.
import CMemory
import Model

/// The table of customer rows. Ordinals number the customers in order of first appearance. They are part of the state.
/// An ordinal changes only when a customer is removed and the last customer moves into the gap.
struct CustomerTable {
    private(set) var count = 0
    private(set) var rows: SegmentedArray<CustomerRow>
    // These are also indexed by ordinal. Unused pages take no memory, except that activity pages are prefaulted in a
    // large shard (`takePagesToPrefault`).
    private var activities: SegmentedArray<Activity>
    private var rolledUp: SegmentedArray<RolledUpOrders>
    /// True once any customer has clicked. From then on, activity is prefetched for every customer, because many are
    /// likely to click soon.
    private(set) var hasActivities = false
    private var index: HashIndex
    /// The ids that are longer than 16 bytes, stored back to back.
    private var longIDs: SegmentedArray<UInt8>
    private var longIDBytes = 0
    /// The offsets of the gaps that removed customers left in `longIDs`, keyed by length.
    private var freeLongIDs: [Int: [UInt64]] = [:]
    private let seed: UInt64

    init(seed: UInt64) {
        self.seed = seed
        // Each segment is a whole number of huge pages.
        rows = SegmentedArray(shift: 18)
        activities = SegmentedArray(shift: 18)
        rolledUp = SegmentedArray(shift: 18)
        longIDs = SegmentedArray(shift: CustomerIDs.longIDShift)
        index = HashIndex()
    }

    var bytes: Int { rows.bytes + activities.bytes + rolledUp.bytes + index.bytes + longIDs.bytes }

    func deallocate() {
        rows.deallocate()
        activities.deallocate()
        rolledUp.deallocate()
        longIDs.deallocate()
        index.deallocate()
    }

    @inline(__always)
    func row(_ ordinal: Int) -> UnsafeMutablePointer<CustomerRow> { rows.pointer(ordinal) }

    /// Returns the customer's activity, which is valid only if the row's `contents` include `.activity`.
    @inline(__always)
    func activity(_ ordinal: Int) -> UnsafeMutablePointer<Activity> { activities.pointer(ordinal) }

    @inline(__always)
    func rolledUpOrders(_ ordinal: Int) -> UnsafeMutablePointer<RolledUpOrders> { rolledUp.pointer(ordinal) }

    /// Stores the activity of a customer who has clicked for the first time.
    mutating func startActivity(_ ordinal: Int, _ activity: Activity) {
        hasActivities = true
        activities[ordinal] = activity
    }

    /// The customer ids. The value is valid until the table grows.
    @inline(__always)
    var ids: CustomerIDs { CustomerIDs(rows: rows, longIDs: longIDs, seed: seed) }

    @inline(__always)
    func hash(_ id: UnsafeRawBufferPointer) -> UInt64 { ids.hash(id) }

    @inline(__always)
    private func words(_ id: UnsafeRawBufferPointer) -> (UInt64, UInt64) {
        if id.count >= 8 {
            // Load the last eight bytes, then shift out those that are already in the first word.
            let last = UInt64(littleEndian: id.loadUnaligned(fromByteOffset: id.count - 8, as: UInt64.self))
            return (
                id.loadUnaligned(as: UInt64.self),
                id.count == 8 ? 0 : UInt64(littleEndian: last &>> UInt64(8 * (16 - id.count)))
            )
        }
        var words: (UInt64, UInt64) = (0, 0)
        withUnsafeMutableBytes(of: &words) { $0.copyMemory(from: id) }
        return words
    }

    @inline(__always)
    func find(_ id: UnsafeRawBufferPointer, hash: UInt64) -> Int? {
        if id.count <= 16 {
            let (id0, id1) = words(id)
            for ordinal in index.candidates(hash) {
                let row = rows.pointer(ordinal)
                if row.pointee.id0 == id0 && row.pointee.id1 == id1 && Int(row.pointee.idLength) == id.count {
                    return ordinal
                }
            }
            return nil
        }
        for ordinal in index.candidates(hash) {
            let row = rows.pointer(ordinal)
            if Int(row.pointee.idLength) == id.count && withID(ordinal, { $0.hasSameBytes(as: id) }) { return ordinal }
        }
        return nil
    }

    /// Adds a new customer and returns their ordinal. Every field of the row except the id is zero.
    mutating func add(_ id: UnsafeRawBufferPointer, hash: UInt64) -> Int {
        let ordinal = count
        reserve(count + 1)
        place(id, at: ordinal)
        let ids = ids
        index.insert(hash, ordinal) { ids.hash(of: $0) }
        return ordinal
    }

    /// Removes a customer and moves the last customer into the gap. Neither of them may be in the timing wheel.
    mutating func remove(_ ordinal: Int) {
        let (row, last) = (row(ordinal), count - 1)
        index.replace(ordinal, with: nil, hash: ids.hash(of: ordinal))
        if row.pointee.idLength > 16 {
            longIDs.pointer(Int(row.pointee.id0)).update(repeating: 0, count: Int(row.pointee.idLength))
            freeLongIDs[Int(row.pointee.idLength), default: []].append(row.pointee.id0)
        }
        if ordinal != last {
            index.replace(last, with: ordinal, hash: ids.hash(of: last))
            row.pointee = self.row(last).pointee
            if row.pointee.contents.contains(.activity) { activity(ordinal).pointee = activity(last).pointee }
            if row.pointee.contents.contains(.rolledUp) {
                rolledUpOrders(ordinal).pointee = rolledUpOrders(last).pointee
            }
        }
        UnsafeMutableRawPointer(self.row(last))
            .initializeMemory(as: UInt8.self, repeating: 0, count: MemoryLayout<CustomerRow>.stride)
        count = last
    }

    // The following functions support restoring a snapshot. Customers are placed in any order, and cannot be found
    // until the index has been built separately (see RestoredIndex).

    mutating func reserve(_ customers: Int) {
        count = customers
        rows.grow(toHold: count)
        activities.grow(toHold: count)
        rolledUp.grow(toHold: count)
    }

    mutating func place(_ id: UnsafeRawBufferPointer, at ordinal: Int) {
        let row = rows.pointer(ordinal)
        row.pointee.idLength = UInt8(id.count)
        if id.count <= 16 {
            (row.pointee.id0, row.pointee.id1) = words(id)
        } else if !freeLongIDs.isEmpty, let offset = freeLongIDs[id.count]?.popLast() {
            UnsafeMutableRawBufferPointer(start: longIDs.pointer(Int(offset)), count: id.count).copyMemory(from: id)
            row.pointee.id0 = offset
        } else {
            // An id never crosses a segment boundary, so that it can be read in one piece.
            let segment = 1 << CustomerIDs.longIDShift
            if longIDBytes & (segment - 1) + id.count > segment { longIDBytes = (longIDBytes | (segment - 1)) + 1 }
            longIDs.grow(toHold: longIDBytes + id.count)
            UnsafeMutableRawPointer(longIDs.pointer(longIDBytes)).copyMemory(from: id.baseAddress!, byteCount: id.count)
            row.pointee.id0 = UInt64(longIDBytes)
            longIDBytes += id.count
        }
    }

    mutating func addToIndex(_ customer: PlacedCustomer) {
        let ids = ids
        index.insert(customer.hash, Int(customer.ordinal)) { ids.hash(of: $0) }
    }

    mutating func replaceIndex(_ index: HashIndex) {
        self.index.deallocate()
        self.index = index
    }

    /// Appends the pages that the table will grow into next.
    mutating func takePagesToPrefault(_ policy: PrefaultRequest.Policy, into pages: inout [UnsafeRawBufferPointer]) {
        rows.takePagesToPrefault(policy, into: &pages)
        index.takePagesToPrefault(policy, into: &pages)
        if hasActivities { activities.takePagesToPrefault(policy, into: &pages) }
    }

    // The following functions prefetch the memory that `find` reads (see Engine+Prefetch.swift).

    @inline(__always)
    func prefetchBucket(_ hash: UInt64) { index.prefetch(hash) }

    @inline(__always)
    func probe(_ hash: UInt64) -> HashIndex.Probe { index.probe(hash) }

    /// Returns the first candidate for this hash, without comparing ids.
    @inline(__always)
    func ordinal(matching hash: UInt64) -> Int? {
        var candidates = index.candidates(hash)
        return candidates.next()
    }

    @inline(__always)
    func withID<Result>(_ ordinal: Int, _ body: (UnsafeRawBufferPointer) -> Result) -> Result {
        ids.withID(ordinal, body)
    }
}
