// Turns a copy from the topic back into a snapshot file.
import Model
import Worker

extension FileSnapshotStorage {
    /// Returns once the file has its final name. Returns the failure if the copy is unusable, and throws if the topic
    /// or the folder is.
    package func store(_ copy: SnapshotCopy, from topic: SnapshotTopic, _ reader: any LogReader) throws
        -> SnapshotFailure?
    {
        let sink = try beginFile(copy.identity)
        defer { waitForWriters() }
        defer { sink.drop() }
        func write(_ bytes: UnsafeRawBufferPointer) {
            let chunk = ByteBuffer(capacity: bytes.count)
            chunk.append(contentsOf: bytes)
            sink.waitAndWrite(chunk)
        }
        if let failure = try topic.load(copy, reader, progress: {}, body: write) { return failure }
        try sink.publishAndWait()
        return nil
    }
}
