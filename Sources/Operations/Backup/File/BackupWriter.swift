// Writes a backup, one section after the other. The file is valid only once `finish` has returned.
import Codec
import Engine
import Model
import SnapshotStore
import Worker

package final class BackupWriter {
    /// The caller fills in the fields that do not follow from the sections.
    package var manifest = BackupManifest()
    private let frames: FrameWriter
    /// The content of the next frame.
    private let buffer = ByteBuffer()
    /// The topic or file of the current section.
    private var name = ""

    package init(time: Int64, group: String, shopID: String = "", _ sink: @escaping ByteSink) throws(TextFailure) {
        frames = FrameWriter(sink)
        (manifest.time, manifest.group, manifest.writtenShopID) = (time, group, shopID)
        buffer.append(contentsOf: BackupFormat.magic)
        try sink(buffer.bytes)
        buffer.removeAll()
        try begin(.header, BackupFormat.version, time, group, shopID)
    }

    /// Writes a whole shard. Shards must be written in order, from 0.
    package func write(_ shard: BackupShard, _ engine: Engine) throws(TextFailure) {
        precondition(shard.record.shard == manifest.shards.count, "a shard was written out of order")
        manifest.shards.append(shard)
        manifest.customersByShard.append(engine.customerCount)
        manifest.refusals += engine.countRefusingCustomers()
        try begin(.shard, shard.encoded[0], shard.encoded[1], shard.encoded.dropFirst(2).first)
        buffer.append(shard.previousDigest ?? .zero)
        engine.beginSnapshot(into: buffer)
        defer { engine.endSnapshot() }
        repeat { try flush() } while engine.continueSnapshot(into: buffer, limit: BackupFormat.frameBytes)
    }

    package func beginRecords(_ topic: BackupTopic, partition: Int32 = 0) throws(TextFailure) {
        name = topic.rawValue
        try begin(.records, name, partition)
    }

    package func append(_ record: CopiedRecord) throws(TextFailure) {
        var coder = FieldCoder(output: buffer)
        _ = coder.coded(record)
        manifest.records[name, default: 0] += 1
        if buffer.count >= BackupFormat.frameBytes { try flush() }
    }

    /// Copies a whole file. `name` is a relative path.
    package func write(file name: String, from source: ByteSource) throws(TextFailure) {
        try begin(.file, name)
        repeat {
            try flush()
            let size = BackupFormat.frameBytes
            buffer.truncate(to: try source(UnsafeMutableRawBufferPointer(start: buffer.extend(size), count: size)))
            manifest.files[name, default: 0] += buffer.count
        } while buffer.count > 0
    }

    package func finish() throws(TextFailure) { try begin(.manifest, manifest) }

    private func begin<each Field: FieldCodable>(_ kind: BackupFormat.Frame, _ fields: repeat each Field)
        throws(TextFailure)
    {
        try flush()
        var coder = FieldCoder(output: buffer)
        for field in repeat each fields { _ = coder.coded(field) }
        try flush(kind)
    }

    private func flush(_ kind: BackupFormat.Frame = .data) throws(TextFailure) {
        if buffer.count > 0 { try frames.write(kind: kind.rawValue, buffer.bytes) }
        buffer.removeAll()
    }
}
