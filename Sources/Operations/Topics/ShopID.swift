// A shop's id, by which it tells its own backups from those of other shops. It outlasts restores, undos and recounts.
//
// `rfm.versions` holds it, so that all instances agree. The snapshot folder has a copy, because backups are rotated and
// watched without the brokers.
import Codec
import Config
import Folders
import Model
import Settings
import Worker

package struct ShopID {
    private let client: any Brokers
    private let topic: String
    private let copy: NoteFile
    private let snapshots: String
    private let hasBackupFolder: Bool

    package init(_ configuration: Configuration, _ client: any Brokers) {
        (self.client, topic) = (client, configuration.outputs.versions)
        copy = BackupFolder(configuration.settings).shopID
        snapshots = configuration.settings.snapshots.folder.value
        hasBackupFolder = configuration.settings.backup.folder != nil
    }

    /// Returns the id, and renews the copy. If the topic is lost, the copy counts. A shop from before 0.7.0 has neither,
    /// and has the id of its cluster, as its backups do.
    package func read() throws(TransportFailure) -> String {
        let id = try stored() ?? copy.text ?? (try? client.admin().clusterID()) ?? ""
        if !id.isEmpty && copy.text != id { copy.write(id) }
        return id
    }

    /// Gives a new shop its id, and renews the copy of any other that rotates backups. Call it before the workers start.
    package func establish() throws(TransportFailure) {
        let reader = try client.reader("shop-id")
        defer { reader.close() }
        let isNew = try reader.range(of: TopicPartition(topic: topic, partition: 0)).end == 0
        guard isNew else {
            if hasBackupFolder { _ = try read() }
            return
        }
        // A shop that has lost only the topic continues from its snapshots.
        let former = SnapshotFolders.hasSnapshots(in: snapshots) ? copy.text : nil
        try adopt(former ?? Digest.random().description)
    }

    /// A restored shop continues the one that the backup saw, and so takes its id.
    package func adopt(_ id: String) throws(TransportFailure) {
        try client.write([VersionsRecord(.shopID, text: id).encoded(group: client.group)], to: topic)
        copy.write(id)
    }

    private func stored() throws(TransportFailure) -> String? {
        guard try client.topics()[topic] != nil else { return nil }
        let reader = try client.reader("shop-id")
        defer { reader.close() }
        var id: String?
        try reader.readVersions(topic, group: client.group) { record in
            if record.key == .shopID { id = record.value.map { String(decoding: $0, as: UTF8.self) } }
        }
        return id
    }
}
