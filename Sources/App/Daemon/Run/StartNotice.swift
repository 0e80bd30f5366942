// Decides when to notify the service manager that start-up is complete.
import Telemetry

/// Delays the ready notification until records are being processed, which also holds up `systemctl start` and the boot.
/// It does not keep waiting for unreachable brokers, because they may be down for days.
final class StartNotice {
    private let notifier: ServiceNotifier
    private(set) var isOver = false
    private var awaySince: Int64?
    private var nextWordAt: Int64 = 0

    /// How long start-up waits for unreachable brokers, in milliseconds.
    static let patience: Int64 = 30_000

    init(_ notifier: ServiceNotifier) { self.notifier = notifier }

    /// Extends the start-up timeout, or completes start-up if the brokers stay unreachable. Call it several times a
    /// second. `now` is monotonic time in milliseconds.
    func goOn(at now: Int64, brokersAreAway: Bool) {
        awaySince = brokersAreAway ? awaySince ?? now : nil
        if let awaySince, now - awaySince >= StartNotice.patience { end() }
        guard !isOver, now >= nextWordAt else { return }
        nextWordAt = now + 5_000
        notifier.extendTimeout(microseconds: Run.extensionSeconds * 1_000_000)
    }

    func end() {
        if !isOver { notifier.ready() }
        isOver = true
    }
}
