// Adds to a rules version what the engine needs for an undo: the rules without the latest edit (decision 0092).
import Codec
import Intake

extension Edit {
    /// True if the edit defines a one-off campaign.
    package var definesOneOff: Bool {
        guard object.kind == .playbook, case .set(let text) = change else { return false }
        return Document.reading(Array(text.utf8)) { $0.member("trigger")?.member("once") != nil } == true
    }
}

extension [Revision] {
    /// The latest revision that does more than send or end a one-off campaign.
    package var lastEdit: Revision? {
        last { revision in
            revision.edits.contains { edit in
                let newestFirst = reversed().lazy.flatMap(\.edits)
                return newestFirst.first { $0.object == edit.object && $0.change != .revert }?.definesOneOff != true
            }
        }
    }

    /// Drops each edit that was undone while it was the latest, together with its undo. The rules version after an
    /// undo is therefore the one from before the edit.
    var withoutUndoneEdits: [Revision] {
        reduce(into: []) { standing, revision in
            if let undone = revision.undoes, standing.lastEdit?.number == undone {
                standing.removeAll { $0.number == undone }
            } else {
                standing.append(revision)
            }
        }
    }
}

extension EditableRules.Outcome {
    /// Both versions together must stay well below the size of a Kafka record.
    private static let maxVersionBytes = 400_000

    /// Returns the version that the shards run, with its fit and its latest edit.
    package func version(with fits: PublishedFits) -> Version {
        var version = compiled.version.with(fits.inForce(for: compiled)?.fit ?? compiled.version.fit)
        guard let lastEdit, lastEdit.without.version != compiled.version else { return version }
        let without = lastEdit.without.version.with(fits.inForce(for: lastEdit.without)?.fit).encoded
        if Swift.max(without.count, version.encoded.count) <= Self.maxVersionBytes {
            version.lastEdit = Version.LastEdit(revision: lastEdit.revision, without: without)
        }
        return version
    }
}
