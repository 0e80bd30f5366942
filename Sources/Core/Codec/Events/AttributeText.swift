// Escapes a customer id for use in a CloudEvents attribute. Attributes must not contain control characters or Unicode
// noncharacters.
import Model

enum AttributeText {
    /// Returns `id` with the forbidden characters percent-encoded, or nil if it has none. `id` must be valid UTF-8.
    @inline(__always)
    static func replacement(of id: UnsafeRawBufferPointer) -> [UInt8]? {
        var maxOffset: UInt8 = 0
        for byte in id { maxOffset = max(maxOffset, byte &- 0x20) }
        return maxOffset <= 0x7E - 0x20 ? nil : escaped(id)
    }

    /// The slow path, for ids that are not all printable ASCII. Most of them just contain non-ASCII letters.
    private static func escaped(_ id: UnsafeRawBufferPointer) -> [UInt8]? {
        let text = String(decoding: id, as: UTF8.self)
        if text.unicodeScalars.allSatisfy({ isAllowed($0.value) }) { return nil }
        return text.unicodeScalars.flatMap { (isAllowed($0.value) ? String($0) : String($0).percentEncoded).utf8 }
    }

    private static func isAllowed(_ scalar: UInt32) -> Bool {
        scalar >= 0x20 && !(0x7F...0x9F ~= scalar) && !(0xFDD0...0xFDEF ~= scalar) && scalar & 0xFFFE != 0xFFFE
    }
}
