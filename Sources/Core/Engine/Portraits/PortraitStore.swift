// Stores portraits, which are sorted lists of items with each customer's attributes, tags and preferences. Each
// customer's items have their own memory block, separate from the orders. The orders can therefore stay in their
// compact encoding, and nothing is allocated if portraits are not used. An ordinal is the index of a customer's row.
import CMemory
import Model

struct PortraitStore {
    private struct Block: BitwiseCopyable {
        var start: UnsafeMutablePointer<PortraitItem>?
        var count: UInt32
        var capacity: UInt32
    }

    private var blocks = SegmentedArray<Block>(shift: 17)
    /// Only the customers below this ordinal can have items.
    private(set) var ordinalLimit = 0
    private var blockSize = 0
    var texts = PortraitTexts()

    /// The size of all portraits according to `StateSize`.
    @inline(__always) var size: Int { blockSize + texts.size }

    /// Returns a customer's items, which are valid until one is inserted or removed.
    @inline(__always)
    func items(_ ordinal: Int) -> UnsafeBufferPointer<PortraitItem> {
        guard ordinal < ordinalLimit else { return UnsafeBufferPointer(start: nil, count: 0) }
        let block = blocks.pointer(ordinal).pointee
        return UnsafeBufferPointer(start: block.start, count: Int(block.count))
    }

    /// Prefetches the first cache lines of a customer's items all at once, because a binary search would otherwise
    /// stall on each line in turn.
    @inline(__always)
    func prefetchItems(_ ordinal: Int) {
        let bytes = UnsafeRawBufferPointer(items(ordinal))
        guard let start = bytes.baseAddress else { return }
        for offset in stride(from: 0, to: min(bytes.count, 512), by: 64) { rfmd_prefetch(start + offset) }
    }

    /// Replaces one item. Here and in `insert` and `remove`, the caller must keep the items sorted, and must release
    /// the strings of the items that it removes.
    func replace(at index: Int, with item: PortraitItem, of ordinal: Int) {
        blocks.pointer(ordinal).pointee.start?[index] = item
    }

    mutating func insert(_ item: PortraitItem, at index: Int, of ordinal: Int) {
        if ordinal >= ordinalLimit {
            ordinalLimit = ordinal + 1
            blocks.grow(toHold: ordinalLimit)
        }
        let block = blocks.pointer(ordinal)
        let count = Int(block.pointee.count)
        if count == block.pointee.capacity { PortraitStore.reallocate(block, capacity: count + max(1, count / 4)) }
        guard let start = block.pointee.start else { preconditionFailure("a block with room has no memory") }
        (start + index + 1).moveInitialize(from: start + index, count: count - index)
        start[index] = item
        block.pointee.count += 1
        blockSize += StateSize.portrait(items: count + 1) - StateSize.portrait(items: count)
    }

    mutating func remove(_ range: Range<Int>, of ordinal: Int) {
        guard !range.isEmpty else { return }
        let block = blocks.pointer(ordinal)
        guard let start = block.pointee.start else { preconditionFailure("the customer has no items") }
        let before = Int(block.pointee.count)
        let count = before - range.count
        (start + range.lowerBound).moveInitialize(from: start + range.upperBound, count: before - range.upperBound)
        block.pointee.count = UInt32(count)
        blockSize += StateSize.portrait(items: count) - StateSize.portrait(items: before)
        if block.pointee.capacity > count + count / 2 { PortraitStore.reallocate(block, capacity: count) }
    }

    /// Moves a customer's items to a lower ordinal, which must have no items.
    func move(from: Int, to: Int) {
        if from < ordinalLimit { swap(&blocks.pointer(from).pointee, &blocks.pointer(to).pointee) }
    }

    private static func reallocate(_ block: UnsafeMutablePointer<Block>, capacity: Int) {
        let start = capacity == 0 ? nil : UnsafeMutablePointer<PortraitItem>.allocate(capacity: capacity)
        if let old = block.pointee.start {
            start?.moveInitialize(from: old, count: Int(block.pointee.count))
            old.deallocate()
        }
        (block.pointee.start, block.pointee.capacity) = (start, UInt32(capacity))
    }

    func deallocate() {
        for ordinal in 0..<ordinalLimit { blocks.pointer(ordinal).pointee.start?.deallocate() }
        blocks.deallocate()
        texts.deallocate()
    }
}

extension PortraitItem {
    /// Returns the code of the item's text, or nil if it has none. `schema` must be the schema that the item was stored
    /// under.
    func textCode(_ schema: PortraitSchema) -> UInt32? {
        if kind == .orderValue { return code }
        let hasText = kind == .attribute && value != PortraitItem.cleared && schema.attributes[Int(field)].type.isText
        return hasText ? UInt32(value) : nil
    }
}
