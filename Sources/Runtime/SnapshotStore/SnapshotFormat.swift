// The layout of a snapshot file, apart from the contents of its chunks. See docs/development/formats/snapshot.md.
import Model
import Worker

/// The reason why a file is corrupt, and the offset of the invalid bytes.
struct Corruption: Error {
    var reason: String
    var offset: Int
}

enum SnapshotFormat {
    static let version: UInt32 = 5
    /// The oldest format version that can be read. Each later version only adds optional fields, entry kinds and
    /// sections.
    static let oldestVersion: UInt32 = 2
    /// The size of the prelude: magic number, format version and their checksum. Its layout never changes, so that an
    /// older rfmd can recognise a newer format.
    static let preludeBytes = 16
    /// The combined size of the prelude and the identity's length field.
    static let fixedHeaderBytes = preludeBytes + 4
    static let digestBytes = 16
    /// The size of a chunk header: digest, compressed length and uncompressed length.
    static let chunkHeaderBytes = digestBytes + 8
    static let footerBytes = 64

    // In little-endian byte order, these spell "RFMDSNAP" and "RFMDSEND".
    static let magic: UInt64 = 0x5041_4E53_444D_4652
    static let footerMagic: UInt64 = 0x444E_4553_444D_4652

    enum Prelude: Equatable {
        case current
        case newer(UInt32)
        case older(UInt32)
    }

    // MARK: Header

    /// Encodes the file header. It holds the snapshot's identity, which says whose state the file captures and after
    /// which committed batch. Returns nil if the identity is longer than `Limits.snapshotIdentityBytes`.
    static func header(_ identity: SnapshotIdentity) -> ByteBuffer? {
        let buffer = ByteBuffer(capacity: 4_096)
        buffer.append(magic)
        buffer.append(version)
        buffer.append(checksum(buffer.bytes))
        buffer.append(UInt32(0))
        buffer.append(identity.batch)
        buffer.append(identity.chain)
        buffer.append(identity.shard)
        buffer.appendLengthPrefixed(identity.group)
        buffer.append(UInt32(identity.topics.count))
        for topic in identity.topics { buffer.appendLengthPrefixed(topic) }
        identity.journalRecord.withUnsafeBytes { buffer.appendLengthPrefixed($0) }
        let length = buffer.count - fixedHeaderBytes
        guard length <= Limits.snapshotIdentityBytes else { return nil }
        buffer.replace(at: preludeBytes, with: UInt32(length))
        buffer.append(Digest(of: buffer.bytes))
        return buffer
    }

    private static func checksum(_ bytes: UnsafeRawBufferPointer) -> UInt32 {
        UInt32(truncatingIfNeeded: Digest(of: UnsafeRawBufferPointer(rebasing: bytes.prefix(12))).low)
    }

    /// Decodes the first `preludeBytes` of a file.
    static func prelude(_ bytes: UnsafeRawBufferPointer) throws(Corruption) -> Prelude {
        do throws(ByteReader.CorruptDataError) {
            var reader = ByteReader(bytes)
            let found: UInt64 = try reader.read()
            let version: UInt32 = try reader.read()
            let checksum: UInt32 = try reader.read()
            guard found == magic else { throw ByteReader.CorruptDataError(offset: 0) }
            guard checksum == SnapshotFormat.checksum(bytes), version > 0 else {
                throw ByteReader.CorruptDataError(offset: 8)
            }
            if version > SnapshotFormat.version { return .newer(version) }
            if version < SnapshotFormat.oldestVersion { return .older(version) }
            return .current
        } catch { throw Corruption(reason: "this is not the beginning of a snapshot", offset: error.offset) }
    }

    /// Verifies and decodes a complete header. The caller has already checked its prelude.
    static func identity(_ header: UnsafeRawBufferPointer) throws(Corruption) -> (SnapshotIdentity, digest: Digest) {
        do throws(ByteReader.CorruptDataError) {
            let digestedBytes = UnsafeRawBufferPointer(rebasing: header.dropLast(digestBytes))
            var digestReader = ByteReader(UnsafeRawBufferPointer(rebasing: header.suffix(digestBytes)))
            let digest = try digestReader.readDigest()
            guard digest == Digest(of: digestedBytes) else { throw ByteReader.CorruptDataError(offset: 0) }
            var reader = ByteReader(digestedBytes)
            _ = try reader.readBytes(fixedHeaderBytes)
            let batch: UInt64 = try reader.read()
            let chain = try reader.readDigest()
            let shard: Int32 = try reader.read()
            let group = try reader.readString()
            var topics: [String] = []
            for _ in 0..<(try reader.read(UInt32.self)) { topics.append(try reader.readString()) }
            let record = [UInt8](try reader.readLengthPrefixed())
            guard reader.remaining == 0 else { throw ByteReader.CorruptDataError(offset: reader.offset) }
            return (
                SnapshotIdentity(
                    group: group, topics: topics, shard: shard, batch: batch, chain: chain, journalRecord: record),
                digest
            )
        } catch { throw Corruption(reason: "the header is corrupt", offset: error.offset) }
    }

