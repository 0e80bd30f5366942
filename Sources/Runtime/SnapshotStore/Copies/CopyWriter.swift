// Copies one snapshot file to its shard's partition of the topic. The file is sent as it is, so nothing is encoded or
// compressed a second time.
import Codec
import Model
import Worker

package struct CopyWriter {
    private let topic: SnapshotTopic
    private let sink: any PlainSink
    private let reader: any LogReader
    private let maxValueBytes: Int

    /// The producer holds at most about this many bytes that the brokers have not confirmed.
    private static let maxUnconfirmedBytes = 8 << 20

    /// `maxMessageBytes` is the topic's `max.message.bytes`.
    package init(_ topic: SnapshotTopic, sink: any PlainSink, reader: any LogReader, maxMessageBytes: Int) {
        (self.topic, self.sink, self.reader) = (topic, sink, reader)
        // The other half leaves room for the key, and for the overhead of a record batch.
        maxValueBytes = max(1, min(maxMessageBytes, 1_000_000) / 2)
    }

    /// Sends the file, reads it back, and only then seals the copy. The check matters because older copies and journal
    /// records are deleted on its strength. `id` must be random, and `now` is the wall-clock time in ms.
    package func copy(
        _ snapshot: SnapshotIdentity, from storage: FileSnapshotStorage, id: UInt64, now: Int64,
        progress: () throws(TransportFailure) -> Void = {}
    ) throws {
        guard let file = try storage.open(snapshot), let record = snapshot.record else {
            throw TextFailure(text: "the snapshot of batch \(snapshot.batch) no longer exists")
        }
        let partition = topic.partition(snapshot.shard)
        var key = CopyRecordKey(
            kind: .header, firstOffset: try reader.range(of: partition).end, id: id, writtenAt: max(0, now),
            genesis: record.genesis.id, batch: snapshot.batch, group: topic.group)
        let header = try file.headerBytes()
        try send(header.bytes, &key, to: partition)
        key.kind = .chunk
        var (chunks, unconfirmedBytes) = (file.chunks(), 0)
        let chunk = ByteBuffer(capacity: 1 << 16)
        while try chunks.next(into: chunk) != nil {
            try send(chunk.bytes, &key, to: partition)
            unconfirmedBytes += chunk.count
            if unconfirmedBytes < Self.maxUnconfirmedBytes { continue }
            try sink.flush()
            try progress()
            unconfirmedBytes = 0
        }
        key.kind = .footer
        let footer = file.footer.encoded
        try send(footer.bytes, &key, to: partition)
        try sink.flush()

        let end = max(key.firstOffset, try reader.range(of: partition).end)
        let written = SnapshotCopy(identity: snapshot, offsets: key.firstOffset..<end, id: id, writtenAt: now)
        let (firstOffset, failure) = try topic.verify(written, reader, progress: progress) { _ in }
        if let failure { throw failure }
        (key.kind, key.firstOffset) = (.seal, firstOffset ?? key.firstOffset)
        try sink.send(to: partition, key: key.encoded, value: header.bytes, headers: [], timestamp: nil)
        try sink.flush()
    }

    /// Sends a header, a chunk or a footer, in as many records as it needs.
    private func send(_ bytes: UnsafeRawBufferPointer, _ key: inout CopyRecordKey, to partition: TopicPartition)
        throws(TransportFailure)
    {
        for start in stride(from: 0, to: bytes.count, by: maxValueBytes) {
            let value = UnsafeRawBufferPointer(rebasing: bytes.dropFirst(start).prefix(maxValueBytes))
            key.isContinued = start + value.count < bytes.count
            try sink.send(to: partition, key: key.encoded, value: value, headers: [], timestamp: nil)
            key.index += 1
        }
    }
}

extension CopyWriter {
    /// Creates its own clients, which close when the writer is released.
    package init(_ topic: SnapshotTopic, on brokers: any Brokers, reader: any LogReader) throws(TransportFailure) {
        let limit = Int(try brokers.admin().configuration(of: topic.name)["max.message.bytes"] ?? "") ?? 1_000_000
        var brokers = brokers
        brokers.expect(maxRecordBytes: 0, maxBatchBytes: limit)
        self.init(
            topic, sink: try brokers.producer(name: "\(brokers.instance)-copies"), reader: reader,
            maxMessageBytes: limit)
    }
}
