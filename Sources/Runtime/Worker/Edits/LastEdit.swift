// Adds to a rules version what the engine needs for an undo: the rules without the latest edit (decision 0092).
import Codec
import Intake

extension Edit {
    /// True if the edit defines a one-off campaign.
    package var definesOneOff: Bool {
        guard object.kind == .playbook, case .set(let text) = change else { return false }
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        return Array(text.utf8).withUnsafeBytes { document.read($0)?.member("trigger")?.member("once") != nil }
    }
}

extension [Revision] {
    /// The latest revision that does more than send or end a one-off campaign.
    package var lastEdit: Revision? {
        let all = flatMap(\.edits)
        return last { revision in
            revision.edits.contains { edit in
                all.last { $0.object == edit.object && $0.change != .revert }?.definesOneOff != true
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
            version.lastEdit = Version.LastEdit(id: lastEdit.id, undoes: lastEdit.undoes, without: without)
        }
        return version
    }
}
