// Offers the newest backup's shards to `rfmd run --rebuild`.
import Backup
import Codec
import Worker

extension BackupFolder {
    /// Returns the shard from the newest backup that can be read as far as that shard.
    package func shard(_ index: Int32) -> BackedUpShard? {
        for file in complete {
            guard let reader = try? BackupReader(path: file.path) else { continue }
            while let section = try? reader.next() {
                guard case .shard(let shard) = section, shard.record.shard == index else { continue }
                return (file.path, shard.record, shard.version, { try? reader.engine(of: shard) })
            }
        }
        return nil
    }
}
