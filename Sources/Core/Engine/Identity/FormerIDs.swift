// Remembers the ids that were merged into each customer of a shard, so that queries can look a customer up by a former
// id.
import Model

struct FormerIDs {
    private var byOrdinal: [Int: [[UInt8]]] = [:]
    private var ordinals: [[UInt8]: Int] = [:]
    /// The number of bytes that the ids add to the shard's state, as `StateSize` counts them.
    private(set) var size = 0

    @inline(__always)
    func contains(_ ordinal: Int) -> Bool { size > 0 && byOrdinal[ordinal] != nil }

    func ordinal(of id: UnsafeRawBufferPointer) -> Int? { size > 0 ? ordinals[Array(id)] : nil }

    /// The former ids of the customer with this ordinal (their index in the customer table), in byte order.
    subscript(ordinal: Int) -> [[UInt8]] {
        get { byOrdinal[ordinal] ?? [] }
        set {
            for id in self[ordinal] {
                ordinals[id] = nil
                size -= StateSize.formerID(length: id.count)
            }
            for id in newValue {
                ordinals[id] = ordinal
                size += StateSize.formerID(length: id.count)
            }
            byOrdinal[ordinal] = newValue.isEmpty ? nil : newValue
        }
    }

    static func sorted(_ ids: [[UInt8]]) -> [[UInt8]] { Set(ids).sorted { $0.lexicographicallyPrecedes($1) } }

    static func append(_ ids: [[UInt8]], to buffer: ByteBuffer) { for id in ids { buffer.appendShortText(id) } }

    /// Decodes the ids that `append` wrote. Throws if they are malformed, too many, repeated or not sorted.
    static func decode(_ bytes: UnsafeRawBufferPointer) throws(ByteReader.CorruptDataError) -> [[UInt8]] {
        var (reader, ids) = (ByteReader(bytes), [[UInt8]]())
        while reader.remaining > 0 { ids.append(try reader.readShortText()) }
        guard ids.count <= Limits.idsPerCustomer, ids == sorted(ids) else { throw .init(offset: 0) }
        return ids
    }
}

extension ByteBuffer {
    /// Appends a length byte and then the text, which must be 1 to 255 bytes long.
    func appendShortText(_ text: [UInt8]) {
        append(UInt8(text.count))
        append(contentsOf: text)
    }
}

extension ByteReader {
    mutating func readShortText() throws(CorruptDataError) -> [UInt8] {
        let text = Array(try readBytes(Int(try read(UInt8.self))))
        if text.isEmpty { throw CorruptDataError(offset: offset) }
        return text
    }
}

extension Engine {
    /// Returns the ordinal of the customer who has this current or former id.
    package func ordinal(ofAnyID id: [UInt8]) -> Int? {
        id.isEmpty ? nil : id.withUnsafeBytes { table.find($0, hash: table.hash($0)) ?? formerIDs.ordinal(of: $0) }
    }
}

extension CustomerReader {
    package func ordinal(ofAnyID id: [UInt8]) -> Int? { engine.ordinal(ofAnyID: id) }

    /// Returns the ordinal of the customer into whom this id was merged, if they are in this shard.
    package func ordinal(ofFormerID id: UnsafeRawBufferPointer) -> Int? { engine.formerIDs.ordinal(of: id) }

    package func formerIDs(of ordinal: Int) -> [[UInt8]] { engine.formerIDs[ordinal] }

    /// Returns the customer's present id, followed by their former ids.
    package func allIDs(of ordinal: Int) -> [[UInt8]] { [withID(ordinal) { Array($0) }] + formerIDs(of: ordinal) }

    /// Returns true while a merge into this customer is under way. Until it ends, the customer keeps their pre-merge
    /// segments and warnings, and a new customer is in no segment yet.
    package func isBeingMerged(_ ordinal: Int) -> Bool {
        !engine.suspensions.isEmpty && withID(ordinal) { engine.suspensions[Array($0)] != nil }
    }
}
