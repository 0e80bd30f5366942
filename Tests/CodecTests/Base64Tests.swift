// Tests the base64 encoder, and what each of the two decoders accepts.
import Codec
import Testing

@Suite struct Base64Tests {
    @Test func encodesWithPaddingAndInLines() {
        #expect(["", "f", "fo", "foo"].map { Base64.encode($0.utf8) } == ["", "Zg==", "Zm8=", "Zm9v"])
        #expect(Base64.lines(Array(repeating: 0, count: 58)) == String(repeating: "A", count: 76) + "\nAA==\n")
    }

    @Test(
        arguments: [
            ("Zg==", "f", "f"), ("Zg", "f", "f"), ("Zm8=", "fo", "fo"), ("Zm9v", "foo", "foo"), ("Zh==", "f", nil),
            ("Zm9", "fo", nil), ("Zg=", nil, "f"), ("Zm9v====", nil, "foo"), ("", nil, ""), ("Z", nil, nil),
            ("Z=g=", nil, nil), ("Zg\n", nil, nil), ("Zm9_", nil, nil),
        ] as [(String, String?, String?)])
    func decodes(text: String, value: String?, key: String?) {
        #expect(Base64.decodeValue(text.utf8) == value.map { Array($0.utf8) })
        #expect(Base64.decodeKey(text.utf8) == key.map { Array($0.utf8) })
    }

    @Test func valueMustBeASCII() { #expect(Base64.decodeValue("Zmé".utf8) == nil) }
}
