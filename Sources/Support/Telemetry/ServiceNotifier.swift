// Sends notifications to the service manager, as described in sd_notify(3). Without $NOTIFY_SOCKET, nothing is sent.
import CSystemd
import Glibc
import Synchronization

package final class ServiceNotifier: Sendable {
    private let lastStatus = Mutex<String?>(nil)
    /// The notifications that the service manager has not accepted yet. Only the latest value for each name is kept.
    private let unsent = Mutex<[(name: String, value: String)]>([])

    private let supervisor: (@Sendable (_ name: String, _ value: String) -> Void)?

    /// A `supervisor` within this process receives the notifications in place of the service manager.
    package init(supervisor: (@Sendable (_ name: String, _ value: String) -> Void)? = nil) {
        self.supervisor = supervisor
    }

    /// The watchdog timeout in microseconds, or nil if the watchdog is disabled for this process. `watchdog()` must be
    /// called at least this often, and calling it twice per timeout works well.
    package var watchdogMicroseconds: UInt64? {
        var interval: UInt64 = 0
        return sd_watchdog_enabled(0, &interval) > 0 ? interval : nil
    }

    /// Reports that start-up is complete and records are being processed.
    package func ready() { send("READY", "1") }

    /// Sets the text that `systemctl status` shows. It is only sent when it changes.
    package func status(_ text: String) {
        let line = String(text.map { $0.isNewline ? " " : $0 })
        let isNew = lastStatus.withLock { last in
            defer { last = line }
            return last != line
        }
        if isNew { send("STATUS", "\(line)") }
    }

    package func stopping() { send("STOPPING", "1") }

    /// Reports that the configuration is being reloaded. Call `ready()` when the reload is finished.
    package func reloading() {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        // Both must be in one message: systemd uses the timestamp to match the next READY=1 to this reload
        // (Type=notify-reload).
        send("RELOADING", "1\nMONOTONIC_USEC=\(time.tv_sec * 1_000_000 + time.tv_nsec / 1_000)")
    }

    /// Resets the watchdog. Call it only when every loop of the process is known to be alive.
    package func watchdog() { send("WATCHDOG", "1") }

    /// Asks the service manager to wait at least `microseconds` from now for start-up or shutdown to finish.
    package func extendTimeout(microseconds: UInt64) { send("EXTEND_TIMEOUT_USEC", "\(microseconds)") }

    /// Sends a notification without blocking. sd_notify blocks if nobody reads the socket, which is unacceptable
    /// because the calling thread also handles signals. A notification that is not accepted is resent with the next
    /// one.
    private func send(_ name: String, _ value: String) {
        if let supervisor { return supervisor(name, value) }
        guard let socket = getenv("NOTIFY_SOCKET") else { return }
        unsent.withLock { unsent in
            unsent.removeAll { $0.name == name }
            unsent.append((name, value))
            let text = unsent.map { "\($0.name)=\($0.value)" }.joined(separator: "\n")
            if LocalDatagram.send(text, to: String(cString: socket)) { unsent = [] }
        }
    }
}
