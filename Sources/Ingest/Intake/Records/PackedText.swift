// Texts that hold a document: JSON as it is, URL-encoded or as base64, and the fields of a form.
import Codec
import Model

enum PackedText {
    /// The JSON that `text` holds, which may be `text` itself; nil if it holds none that can be told.
    static func json(in text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        let text = text.trimmed
        return isJSON(text) ? text : nil
    }

    /// The JSON that `text` packs in one of the ways above; nil if it packs none.
    static func unpacked(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        let text = text.trimmed
        guard let first = text.first, text.count >= 2 else { return nil }
        if first == UInt8(ascii: "%") {
            let plain = withoutPercents(text[...], isForm: isForm(text))
            return plain.withUnsafeBytes({ isJSON($0.trimmed) }) ? plain : nil
        }
        return base64(text) ?? form(text)
    }

    private static func isJSON(_ text: UnsafeRawBufferPointer) -> Bool {
        text.first == UInt8(ascii: "{") || text.first == UInt8(ascii: "[") || text.first == UInt8(ascii: "\"")
    }

    // MARK: Base64

    /// `{"` and `[{`, also with a blank or a line's end behind the bracket, begin with one of these letters.
    private static func base64(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        guard text.count >= 4, text[0] == UInt8(ascii: "e") || text[0] == UInt8(ascii: "W") else { return nil }
        guard let plain = bytes(ofBase64: text) else { return nil }
        return plain.first == UInt8(ascii: "{") || plain.first == UInt8(ascii: "[") ? plain : nil
    }

    /// With either of its alphabets.
    static func bytes(ofBase64 text: UnsafeRawBufferPointer) -> [UInt8]? {
        PackedData.unpacked(
            text.lazy.map {
                $0 == UInt8(ascii: "-") ? UInt8(ascii: "+") : $0 == UInt8(ascii: "_") ? UInt8(ascii: "/") : $0
            })
    }

    // MARK: URLs

    /// Forms write blanks as `+`, and every sign but these as `%XX`. Others leave `:` and `,` alone, and a `+` is one.
    private static func isForm(_ text: UnsafeRawBufferPointer) -> Bool {
        for (place, byte) in text.enumerated() {
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2A, 0x2B, 0x2D, 0x2E, 0x5F: continue
            case UInt8(ascii: "%"):
                if place + 2 < text.count, text[place + 1] == 0x32, text[place + 2] == 0x30 { return false }
            default: return false
            }
        }
        return true
    }

    private static func withoutPercents(_ text: UnsafeRawBufferPointer.SubSequence, isForm: Bool) -> [UInt8] {
        var plain: [UInt8] = []
        plain.reserveCapacity(text.count)
        var at = text.startIndex
        while at < text.endIndex {
            if text[at] == UInt8(ascii: "%"), at + 2 < text.endIndex, let high = digit(text[at + 1]),
                let low = digit(text[at + 2])
            {
                plain.append(high << 4 | low)
                at += 3
            } else {
                plain.append(isForm && text[at] == UInt8(ascii: "+") ? 0x20 : text[at])
                at += 1
            }
        }
        return plain
    }

    private static func digit(_ byte: UInt8) -> UInt8? {
        switch byte {
        case 0x30...0x39: byte - 0x30
        case 0x41...0x46: byte - 0x41 + 10
        case 0x61...0x66: byte - 0x61 + 10
        default: nil
        }
    }

    // MARK: Forms

    /// `a=b&c=d` as an object of texts. What holds a blank is a sentence.
    private static func form(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        guard let sign = text.firstIndex(of: UInt8(ascii: "=")), sign > 0, !text.contains(where: { $0 <= 0x20 }) else {
            return nil
        }
        let object = ByteBuffer(capacity: text.count + 64)
        for part in text.split(separator: UInt8(ascii: "&")) {
            guard let sign = part.firstIndex(of: UInt8(ascii: "=")) else { return nil }
            object.append(object.count == 0 ? UInt8(ascii: "{") : UInt8(ascii: ","))
            withoutPercents(part[..<sign], isForm: true).withUnsafeBytes(object.appendJSON)
            object.append(UInt8(ascii: ":"))
            withoutPercents(part[(sign + 1)...], isForm: true).withUnsafeBytes(object.appendJSON)
        }
        object.append(UInt8(ascii: "}"))
        return object.array
    }
}
