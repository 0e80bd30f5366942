// Packs the constant JSON fragments of output events into a single byte array.
import Model

/// The byte array is built once for each rules version. Events then copy their constant parts from it in as few pieces
/// as possible.
struct JSONFragments {
    /// The location of one piece in `bytes`.
    struct Piece {
        fileprivate var start: Int
        fileprivate var count: Int

        static let none = Piece(start: 0, count: 0)
    }

    private(set) var bytes: [UInt8] = []

    mutating func add(_ text: String) -> Piece {
        defer { bytes += Array(text.utf8) }
        return Piece(start: bytes.count, count: text.utf8.count)
    }

    /// Returns `text` as a JSON string.
    static func json(_ text: String) -> String {
        let buffer = ByteBuffer(capacity: 64)
        buffer.appendJSON(text)
        return String(decoding: buffer.bytes, as: UTF8.self)
    }
}

/// A borrowed view of the bytes of `JSONFragments`, used while an event is written.
struct JSONFragmentBytes {
    private let base: UnsafeRawBufferPointer

    @inline(__always)
    init(_ base: UnsafeRawBufferPointer) { self.base = base }

    @inline(__always)
    subscript(piece: JSONFragments.Piece) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: base[piece.start..<piece.start + piece.count])
    }
}
