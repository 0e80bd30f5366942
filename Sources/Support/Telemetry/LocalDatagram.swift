// Short messages between local processes over Unix datagram sockets. A message arrives whole or not at all, and the
// sender never blocks.
import Glibc

package enum LocalDatagram {
    /// Sends `text` and returns whether the socket accepted it. A path that begins with @ is an abstract socket name,
    /// which has no file.
    package static func send(_ text: String, to path: String) -> Bool {
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        let bytes = Array(text.utf8)
        let sent = withAddress(path) {
            sendto(descriptor, bytes, bytes.count, Int32(MSG_DONTWAIT | MSG_NOSIGNAL), $0, $1)
        }
        return sent == bytes.count
    }

    /// Calls `body` with the socket address of `path`. Returns nil if the path is too long.
    fileprivate static func withAddress<Result>(
        _ path: String, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Result
    ) -> Result? {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        var name = Array(path.utf8)
        // An abstract name begins with a zero byte.
        if name.first == UInt8(ascii: "@") { name[0] = 0 }
        guard name.count < MemoryLayout.size(ofValue: address.sun_path) else { return nil }
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: name) }
        // The address length marks the end of an abstract name. It also works for a path, so neither needs a
        // terminator.
        let length = socklen_t(MemoryLayout<sa_family_t>.size + name.count)
        return withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, length) }
        }
    }
}

/// A bound socket that receives local datagrams.
package final class LocalDatagramReceiver {
    private let descriptor: Int32

    /// Binds the socket. Returns nil if that fails, for example because the name is in use.
    package init?(at path: String) {
        descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0, LocalDatagram.withAddress(path, { bind(descriptor, $0, $1) }) == 0 else { return nil }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }

    /// Returns the next message, or nil if none arrives within the timeout.
    package func next(milliseconds: Int32) -> String? {
        var pollRequest = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        guard poll(&pollRequest, 1, milliseconds) > 0 else { return nil }
        var bytes = [UInt8](repeating: 0, count: 1 << 16)
        let count = recv(descriptor, &bytes, bytes.count, Int32(MSG_DONTWAIT))
        return count < 0 ? nil : String(decoding: bytes.prefix(count), as: UTF8.self)
    }
}
