// Applies merges and erasures of customer ids to events that were collected before them, as if each person had always
// had one id. A departure is the merge or the erasure of one id. The survivor is the id that remains after a merge.
import Model

struct Departures: Sendable {
    /// An id that was merged or erased after `position` events.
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
    /// Whether each id was merged or erased, by the id's digest. If an id was reused, this describes its first
    /// customer.
    private var fates: [Digest: Fate] = [:]
    /// The former ids of each survivor.
    private(set) var formerIDs: [[UInt8]: [[UInt8]]] = [:]

    mutating func add(_ id: [UInt8], into survivor: Person?, after position: Int) {
        pending.append(Departure(position: position, id: id, survivor: survivor))
    }

    func fate(of id: UnsafeRawBufferPointer) -> Fate? { fates.isEmpty ? nil : fates[Digest(of: id)] }

    /// Assigns the events of merged ids to their survivors, and removes those of erased ids. It goes from the last
    /// event to the first, because an id may begin a new customer after its erasure. `digest` returns the digest of an
    /// event's id.
    mutating func apply(to events: inout [StoredEvent], digest: (StoredEvent) -> Digest) {
        if pending.isEmpty { return }
        var isErased = Array(repeating: false, count: events.count)
        // By survivor: the ids that carried attributes before a merge, and the positions of those events.
        var attributeEvents: [Digest: (ids: Set<Digest>, positions: [Int])] = [:]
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
                if attributeEvents[Digest(of: person.id)] == nil { attributeEvents[Digest(of: person.id)] = ([], []) }
            }
            if index < 0 { break }
            let named = digest(events[index])
            var survivor = named
            switch fates[named] {
            case .erased?:
                isErased[index] = true
                continue
            case .merged(let person)?: (events[index].customer, survivor) = (person.customer, Digest(of: person.id))
            case nil: break
            }
            guard events[index].hasPortrait else { continue }
            attributeEvents[survivor]?.ids.insert(named)
            attributeEvents[survivor]?.positions.append(index)
        }
        // After a merge, the stricter of the two ids' consents applies. So a consent that one id granted before the
        // merge must not overturn the other id's refusal.
        for group in attributeEvents.values where group.ids.count > 1 {
            for index in group.positions { events[index].weakenConsent() }
        }
        if isErased.contains(true) { events = events.indices.filter { !isErased[$0] }.map { events[$0] } }
    }
}
