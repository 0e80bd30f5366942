// Decodes documents that are embedded in strings: plain, URL-encoded or base64 JSON, and form fields.
import Codec
import Model

package enum EmbeddedDocument {
    /// Returns the trimmed `text` if it starts like JSON, and nil otherwise.
    static func json(in text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        let text = text.trimmed
        return isJSON(text) ? text : nil
    }

    /// Decodes URL encoding, base64 or form fields to JSON. Returns nil if `text` is none of these.
    static func decoded(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        let text = text.trimmed
        guard let first = text.first, text.count >= 2 else { return nil }
        if first == UInt8(ascii: "%") {
            let decodedBytes = PercentEncoding.decode(text[...], isForm: isForm(text))
            return decodedBytes.withUnsafeBytes({ isJSON($0.trimmed) }) ? decodedBytes : nil
        }
        return base64(text) ?? form(text)
    }

    private static func isJSON(_ text: UnsafeRawBufferPointer) -> Bool {
        text.first == UInt8(ascii: "{") || text.first == UInt8(ascii: "[") || text.first == UInt8(ascii: "\"")
    }

    // MARK: Base64

    /// Decodes base64 that contains JSON. The encodings of `{"` and `[{` start with `e` and `W`, even if a space or a
    /// line break follows the bracket.
    private static func base64(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        guard text.count >= 4, text[0] == UInt8(ascii: "e") || text[0] == UInt8(ascii: "W") else { return nil }
        guard let decodedBytes = bytes(ofBase64: text) else { return nil }
        return decodedBytes.first == UInt8(ascii: "{") || decodedBytes.first == UInt8(ascii: "[") ? decodedBytes : nil
    }

    /// Decodes base64 in either the standard or the URL-safe alphabet.
    package static func bytes(ofBase64 text: UnsafeRawBufferPointer) -> [UInt8]? {
        Base64.decodeValue(
            text.lazy.map {
                $0 == UInt8(ascii: "-") ? UInt8(ascii: "+") : $0 == UInt8(ascii: "_") ? UInt8(ascii: "/") : $0
            })
    }

    // MARK: URLs

    /// Returns true if `text` looks form-encoded. Form encoding writes a space as `+` and escapes everything except the
    /// characters listed below as `%XX`. Other encoders leave `:` and `,` unescaped, write a space as `%20`, and treat
    /// `+` as a literal plus sign.
    private static func isForm(_ text: UnsafeRawBufferPointer) -> Bool {
        for (index, byte) in text.enumerated() {
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2A, 0x2B, 0x2D, 0x2E, 0x5F: continue
            case UInt8(ascii: "%"):
                if index + 2 < text.count, text[index + 1] == 0x32, text[index + 2] == 0x30 { return false }
            default: return false
            }
        }
        return true
    }

    // MARK: Forms

    /// Converts `a=b&c=d` to a JSON object of strings. Text that contains whitespace is treated as prose, not as a
    /// form.
    private static func form(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        guard let equalsIndex = text.firstIndex(of: UInt8(ascii: "=")), equalsIndex > 0,
            !text.contains(where: { $0 <= 0x20 })
        else {
            return nil
        }
        let object = ByteBuffer(capacity: text.count + 64)
        for part in text.split(separator: UInt8(ascii: "&")) {
            guard let equalsIndex = part.firstIndex(of: UInt8(ascii: "=")) else { return nil }
            object.append(object.count == 0 ? UInt8(ascii: "{") : UInt8(ascii: ","))
            PercentEncoding.decode(part[..<equalsIndex], isForm: true).withUnsafeBytes(object.appendJSON)
            object.append(UInt8(ascii: ":"))
            PercentEncoding.decode(part[(equalsIndex + 1)...], isForm: true).withUnsafeBytes(object.appendJSON)
        }
        object.append(UInt8(ascii: "}"))
        return object.array
    }
}
