// Recognizes the backups of a shop that was lost and then started empty. The empty shop's state is newer, but must
// neither be restored in their place nor rotate them away.
import Backup
import Codec
import Model
import Worker

extension BackupFolder {
    /// Returns the backup's manifest if it has more customers than `state`, and `state` began empty instead of
    /// continuing it. A recount does that on purpose, and so does not count.
    package func lostShop(in path: String, replacedBy state: BackupManifest) -> BackupManifest? {
        let origins = state.shards.map(\.record.genesis)
        if state.customers > 0 && origins.contains(where: \.beginsWithState) { return nil }
        guard let backup = Self.manifest(of: path, unlessFrom: origins) else { return nil }
        return backup.customers > state.customers && recountUndone(by: backup) == nil ? backup : nil
    }

    /// Whether the file is of a lost shop, which the newest readable backup has replaced.
    func holdsLostShop(_ path: String) -> Bool {
        for newer in completeBackups {
            if let state = Self.manifest(of: newer) { return lostShop(in: path, replacedBy: state) != nil }
        }
        return false
    }

    /// Returns nil if the file is damaged, or as soon as one of its shards has one of these origins.
    private static func manifest(of path: String, unlessFrom origins: [Genesis] = []) -> BackupManifest? {
        do {
            let reader = try BackupReader(path: path)
            while let section = try reader.next() {
                guard case .shard(let shard) = section else { continue }
                if origins.contains(where: { $0.id == shard.record.genesis.id }) { return nil }
            }
            return reader.manifest
        } catch { return nil }
    }
}
