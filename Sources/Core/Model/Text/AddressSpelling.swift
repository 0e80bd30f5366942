// Compares email addresses in any spelling. The plain spelling is in lower case, and has no blanks around it, no
// `mailto:` and no display name.

extension String {
    /// Extracts the address from `mailto:ann@x.org` and `Ann Weber <ann@x.org>`.
    package var bareAddress: String {
        let address = hasSuffix(">") ? lastIndex(of: "<").map { self[index(after: $0)...].dropLast() } : nil
        let rest = address ?? self[...]
        return String(rest.lowercased().hasPrefix("mailto:") ? rest.dropFirst(7) : rest)
    }
}

extension UnsafeRawBufferPointer {
    /// The plain spelling, or nil if the bytes are no address or are spelled plainly already.
    package var respelledAddress: [UInt8]? {
        // A colon, the angle brackets and the capitals all lie between the digits and `[`.
        guard contains(0x40), contains(where: { $0 <= 0x20 || $0 >= 0x80 || (0x3A...0x5A).contains($0) && $0 != 0x40 })
        else { return nil }
        let text = String(decoding: self, as: UTF8.self)
        let trimmed = String(text.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
        let bare = trimmed.bareAddress
        let plain = bare.isEmpty ? trimmed : bare.lowercased()
        let isUsable = plain.utf8.contains(0x40) && plain.utf8.count <= Limits.customerIDBytes
        return isUsable && plain != text ? Array(plain.utf8) : nil
    }
}

extension [UInt8] {
    /// The plain spelling, or nil if the bytes are no address.
    package var plainAddress: [UInt8]? { contains(0x40) ? withUnsafeBytes(\.respelledAddress) ?? self : nil }
}

/// Stands for an email address in any spelling. It is long enough to tell one person's addresses apart, and too short
/// to identify an address among all others.
package struct AddressDigest: RawRepresentable, Comparable, Sendable {
    package let rawValue: UInt32

    /// The digest of a statement that came without an address. No address has it.
    package static let absent = AddressDigest(rawValue: 0)

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package init(of address: UnsafeRawBufferPointer) {
        let digest = address.respelledAddress.map { Digest(of: $0) } ?? Digest(of: address)
        rawValue = max(1, UInt32(truncatingIfNeeded: digest.low))
    }

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
