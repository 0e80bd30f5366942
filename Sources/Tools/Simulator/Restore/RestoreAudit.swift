// Checks the final state of a run with restores against the inputs and against what subscribers have seen. It knows only
// what a restore promises. A promise is waived only for `Exemptions`, or if a restore reported a loss.
import Codec
import Engine
import Intake
import Model
import Rules
import Worker

/// A restore that began to write, whether or not it finished.
struct RestoreAttempt {
    var beganAt: Int64
    /// True if it said that it could not read what was published, erased or refused since the backup.
    var isBlind: Bool
    /// True if it said that input records are lost.
    var isLossy: Bool
    /// If the ledger and the trials are both lost, the true time at which its backup began.
    var losesEntriesSince: Int64?
    /// The end of the period in which nobody may enter a playbook.
    var pausedUntil = Int64.min
    /// The ids of the input events that were readable when it began.
    let settledEvents: Set<String>
    /// The customers of the records that it may lack.
    var lostIDs: [String]

    init(_ world: World, isBlind: Bool, isLossy: Bool) {
        (beganAt, self.isBlind, self.isLossy) = (world.scheduler.now, isBlind, isLossy)
        let records = world.producedLogs.flatMap { $0.committed(below: $0.lastStableOffset) }
        settledEvents = Set(records.compactMap { world.customerActions[$1.timestamp]?.eventID })
        lostIDs = isLossy ? world.customersOfDeletedRecords : []
    }
}

extension World {
    var customersOfDeletedRecords: [String] {
        producedLogs.flatMap { $0.previousLogs.first ?? Array($0.entries.prefix(Int($0.start))) }.map(customer)
    }
}

struct RestoreAudit {
    private let world: World
    private let subscriber: Subscriber
    /// True if the final state descends from one that `--rebuild` made.
    private let isRebuilt: Bool
    private let records: [LogEntry]
    private let exemptions: Exemptions
    private let ledger = ContactLedger(group: World.group)
    private let erased: ErasedList

    init(_ world: World, _ restores: [RestoreAttempt], _ exemptions: Exemptions, isRebuilt: Bool) throws(Violation) {
        (self.world, self.exemptions, self.isRebuilt) = (world, exemptions, isRebuilt)
        for entry in world.cluster.everCommitted(in: World.outputs.journal)
        where entry.timestamp > restores.first?.beganAt ?? .max && entry.timestamp < world.rebuildTimes.first ?? .max {
            if entry.value.flatMap({ JournalRecord($0) })?.batch != 0 { continue }
            throw Violation("a daemon began with an empty state in a half-restored group")
        }
        world.waives(.rebuild, if: !world.rebuildTimes.isEmpty)
        subscriber = try Subscriber(world, restores, exemptions)
        records = (world.producedLogs.flatMap { $0.everCommitted().map(\.entry) } + world.imports).filter {
            !exemptions.incomplete.contains(world.customer(of: $0))
                && world.customerActions[$0.timestamp]?.isOfWrongFile != true
        }
        world.versionsRecords.forEach(ledger.load)
        erased = world.erasedList
    }

    /// A record that overtook the order with which its erased id returned is dropped when it is first read, and kept when
    /// a restore reads it again. Either may have been its last reading, so the state must match one such choice exactly.
    func check(_ engines: [Engine]) throws(Violation) {
        if isRebuilt { return try checkCustomers(engines, model: nil) }
        try checkVisitorsAndDeadLetters(engines)
        var choices: [Set<IdentityModel.Mention>] = [[]]
        var violations: [Violation] = []
        while violations.count < choices.count {
            let kept = choices[violations.count]
            let model = IdentityModel(world, reading: records, keeping: kept)
            do {
                try checkCustomers(engines, model: model)
                try checkOrders(engines, model)
                return try checkErasures(model)
            } catch { violations.append(error) }
            for mention in model.overtaking where !choices.contains(kept.union([mention])) {
                choices.append(kept.union([mention]))
            }
        }
        throw Violation(violations.map(\.text).joined(separator: "; or, if an overtaking record is kept, "))
    }

    /// `model` is the result of an uninterrupted run, or nil if `--rebuild` has given that up.
    private func checkCustomers(_ engines: [Engine], model: IdentityModel?) throws(Violation) {
        var gone = Set(subscriber.views.filter { !$0.value.values.allSatisfy(\.isEmpty) }.keys)
        for (shard, engine) in engines.enumerated() {
            if engine.suspendedCount > 0 { throw Violation("shard \(shard) ends with a suspended customer") }
            if engine.isAwaitingImport { throw Violation("shard \(shard) never stops waiting for the import") }
            let reader = CustomerReader(engine)
            for ordinal in 0..<reader.customerCount {
                let id = reader.withID(ordinal) { String(decoding: $0, as: UTF8.self) }
                if world.shard(of: id) != shard { throw Violation("\(id) is in the wrong shard") }
                gone.remove(id)
                try checkWishes(of: id, reader, ordinal, model)
                if model != nil && !exemptions.muted.contains(id) { try checkView(of: id, reader, ordinal) }
            }
        }
        let inWrongFile = Set(world.customerActions.values.filter(\.isOfWrongFile).map(\.customer))
        for id in gone.intersection(inWrongFile).sorted() {
            try checkStranger(id, at: engines[Int(world.shard(of: id))].clock ?? .max)
            gone.remove(id)
        }
        if model != nil, let id = gone.subtracting(exemptions.muted.union(exemptions.incomplete)).min() {
            throw Violation("subscribers never learn that \(id) is gone")
        }
    }

