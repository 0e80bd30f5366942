// Keeps decoded events in memory with their customers' ids, so that they can be replayed through an engine several
// times.
import Codec
import Engine
import Model

package struct EventLog: Sendable {
    /// Each event's `customer` holds the position of its id in `ids`, shifted left by 16 bits, and the id's length.
    private(set) var events: [StoredEvent] = []
    private var ids: [UInt8] = []
    private var departures = Departures()

    package init() {}

    package var count: Int { events.count }
    /// The time of the latest event, in ms.
    package var lastTime: Int64? { events.lazy.map(\.occurredAt).max() }

    package mutating func add(_ input: EngineInput) {
        switch departures.fate(of: input.customer) {
        case .erased?: break
        case .merged(let person)?: events.append(StoredEvent(input, customer: person.customer))
        case nil: events.append(StoredEvent(input, customer: store(input.customer)))
        }
    }

    /// Records the erasure or the merge of an id. The change takes effect in `applyDepartures`.
    package mutating func add(_ record: ControlRecord, of id: UnsafeRawBufferPointer) {
        if record.kind == .erase { departures.add(Array(id), into: nil, after: events.count) }
        if record.kind == .leave { merge(Array(id), into: record.survivor) }
    }

    package mutating func merge(_ id: [UInt8], into survivor: [UInt8]) {
        let customer = survivor.withUnsafeBytes { store($0) }
        departures.add(id, into: Departures.Person(id: survivor, customer: customer), after: events.count)
    }

    /// Gives the earlier events of each merged id to its survivor, and removes those of each erased id. Call it once,
    /// before the events are sorted. An event that is added afterwards counts as older than all merges and erasures.
    package mutating func applyDepartures() {
        let ids = self.ids
        ids.withUnsafeBytes { ids in departures.apply(to: &events) { Digest(of: EventLog.id(of: $0, in: ids)) } }
    }

    /// Calls `body` with each event and the id of its customer.
    func forEachEvent(_ body: (StoredEvent, UnsafeRawBufferPointer) -> Void) {
        ids.withUnsafeBytes { ids in for event in events { body(event, EventLog.id(of: event, in: ids)) } }
    }

    private static func id(of event: StoredEvent, in ids: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        let start = Int(event.customer >> 16)
        return UnsafeRawBufferPointer(rebasing: ids[start..<start + Int(event.customer & 0xFFFF)])
    }

    /// Adds the events that `make` returns for the customer with this id. `make` receives the value to store in each
    /// event's `customer`.
    mutating func add(id: UnsafeRawBufferPointer, _ make: (UInt64) -> [StoredEvent]) { events += make(store(id)) }

    /// Adds the events of another log after this one's.
    mutating func append(_ other: EventLog) {
        let first = events.count
        events += other.events
        for index in first..<events.count { events[index].customer += UInt64(ids.count) << 16 }
        ids += other.ids
    }

    private mutating func store(_ id: UnsafeRawBufferPointer) -> UInt64 {
        defer { ids.append(contentsOf: id) }
        return UInt64(ids.count) << 16 | UInt64(id.count)
    }

    /// Sorts the events by time. Events of the same time keep their order.
    mutating func sort() { events.sort { $0.occurredAt < $1.occurredAt } }

    /// Sorts the events if more than `tolerance` of them are over a day late, and returns whether it did. All customers
    /// share one clock, so a file that is sorted by customer would otherwise have no meaningful past. A few late events
    /// stay where they are, as they would in a topic.
    package mutating func sortIfDisordered(tolerance: Int) -> Bool {
        func countLate(_ times: some Sequence<Int64>) -> Int {
            var clock = Limits.earliestTime
            return times.count { time in
                clock = max(clock, time)
                return time < clock - CivilTime.millisecondsPerDay
            }
        }
        if countLate(events.lazy.map(\.occurredAt)) <= tolerance { return false }
        // A second or later update of an order carries the order's time, but is sorted by the time of the update.
        var orders: Set<UInt64> = []
        let times = events.map { $0.isOrderUpdate && !orders.insert($0.order).inserted ? $0.knownAt : $0.occurredAt }
        if countLate(times) <= tolerance { return false }
        events = times.indices.sorted { times[$0] < times[$1] }.map { events[$0] }
        return true
    }

    /// Removes the few events that follow all others after a long gap, because a mistyped year must not move the end of
    /// the data. The gap must exceed a year, or else two months and five times every earlier gap. Returns their times.
    package mutating func removeStrayEvents() -> [Int64] {
        let times = events.map(\.occurredAt).sorted()
        var end = ShopHistory.endBeforeStrayOrders(times)
        var longestGap = 12 * CivilTime.millisecondsPerDay
        for index in times.indices.dropFirst(max(1, count / 2)) where end == nil {
            let gap = times[index] - times[index - 1]
            if gap > 5 * longestGap && count >= 100 && count - index <= max(1, count / 1_000) { end = times[index - 1] }
            longestGap = max(longestGap, gap)
        }
        guard let end else { return [] }
        events.removeAll { $0.occurredAt > end }
        return times.filter { $0 > end }
    }

    /// Returns true if the last day stops at an earlier time than any of the 28 days with events before it. The files
    /// were then probably exported during that day.
    package func endsMidDay(in zone: ZoneTable) -> Bool {
        guard let last = lastTime else { return false }
        var latest: [Int64: Int64] = [:]
        for event in events where last - event.occurredAt < 60 * CivilTime.millisecondsPerDay {
            let day = zone.day(of: event.occurredAt)
            latest[day] = max(latest[day] ?? 0, event.occurredAt - zone.start(of: day))
        }
        let times = latest.sorted { $0.key > $1.key }.prefix(29).map(\.value)
        // An hour of margin covers dates without times, on the days on which the clocks change.
        return times.count == 29 && times.dropFirst().allSatisfy { $0 > times[0] + 3_600_000 }
    }

    /// Applies the events in their order as `rfmd replay` does, and then fires the timers up to `end`. Returns the
    /// number of events that a limit of the engine refused.
    ///
    /// With several `parts`, it applies only the events of the customers in the part with this index. An effect is
    /// valid only during the call of `onEffect`. `progress` receives the share of the events that has been processed,
    /// in percent.
    @discardableResult
    package func play(
        _ engine: Engine, until end: Int64, part: Int = 0, of parts: Int = 1, onEffect: ((Effect) -> Void)? = nil,
        progress: (Int) -> Void = { _ in }
    ) -> Int {
        // A late event is applied at the time that all customers have reached, whichever part they are in.
        var (refused, clock) = (0, Int64.min)
        ids.withUnsafeBytes { ids in
            for (index, event) in events.enumerated() {
                let id = EventLog.id(of: event, in: ids)
                clock = max(clock, event.occurredAt)
                if parts == 1 || Digest(of: id).low % UInt64(parts) == part {
                    let outcome = event.apply(to: engine, customer: id, at: clock)
                    if case .refused = outcome, !event.isPendingOrder { refused += 1 }
                }
                guard index % 1_000 == 999 else { continue }
                engine.finishSlice(advancingTo: nil)
                engine.takeEffects(onEffect)
                progress(index * 100 / count)
            }
        }
        repeat {
            engine.finishSlice(advancingTo: end)
            engine.takeEffects(onEffect)
        } while !engine.isSettled
        for (survivor, former) in departures.formerIDs {
            survivor.withUnsafeBytes { engine.setFormerIDs(former, of: $0) }
        }
        return refused
    }
}
