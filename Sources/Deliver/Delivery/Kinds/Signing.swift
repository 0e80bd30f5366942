// The hashes used to sign and verify requests.
import CCrypto

enum Signing {
    private enum Algorithm { case sha1, sha256 }

    /// Returns the HMAC-SHA256 of the concatenated parts.
    static func hmacSHA256(key: [UInt8], _ parts: [UInt8]...) -> [UInt8] {
        hmac(.sha256, key: key, parts.reduce(into: []) { $0 += $1 })
    }

    static func hmacSHA1(key: [UInt8], _ message: [UInt8]) -> [UInt8] { hmac(.sha1, key: key, message) }

    private static func hmac(_ algorithm: Algorithm, key: [UInt8], _ message: [UInt8]) -> [UInt8] {
        let digest = algorithm == .sha1 ? EVP_sha1() : EVP_sha256()
        var hash = [UInt8](repeating: 0, count: Int(EVP_MD_get_size(digest)))
        let result = HMAC(digest, key, Int32(key.count), message, message.count, &hash, nil)
        precondition(result != nil, "OpenSSL cannot compute an HMAC")
        return hash
    }
}
