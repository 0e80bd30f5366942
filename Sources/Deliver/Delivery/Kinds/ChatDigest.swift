// Builds a digest, which summarises events for a chat: the alerts, the number of each kind of change, and the customers
// who need attention. A ladder is a segmentation of the customers, and a rung is one of its segments.
import Model
import Rules
import Webhooks

package struct ChatDigest {
    /// A kind of change that is counted.
    struct Change: Hashable {
        /// A digest lists changes in the order of these cases.
        enum Kind: CaseIterable { case move, newCustomer, raised, resolved, pending, withdrawn, tagEntered, tagLeft }

        var kind: Kind
        /// The name of the ladder, the warning or the tag.
        var name: String
        var from: String?
        var to: String?
    }

    /// A customer's values as of their latest event.
    struct Customer {
        /// Ids are bytes, because `String` treats differently composed accents as equal.
        var id: [UInt8]
        var time = Int64.min
        /// The spend in the longest window, and that window's length.
        var spend: (amount: String, days: Int32)?
        var risk: Float?
        var mayContact = true
    }

    /// One warning, ladder or pending downgrade of one customer. Both fields are indices.
    private struct Slot: Hashable { var customer, subject: Int32 }

    /// A raised warning, a downgrade or a pending downgrade that no later event has ended.
    private struct Concern {
        /// The hash of the `episode` id, which the events that begin and end the concern share. The hash is compared
        /// only within one slot.
        var episode: Int
        /// An index into `tallies`, or nil if new rules or a new model caused the concern.
        var tally: Int32?
    }

    /// The names of the listed customers by id, if the sender has looked them up.
    var names: [[UInt8]: Secret] = [:]
    /// The lines of an action digest, which lists automated campaigns' requests to contact customers. Such a digest has
    /// no other content.
    var actionLines: [String] = []
    /// Decides which customers may be listed. Set it before adding events.
    var mayContact: (OutputEvent) -> Bool = { ContactPolicy().mayContact($0.consents) }
    var isTest = false
    /// The number of changes caused by new rules or a new model, which have the cause `version`.
    private(set) var versionChanges = 0
    /// The count of each kind of change, in order of first appearance. A count can drop back to 0.
    private(set) var tallies: [(change: Change, count: Int)] = []
    private var tallyIndices: [Change: Int32] = [:]
    private var customers: [Customer] = []
    private var customerIndices: [[UInt8]: Int32] = [:]
    private var subjectIndices: [Change: Int32] = [:]
    private var concerns: [Slot: Concern] = [:]
    private var alertsByEpisode: [[String?]: (position: Int, event: OutputEvent)] = [:]
    private var alertsSeen = 0

    package init() {}

    /// Whether there is nothing to report, because all events cancelled out.
    package var isEmpty: Bool {
        !isTest && versionChanges == 0 && alertsByEpisode.isEmpty && tallies.allSatisfy { $0.count == 0 }
    }

    /// Adds the next event. Events must be added in queue order.
    package mutating func add(_ event: OutputEvent) {
        let (ladder, warning) = (event.ladder ?? "", event.warning ?? "")
        switch event.kind {
        case .test: isTest = true
        case .profile, .actionDue, .actionWithdrawn, .merged, .erased, .trialEntered, .trialSkipped, .feedback: break
        case .alertRaised, .alertResolved: addAlert(event)
        case .rungChanged:
            let kind: Change.Kind = event.from == nil ? .newCustomer : .move
            let tally = count(Change(kind: kind, name: ladder, from: event.from, to: event.to), event)
            concerns[slot(.move, ladder, event)] = event.isDowngrade ? Concern(episode: 0, tally: tally) : nil
        case .tagEntered: _ = count(Change(kind: .tagEntered, name: event.tag ?? ""), event)
        case .tagLeft: _ = count(Change(kind: .tagLeft, name: event.tag ?? ""), event)
        case .warningRaised: begin(Change(kind: .raised, name: warning), event)
        case .warningResolved: end(.raised, with: Change(kind: .resolved, name: warning), event)
        case .downgradePending: begin(Change(kind: .pending, name: ladder, from: event.from, to: event.to), event)
        case .downgradeWithdrawn: end(.pending, with: Change(kind: .withdrawn, name: ladder, from: event.from), event)
        }
    }

    private mutating func addAlert(_ event: OutputEvent) {
        let key = [event.stringField("alert"), event.stringField("episode")]
        alertsSeen += 1
        let cancels = event.kind == .alertResolved && alertsByEpisode[key]?.event.kind == .alertRaised
        alertsByEpisode[key] = cancels ? nil : (alertsSeen, event)
    }

    private mutating func begin(_ change: Change, _ event: OutputEvent) {
        let concern = Concern(episode: event.stringField("episode").hashValue, tally: count(change, event))
        concerns[slot(change.kind, change.name, event)] = concern
    }

    /// If the event's episode began within this digest, the two events cancel out. Otherwise, counts `change`.
    private mutating func end(_ beginning: Change.Kind, with change: Change, _ event: OutputEvent) {
        let concern = concerns.removeValue(forKey: slot(beginning, change.name, event))
        guard let concern, concern.episode == event.stringField("episode").hashValue else {
            _ = count(change, event)
            return
        }
        if let tally = concern.tally { tallies[Int(tally)].count -= 1 } else { versionChanges -= 1 }
    }

    /// Counts the change. Returns the index of its tally, or nil if its cause is `version`.
    private mutating func count(_ change: Change, _ event: OutputEvent) -> Int32? {
        if event.cause == "version" {
            versionChanges += 1
            return nil
        }
        let index = tallyIndices.index(adding: change)
        if index == tallies.count { tallies.append((change, 0)) }
        tallies[Int(index)].count += 1
        return index
    }

    /// Returns the slot that the event is about, and stores the customer's values.
    private mutating func slot(_ kind: Change.Kind, _ name: String, _ event: OutputEvent) -> Slot {
        let id = Array((event.customer ?? "").utf8)
        let index = customerIndices.index(adding: id)
        if index == customers.count { customers.append(Customer(id: id)) }
        // Events from different topics may be queued out of order.
        if event.time >= customers[Int(index)].time {
            customers[Int(index)] = Customer(
                id: customers[Int(index)].id, time: event.time, spend: event.longestSpend,
                risk: event.numberField("scores", "churn_risk").map { Float($0) },
                mayContact: mayContact(event))
        }
        return Slot(customer: index, subject: subjectIndices.index(adding: Change(kind: kind, name: name)))
    }

    /// The raised alerts and then the resolved ones, each in queue order.
    var alerts: [OutputEvent] {
        let all = alertsByEpisode.values.sorted { $0.position < $1.position }.map(\.event)
        return all.filter { $0.kind == .alertRaised } + all.filter { $0.kind == .alertResolved }
    }

    /// Returns the highest-spending customers who need attention, and the total number who need attention.
    func mostValuable(_ limit: Int) -> (listed: [(customer: Customer, changes: [Change])], total: Int) {
        var needsAttention = [Bool](repeating: false, count: customers.count)
        for (slot, concern) in concerns where concern.tally != nil {
            needsAttention[Int(slot.customer)] = customers[Int(slot.customer)].mayContact
        }
        var best: [(index: Int, spend: Double, tallies: [Int32])] = []
        for index in customers.indices where needsAttention[index] {
            let spend = customers[index].spend.flatMap { Double($0.amount) } ?? 0
            best.insert((index, spend, []), at: best.firstIndex { $0.spend < spend } ?? best.count)
            if best.count > limit { best.removeLast() }
        }
        for (slot, concern) in concerns {
            guard let tally = concern.tally, let rank = best.firstIndex(where: { $0.index == slot.customer }) else {
                continue
            }
            best[rank].tallies.append(tally)
        }
        let listed = best.map { (customers[$0.index], $0.tallies.sorted().map { tallies[Int($0)].change }) }
        return (listed, needsAttention.count { $0 })
    }
}

