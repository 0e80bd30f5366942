// Unix domain sockets. File permissions control which local users can connect.
import Glibc

package enum LocalSocket {
    /// Returns a socket that listens at `path`. Throws if another process is already listening there. A stale socket
    /// file is replaced. Any other kind of file is left alone.
    static func listen(at path: String) throws(HTTPFailure) -> Int32 {
        if isListening(path) { throw HTTPFailure(text: "another process is already listening at \(path)") }
        var status = stat()
        if lstat(path, &status) == 0, status.st_mode & S_IFMT != S_IFSOCK {
            throw HTTPFailure(text: "\(path) exists and is not a socket: choose another path, or remove the file")
        }
        unlink(path)
        let socket = Glibc.socket(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        let previousMask = umask(0o117)
        let isBound = socket >= 0 && withAddress(path) { bind(socket, $0, $1) } == 0
        let savedErrno = errno
        umask(previousMask)
        guard isBound, Glibc.listen(socket, 16) == 0 else {
            if socket >= 0 { close(socket) }
            throw HTTPFailure(text: "\(path): \(String(cString: strerror(isBound ? errno : savedErrno)))")
        }
        return socket
    }

    /// Returns whether a process accepts connections at `path`.
    package static func isListening(_ path: String) -> Bool { connectError(path) == 0 }

    /// Returns whether this user lacks permission to connect to `path`. A process may or may not be listening there.
    package static func isForbidden(_ path: String) -> Bool { connectError(path) == EACCES }

    /// Tries to connect to `path`, and returns errno, or 0 on success.
    private static func connectError(_ path: String) -> Int32 {
        let socket = Glibc.socket(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return errno }
        defer { close(socket) }
        return withAddress(path) { connect(socket, $0, $1) } == 0 ? 0 : errno
    }

    /// Calls `body` with the socket address of `path`. Returns -1 and sets errno if the path is too long for a socket
    /// address.
    private static func withAddress(_ path: String, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        let bytes = Array(path.utf8)
        let fits = withUnsafeMutableBytes(of: &address.sun_path) { name in
            if bytes.count >= name.count { return false }
            name.copyBytes(from: bytes)
            return true
        }
        guard fits else {
            errno = ENAMETOOLONG
            return -1
        }
        return withUnsafeBytes(of: &address) {
            body($0.baseAddress!.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
        }
    }
}
