// A socket with a name in the file system, for those on this machine who may open it.
import Glibc

package enum LocalSocket {
    /// A listening socket. Whoever listened there before is gone if nobody answers; else the name is refused.
    static func listen(at path: String) throws(HTTPFailure) -> Int32 {
        if isAnswered(path) { throw HTTPFailure(text: "another process listens at \(path)") }
        unlink(path)
        let socket = Glibc.socket(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        let before = umask(0o117)
        let isBound = socket >= 0 && withAddress(path) { bind(socket, $0, $1) } == 0
        let reason = errno
        umask(before)
        guard isBound, Glibc.listen(socket, 16) == 0 else {
            if socket >= 0 { close(socket) }
            throw HTTPFailure(text: "\(path): \(String(cString: strerror(isBound ? errno : reason)))")
        }
        return socket
    }

    /// Somebody listens there.
    package static func isAnswered(_ path: String) -> Bool { whyNoAnswer(path) == 0 }

    /// Somebody may, but this user is not to know.
    package static func isForbidden(_ path: String) -> Bool { whyNoAnswer(path) == EACCES }

    /// errno.
    private static func whyNoAnswer(_ path: String) -> Int32 {
        let socket = Glibc.socket(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return errno }
        defer { close(socket) }
        return withAddress(path) { connect(socket, $0, $1) } == 0 ? 0 : errno
    }

    /// -1 with errno if the path is too long for a socket's name.
    private static func withAddress(_ path: String, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let bytes = Array(path.utf8)
        let isShort = withUnsafeMutableBytes(of: &address.sun_path) { name in
            if bytes.count >= name.count { return false }
            name.copyBytes(from: bytes)
            return true
        }
        guard isShort else {
            errno = ENAMETOOLONG
            return -1
        }
        return withUnsafeBytes(of: &address) {
            body($0.baseAddress!.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
        }
    }
}
