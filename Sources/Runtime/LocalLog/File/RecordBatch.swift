// The bytes of one row: consecutive records of one partition, with a checksum. A row per record would cost SQLite more
// than everything else that rfmd does with an event.
import Model
import SQLite
import Worker

struct RecordBatch {
    /// The positions of the header's fields. The checksum covers everything after itself.
    fileprivate enum Field {
        static let (checksum, base, appendedAt, compactedAt, usesAppendTime, records) = (0, 8, 16, 24, 32, 33)
    }

    /// A record that has this in place of a timestamp gets the time at which its batch was appended.
    fileprivate static let noTimestamp = Int64.min

    let bytes: UnsafeRawBufferPointer
    /// The last offset that the batch was appended with. Compaction may have removed that record.
    let last: Int64

    init(_ bytes: UnsafeRawBufferPointer, last: Int64, of partition: TopicPartition) throws(DatabaseFailure) {
        (self.bytes, self.last) = (bytes, last)
        guard bytes.count >= Field.records, field(Field.checksum) == Self.checksum(bytes, last: last) else {
            throw DatabaseFailure(text: "the batch up to offset \(last) of \(partition) is corrupt", isCorrupt: true)
        }
    }

    fileprivate static func checksum(_ bytes: UnsafeRawBufferPointer, last: Int64) -> Int64 {
        Int64(bitPattern: Digest(of: UnsafeRawBufferPointer(rebasing: bytes[Field.base...]), seed: UInt64(last)).low)
    }

    private func field(_ position: Int) -> Int64 {
        Int64(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: Int64.self))
    }

    /// The first offset that the batch was appended with.
    var base: Int64 { field(Field.base) }
    var appendedAt: Int64 { field(Field.appendedAt) }
    /// When compaction first kept a tombstone of this batch, or 0.
    var compactedAt: Int64 { field(Field.compactedAt) }

    struct Entry {
        let record: RawRecord
        let headers: UnsafeRawBufferPointer
        /// The whole record as it is stored.
        let encoded: UnsafeRawBufferPointer
    }

    /// `handle` becomes each record's `RawRecord.message`.
    func forEachEntry(handle: OpaquePointer? = nil, _ body: (Entry) -> Void) throws(DatabaseFailure) {
        let (base, appendedAt, usesAppendTime) = (base, appendedAt, bytes[Field.usesAppendTime] != 0)
        var reader = ByteReader(UnsafeRawBufferPointer(rebasing: bytes[Field.records...]))
        do throws(ByteReader.CorruptDataError) {
            while reader.remaining > 0 {
                let start = reader.offset
                let offset = base + Int64(try reader.read(UInt32.self))
                let stored = try reader.read(Int64.self)
                let time = usesAppendTime || stored == Self.noTimestamp ? appendedAt : stored
                let (key, value) = (try reader.readOptional(), try reader.readOptional())
                let headers = try reader.readLengthPrefixed()
                let record = RawRecord(
                    offset: offset, timestamp: time < 0 ? nil : time, key: key, value: value, message: handle)
                let encoded = UnsafeRawBufferPointer(rebasing: reader.bytes[start..<reader.offset])
                body(Entry(record: record, headers: headers, encoded: encoded))
            }
        } catch { throw DatabaseFailure(text: "the batch up to offset \(last) cannot be decoded", isCorrupt: true) }
    }

    /// Returns a sealed copy with some of the entries.
    func rewritten(with entries: [Entry], compactedAt: Int64) -> ByteBuffer {
        let copy = ByteBuffer(capacity: bytes.count)
        copy.append(contentsOf: UnsafeRawBufferPointer(rebasing: bytes[..<Field.records]))
        for entry in entries { copy.append(contentsOf: entry.encoded) }
        copy.replace(at: Field.compactedAt, with: compactedAt)
        copy.replace(at: Field.checksum, with: Self.checksum(copy.bytes, last: last))
        return copy
    }

    static func encode(_ headers: [RecordHeader]) -> [UInt8] {
        if headers.isEmpty { return [] }
        let buffer = ByteBuffer()
        for header in headers {
            buffer.appendLengthPrefixed(header.name)
            (header.value ?? []).withUnsafeBytes { buffer.appendOptional(header.value == nil ? nil : $0) }
        }
        return buffer.array
    }

    /// The checksum has vouched for the bytes.
    static func decodeHeaders(_ bytes: UnsafeRawBufferPointer) -> [RecordHeader] {
        var (reader, headers) = (ByteReader(bytes), [RecordHeader]())
        while reader.remaining > 0, let name = try? reader.readString() {
            headers.append(RecordHeader(name: name, value: (try? reader.readOptional()).map(Array.init)))
        }
        return headers
    }
}

/// A batch whose offsets are not known yet.
final class BatchBuilder {
    private let buffer = ByteBuffer()
    private(set) var count: Int64 = 0

    /// Larger batches save nothing more, and a reader must copy a whole batch to get any record of it.
    private static let targetBytes = 64 << 10

    init() {
        buffer.extend(RecordBatch.Field.records).initializeMemory(
            as: UInt8.self, repeating: 0, count: RecordBatch.Field.records)
    }

    var isFull: Bool { buffer.count >= Self.targetBytes }

    /// `headers` comes from `RecordBatch.encode`. As in librdkafka, the timestamp 0 means none.
    func add(key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?, headers: [UInt8], timestamp: Int64?) {
        buffer.append(UInt32(count))
        buffer.append(timestamp == 0 ? RecordBatch.noTimestamp : timestamp ?? RecordBatch.noTimestamp)
        buffer.appendOptional(key)
        buffer.appendOptional(value)
        headers.withUnsafeBytes { buffer.appendLengthPrefixed($0) }
        count += 1
    }

    /// Completes the header. The bytes are valid as long as the builder.
    func sealed(base: Int64, at time: Int64, usesAppendTime: Bool) -> UnsafeRawBufferPointer {
        buffer.replace(at: RecordBatch.Field.base, with: base)
        buffer.replace(at: RecordBatch.Field.appendedAt, with: time)
        buffer.replace(at: RecordBatch.Field.usesAppendTime, with: UInt8(usesAppendTime ? 1 : 0))
        buffer.replace(at: RecordBatch.Field.checksum, with: RecordBatch.checksum(buffer.bytes, last: base + count - 1))
        return buffer.bytes
    }
}

extension ByteBuffer {
    fileprivate func appendOptional(_ bytes: UnsafeRawBufferPointer?) {
        if let bytes { appendLengthPrefixed(bytes) } else { append(UInt32.max) }
    }
}

extension ByteReader {
    fileprivate mutating func readOptional() throws(CorruptDataError) -> UnsafeRawBufferPointer? {
        let length = try read(UInt32.self)
        return length == .max ? nil : try readBytes(Int(length))
    }
}
