// Reads and extends a consumer group's log of revisions in `rfm.versions` (docs/development/formats/edits.md).
// The first record with the next number wins, so Kafka's order of records acts as a compare-and-set.
import Codec
import Model

package struct EditLog: Sendable, Equatable {
    private let group: String
    /// The readable revisions, oldest first.
    package private(set) var revisions: [Revision] = []
    /// The numbers of the others. They count, so that releases with different formats agree on the winners.
    package private(set) var unreadable: [Int] = []

    package init(group: String) { self.group = group }

    /// The number of the last revision, or 0.
    package var head: Int { revisions.count + unreadable.count }

    /// Why editing cannot be off. Ignoring the edits would move customers and resume paused playbooks.
    package var problemWithoutEditing: String? {
        if revisions.latestEdits.isEmpty { return nil }
        return
            "the cockpit's edits or pauses would be lost: set 'cockpit.editing: true', or run 'rfmd edits' to move them into the file, and then 'rfmd edits --discard'"
    }

    /// Adds the next record of `rfm.versions`.
    package mutating func add(_ record: VersionsRecord) {
        guard case .edit(head + 1, _) = record.key, record.value != nil else { return }
        if let revision = record.revision { revisions.append(revision) } else { unreadable.append(head + 1) }
    }

    package func next(_ edits: [Edit], by author: String, at time: Int64) -> Revision {
        Revision(number: head + 1, nonce: .random(), author: author, time: time, edits: edits)
    }

    package func record(of revision: Revision, id: Digest) -> VersionsRecord.Encoded {
        VersionsRecord(revision, id: id).encoded(group: group)
    }

    /// Appends the revisions that only `other` has. Where the logs have diverged, an object keeps its newer edit.
    package mutating func unite(with other: EditLog) {
        let (known, shared) = (Set(revisions.map(\.nonce)), Set(other.revisions.map(\.nonce)))
        let own = revisions.filter { !shared.contains($0.nonce) }
        for var revision in other.revisions where !known.contains(revision.nonce) {
            let newer = own.filter { $0.time > revision.time }.flatMap(\.edits).map(\.object)
            let undone = other.revisions.first { $0.number == revision.undoes }
            revision.edits.removeAll { newer.contains($0.object) }
            (revision.number, revision.undoes) = (head + 1, revisions.first { $0.nonce == undone?.nonce }?.number)
            revisions.append(revision)
        }
    }
}

extension FitCatalog {
    /// Publishes a revision. Returns false if its number is not the next one, because another writer was faster.
    /// Either way, the catalog then holds the winner. After a failure the revision may still win: call this again with
    /// the same nonce, which takes effect at most once. `write` returns once the brokers have stored the record.
    package func publish(
        _ revision: Revision, group: String, topic: String, _ reader: any LogReader, id: Digest = .random(),
        progress: () throws(TransportFailure) -> Void = {},
        write: (VersionsRecord.Encoded) throws(TransportFailure) -> Void
    ) throws(TransportFailure) -> Bool {
        guard revision.encoded.withUnsafeBytes({ Revision(encoded: $0) }) != nil else {
            throw .fatal("the revision is invalid, or larger than \(Revision.maxBytes) bytes")
        }
        var published = current ?? PublishedState(group: group)
        func hasWon() throws(TransportFailure) -> Bool {
            try published.read(topic, reader, progress: progress)
            updateIfNewer(published)
            return published.edits.revisions.contains { $0.nonce == revision.nonce }
        }
        if try hasWon() { return true }
        if published.isRestoring { throw .retriable(RestoreMarker.refusal) }
        guard revision.number == published.edits.head + 1 else { return false }
        try write(published.edits.record(of: revision, id: id))
        if try hasWon() { return true }
        if published.edits.head < revision.number { throw .retriable("the revision cannot be read back yet") }
        return false
    }
}
