// Unpacks a gzip file with zlib. The whole file is unpacked and verified before any of its rows is read.
import CZlib

package enum Gzip {
    package static func unpack(_ file: any ImportFile, as name: String, _ limit: UnpackLimit) throws(Refusal)
        -> TemporaryFile
    {
        let (unpacked, meter) = (try TemporaryFile(file.name), UnpackLimit.Meter(limit, name))
        let damaged = Refusal(
            FileProblem(.damaged, name),
            "\(name) is damaged, or was not downloaded completely: download or pack it again")
        // zlib needs the stream to keep its address.
        let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
        stream.initialize(to: z_stream())
        let output = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: 1 << 18)
        defer {
            inflateEnd(stream)
            stream.deallocate()
            output.deallocate()
        }
        // Adding 16 to the window's size selects gzip's header and checksum.
        var code = inflateInit2_(stream, MAX_WBITS + 16, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
        try file.forEachChunk { (chunk) throws(Refusal) in
            var input = chunk[...]
            while !input.isEmpty {
                // Another member may follow the end of the first, and so may zeros that pad the file.
                if code == Z_STREAM_END {
                    input = input.drop { $0 == 0 }
                    if input.isEmpty { return }
                    inflateReset(stream)
                }
                let start = UnsafeRawBufferPointer(rebasing: input).assumingMemoryBound(to: UInt8.self).baseAddress
                (stream.pointee.next_in, stream.pointee.avail_in) = (.init(mutating: start), UInt32(input.count))
                (stream.pointee.next_out, stream.pointee.avail_out) = (output.baseAddress, UInt32(output.count))
                code = inflate(stream, Z_NO_FLUSH)
                guard code == Z_OK || code == Z_STREAM_END else { throw damaged }
                let count = output.count - Int(stream.pointee.avail_out)
                try meter.reach(unpacked.size + count)
                try unpacked.append(UnsafeRawBufferPointer(start: output.baseAddress, count: count))
                input = input.suffix(Int(stream.pointee.avail_in))
            }
        }
        guard code == Z_STREAM_END else { throw damaged }
        return unpacked
    }
}
