// Lets a scan of a shard span several queries. An ordinal (a customer's index in the shard) is valid only during one
// query, because the last customer takes the ordinal of one who is merged or erased. Such a scan therefore remembers
// ids.
import Engine

/// The ids that a shard had at one moment, in chunks.
struct CustomerIDList: Sendable {
    /// Each chunk holds its ids back to back, each after a byte with its length.
    private let chunks: [[UInt8]]

    init(_ reader: CustomerReader, chunkSize: Int) {
        chunks = stride(from: 0, to: reader.customerCount, by: chunkSize).map { first -> [UInt8] in
            var chunk: [UInt8] = []
            for ordinal in first..<min(first + chunkSize, reader.customerCount) {
                reader.withID(ordinal) { id in
                    chunk.append(UInt8(id.count))
                    chunk.append(contentsOf: id)
                }
            }
            return chunk
        }
    }

    var chunkCount: Int { chunks.count }

    /// Returns the present ordinals of a chunk's customers, without those who have been removed. A chunk beyond the last
    /// one is empty.
    func ordinals(inChunk index: Int, _ reader: CustomerReader) -> [Int] {
        guard index < chunks.count else { return [] }
        return chunks[index].withUnsafeBytes { bytes -> [Int] in
            var (ordinals, start) = ([Int](), 0)
            while start < bytes.count {
                let end = start + 1 + Int(bytes[start])
                let id = UnsafeRawBufferPointer(rebasing: bytes[(start + 1)..<end])
                if let ordinal = reader.ordinal(of: id) { ordinals.append(ordinal) }
                start = end
            }
            return ordinals
        }
    }
}
