// Tests JSON string escaping. The encoder examines eight bytes at a time, so every byte is tried at every position.
import Codec
import Model
import Testing

@Suite struct JSONTextTests {
    /// Escapes one character at a time, following RFC 8259.
    private static func expected(_ text: String) -> String {
        text.unicodeScalars.map { scalar in
            switch scalar {
            case "\"": "\\\""
            case "\\": "\\\\"
            case "\n": "\\n"
            case "\r": "\\r"
            case "\t": "\\t"
            case "\u{0}"..."\u{1F}", "\u{7F}":
                "\\u00" + (scalar.value < 16 ? "0" : "") + String(scalar.value, radix: 16)
            default: String(scalar)
            }
        }.joined()
    }

    private static func written(_ text: String) -> String {
        let buffer = ByteBuffer(capacity: 16)
        buffer.appendJSON(text)
        return String(decoding: buffer.bytes, as: UTF8.self)
    }

    @Test func escapesSpecialCharactersAtEveryPosition() {
        let scalars = (0..<256).compactMap { Unicode.Scalar($0) } + ["客", "🛒", "\u{2028}"]
        for length in [1, 2, 7, 8, 9, 15, 16, 17, 24] {
            for position in 0..<length {
                for scalar in scalars {
                    let text =
                        String(repeating: "!", count: position) + String(scalar)
                        + String(repeating: "~", count: length - position - 1)
                    #expect(JSONTextTests.written(text) == "\"" + JSONTextTests.expected(text) + "\"")
                }
            }
        }
        #expect(JSONTextTests.written("") == "\"\"")
    }

    /// Puts bytes that need escaping next to the nearest byte values that do not. The encoder tests eight bytes with
    /// one subtraction, and a borrow from one byte must not change the result for the next.
    @Test func adjacentBytesDoNotAffectEscaping() {
        for one in [" ", "!", "#", "[", "]", "~", "\u{80}", "\"", "\\", "\u{1F}", "\u{7F}"] {
            for other in [" ", "!", "#", "[", "]", "~", "\u{80}", "\"", "\\", "\u{1F}", "\u{7F}"] {
                let text = "ab" + one + other + "cdef" + other + one
                #expect(JSONTextTests.written(text) == "\"" + JSONTextTests.expected(text) + "\"")
            }
        }
    }
}
