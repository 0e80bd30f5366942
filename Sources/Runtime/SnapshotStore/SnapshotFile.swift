// A snapshot file that is open for reading. Its contents are trusted only after their checksum has been verified.
import Glibc
import Model
import Worker

final class SnapshotFile {
    let identity: SnapshotIdentity
    private let source: PositionalReader
    let footer: SnapshotFooter
    /// The byte range of the chunks.
    private let content: Range<Int>
    private let headerDigest: Digest

    /// Opens the file and verifies its header and footer. Returns nil if the file does not exist.
    init?(_ path: String, _ calls: FileCalls) throws(SnapshotFailure) {
        guard let source = try PositionalReader(path, calls) else { return nil }
        self.source = source
        let start: Int
        (identity, headerDigest, start) = try SnapshotFile.readHeader(source)
        let end = max(start, source.size - SnapshotFormat.footerBytes)
        let buffer = ByteBuffer(capacity: SnapshotFormat.footerBytes)
        try source.read(end, SnapshotFormat.footerBytes, into: buffer)
        footer = try source.reportingCorruption { () throws(Corruption) in
            try SnapshotFooter(buffer.bytes, size: source.size)
        }
        content = start..<end
    }

    static func readHeader(_ source: PositionalReader) throws(SnapshotFailure) -> (
        SnapshotIdentity, Digest, Int
    ) {
        let buffer = ByteBuffer(capacity: 4_096)
        try source.read(0, SnapshotFormat.fixedHeaderBytes, into: buffer)
        let prelude = try source.reportingCorruption { () throws(Corruption) in
            try SnapshotFormat.prelude(
                UnsafeRawBufferPointer(rebasing: buffer.bytes.prefix(SnapshotFormat.preludeBytes)))
        }
        switch prelude {
        case .current: break
        case .newer(let version): throw .tooNew(file: source.path, version: version)
        case .older(let version):
            throw source.damaged("its format \(version) is too old for this version of rfmd", at: 8)
        }
        let length = PositionalReader.length(buffer, at: SnapshotFormat.preludeBytes)
        guard length <= Limits.snapshotIdentityBytes else {
            throw source.damaged("the header length is out of range", at: SnapshotFormat.preludeBytes)
        }
        let headerBytes = SnapshotFormat.fixedHeaderBytes + length + SnapshotFormat.digestBytes
        try source.read(0, headerBytes, into: buffer)
        let (identity, digest) = try source.reportingCorruption { () throws(Corruption) in
            try SnapshotFormat.identity(buffer.bytes)
        }
        return (identity, digest, headerBytes)
    }

    var path: String { source.path }
    var size: Int { source.size }

    func headerBytes() throws(SnapshotFailure) -> ByteBuffer {
        let buffer = ByteBuffer(capacity: content.lowerBound)
        try source.read(0, content.lowerBound, into: buffer)
        return buffer
    }

    /// Verifies the checksums of all chunks without decompressing them.
    func verify() throws(SnapshotFailure) {
        var chunks = chunks()
        let chunk = ByteBuffer(capacity: 1 << 16)
        while try chunks.next(into: chunk) != nil {}
    }

    /// Returns an iterator that starts at the first chunk.
    func chunks() -> ChunkIterator { ChunkIterator(source, footer, content, headerDigest) }
}

/// Iterates over the compressed chunks of a file. Only one thread at a time may use it.
struct ChunkIterator {
    private let source: PositionalReader
    /// Nil for a file that is still being written, or whose writer died.
    private let footer: SnapshotFooter?
    private let end: Int
    private var offset: Int
    private var chain: ChunkChain

    init(_ source: PositionalReader, _ footer: SnapshotFooter?, _ content: Range<Int>, _ headerDigest: Digest) {
        self.source = source
        self.footer = footer
        offset = content.lowerBound
        end = content.upperBound
        chain = ChunkChain(after: headerDigest)
    }

    /// Describes a chunk that has been read.
    struct ChunkInfo {
        /// The chunk's offset in the file.
        var offset: Int
    }

