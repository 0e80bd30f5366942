// The hashes and encodings used to sign and authenticate requests.
import CCrypto
import CSodium

enum Signing {
    /// Returns the HMAC-SHA256 of the concatenated parts.
    static func hmacSHA256(key: [UInt8], _ parts: [UInt8]...) -> [UInt8] {
        let message = parts.reduce(into: []) { $0 += $1 }
        var hash = [UInt8](repeating: 0, count: 32)
        let result = HMAC(EVP_sha256(), key, Int32(key.count), message, message.count, &hash, nil)
        precondition(result != nil, "OpenSSL cannot compute HMAC-SHA256")
        return hash
    }

    static func base64(_ bytes: [UInt8]) -> String {
        var text = [CChar](repeating: 0, count: sodium_base64_encoded_len(bytes.count, sodium_base64_VARIANT_ORIGINAL))
        sodium_bin2base64(&text, text.count, bytes, bytes.count, sodium_base64_VARIANT_ORIGINAL)
        return String(decoding: text.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// Decodes base64 with or without padding. Returns nil if the text is not valid base64.
    static func bytes(base64 text: some Collection<UInt8>) -> [UInt8]? {
        var digits = text.map { CChar(bitPattern: $0) }
        while digits.last == CChar(UInt8(ascii: "=")) { digits.removeLast() }
        var (bytes, count) = ([UInt8](repeating: 0, count: digits.count), 0)
        let code = sodium_base642bin(
            &bytes, bytes.count, digits, digits.count, nil, &count, nil, sodium_base64_VARIANT_ORIGINAL_NO_PADDING)
        return code == 0 ? Array(bytes.prefix(count)) : nil
    }
}
