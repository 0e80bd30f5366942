// Unites the copies of `rfm.versions` and `rfm.erased` from a backup, its origin and the restored cluster. Any of them
// may be the newest, so their values are compared.
import Codec
import Intake
import Model
import Worker

struct LastingRecords {
    private var versions: [VersionsRecord.Key: VersionsRecord] = [:]
    /// The keys of the fits, oldest first. Their order decides which one is in force.
    private var fitKeys: [VersionsRecord.Key] = []
    private var edits: EditLog
    var erased = ErasedList()
    private let group: String

    init(group: String) { (self.group, edits) = (group, EditLog(group: group)) }

    init(group: String, _ cluster: any RestoreCluster, versions: String?, erased: String?, writer: String) throws {
        self.init(group: group)
        if let versions { try cluster.scan(versions) { record, _ in add(record, of: .versions, writer: writer) } }
        if let erased { try cluster.scan(erased) { record, _ in add(record, of: .erased, writer: writer) } }
    }

    /// Adds the next record of a topic. Only the keys of the group `writer` are kept, under the restored group's name.
    mutating func add(_ record: CopiedRecord, of topic: BackupTopic, writer: String) {
        if topic == .erased { return record.withBytes { erased.load(key: $0, value: $1) } }
        if let record = VersionsRecord(key: record.key, value: record.value, group: writer) { add(record) }
    }

    mutating func add(_ record: VersionsRecord) {
        guard record.isLasting else { return }
        if case .edit = record.key { return edits.add(record) }
        versions[record.key] = record.value == nil ? nil : record
        if case .fit = record.key { fitKeys = fitKeys.filter { $0 != record.key } + [record.key] }
    }

    mutating func unite(with other: LastingRecords) {
        erased.unite(with: other.erased)
        edits.unite(with: other.edits)
        let hasNewerFit = other.lastFitTime > lastFitTime
        let (older, newer) = hasNewerFit ? (fitKeys, other.fitKeys) : (other.fitKeys, fitKeys)
        fitKeys = older.filter { !newer.contains($0) } + newer
        versions.merge(other.versions) { own, other in hasNewerFit ? own.merged(with: other) : other.merged(with: own) }
    }

    private var lastFitTime: Int64 { fitKeys.compactMap { versions[$0]?.fit }.last?.publishedAt ?? .min }

    /// The records other than edits, in the order in which they are written.
    private var records: [VersionsRecord] {
        let others = versions.values.filter { !fitKeys.contains($0.key) }
        let sorted = others.map { (text: $0.key.text(group: group), record: $0) }.sorted { $0.text < $1.text }
        return sorted.map(\.record) + fitKeys.compactMap { versions[$0] }
    }

    var published: PublishedState {
        var published = PublishedState(group: group)
        // Adding the fits a second time puts them in order.
        for record in versions.values + fitKeys.compactMap({ versions[$0] }) { published.add(record) }
        published.edits = edits
        return published
    }

    /// Returns the version that events call `name` in their `rules_version`.
    func version(named name: String) -> Version? {
        let record = versions.values.first {
            guard case .rules(let digest) = $0.key else { return false }
            return !name.isEmpty && digest.description.hasPrefix(name)
        }
        return record?.version
    }

    var ledger: ContactLedger {
        let ledger = ContactLedger(group: group)
        records.forEach(ledger.load)
        return ledger
    }

    /// Writes the records that `stored`, the present contents of the topics, lacks. Every fit is written again, because
    /// the order of the fits decides which one is in force.
    func write(over stored: LastingRecords, _ topics: OutputTopics, _ writer: RecordWriter) throws {
        for record in records where record != stored.versions[record.key] || fitKeys.contains(record.key) {
            let (key, value) = record.encoded(group: group)
            try writer.add((key, value), to: topics.versions)
        }
        // A revision's key must not be written twice. Its nonce is enough for that here, because a repeated restore
        // skips the revisions that an earlier run has committed.
        for revision in edits.revisions where revision.number > stored.edits.head {
            let (key, value) = edits.record(of: revision, id: revision.nonce)
            try writer.add((key, value), to: topics.versions)
        }
        for (key, value) in erased.records(missingFrom: stored.erased) {
            try writer.add((key, value), to: topics.erased)
        }
    }
}

extension CopiedRecord {
    package var intakeState: IntakeStateRecord? {
        withBytes { key, value in key.flatMap { .init(key: $0, value: value) } }
    }
    package var control: ControlRecord? { withBytes { ControlRecord($1) } }
}
