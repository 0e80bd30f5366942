// Fuzzes the snapshot file format. Any corruption must be detected. A file with valid checksums must either load
// consistently or be rejected.
import Model
import SnapshotStore
import Worker

extension FuzzTarget {
    /// If the first byte is even, the rest is a file whose checksums are repaired before it is read. Otherwise the rest
    /// supplies the content of a snapshot and describes how to corrupt it.
    static let snapshot = FuzzTarget(
        "snapshot", tokens: ["RFMDSNAP", "RFMDSEND", "rfmd", "shop.events"],
        check: { bytes throws(Finding) in
            var inputReader = FuzzInputReader(bytes)
            if inputReader.byte() & 1 == 0 {
                try SnapshotCheck().readRepaired([UInt8](inputReader.remaining))
            } else {
                try SnapshotCheck().checkCorruption(&inputReader)
            }
        })
}

struct SnapshotCheck {
    private let disk = MemoryDisk()
    private let storage: FileSnapshotStorage

    init() { storage = disk.makeStorage() }

    private func load(_ identity: SnapshotIdentity) -> Result<[[UInt8]], SnapshotFailure> {
        var chunks: [[UInt8]] = []
        do throws(SnapshotFailure) {
            try storage.load(identity) { (bytes) throws(SnapshotFailure) in chunks.append([UInt8](bytes)) }
        } catch { return .failure(error) }
        return .success(chunks)
    }

    // MARK: Corrupting a valid file

    func checkCorruption(_ inputReader: inout FuzzInputReader) throws(Finding) {
        let identity = SnapshotIdentity(
            group: inputReader.text(), topics: (0..<inputReader.byte() % 4).map { _ in inputReader.text() },
            shard: inputReader.number() & .max,
            batch: inputReader.number(), chain: inputReader.digest(),
            journalRecord: [UInt8](inputReader.lengthPrefixedBytes()))
        let chunks = (0..<inputReader.byte() % 4).map { _ in [UInt8](inputReader.lengthPrefixedBytes()) }
        guard let name = disk.publish(identity, chunks, in: storage), let bytes = disk.files[name] else {
            throw Finding("\(identity) cannot be written")
        }
        let read = load(identity)
        try Finding.require(read == .success(chunks), "the intact snapshot loads as \(read)")
        let listed = storage.list(group: identity.group, shard: identity.shard)
        try Finding.require(
            listed.usable == [identity] && listed.damaged.isEmpty, "the snapshot is not listed: \(listed)")

        var changed = bytes
        let index = Int(inputReader.number(UInt16.self)) % bytes.count
        switch inputReader.byte() % 4 {
        case 0: changed[index] ^= max(1, inputReader.byte())
        case 1: changed.removeSubrange(index...)
        case 2: changed.insert(inputReader.byte(), at: index)
        default: changed.remove(at: index)
        }
        disk.files[name] = changed
        switch load(identity) {
        case .success: throw Finding("a change at byte \(index) of \(bytes.count) was not detected")
        case .failure(.damaged(_, let reason)): try Finding.require(!reason.isEmpty, "damage without a reason")
        // The file could only look like another format version if the corruption also produced a matching 32-bit
        // checksum.
        case .failure(let failure): throw Finding("expected a damaged file, but got: \(failure.text)")
        }
    }

    // MARK: Reading an arbitrary file

    func readRepaired(_ bytes: [UInt8]) throws(Finding) {
        guard let (file, identity) = SnapshotRepair.repaired(bytes) else { return }
        guard let name = disk.publish(identity, [], in: storage) else { throw Finding("\(identity) cannot be written") }
        disk.files[name] = file
        let chunks: [[UInt8]]
        switch load(identity) {
        case .success(let read): chunks = read
        case .failure(.io(_, let reason)): throw Finding("expected a damaged file, but got: \(reason)")
        case .failure: return
        }
        // Content that loaded must survive being written and loaded again.
        disk.files[name] = nil
        guard disk.publish(identity, chunks, in: storage) == name else {
            throw Finding("the loaded content cannot be written again")
        }
        let reloaded = load(identity)
        try Finding.require(reloaded == .success(chunks), "the content changed in a round trip: \(reloaded)")
    }
}

