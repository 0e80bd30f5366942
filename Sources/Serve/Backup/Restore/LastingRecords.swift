// Unites the copies of `rfm.versions` and `rfm.erased` from a backup, its origin and the restored cluster. Any of them
// may be the newest, so their values are compared.
import Codec
import Intake
import Model
import Worker

struct LastingRecords {
    private var versions: [[UInt8]: [UInt8]] = [:]
    /// The keys of the fits, oldest first. Their order decides which one is in force.
    private var fitKeys: [[UInt8]] = []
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
        guard let key = record.key, let colon = key.lastIndex(of: UInt8(ascii: ":")) else { return }
        switch Array(key[...colon]) {
        case Array("\(Version.kind):".utf8): versions[key] = record.value
        case ContactLedger.key(group: writer):
            versions[ContactLedger.key(group: group) + key[(colon + 1)...]] = record.value
        case Array(FitRecord.keyPrefix(group: writer).utf8):
            let key = Array(FitRecord.keyPrefix(group: group).utf8) + key[(colon + 1)...]
            versions[key] = record.value
            fitKeys = fitKeys.filter { $0 != key } + [key]
        case Array(EditLog.keyPrefix(group: writer).utf8):
            let key = Array(EditLog.keyPrefix(group: group).utf8) + key[(colon + 1)...]
            CopiedRecord(key: key, value: record.value).withBytes { edits.add(key: $0, value: $1) }
        default: return
        }
    }

    mutating func unite(with other: LastingRecords) {
        erased.unite(with: other.erased)
        edits.unite(with: other.edits)
        let isNewer = other.fits.records.first?.publishedAt ?? .min > fits.records.first?.publishedAt ?? .min
        let (older, newer) = isNewer ? (fitKeys, other.fitKeys) : (other.fitKeys, fitKeys)
        fitKeys = older.filter { !newer.contains($0) } + newer
        for (key, value) in other.versions {
            guard let own = versions.updateValue(value, forKey: key), own != value else { continue }
            let histories = [own, value].compactMap { $0.withUnsafeBytes { ContactHistory(encoded: $0) } }
            let numbers = [own, value].map { UInt64(String(decoding: $0, as: UTF8.self)) ?? 0 }
            if !histories.isEmpty { versions[key] = histories.reduce(into: ContactHistory()) { $0.add($1) }.encoded }
            if numbers[0] > numbers[1] || fitKeys.contains(key) && !isNewer { versions[key] = own }
        }
    }

    private func forEach(_ keys: [[UInt8]], _ body: (UnsafeRawBufferPointer?, UnsafeRawBufferPointer?) -> Void) {
        for key in keys { CopiedRecord(key: key, value: versions[key]).withBytes(body) }
    }

    private var orderedKeys: [[UInt8]] {
        versions.keys.filter { !fitKeys.contains($0) }.sorted { $0.lexicographicallyPrecedes($1) } + fitKeys
    }

    var fits: PublishedFits {
        var fits = PublishedFits(group: group)
        forEach(Array(versions.keys) + fitKeys) {
            fits.add(RawRecord(offset: 0, timestamp: nil, key: $0, value: $1, message: nil))
        }
        fits.edits = edits
        return fits
    }

    /// Returns the version that events call `name` in their `rules_version`.
    func version(named name: String) -> Version? {
        let prefix = Array("\(Version.kind):\(name)".utf8)
        let record = versions.first { !name.isEmpty && $0.key.starts(with: prefix) }
        return record?.value.withUnsafeBytes { Version(encoded: $0) }
    }

    var ledger: ContactLedger {
        let ledger = ContactLedger(group: group)
        forEach(orderedKeys) { ledger.load(key: $0, value: $1) }
        return ledger
    }

    /// Writes what the topics lack.
    func write(over stored: LastingRecords, _ topics: OutputTopics, _ writer: RecordWriter) throws {
        for key in orderedKeys where versions[key] != stored.versions[key] || fitKeys.contains(key) {
            try writer.add((key, versions[key]), to: topics.versions)
        }
        // A repeated restore finds the revisions that were committed, so the nonce is unique enough as an id.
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
