// A reference model of customer merges and erasures, which the intake (the mapping and repartition stage) coordinates.
// It shares no logic with the intake or the engine, and it combines the orders of merged ids immediately instead of
// passing them between shards. It computes each person's final orders and the records that the intake must write.
//
// An id that was merged is an alias, and the id that remains is its survivor. A link is a merge that is inferred from
// the additional ids in an event. A merge is open until the intake has forwarded the alias's state in a `join` record.
import Codec
import Intake
import Model
import Worker

final class IdentityModel {
    /// A record that the intake must write to the events topic.
    struct Step: Equatable {
        /// The kind of control record, or nil for an event.
        var kind: ControlRecord.Kind?
        var customer: String
        /// The Kafka timestamp of the source record. A join has none.
        var timestamp: Int64?
        /// True for the `join` that completes the last open merge of the survivor.
        var isLast = false
        var state: [UInt8] = []
    }

    struct Erasure {
        /// The time up to which the id's records are dropped, in ms.
        var cutoff: Int64
        /// The time of the purchase that brought the id back as a new customer, if there was one.
        var returnedAt: Int64?
        /// How often the id was erased, without repeated requests.
        var count: Int
        /// The links and refunds after the cutoff that were dropped, with their times.
        var dropped: [(mention: Mention, time: Int64)] = []
    }

    /// An id in the record with this Kafka timestamp.
    struct Mention: Hashable {
        var id: String
        var timestamp: Int64
    }

    private struct Person {
        var purchases: [String: CustomerAction.Order] = [:]
        /// The event ids of the refunds of each order.
        var refunds: [String: Set<String>] = [:]
        var refuses = false
    }

    private let world: World
    private(set) var steps: [Step] = []
    /// The reason for each dead letter, by the timestamp of its source record.
    private(set) var rejections: [Int64: String] = [:]
    /// The surviving id of each link, keyed by the timestamp of the record that caused the link.
    private(set) var linkingRecords: [Int64: String] = [:]
    /// The number of times each source record was processed, keyed by its timestamp.
    private(set) var reads: [Int64: Int] = [:]
    /// The survivor of each alias.
    private(set) var survivors: [String: String] = [:]
    private(set) var erasures: [String: Erasure] = [:]
    /// The timestamp of the record that started each open merge, keyed by alias.
    private(set) var openMerges: [String: Int64] = [:]
    /// The aliases that come from a merge request instead of a link.
    private var explicitAliases: Set<String> = []
    /// The dropped links and refunds that arrived before the order with which their id returned, but are dated after it.
    /// A restore that reads one again may keep it.
    private(set) var overtaking: [Mention] = []
    private let kept: Set<Mention>
    private var persons: [String: Person] = [:]
    /// Orders that can change owner, keyed by order id. Each belongs to the customer named in its latest update.
    private var movable: [String: (owner: String, order: CustomerAction.Order)] = [:]
    /// The number that the intake assigned to each merge, keyed by alias and then by record timestamp.
    private var mergeNumbers: [String: [Int64: Int64]] = [:]

    /// `records` are in the order in which they are processed, which by default is that of the intake.
    /// The model keeps the `overtaking` records that are in `kept`.
    init(_ world: World, reading records: [LogEntry]? = nil, keeping kept: Set<Mention> = []) {
        (self.world, self.kept) = (world, kept)
        for log in records == nil ? world.eventLogs : [] {
            for (_, entry) in log.committed() {
                guard let record = ControlRecord(entry.value), record.kind == .leave, record.time != nil else {
                    continue
                }
                mergeNumbers[entry.keyText, default: [:]][entry.sourceTimestamp] = record.merge
            }
        }
        for entry in records ?? ReadOrder.records(world) {
            if let state = ControlRecord(entry.value) {
                receive(state, of: entry.keyText)
            } else if let action = world.customerActions[entry.timestamp] {
                reads[entry.timestamp, default: 0] += 1
                apply(action, entry.timestamp)
            }
        }
    }

    /// The time and net amount of each order, grouped by survivor.
    private var orders: [String: [[Int64]]] {
        var orders: [String: [[Int64]]] = [:]
        for (id, person) in persons {
            for order in person.purchases.values {
                let units = order.units - Int64(person.refunds[order.id]?.count ?? 0)
                orders[id, default: []].append([order.placedAt, units * order.minorUnitsPerUnit])
            }
        }
        for (owner, order) in movable.values {
            orders[survivor(owner), default: []].append([order.placedAt, order.units * order.minorUnitsPerUnit])
        }
        return orders
    }

