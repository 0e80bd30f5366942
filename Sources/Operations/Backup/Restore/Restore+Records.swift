// Writes the records of a restore: the intake's state, what was in flight at the backup, and those records of the gap
// that no input will supply again.
import Codec
import Intake
import Model
import Worker

extension Restore {
    func forEachSaved(_ topic: BackupTopic, _ body: (CopiedRecord, Int32) throws -> Void) throws {
        if backup.records[topic.rawValue] == nil { return }
        let reader = try open()
        while let section = try reader.next() {
            guard case .records(topic, let partition) = section else { continue }
            try reader.records { record throws(TextFailure) in
                do { try body(record, partition) } catch { throw TextFailure(text: failureText(error)) }
            }
        }
    }

    /// Returns the origin's name for one of rfmd's topics, if the topic has moved or was renamed. Returns nil if `name`
    /// in the restored cluster is that very topic, or if the origin is not the backup's cluster.
    private func former(_ key: String, _ name: String) -> String? {
        guard !options.isRecount, origin.id == backup.clusterID, let old = formerNames[key] else { return nil }
        return old == name && origin.id == cluster.id ? nil : old
    }

    /// The backup's offsets in a topic of the restored cluster, if it is the one that the backup saw.
    package func sameOffsets(_ name: String) -> [Int64]? { origin.id == cluster.id ? plan.originOffsets[name] : nil }

    /// Reads what one of rfmd's topics received in the gap: first in the former topic, if any, and then in the restored
    /// one.
    private func scanGap(_ key: String, _ name: String, _ body: (CopiedRecord, Int32) throws -> Void) throws {
        if let old = former(key, name) { try origin.scan(old, from: plan.originOffsets[old] ?? [], body) }
        if !options.isRecount { try cluster.scan(name, from: sameOffsets(name) ?? [], body) }
    }

    /// Returns true if the record's customer was erased after it was written.
    private func isErasedSince(_ record: CopiedRecord) -> Bool {
        record.key.flatMap { erased[$0] }.map { $0.cutoff >= record.writtenAt ?? .min } ?? false
    }

    /// Commits what has been written, and waits until it can be read.
    private func settle(_ topic: String, _ writer: RecordWriter) throws {
        try writer.commit()
        try cluster.awaitTransactions(in: [topic])
    }

    /// Appends the records that only the former input has. They keep their timestamps, which decide what is backfill and
    /// what an erasure covers.
    func copyUnreadRecords(of input: String, _ writer: RecordWriter) throws {
        try settle(input, writer)
        let count = Int32(try cluster.partitions(of: input).count)
        let isPlacedAnew = options.directInputs.contains(input) && (plan.movesCustomers || count != backup.partitions)
        var unread = try UnreadRecords(input, from: plan.originOffsets[input] ?? [], in: origin, movingTo: cluster)
        try unread.forEachMissing { record, former in
            let partition = isPlacedAnew ? record.key?.withUnsafeBytes(plan.partitioning.shard) : nil
            try writer.add(record.dated(), to: input, partition ?? former % count)
        }
    }

    /// Fills `rfm.events` with the records that were in flight at the backup, and with those that commands wrote in the
    /// gap. Returns the offsets at which the shards begin.
    ///
    /// The intake will map everything else again from its sources, but an import or a replayed dead letter exists only
    /// here. So the topic is not recreated. Those records are appended again, and only then are the old ones deleted,
    /// so that no kill can lose them.
    func restoreEvents(_ writer: RecordWriter, _ ports: any RestorePorts) throws -> [Int64] {
        // Write at least one record, because the intake takes a topic that has never had one for a deleted one.
        try writer.add(([], ControlRecord(.filler).encoded), to: topics.events)
        try settle(topics.events, writer)
        let kept = try cluster.offsets(in: topics.events, at: .max)
        var written: Set<Digest> = []
        func isFromCommand(_ record: CopiedRecord) -> Bool {
            record.has(header: SourceRecord.importHeader) || record.has(header: SourceRecord.replayHeader)
        }
        func add(_ record: CopiedRecord) throws {
            try writer.add(record, to: topics.events, (record.key ?? []).withUnsafeBytes(plan.partitioning.shard))
        }
        try forEachSaved(.events) { record, partition in
            let kind = record.control?.kind
            // These records go to every partition, so each copy stays in its own, between the same events. That is
            // possible only if no customer changes their shard.
            if [.importBegins, .importEnds, .timeStops, .timeResumes].contains(kind), !plan.movesCustomers {
                return try writer.add(record, to: topics.events, partition)
            }
            if isFromCommand(record) { written.insert(record.digest) }
            // The other records for every partition are not needed. The restore itself removes every spelling of an
            // erased address, and the intake reports again whether orders are missing.
            if kind == .filler || kind?.isBroadcast == true { return }
            if kind == .erase || record.key?.withUnsafeBytes(isErased) != true { try add(record) }
        }
        try scanGap("events", topics.events) { record, _ in
            if record.control?.kind == .erase { record.key?.withUnsafeBytes(noteIfNewlyErased) }
            guard isFromCommand(record), !isErasedSince(record) else { return }
            if written.insert(record.digest).inserted { try add(record) }
        }
        try settle(topics.events, writer)
        try checkGap()
        try ports.deleteRecords(before: Array(zip(cluster.partitions(of: topics.events), kept)))
        return kept
    }

