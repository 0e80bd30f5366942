// Buffered output to a file descriptor.
import Glibc
import Model
import Synchronization

package final class Output {
    private let descriptor: Int32
    private let name: String
    package let buffer = ByteBuffer(capacity: 1 << 17)
    package private(set) var failure: String?
    /// Whether `failure` was caused by the reader closing the pipe.
    package private(set) var isBrokenPipe = false

    package init(descriptor: Int32, name: String) {
        self.descriptor = descriptor
        self.name = name
    }

    package static func standard() -> Output { Output(descriptor: STDOUT_FILENO, name: "standard output") }
    package static func error() -> Output { Output(descriptor: STDERR_FILENO, name: "standard error") }

    /// Flushes the buffer if it holds more than 64 KiB.
    package func flushIfNeeded() { if buffer.count > 1 << 16 { flush() } }

    package func flush() {
        var written = 0
        while written < buffer.count && failure == nil {
            let count = write(descriptor, buffer.base + written, buffer.count - written)
            if count > 0 {
                written += count
            } else if errno == EPIPE {
                setBrokenPipe()
            } else if errno != EINTR {
                failure = "cannot write to \(name): \(String(cString: strerror(errno)))"
            }
        }
        buffer.removeAll()
    }

    /// Notices a closed pipe without writing to it, for a command that may have nothing to write for a long time.
    package func checkReader() {
        var status = pollfd(fd: descriptor, events: 0, revents: 0)
        if poll(&status, 1, 0) > 0 && status.revents & Int16(POLLERR) != 0 { setBrokenPipe() }
    }

    /// The reader closed the pipe, as `head` does once it has enough lines.
    private func setBrokenPipe() { (failure, isBrokenPipe) = ("\(name) was closed by its reader", true) }
}

package func printError(_ text: String) {
    let output = Output.error()
    output.buffer.append(text: text)
    output.flush()
}

/// The first error that occurred while writing to standard output. Because output was lost, the program exits with a
/// failure status even if everything else succeeded.
private let outputFailure = Mutex<String?>(nil)

package func printOut(_ text: String) { printOut(bytes: Array(text.utf8)) }

package func printOut(bytes: [UInt8]) {
    let output = Output.standard()
    output.buffer.append(contentsOf: bytes)
    output.flush()
    if let failure = output.failure { outputFailure.withLock { $0 = $0 ?? failure } }
}

/// Whether a write by `printOut` has failed.
package var hasOutputFailed: Bool { outputFailure.withLock { $0 != nil } }

/// Returns and clears the first `printOut` error.
package func takeOutputFailure() -> String? {
    outputFailure.withLock { failure in
        defer { failure = nil }
        return failure
    }
}
