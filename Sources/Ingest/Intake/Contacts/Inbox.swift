// Recognises the email address or phone number that several customers share, however each of them has spelled it.
import Codec
import Model

/// A place at which one person reads messages. It is kept as a digest of the plain spelling.
package struct Inbox: Hashable, Sendable {
    package let digest: Int64

    /// Returns nil for a contact that is neither an email address nor a phone number, because two people can have the
    /// same name. Placeholders and the addresses in `identity.ignore` are nobody's inbox either.
    package init?(_ contact: [UInt8], _ identity: IdentityPolicy?) {
        guard let plain = contact.plainAddress ?? Inbox.plainPhoneNumber(contact),
            !plain.withUnsafeBytes(\.isPlaceholderCustomer), identity?.ignores(plain) != true
        else { return nil }
        digest = Int64(bitPattern: Digest(of: plain).low)
    }

    /// Stands for everything that one account is sent, wherever it goes.
    package init(account: [UInt8]) { digest = Int64(bitPattern: Digest(of: [0] + account).low) }

    private static func plainPhoneNumber(_ contact: [UInt8]) -> [UInt8]? {
        guard contact.allSatisfy("0123456789+ -()/.".utf8.contains) else { return nil }
        let digits = contact.filter { (0x30...0x39).contains($0) }
        return digits.count >= 7 ? digits : nil
    }
}