    /// Reads the next chunk, including its header, into `chunk` and verifies its digest. After the last chunk, it
    /// checks the totals against the footer and returns nil.
    mutating func next(into chunk: ByteBuffer) throws(SnapshotFailure) -> ChunkInfo? {
        if offset >= end {
            guard let footer else { return nil }
            guard chain.matches(footer) else { throw source.damaged("the chunks do not match the footer", at: end) }
            return nil
        }
        let remaining = end - offset
        guard remaining >= SnapshotFormat.chunkHeaderBytes else {
            throw source.damaged("a chunk is truncated", at: offset)
        }
        try source.read(offset, SnapshotFormat.chunkHeaderBytes, into: chunk)
        let compressedBytes = PositionalReader.length(chunk, at: SnapshotFormat.digestBytes)
        // Never allocate more than the rest of the file, or more than the largest possible chunk.
        guard compressedBytes <= min(remaining - SnapshotFormat.chunkHeaderBytes, Compressor.maxCompressedBytes) else {
            throw source.damaged("a chunk length is out of range", at: offset)
        }
        try source.read(offset, SnapshotFormat.chunkHeaderBytes + compressedBytes, into: chunk)
        guard chain.add(chunk.bytes) else { throw source.damaged("a chunk does not match its checksum", at: offset) }
        let info = ChunkInfo(offset: offset)
        offset += chunk.count
        return info
    }

    /// Decompresses a chunk that `next` has read, and replaces `content` with the result.
    func decompress(
        _ chunk: ByteBuffer, _ info: ChunkInfo, with decompressor: Decompressor, into content: ByteBuffer
    ) throws(SnapshotFailure) {
        guard decompressor.decompress(chunk: chunk.bytes, into: content) else {
            throw source.damaged("a chunk cannot be decompressed", at: info.offset)
        }
    }
}

/// Reads a file at given offsets with pread(2). If the file is truncated while it is open, a read past the new end
/// fails.
final class PositionalReader {
    let path: String
    let size: Int
    private let descriptor: Descriptor
    private let calls: FileCalls

    /// Returns nil if the file does not exist.
    init?(_ path: String, _ calls: FileCalls) throws(SnapshotFailure) {
        guard let descriptor = Descriptor(path, O_RDONLY, calls) else {
            if errno == ENOENT { return nil }
            throw .failed("cannot be opened", path)
        }
        guard let status = descriptor.status else { throw .failed("cannot be opened", path) }
        guard status.isFile else { throw .damaged(file: path, reason: "this is not a regular file") }
        self.path = path
        self.descriptor = descriptor
        self.calls = calls
        size = status.size
        calls.advise(descriptor.rawValue, POSIX_FADV_SEQUENTIAL)
    }

    /// Replaces the contents of `buffer` with exactly `length` bytes from `offset`.
    func read(_ offset: Int, _ length: Int, into buffer: ByteBuffer) throws(SnapshotFailure) {
        guard length <= size - offset else { throw damaged("the file is truncated", at: size) }
        buffer.removeAll()
        while buffer.count < length {
            let done = buffer.count
            let count = buffer.appendBytes(atMost: length - done) {
                calls.pread(descriptor.rawValue, $0, length - done, offset + done)
            }
            if count == 0 { throw damaged("the file is truncated", at: offset + done) }
            if count < 0 && errno != EINTR { throw .failed("cannot be read", path) }
        }
    }

    /// Decodes a four-byte length from `buffer`.
    static func length(_ buffer: ByteBuffer, at offset: Int) -> Int { Int(number(buffer, at: offset) as UInt32) }

    static func number<Number: FixedWidthInteger & BitwiseCopyable>(_ buffer: ByteBuffer, at offset: Int) -> Number {
        precondition(offset + MemoryLayout<Number>.size <= buffer.count)
        return Number(littleEndian: buffer.bytes.loadUnaligned(fromByteOffset: offset, as: Number.self))
    }

    func damaged(_ reason: String, at offset: Int) -> SnapshotFailure {
        .damaged(file: path, reason: "\(reason) (byte \(offset) of \(size))")
    }

    func reportingCorruption<Result>(_ body: () throws(Corruption) -> Result) throws(SnapshotFailure) -> Result {
        do throws(Corruption) { return try body() } catch { throw damaged(error.reason, at: error.offset) }
    }
}
