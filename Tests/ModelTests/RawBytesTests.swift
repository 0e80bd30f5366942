// Tests that two byte buffers are equal only if every byte is.
import Model
import Testing

@Suite struct RawBytesTests {
    @Test func equalityComparesEveryByte() {
        for length in 0...40 {
            let bytes = (0..<length).map { UInt8($0 * 7 & 0xFF) }
            bytes.withUnsafeBytes { one in
                [UInt8](bytes).withUnsafeBytes { #expect(one.hasSameBytes(as: $0)) }
                (bytes + [0]).withUnsafeBytes { #expect(!one.hasSameBytes(as: $0)) }
                for index in 0..<length {
                    var other = bytes
                    other[index] ^= 0x80
                    other.withUnsafeBytes { #expect(!one.hasSameBytes(as: $0), "\(length) bytes, byte \(index)") }
                }
            }
        }
    }
}
