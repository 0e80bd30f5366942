// The records that snapshots need in order to be of use without their cluster: the rules versions, which give meaning
// to a snapshot's bytes, the fits and edits from which those were made, and the list of erased ids. The daemon keeps
// them beside the snapshots, as a backup without shards. The contact ledger is left out, because it is large, and the
// snapshots have what it says about their customers.
import Codec
import Intake
import Model
import SnapshotStore
import Worker

package struct TopicCopy {
    package let group: String
    package let clusterID: String
    /// The number of shards, which no snapshot records.
    package let shards: Int32
    /// When the copy was last written, in ms.
    private(set) var time: Int64 = 0
    /// The records of `rfm.versions` in their order, which decides between fits and between edits.
    private(set) var versions: [VersionsRecord] = []
    private(set) var erased = ErasedList()
    private var offsets: [String: Int64] = [:]

    package init(group: String, clusterID: String, shards: Int32) {
        (self.group, self.clusterID, self.shards) = (group, clusterID, shards)
    }

    package init(_ reader: BackupReader) throws(TextFailure) {
        var records: [(BackupTopic, CopiedRecord)] = []
        while case .records(let topic, _)? = try reader.next() { try reader.records { records.append((topic, $0)) } }
        let manifest = reader.manifest
        let shards = Int32(manifest.outputs["journal"]?.count ?? 0)
        self.init(group: manifest.group, clusterID: manifest.clusterID, shards: shards)
        time = manifest.time
        for (topic, record) in records { record.withBytes { _ = add(key: $0, value: $1, of: topic) } }
    }

    /// Whether this has all the rules versions and erasures of `other`, as the same topics would at a later time.
    package func includes(_ other: TopicCopy) -> Bool {
        var united = erased
        united.unite(with: other.erased)
        return united.count == erased.count && Set(versions.map(\.key)).isSuperset(of: other.versions.map(\.key))
    }

    package var isEmpty: Bool { versions.isEmpty }

    /// Reads what was written to the topic since the last call, and returns true if that changed the copy.
    package mutating func refresh(_ topic: BackupTopic, named name: String, _ reader: any LogReader)
        throws(TransportFailure) -> Bool
    {
        let partition = TopicPartition(topic: name, partition: 0)
        let (from, end) = (offsets[name] ?? 0, try reader.range(of: partition).end)
        guard from < end else { return false }
        // Change a copy, and keep it only if the read succeeds. Otherwise a change could be applied without being
        // reported, and would never be saved.
        var (next, hasChanged) = (self, false)
        try reader.read(
            partition, from: from, end: end, progress: {},
            body: {
                if next.add(key: $0.key, value: $0.value, of: topic) { hasChanged = true }
            })
        next.offsets[name] = end
        self = next
        return hasChanged
    }

    private mutating func add(key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?, of topic: BackupTopic)
        -> Bool
    {
        if topic == .erased {
            erased.load(key: key, value: value)
            return true
        }
        guard let record = VersionsRecord(key: key, value: value, group: group) else { return false }
        switch record.key {
        case .rules where versions.contains(where: { $0.key == record.key }): return false
        case .rules, .fit, .edit, .undoneImport:
            versions.removeAll { $0.key == record.key }
            if record.value != nil { versions.append(record) }
            return true
        default: return false
        }
    }

    package func write(at time: Int64, to sink: @escaping ByteSink) throws(TextFailure) {
        let writer = try BackupWriter(time: time, group: group, sink)
        (writer.manifest.clusterID, writer.manifest.erased) = (clusterID, erased.count)
        writer.manifest.outputs["journal"] = Array(repeating: .init(offset: 0), count: Int(shards))
        try writer.write(versions.map { $0.encoded(group: group) }, of: .versions)
        try writer.write(erased.records(missingFrom: ErasedList()), of: .erased)
        try writer.finish()
    }
}

extension BackupWriter {
    /// Writes a section of records, unless there are none.
    func write(_ records: [(key: [UInt8], value: [UInt8])], of topic: BackupTopic) throws(TextFailure) {
        if !records.isEmpty { try beginRecords(topic) }
        for (key, value) in records { try append(CopiedRecord(key: key, value: value)) }
    }
}
