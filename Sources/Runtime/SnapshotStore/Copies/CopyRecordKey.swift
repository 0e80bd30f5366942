// The key of a record in the topic of snapshot copies. The values of a copy's records, without its seal, are the bytes
// of a snapshot file (docs/development/formats/snapshot-copy.md).
import Model

package struct CopyRecordKey: Equatable {
    package enum Kind: UInt8 {
        case header, chunk, footer
        /// Ends a copy whose other records have been read back and verified. Its value is the file's header again.
        case seal
    }

    private static let format: UInt8 = 1

    package var kind: Kind
    /// True if the next record of this copy continues the same header, chunk or footer.
    var isContinued = false
    /// The number of this copy's records before this one.
    var index: Int64 = 0
    /// No record of this copy has a lower offset.
    var firstOffset: Int64
    var id: UInt64
    /// When the copy was begun, in wall-clock ms.
    var writtenAt: Int64
    var genesis: Digest
    var batch: UInt64
    package var group: String

    var encoded: [UInt8] {
        let buffer = ByteBuffer()
        buffer.append(Self.format)
        buffer.append(kind.rawValue)
        buffer.append(UInt8(isContinued ? 1 : 0))
        buffer.append(index)
        buffer.append(firstOffset)
        buffer.append(id)
        buffer.append(writtenAt)
        buffer.append(genesis)
        buffer.append(batch)
        buffer.appendLengthPrefixed(group)
        return buffer.array
    }
}

extension CopyRecordKey {
    /// Returns nil for the key of another program's record, or of a later format.
    package init?(_ bytes: UnsafeRawBufferPointer?) {
        guard let bytes else { return nil }
        var reader = ByteReader(bytes)
        do throws(ByteReader.CorruptDataError) {
            guard try reader.read() == Self.format, let kind = Kind(rawValue: try reader.read()) else { return nil }
            self.kind = kind
            isContinued = try reader.read(UInt8.self) != 0
            index = try reader.read()
            firstOffset = try reader.read()
            id = try reader.read()
            writtenAt = try reader.read()
            genesis = try reader.readDigest()
            batch = try reader.read()
            group = try reader.readString()
        } catch { return nil }
        guard reader.remaining == 0, index >= 0, firstOffset >= 0, writtenAt >= 0 else { return nil }
    }
}