    func refuses(_ id: String) -> Bool { persons[id]?.refuses == true }

    /// Describes the first customer whose orders differ from the model's.
    func difference(from actual: [String: [[Int64]]]) -> String? {
        let modelled = orders
        for id in Set(actual.keys).union(modelled.keys).sorted() {
            count(.comparedCustomer)
            let found = (actual[id] ?? []).sorted { $0.lexicographicallyPrecedes($1) }
            let wanted = (modelled[id] ?? []).sorted { $0.lexicographicallyPrecedes($1) }
            if found != wanted {
                return "\(id) ends with the orders \(found) instead of \(wanted)"
            }
        }
        return nil
    }

    private func count(_ situation: IdentitySituation) { world.statistics[situation] += 1 }

    private func survivor(_ id: String) -> String { survivors[id] ?? id }

    private func aliases(of survivor: String) -> [String] { survivors.filter { $0.value == survivor }.keys.sorted() }

    private func hasOpenMerge(_ survivor: String) -> Bool { openMerges.keys.contains { survivors[$0] == survivor } }

    private func apply(_ action: CustomerAction, _ timestamp: Int64) {
        switch action.kind {
        case .merge: merge(action, timestamp)
        case .erase:
            // A request from before the id's last erasure is not about the person whom the id has joined since.
            if survivors[action.customer] != nil && timestamp <= erasures[action.customer]?.cutoff ?? .min { return }
            if survivors[action.customer] != nil && !action.isWholePerson {
                count(.erasureOfAliasRejected)
                rejections[timestamp] = "erases_alias"
                return
            }
            let named = survivor(action.customer)
            for id in [named] + action.also.filter({ survivors[$0] == nil && $0 != named }) {
                erase(id, cutoff: timestamp, timestamp)
            }
        case .purchase, .refund, .order, .click: event(action, timestamp)
        }
    }

    // MARK: Events

    private func isBlocked(_ id: String, at time: Int64) -> Bool {
        guard let erasure = erasures[id] else { return false }
        return time <= erasure.cutoff || time < (erasure.returnedAt ?? .max)
    }

    private func admits(_ id: String, _ action: CustomerAction, _ timestamp: Int64) -> Bool {
        if !isBlocked(id, at: action.occurredAt) { return true }
        guard let erasure = erasures[id], action.time > erasure.cutoff else { return false }
        guard action.kind == .purchase else {
            let mention = Mention(id: id, timestamp: timestamp)
            if kept.contains(mention) { return true }
            if action.kind == .refund || !action.also.isEmpty { erasures[id]?.dropped.append((mention, action.time)) }
            return false
        }
        overtaking += erasure.dropped.filter { $0.time >= action.time }.map(\.mention)
        count(.returningCustomer)
        erasures[id]?.returnedAt = action.time
        return true
    }

    private func event(_ action: CustomerAction, _ timestamp: Int64) {
        guard admits(action.customer, action, timestamp) else { return count(.eventOfErasedID) }
        let person = survivor(action.customer)
        if person != action.customer { count(.eventOfAlias) }
        let hasSeparateLinks =
            action.also.count > 1 && kept.contains(Mention(id: action.customer, timestamp: timestamp))
        for id in action.also where survivor(id) != person {
            // The first reading dropped both links. The second may keep only one, because the other id was erased since.
            if hasSeparateLinks, case let link = Mention(id: id, timestamp: timestamp), !kept.contains(link) {
                overtaking.append(link)
                continue
            }
            if survivors[id] != nil || aliases(of: id).contains(where: { explicitAliases.contains($0) }) {
                count(.sharedDevice)
            } else if hasRoom(id, person) && admits(id, action, timestamp) {
                count(.link)
                linkingRecords[timestamp] = person
                beginMerge(of: id, into: person, timestamp)
            }
        }
        if hasOpenMerge(person) { count(action.kind == .refund ? .refundDuringMerge : .eventDuringMerge) }
        if action.refuses { persons[person, default: Person()].refuses = true }
        if let order = action.order {
            switch action.kind {
            case .purchase: persons[person, default: Person()].purchases[order.id] = order
            case .refund: persons[person, default: Person()].refunds[order.id, default: []].insert(action.eventID)
            default:
                if let former = movable[order.id]?.owner, survivor(former) != person {
                    count(.movedOrder)
                    steps.append(Step(customer: survivor(former), timestamp: timestamp))
                }
                movable[order.id] = (action.customer, order)
            }
        }
        steps.append(Step(customer: person, timestamp: timestamp))
    }

