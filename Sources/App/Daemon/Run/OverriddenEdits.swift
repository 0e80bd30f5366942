// Remembers which edits this daemon's file has overridden, and retires them before a later file brings them back.
// It cannot retire them sooner, because a daemon that still has the older file needs them.
import Codec
import Config
import KafkaTransport
import Model
import Settings
import Telemetry
import TextIO
import Worker

struct OverriddenEdits {
    let file: Configuration

    private var path: String { "\(file.portraitNamesPath).\(Digest(of: Array(file.instance.utf8)).short).edits" }

    /// The nonce distinguishes an edit from an equal one that a manager makes later.
    private func line(for edit: Edit, in log: EditLog) -> String {
        log.revisions.last { $0.edits.contains(edit) }.map { "\($0.nonce) \(edit.object.kind) \(edit.object.name)\n" }
            ?? ""
    }

    func save(_ log: EditLog?) throws(TextFailure) {
        guard file.settings.cockpit.allowsEditing, let log else { return }
        let lines = log.revisions.latestEdits.filter { $0.base != file.base(of: $0.object) }.map {
            line(for: $0, in: log)
        }
        try AtomicFile(path).write { $0.buffer.append(text: lines.joined()) }
    }

    /// The saved lines, or nil if there are none.
    var saved: String? {
        file.settings.cockpit.allowsEditing ? Files.contents(of: path).flatMap { $0.isEmpty ? nil : $0 } : nil
    }

    /// Waits for the brokers. `catalog` gets the new revision.
    func retireReturning(_ catalog: FitCatalog, _ client: ClientOptions, _ logger: Logger) throws(TransportFailure) {
        guard let saved else { return }
        var published = catalog.current ?? PublishedFits(group: client.group)
        if catalog.current == nil { try published.read(file.outputs.versions, client.reader("edits")) }
        let reverts = published.edits.revisions.latestEdits
            .filter { $0.base == file.base(of: $0.object) && saved.contains(line(for: $0, in: published.edits)) }
            .map { Edit(object: $0.object, change: .revert, base: $0.base) }
        if reverts.isEmpty { return }
        let revision = published.edits.next(reverts, by: "rfmd", at: TrustedClock.systemClocks().real)
        if try !CockpitEditor(LiveConfiguration(file), catalog, client, logger).publish(revision, after: nil) {
            try retireReturning(catalog, client, logger)
        }
    }
}