    /// Verifies and decodes a header that is in memory. `name` stands for the file in messages.
    static func decodeHeader(_ bytes: UnsafeRawBufferPointer, of name: String) throws(SnapshotFailure) -> (
        identity: SnapshotIdentity, digest: Digest
    ) {
        let version: UInt32
        do throws(Corruption) {
            guard case .newer(let newer) = try prelude(bytes) else { return try identity(bytes) }
            version = newer
        } catch { throw .damaged(file: name, reason: error.reason) }
        throw .tooNew(file: name, version: version)
    }

    // MARK: Chunks

    /// Returns the lengths that a chunk's header states, or nil if the header is incomplete.
    static func lengths(ofChunk bytes: UnsafeRawBufferPointer) -> (compressed: Int, content: Int)? {
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes.dropFirst(digestBytes)))
        guard let compressed: UInt32 = try? reader.read(), let content: UInt32 = try? reader.read() else { return nil }
        return (Int(compressed), Int(content))
    }

    /// Returns the digest of a chunk, which covers all its bytes after the digest field. The chunk's index is part of
    /// the seed, so swapped chunks are detected.
    static func chunkDigest(_ bytes: UnsafeRawBufferPointer, index: UInt64) -> Digest {
        Digest(of: UnsafeRawBufferPointer(rebasing: bytes.dropFirst(digestBytes)), seed: index + 1)
    }

    /// Folds `next` into the running digest of the header and all chunks.
    static func chain(_ digest: Digest, _ next: Digest) -> Digest {
        withUnsafeBytes(
            of: (digest.high.littleEndian, digest.low.littleEndian, next.high.littleEndian, next.low.littleEndian)
        ) {
            Digest(of: $0)
        }
    }
}

/// The totals of the chunks that have been verified so far.
struct ChunkChain {
    private var chunks: UInt64 = 0
    /// The uncompressed size of those chunks.
    private var contentBytes: UInt64 = 0
    private var digest: Digest

    init(after headerDigest: Digest) { digest = headerDigest }

    /// Adds the next chunk, including its header. Returns false if it does not match its checksum.
    mutating func add(_ chunk: UnsafeRawBufferPointer) -> Bool {
        var reader = ByteReader(chunk)
        guard let expected = try? reader.readDigest(), let lengths = SnapshotFormat.lengths(ofChunk: chunk),
            expected == SnapshotFormat.chunkDigest(chunk, index: chunks)
        else { return false }
        digest = SnapshotFormat.chain(digest, expected)
        contentBytes += UInt64(lengths.content)
        chunks += 1
        return true
    }

    func matches(_ footer: SnapshotFooter) -> Bool {
        footer.chunks == chunks && footer.contentBytes == contentBytes && footer.digest == digest
    }
}

/// The end of a snapshot file. Its totals show whether the rest of the file is complete.
struct SnapshotFooter: Equatable {
    var chunks: UInt64
    /// The size of the file, including this footer.
    var fileBytes: UInt64
    /// The total uncompressed size of all chunks.
    var contentBytes: UInt64
    /// The chained digest of the header and all chunks.
    var digest: Digest

    init(chunks: UInt64, fileBytes: UInt64, contentBytes: UInt64, digest: Digest) {
        self.chunks = chunks
        self.fileBytes = fileBytes
        self.contentBytes = contentBytes
        self.digest = digest
    }

    var encoded: ByteBuffer {
        let buffer = ByteBuffer(capacity: SnapshotFormat.footerBytes)
        buffer.append(SnapshotFormat.footerMagic)
        buffer.append(chunks)
        buffer.append(fileBytes)
        buffer.append(contentBytes)
        buffer.append(digest)
        buffer.append(Digest(of: buffer.bytes))
        return buffer
    }

    /// Verifies and decodes the footer from the last bytes of a file. `size` is the size of the file.
    init(_ bytes: UnsafeRawBufferPointer, size: Int) throws(Corruption) {
        do throws(ByteReader.CorruptDataError) {
            var reader = ByteReader(bytes)
            let magic: UInt64 = try reader.read()
            chunks = try reader.read()
            fileBytes = try reader.read()
            contentBytes = try reader.read()
            digest = try reader.readDigest()
            let expectedDigest = Digest(of: UnsafeRawBufferPointer(rebasing: bytes.prefix(reader.offset)))
            guard magic == SnapshotFormat.footerMagic, try reader.readDigest() == expectedDigest,
                fileBytes == UInt64(size)
            else {
                throw ByteReader.CorruptDataError(offset: 0)
            }
        } catch {
            throw Corruption(reason: "the end of the snapshot is missing", offset: size - bytes.count + error.offset)
        }
    }
}
