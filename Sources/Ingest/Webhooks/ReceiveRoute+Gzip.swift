// Unpacks the body of a webhook that was compressed with gzip.
import CZlib

extension ReceiveRoute {
    /// The size at which RudderStack's Python library closes a batch.
    package static let maxUnpackedBytes = 4 << 20
    /// How many times its own size a body may unpack to while its route is throttled.
    static let throttledRatio = 32

    /// Returns nil if the body is not compressed. The header alone does not decide that, because some senders put a
    /// character set there, and a proxy may have unpacked the body already.
    static func unpacked(_ body: [UInt8], encoding: String?, isThrottled: Bool) throws(Refusal) -> [UInt8]? {
        let encoding = encoding?.lowercased() ?? ""
        if ["br", "compress", "deflate", "zstd"].contains(encoding) { throw .unsupportedEncoding }
        guard encoding.hasSuffix("gzip"), body.starts(with: [0x1F, 0x8B]) else { return nil }
        let limit = isThrottled ? min(body.count * throttledRatio, maxUnpackedBytes) : maxUnpackedBytes
        // zlib stops when this buffer is full, and the pages that it does not reach cost nothing.
        let output = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: limit + 1)
        defer { output.deallocate() }
        let (count, isComplete) = body.withUnsafeBufferPointer { unpack($0, into: output) }
        if count > maxUnpackedBytes { throw .tooLarge }
        if count > limit { throw .throttled }
        guard isComplete else { throw .badEncoding }
        return Array(output[..<count])
    }

    private static func unpack(_ input: UnsafeBufferPointer<UInt8>, into output: UnsafeMutableBufferPointer<UInt8>)
        -> (count: Int, isComplete: Bool)
    {
        var stream = z_stream()
        (stream.next_in, stream.avail_in) = (UnsafeMutablePointer(mutating: input.baseAddress), UInt32(input.count))
        (stream.next_out, stream.avail_out) = (output.baseAddress, UInt32(output.count))
        // The stream must keep its address. Adding 16 to the window's size selects gzip's header and checksum.
        return withUnsafeMutablePointer(to: &stream) { stream in
            guard inflateInit2_(stream, MAX_WBITS + 16, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK
            else { return (0, false) }
            defer { inflateEnd(stream) }
            var code = inflate(stream, Z_FINISH)
            // A gzip file may consist of several members.
            while code == Z_STREAM_END && stream.pointee.avail_in > 0 {
                inflateReset(stream)
                code = inflate(stream, Z_FINISH)
            }
            return (output.count - Int(stream.pointee.avail_out), code == Z_STREAM_END)
        }
    }
}