/// Rewrites a file so that its checksums are valid. This is an independent implementation of
/// docs/development/formats/snapshot.md.
enum SnapshotRepair {
    private static let identityOffset = 20
    private static let footerBytes = 64

    /// Returns the repaired file and its identity, or nil if the identity cannot be parsed.
    static func repaired(_ bytes: [UInt8]) -> ([UInt8], SnapshotIdentity)? {
        var file = bytes
        guard file.count >= identityOffset + 16 + footerBytes else { return nil }
        file.replaceSubrange(0..<8, with: Array("RFMDSNAP".utf8))
        let check = UInt32(truncatingIfNeeded: Digest(of: Array(file[..<12])).low)
        put(check, at: 12, in: &file)
        let length = Int(number(UInt32.self, at: 16, in: file))
        let chunksOffset = identityOffset + length + 16
        guard chunksOffset + footerBytes <= file.count,
            let identity = identity(Array(file[identityOffset..<identityOffset + length]))
        else { return nil }
        var digest = Digest(of: Array(file[..<(identityOffset + length)]))
        put(digest, at: identityOffset + length, in: &file)
        let end = file.count - footerBytes
        var at = chunksOffset
        var index: UInt64 = 0
        var contentBytes: UInt64 = 0
        while end - at >= 24 {
            let stored = Int(number(UInt32.self, at: at + 16, in: file))
            guard stored <= end - at - 24 else { break }
            let chunkDigest = Digest(of: Array(file[(at + 16)..<(at + 24 + stored)]), seed: index + 1)
            put(chunkDigest, at: at, in: &file)
            digest = Digest(of: bytesOf(digest) + bytesOf(chunkDigest))
            contentBytes += UInt64(number(UInt32.self, at: at + 20, in: file))
            index += 1
            at += 24 + stored
        }
        file.replaceSubrange(end..<end + 8, with: Array("RFMDSEND".utf8))
        put(index, at: end + 8, in: &file)
        put(UInt64(file.count), at: end + 16, in: &file)
        put(contentBytes, at: end + 24, in: &file)
        put(digest, at: end + 32, in: &file)
        put(Digest(of: Array(file[end..<end + 48])), at: end + 48, in: &file)
        return (file, identity)
    }

    private static func identity(_ bytes: [UInt8]) -> SnapshotIdentity? {
        bytes.withUnsafeBytes { raw in
            do throws(ByteReader.CorruptDataError) {
                var reader = ByteReader(raw)
                let batch: UInt64 = try reader.read()
                let chain = try reader.readDigest()
                let shard: Int32 = try reader.read()
                let group = try reader.readString()
                var topics: [String] = []
                for _ in 0..<(try reader.read(UInt32.self)) { topics.append(try reader.readString()) }
                return SnapshotIdentity(
                    group: group, topics: topics, shard: shard, batch: batch, chain: chain,
                    journalRecord: [UInt8](try reader.readLengthPrefixed()))
            } catch { return nil }
        }
    }

    private static func number<Number: FixedWidthInteger>(_ type: Number.Type, at offset: Int, in file: [UInt8])
        -> Number
    {
        (0..<MemoryLayout<Number>.size).reduce(0) { $0 | Number(file[offset + $1]) << (8 * $1) }
    }

    private static func put<Number: FixedWidthInteger>(_ value: Number, at offset: Int, in file: inout [UInt8]) {
        withUnsafeBytes(of: value.littleEndian) { file.replaceSubrange(offset..<offset + $0.count, with: $0) }
    }

    private static func put(_ digest: Digest, at offset: Int, in file: inout [UInt8]) {
        file.replaceSubrange(offset..<offset + 16, with: bytesOf(digest))
    }

    private static func bytesOf(_ digest: Digest) -> [UInt8] {
        let buffer = ByteBuffer()
        buffer.append(digest)
        return buffer.array
    }
}
