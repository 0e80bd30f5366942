// Lists and loads the snapshots from which a shard can be recovered: the files in the snapshot folder and, if the state
// is kept in Kafka, the copies in the topic.

enum StoredSnapshot: Equatable {
    case file(SnapshotIdentity)
    case copy(SnapshotCopy)

    var identity: SnapshotIdentity {
        switch self {
        case .file(let identity): identity
        case .copy(let copy): copy.identity
        }
    }

    var recoveryPoint: RecoveryPoint {
        if case .file = self { .snapshot(batch: identity.batch) } else { .copy(batch: identity.batch) }
    }
}

struct SnapshotListing {
    /// The snapshots that appear to be complete, newest batch first. A file comes before a copy of the same batch.
    var usable: [StoredSnapshot] = []
    var damaged: [SnapshotFailure] = []
    /// Why the copies could not be listed. Recovery goes on without them, because a file may be enough.
    var topicFailure: TransportFailure?

    /// Call this before concluding that a state is lost, because a copy that was not listed may hold it.
    func requireComplete() throws(RecoveryError) {
        if let topicFailure { throw .failure(.transport(topicFailure)) }
    }
}

extension RecoveryContext {
    func listSnapshots(of shard: Int32) throws(WorkerFailure) -> SnapshotListing {
        let files = storage.list(group: group, shard: shard)
        var listing = SnapshotListing(usable: files.usable.map(StoredSnapshot.file), damaged: files.damaged)
        guard let copies else { return listing }
        var isCancelled = false
        func checkForCancellation() throws(TransportFailure) {
            isCancelled = true
            try progress()
            isCancelled = false
        }
        do throws(TransportFailure) {
            try checkForCancellation()
            let found = try copies.list(shard: shard, reader, progress: checkForCancellation)
            listing.usable += found.map(StoredSnapshot.copy)
            listing.usable.sort { $0.identity.batch > $1.identity.batch }
        } catch {
            if isCancelled { throw .transport(error) }
            listing.topicFailure = error
        }
        return listing
    }

    /// Calls `body` with each chunk. Returns the failure if the topic cannot be read, which says nothing about the copy.
    func load(_ snapshot: StoredSnapshot, body: (UnsafeRawBufferPointer) throws(SnapshotFailure) -> Void)
        throws(SnapshotFailure) -> TransportFailure?
    {
        guard case .copy(let copy) = snapshot, let copies else {
            try storage.load(snapshot.identity, body: body)
            return nil
        }
        let failure: SnapshotFailure?
        do throws(TransportFailure) { failure = try copies.load(copy, reader, progress: progress, body: body) } catch {
            return error
        }
        if let failure { throw failure }
        return nil
    }
}
