// Keeps decoded events in memory with their customers' ids, so that they can be replayed through an engine several
// times.
import Codec
import Engine
import Model

package struct EventLog: Sendable {
    /// Each event's `customer` field locates its id in `ids`: the low 16 bits hold the length, and the remaining bits
    /// hold the position.
    private(set) var events: [StoredEvent] = []
    private var ids: [UInt8] = []
    private var departures = Departures()
    /// The statements about consents that reached customers through an address.
    private var consents: [(id: [UInt8], history: ContactHistory)] = []

    package init() {}

    package var count: Int { events.count }
    /// The time of the latest event, in ms.
    package var lastTime: Int64? { events.lazy.map(\.occurredAt).max() }

    package mutating func add(_ input: EngineInput, isUndated: Bool = false) {
        switch departures.fate(of: input.customer) {
        case .erased?: break
        case .merged(let person)?: events.append(StoredEvent(input, customer: person.customer, isUndated: isUndated))
        case nil: events.append(StoredEvent(input, customer: store(input.customer), isUndated: isUndated))
        }
    }

    /// Records a departure, which is the erasure of an id or its merge into another id, the survivor. The change takes
    /// effect in `applyDepartures`.
    package mutating func add(_ record: ControlRecord, of id: UnsafeRawBufferPointer) {
        if record.kind == .erase { departures.add(Array(id), into: nil, after: events.count) }
        if record.kind == .leave { merge(Array(id), into: record.survivor) }
        if record.kind == .consent, let history = record.state.withUnsafeBytes({ ContactHistory(encoded: $0) }) {
            consents.append((Array(id), history))
        }
    }

    package mutating func merge(_ id: [UInt8], into survivor: [UInt8]) {
        let customer = survivor.withUnsafeBytes { store($0) }
        departures.add(id, into: Departures.Person(id: survivor, customer: customer), after: events.count)
    }

    /// Reassigns each merged id's earlier events to the surviving id, and removes each erased id's earlier events. Call
    /// it once, before the events are sorted. Events added afterwards are treated as older than all merges and
    /// erasures.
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

    /// Appends the events from another log.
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

    /// Sorts the events by time. The sort is stable.
    mutating func sort() { events.sort { $0.occurredAt < $1.occurredAt } }

    /// Sorts the events if more than `tolerance` of them are over a day late, and returns whether it did. All customers
    /// share one clock, so a file that is sorted by customer would otherwise produce a meaningless history. A few late
    /// events stay where they are, as they would in a topic.
    package mutating func sortIfDisordered(tolerance: Int) -> Bool {
        func countLate(_ times: some Sequence<Int64>) -> Int {
            var clock = Limits.earliestTime
            return times.count { time in
                clock = max(clock, time)
                return time < clock - CivilTime.millisecondsPerDay
            }
        }
        if countLate(events.lazy.map(\.occurredAt)) <= tolerance { return false }
        // Every update after an order's first still carries the original order time, so sort it by the update time
        // instead.
        var orders: Set<UInt64> = []
        let times = events.map { $0.isOrderUpdate && !orders.insert($0.order).inserted ? $0.knownAt : $0.occurredAt }
        if countLate(times) <= tolerance { return false }
        events = times.indices.sorted { times[$0] < times[$1] }.map { events[$0] }
        return true
    }

    /// Removes a few trailing events that come after a long gap, so that a mistyped year does not extend the date
    /// range. The gap must either exceed a year, or exceed both two months and five times the longest earlier gap in
    /// the second half of the events. Returns the times of the removed events.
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

    /// Returns true if the event files were probably exported partway through the last day. This is assumed if that
    /// day's events stop at an earlier time of day than on each of the previous 28 days that have events.
    package func endsMidDay(in zone: ZoneTable) -> Bool {
        guard let last = lastTime else { return false }
        var latest: [Int64: Int64] = [:]
        for event in events where last - event.occurredAt < 60 * CivilTime.millisecondsPerDay {
            let day = zone.day(of: event.occurredAt)
            latest[day] = max(latest[day] ?? 0, event.occurredAt - zone.start(of: day))
        }
        return EventLog.endsMidDay(latestByDay: latest)
    }

    /// `latestByDay` has the time of day of the latest event on each of the last 60 days, in ms.
    package static func endsMidDay(latestByDay: [Int64: Int64]) -> Bool {
        let times = latestByDay.sorted { $0.key > $1.key }.prefix(29).map(\.value)
        // Allow an hour of margin, because date-only timestamps can shift by that much when the clocks change.
        return times.count == 29 && times.dropFirst().allSatisfy { $0 > times[0] + 3_600_000 }
    }

    /// Applies the events in order, as `rfmd replay` does, and then fires the timers up to `end`. Returns the number of
    /// events that were rejected because of an engine limit.
    ///
    /// If the customers are split into several `parts`, only the events for the customers in `part` are applied.
    /// `onEffect` receives each effect, which is a decision of the engine and is valid only during that call.
    /// `progress` receives the percentage of events processed so far.
    @discardableResult
    package func play(
        _ engine: Engine, until end: Int64, part: Int = 0, of parts: Int = 1, onEffect: ((Effect) -> Void)? = nil,
        progress: (Int) -> Void = { _ in }
    ) -> Int {
        // A late event is applied at the current time on the shared clock, which advances with the events of all parts.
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
        for case (var id, let history) in consents {
            if case .merged(let person)? = id.withUnsafeBytes(departures.fate) { id = person.id }
            id.withUnsafeBytes { engine.receive(history, for: $0, at: nil, mute: .backfill) }
        }
        engine.takeEffects(onEffect)
        for (survivor, former) in departures.formerIDs {
            survivor.withUnsafeBytes { engine.setFormerIDs(former, of: $0) }
        }
        return refused
    }
}
