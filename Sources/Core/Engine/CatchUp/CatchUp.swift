// The state of an engine that was restored from a backup and reads the gap, the time between the backup and the
// restore, for a second time. Its encoding is described in docs/development/formats/snapshot.md.
import Model

final class CatchUp {
    typealias Record = (key: Digest, value: [UInt8])

    /// Begins a snapshot chunk that holds records. No customer has this ordinal.
    static let chunkMark = UInt32.max

    let restoredAt: Int64
    /// False if some of the gap's events could not be read.
    let isComplete: Bool
    /// True after a recount, whose announcements describe the whole of the old state (see Engine+Recount).
    let isRecount: Bool
    /// Whether a merge is announced if only subscribers know its id. The restores of 0.4.0 lack this, so that their
    /// batches replay unchanged.
    var announcesEarlyMerges = true
    /// Whether the gap is read without its imports (see Engine+UndoneImport).
    var undoesImports = false
    /// Present if a recount has deleted imported orders (see Engine+ImportWait).
    var importWait: ImportWait?
    /// The time of the latest published decision.
    var publishedUpTo = Int64.min
    /// The time since which each playbook is known to have had its trigger, by `Ruleset.triggerKey`.
    var playbookStarts: [String: Int64] = [:]
    /// The time of the first published decision under each rules version. Only the restore itself has these.
    var versionStarts: [String: Int64] = [:]
    /// The customers below this ordinal have yet to be reconciled. It is nil until the gap has been read.
    var cursor: Int?
    /// Each id's encoded announcements. The keys are digests, because some of the ids have been erased.
    var records: [Digest: [UInt8]] = [:]
    /// The number of records according to the header, while a snapshot is restored.
    private(set) var expectedRecords = 0
    /// The published ids that are not in the backup, if inputs may be lost.
    var newcomers: Set<[UInt8]> = []
    var sortedNewcomers: [[UInt8]] { newcomers.sorted { $0.lexicographicallyPrecedes($1) } }
    /// The erased ids of which subscribers still hold a state (see `Engine.noteErased`).
    var lingering: Set<[UInt8]> = []
    var sortedLingering: [[UInt8]] { lingering.sorted { $0.lexicographicallyPrecedes($1) } }
    /// The ids to reconcile at the end of this slice, because the cursor may have passed them.
    var latecomers: [[UInt8]] = []
    /// The time of the merge, while its survivor resumes.
    var mergedAt: Int64?
    /// True while the engine emits the differences, which must not be withheld.
    var isAnnouncing = false

    init(restoredAt: Int64, isComplete: Bool, isRecount: Bool = false) {
        (self.restoredAt, self.isComplete, self.isRecount) = (restoredAt, isComplete, isRecount)
    }

    /// True while the catch-up must go on for those who wait for an import.
    var hasAwaitedIDs: Bool {
        guard let importWait else { return false }
        return importWait.isOver ? !newcomers.isEmpty : !importWait.expected.isEmpty
    }

    func expectation(of id: UnsafeRawBufferPointer) -> ImportWait.Expectation? { importWait?.expected[key(id)] }

    /// Returns true if the id is corrected as after a recount. A restore does that for those who wait for an import.
    func recounts(_ key: Digest) -> Bool { isRecount || importWait?.expected[key] != nil }

    /// Returns true if subscribers know nothing of a subject without an announcement.
    func knowsAllAnnouncements(of key: Digest) -> Bool { isComplete && recounts(key) }

    func key(_ id: UnsafeRawBufferPointer) -> Digest { Digest(of: id, seed: UInt64(bitPattern: restoredAt)) }

    /// Returns true if the id's changes are withheld, and it enters no playbook.
    func holds(_ key: Digest) -> Bool { cursor == nil || records[key] != nil }

    /// Returns the time before which a playbook ignores its triggers.
    func start(of triggerKey: String) -> Int64 {
        playbookStarts[triggerKey] ?? (isRecount ? publishedUpTo + 1 : restoredAt)
    }

    subscript(key: Digest) -> [Announcement] {
        get { records[key]?.withUnsafeBytes { try? .init(encoded: $0) } ?? [] }
        set { records[key] = newValue.encoded }
    }

    // MARK: Resharding

