// Reads the records in a segment file on a broker's disk. These include records that no consumer can fetch, because
// they were aborted or lie before the start of the log.
import Glibc
import Model

package enum SegmentFile {
    package typealias Visitor = (_ key: UnsafeRawBufferPointer?, _ value: UnsafeRawBufferPointer?) -> Void

    /// The size of a record batch's prefix, which holds its offset and its length. The byte positions below are
    /// relative to the end of this prefix.
    private static let prefixBytes = 12
    private static let (magicPosition, attributesPosition, recordsPosition) = (4, 10, 49)

    /// Calls `body` with each record. A file that the broker has deleted in the meantime counts as empty.
    package static func read(_ path: String, _ body: Visitor) throws(TextFailure) {
        guard let file = fopen(path, "re") else {
            if errno == ENOENT { return }
            throw TextFailure(text: String(cString: strerror(errno)))
        }
        defer { fclose(file) }
        try read(file: file, body)
    }

    package static func read(file: UnsafeMutablePointer<FILE>, _ body: Visitor) throws(TextFailure) {
        let (batch, records) = (ByteBuffer(), ByteBuffer())
        // The last batch may be incomplete if the broker is still writing it, and a preallocated file ends with zeros.
        while fill(batch, count: prefixBytes, from: file) {
            let length = Int(UInt32(bigEndian: batch.bytes.loadUnaligned(fromByteOffset: 8, as: UInt32.self)))
            guard length > 0, fill(batch, count: length, from: file) else { break }
            try read(batch: batch.bytes, records, body)
        }
        if ferror(file) != 0 { throw TextFailure(text: "the file cannot be read") }
    }

    /// Replaces the contents of `buffer` with the next `count` bytes, and returns false if the file has fewer. Reading
    /// in pieces keeps a corrupt length from allocating more memory than the file's size.
    private static func fill(_ buffer: ByteBuffer, count: Int, from file: UnsafeMutablePointer<FILE>) -> Bool {
        buffer.removeAll()
        while buffer.count < count {
            let wanted = min(count - buffer.count, 1 << 20)
            if buffer.appendBytes(atMost: wanted, fill: { Int(fread($0, 1, numericCast(wanted), file)) }) < wanted {
                return false
            }
        }
        return true
    }

    private static func read(batch: UnsafeRawBufferPointer, _ buffer: ByteBuffer, _ body: Visitor) throws(TextFailure) {
        guard batch.count >= recordsPosition, batch[magicPosition] == 2 else {
            throw TextFailure(text: "a batch is corrupt, or uses a format older than Kafka 0.11")
        }
        let (codec, isTransactionMarker) = (batch[attributesPosition] & 7, batch[attributesPosition] & 0x20 != 0)
        if isTransactionMarker { return }
        guard codec == 0 || codec == 3 else { throw TextFailure(text: "a batch uses a codec other than LZ4") }
        let stored = UnsafeRawBufferPointer(rebasing: batch[recordsPosition...])
        do throws(ByteReader.CorruptDataError) {
            // Compaction may leave a batch without records.
            if stored.isEmpty { return }
            if codec == 3 { try LZ4Frame.decompress(stored, into: buffer) }
            var records = ByteReader(codec == 3 ? buffer.bytes : stored)
            while records.remaining > 0, let bytes = try field(&records) {
                var record = ByteReader(bytes)
                // The attributes, the timestamp and the offset come first.
                _ = try record.read(UInt8.self)
                for _ in 0..<2 { _ = try number(&record) }
                let key = try field(&record)
                body(key, try field(&record))
            }
        } catch { throw TextFailure(text: "a batch is corrupt") }
    }

    /// Reads a length-prefixed byte string. A negative length means null.
    private static func field(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) -> UnsafeRawBufferPointer?
    {
        let length = try number(&reader)
        if length < 0 { return nil }
        return try reader.readBytes(length)
    }

    /// Reads a zigzag varint.
    private static func number(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) -> Int {
        var value: UInt = 0
        for shift in stride(from: 0, to: 64, by: 7) {
            let byte = try reader.read(UInt8.self)
            value |= UInt(byte & 0x7F) << shift
            if byte < 0x80 { return Int(value >> 1) ^ -Int(value & 1) }
        }
        throw .init(offset: reader.offset)
    }
}
