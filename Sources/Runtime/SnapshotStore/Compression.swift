// zstd compression of snapshot chunks. One context is reused for a whole file.
import CZstd
import Model

/// Compresses chunks and frames them as they are stored in the file.
final class Compressor {
    /// A fast level, because the state is mostly numbers and the writer must keep up with the worker. Compared with
    /// level 1, compression takes half the time, decompression takes two thirds of the time, and files are 10% larger
    /// (docs/development/performance.md).
    private static let level: Int32 = -2
    /// The maximum size of a compressed chunk, in bytes.
    static let maxCompressedBytes = ZSTD_compressBound(Limits.snapshotChunkBytes)
    private let context: OpaquePointer
    private var buffer: UnsafeMutableRawBufferPointer

    /// Fails if zstd cannot allocate a context.
    init?() {
        guard let context = ZSTD_createCCtx() else { return nil }
        self.context = context
        buffer = .allocate(byteCount: 1 << 16, alignment: 16)
    }

    deinit {
        ZSTD_freeCCtx(context)
        buffer.deallocate()
    }

    /// Returns the compressed chunk, including its header, along with the chunk's digest. Returns nil if zstd fails.
    /// The bytes are valid until the next call.
    func chunk(_ content: UnsafeRawBufferPointer, index: UInt64) -> (bytes: UnsafeRawBufferPointer, digest: Digest)? {
        let headerBytes = SnapshotFormat.chunkHeaderBytes
        let bound = ZSTD_compressBound(content.count)
        if headerBytes + bound > buffer.count {
            buffer.deallocate()
            buffer = .allocate(byteCount: headerBytes + bound, alignment: 16)
        }
        let target = UnsafeMutableRawBufferPointer(rebasing: buffer[headerBytes...])
        let compressedBytes = ZSTD_compressCCtx(
            context, target.baseAddress, target.count, content.baseAddress, content.count, Compressor.level)
        guard ZSTD_isError(compressedBytes) == 0 else { return nil }
        buffer.storeBytes(of: UInt32(compressedBytes).littleEndian, toByteOffset: 16, as: UInt32.self)
        buffer.storeBytes(of: UInt32(content.count).littleEndian, toByteOffset: 20, as: UInt32.self)
        let bytes = UnsafeRawBufferPointer(rebasing: buffer[..<(headerBytes + compressedBytes)])
        let digest = SnapshotFormat.chunkDigest(bytes, index: index)
        buffer.storeBytes(of: digest.high.littleEndian, toByteOffset: 0, as: UInt64.self)
        buffer.storeBytes(of: digest.low.littleEndian, toByteOffset: 8, as: UInt64.self)
        return (bytes, digest)
    }
}

/// Decompresses chunks.
final class Decompressor {
    private let context: OpaquePointer

    /// Fails if zstd cannot allocate a context.
    init?() {
        guard let context = ZSTD_createDCtx() else { return nil }
        self.context = context
    }

    deinit { ZSTD_freeDCtx(context) }

    /// Replaces `content` with the decompressed bytes of a chunk that includes its header. Returns false unless it
    /// decompresses to exactly the length that the header states.
    func decompress(chunk: UnsafeRawBufferPointer, into content: ByteBuffer) -> Bool {
        guard let length = SnapshotFormat.lengths(ofChunk: chunk)?.content, length <= Limits.snapshotChunkBytes else {
            return false
        }
        let compressed = UnsafeRawBufferPointer(rebasing: chunk.dropFirst(SnapshotFormat.chunkHeaderBytes))
        content.removeAll()
        // Check before allocating, because a corrupt file may claim any length.
        guard ZSTD_getFrameContentSize(compressed.baseAddress, compressed.count) == UInt64(length) else { return false }
        let decompressed = ZSTD_decompressDCtx(
            context, content.extend(length), length, compressed.baseAddress, compressed.count)
        return ZSTD_isError(decompressed) == 0 && decompressed == length
    }
}
