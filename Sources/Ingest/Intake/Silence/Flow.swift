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
        /// The latest problem that a delivery has ended, from the delivery before it, in ms.
        package var gap: ClosedRange<Int64>?
        /// Whether rfmd fetches these orders itself.
        package var isPulled = false
        /// False if a pull makes up for a silence, and would refuse an import of the missed orders.
        package var needsImport = true

        package init(topic: String, kind: Kind, latest: Int64?, problem: Problem?, gap: ClosedRange<Int64>? = nil) {
            (self.topic, self.kind, self.latest, self.problem, self.gap) = (topic, kind, latest, problem, gap)
        }

        /// True for the orders of one source, and so for exactly one flow of each.
        package var isSourceOrders: Bool { kind == .orders && topic != Flow.wholeShop }
    }

    /// Stands for the topic in the flow of the shop's own orders, including the imported ones.
    package static let wholeShop = "*"
    /// A source is unreadable once this many orders in a row have been rejected.
    private static let rejectedOrdersLimit = 3

    let topic: String
    let kind: Kind
    private(set) var rhythm = Rhythm()
    private var isQuiet = false
    /// The rhythm's `overdueSlot`, once it has been needed. It is the largest number if there is none.
    private var overdueSlot: Int64?
    /// The orders that were rejected since the latest live sale.
    private(set) var rejectedOrders = 0
    private(set) var gap: ClosedRange<Int64>?
    /// What an operator has declared real: the silence after a slot, and the orders that had been rejected by then.
    private var accepted: (slot: Int64, rejectedOrders: Int)?
    var isUnsaved = false

    init(_ kind: Kind, of topic: String) { (self.kind, self.topic) = (kind, topic) }

    var problem: Problem? {
        let accepted = accepted?.slot == (rhythm.latestSlot ?? 0) ? accepted : nil
        if rejectedOrders - (accepted?.rejectedOrders ?? 0) >= Flow.rejectedOrdersLimit { return .unreadable }
        return isQuiet && accepted == nil ? .quiet : nil
    }

    /// Adds a delivery, and returns true if the flow has to be judged again.
    @inline(__always)
    func add(_ time: Int64, isLive: Bool) -> Bool {
        let hasRecovered = isLive && (isQuiet || rejectedOrders > 0)
        if hasRecovered { endProblem(at: time) }
        guard rhythm.add(time) || hasRecovered else { return false }
        (overdueSlot, isUnsaved) = (nil, true)
        return true
    }

    /// Adds deliveries that end a silence, but do not show that sales can be read. An unreadable flow ignores them, so
    /// that its gap begins no later than its rejections.
    func keepingRejections(_ addDeliveries: () -> Void) {
        let count = rejectedOrders
        if count >= Flow.rejectedOrdersLimit { return }
        addDeliveries()
        rejectedOrders = count
    }

    private func endProblem(at time: Int64) {
        if problem != nil, let latest = rhythm.latest, latest < time { gap = latest...time }
        rejectedOrders = 0
    }

    func addRejected() { (rejectedOrders, isUnsaved) = (rejectedOrders + 1, true) }

    /// Decides whether the flow is quiet in `slot`. Returns the first slot in which it is, as far as that is known.
    func judge(in slot: Int64) -> Int64 {
        guard let earliest = rhythm.earliestOverdueSlot else { return .max }
        if slot >= earliest && overdueSlot == nil { overdueSlot = rhythm.overdueSlot ?? .max }
        let firstQuietSlot = overdueSlot ?? earliest
        isQuiet = firstQuietSlot <= slot
        return firstQuietSlot
    }

    // MARK: Encoding (docs/development/formats/intake.md)

    private var name: String { "\(kind.rawValue)/\(topic)" }

    var record: SourceWatch.Record {
        let gapWords = gap.map { " \($0.lowerBound) \($0.upperBound)" } ?? ""
        return (name, "\(rhythm.latest ?? -1) \(rejectedOrders) \(rhythm.encodedSlots)\(gapWords)")
    }

    /// The record that declares the present silence real.
    var acceptance: SourceWatch.Record { ("accepted/\(name)", "\(rhythm.latestSlot ?? 0) \(rejectedOrders)") }

    /// Loads the flow's records. A rhythm that reaches beyond `limit` was learnt under a wrong clock, and is dropped.
    func load(_ records: [String: String], limit: Int64) {
        func count(_ word: Substring) -> Int { Int(UInt32(word) ?? 0) }
        if let words = records[acceptance.key]?.split(separator: " "), words.count == 2, let slot = Int64(words[0]) {
            accepted = (slot, count(words[1]))
        }
        let words = records[name]?.split(separator: " ") ?? []
        guard words.count >= 3, let latest = Int64(words[0]), latest <= limit else { return }
        (rhythm, rejectedOrders) = (Rhythm(latest: latest, encodedSlots: words[2]) ?? Rhythm(), count(words[1]))
        let ends = words.dropFirst(3).compactMap { Int64($0) }
        if ends.count == 2 && 0 <= ends[0] && ends[0] < ends[1] && ends[1] <= limit { gap = ends[0]...ends[1] }
    }
}
