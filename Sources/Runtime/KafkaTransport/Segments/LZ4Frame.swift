// Decompresses an LZ4 frame, the format in which rfmd's producers write record batches.
internal import CLZ4
import Model

package enum LZ4Frame {
    /// The limit on the decompressed size, which keeps a corrupt frame from exhausting memory. No Kafka record batch is
    /// this large.
    private static let maxBytes = 1 << 30
    private static let stepBytes = 64 << 10

    /// Replaces the contents of `output` with the decompressed frame.
    package static func decompress(_ frame: UnsafeRawBufferPointer, into output: ByteBuffer) throws(ByteReader
        .CorruptDataError)
    {
        output.removeAll()
        var context: OpaquePointer?
        guard let start = frame.baseAddress, LZ4F_createDecompressionContext(&context, UInt32(LZ4F_VERSION)) == 0 else {
            throw .init(offset: 0)
        }
        defer { LZ4F_freeDecompressionContext(context) }
        // The library returns 0 at the end of the frame.
        var (offset, result) = (0, 1)
        while result != 0 {
            var (read, written) = (frame.count - offset, stepBytes)
            let before = output.count
            result = LZ4F_decompress(context, output.extend(stepBytes), &written, start + offset, &read, nil)
            guard LZ4F_isError(result) == 0, read + written > 0, before < maxBytes else { throw .init(offset: offset) }
            output.truncate(to: before + written)
            offset += read
        }
    }
}
