// The digest under which rfmd keeps an id that must stay recognisable after its erasure.
internal import CSodium
import Model

extension Digest {
    /// Computes the id's 16-byte BLAKE2b digest, keyed with the salt.
    package init(of id: UnsafeRawBufferPointer, salt: [UInt8]) {
        var words: (UInt64, UInt64) = (0, 0)
        withUnsafeMutableBytes(of: &words) { out in
            guard let start = out.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return }
            let input = id.baseAddress?.assumingMemoryBound(to: UInt8.self)
            let length = min(salt.count, Int(crypto_generichash_KEYBYTES_MAX))
            crypto_generichash(start, out.count, input, UInt64(id.count), salt, length)
        }
        self.init(high: UInt64(bigEndian: words.0), low: UInt64(bigEndian: words.1))
    }
}