    // MARK: Merges

    private func hasRoom(_ one: String, _ other: String) -> Bool {
        aliases(of: one).count + aliases(of: other).count + 2 <= world.options.identityPolicy.maxIDs
    }

    private func merge(_ action: CustomerAction, _ timestamp: Int64) {
        let time = min(action.time, timestamp)
        let (old, new) = (survivor(action.customer), survivor(action.into))
        if isBlocked(action.customer, at: time) { return }
        if let erasure = erasures[action.into], isBlocked(action.into, at: time) {
            if time > erasure.cutoff { return }
            if old == action.customer {
                erase(old, cutoff: max(erasure.cutoff, timestamp), timestamp)
            } else {
                rejections[timestamp] = "erases_alias"
            }
            return
        }
        if old == new { return count(.repeatedMerge) }
        guard hasRoom(old, new) else {
            rejections[timestamp] = "limit_ids"
            return
        }
        explicitAliases.insert(old)
        beginMerge(of: old, into: new, timestamp)
    }

    private func beginMerge(of old: String, into new: String, _ timestamp: Int64) {
        count(world.shard(of: old) == world.shard(of: new) ? .mergeInOneShard : .mergeAcrossShards)
        if hasOpenMerge(old) { count(.chainOfOpenMerges) }
        for id in aliases(of: old) + [old] { survivors[id] = new }
        openMerges[old] = timestamp
        if let moved = persons.removeValue(forKey: old) {
            var person = persons[new] ?? Person()
            person.purchases.merge(moved.purchases) { own, _ in own }
            person.refunds.merge(moved.refunds) { $0.union($1) }
            person.refuses = person.refuses || moved.refuses
            persons[new] = person
        }
        steps.append(Step(kind: .leave, customer: old, timestamp: timestamp))
        steps.append(Step(kind: .suspend, customer: new, timestamp: timestamp))
    }

    private func receive(_ state: ControlRecord, of id: String) {
        guard let begunAt = openMerges[id], mergeNumbers[id]?[begunAt] == state.merge else { return }
        openMerges[id] = nil
        let isLast = !hasOpenMerge(survivor(id))
        if !isLast { count(.joinBeforeTheLast) }
        if state.state.isEmpty { count(.mergeOfUnknownID) }
        steps.append(Step(kind: .join, customer: survivor(id), isLast: isLast, state: state.state))
    }

    // MARK: Erasure

    private func erase(_ survivor: String, cutoff: Int64, _ timestamp: Int64) {
        if let earlier = erasures[survivor], cutoff <= earlier.cutoff { return }
        let ids = [survivor] + aliases(of: survivor)
        count(ids.count > 1 ? .erasureWithAliases : .erasure)
        if hasOpenMerge(survivor) { count(.erasureDuringMerge) }
        persons[survivor] = nil
        movable = movable.filter { !ids.contains($0.value.owner) }
        for id in ids {
            (survivors[id], openMerges[id]) = (nil, nil)
            explicitAliases.remove(id)
            let count = erasures[id].map { $0.count + ($0.returnedAt == nil ? 0 : 1) } ?? 1
            let dropped = erasures[id]?.dropped ?? []
            erasures[id] = Erasure(cutoff: max(cutoff, erasures[id]?.cutoff ?? .min), count: count, dropped: dropped)
            steps.append(Step(kind: .erase, customer: id, timestamp: timestamp))
        }
    }
}

/// The situations that simulation runs with `identity` and `erasure` must cover. `Statistics` counts them.
enum IdentitySituation: Int, CaseIterable {
    case link, sharedDevice, mergeInOneShard, mergeAcrossShards, repeatedMerge, mergeOfUnknownID
    case chainOfOpenMerges, joinBeforeTheLast, eventDuringMerge, refundDuringMerge, eventOfAlias, movedOrder
    case erasure, erasureWithAliases, erasureDuringMerge, erasureOfAliasRejected, eventOfErasedID, returningCustomer
    case removalDuringSnapshot, trimmedEvents, decisionAfterMerge, followedRun
    /// A customer's final orders were compared with the model.
    case comparedCustomer
}
