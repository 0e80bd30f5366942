// Reads numbers and byte strings from the front of a fuzz input. Reads past the end return zeros.
import Model

struct FuzzInputReader {
    private var rest: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) { rest = bytes }

    static let separator = "NEXT"

    /// Splits an input into several records. Unlike a length prefix, a separator survives insertions and deletions.
    static func parts(of bytes: UnsafeRawBufferPointer) -> [[UInt8]] {
        Array(bytes).split(separator: Array(separator.utf8)).map(Array.init)
    }

    var isEmpty: Bool { rest.isEmpty }

    /// The bytes that have not been consumed yet.
    var remaining: UnsafeRawBufferPointer { rest }

    mutating func byte() -> UInt8 {
        guard let first = rest.first else { return 0 }
        rest = UnsafeRawBufferPointer(rebasing: rest.dropFirst())
        return first
    }

    mutating func number<Number: FixedWidthInteger>(_ type: Number.Type = Number.self) -> Number {
        var value: Number = 0
        for shift in 0..<MemoryLayout<Number>.size { value |= Number(truncatingIfNeeded: byte()) << (8 * shift) }
        return value
    }

    mutating func digest() -> Digest { Digest(high: number(), low: number()) }

    /// Reads a length byte, followed by that many bytes.
    mutating func lengthPrefixedBytes() -> UnsafeRawBufferPointer {
        let length = min(Int(byte()), rest.count)
        let bytes = UnsafeRawBufferPointer(rebasing: rest[..<length])
        rest = UnsafeRawBufferPointer(rebasing: rest[length...])
        return bytes
    }

    mutating func text() -> String { String(decoding: lengthPrefixedBytes(), as: UTF8.self) }

    /// Reads one byte, and returns nil if it is even. Otherwise reads a value.
    mutating func optional<Value>(_ value: (inout FuzzInputReader) -> Value) -> Value? {
        byte() & 1 == 0 ? nil : value(&self)
    }
}
