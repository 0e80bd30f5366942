// Remembers when a source has delivered, and says when its silence becomes too long to be ordinary
// (docs/development/decisions/0083).
import Codec
import Model

/// The slots of five minutes in which something arrived, during the eight weeks up to the latest arrival. A slot is
/// only set or clear, so a burst, a repeat and the order of arrivals do not change the rhythm.
package struct Rhythm: Equatable, Sendable {
    package static let slotMilliseconds: Int64 = 300_000
    private static let slotsPerWeek: Int64 = 2_016
    private static let weeks: Int64 = 8
    private static let capacity = weeks * slotsPerWeek
    /// A silence is too long once a typical week has set this many slots in the same hours.
    private static let missedSlots = 18
    /// It is also too long once it lasts this many times as long as any earlier one.
    private static let gapFactor: Int64 = 3
    /// A source has no rhythm until its arrivals span four days, so that a test or a single billing run makes none.
    private static let minSpan = 4 * slotsPerWeek / 7
    /// Arrivals within six hours may be one billing run.
    private static let runSlots: Int64 = 72

    /// The time of the latest arrival, in ms.
    package private(set) var latest: Int64?
    /// A ring of bits, in which a slot's position is its number modulo `capacity`.
    private var ring = [UInt8](repeating: 0, count: Int(capacity / 8))

    package init() {}

    package static func slot(at time: Int64) -> Int64 { time / slotMilliseconds }

    package var latestSlot: Int64? { latest.map(Rhythm.slot) }

    /// Adds an arrival, and returns true if that has set a slot.
    package mutating func add(_ time: Int64) -> Bool {
        let slot = Rhythm.slot(at: time)
        let last = latestSlot ?? slot
        guard time >= 0, slot > last - Rhythm.capacity else { return false }
        for passed in stride(from: slot, to: max(last, slot - Rhythm.capacity), by: -1) { self[passed] = false }
        latest = max(latest ?? time, time)
        return !exchange(&self[slot], with: true)
    }

    private subscript(slot: Int64) -> Bool {
        get { slot >= 0 && ring[Int(slot % Rhythm.capacity / 8)] >> (slot % 8) & 1 == 1 }
        set {
            let (index, bit) = (Int(slot % Rhythm.capacity / 8), UInt8(1) << (slot % 8))
            ring[index] = newValue ? ring[index] | bit : ring[index] & ~bit
        }
    }

    // MARK: Judging a silence

    /// A bound on `overdueSlot` that is cheap to compute.
    var earliestOverdueSlot: Int64? { latestSlot.map { $0 + Int64(Rhythm.missedSlots) + 1 } }

    /// The slot at whose start the silence since the latest arrival becomes too long. Nil until there is a rhythm.
    package var overdueSlot: Int64? {
        guard let last = latestSlot, let earliest = earliestOverdueSlot else { return nil }
        let slots = (last - Rhythm.capacity + 1...last).filter { self[$0] }
        let span = last - slots[0]
        guard slots.count >= Rhythm.missedSlots, span >= Rhythm.minSpan else { return nil }
        // A source that delivers once a night or once a month sets few slots, but is punctual.
        let gaps = zip(slots.dropFirst(), slots).map(-)
        let longestGap = gaps.max() ?? 0
        let byGaps = span < 2 * Rhythm.slotsPerWeek ? nil : max(earliest, last + Rhythm.gapFactor * longestGap + 1)
        // One that bills once a fortnight has no weekly rhythm.
        if 2 * gaps.filter({ $0 > Rhythm.slotsPerWeek }).reduce(0, +) >= span { return byGaps }
        // A single run does not show whether it comes every week or every month.
        let isOneRun = zip(slots.dropFirst(slots.count * 3 / 4), slots).contains { $0 - $1 < Rhythm.runSlots }
        if byGaps == nil && isOneRun { return nil }
        // Each week, repeated, predicts when the last of the missed slots would have passed. More than half must agree.
        let predictions = typicalWeeks(before: last).map { offsets in
            let (repeats, index) = (Rhythm.missedSlots - 1).quotientAndRemainder(dividingBy: offsets.count)
            return last + Int64(repeats) * Rhythm.slotsPerWeek + offsets[index] + 1
        }
        let byHours = predictions.isEmpty ? nil : predictions.sorted()[predictions.count / 2]
        return [byGaps, byHours].compactMap(\.self).min()
    }

    /// Returns the set slots of each week that can be compared with, counted from the time of the week of `last`.
    private func typicalWeeks(before last: Int64) -> [[Int64]] {
        var all = (1...Rhythm.weeks).map { week in
            (1...Rhythm.slotsPerWeek).filter { self[last - week * Rhythm.slotsPerWeek + $0] }
        }
        while all[all.count - 1].isEmpty { all.removeLast() }
        // While the oldest weeks have far fewer arrivals than the latest one, the source was not connected.
        var weeks = all
        while weeks[weeks.count - 1].count * 8 <= all[0].count { weeks.removeLast() }
        // A week with far fewer than most had holidays or an outage.
        let median = weeks.map(\.count).sorted()[weeks.count / 2]
        weeks.removeAll { $0.count * 3 <= median }
        // The source's first week is incomplete.
        if weeks.count > 1 && all.count < Rhythm.weeks { weeks.removeLast() }
        return weeks
    }

    // MARK: Encoding (docs/development/formats/intake.md)

    var encodedSlots: String { Base64.encode(ring) }

    init?(latest: Int64, encodedSlots: Substring) {
        guard let bytes = Base64.decodeKey(encodedSlots.utf8), bytes.count == ring.count, latest >= 0 else {
            return nil
        }
        (self.latest, ring) = (latest, bytes)
        self[Rhythm.slot(at: latest)] = true
    }
}
