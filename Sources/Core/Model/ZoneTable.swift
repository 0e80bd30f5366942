// A time zone as a table of UTC offsets. The engine uses only this table, so day boundaries are the same on every
// machine.

/// Maps timestamps to the calendar days of a time zone. The table is versioned together with the rules, so new tzdata
/// results in a new rules version.
package final class ZoneTable: Sendable, Equatable {
    package let name: String
    /// The times in ms UTC at which the offset changes, in ascending order. `offsets[i + 1]` applies from
    /// `transitions[i]`.
    package let transitions: [Int64]
    /// The offsets from UTC in ms. There is one more offset than there are transitions.
    package let offsets: [Int64]
    /// The table in the form used for lookups. It is valid for the lifetime of this object.
    package let calendar: ZoneCalendar

    package static let utc = ZoneTable(name: "UTC", transitions: [], offsets: [0])

    package init(name: String, transitions: [Int64], offsets: [Int64]) {
        precondition(offsets.count == transitions.count + 1)
        precondition(zip(transitions, transitions.dropFirst()).allSatisfy { $0 < $1 })
        self.name = name
        self.transitions = transitions
        self.offsets = offsets
        calendar = ZoneCalendar(transitions, offsets)
    }

    deinit { calendar.deallocate() }

    package static func == (one: ZoneTable, other: ZoneTable) -> Bool {
        one.name == other.name && one.transitions == other.transitions && one.offsets == other.offsets
    }

    package func day(of timestamp: Int64) -> Int64 { calendar.day(of: timestamp) }

    /// Returns the local wall-clock time, in ms since 1970 as if it were UTC.
    package func local(_ timestamp: Int64) -> Int64 {
        timestamp + offsets[transitions.partitionPoint(after: timestamp)]
    }

    package func nextChange(reaching day: Int64, after timestamp: Int64) -> Int64? {
        calendar.nextChange(reaching: day, after: timestamp)
    }

    /// Returns the timestamp of a local wall-clock time, which is given in ms since 1970 as if it were UTC. A time that
    /// occurs twice maps to its first occurrence. A time that a transition skips is interpreted using the offset in
    /// effect before the transition.
    package func timestamp(ofLocal local: Int64) -> Int64 {
        // The earlier offset applies until the local time is past the transition under both offsets.
        var (low, high) = (0, transitions.count)
        while low < high {
            let middle = (low + high) / 2
            if transitions[middle] + max(offsets[middle], offsets[middle + 1]) <= local {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return local - offsets[low]
    }
}

extension [Int64] {
    /// Returns how many elements are at most `limit`. The array must be sorted in ascending order.
    fileprivate func partitionPoint(after limit: Int64) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if self[middle] <= limit { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

/// The transitions and offsets of a zone in manually managed memory, which avoids reference counting.
package struct ZoneCalendar: BitwiseCopyable, @unchecked Sendable {
    private let transitions: UnsafeMutableBufferPointer<Int64>
    private let offsets: UnsafeMutableBufferPointer<Int64>

    fileprivate init(_ transitions: [Int64], _ offsets: [Int64]) {
        self.transitions = .allocate(capacity: transitions.count)
        _ = self.transitions.initialize(from: transitions)
        self.offsets = .allocate(capacity: offsets.count)
        _ = self.offsets.initialize(from: offsets)
    }

    fileprivate func deallocate() {
        transitions.deallocate()
        offsets.deallocate()
    }

    /// Returns the number of transitions at or before `timestamp`, which is the index of the offset that applies.
    private func segment(at timestamp: Int64) -> Int {
        var low = 0
        var high = transitions.count
        while low < high {
            let middle = (low + high) / 2
            if transitions[middle] <= timestamp { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// Returns the calendar day of `timestamp`, counted from 1970-01-01.
    @inline(__always)
    package func day(of timestamp: Int64) -> Int64 {
        let offset = transitions.isEmpty ? offsets[0] : offsets[segment(at: timestamp)]
        return CivilTime.floorDivide(timestamp + offset, CivilTime.millisecondsPerDay)
    }

    /// Returns the local hour of `timestamp`, from 0 to 23.
    package func hour(of timestamp: Int64) -> Int {
        let local = timestamp + offsets[segment(at: timestamp)]
        return Int(
            CivilTime.floorDivide(local, 3_600_000) - 24 * CivilTime.floorDivide(local, CivilTime.millisecondsPerDay))
    }

    /// Returns the first time t after `timestamp` at which the result of `day(of: t) >= day` changes, or nil if it
    /// never does.
    ///
    /// In most zones the result changes exactly once for a given `day`. Where clocks are set back across midnight, the
    /// day begins twice, and both starts count.
    package func nextChange(reaching day: Int64, after timestamp: Int64) -> Int64? {
        let local = day * CivilTime.millisecondsPerDay
        var segment = transitions.isEmpty ? 0 : self.segment(at: timestamp)
        // This is `day(of: timestamp) >= day`, without a division.
        let holds = timestamp >= local - offsets[segment]
        while segment < offsets.count {
            let begins = segment == 0 ? Int64.min : transitions[segment - 1]
            let ends = segment == transitions.count ? Int64.max : transitions[segment]
            let crossing = local - offsets[segment]
            // Between two transitions, `day(of: t) >= day` is false before `crossing` and true from then on.
            if holds {
                if begins > timestamp && begins < crossing { return begins }
            } else {
                let first = max(crossing, begins)
                if first > timestamp && first < ends { return first }
            }
            if begins > local + 2 * CivilTime.millisecondsPerDay { return nil }
            segment += 1
        }
        return nil
    }
}