    /// Appends the unread requests that the topic lacks, and returns the offset at which the intake resumes.
    func restoreRequests(_ writer: RecordWriter) throws -> [Int64] {
        let (name, first) = (topics.requests, try cluster.offsets(in: topics.requests, at: .min))
        if options.isRecount { return first }
        let start = try sameOffsets(name).map { zip($0, first).map(max) } ?? cluster.offsets(in: name, at: backup.time)
        var present: Set<Digest> = []
        /// Tells requests apart. The control records around two imports are equal if their files end at the same time,
        /// so the time at which they were written counts too.
        func identity(_ record: CopiedRecord) -> Digest {
            guard record.control != nil else { return record.digest }
            return Digest(of: record.value ?? [], seed: UInt64(truncatingIfNeeded: record.writtenAt ?? 0))
        }
        try cluster.scan(name, from: start) { record, _ in present.insert(identity(record)) }
        let published = self.published
        func add(_ record: CopiedRecord, _: Int32) throws {
            if published.isUndone(record) { return }
            if isErasedSince(record) {
                record.key?.withUnsafeBytes(noteIfNewlyErased)
            } else if present.insert(identity(record)).inserted {
                try writer.add(record.dated(), to: name)
            }
        }
        try forEachSaved(.requests, add)
        if let old = former("requests", name) { try origin.scan(old, from: plan.originOffsets[old] ?? [], add) }
        return start
    }

    /// Returns the intake's records about the orders that were imported in the gap, which say who owns each order. No
    /// source will supply them again. They are also saved to disk, because the restore deletes `rfm.intake`, and may
    /// then be killed.
    func keepImportedOwners(_ ports: any RestorePorts) throws -> [CopiedRecord] {
        var (orders, owners) = (Set<Digest>(), [CopiedRecord]())
        let (document, published) = (Document(), self.published)
        for (key, name) in options.ownTopics where key == "events" || key == "requests" {
            try scanGap(key, name) { record, _ in
                guard record.has(header: SourceRecord.importHeader), !published.isUndone(record) else { return }
                let order = record.value?.withUnsafeBytes { document.read($0)?.member("order_id")?.asText }
                if let order { orders.insert(Digest(of: Array(order.utf8))) }
            }
        }
        if orders.isEmpty { return [] }
        let buffer = ByteBuffer()
        var coder = FieldCoder(output: buffer)
        try scanGap("intake", topics.intake) { record, _ in
            var order = record.intakeState?.saleOrderID
            if case .owner(_, let id, _, _)? = record.intakeState { order = id }
            if let order, orders.contains(Digest(of: order)) { _ = coder.coded(record) }
        }
        try ports.keep(buffer.array).withUnsafeBytes {
            coder = FieldCoder(input: ByteReader($0))
            while coder.input.remaining > 0 && !coder.isCorrupt { owners.append(coder.coded()) }
        }
        return owners
    }

    func add(_ state: IntakeStateRecord, _ writer: RecordWriter) throws {
        try writer.add((state.key, state.value), to: topics.intake)
    }

