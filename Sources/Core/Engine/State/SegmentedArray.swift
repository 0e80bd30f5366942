// Arrays that grow by adding segments. Elements never move, so an array grows without copying or pausing.
import CMemory

/// The size of a huge page.
enum HugePage {
    static let bytes = 1 << 21

    /// Rounds `bytes` up to a whole number of huge pages.
    static func roundUp(_ bytes: Int) -> Int { (bytes + HugePage.bytes - 1) & ~(HugePage.bytes - 1) }
}

/// An array of plain values in segments of 2^`shift` elements. Elements are zero until they are written.
struct SegmentedArray<Element: BitwiseCopyable> {
    private let shift: Int
    private let mask: Int
    private var segments: UnsafeMutablePointer<UnsafeMutablePointer<Element>>
    private var segmentCount = 0
    private var directoryCapacity = 64
    /// The largest count that was passed to `grow(toHold:)`.
    private(set) var reservedCount = 0
    /// The byte offset up to which `takePagesToPrefault` has handed out pages.
    private var prefaultedBytes = 0

    init(shift: Int) {
        self.shift = shift
        mask = (1 << shift) - 1
        segments = .allocate(capacity: directoryCapacity)
    }

    private var capacity: Int { segmentCount << shift }

    /// The number of bytes in use.
    var bytes: Int { reservedCount * MemoryLayout<Element>.stride }

    @inline(__always)
    func pointer(_ index: Int) -> UnsafeMutablePointer<Element> { segments[index &>> shift] + (index & mask) }

    @inline(__always)
    subscript(index: Int) -> Element {
        get { pointer(index).pointee }
        nonmutating set { pointer(index).pointee = newValue }
    }

    mutating func grow(toHold count: Int) {
        if count <= reservedCount { return }
        reservedCount = count
        if count > capacity { map(toHold: count) }
    }

    @inline(never)
    private mutating func map(toHold count: Int) {
        while capacity < count {
            if segmentCount == directoryCapacity {
                let larger = UnsafeMutablePointer<UnsafeMutablePointer<Element>>.allocate(
                    capacity: directoryCapacity * 2)
                larger.update(from: segments, count: segmentCount)
                segments.deallocate()
                segments = larger
                directoryCapacity *= 2
            }
            segments[segmentCount] = newSegment()
            segmentCount += 1
        }
    }

    /// Appends the huge pages that this array will grow into next. Does nothing until half of the previously prefaulted
    /// memory is in use, or if the segments are smaller than a huge page. Each page is handed out only once. After a
    /// jump in size, some of the pages may already be in use, which is harmless.
    mutating func takePagesToPrefault(_ policy: PrefaultRequest.Policy, into pages: inout [UnsafeRawBufferPointer]) {
        let bytesAhead = policy.bytes(beyond: bytes)
        if bytesAhead == 0 || prefaultedBytes - bytes > bytesAhead / 2 { return }
        let stride = MemoryLayout<Element>.stride
        var from = prefaultedBytes
        let end = HugePage.roundUp((reservedCount + bytesAhead / stride) * stride)
        if segmentBytes < HugePage.bytes || from >= end { return }
        prefaultedBytes = end
        map(toHold: (end + stride - 1) / stride)
        while from < end {
            let (segment, offset) = from.quotientAndRemainder(dividingBy: segmentBytes)
            let length = min(end - from, segmentBytes - offset)
            pages.append(UnsafeRawBufferPointer(start: UnsafeRawPointer(segments[segment]) + offset, count: length))
            from += length
        }
    }

    /// Excludes the pages of the current elements from prefaulting, because they are about to be written anyway.
    mutating func skipCurrentPages() { prefaultedBytes = max(prefaultedBytes, HugePage.roundUp(bytes)) }

    private var segmentBytes: Int { MemoryLayout<Element>.stride << shift }

