// Stores each customer's entries (orders, refunds and warnings) in one block of memory. The blocks come from a buddy
// allocator, so outgrown blocks are coalesced and reused. An entry takes 24 bytes, or 16 if it is packed.
import CMemory

/// Allocates blocks of 1, 2, 4 ... 32,768 slots of 16 bytes. A block of size class n has 2^n slots, and is identified
/// by the index of its first slot. A block holds either packed entries, one per slot, or unpacked ones. In a large
/// block, an `OrderSummary` follows the entries.
///
/// A customer's entries are "open" between calls to `open` and `close`, and can be modified only then. While open, a
/// short list of entries is unpacked into a scratch buffer called the workspace. A longer list is modified in place.
struct EntryStore {
    /// Each segment is a whole number of huge pages.
    private static let segmentShift = 18
    static let largestSizeClass = 15
    /// Blocks of at least this size class have a summary.
    static let summarizedSizeClass = 6
    /// Blocks of at least this size class are modified in place. They are used for more than eight packed entries or
    /// more than five unpacked ones. This is independent of `summarizedSizeClass`.
    private static let inPlaceSizeClass = 4
    /// The entry count at which in-place entries move back to a small block. It is well below the count at which they
    /// move out, so that they do not move back and forth on every event.
    private static let shrinkThreshold = 4
    /// The value of `row.entries` while the entries are in the workspace.
    private static let workspaceBlock = UInt32.max
    private static let none = UInt32.max

    private var slots: SegmentedArray<PackedEntry>
    /// One bit for each slot, set if a free block starts there.
    private var freeStarts: SegmentedArray<UInt64>
    /// The head of the free list of each size class. The links are stored in the free blocks themselves.
    private let free: UnsafeMutablePointer<UInt32>
    /// The buffer for open entries. It has the capacity of the smallest in-place block, and entries that outgrow it
    /// move to a block of their own.
    private let workspace: UnsafeMutablePointer<Entry>
    private static let workspaceCapacity = capacity(sizeClass: inPlaceSizeClass)

    init() {
        slots = SegmentedArray(shift: EntryStore.segmentShift)
        // Each segment covers just one block of the largest size class, so that a small shard uses little memory.
        freeStarts = SegmentedArray(shift: EntryStore.largestSizeClass - 6)
        free = .allocate(capacity: EntryStore.largestSizeClass + 1)
        free.initialize(repeating: EntryStore.none, count: EntryStore.largestSizeClass + 1)
        workspace = .allocate(capacity: EntryStore.workspaceCapacity)
    }

    var bytes: Int { slots.bytes + freeStarts.bytes }

    func deallocate() {
        slots.deallocate()
        freeStarts.deallocate()
        free.deallocate()
        workspace.deallocate()
    }

    /// Appends the pages that the store will grow into next.
    mutating func takePagesToPrefault(_ policy: PrefaultRequest.Policy, into pages: inout [UnsafeRawBufferPointer]) {
        slots.takePagesToPrefault(policy, into: &pages)
    }

    // MARK: A customer's entries

    /// Remembers the original block of the entries that are currently in the workspace.
    struct SavedBlock {
        fileprivate var block: UInt32
        fileprivate var sizeClass: Int
    }

    /// Makes a customer's entries available in unpacked form until `close`. Only one customer's entries may be open at
    /// a time.
    @inline(__always)
    func open(_ row: UnsafeMutablePointer<CustomerRow>) -> SavedBlock? {
        if row.pointee.entryCount == 0 {
            row.pointee.entries = EntryStore.workspaceBlock
            row.pointee.entrySizeClass = 0
            return nil
        }
        if Int(row.pointee.entrySizeClass) >= EntryStore.inPlaceSizeClass { return nil }
        precondition(row.pointee.entries != EntryStore.workspaceBlock, "the customer's entries are already open")
        let saved = SavedBlock(block: row.pointee.entries, sizeClass: Int(row.pointee.entrySizeClass))
        // `release` reads this word if the entries outgrow their block.
        rfmd_prefetch(freeStarts.pointer(Int(saved.block >> 6)))
        let count = Int(row.pointee.entryCount)
        if row.pointee.contents.contains(.packed) {
            let packed = slots.pointer(Int(saved.block))
            for index in 0..<count { workspace[index] = packed[index].entry(epoch: row.pointee.entryEpoch) }
            row.pointee.contents.remove(.packed)
        } else {
            workspace.update(from: unpacked(saved.block), count: count)
        }
        row.pointee.entries = EntryStore.workspaceBlock
        row.pointee.entrySizeClass = 0
        return saved
    }

