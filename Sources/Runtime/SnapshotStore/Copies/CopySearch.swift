// Unpacks every record of the topic of copies so that a caller can search the contents. This includes the records of
// copies that are unfinished or partly deleted, as a broker's segment files hold them.
import Model

package struct CopySearch {
    private let decompressor = Decompressor()
    private let content = ByteBuffer()
    /// The records so far of each copy's current chunk, by the copy's id.
    private var unfinished: [UInt64: ByteBuffer] = [:]

    package init() {}

    /// Takes the next record of a partition. Calls `body` with the chunk that it completes, decompressed if possible.
    /// Where a chunk cannot be decompressed, its raw bytes still show much of its text.
    package mutating func add(
        key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?, _ body: (UnsafeRawBufferPointer) -> Void
    ) {
        guard let value else { return }
        guard let key = CopyRecordKey(key) else { return body(value) }
        guard key.kind == .chunk else { return }
        let chunk = unfinished.removeValue(forKey: key.id) ?? ByteBuffer()
        chunk.append(contentsOf: value)
        if key.isContinued {
            unfinished[key.id] = chunk
        } else {
            body(decompressor?.decompress(chunk: chunk.bytes, into: content) == true ? content.bytes : chunk.bytes)
        }
    }

    /// Calls `body` with the raw bytes of the chunks whose end has not come.
    package mutating func finish(_ body: (UnsafeRawBufferPointer) -> Void) {
        for chunk in unfinished.values { body(chunk.bytes) }
        unfinished = [:]
    }
}