    /// Fills `rfm.intake` with the backup's records and the new positions, and `rfm.relay` with the replies in flight.
    /// Whatever names an erased person is removed or made anonymous.
    func restoreIntake(_ offsets: [String: [Int64]], importedOwners: [CopiedRecord], _ writer: RecordWriter) throws {
        func restore(_ record: CopiedRecord, _: Int32 = 0) throws {
            var record = record
            switch record.intakeState {
            case nil, .group?, .placement?, .positions?, .lastRecord?, .readUntil?: return
            // The note with a time is the switch to `erase`, which may have been taken back for a while since the backup.
            case .owner(let source, _, _, _?)? where RecordMapper.holdsAnonymisedNotes(source) && !options.isRecount:
                return
            case .owner(_, _, let id?, _)? where id.withUnsafeBytes(isErased): record.value = OrderOwnerIndex.nobody
            // The id has returned since its erasure, but this order is the erased person's. The intake tells that by
            // the record's timestamp, which the copy loses, so it is decided here.
            case .owner(_, _, let id?, _)? where erased[id]?.erasedAt ?? .min >= record.timestamp ?? 0:
                record.value = OrderOwnerIndex.nobody
            case .alias(_, let alias?)? where alias.id.withUnsafeBytes(isErased): record.value = nil
            case .addresses(_, let entry?)? where entry.id.withUnsafeBytes(isErased): record.value = nil
            default: break
            }
            try writer.add(record, to: topics.intake)
        }
        try add(.format(1), writer)
        for owner in importedOwners { try restore(owner) }
        try forEachSaved(.intake, restore)
        try add(.placement(plan.partitioning.partitioner), writer)
        for source in options.sources { try add(.positions(source: source, offsets[source] ?? []), writer) }
        try forEachSaved(.relay) { record, partition in
            if !options.version.mergesCustomers || record.key?.withUnsafeBytes(isErased) == true { return }
            try writer.add(record, to: topics.relay, partition % plan.partitions)
        }
    }

    /// Brings the events of the gap into the restored topics, with their ids, and returns where they begin.
    func gatherOutputs(_ writer: RecordWriter) throws -> [String: [Int64]] {
        var starts: [String: [Int64]] = [:]
        // Begin ten minutes early, because the brokers' clocks may differ. That does no harm, since an event's id shows
        // whether it is older than the backup.
        let since = backup.time - 600_000
        for (key, name) in topics.eventOutputs(ladders: options.ladders, using: options.optionalOutputs) {
            if let old = former(key, name) {
                let gap = try plan.originOffsets[old] ?? origin.offsets(in: old, at: since)
                for partition in try cluster.partitions(of: name) { try copy(old, from: gap, to: partition, writer) }
            }
            starts[name] = try sameOffsets(name) ?? cluster.offsets(in: name, at: since)
        }
        return starts
    }

    /// Returns where a reader with these offsets continues in the event topics that have moved or were renamed. If
    /// several former partitions were copied into one, it continues at the earliest event that it has not read in any
    /// of them, and so may read others twice.
    package func translate(_ offsets: [TopicPartition: Int64]) -> [TopicPartition: Int64] {
        var translated: [TopicPartition: Int64] = [:]
        for (key, name) in topics.eventOutputs(ladders: options.ladders, using: options.optionalOutputs) {
            guard let old = formerNames[key], old != name || origin.id != cluster.id,
                offsets.keys.contains(where: { $0.topic == old })
            else { continue }
            for source in Set(offsets.keys).union(copiedOffsets.keys) where source.topic == old {
                let target = TopicPartition(topic: name, partition: source.partition % plan.partitions)
                let marks = copiedOffsets[source] ?? [:]
                let next = offsets[source].flatMap { marks[$0] } ?? marks.values.min() ?? 0
                translated[target] = min(next, translated[target] ?? .max)
            }
        }
        return translated
    }

    /// Copies the events that `target` lacks from the former topic `old`. These are the events of the gap, and any
    /// earlier ones that the cockpit or the sender has yet to read. It notes their new offsets in `copiedOffsets`.
    private func copy(_ old: String, from gap: [Int64], to target: TopicPartition, _ writer: RecordWriter) throws {
        var present: [Digest: Int64] = [:]
        func index() throws {
            try settle(target.topic, writer)
            _ = try cluster.first(in: target, from: present.values.max() ?? 0) {
                present[$0.digest] = $0.offset
                return false
            }
        }
        try index()
        // Each mark is an offset in the origin, and the first copied event that follows it in that partition.
        var marks: [(source: TopicPartition, offset: Int64, next: Digest?)] = []
        let sources = try zip(origin.partitions(of: old), gap).filter {
            $0.0.partition % plan.partitions == target.partition
        }
        for (source, start) in sources {
            let offsets = [start] + (readerOffsets[source] ?? [])
            marks += offsets.map { (source, $0, nil) }
            _ = try origin.first(in: source, from: offsets.min() ?? start) { record in
                if isErasedSince(record) && target.topic != topics.identity { return false }
                for (index, mark) in marks.enumerated() where mark.next == nil {
                    if mark.source == source && mark.offset <= record.offset { marks[index].next = record.digest }
                }
                if present[record.digest] == nil { try writer.add(record.dated(), to: target.topic, target.partition) }
                return false
            }
        }
        try index()
        let end = try cluster.range(of: target).end
        for (source, offset, next) in marks {
            copiedOffsets[source, default: [:]][offset] = next.flatMap { present[$0] } ?? end
        }
    }
}
