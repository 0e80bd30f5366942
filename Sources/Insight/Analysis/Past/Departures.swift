// Applies id merges and erasures retroactively to events that were already collected, as if each person had always had
// a single id. A departure is the merge or erasure of one id. The survivor is the id that remains after a merge.
import Model

struct Departures: Sendable {
    /// An id that was merged or erased. `position` is the number of events that had been collected at that point.
    private struct Departure: Sendable {
        var position: Int
        var id: [UInt8]
        /// The customer into whom the id was merged, or nil for an erasure.
        var survivor: Person?
    }

    struct Person: Sendable {
        var id: [UInt8]
        /// The value of `StoredEvent.customer` for this id.
        var customer: UInt64
    }

    enum Fate: Sendable {
        case erased
        case merged(into: Person)
    }

    private var pending: [Departure] = []
    /// What happened to each merged or erased id, keyed by the id's digest. If an id was reused, the entry describes
    /// the first customer who had it.
    private var fates: [Digest: Fate] = [:]
    /// The ids that were merged into each survivor.
    private(set) var formerIDs: [[UInt8]: [[UInt8]]] = [:]

    mutating func add(_ id: [UInt8], into survivor: Person?, after position: Int) {
        pending.append(Departure(position: position, id: id, survivor: survivor))
    }

    func fate(of id: UnsafeRawBufferPointer) -> Fate? { fates.isEmpty ? nil : fates[Digest(of: id)] }

    /// Assigns the events of merged ids to their survivors, and removes the events of erased ids. The events are
    /// processed in reverse order, because an erased id may later be reused by a new customer. `digest` returns the
    /// digest of an event's id.
    mutating func apply(to events: inout [StoredEvent], digest: (StoredEvent) -> Digest) {
        if pending.isEmpty { return }
        var isErased = Array(repeating: false, count: events.count)
        for index in (-1..<events.count).reversed() {
            while let departure = pending.last, departure.position > index {
                pending.removeLast()
                var fate = Fate.erased
                if let survivor = departure.survivor {
                    fate = fates[Digest(of: survivor.id)] ?? .merged(into: survivor)
                }
                fates[Digest(of: departure.id)] = fate
                guard case .merged(let person) = fate else { continue }
                formerIDs[person.id, default: []].append(departure.id)
            }
            if index < 0 { break }
            switch fates[digest(events[index])] {
            case .erased?: isErased[index] = true
            case .merged(let person)?:
                events[index].customer = person.customer
                events[index].isAnonymous = false
            case nil: break
            }
        }
        if isErased.contains(true) { events = events.indices.filter { !isErased[$0] }.map { events[$0] } }
    }
}
