// Decides which IP addresses rfmd may send requests to. Receivers are often in-house, so private addresses are allowed.
// Cloud metadata addresses are blocked, because they serve the machine's credentials.
import Glibc

package enum AddressCheck {
    /// Returns the reason why an address is blocked, or nil if it is allowed. `address` has 4 bytes for IPv4 and 16 for
    /// IPv6. The message does not contain the address.
    package static func problem(with address: [UInt8], isEncrypted: Bool) -> String? {
        switch scope(of: address) {
        case .refused(let kind): "the host has \(kind), to which rfmd sends nothing"
        case .global where !isEncrypted: "plain http is allowed only to loopback and private addresses; use https"
        case .global, .local: nil
        }
    }

    /// Why an address that was entered in a browser is blocked.
    package static let notPublic =
        "an address from the cockpit must be public and begin with https://, unless cockpit.private_addresses is set"

    /// Whether the address belongs to the internet, and not to a network that this machine may be trusted in.
    package static func isPublic(_ address: [UInt8]) -> Bool {
        if reserved.contains(where: { $0.contains(address) }) { return false }
        if (translated + [mapped]).contains(where: { $0.contains(address) }) { return isPublic(address.suffix(4)) }
        if case .global = scope(of: address) { return true }
        return false
    }

    /// Returns the bytes of an IPv4 or IPv6 address, or nil if the text is something else. Like a resolver, it also
    /// accepts IPv4 addresses written as a single number or in hexadecimal.
    package static func address(_ text: String) -> [UInt8]? {
        var (ipv4, ipv6) = (in_addr(), in6_addr())
        if inet_pton(AF_INET6, text, &ipv6) == 1 { return withUnsafeBytes(of: ipv6) { Array($0) } }
        return inet_aton(text, &ipv4) == 1 ? withUnsafeBytes(of: ipv4) { Array($0) } : nil
    }

    private enum Scope {
        case local, global
        case refused(String)

        static let linkLocal = refused("a link-local address")
        static let metadata = refused("the address of a cloud's metadata service")
        static let multicast = refused("a multicast or broadcast address")
        static let unspecified = refused("an unspecified address")
    }

    private struct Network {
        let start: [UInt8]
        let bits: Int

        init(_ text: String, _ bits: Int) {
            guard let start = AddressCheck.address(text) else { preconditionFailure("\(text) is not an address") }
            (self.start, self.bits) = (start, bits)
        }

        func contains(_ address: [UInt8]) -> Bool {
            let (whole, rest) = bits.quotientAndRemainder(dividingBy: 8)
            return address.count == start.count && address[..<whole] == start[..<whole]
                && (rest == 0 || (address[whole] ^ start[whole]) >> (8 - rest) == 0)
        }
    }

    /// The scope of each special network. The first network that contains an address applies.
    private static let scopes: [(network: Network, scope: Scope)] = [
        (Network("169.254.0.0", 16), .linkLocal), (Network("fe80::", 10), .linkLocal),
        (Network("100.100.100.200", 32), .metadata), (Network("fd00:ec2::254", 128), .metadata),
        (Network("224.0.0.0", 4), .multicast), (Network("255.255.255.255", 32), .multicast),
        (Network("ff00::", 8), .multicast),
        (Network("0.0.0.0", 8), .unspecified), (Network("::", 128), .unspecified),
        (Network("127.0.0.0", 8), .local), (Network("::1", 128), .local),
        (Network("10.0.0.0", 8), .local), (Network("172.16.0.0", 12), .local), (Network("192.168.0.0", 16), .local),
        (Network("100.64.0.0", 10), .local), (Network("fc00::", 7), .local),
    ]

    /// An IPv4-mapped address is equivalent to the IPv4 address in its last four bytes.
    private static let mapped = Network("::ffff:0:0", 96)
    /// IPv4-compatible and NAT64 addresses are routed through a gateway to the IPv4 address in their last four bytes.
    private static let translated = [Network("::", 96), Network("64:ff9b::", 96), Network("64:ff9b:1::", 48)]

    /// The internet does not route these, or a tunnel leads from them to any IPv4 address (IANA's special-purpose
    /// registries).
    private static let reserved = [
        Network("192.0.0.0", 24), Network("198.18.0.0", 15), Network("240.0.0.0", 4), Network("fec0::", 10),
        Network("2001::", 23), Network("2002::", 16), Network("5f00::", 16), Network("64:ff9b:1::", 48),
        Network("100::", 64), Network("100:0:0:1::", 64),
        // These are for documentation.
        Network("192.0.2.0", 24), Network("198.51.100.0", 24), Network("203.0.113.0", 24), Network("2001:db8::", 32),
        Network("3fff::", 20),
    ]

    private static func scope(of address: [UInt8]) -> Scope {
        if let match = scopes.first(where: { $0.network.contains(address) }) { return match.scope }
        if mapped.contains(address) { return scope(of: address.suffix(4)) }
        // The gateway may be anywhere, so a private address behind it is not local.
        if translated.contains(where: { $0.contains(address) }), case .refused(let kind) = scope(of: address.suffix(4))
        {
            return .refused(kind)
        }
        return .global
    }
}
