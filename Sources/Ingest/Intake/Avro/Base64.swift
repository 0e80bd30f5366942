// Encodes bytes as base64 (RFC 4648), which is how Kafka Connect writes them in JSON.
import Model

enum Base64 {
    private static let alphabet: StaticString = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

    static func append(_ bytes: UnsafeRawBufferPointer, to text: ByteBuffer) {
        let output = text.extend((bytes.count + 2) / 3 * 4)
        for (group, start) in stride(from: 0, to: bytes.count, by: 3).enumerated() {
            let count = min(3, bytes.count - start)
            var word: UInt32 = 0
            for index in 0..<3 { word = word << 8 | (index < count ? UInt32(bytes[start + index]) : 0) }
            for index in 0..<4 {
                let letter = alphabet.utf8Start[Int(word >> (18 - 6 * UInt32(index)) & 63)]
                output.storeBytes(of: index <= count ? letter : 0x3D, toByteOffset: 4 * group + index, as: UInt8.self)
            }
        }
    }
}
