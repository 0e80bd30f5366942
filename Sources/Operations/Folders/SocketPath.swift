// A Unix socket's path has a short limit, which a shop's folder can exceed.

package enum SocketPath {
    private static let maxBytes = 107

    /// Returns a new, short path for the cockpit's socket, or nil if `path` is short enough.
    package static func replacing(_ path: String) -> String? {
        if path.utf8.count <= maxBytes { return nil }
        return "/tmp/rfmd-cockpit-\(String(UInt64.random(in: 0...UInt64.max), radix: 16)).socket"
    }
}
