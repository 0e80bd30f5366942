// The hashes used to sign and verify requests.
import CCrypto
import Codec

package enum Signing {
    private enum Algorithm { case sha1, sha256 }

    /// Extracts the key from a secret of the form `whsec_BASE64`. The prefix is optional. Returns nil if the secret is
    /// malformed or the key is shorter than 16 bytes.
    package static func standardKey(of secret: Secret) -> [UInt8]? {
        let (text, prefix) = (Array(secret.revealed().utf8), "whsec_".utf8)
        return Base64.decodeKey(text.dropFirst(text.starts(with: prefix) ? prefix.count : 0)).flatMap {
            $0.count >= 16 ? $0 : nil
        }
    }

    /// Returns the HMAC-SHA256 of the concatenated parts.
    package static func hmacSHA256(key: [UInt8], _ parts: [UInt8]...) -> [UInt8] {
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
