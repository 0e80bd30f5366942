// Copies rfmd's own topics into a backup. It follows them in several rounds, to keep ahead of compaction and trimming.
import Codec
import Intake
import Model
import Worker

final class RecordCopier {
    private let reader: any WatermarkReader
    private let writer: BackupWriter
    private let isLenient: Bool
    private let progress: (String) -> Void
    private var followed: [(kind: BackupTopic, partition: TopicPartition)] = []
    /// The next offset to copy.
    private(set) var offsets: [TopicPartition: Int64] = [:]
    /// The intake's next offsets, by source.
    private(set) var positions: [String: [Int64]] = [:]
    /// The last record that the intake has read in each partition.
    private(set) var lastRecords: [TopicPartition: RecordFingerprint] = [:]
    private var published: PublishedState
    private var erased = ErasedList()
    /// The intake's records that `finish` writes, of which only the last value per key is kept. They are its progress,
    /// which changes in every transaction, and the records that name an erased id, which a later record may have
    /// removed.
    private var held: [[UInt8]: CopiedRecord] = [:]
    // The hashes of the aliases and the open merges, which the manifest counts.
    private var aliases: Set<UInt64> = []
    private var openMerges: Set<UInt64> = []

    init(_ reader: any WatermarkReader, _ writer: BackupWriter, isLenient: Bool, progress: @escaping (String) -> Void) {
        published = PublishedState(group: writer.manifest.group)
        (self.reader, self.writer, self.isLenient, self.progress) = (reader, writer, isLenient, progress)
    }

    var partitions: [TopicPartition] { followed.map(\.partition) }

    func follow(_ kind: BackupTopic, _ partition: TopicPartition?, from offset: Int64) {
        guard let partition else { return }
        followed.append((kind, partition))
        offsets[partition] = offset
    }

    /// Throws `reason`, or with `isLenient` lists it among the manifest's omissions.
    func omit(_ reason: String, or failure: (String) -> TransportFailure = TransportFailure.denied)
        throws(TransportFailure)
    {
        guard isLenient else { throw failure(reason) }
        if !writer.manifest.omissions.contains(reason) { writer.manifest.omissions.append(reason) }
    }

    /// Copies the next round: the records of each followed partition up to its offset in `ends`.
    func copy(to ends: [TopicPartition: Int64]) throws(TransportFailure) {
        for (kind, partition) in followed {
            guard let from = offsets[partition], let end = ends[partition], from < end else { continue }
            do { try writer.beginRecords(kind, partition: partition.partition) } catch { throw .fatal(error.text) }
            try reader.readSkippingDeleted(
                partition, from: from, end: end, progress: { progress(partition.topic) },
                body: {
                    (raw) throws(TransportFailure) in
                    if kind == .erased { erased.load(key: raw.key, value: raw.value) }
                    guard kind == .intake ? takeIntake(raw) : kind != .versions || takeVersions(raw) else { return }
                    let record = CopiedRecord(raw, headers: reader.headers(of: raw))
                    do throws(TextFailure) { try writer.append(record) } catch { throw .fatal(error.text) }
                })
            offsets[partition] = end
            if published.isRestoring { try omit(RestoreMarker.refusal) }
            if [.events, .relay, .requests].contains(kind), try reader.range(of: partition).first > from {
                try omit("records of \(partition) were deleted before they could be saved", or: TransportFailure.abort)
            }
        }
    }

    /// Counts a record of `rfm.versions`, and returns false if it is not to be saved.
    private func takeVersions(_ raw: RawRecord) -> Bool {
        guard let record = VersionsRecord(key: raw.key, value: raw.value, group: writer.manifest.group) else {
            return false
        }
        published.add(record)
        return record.isLasting
    }

    /// Counts a record of `rfm.intake`, and returns true if it is to be written now.
    private func takeIntake(_ raw: RawRecord) -> Bool {
        guard let key = raw.key, let record = IntakeStateRecord(key: key, value: raw.value) else { return false }
        var isHeld = record.ids.contains { erased[$0] != nil }
        switch record {
        case .readUntil, .clock, .latestRead, .watch: isHeld = true
        case .positions(let source, let offsets): (positions[source], isHeld) = (offsets, true)
        case .lastRecord(let partition, let last): (lastRecords[partition], isHeld) = (last, true)
        case .alias(let digest, let alias):
            aliases.set(digest, alias != nil)
            openMerges.set(digest, alias?.openMerge != nil)
        default: break
        }
        held[Array(key)] = isHeld ? CopiedRecord(raw) : nil
        return !isHeld
    }

    /// Writes the held records, and the counts.
    func finish() throws(TransportFailure) {
        do throws(TextFailure) {
            if !held.isEmpty { try writer.beginRecords(.intake) }
            for var record in held.values.sorted(by: { $0.offset < $1.offset }) {
                if record.intakeState?.hasErasedOwner(erased, writtenAt: record.timestamp ?? .max) == true {
                    record.value = OrderOwnerIndex.nobody
                }
                try writer.append(record)
            }
        } catch { throw .fatal(error.text) }
        (writer.manifest.aliases, writer.manifest.openMerges) = (aliases.count, openMerges.count)
        writer.manifest.fits = published.fits.records.count
        writer.manifest.erased = erased.count
    }
}

extension Set<UInt64> {
    fileprivate mutating func set(_ digest: Digest, _ isMember: Bool) {
        if isMember { insert(digest.low) } else { remove(digest.low) }
    }
}
