// Percent-encodes a path segment or a parameter of a URL.

extension String {
    /// The string with every byte encoded, except for the unreserved characters of RFC 3986.
    package var percentEncoded: String {
        utf8.map { byte -> String in
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F, 0x7E: String(Unicode.Scalar(byte))
            default: (byte < 0x10 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
            }
        }.joined()
    }
}
