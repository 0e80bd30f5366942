// Parses a listen address with a port, such as `127.0.0.1:9469`, `[::1]:9469` or `localhost:9469`.
import Glibc

package struct ListenAddress: Sendable, Equatable {
    /// The IP address, which has 4 bytes for IPv4 and 16 for IPv6.
    package let address: [UInt8]
    package let port: UInt16

    /// Returns nil if `text` is not an address with a port. The only host name accepted is `localhost`, and there is no
    /// DNS lookup.
    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[text.index(after: colon)...]) else {
            return nil
        }
        var host = String(text[..<colon])
        if host == "localhost" { host = "127.0.0.1" }
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        if isBracketed { host = String(host.dropFirst().dropLast()) }
        var bytes = [UInt8](repeating: 0, count: isBracketed ? 16 : 4)
        guard inet_pton(isBracketed ? AF_INET6 : AF_INET, host, &bytes) == 1 else { return nil }
        (address, self.port) = (bytes, port)
    }

    /// Whether this is a loopback address, which only this machine can reach.
    package var isLoopback: Bool {
        address.count == 4 ? address[0] == 127 : address.dropLast().allSatisfy { $0 == 0 } && address.last == 1
    }

    /// The image sets this variable, because a published port does not reach a container's loopback (decision 0101).
    package static var listensOnAll: Bool { getenv("RFMD_LISTEN_ALL").map { String(cString: $0) } == "1" }

    /// The address to bind for a port that a container may publish. Only a listener that authenticates may use it.
    package var published: ListenAddress {
        guard Self.listensOnAll, address == [127, 0, 0, 1] else { return self }
        return ListenAddress("0.0.0.0:\(port)") ?? self
    }

    /// Returns the address and `port` in the form used in a URL.
    package func text(port: UInt16) -> String {
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        let family = address.count == 16 ? AF_INET6 : AF_INET
        let host = inet_ntop(family, address, &text, socklen_t(text.count)).map { String(cString: $0) } ?? ""
        return address.count == 16 ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// Replaces a wildcard address in `url`, which a browser cannot open, with loopback. That also reaches a container's
    /// published port.
    package static func browsable(_ url: String) -> String {
        url.replacing("//0.0.0.0:", with: "//127.0.0.1:").replacing("//[::]:", with: "//[::1]:")
    }

    /// Finds out why libmicrohttpd could not listen here, by binding with the same options. The library returns no
    /// reason, and its cleanup may overwrite errno.
    func diagnoseFailedStart() -> HTTPFailure {
        let isIPv6 = address.count == 16
        let probe = socket(isIPv6 ? AF_INET6 : AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard probe >= 0 else { return HTTPFailure(text: String(cString: strerror(errno))) }
        defer { close(probe) }
        var enabled: Int32 = 1
        let optionSize = socklen_t(MemoryLayout<Int32>.size)
        setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &enabled, optionSize)
        if isIPv6 { setsockopt(probe, Int32(IPPROTO_IPV6), IPV6_V6ONLY, &enabled, optionSize) }
        let size = socklen_t(MemoryLayout<sockaddr_storage>.size)
        let code: Int32 = withSocketAddress { bind(probe, $0, size) == 0 ? 0 : errno }
        return code == 0 ? .failedStart : HTTPFailure(text: String(cString: strerror(code)))
    }

    func withSocketAddress<Result>(_ body: (UnsafePointer<sockaddr>) -> Result) -> Result {
        var storage = sockaddr_storage()
        return withUnsafeMutableBytes(of: &storage) { bytes in
            if address.count == 16 {
                var inet = sockaddr_in6()
                inet.sin6_family = sa_family_t(AF_INET6)
                inet.sin6_port = port.bigEndian
                withUnsafeMutableBytes(of: &inet.sin6_addr) { $0.copyBytes(from: address) }
                withUnsafeBytes(of: &inet) { bytes.copyMemory(from: $0) }
            } else {
                var inet = sockaddr_in()
                inet.sin_family = sa_family_t(AF_INET)
                inet.sin_port = port.bigEndian
                withUnsafeMutableBytes(of: &inet.sin_addr) { $0.copyBytes(from: address) }
                withUnsafeBytes(of: &inet) { bytes.copyMemory(from: $0) }
            }
            return body(UnsafeRawPointer(bytes.baseAddress!).assumingMemoryBound(to: sockaddr.self))
        }
    }
}
