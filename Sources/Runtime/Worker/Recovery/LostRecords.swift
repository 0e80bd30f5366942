// Describes and makes up for the records that were deleted before a state had applied them. Erasures and merges among
// them are also recorded elsewhere: in the list of erased ids, the intake's aliases and the relay topic.
import Codec
import Engine
import Intake
import Model
import Threads

extension LogReader {
    /// Returns a sentence that names the period of the deleted records of these partitions.
    func describeLoss(
        in partitions: [TopicPartition], since: Int64?, now: Int64, progress: () throws(TransportFailure) -> Void
    ) -> String {
        let oldest = partitions.map { partition in
            guard let (first, end) = try? range(of: partition) else { return now }
            var time: Int64?
            try? read(partition, from: first, end: min(end, first + 100), progress: progress) {
                time = time ?? $0.timestamp
            }
            return time ?? now
        }
        let start = since.map { "from about \(CivilTime.text($0)) to" } ?? "before"
        return
            "The records \(start) \(CivilTime.text(oldest.max() ?? now)) are missing, and opt-outs and erasures may be among them"
    }
}

extension ErasedList {
    /// Returns true if the id is erased, and the engine does not know it as someone who has ordered since.
    package func covers(_ id: UnsafeRawBufferPointer, in engine: Engine) -> Bool {
        self[id]?.covers(engine.traces(of: id)?.lastEvent ?? .min) == true
    }
}

extension RecoveryContext {
    /// Carries out the erasures and merges whose control records the shard will never read. The others are left to
    /// their records, so that they still hand over states and emit events.
    func applyLostControlRecords(_ engine: Engine, _ genesis: Genesis, shard: Int32, of partitions: Int32)
        throws(WorkerFailure)
    {
        let version = versions.configured.version
        guard version.mergesCustomers || version.erasesCustomers, let next = genesis.startOffsets[topics.events] else {
            return
        }
        var erased = ErasedTopic(topics.erased)
        do throws(TransportFailure) {
            if version.erasesCustomers { try erased.refresh(reader, progress: progress) }
        } catch { throw .transport(error) }
        let intake = try IntakeState.read(
            TopicPartition(topic: topics.intake, partition: 0), reader, now: clock.now(), progress: progress,
            pause: pause)
        let aliases = AliasTable(intake.aliases.values)
        // The events are read last, so that they include the records of every erasure and alias that was seen.
        var (departing, joining, states) = (Set<[UInt8]>(), Set<[UInt8]>(), Set<Digest>())
        try forEachControlRecord(topics.events, shard, from: next) { id, record in
            if record.kind == .leave || record.kind == .erase { departing.insert(Array(id)) }
            if record.kind == .join { states.insert(Digest(of: record.state)) }
            if record.isLast { joining.insert(Array(id)) }
        }
        joining.formUnion(aliases.openMerges.keys.map(aliases.survivor))
        let wasAllRead = next <= genesis.rebuiltOffsets[topics.events] ?? .min
        func isGone(_ id: UnsafeRawBufferPointer) -> Bool {
            if departing.contains(Array(id)) { return false }
            // The intake repeats a `leave` that got no reply.
            if let alias = aliases[Array(id)] { return alias.openMerge == nil || wasAllRead }
            return erased.list.covers(id, in: engine)
        }
        _ = engine.removeErased(from: 0, isGone)

        func join(_ state: [UInt8], to id: UnsafeRawBufferPointer, isLast: Bool) {
            state.withUnsafeBytes {
                _ = engine.join(id, state: $0, isLast: isLast, followsSender: true, wasSentBefore: true)
            }
        }
        for partition in 0..<partitions where version.mergesCustomers {
            try forEachControlRecord(topics.relay, partition, from: 0) { id, record in
                guard let alias = aliases[Array(id)], alias.openMerge == nil, aliases[alias.into] == nil,
                    erased.list[id] == nil, !states.contains(Digest(of: record.state)), Engine.hasOrders(record.state)
                else { return }
                alias.into.withUnsafeBytes { survivor in
                    guard intake.partitioner?.partition(of: survivor, among: partitions) == shard,
                        engine.traces(of: survivor)?.formerIDs.contains(alias.id) != true
                    else { return }
                    join(record.state, to: survivor, isLast: false)
                }
            }
        }
        for id in engine.suspendedIDs where !joining.contains(id) {
            id.withUnsafeBytes { join([], to: $0, isLast: true) }
        }
    }

    private func forEachControlRecord(
        _ topic: String, _ index: Int32, from offset: Int64, _ body: (UnsafeRawBufferPointer, ControlRecord) -> Void
    ) throws(WorkerFailure) {
        let partition = TopicPartition(topic: topic, partition: index)
        do throws(TransportFailure) {
            try reader.read(partition, from: offset, end: reader.range(of: partition).end, progress: progress) {
                if let id = $0.key, let record = ControlRecord($0.value) { body(id, record) }
            }
        } catch { throw .transport(error) }
    }
}
