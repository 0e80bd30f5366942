// Lets a shard scan span several queries by remembering ids instead of ordinals. An ordinal is a customer's index in
// the shard. It is valid only within one query, because the last customer takes over the ordinal of any customer who is
// merged or erased.
import Engine

/// A point-in-time copy of a shard's customer ids, in chunks.
struct CustomerIDList: Sendable {
    /// Each chunk holds its ids back to back, each prefixed with a length byte.
    private let chunks: [[UInt8]]

    init(_ reader: CustomerReader, chunkSize: Int) {
        chunks = stride(from: 0, to: reader.customerCount, by: chunkSize).map { first in
            CustomerIDList.pack(first..<min(first + chunkSize, reader.customerCount), reader)
        }
    }

    static func pack(_ ordinals: some Sequence<Int>, _ reader: CustomerReader) -> [UInt8] {
        ordinals.reduce(into: []) { chunk, ordinal in
            reader.withID(ordinal) { id in
                chunk.append(UInt8(id.count))
                chunk.append(contentsOf: id)
            }
        }
    }

    var chunkCount: Int { chunks.count }

    /// Returns the current ordinals of a chunk's customers, skipping customers who have been removed. Returns an empty
    /// array if `index` is past the last chunk.
    func ordinals(inChunk index: Int, _ reader: CustomerReader) -> [Int] {
        index < chunks.count ? CustomerIDList.ordinals(in: chunks[index], reader) : []
    }

    static func ordinals(in chunk: [UInt8], _ reader: CustomerReader) -> [Int] {
        chunk.withUnsafeBytes { bytes -> [Int] in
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
