// A pipe that a thread can wait on. librdkafka and other threads wake that thread by writing to the pipe.
import Glibc

package final class Wakeup: Sendable {
    private let readDescriptor: Int32
    /// Writing a byte to this file descriptor wakes the waiting thread.
    package let writeDescriptor: Int32

    package init() {
        var ends: [Int32] = [0, 0]
        precondition(pipe(&ends) == 0, "cannot create a pipe: too many open files")
        for end in ends {
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
        }
        (readDescriptor, writeDescriptor) = (ends[0], ends[1])
    }

    deinit {
        close(readDescriptor)
        close(writeDescriptor)
    }

    /// Wakes the waiting thread. A write to a full pipe fails, which is harmless because the pipe is already readable.
    package func signal() {
        var wakeupByte: UInt8 = 1
        _ = write(writeDescriptor, &wakeupByte, 1)
    }

    /// Waits at most `timeout` ms for a signal. Returns immediately if a signal has arrived since the last wait.
    /// The wait also ends when `other` becomes readable.
    package func wait(timeout: Int32, orReadable other: Int32 = -1) {
        var descriptors = [readDescriptor, other].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        guard poll(&descriptors, 2, timeout) > 0, descriptors[0].revents != 0 else { return }
        var bytes: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
        while read(readDescriptor, &bytes, 32) == 32 {}
    }
}
