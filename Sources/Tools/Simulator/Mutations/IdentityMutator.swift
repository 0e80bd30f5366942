// Injects deliberate bugs into merges and erasures, by rewriting worker or intake transactions. The intake is the stage
// that maps and repartitions records. Mutation.swift lists the mutations.
//
// A merge uses control records. `suspend` stops decisions about the survivor (the id that remains). `leave` makes the
// old id's shard write that customer's state to the relay topic. `join` passes the state to the survivor, and the last
// `join` ends the suspension.
import Codec
import Model
import Worker

final class IdentityMutator {
    /// A message in the transaction.
    private struct Record {
        var topic: String
        var partition: Int32
        var key: [UInt8]
        var value: [UInt8]
        var timestamp: Int64?

        var control: ControlRecord? { value.withUnsafeBytes { ControlRecord($0) } }
    }

    private let mutation: Mutation
    private let world: World
    /// The time at which each suspended customer was suspended.
    private var suspended: [[UInt8]: Int64] = [:]
    private var heldEvents: [Record] = []
    private var lastErasedAt: Int64?

    init(_ mutation: Mutation, _ world: World) { (self.mutation, self.world) = (mutation, world) }

    func apply(to transaction: inout BufferedTransaction, _ inputs: InputOffsets) {
        let records = transaction.messages.map { message in
            Record(
                topic: transaction.topics[message.topic], partition: message.partition,
                key: message.key.map { Array(transaction.bytes.bytes[$0]) } ?? [],
                value: message.value.map { Array(transaction.bytes.bytes[$0]) } ?? [], timestamp: message.timestamp)
        }
        for (record, message) in zip(records, exchange(&transaction.messages, with: [])) {
            guard let replacements = rewrite(record, among: records) else {
                transaction.messages.append(message)
                continue
            }
            for replacement in replacements { append(replacement, to: &transaction) }
        }
        for record in additions(to: records, inputs) { append(record, to: &transaction) }
    }

    private func append(_ record: Record, to transaction: inout BufferedTransaction) {
        if !transaction.topics.contains(record.topic) { transaction.topics.append(record.topic) }
        let message = OutputMessage(
            topic: transaction.topics.firstIndex(of: record.topic) ?? 0, partition: record.partition,
            key: transaction.append(record.key), value: transaction.append(record.value), headers: 0,
            timestamp: record.timestamp)
        transaction.messages.append(message)
    }

    /// Returns the replacements for a record, or nil to leave it unchanged.
    private func rewrite(_ record: Record, among records: [Record]) -> [Record]? {
        if mutation == .erasedListNotStored { return record.topic == World.outputs.erased ? [] : nil }
        if mutation == .stateLostInRebuild {
            let isRebuilt = rebuiltBatches(records).contains { $0.shard == record.partition }
            return record.topic == World.outputs.relay && isRebuilt ? [] : nil
        }
        guard record.topic == World.outputs.events else { return nil }
        guard var control = record.control else {
            guard suspended[record.key] != nil, mutation == .eventsHeldBack || mutation == .eventsDropped else {
                return nil
            }
            if mutation == .eventsHeldBack { heldEvents.append(record) }
            return []
        }
        if control.kind == .suspend { suspended[record.key] = world.scheduler.now }
        if control.isLast || control.kind == .leave || control.kind == .erase { suspended[record.key] = nil }
        switch (mutation, control.kind) {
        case (.suspendDropped, .suspend), (.joinDropped, .join): return []
        case (.aliasNotErased, .erase):
            // Keep only the first `erase` with this timestamp, which is the survivor's, and drop the aliases' `erase`
            // records.
            return exchange(&lastErasedAt, with: record.timestamp) == record.timestamp ? [] : nil
        case (.eventsHeldBack, .join) where control.isLast:
            let held = heldEvents.filter { $0.key == record.key }
            heldEvents.removeAll { $0.key == record.key }
            return [record] + held
        case (.everyJoinLast, .join): control.isLast = true
        case (.sendersRateIndex, .join): swapRates(in: &control.state)
        default: return nil
        }
        var changed = record
        changed.value = control.encoded
        return [changed]
    }

    private func additions(to records: [Record], _ inputs: InputOffsets) -> [Record] {
        var added: [Record] = []
        switch mutation {
        case .stateRelayedAgain:
            for batch in rebuiltBatches(records) where batch.batch == 1 {
                for (_, entry) in world.cluster.log(world.relayPartitions[Int(batch.shard)]).committed() {
                    guard let key = entry.key, let value = entry.value else { continue }
                    added.append(
                        Record(topic: World.outputs.relay, partition: batch.shard, key: Array(key), value: Array(value))
                    )
                }
            }
        case .suspensionTimedOut:
            let expired = suspended.filter { $0.value < world.scheduler.now - 100 }.keys
            for customer in expired.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
                suspended[customer] = nil
                added.append(lastJoin(for: customer, state: []))
            }
        case .stateAfterErasure:
            let joined = records.compactMap { $0.control?.state }
            for (partition, next) in inputs.offsets where partition.topic == World.outputs.relay {
                let first = world.committedOffset(ofSource: partition)
                for (_, entry) in world.cluster.log(partition).committed(from: first, below: next) {
                    guard let reply = ControlRecord(entry.value), !joined.contains(reply.state) else { continue }
                    let requests = world.eventLogs[Int(partition.partition)].committed().compactMap {
                        ControlRecord($0.entry.value)
                    }
                    guard let leave = requests.first(where: { $0.merge == reply.merge }) else { continue }
                    added.append(lastJoin(for: leave.survivor, state: reply.state))
                }
            }
        default: break
        }
        return added
    }

    private func lastJoin(for customer: [UInt8], state: [UInt8]) -> Record {
        var join = ControlRecord(.join)
        (join.isLast, join.state) = (true, state)
        return Record(
            topic: World.outputs.events, partition: world.shard(of: String(decoding: customer, as: UTF8.self)),
            key: customer, value: join.encoded)
    }

    /// Returns the journal records in this transaction that belong to rebuilt shards.
    private func rebuiltBatches(_ records: [Record]) -> [JournalRecord] {
        records.filter { $0.topic == World.outputs.journal }
            .compactMap { record in record.value.withUnsafeBytes { JournalRecord($0) } }
            .filter { !$0.genesis.rebuiltOffsets.isEmpty }
    }

    /// Reverses a state's exchange rate table, as if it used another shard's indexes
    /// (docs/development/formats/intake.md).
    private func swapRates(in state: inout [UInt8]) {
        let rateBytes = 20
        let table = state.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) -> (start: Int, count: Int)? in
            var reader = ByteReader(bytes)
            do throws(ByteReader.CorruptDataError) {
                // Skip the format, the ids, three timestamps, the rolled-up orders and the activity.
                _ = try reader.readBytes(1)
                _ = try reader.readLengthPrefixed()
                _ = try reader.readBytes(24)
                for _ in 0..<2 { _ = try reader.readLengthPrefixed() }
                let count = Int(try reader.read(UInt32.self))
                return (reader.offset, count)
            } catch { return nil }
        }
        guard let table, table.count == 2 else { return }
        for index in table.start..<table.start + rateBytes { state.swapAt(index, index + rateBytes) }
    }
}
