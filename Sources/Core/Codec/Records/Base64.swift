// Encodes and decodes base64 in the standard alphabet of RFC 4648, using libsodium.
import CSodium
import Model

package enum Base64 {
    package static func append(_ bytes: UnsafeRawBufferPointer, to text: ByteBuffer) {
        guard let start = bytes.baseAddress else { return }
        let size = sodium_base64_encoded_len(bytes.count, sodium_base64_VARIANT_ORIGINAL)
        sodium_bin2base64(text.extend(size), size, start, bytes.count, sodium_base64_VARIANT_ORIGINAL)
        // libsodium ends the text with a zero byte.
        text.truncate(to: text.count - 1)
    }

    package static func encode(_ bytes: some Sequence<UInt8>) -> String {
        ByteBuffer.text { text in Array(bytes).withUnsafeBytes { append($0, to: text) } }
    }

    /// Encodes bytes in lines of 76 characters, as MIME requires (RFC 2045).
    package static func lines(_ bytes: [UInt8]) -> String {
        stride(from: 0, to: bytes.count, by: 57).reduce(into: "") { $0 += encode(bytes[$1...].prefix(57)) + "\n" }
    }

    /// Decodes a key or a signature. Padding is ignored, and the unused bits of the last digit must be zero.
    package static func decodeKey(_ text: some Sequence<UInt8>) -> [UInt8]? {
        var digits = Array(text)
        while digits.last == UInt8(ascii: "=") { digits.removeLast() }
        var (bytes, count) = ([UInt8](repeating: 0, count: digits.count), 0)
        let code = sodium_base642bin(
            &bytes, bytes.count, digits, digits.count, nil, &count, nil, sodium_base64_VARIANT_ORIGINAL_NO_PADDING)
        return code == 0 ? Array(bytes.prefix(count)) : nil
    }

    /// Decodes a record's value, which must not be empty. Padding must be complete or absent. Unused bits are ignored.
    package static func decodeValue(_ text: some Sequence<UInt8>) -> [UInt8]? {
        var digits = Array(text)
        if digits.count % 4 == 0 { for _ in 0..<2 where digits.last == UInt8(ascii: "=") { digits.removeLast() } }
        // libsodium 1.0.18 takes bytes outside ASCII for digits.
        guard !digits.isEmpty, digits.count % 4 != 1, digits.allSatisfy({ $0 < 0x80 }) else { return nil }
        // Filling up with zero digits moves the unused bits into a byte that is dropped.
        let filler = 4 - digits.count % 4
        return decodeKey(digits + repeatElement(UInt8(ascii: "A"), count: filler))?.dropLast(min(filler, 3))
    }
}
