// The hash used to sign requests.
import CCrypto

enum Signing {
    /// Returns the HMAC-SHA256 of the concatenated parts.
    static func hmacSHA256(key: [UInt8], _ parts: [UInt8]...) -> [UInt8] {
        let message = parts.reduce(into: []) { $0 += $1 }
        var hash = [UInt8](repeating: 0, count: 32)
        let result = HMAC(EVP_sha256(), key, Int32(key.count), message, message.count, &hash, nil)
        precondition(result != nil, "OpenSSL cannot compute HMAC-SHA256")
        return hash
    }
}
