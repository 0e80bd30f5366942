// Turns a copy from the topic back into a snapshot file.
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
        if let failure = try topic.load(copy, reader, progress: {}, body: sink.writeCopy) { return failure }
        try sink.publishAndWait()
        return nil
    }
}
