// A hierarchical timing wheel with one timer per customer. The timer's deadline is the next time at which the rules
// must be evaluated for that customer even if no event arrives. Setting and firing a timer are both O(1). Customers are
// identified by their ordinal, which is the index of their row in the customer table.
import CMemory

/// A timing wheel with eight levels of 128 slots. A slot spans 1 ms in the lowest level, and 64 times as long in each
/// level above.
///
/// A customer is scheduled in the lowest level that puts them fewer than 128 slots ahead. The scheduled time is
/// `row.queued`, which is never later than `row.due`. If the deadline is postponed, the customer stays put and is
/// rescheduled when the slot expires. An event therefore rarely touches the wheel.
///
/// Above the lowest level, a customer is always scheduled at least two slots ahead, because anything sooner fits in the
/// level below. A level's next slot therefore lies entirely within the range of the level below: it ends at most 127
/// lower-level slots from now. The customers in that slot can cascade down gradually during the current slot, so large
/// numbers rarely have to move at once. Bulk moves are needed only for customers who are still in a slot when it
/// expires, and for customers who are all due at the same time.
///
/// The customers in a slot are linked through their rows. Neither the slot nor the order within it affects the output,
/// because only `row.due` determines who is due.
struct DeadlineWheel {
    private static let levels = 8
    private static let slotsPerLevel = 128
    private static let slotCount = levels * slotsPerLevel
    private static let none = UInt32.max
    /// Set in `row.previous` for the first customer of a slot. The lower bits then hold the slot's index.
    private static let headFlag: UInt32 = 0x8000_0000
    /// The maximum number of customers that cascade early on each clock advance.
    private static let maxCascadeAhead = 16_384

    private let heads: UnsafeMutablePointer<UInt32>
    /// An upper bound on the number of customers in each slot. Only the first customer of a list knows its slot, so a
    /// customer removed from the middle of the list is still counted until the slot expires.
    private let counts: UnsafeMutablePointer<Int>
    /// The time up to which all due customers have been collected, in ms since `PackedTimestamp.origin`.
    private var now: Int64 = 0
    private(set) var due = OrdinalSet()
    /// The total number of slot insertions, whether caused by events or by cascading. Used by tests.
    private(set) var scheduleCount = 0

    init() {
        heads = .allocate(capacity: DeadlineWheel.slotCount)
        heads.initialize(repeating: DeadlineWheel.none, count: DeadlineWheel.slotCount)
        counts = .allocate(capacity: DeadlineWheel.slotCount)
        counts.initialize(repeating: 0, count: DeadlineWheel.slotCount)
    }

    func deallocate() {
        heads.deallocate()
        counts.deallocate()
        due.deallocate()
    }

    mutating func grow(toHold customers: Int) { due.grow(toHold: customers) }

    /// Schedules a customer for `row.due`. The customer must not be in the wheel already.
    @inline(__always)
    mutating func schedule(_ ordinal: Int, _ rows: SegmentedArray<CustomerRow>) {
        let row = rows.pointer(ordinal)
        let timestamp = row.pointee.due
        if timestamp == CustomerRow.never {
            row.pointee.queued = CustomerRow.never
            return
        }
        let at = timestamp - PackedTimestamp.origin
        if at <= now {
            row.pointee.queued = CustomerRow.isDue
            due.insert(ordinal)
            return
        }
        precondition(PackedTimestamp.canRepresent(timestamp), "a deadline is outside the range of the timing wheel")
        row.pointee.queued = timestamp
        scheduleCount += 1
        let slot = slot(of: at)
        let head = heads[slot]
        (row.pointee.next, row.pointee.previous) = (head, DeadlineWheel.headFlag | UInt32(slot))
        if head != DeadlineWheel.none { rows.pointer(Int(head)).pointee.previous = UInt32(ordinal) }
        heads[slot] = UInt32(ordinal)
        counts[slot] += 1
    }

    /// Returns the slot for a time after `now`.
    @inline(__always)
    private func slot(of at: Int64) -> Int {
        // Estimate the level from the number of bits. The estimate is never too high, and the loop below raises it by
        // at most a level or two.
        var level = max(0, Int64.bitWidth - (at - now).leadingZeroBitCount - 7) / 6
        while DeadlineWheel.slotNumber(at, level) - DeadlineWheel.slotNumber(now, level) >= DeadlineWheel.slotsPerLevel
        {
            level += 1
        }
        return DeadlineWheel.slot(level, DeadlineWheel.slotNumber(at, level))
    }

