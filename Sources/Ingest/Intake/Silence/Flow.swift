// The orders or the clicks of one source: their rhythm, and whether they have stopped.

package final class Flow {
    package enum Kind: String, Sendable {
        case orders, clicks

        package var noun: String { self == .orders ? "order" : "click" }
    }

    package enum Problem: Sendable {
        /// Nothing has arrived for longer than the rhythm allows.
        case quiet
        /// The latest records that should have held an order were rejected.
        case unreadable
    }

    /// What the status, the metrics and the cockpit show of a flow.
    package struct Status: Equatable, Sendable {
        package var topic: String
        package var kind: Kind
        /// The time of the latest delivery, in ms.
        package var latest: Int64?
        package var problem: Problem?

        package init(topic: String, kind: Kind, latest: Int64?, problem: Problem?) {
            (self.topic, self.kind, self.latest, self.problem) = (topic, kind, latest, problem)
        }
    }

    /// Stands for the topic in the flow of all the shop's orders, including the imported ones.
    package static let wholeShop = "*"
    /// A source is unreadable once this many orders in a row have been rejected.
    private static let rejectedOrdersLimit = 3

    let topic: String
    let kind: Kind
    private(set) var rhythm = Rhythm()
    private var isQuiet = false
    /// The rhythm's `overdueSlot`, once it has been needed.
    private var overdueSlot: Int64?
    private var rejectedOrders = 0
    /// The latest slot before a silence that an operator has declared real.
    private var acceptedAfter: Int64?
    var isUnsaved = false

    init(_ kind: Kind, of topic: String) { (self.kind, self.topic) = (kind, topic) }

    /// The problem, even if an operator has accepted it.
    var condition: Problem? { rejectedOrders >= Flow.rejectedOrdersLimit ? .unreadable : isQuiet ? .quiet : nil }

    var problem: Problem? { acceptedAfter == rhythm.latestSlot ?? 0 ? nil : condition }

    /// Adds a delivery, and returns true if the flow has to be judged again.
    @inline(__always)
    func add(_ time: Int64) -> Bool {
        let hasChanged = rhythm.add(time) || rejectedOrders > 0
        if hasChanged { (rejectedOrders, overdueSlot, isUnsaved) = (0, nil, true) }
        return hasChanged
    }

    /// Counts a rejected order, and returns true if the flow has to be judged again.
    func addRejected() -> Bool {
        guard rejectedOrders < Flow.rejectedOrdersLimit else { return false }
        (rejectedOrders, isUnsaved) = (rejectedOrders + 1, true)
        return true
    }

    /// Decides whether the flow is quiet in `slot`. Returns the slot in which it became so, or in which it may next.
    func judge(in slot: Int64) -> Int64 {
        guard let earliest = rhythm.earliestOverdueSlot else { return .max }
        if slot >= earliest && overdueSlot == nil { overdueSlot = rhythm.overdueSlot }
        isQuiet = overdueSlot ?? earliest <= slot
        return overdueSlot ?? earliest
    }

    // MARK: Encoding (docs/development/formats/intake.md)

    private var name: String { "\(kind.rawValue)/\(topic)" }

    var record: SourceWatch.Record {
        (name, "\(rhythm.latest ?? -1) \(rejectedOrders) \(rhythm.encodedSlots)")
    }

    /// The record that declares the present silence real.
    var acceptance: SourceWatch.Record { ("accepted/\(name)", String(rhythm.latestSlot ?? 0)) }

    /// Loads the flow's records. A rhythm that reaches beyond `limit` was learnt under a wrong clock, and is dropped.
    func load(_ records: [String: String], limit: Int64) {
        acceptedAfter = records[acceptance.key].flatMap { Int64($0) }
        let words = records[name]?.split(separator: " ") ?? []
        guard words.count == 3, let latest = Int64(words[0]), latest <= limit else { return }
        rhythm = Rhythm(latest: latest, encodedSlots: words[2]) ?? Rhythm()
        rejectedOrders = Int(words[1]) ?? 0
    }
}
