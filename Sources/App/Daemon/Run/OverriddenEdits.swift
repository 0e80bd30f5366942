// Remembers which edits this daemon's file has overridden, and retires them before a later file brings them back.
// It cannot retire them sooner, because a daemon that still has the older file needs them.
import Codec
import Config
import Glibc
import KafkaTransport
import Model
import Settings
import Telemetry
import TextIO
import Worker

struct OverriddenEdits {
    let file: Configuration

    private var path: String { "\(file.portraitNamesPath).\(Digest(of: Array(file.instance.utf8)).short).edits" }

    /// Returns each object's latest edit. The nonce in its line distinguishes it from an equal edit that is made later.
    private func entries(of log: EditLog) -> [(edit: Edit, time: Int64, line: String)] {
        log.revisions.latestEdits.compactMap { edit in
            log.revisions.last { $0.edits.contains(edit) }
                .map { (edit, $0.time, "\($0.nonce) \(edit.object.kind) \(edit.object.name)\n") }
        }
    }

    /// A file that is older than an edit has not overridden it. It is only out of date on this machine.
    func save(_ log: EditLog?, loadedFrom source: String) throws(TextFailure) {
        var status = stat()
        guard file.settings.cockpit.allowsEditing, let log, stat(source, &status) == 0 else { return }
        let changedAt = Int64(status.st_mtim.tv_sec + 1) * 1_000
        let overridden = entries(of: log).filter {
            $0.time < changedAt && $0.edit.base != file.base(of: $0.edit.object)
        }
        try AtomicFile(path).write { $0.buffer.append(text: overridden.map(\.line).joined()) }
    }

    /// The saved lines, or nil if there are none.
    var saved: String? {
        file.settings.cockpit.allowsEditing ? Files.contents(of: path).flatMap { $0.isEmpty ? nil : $0 } : nil
    }

    /// Waits for the brokers. `catalog` gets the new revision.
    func retireReturning(_ catalog: FitCatalog, _ client: ClientOptions, _ logger: Logger) throws(TransportFailure) {
        guard let saved else { return }
        var published = catalog.current ?? PublishedState(group: client.group)
        if catalog.current == nil { try published.read(file.outputs.versions, client.reader("edits")) }
        let reverts = entries(of: published.edits).filter { saved.contains($0.line) }.map(\.edit)
            .filter { $0.base == file.base(of: $0.object) }
            .map { Edit(object: $0.object, change: .revert, base: $0.base) }
        if reverts.isEmpty { return }
        let revision = published.edits.next(reverts, by: "rfmd", at: TrustedClock.systemClocks().real)
        if try !CockpitEditor(LiveConfiguration(file), catalog, client, logger).publish(revision, after: nil) {
            try retireReturning(catalog, client, logger)
        }
    }
}
