// Checks a simulated run's merges and erasures against the reference model, `IdentityModel`. The audit covers the list
// of erased ids, the shards' final customers, and the output of the intake (the mapping and repartition stage).
//
// In a merge, a `leave` record asks the old id's shard for that id's state. The shard replies on the relay topic, and
// the intake forwards the state to the surviving customer's shard in a `join` record. The surviving customer is
// suspended until then, so no rule is evaluated for them. The old id becomes an alias.
import Codec
import Engine
import Intake
import Model
import Worker

struct IdentityAudit {
    let world: World
    let model: IdentityModel

    /// Reports the first violation of each check, so that a test can see which checks detect a mutation (a deliberately
    /// injected bug).
    func run(_ shards: [ShardAudit], _ expected: Expected, isComplete: Bool) {
        var violations = shards.compactMap(\.suspensions.violation)
        violations += [checkRelay(), checkReads(isComplete: isComplete), checkSteps(), checkErasedList()]
            .compactMap { $0 }
        if isComplete {
            violations += [checkCustomers(shards), checkMergesEnded(shards), checkOrders(shards, expected)]
                .compactMap { $0 }
        }
        for violation in violations { world.report(violation) }
    }

    // MARK: Topics

    /// Checks that no shard replies twice to the same `leave`. A shard that has lost its journal is exempt, because it
    /// cannot know which replies it has sent.
    private func checkRelay() -> String? {
        for (partition, events) in zip(world.relayPartitions, world.eventLogs) {
            let journal = TopicPartition(topic: World.outputs.journal, partition: partition.partition)
            if world.waives(.recreatedJournal, if: !world.cluster.log(journal).previousLogs.isEmpty) { continue }
            var unanswered: [Int64: Int] = [:]
            for (_, entry) in events.committed() {
                guard let record = ControlRecord(entry.value), record.kind == .leave else { continue }
                unanswered[record.merge, default: 0] += 1
            }
            for (offset, entry) in world.cluster.log(partition).committed() {
                let merge = ControlRecord(entry.value)?.merge ?? 0
                unanswered[merge, default: 0] -= 1
                if unanswered[merge, default: 0] < 0 {
                    return "\(partition), offset \(offset): the state of \(entry.keyText) was relayed again"
                }
            }
        }
        return nil
    }

    /// Checks that the intake processed each source record at most once. In a complete run, it must have processed
    /// every record except those that were lost.
    private func checkReads(isComplete: Bool) -> String? {
        for partition in world.sourcePartitions {
            for (offset, entry) in world.cluster.log(partition).committed() {
                let reads = model.reads[entry.timestamp] ?? 0
                let mayBeLost = world.lostSourceRecords[partition]?.contains { $0.contains(offset) } == true
                if reads > 1 || reads == 0 && isComplete && !mayBeLost {
                    return "\(partition), offset \(offset): the intake processed the record \(reads) times"
                }
            }
        }
        return nil
    }

    /// Checks that each shard gets exactly the model's events and control records, in the same order.
    private func checkSteps() -> String? {
        for log in world.eventLogs {
            var steps = model.steps.filter { world.shard(of: $0.customer) == log.partition.partition }[...]
            for (offset, entry) in log.committed() {
                let record = ControlRecord(entry.value)
                // The model has no steps for fillers (no-op records) or for a repeated `leave`, which has no `time`.
                if record?.kind == .filler || record?.kind == .leave && record?.time == nil { continue }
                let actual = IdentityModel.Step(
                    kind: record?.kind, customer: entry.keyText,
                    timestamp: record?.kind == .join ? nil : entry.sourceTimestamp, isLast: record?.isLast ?? false,
                    state: record?.state ?? [])
                let step = steps.popFirst()
                if step == actual { continue }
                return "\(log.partition), offset \(offset): the intake wrote \(describe(actual)) instead of "
                    + describe(step)
            }
            if let step = steps.first {
                return "\(log.partition): the intake wrote nothing instead of \(describe(step))"
            }
        }
        return nil
    }

    private func describe(_ step: IdentityModel.Step?) -> String {
        guard let step else { return "nothing" }
        let kind = step.kind.map { "\($0)" } ?? "event"
        let origin =
            step.timestamp.map { "the record with timestamp \($0)" } ?? "the state \(Digest(of: step.state).short)"
        return "the \(step.isLast ? "last " : "")\(kind) for \(step.customer) from \(origin)"
    }

    private func checkErasedList() -> String? {
        let list = world.erasedList
        for (id, erasure) in model.erasures.sorted(by: { $0.key < $1.key }) {
            let stored = list[Array(id.utf8)]
            if stored?.cutoff != erasure.cutoff || stored?.returnedAt != erasure.returnedAt {
                return "the list of erased ids has no matching entry for \(id) with cutoff \(erasure.cutoff)"
            }
        }
        return list.count == model.erasures.count ? nil : "the list of erased ids contains an id that was never erased"
    }

    // MARK: Final state

    private func checkCustomers(_ shards: [ShardAudit]) -> String? {
        for id in IdentityModel.orders(in: shards.map(\.engine)).keys.sorted() {
            if model.survivors[id] != nil { return "the alias \(id) still exists as a customer" }
            if let erasure = model.erasures[id], erasure.returnedAt == nil {
                return "the erased id \(id) still exists as a customer"
            }
        }
        return nil
    }

    private func checkMergesEnded(_ shards: [ShardAudit]) -> String? {
        if let id = model.openMerges.keys.min() { return "the merge of \(id) never completed" }
        guard let shard = shards.first(where: { $0.engine.suspendedCount > 0 }) else { return nil }
        return "shard \(shard.last.shard) ends with a suspended customer"
    }

    /// Checks that every order counts once, for the customer who remains after all merges. The check is skipped if a
    /// fault or a limit may have caused the shards to lose records.
    private func checkOrders(_ shards: [ShardAudit], _ expected: Expected) -> String? {
        let hasAllRecords =
            expected.deadLetters.isEmpty && shards.allSatisfy(\.suspensions.hasAllRecords)
            && world.relayPartitions.allSatisfy { world.lostSourceRecords[$0] == nil }
        if world.waives(.byteLimit, if: world.options.limitsBytes) || world.waives(.lostRecords, if: !hasAllRecords) {
            return nil
        }
        return model.difference(from: IdentityModel.orders(in: shards.map(\.engine)))
    }
}

extension IdentityModel {
    /// Returns the time and net amount of each unrefunded order in the engines, grouped by customer.
    static func orders(in engines: [Engine]) -> [String: [[Int64]]] {
        var customers: [String: [[Int64]]] = [:]
        for reader in engines.map({ CustomerReader($0) }) {
            for ordinal in 0..<reader.customerCount {
                let id = reader.withID(ordinal) { String(decoding: $0, as: UTF8.self) }
                let orders = reader.orders(of: ordinal).filter { !$0.isRefunded }
                customers[id, default: []] += orders.map { [$0.at, $0.netAmount] }
            }
        }
        return customers
    }
}
