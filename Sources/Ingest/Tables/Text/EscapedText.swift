// Decodes the escapes in the strings of an XLSX workbook (ST_Xstring in ECMA-376 part 1, 22.9.2.19).

/// `_xHHHH_` stands for one UTF-16 code unit, such as `_x000D_` for a carriage return. If literal text looks like an
/// escape, its first underscore is written as `_x005F_`.
enum EscapedText {
    private static let escapeLength = 7

    static func unescaped(_ text: String) -> String {
        var bytes = Array(text.utf8)
        unescape(&bytes, from: 0)
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Decodes the UTF-8 text from `start` to the end of `bytes`.
    static func unescape(_ bytes: inout [UInt8], from start: Int) {
        guard let first = bytes[start...].firstIndex(of: UInt8(ascii: "_")) else { return }
        var rest = Array(bytes[first...])[...]
        bytes.removeSubrange(first...)
        while !rest.isEmpty {
            // Consecutive escapes are decoded together, because they may form a surrogate pair.
            var units: [UInt16] = []
            while let unit = codeUnit(rest) {
                units.append(unit)
                rest = rest.dropFirst(escapeLength)
            }
            if units.isEmpty {
                bytes.append(rest.removeFirst())
            } else {
                bytes += String(decoding: units, as: UTF16.self).utf8
            }
        }
    }

    /// Returns the code unit of the escape at the start of `text`, or nil if there is none.
    private static func codeUnit(_ text: ArraySlice<UInt8>) -> UInt16? {
        let start = text.startIndex
        guard text.count >= escapeLength, text[start] == UInt8(ascii: "_"), text[start + 1] == UInt8(ascii: "x"),
            text[start + escapeLength - 1] == UInt8(ascii: "_")
        else { return nil }
        let digits = String(decoding: text[(start + 2)..<(start + escapeLength - 1)], as: UTF8.self)
        return digits.allSatisfy(\.isHexDigit) ? UInt16(digits, radix: 16) : nil
    }
}
