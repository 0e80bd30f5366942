// Prefetches a customer's state into the CPU cache while earlier events are being applied. Reaching that state
// otherwise takes three cache misses: the hash index, the customer's fixed-size row, and the data that the row points
// to. An ordinal is the index of a customer's row.
import CMemory

/// The customers most recently passed to `Engine.prefetchCustomer`, in groups. Cache lines that are prefetched back to
/// back are fetched in parallel, so a group pays the latency (mostly the page table walk) only once.
struct PrefetchQueue {
    /// The number of customers in a group. Must be a power of two.
    static let groupSize = 8
    /// The number of steps that a group goes through (`Engine.prefetchGroups`). Must be a power of two.
    static let steps = 4
    /// The maximum number of cache lines prefetched per customer.
    static let maxLines = 9
    /// Ring buffers that hold one group for each step.
    private let hashes: UnsafeMutablePointer<UInt64>
    private let customers: UnsafeMutablePointer<HashIndex.Probe>
    private let lines: UnsafeMutablePointer<UnsafeRawPointer>
    private var lineCount = 0
    private var count = 0

    init() {
        let capacity = PrefetchQueue.steps * PrefetchQueue.groupSize
        hashes = .allocate(capacity: capacity)
        hashes.initialize(repeating: 0, count: capacity)
        customers = .allocate(capacity: capacity)
        customers.initialize(repeating: .absent, count: capacity)
        lines = .allocate(capacity: PrefetchQueue.groupSize * PrefetchQueue.maxLines)
    }

    func deallocate() {
        hashes.deallocate()
        customers.deallocate()
        lines.deallocate()
    }

    /// Adds a customer's hash. Returns true if that completes a group.
    @inline(__always)
    mutating func push(_ hash: UInt64) -> Bool {
        hashes[count & (PrefetchQueue.steps * PrefetchQueue.groupSize - 1)] = hash
        count &+= 1
        return count & (PrefetchQueue.groupSize - 1) == 0
    }

    /// Returns the hashes and the probe results of the group that has reached `step`. The most recently completed group
    /// is at step 1.
    @inline(__always)
    func atStep(_ step: Int)
        -> (hashes: UnsafeMutablePointer<UInt64>, customers: UnsafeMutablePointer<HashIndex.Probe>)
    {
        let first = (count &- step * PrefetchQueue.groupSize) & (PrefetchQueue.steps * PrefetchQueue.groupSize - 1)
        return (hashes + first, customers + first)
    }

    @inline(__always)
    mutating func add(_ line: UnsafeRawPointer) {
        lines[lineCount] = line
        lineCount += 1
    }

    @inline(__always)
    mutating func prefetchLines() {
        for line in 0..<lineCount { rfmd_prefetch(lines[line]) }
        lineCount = 0
    }
}

extension Engine {
    /// How many events in advance `prefetchCustomer` should be called: one group for each step, plus a few events to
    /// give the last cache lines time to arrive.
    package static var lookahead: Int { PrefetchQueue.steps * PrefetchQueue.groupSize + 4 }

    /// Hints that an event for this customer will be applied soon. It does not change the state, and a wrong hint is
    /// harmless.
    @inline(__always)
    package func prefetchCustomer(_ customer: UnsafeRawBufferPointer) {
        if prefetchQueue.push(table.hash(customer)) { prefetchGroups() }
    }

    /// Advances every group by one step. The steps prefetch, in this order, the index buckets, the rows, the rows of
    /// customers whose index bucket has overflowed, and the data that the rows point to.
    @inline(never)
    private func prefetchGroups() {
        let fourth = prefetchQueue.atStep(4).customers
        for index in 0..<PrefetchQueue.groupSize {
            if case .ordinal(let ordinal) = fourth[index] {
                queueCacheLines(ordinal, mayClick: self.table.hasActivities)
            }
        }
        prefetchQueue.prefetchLines()
        // Copy the table once. Otherwise it would be copied for every customer.
        let table = table
        let third = prefetchQueue.atStep(3)
        for index in 0..<PrefetchQueue.groupSize {
            guard case .inOverflow = third.customers[index], let ordinal = table.ordinal(matching: third.hashes[index])
            else { continue }
            third.customers[index] = .ordinal(ordinal)
            rfmd_prefetch(table.row(ordinal))
        }
        let second = prefetchQueue.atStep(2)
        for index in 0..<PrefetchQueue.groupSize {
            second.customers[index] = table.probe(second.hashes[index])
            if case .ordinal(let ordinal) = second.customers[index] { rfmd_prefetch(table.row(ordinal)) }
        }
        let first = prefetchQueue.atStep(1).hashes
        for index in 0..<PrefetchQueue.groupSize { table.prefetchBucket(first[index]) }
    }

    /// Prefetches the state of the next group of customers whose timers are due, beginning at ordinal `start`. Returns
    /// the ordinal at which that group ends.
    func prefetchDue(from start: Int) -> Int {
        let end = nextDue(from: start) { rfmd_prefetch(table.row($0)) }
        _ = nextDue(from: start) { queueCacheLines($0, mayClick: false) }
        prefetchQueue.prefetchLines()
        return end
    }

    @inline(__always)
    private func nextDue(from start: Int, _ body: (Int) -> Void) -> Int {
        var at = start
        for _ in 0..<PrefetchQueue.groupSize {
            guard let ordinal = wheel.due.next(from: at) else { break }
            body(ordinal)
            at = ordinal + 1
        }
        return at
    }

    /// Queues the cache lines that an event or a timer may read, apart from the row itself. Also queues the lines that
    /// a first click would write.
    @inline(__always)
    private func queueCacheLines(_ ordinal: Int, mayClick: Bool) {
        let row = table.row(ordinal)
        if mayClick || row.pointee.contents.contains(.activity) {
            // A quarter of the `Activity` values straddle two cache lines.
            let activity = UnsafeRawPointer(table.activity(ordinal))
            prefetchQueue.add(activity)
            prefetchQueue.add(activity + MemoryLayout<Activity>.size - 1)
        }
        if row.pointee.entryCount == 0 { return }
        if let next = store.appendAddress(row) { prefetchQueue.add(next) }
        let bytes = store.bytes(of: row)
        // Up to three lines are already used: two for the activity and one for the next entry.
        for line in 0..<min(PrefetchQueue.maxLines - 3, (bytes.count + 63) >> 6) {
            prefetchQueue.add(bytes.baseAddress! + line << 6)
        }
    }
}