extension Dictionary where Value == Int32 {
    /// Returns the key's index. A new key is assigned the next index, starting from 0.
    fileprivate mutating func index(adding key: Key) -> Int32 {
        if let known = self[key] { return known }
        let next = Int32(count)
        self[key] = next
        return next
    }
}

extension OutputEvent {
    /// Whether a rung change leads to a worse rank. The event names only the rungs directly above and below the new
    /// one, so the direction of a move from further away must be inferred. Such a move counts as a downgrade if it
    /// leads to the worst rung or to a rung for lost customers, or if a timer caused it.
    fileprivate var isDowngrade: Bool {
        let (up, down) = (stringField("neighbours", "up"), stringField("neighbours", "down"))
        guard let from, up != nil, from != down else { return false }
        return from == up || down == nil || self["lost"] == .bool(true) || cause == "deadline"
    }

    fileprivate var longestSpend: (amount: String, days: Int32)? {
        var longest: (amount: String, days: Int32)?
        for (path, value) in fields where path.count == 3 && path[0] == "values" && path[1] == "spend" {
            guard case .string(let amount) = value, let days = Int32(path[2].dropLast()) else { continue }
            if days > longest?.days ?? 0 { longest = (amount, days) }
        }
        return longest
    }
}

extension OutputEvent {
    func stringField(_ path: String...) -> String? {
        if case .string(let text)? = fields.first(where: { $0.path == path })?.value { text } else { nil }
    }

    func numberField(_ path: String...) -> Double? {
        if case .number(let text)? = fields.first(where: { $0.path == path })?.value { Double(text) } else { nil }
    }
}