    /// Allocates a segment. Large segments are mapped directly and cost nothing until they are touched. An array starts
    /// with normal pages, so that a shard with few customers stays small. Beyond that, it uses huge pages to avoid page
    /// table walks.
    private func newSegment() -> UnsafeMutablePointer<Element> {
        if segmentBytes >= HugePage.bytes {
            let normalPageBytes = segmentCount == 0 ? HugePage.bytes : 0
            guard let pages = rfmd_pages(segmentBytes, normalPageBytes) else {
                preconditionFailure("out of memory")
            }
            return pages.bindMemory(to: Element.self, capacity: 1 << shift)
        }
        let memory = UnsafeMutableRawPointer.allocate(byteCount: segmentBytes, alignment: 64)
        memory.initializeMemory(as: UInt8.self, repeating: 0, count: segmentBytes)
        return memory.bindMemory(to: Element.self, capacity: 1 << shift)
    }

    /// Returns a view that another thread can read while this array grows. Release it with `endView`.
    func view() -> SegmentedArray {
        var view = self
        view.directoryCapacity = max(1, segmentCount)
        view.segments = .allocate(capacity: view.directoryCapacity)
        view.segments.update(from: segments, count: segmentCount)
        return view
    }

    func endView() { segments.deallocate() }

    func deallocate() {
        for segment in 0..<segmentCount {
            if segmentBytes >= HugePage.bytes {
                rfmd_pages_free(segments[segment], segmentBytes)
            } else {
                segments[segment].deallocate()
            }
        }
        segments.deallocate()
    }
}

/// A bit set of customer ordinals (row numbers). A second level records which words are non-zero, so the next member is
/// found without scanning every word.
struct OrdinalSet {
    private var words: SegmentedArray<UInt64>
    private var summary: SegmentedArray<UInt64>
    private(set) var count = 0
    private var reservedCount = 0

    init() {
        words = SegmentedArray(shift: 10)
        summary = SegmentedArray(shift: 8)
    }

    func deallocate() {
        words.deallocate()
        summary.deallocate()
    }

    mutating func grow(toHold ordinals: Int) {
        if ordinals <= reservedCount { return }
        reservedCount = ordinals
        words.grow(toHold: (reservedCount >> 6) + 1)
        summary.grow(toHold: (reservedCount >> 12) + 1)
    }

    func contains(_ ordinal: Int) -> Bool {
        ordinal < reservedCount && words[ordinal >> 6] & (1 << UInt64(ordinal & 63)) != 0
    }

    mutating func insert(_ ordinal: Int) {
        let bit: UInt64 = 1 << UInt64(ordinal & 63)
        if words[ordinal >> 6] & bit != 0 { return }
        words[ordinal >> 6] |= bit
        summary[ordinal >> 12] |= 1 << UInt64((ordinal >> 6) & 63)
        count += 1
    }

    mutating func remove(_ ordinal: Int) {
        let bit: UInt64 = 1 << UInt64(ordinal & 63)
        if words[ordinal >> 6] & bit == 0 { return }
        words[ordinal >> 6] &= ~bit
        if words[ordinal >> 6] == 0 { summary[ordinal >> 12] &= ~(1 << UInt64((ordinal >> 6) & 63)) }
        count -= 1
    }

    /// Returns the smallest member at or after `start`.
    func next(from start: Int) -> Int? {
        if count == 0 || start >= reservedCount { return nil }
        let first = words[start >> 6] & (~0 << UInt64(start & 63))
        if first != 0 { return (start & ~63) + first.trailingZeroBitCount }
        var word = (start >> 6) + 1
        while word <= reservedCount >> 6 {
            let group = summary[word >> 6] & (~0 << UInt64(word & 63))
            if group == 0 {
                word = (word | 63) + 1
                continue
            }
            word = (word & ~63) + group.trailingZeroBitCount
            return (word << 6) + words[word].trailingZeroBitCount
        }
        return nil
    }
}