    /// Divides what is known of the newcomers and of `awaited`. Before a recount's first slice, that is everything.
    func divided(among shards: Range<Int32>, by placement: Engine.Placement, awaited: [[UInt8]]) -> [CatchUp] {
        let parts = shards.map { _ in CatchUp(restoredAt: restoredAt, isComplete: isComplete, isRecount: true) }
        for part in parts { part.publishedUpTo = publishedUpTo }
        for id in newcomers.union(awaited) {
            parts[Int(id.withUnsafeBytes(placement) - shards.lowerBound)].copy(id, from: self)
        }
        return parts
    }

    /// Adds an id as a newcomer, with what another catch-up knows of it.
    func copy(_ id: [UInt8], from other: CatchUp) {
        let (ownKey, otherKey) = (id.withUnsafeBytes(key), id.withUnsafeBytes(other.key))
        newcomers.insert(id)
        records[ownKey] = other.records[otherKey]
        guard let wait = other.importWait, let expectation = wait.expected[otherKey] else { return }
        if importWait == nil { importWait = ImportWait(patience: wait.patience, filesEnd: wait.filesEnd) }
        importWait?.expected[ownKey] = expectation
    }

    /// Adds another part of the same recount.
    func add(_ part: CatchUp) {
        publishedUpTo = max(publishedUpTo, part.publishedUpTo)
        for id in part.newcomers { copy(id, from: part) }
    }

    // MARK: Snapshots

    var sortedRecords: [Record] { records.sorted { ($0.key.high, $0.key.low) < ($1.key.high, $1.key.low) } }

    func appendHeader(to buffer: ByteBuffer) {
        buffer.append(restoredAt)
        var flags = UInt8(isComplete ? 1 : 0) | (isRecount ? 2 : 0) | (announcesEarlyMerges ? 4 : 0)
        if importWait != nil { flags |= 8 }
        if !lingering.isEmpty { flags |= 16 }
        if undoesImports { flags |= 32 }
        buffer.append(flags)
        for number in [publishedUpTo, Int64(cursor ?? -1), Int64(records.count)] { buffer.append(number) }
        buffer.append(UInt32(playbookStarts.count))
        for name in playbookStarts.keys.sorted() {
            buffer.appendLengthPrefixed(name)
            buffer.append(start(of: name))
        }
        buffer.append(UInt32(newcomers.count))
        for id in sortedNewcomers { buffer.appendShortText(id) }
        importWait?.append(to: buffer)
        if !lingering.isEmpty { buffer.append(UInt32(lingering.count)) }
        for id in sortedLingering { buffer.appendShortText(id) }
    }

    convenience init(header reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        let (restoredAt, flags) = try (reader.read(Int64.self), reader.read(UInt8.self))
        self.init(restoredAt: restoredAt, isComplete: flags & 1 != 0, isRecount: flags & 2 != 0)
        announcesEarlyMerges = flags & 4 != 0
        undoesImports = flags & 32 != 0
        publishedUpTo = try reader.read()
        let position: Int = try reader.read()
        (cursor, expectedRecords) = (position < 0 ? nil : position, try reader.read())
        for _ in 0..<(try reader.read(UInt32.self)) {
            let name = try reader.readString()
            playbookStarts[name] = try reader.read(Int64.self)
        }
        for _ in 0..<(try reader.read(UInt32.self)) { newcomers.insert(try reader.readShortText()) }
        if flags & 8 != 0 { importWait = try ImportWait(&reader) }
        if flags & 16 != 0 {
            for _ in 0..<(try reader.read(UInt32.self)) { lingering.insert(try reader.readShortText()) }
        }
        guard flags <= 63, position >= -1, publishedUpTo <= Limits.latestTime else {
            throw .init(offset: reader.offset)
        }
    }

    /// Moves about `limit` bytes of `records` into an empty chunk.
    static func appendChunk(of records: inout [Record], to chunk: ByteBuffer, limit: Int) {
        chunk.append(chunkMark)
        while let record = records.popLast() {
            chunk.append(record.key)
            record.value.withUnsafeBytes(chunk.appendLengthPrefixed)
            if chunk.count >= limit { return }
        }
    }

    static func isChunk(_ bytes: UnsafeRawBufferPointer) -> Bool {
        bytes.count > 4 && bytes.loadUnaligned(as: UInt32.self) == chunkMark
    }

    func restore(chunk: UnsafeRawBufferPointer) throws(ByteReader.CorruptDataError) {
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: chunk[4...]))
        while reader.remaining > 0 {
            let key = try reader.readDigest()
            self[key] = try .init(encoded: reader.readLengthPrefixed())
        }
    }
}
