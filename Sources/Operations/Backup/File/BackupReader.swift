// Reads a backup, one section after the other. Every frame is verified before it is used, but the file is known to be
// complete only once `next` has returned nil.
import Codec
import Engine
import Model
import SnapshotStore
import Worker

package final class BackupReader {
    /// The time and the group are known at once, and the other fields once `next` has returned nil.
    package private(set) var manifest = BackupManifest()
    private let name: String
    private let frames: FrameReader
    /// The kind of the frame that has been read but not used yet. It is nil after the manifest.
    private var ahead: BackupFormat.Frame?

    /// Returns true if a file is named or begins like a backup. It consumes nothing from a pipe.
    package static func isBackup(_ path: String) -> Bool {
        path.hasSuffix(BackupFormat.suffix) || StreamFile.regularFile(path, startsWith: BackupFormat.magic)
    }

    package convenience init(path: String) throws(TextFailure) {
        try self.init(name: path == "-" ? "standard input" : "'\(path)'", StreamFile.source(path))
    }

    /// Reads the header. `name` stands for the file in errors.
    package init(name: String, _ source: @escaping ByteSource) throws(TextFailure) {
        self.name = name
        frames = FrameReader(name: name, source)
        guard try frames.bytes(BackupFormat.magic.count) == BackupFormat.magic else {
            throw TextFailure(text: "\(name) is not a backup: name a file that 'rfmd backup' wrote")
        }
        try advance()
        guard ahead == .header else { throw frames.damaged("it has no header") }
        let format: UInt32 = try decode { $0.coded() }
        guard format == BackupFormat.version else { throw needsOtherRelease("has format \(format)") }
        try decode {
            _ = $0.coded(format)
            $0.code(&manifest, \.time, \.group)
            if !$0.isAtEnd { $0.code(&manifest, \.writtenShopID) }
        }
        guard BackupFormat.times.contains(manifest.time) else { throw malformed }
        try advance()
    }

    /// Returns the next section. Whatever is left of the current one is skipped without being decompressed.
    package func next() throws(TextFailure) -> BackupSection? {
        while ahead == .data { try advance() }
        let section: BackupSection
        switch ahead {
        case .records:
            let (key, partition): (String, Int32) = try decode { ($0.coded(), $0.coded()) }
            guard let topic = BackupTopic(rawValue: key), partition >= 0 else { throw malformed }
            section = .records(topic, partition: partition)
        case .shard:
            let shard = try decode { BackupShard(record: $0.coded(), version: $0.coded(), previousVersion: $0.coded()) }
            guard let shard else { throw needsOtherRelease("has a shard that this rfmd cannot decode") }
            guard shard.record.shard == manifest.shards.count else { throw malformed }
            manifest.shards.append(shard)
            section = .shard(shard)
        case .file:
            // Refuse the parts "", "." and "..", so that a file's name cannot lead a restore out of its folders.
            let path: String = try decode { $0.coded() }
            let parts = path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            if parts.contains(where: { "..".utf8.starts(with: $0) || $0.contains(0) }) { throw malformed }
            section = .file(name: path)
        case .manifest:
            try decode { manifest.code(&$0) }
            guard manifest.customersByShard.count == manifest.partitions else { throw malformed }
            guard try frames.bytes(1).isEmpty else { throw frames.damaged("other data follows its end") }
            ahead = nil
            return nil
        case nil: return nil
        case .header, .data: throw malformed
        }
        try advance()
        return section
    }

    /// Reads only as far as it must, which is to the end for a backup of a release before 0.7.0.
    package func readShopID() throws(TextFailure) -> String {
        while manifest.writtenShopID.isEmpty, try next() != nil {}
        return manifest.shopID
    }

    /// Passes on the current section in pieces: the bytes of a file, or the snapshot chunks of a shard.
    package func chunks(_ body: ByteSink) throws(TextFailure) {
        while ahead == .data {
            try body(frames.content())
            try advance()
        }
    }

    package func records(_ body: (CopiedRecord) throws(TextFailure) -> Void) throws(TextFailure) {
        try chunks { (chunk) throws(TextFailure) in
            var coder = FieldCoder(input: ByteReader(chunk))
            while coder.input.remaining > 0 {
                let record: CopiedRecord = coder.coded()
                if coder.isCorrupt { throw malformed }
                try body(record)
            }
        }
    }

    /// Copies the current section into a private file, which exists only while `body` runs.
    package func withTemporaryFile(_ body: (String) throws(TextFailure) -> Void) throws(TextFailure) {
        let folder = try ScratchFolder()
        defer { withExtendedLifetime(folder) {} }
        try StreamFile.write("\(folder.path)/file") { (sink) throws(TextFailure) in try chunks(sink) }
        try body("\(folder.path)/file")
    }

    /// Loads the shard that `next` has just returned.
    package func engine(of shard: BackupShard) throws(TextFailure) -> Engine {
        let oldRules = try? shard.previousVersion?.ruleset()
        guard let rules = try? shard.version.ruleset(), (oldRules == nil) == (shard.previousVersion == nil) else {
            throw needsOtherRelease("has rules that this rfmd does not accept")
        }
        let engine = shard.record.genesis.makeEngine(rules: rules, limits: shard.version.limits)
        func restoring(_ step: () throws(Engine.CorruptState) -> Void) throws(TextFailure) {
            do { try step() } catch { throw frames.damaged("in shard \(shard.record.shard), \(error.reason)") }
        }
        guard ahead == .data else { throw malformed }
        let header = UnsafeRawBufferPointer(rebasing: try frames.content().dropFirst(MemoryLayout<Digest>.size))
        try restoring { () throws(Engine.CorruptState) in try engine.restoreHeader(header, oldRules: oldRules) }
        try advance()
        try chunks { (chunk) throws(TextFailure) in
            try restoring { () throws(Engine.CorruptState) in try engine.restoreCustomers(chunk) }
        }
        try restoring(engine.finishRestore)
        return engine
    }

    /// Reads the rest of the file, and loads one shard at a time to prove that this build can restore it.
    package func verify() throws(TextFailure) -> BackupManifest {
        var refusals = 0
        while let section = try next() {
            switch section {
            case .shard(let shard): refusals += try engine(of: shard).countRefusingCustomers()
            case .records: try records { _ in }
            case .file: try chunks { _ in }
            }
        }
        // Release 0.4.0 stored another count, in which each alias and address of a person was a refusal of its own.
        manifest.refusals = refusals
        return manifest
    }

    private func advance() throws(TextFailure) {
        ahead = BackupFormat.Frame(rawValue: try frames.next())
        if ahead == nil { throw malformed }
    }

    private func decode<Value>(_ body: (inout FieldCoder) -> Value) throws(TextFailure) -> Value {
        var coder = FieldCoder(input: ByteReader(try frames.content()))
        let value = body(&coder)
        if coder.isCorrupt { throw malformed }
        return value
    }

    private var malformed: TextFailure { frames.damaged("a frame is malformed") }

    private func needsOtherRelease(_ reason: String) -> TextFailure {
        TextFailure(text: "\(name) \(reason): use the release of rfmd that wrote it, or a later one")
    }
}
