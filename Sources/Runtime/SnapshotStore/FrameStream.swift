// A stream of frames that is written and read in order, so that it can pass through a pipe. A frame is a kind and a
// snapshot chunk. Its checksum is seeded with the previous one, which detects missing, swapped and foreign frames.
import Model

/// Writes all of the bytes.
package typealias ByteSink = (UnsafeRawBufferPointer) throws(TextFailure) -> Void
/// Fills the start of the buffer and returns the number of bytes, which is 0 only at the end.
package typealias ByteSource = (UnsafeMutableRawBufferPointer) throws(TextFailure) -> Int

private func chunkIndex(after previous: Digest, kind: UInt8) -> UInt64 { (previous.low >> 16) << 8 | UInt64(kind) }

package final class FrameWriter {
    private let sink: ByteSink
    private let compressor = Compressor()
    private var previous = Digest.zero

    package init(_ sink: @escaping ByteSink) { self.sink = sink }

    package func write(kind: UInt8, _ content: UnsafeRawBufferPointer) throws(TextFailure) {
        guard content.count <= Limits.snapshotChunkBytes,
            let chunk = compressor?.chunk(content, index: chunkIndex(after: previous, kind: kind))
        else { throw TextFailure(text: "cannot compress \(content.count) bytes") }
        try withUnsafeBytes(of: kind, sink)
        try sink(chunk.bytes)
        previous = chunk.digest
    }
}

package final class FrameReader {
    private let name: String
    private let source: ByteSource
    private let decompressor = Decompressor()
    private let chunk = ByteBuffer()
    private let decompressed = ByteBuffer()
    private var previous = Digest.zero
    /// The number of bytes read so far.
    package private(set) var offset = 0

    package init(name: String, _ source: @escaping ByteSource) { (self.name, self.source) = (name, source) }

    /// Reads bytes outside a frame. Returns fewer than `count` only at the end of the stream.
    package func bytes(_ count: Int) throws(TextFailure) -> [UInt8] {
        chunk.removeAll()
        _ = try fill(to: count)
        return chunk.array
    }

    /// Reads the next frame, verifies its checksum, and returns its kind.
    package func next() throws(TextFailure) -> UInt8 {
        let kind = try bytes(1).first
        chunk.removeAll()
        guard let kind, try fill(to: SnapshotFormat.chunkHeaderBytes) else { throw damaged("it is truncated") }
        let length = PositionalReader.length(chunk, at: SnapshotFormat.digestBytes)
        guard length <= Compressor.maxCompressedBytes else { throw damaged("a length is out of range") }
        guard try fill(to: chunk.count + length) else { throw damaged("it is truncated") }
        previous = SnapshotFormat.chunkDigest(chunk.bytes, index: chunkIndex(after: previous, kind: kind))
        var header = ByteReader(chunk.bytes)
        guard (try? header.readDigest()) == previous else { throw damaged("a checksum does not match") }
        return kind
    }

    /// Decompresses the frame that `next` has read. The bytes are valid until the next call.
    package func content() throws(TextFailure) -> UnsafeRawBufferPointer {
        guard decompressor?.decompress(chunk: chunk.bytes, into: decompressed) == true else {
            throw damaged("a frame cannot be decompressed")
        }
        return decompressed.bytes
    }

    package func damaged(_ reason: String) -> TextFailure {
        TextFailure(text: "\(name) is damaged: \(reason) (after \(offset) bytes). Use another copy or an older file")
    }

    /// Grows the buffer only as bytes arrive, because a corrupt file may claim any length.
    private func fill(to count: Int) throws(TextFailure) -> Bool {
        while chunk.count < count {
            let (start, step) = (chunk.count, min(count - chunk.count, 1 << 20))
            let read = try source(UnsafeMutableRawBufferPointer(start: chunk.extend(step), count: step))
            chunk.truncate(to: start + read)
            offset += read
            if read == 0 { return false }
        }
        return true
    }
}
