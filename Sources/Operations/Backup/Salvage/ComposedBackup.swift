// Makes one backup of all that has survived on disk when Kafka is lost: the newest snapshot of each shard, the copies of
// topics beside them, and an older backup, called the base, for everything else. Any of the three may be absent. A
// restore opens the result like any other backup. Creating a `ComposedBackup` only chooses, and `write` does the work.
import Codec
import Engine
import Intake
import Model
import SnapshotStore
import Worker

package final class ComposedBackup {
    package typealias Opener = () throws -> BackupReader

    /// Set this if the intake must know which ids are accounts, because it does not link those.
    package var marksAccounts = false
    /// The id of the shop whose snapshots these are. The base's own id takes precedence.
    package var shopID = ""
    let options: RestoreOptions
    let openBase: Opener?
    /// The manifest of the base, which has no shards if there is none.
    private(set) var base = BackupManifest()
    /// The snapshot that supplies each shard, if any.
    private(set) var chosen: [Int: SnapshotSet.Snapshot] = [:]
    /// Why newer snapshots were passed over.
    package private(set) var problems: [String] = []
    /// The number of shards of the result.
    private(set) var count = 0
    /// False if the base has another number of shards, so that its shards cannot stand in for lost snapshots.
    private(set) var hasBaseShards = true
    private(set) var versions: [Digest: [UInt8]] = [:]
    /// The rules versions, fits and edits that are newer than the base.
    private(set) var newVersions: [VersionsRecord] = []
    /// Whether a copy of the topics supplies the edits, fits and erasures since the base.
    package private(set) var hasNewerTopics = false
    let ledger: ContactLedger
    var people = SurvivingPeople()

    package init(_ options: RestoreOptions, base openBase: Opener?, snapshots: SnapshotSet?, copies: [TopicCopy]) throws
    {
        (self.options, self.openBase) = (options, openBase)
        ledger = ContactLedger(group: options.group, now: snapshots?.newest?.time ?? 0)
        let saved = try readBase()
        for bytes in [options.version.encoded] + base.shards.flatMap({ $0.encoded.dropFirst() }) {
            versions[Digest(of: bytes)] = bytes
        }
        for record in saved + copies.flatMap(\.versions) {
            if case .rules(let digest) = record.key, record.version != nil { versions[digest] = record.value }
        }
        // Take the erasures from every copy, because an erasure is never undone. Edits and fits count only if they are
        // from the base's cluster.
        for copy in copies { people.erased.unite(with: copy.erased) }
        // The erasures since the base must be announced again. Without a base, they cannot be told from old ones.
        if openBase != nil { people.erased.expectAnnouncements(since: people.erasedInBase) }
        let related = copies.filter { base.clusterID.isEmpty || $0.clusterID == base.clusterID }
        if let newest = related.max(by: { $0.time < $1.time }) {
            hasNewerTopics = true
            if newest.time > base.time && !newest.versions.allSatisfy(saved.contains) { newVersions = newest.versions }
        }
        count = base.partitions
        if let snapshots { choose(from: snapshots) }
    }

    /// Whether the result holds anything that the base lacks.
    package var hasNews: Bool { !chosen.isEmpty || !newVersions.isEmpty || !people.newErasures.isEmpty }

    /// The number of shards that come from snapshots, and the times of the oldest and the newest of those.
    package var fromSnapshots: (shards: Int, times: ClosedRange<Int64>)? {
        let times = chosen.values.map(\.record.time).sorted()
        return times.isEmpty ? nil : (times.count, times[0]...times[times.count - 1])
    }

    /// Whether a merged customer may be missing. A customer can have left one shard's snapshot without having reached
    /// the other's. `SurvivingPeople.addUnjoined` then takes them from the base, which must be of the same state.
    package var mayLackMerged: Bool {
        options.version.mergesCustomers && count > 1 && !(knowsErased && (0..<count).allSatisfy(continuesBase))
    }

    /// Without the erased list, a customer who has left the snapshots may have been erased instead of merged.
    var knowsErased: Bool { hasNewerTopics || !options.version.erasesCustomers }

    /// Returns the base's rules versions, fits and edits.
    private func readBase() throws -> [VersionsRecord] {
        guard let reader = try openBase?() else { return [] }
        var saved: [VersionsRecord] = []
        while let section = try reader.next() {
            guard case .records(let topic, let partition) = section else { continue }
            try reader.records { copied in
                guard topic == .versions else { return people.add(copied, of: topic, partition: Int(partition)) }
                guard let record = VersionsRecord(key: copied.key, value: copied.value, group: options.group) else {
                    return
                }
                if case .history = record.key { ledger.load(record) } else { saved.append(record) }
            }
        }
        base = reader.manifest
        people.erased = people.erasedInBase
        return saved
    }

    /// Loads each shard's newest snapshot, or an older one if that fails, and notes the merges that it has seen.
    private func choose(from set: SnapshotSet) {
        for (index, snapshots) in set.shards.enumerated() {
            let saved = base.shards.indices.contains(index) ? base.shards[index] : nil
            // A snapshot is used only if it is newer than `rival`. If the base is of the same state and lacks this
            // shard, there is none. If it is of another state with fewer shards, its last shard dates it.
            let rival = (set.continues(base) ? saved : saved ?? base.shards.last)?.record
            problems += set.problems[index]
            for snapshot in snapshots {
                if let rival, !(snapshot.record.isDaemonsWork && snapshot.record.follows(state: rival)) { continue }
                let isSameState = snapshot.record.genesis.id == saved?.record.genesis.id
                do throws(SnapshotFailure) {
                    people.addMerges(of: try snapshot.load(versions: versions).engine, isSameState: isSameState)
                    chosen[index] = snapshot
                    break
                } catch { problems.append("shard \(index): \(error.text)") }
            }
        }
        if chosen.isEmpty { return }
        hasBaseShards = set.continues(base) || set.shards.count == base.partitions
        count = max(set.shards.count, hasBaseShards ? base.partitions : 0)
    }

    /// Whether the shard is the base's, or a later batch of it. Only then do the base's offsets apply to it.
    func continuesBase(_ index: Int) -> Bool {
        guard hasBaseShards, index < base.partitions else { return false }
        return chosen[index].map { $0.record.genesis.id == base.shards[index].record.genesis.id } ?? true
    }
}