    /// Writes open entries back to a block, packed if possible.
    mutating func close(_ row: UnsafeMutablePointer<CustomerRow>, _ saved: SavedBlock?) {
        let count = Int(row.pointee.entryCount)
        if count == 0 { row.pointee.contents.subtract(.entries) }
        guard row.pointee.entries == EntryStore.workspaceBlock && count > 0 else {
            // There is nothing to write back. Either no entries are left, or they are in an in-place block.
            if let saved { release(saved.block, sizeClass: saved.sizeClass) }
            return
        }
        let entries = UnsafeMutableBufferPointer(start: workspace, count: count)
        let epoch = EntryStore.packedEpoch(of: entries)
        let sizeClass = epoch == nil ? EntryStore.sizeClass(for: count) : EntryStore.packedSizeClass(for: count)
        let block = reallocate(sizeClass: sizeClass, insteadOf: saved)
        row.pointee.entries = block
        row.pointee.entrySizeClass = UInt8(sizeClass)
        if let epoch {
            row.pointee.contents.insert(.packed)
            row.pointee.entryEpoch = epoch
            let packed = slots.pointer(Int(block))
            for index in 0..<count { packed[index] = PackedEntry(entries[index], epoch: epoch) }
        } else {
            unpacked(block).update(from: workspace, count: count)
        }
    }

    private mutating func reallocate(sizeClass: Int, insteadOf saved: SavedBlock?) -> UInt32 {
        guard let saved else { return allocate(sizeClass: sizeClass) }
        if saved.sizeClass == sizeClass { return saved.block }
        release(saved.block, sizeClass: saved.sizeClass)
        return allocate(sizeClass: sizeClass)
    }

    /// Opens the customer's entries for reading, and runs `body`. `body` must not modify them.
    func withUnpackedEntries<Result>(_ row: UnsafeMutablePointer<CustomerRow>, _ body: () -> Result) -> Result {
        let (block, sizeClass, contents) = (row.pointee.entries, row.pointee.entrySizeClass, row.pointee.contents)
        defer {
            (row.pointee.entries, row.pointee.entrySizeClass, row.pointee.contents) = (block, sizeClass, contents)
        }
        _ = open(row)
        return body()
    }

    /// Calls `body` with each of the customer's entries, without writing any memory. The entries may be open or closed.
    @inline(__always)
    func forEach(of row: UnsafeMutablePointer<CustomerRow>, _ body: (Entry) -> Void) {
        let count = Int(row.pointee.entryCount)
        if count == 0 { return }
        if row.pointee.contents.contains(.packed) {
            let packed = slots.pointer(Int(row.pointee.entries))
            for index in 0..<count { body(packed[index].entry(epoch: row.pointee.entryEpoch)) }
        } else {
            let entries = first(of: row)
            for index in 0..<count { body(entries[index]) }
        }
    }

    /// Calls `body` with the customer's entries in their snapshot encoding, regardless of how they are stored in
    /// memory. The entries are packed if possible, in which case `body` also receives their epoch, the base time that
    /// packed entries are relative to.
    func withStoredEntries(
        of row: UnsafeMutablePointer<CustomerRow>, _ body: (_ entries: UnsafeRawBufferPointer, _ epoch: UInt8?) -> Void
    ) {
        if row.pointee.contents.contains(.packed) { return body(bytes(of: row), row.pointee.entryEpoch) }
        withUnpackedEntries(row) {
            let entries = entries(of: row)
            // Entries in an in-place block stay unpacked even when few are left. The snapshot encoding must be
            // canonical, so pack them here.
            guard let epoch = EntryStore.packedEpoch(of: entries) else {
                return body(UnsafeRawBufferPointer(entries), nil)
            }
            withUnsafeTemporaryAllocation(of: PackedEntry.self, capacity: entries.count) { packed in
                for index in entries.indices { packed[index] = PackedEntry(entries[index], epoch: epoch) }
                body(UnsafeRawBufferPointer(packed), epoch)
            }
        }
    }