    /// An id that only the wrong file brought must end as somebody without orders, and with nothing open.
    private func checkStranger(_ id: String, at now: Int64) throws(Violation) {
        let view = subscriber.views[id] ?? [:]
        let hasEpisode = view.contains { !$0.key.hasPrefix("ladder") && !$0.value.isEmpty }
        let hasAction = subscriber.openActions[id, default: [:]].values.contains { $0 > now }
        if hasEpisode || hasAction || view["ladder lifecycle"] != "prospect" {
            throw Violation("subscribers keep what the wrong file said of \(id)")
        }
    }

    private func checkOrders(_ engines: [Engine], _ model: IdentityModel) throws(Violation) {
        if world.waives(.byteLimit, if: world.options.limitsBytes) { return }
        let orders = IdentityModel.orders(in: engines).filter { !exemptions.incomplete.contains($0.key) }
        if let violation = model.difference(from: orders) { throw Violation(violation) }
    }

    private func checkErasures(_ model: IdentityModel) throws(Violation) {
        let isExact = subscriber.isComplete && world.rebuildTimes.isEmpty
        for (id, erasure) in model.erasures.sorted(by: { $0.key < $1.key }) {
            let count = subscriber.erasures[id] ?? 0
            if isExact ? count != erasure.count : count == 0 {
                throw Violation("the erasure of \(id) was announced \(count) times instead of \(erasure.count)")
            }
        }
    }

    private func checkVisitorsAndDeadLetters(_ engines: [Engine]) throws(Violation) {
        let rejected = world.cluster.everCommitted(in: World.outputs.deadLetters).map { $0.errorHeader("timestamp") }
        let keep = world.options.rules.map { world.versions[$0].visitors?.keep ?? 0 }.min() ?? 0
        for record in records {
            guard let action = world.customerActions[record.timestamp] else {
                if rejected.contains("\(record.timestamp)") { continue }
                throw Violation("the unusable record of \(record.timestamp) has no dead letter")
            }
            guard action.customer.hasPrefix("v"), keep > 0, !world.options.hasLimits else { continue }
            let engine = engines[Int(world.shard(of: action.customer))]
            // With the wall clock, a visit counts from its Kafka timestamp, which a slow producer sets earlier.
            if min(action.time, record.timestamp) + keep > engine.clock ?? .min
                && !Array(action.customer.utf8).withUnsafeBytes(engine.hasVisitor)
            {
                throw Violation("the visitor \(action.customer) is forgotten")
            }
        }
    }

    private func checkWishes(of id: String, _ reader: CustomerReader, _ ordinal: Int, _ model: IdentityModel?)
        throws(Violation)
    {
        let returns = [erased[Array(id.utf8)].map(\.returnedAt), model?.erasures[id].map(\.returnedAt)]
        if returns.contains(.some(nil)) { throw Violation("the erased id \(id) is a customer again") }
        // Rule set 2 reads no consent.
        let refuses =
            model?.refuses(id) == true && !world.options.rules.contains(2)
            || ledger[Array(id.utf8)]?.refusals.isEmpty == false
        for field in reader.query.rules.consentFields where refuses && reader.portrait(of: ordinal).flag(field) != false
        {
            throw Violation("the refusal of \(id) is forgotten")
        }
    }

    private func checkView(of id: String, _ reader: CustomerReader, _ ordinal: Int) throws(Violation) {
        func compare(_ subject: String, _ actual: String?) throws(Violation) {
            let known = subscriber.views[id]?[subject]
            if known ?? "" == actual ?? "" || known == nil && !subscriber.isComplete { return }
            throw Violation(
                "subscribers end with '\(known ?? "")' instead of '\(actual ?? "")' for \(subject) of \(id)")
        }
        let rules = reader.query.rules
        for (index, ladder) in rules.ladders.enumerated() {
            try compare("ladder \(ladder.source.name)", reader.rung(of: ordinal, on: index))
        }
        for (warning, time) in zip(rules.warnings.map(\.source.name), reader.raiseTimes(of: ordinal)) {
            let isMuted = reader.mutedWarnings(of: ordinal).contains(warning)
            try compare("warning \(warning)", isMuted ? nil : time.map { CivilTime.text($0) })
        }
        for (index, tag) in rules.tags.enumerated() {
            try compare("tag \(tag.source.name)", reader.portrait(of: ordinal).tags >> index & 1 == 1 ? "set" : nil)
        }
    }
}
