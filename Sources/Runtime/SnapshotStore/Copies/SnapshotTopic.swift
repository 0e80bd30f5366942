// Finds and reads the copies of snapshots in a topic that has one partition for each shard.
//
// Copies are written without transactions, so that a large one blocks no reader and outlasts no timeout. An instance
// that has lost a shard may therefore still add records, even between those of the new owner. That is harmless,
// because every record names its copy, copies are ranked by their batch, and only a sealed copy counts.
import Model
import Worker

package struct SnapshotTopic: SnapshotCopies {
    package let name: String
    package let group: String

    package init(_ name: String, group: String) { (self.name, self.group) = (name, group) }

    package func partition(_ shard: Int32) -> TopicPartition { TopicPartition(topic: name, partition: shard) }

    // MARK: Listing

    /// What one partition holds.
    struct Contents {
        /// The group's complete copies, newest batch first.
        var copies: [SnapshotCopy] = []
        /// The key of the last record of every copy, complete or not, by its id.
        var lastKeys: [UInt64: CopyRecordKey] = [:]

        /// The complete copies of one state, newest batch first.
        func copies(of genesis: Digest?) -> [SnapshotCopy] { copies.filter { lastKeys[$0.id]?.genesis == genesis } }
    }

    package func list(shard: Int32, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void)
        throws(TransportFailure) -> [SnapshotCopy]
    {
        try contents(of: shard, reader, progress: progress).copies
    }

    /// Like `list`, for a caller that may go on to delete the topic. Throws if it belongs to another group.
    package func listOwn(shard: Int32, _ reader: any LogReader) throws(TransportFailure) -> [SnapshotCopy] {
        let contents = try contents(of: shard, reader, progress: {})
        try requireNoOtherGroup(in: contents)
        return contents.copies
    }

    /// Walks backwards through the partition, and usually reads only the last record of each copy. If that is the 41st
    /// record of a copy that began 40 offsets earlier, for example, no other record can lie between them.
    func contents(of shard: Int32, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void)
        throws(TransportFailure) -> Contents
    {
        let partition = partition(shard)
        let (first, end) = try reader.range(of: partition)
        var contents = Contents()
        func note(_ offsets: Range<Int64>) throws(TransportFailure) -> CopyRecordKey? {
            var last: CopyRecordKey?
            try reader.readSkippingDeleted(
                partition, from: offsets.lowerBound, end: offsets.upperBound, progress: progress
            ) { record in
                last = CopyRecordKey(record.key)
                guard let key = last else { return }
                if contents.lastKeys[key.id]?.index ?? -1 < key.index { contents.lastKeys[key.id] = key }
                guard let copy = sealedCopy(key, record, shard: shard), copy.offsets.lowerBound >= first else { return }
                contents.copies.append(copy)
            }
            return last
        }
        var unread = end
        while unread > first {
            let offset = unread - 1
            let key = try note(offset..<unread)
            unread = min(max(key?.firstOffset ?? first, first), offset)
            if key.map({ offset - $0.firstOffset == $0.index }) != true { _ = try note(unread..<offset) }
        }
        contents.copies.sort { ($0.identity.batch, $0.offsets.upperBound) > ($1.identity.batch, $1.offsets.upperBound) }
        return contents
    }

    private func sealedCopy(_ key: CopyRecordKey, _ record: RawRecord, shard: Int32) -> SnapshotCopy? {
        guard key.kind == .seal, key.firstOffset <= record.offset, let value = record.value,
            let identity = try? SnapshotFormat.decodeHeader(value, of: name).identity,
            identity.group == group, identity.shard == shard
        else { return nil }
        return SnapshotCopy(
            identity: identity, offsets: key.firstOffset..<record.offset, id: key.id, writtenAt: key.writtenAt)
    }

    /// Returns the group that has written the last record of a shard's partition, or nil if no rfmd has.
    package func lastWriter(of shard: Int32, _ reader: any LogReader) throws(TransportFailure) -> String? {
        let (first, end) = try reader.range(of: partition(shard))
        let last = try reader.firstCommitted(in: partition(shard), from: max(first, end - 1), end: end)
        return last?.withBytes { key, _ in CopyRecordKey(key)?.group }
    }

    /// Throws if another group writes to the partition, because each would delete the other's copies.
    func requireNoOtherGroup(in contents: Contents) throws(TransportFailure) {
        guard let other = contents.lastKeys.values.map(\.group).filter({ $0 != group }).min() else { return }
        throw .denied(
            "the topic '\(name)' holds the snapshots of the group '\(other)': give this group its own topic "
                + "(outputs.topics.snapshots)")
    }

    // MARK: Trimming

    /// Keeps the two newest copies of a shard's state, and everything while there are fewer than two.
    ///
    /// The caller may have lost the shard a moment ago, so whatever may be newer counts as needed, even if it is not
    /// complete yet. That includes the copies of another genesis that are younger than the schedule's interval.
    package func limit(of cleanUp: CleanUp, _ schedule: CopySchedule, now: Int64, _ reader: any LogReader)
        throws(TransportFailure) -> CleanUp.CopyLimit
    {
        let (shard, genesis) = (cleanUp.shard, cleanUp.genesis)
        let contents = try contents(of: shard, reader, progress: {})
        try requireNoOtherGroup(in: contents)
        let copies = contents.copies(of: genesis)
        guard let older = copies.first(where: { $0.identity.batch < copies[0].identity.batch }) else {
            return .keepEverything
        }
        let newer = contents.lastKeys.values.filter {
            $0.genesis == genesis ? $0.batch > older.identity.batch : abs(now - $0.writtenAt) < schedule.interval
        }
        let offset = newer.map(\.firstOffset).reduce(older.offsets.lowerBound, min)
        return .oldest(older.identity, neededFrom: (partition(shard), offset))
    }

    // MARK: Loading

    package func load(
        _ copy: SnapshotCopy, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void,
        body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void
    ) throws(TransportFailure) -> SnapshotFailure? {
        let (name, content) = (describe(copy), ByteBuffer(capacity: 1 << 16))
        guard let decompressor = Decompressor() else {
            return .io(file: name, reason: "not enough memory to decompress it")
        }
        return try verify(copy, reader, progress: progress) { chunk throws(SnapshotFailure) in
            guard decompressor.decompress(chunk: chunk, into: content) else {
                throw .damaged(file: name, reason: "a chunk cannot be decompressed")
            }
            try body(content.bytes)
        }.failure
    }

    /// Calls `body` with each compressed chunk of a copy. Also returns the offset of the copy's first record.
    func verify(
        _ copy: SnapshotCopy, _ reader: any LogReader, progress: () throws(TransportFailure) -> Void,
        body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void
    ) throws(TransportFailure) -> (firstOffset: Int64?, failure: SnapshotFailure?) {
        let partition = partition(copy.identity.shard)
        var decoder = CopyDecoder(copy.identity, name: describe(copy))
        var (firstOffset, failure): (Int64?, SnapshotFailure?) = (nil, nil)
        do throws(TransportFailure) {
            try reader.read(partition, from: copy.offsets.lowerBound, end: copy.offsets.upperBound, progress: progress)
            { record throws(TransportFailure) in
                guard let key = CopyRecordKey(record.key), key.id == copy.id, let value = record.value else { return }
                firstOffset = firstOffset ?? record.offset
                do throws(SnapshotFailure) { try decoder.add(key, value).map(body) } catch {
                    failure = error
                    throw .abort(error.text)
                }
            }
        } catch { if failure == nil { throw error } }
        do throws(SnapshotFailure) { if failure == nil { try decoder.finish() } } catch { failure = error }
        if case .damaged? = failure, try reader.range(of: partition).first > copy.offsets.lowerBound {
            throw .retriable("\(describe(copy)) was deleted while it was read")
        }
        return (firstOffset, failure)
    }

    private func describe(_ copy: SnapshotCopy) -> String {
        "the copy of batch \(copy.identity.batch) in \(partition(copy.identity.shard))"
    }
}