    /// Stores entries from a snapshot for a customer who has none yet. The entries in `bytes` are packed if `epoch` is
    /// set, and unpacked otherwise. `bytes` need not be aligned. The row's `contents` must already be set.
    mutating func place(
        _ bytes: UnsafeRawBufferPointer, epoch: UInt8?, _ row: UnsafeMutablePointer<CustomerRow>
    ) {
        if let epoch { return placePacked(bytes, epoch: epoch, row) }
        let count = bytes.count / MemoryLayout<Entry>.stride
        let saved = open(row)
        if count > EntryStore.workspaceCapacity {
            let sizeClass = EntryStore.sizeClass(for: count)
            row.pointee.entries = allocate(sizeClass: sizeClass)
            row.pointee.entrySizeClass = UInt8(sizeClass)
        }
        row.pointee.entryCount = UInt16(count)
        UnsafeMutableRawBufferPointer(entries(of: row)).copyMemory(from: bytes)
        rebuildTags(of: row)
        close(row, saved)
    }

    private mutating func placePacked(
        _ bytes: UnsafeRawBufferPointer, epoch: UInt8, _ row: UnsafeMutablePointer<CustomerRow>
    ) {
        let count = bytes.count / MemoryLayout<PackedEntry>.stride
        precondition(count > 0 && EntryStore.canPack(count), "the caller must validate the packed entries")
        let sizeClass = EntryStore.packedSizeClass(for: count)
        let block = allocate(sizeClass: sizeClass)
        UnsafeMutableRawPointer(slots.pointer(Int(block)))
            .copyMemory(from: bytes.baseAddress!, byteCount: bytes.count)
        row.pointee.entries = block
        row.pointee.entrySizeClass = UInt8(sizeClass)
        row.pointee.entryCount = UInt16(count)
        row.pointee.entryEpoch = epoch
    }

    /// Returns the customer's entries, which must be open.
    @inline(__always)
    func entries(of row: UnsafeMutablePointer<CustomerRow>) -> UnsafeMutableBufferPointer<Entry> {
        UnsafeMutableBufferPointer(start: first(of: row), count: Int(row.pointee.entryCount))
    }

    /// Returns the address of the first open entry, even if there are no entries yet.
    @inline(__always)
    func first(of row: UnsafeMutablePointer<CustomerRow>) -> UnsafeMutablePointer<Entry> {
        row.pointee.entries == EntryStore.workspaceBlock ? workspace : unpacked(row.pointee.entries)
    }

    /// Appends an entry. The customer's entries must be open.
    mutating func append(_ entry: Entry, _ row: UnsafeMutablePointer<CustomerRow>) {
        let count = Int(row.pointee.entryCount)
        let isInWorkspace = row.pointee.entries == EntryStore.workspaceBlock
        let sizeClass = isInWorkspace ? EntryStore.inPlaceSizeClass : Int(row.pointee.entrySizeClass)
        if count == EntryStore.capacity(sizeClass: sizeClass) { move(row, toSizeClass: sizeClass + 1) }
        first(of: row)[count] = entry
        row.pointee.entryCount += 1
        row.pointee.contents.insert(entry.kind.content)
    }

    /// Removes the last entry. The customer's entries must be open.
    mutating func removeLast(_ row: UnsafeMutablePointer<CustomerRow>) {
        row.pointee.entryCount -= 1
        if row.pointee.entries == EntryStore.workspaceBlock { return }
        let sizeClass = Int(row.pointee.entrySizeClass)
        let half = EntryStore.capacity(sizeClass: sizeClass - 1) / 2
        if row.pointee.entryCount <= (sizeClass == EntryStore.inPlaceSizeClass ? EntryStore.shrinkThreshold : half) {
            move(row, toSizeClass: sizeClass - 1)
        }
    }

