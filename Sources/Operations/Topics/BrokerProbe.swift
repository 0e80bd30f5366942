// Fails fast on a wrong broker address. The Kafka client would otherwise keep retrying until its request times out.
import Glibc

package enum BrokerProbe {
    /// Returns an error message if every address in `bootstrap` fails to resolve or refuses connections. Returns nil if
    /// any address accepts a connection or is merely slow, or if there is no address, as on the embedded log.
    package static func failure(_ bootstrap: String) -> String? {
        var reason: String?
        for address in bootstrap.split(separator: ",") {
            guard let parts = address.wholeMatch(of: /\s*(?:\w+:\/\/)?(?:\[(.+)\]|([^:\s]+))(?::(\d+))?\s*/),
                let failure = failure(host: String(parts.1 ?? parts.2 ?? ""), port: String(parts.3 ?? "9092"))
            else { return nil }
            reason = reason ?? failure
        }
        return reason
    }

    private static func failure(host: String, port: String) -> String? {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(host, port, &hints, &list)
        guard status == 0, let first = list else { return String(cString: gai_strerror(status)) }
        defer { freeaddrinfo(first) }
        var code: Int32 = 0
        for entry in sequence(first: first.pointee, next: { $0.ai_next?.pointee }) {
            let descriptor = socket(entry.ai_family, entry.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
            if descriptor < 0 { continue }
            defer { close(descriptor) }
            var timeout = timeval(tv_sec: 1, tv_usec: 0)
            setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
            if connect(descriptor, entry.ai_addr, entry.ai_addrlen) == 0 || errno == EINPROGRESS { return nil }
            code = errno
        }
        return code == 0 ? nil : String(cString: strerror(code))
    }
}