    /// Returns how many slots of `level` lie before `timestamp`.
    @inline(__always)
    private static func slotNumber(_ timestamp: Int64, _ level: Int) -> Int { Int(timestamp >> Int64(level * 6)) }

    @inline(__always)
    private static func slot(_ level: Int, _ slotNumber: Int) -> Int {
        level * slotsPerLevel + slotNumber & (slotsPerLevel - 1)
    }

    /// Removes a customer from the wheel or from the `due` set.
    mutating func remove(_ ordinal: Int, _ rows: SegmentedArray<CustomerRow>) {
        let row = rows.pointer(ordinal)
        switch row.pointee.queued {
        case CustomerRow.never: break
        case CustomerRow.isDue: due.remove(ordinal)
        default:
            let (next, previous) = (row.pointee.next, row.pointee.previous)
            if next != DeadlineWheel.none { rows.pointer(Int(next)).pointee.previous = previous }
            if previous & DeadlineWheel.headFlag != 0 {
                let slot = Int(previous & ~DeadlineWheel.headFlag)
                heads[slot] = next
                counts[slot] -= 1
            } else {
                rows.pointer(Int(previous)).pointee.next = next
            }
        }
        row.pointee.queued = CustomerRow.never
    }

    /// Updates the wheel after `row.due` has changed. A customer who is in a slot is rescheduled only if the deadline
    /// is now earlier than `row.queued`.
    @inline(__always)
    mutating func update(_ ordinal: Int, _ rows: SegmentedArray<CustomerRow>) {
        let row = rows.pointer(ordinal)
        if row.pointee.queued != CustomerRow.isDue && row.pointee.queued <= row.pointee.due { return }
        remove(ordinal, rows)
        schedule(ordinal, rows)
    }

    /// Moves every customer who is due at or before `timestamp` to `due`.
    mutating func collect(upTo timestamp: Int64, _ rows: SegmentedArray<CustomerRow>) {
        let (before, target) = (now, timestamp - PackedTimestamp.origin)
        if target <= before { return }
        now = target
        for level in 0..<DeadlineWheel.levels {
            let first = DeadlineWheel.slotNumber(before, level)
            let elapsed = min(DeadlineWheel.slotNumber(target, level) - first, DeadlineWheel.slotsPerLevel)
            for step in 0..<elapsed { cascade(DeadlineWheel.slot(level, first + 1 + step), rows) }
        }
        cascadeAhead(elapsed: target - before, rows)
    }

    /// Reschedules all customers of an expired slot.
    private mutating func cascade(_ slot: Int, _ rows: SegmentedArray<CustomerRow>) {
        var next = heads[slot]
        heads[slot] = DeadlineWheel.none
        counts[slot] = 0
        while next != DeadlineWheel.none {
            let ordinal = Int(next)
            next = rows.pointer(ordinal).pointee.next
            if next != DeadlineWheel.none { rfmd_prefetch(rows.pointer(Int(next))) }
            schedule(ordinal, rows)
        }
    }

    /// Cascades part of each level's next slot early. For example, if a tenth of the time remaining until that slot has
    /// just elapsed, a tenth of the slot's customers move.
    private mutating func cascadeAhead(elapsed: Int64, _ rows: SegmentedArray<CustomerRow>) {
        var budget = DeadlineWheel.maxCascadeAhead
        for level in 1..<DeadlineWheel.levels where budget > 0 {
            let next = DeadlineWheel.slotNumber(now, level) + 1
            let slot = DeadlineWheel.slot(level, next)
            if counts[slot] == 0 { continue }
            let remaining = Int64(next) << Int64(level * 6) - now
            let share = Double(elapsed) / Double(remaining + elapsed)
            let count = min(budget, Int(Double(counts[slot]) * share) + 1)
            for _ in 0..<count { rescheduleFirst(of: slot, rows) }
            budget -= count
            if heads[slot] == DeadlineWheel.none { counts[slot] = 0 }
        }
    }

    /// Reschedules the first customer of a slot, if there is one.
    @inline(__always)
    private mutating func rescheduleFirst(of slot: Int, _ rows: SegmentedArray<CustomerRow>) {
        if heads[slot] == DeadlineWheel.none { return }
        let ordinal = Int(heads[slot])
        let next = rows.pointer(ordinal).pointee.next
        heads[slot] = next
        counts[slot] -= 1
        if next != DeadlineWheel.none {
            rows.pointer(Int(next)).pointee.previous = DeadlineWheel.headFlag | UInt32(slot)
        }
        schedule(ordinal, rows)
    }
}