    /// Moves the entries to a block of this size class, or to the workspace if the class is below `inPlaceSizeClass`.
    private mutating func move(_ row: UnsafeMutablePointer<CustomerRow>, toSizeClass sizeClass: Int) {
        let entries = entries(of: row)
        let (block, oldSizeClass) = (row.pointee.entries, Int(row.pointee.entrySizeClass))
        let usesWorkspace = sizeClass < EntryStore.inPlaceSizeClass
        row.pointee.entries = usesWorkspace ? EntryStore.workspaceBlock : allocate(sizeClass: sizeClass)
        row.pointee.entrySizeClass = usesWorkspace ? 0 : UInt8(sizeClass)
        first(of: row).update(from: entries.baseAddress!, count: entries.count)
        if block != EntryStore.workspaceBlock { release(block, sizeClass: oldSizeClass) }
        rebuildContents(of: row)
    }

    /// Recomputes the row's `contents` and the summary's tags after the entries have moved.
    private func rebuildContents(of row: UnsafeMutablePointer<CustomerRow>) {
        row.pointee.contents.subtract(.entries)
        for entry in entries(of: row) { row.pointee.contents.insert(entry.kind.content) }
        rebuildTags(of: row)
    }

    /// Writes the tags (shortened keys) of all entries to the customer's summary, if there is one.
    private func rebuildTags(of row: UnsafeMutablePointer<CustomerRow>) {
        guard let summary = summary(of: row) else { return }
        for (index, entry) in entries(of: row).enumerated() { summary.setTag(index, key: entry.key) }
    }

    /// Returns the customer's summary, or nil if their block is too small to have one.
    @inline(__always)
    func summary(of row: UnsafeMutablePointer<CustomerRow>) -> OrderSummary? {
        if Int(row.pointee.entrySizeClass) < EntryStore.summarizedSizeClass { return nil }
        return summary(row.pointee.entries, sizeClass: Int(row.pointee.entrySizeClass))
    }

    /// Returns the address at which the next entry will be appended, or nil if the customer has no summary.
    @inline(__always)
    func appendAddress(_ row: UnsafeMutablePointer<CustomerRow>) -> UnsafeMutablePointer<Entry>? {
        summary(of: row) == nil ? nil : unpacked(row.pointee.entries) + Int(row.pointee.entryCount)
    }

    /// Returns the memory that an event will read for this customer: the summary if there is one, and otherwise the
    /// entries. The entries must not be open.
    @inline(__always)
    func bytes(of row: UnsafeMutablePointer<CustomerRow>) -> UnsafeRawBufferPointer {
        let count = Int(row.pointee.entryCount)
        if let summary = summary(of: row) { return summary.cacheLines(entries: count) }
        let isPacked = row.pointee.contents.contains(.packed)
        return UnsafeRawBufferPointer(
            start: slots.pointer(Int(row.pointee.entries)),
            count: count * (isPacked ? MemoryLayout<PackedEntry>.stride : MemoryLayout<Entry>.stride))
    }

    // MARK: Blocks

    /// Returns a block's memory as unpacked entries.
    @inline(__always)
    func unpacked(_ block: UInt32) -> UnsafeMutablePointer<Entry> {
        UnsafeMutableRawPointer(slots.pointer(Int(block))).assumingMemoryBound(to: Entry.self)
    }

    /// Returns how many unpacked entries fit in a block of this size class.
    @inline(__always)
    static func capacity(sizeClass: Int) -> Int {
        let bytes = MemoryLayout<PackedEntry>.stride << sizeClass
        if sizeClass < summarizedSizeClass { return bytes / MemoryLayout<Entry>.stride }
        return (bytes - OrderSummary.bytes - OrderSummary.tagPaddingBytes)
            / (MemoryLayout<Entry>.stride + OrderSummary.tagBytes)
    }

    /// Returns the smallest size class that holds `count` unpacked entries.
    static func sizeClass(for count: Int) -> Int {
        var sizeClass = Int.bitWidth - max(0, count - 1).leadingZeroBitCount
        while capacity(sizeClass: sizeClass) < count { sizeClass += 1 }
        return sizeClass
    }

    @inline(__always)
    private func summary(_ block: UInt32, sizeClass: Int) -> OrderSummary {
        OrderSummary(at: unpacked(block) + EntryStore.capacity(sizeClass: sizeClass))
    }

