// Lets one thread end another's wait for a server.
import Glibc
import Synchronization

package final class Cancellation: Sendable {
    private let state = Mutex((isRequested: false, sockets: Set<Int32>()))

    package init() {}

    package var isRequested: Bool { state.withLock { $0.isRequested } }

    package func request() {
        state.withLock { state in
            state.isRequested = true
            for socket in state.sockets { shutdown(socket, Int32(SHUT_RDWR)) }
        }
    }

    /// Makes a request shut this socket down, which fails a blocking call that cannot check `isRequested`.
    /// The caller must pass the result to `unwatch`.
    package func watch(_ socket: Int32) -> Int32 {
        // A library may close its socket after an error, and another thread may then get the same number.
        let copy = fcntl(socket, F_DUPFD_CLOEXEC, 0)
        state.withLock { state in
            state.sockets.insert(copy)
            if state.isRequested { shutdown(copy, Int32(SHUT_RDWR)) }
        }
        return copy
    }

    package func unwatch(_ copy: Int32) {
        state.withLock { _ = $0.sockets.remove(copy) }
        close(copy)
    }
}
