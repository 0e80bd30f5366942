// Decides when to notify the service manager that start-up is complete.
import Telemetry

/// Delays the ready notification until records are being processed. This also blocks `systemctl start` and the boot
/// sequence, so the wait for unreachable brokers is bounded: they may be down for days.
package final class StartupNotifier {
    private let notifier: ServiceNotifier
    package private(set) var isComplete = false
    private var unreachableSince: Int64?
    private var nextExtensionAt: Int64 = 0

    /// How long start-up waits for unreachable brokers, in milliseconds.
    static let brokerWaitLimitMilliseconds: Int64 = 30_000
    package static let timeoutExtensionSeconds: UInt64 = 60

    package init(_ notifier: ServiceNotifier) { self.notifier = notifier }

    /// Extends the start-up timeout, or completes start-up if the brokers stay unreachable. Call it several times a
    /// second. `now` is monotonic time in milliseconds.
    package func poll(at now: Int64, brokersUnreachable: Bool) {
        unreachableSince = brokersUnreachable ? unreachableSince ?? now : nil
        if let unreachableSince, now - unreachableSince >= StartupNotifier.brokerWaitLimitMilliseconds { complete() }
        guard !isComplete, now >= nextExtensionAt else { return }
        nextExtensionAt = now + 5_000
        notifier.extendTimeout(microseconds: StartupNotifier.timeoutExtensionSeconds * 1_000_000)
    }

    package func complete() {
        if !isComplete { notifier.ready() }
        isComplete = true
    }
}