    static func canPack(_ count: Int) -> Bool { packedSizeClass(for: count) < inPlaceSizeClass }

    /// Returns the smallest size class that holds `count` packed entries.
    private static func packedSizeClass(for count: Int) -> Int { Int.bitWidth - max(0, count - 1).leadingZeroBitCount }

    /// Returns the epoch to pack the entries with, or nil if they cannot be packed.
    private static func packedEpoch(of entries: UnsafeMutableBufferPointer<Entry>) -> UInt8? {
        canPack(entries.count) ? PackedEntry.epoch(of: entries) : nil
    }

    /// Allocates a block. Its memory is not initialised, except that its summary, if it has one, is cleared.
    mutating func allocate(sizeClass: Int) -> UInt32 {
        let block = takeBlock(sizeClass: sizeClass)
        if sizeClass >= EntryStore.summarizedSizeClass { summary(block, sizeClass: sizeClass).clear() }
        return block
    }

    private mutating func takeBlock(sizeClass: Int) -> UInt32 {
        var found = sizeClass
        while found <= EntryStore.largestSizeClass && free[found] == EntryStore.none { found += 1 }
        if found > EntryStore.largestSizeClass {
            precondition(sizeClass <= EntryStore.largestSizeClass, "a customer's entries exceed the largest block")
            // The index of the new block's last slot must not collide with the "no block" sentinel.
            precondition(
                slots.reservedCount < Int(UInt32.max) - 1 << EntryStore.largestSizeClass,
                "a shard's entries exceed 64 GiB")
            let first = UInt32(slots.reservedCount)
            slots.grow(toHold: slots.reservedCount + (1 << EntryStore.largestSizeClass))
            freeStarts.grow(toHold: slots.reservedCount >> 6)
            push(first, sizeClass: EntryStore.largestSizeClass)
            found = EntryStore.largestSizeClass
        }
        let block = free[found]
        unlink(block, sizeClass: found)
        while found > sizeClass {
            found -= 1
            push(block + (1 << UInt32(found)), sizeClass: found)
        }
        return block
    }

    mutating func release(_ block: UInt32, sizeClass: Int) {
        var block = block
        var sizeClass = sizeClass
        while sizeClass < EntryStore.largestSizeClass {
            let buddy = block ^ (1 << UInt32(sizeClass))
            guard isFree(buddy, sizeClass: sizeClass) else { break }
            unlink(buddy, sizeClass: sizeClass)
            block = min(block, buddy)
            sizeClass += 1
        }
        push(block, sizeClass: sizeClass)
    }

    /// The free list node, which is stored in the first slot of a free block.
    private struct FreeBlock: BitwiseCopyable {
        var next: UInt32
        var previous: UInt32
        var sizeClass: UInt64
    }

    private func freeBlock(_ block: UInt32) -> UnsafeMutablePointer<FreeBlock> {
        UnsafeMutableRawPointer(slots.pointer(Int(block))).assumingMemoryBound(to: FreeBlock.self)
    }

    private func isFree(_ block: UInt32, sizeClass: Int) -> Bool {
        freeStarts[Int(block >> 6)] & 1 << UInt64(block & 63) != 0 && freeBlock(block).pointee.sizeClass == sizeClass
    }

    private mutating func push(_ block: UInt32, sizeClass: Int) {
        let next = free[sizeClass]
        freeBlock(block).pointee = FreeBlock(next: next, previous: EntryStore.none, sizeClass: UInt64(sizeClass))
        if next != EntryStore.none { freeBlock(next).pointee.previous = block }
        free[sizeClass] = block
        freeStarts[Int(block >> 6)] |= 1 << UInt64(block & 63)
    }

    private mutating func unlink(_ block: UInt32, sizeClass: Int) {
        let (next, previous) = (freeBlock(block).pointee.next, freeBlock(block).pointee.previous)
        if next != EntryStore.none { freeBlock(next).pointee.previous = previous }
        if previous == EntryStore.none { free[sizeClass] = next } else { freeBlock(previous).pointee.next = next }
        freeStarts[Int(block >> 6)] &= ~(1 << UInt64(block & 63))
    }
}
