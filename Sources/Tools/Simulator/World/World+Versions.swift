// Reads and writes the simulated `rfm.versions` and `rfm.erased` from outside a process, for audits and for the
// operator's commands.
import Codec
import Intake
import Worker

extension World {
    var erasedList: ErasedList {
        var list = ErasedList()
        for (_, entry) in cluster.committed(in: World.outputs.erased) { list.load(key: entry.key, value: entry.value) }
        return list
    }

    /// The committed records of the daemon's group, oldest first.
    var versionsRecords: [VersionsRecord] {
        cluster.committed(in: World.outputs.versions).compactMap(\.entry.versionsRecord)
    }

    var published: PublishedState {
        var published = PublishedState(group: World.group)
        for record in versionsRecords { published.add(record) }
        return published
    }

    /// Appends a record without a transaction.
    func publish(_ record: VersionsRecord.Encoded) {
        let (key, value) = (cluster.arena.store(record.key), cluster.arena.store(record.value))
        cluster.logs(of: World.outputs.versions)[0].append(LogEntry(timestamp: scheduler.now, key: key, value: value))
    }
}

extension LogEntry {
    var versionsRecord: VersionsRecord? { versionsRecord(of: World.group) }

    func versionsRecord(of group: String) -> VersionsRecord? { VersionsRecord(key: key, value: value, group: group) }
}
