// What the service manager is told, as sd_notify(3) describes it. Without $NOTIFY_SOCKET every call does nothing.
import CSystemd
import Glibc
import Synchronization

package final class ServiceNotifier: Sendable {
    private let lastStatus = Mutex<String?>(nil)
    /// What the service manager has not taken yet: of each kind the newest.
    private let unsent = Mutex<[(name: String, value: String)]>([])

    package init() {}

    /// us within which `watchdog()` must be called; nil if the service manager does not watch this process. Half of it is a
    /// good interval.
    package var watchdogMicroseconds: UInt64? {
        var interval: UInt64 = 0
        return sd_watchdog_enabled(0, &interval) > 0 ? interval : nil
    }

    /// Start-up is over: records flow.
    package func ready() { send("READY", "1") }

    /// What the service does now, for `systemctl status`; sent when it changes.
    package func status(_ text: String) {
        let line = String(text.map { $0.isNewline ? " " : $0 })
        let isNew = lastStatus.withLock { last in
            defer { last = line }
            return last != line
        }
        if isNew { send("STATUS", "\(line)") }
    }

    package func stopping() { send("STOPPING", "1") }

    /// The configuration is read again; `ready()` says that this is over.
    package func reloading() {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        // In one message: by this instant systemd knows that the next READY=1 is meant (Type=notify-reload).
        send("RELOADING", "1\nMONOTONIC_USEC=\(time.tv_sec * 1_000_000 + time.tv_nsec / 1_000)")
    }

    /// Every loop of the process was seen alive.
    package func watchdog() { send("WATCHDOG", "1") }

    /// Starting or stopping takes at least so much longer from now on.
    package func extendTimeout(microseconds: UInt64) { send("EXTEND_TIMEOUT_USEC", "\(microseconds)") }

    /// The error that ends the process.
    package func failed(errno code: Int32) { send("ERRNO", "\(code)") }

    /// Never waits, as sd_notify does where nobody reads the socket: the caller also hears signals. What is not taken goes with the next word.
    private func send(_ name: String, _ value: String) {
        guard let socket = getenv("NOTIFY_SOCKET") else { return }
        unsent.withLock { unsent in
            unsent.removeAll { $0.name == name }
            unsent.append((name, value))
            let text = unsent.map { "\($0.name)=\($0.value)" }.joined(separator: "\n")
            if LocalDatagram.send(text, to: String(cString: socket)) { unsent = [] }
        }
    }
}
