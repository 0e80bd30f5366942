// When the service manager hears that the start is over.
import Telemetry

/// It waits until records flow, and `systemctl start` and a boot wait with it; but not for brokers that stay away, which may take days.
final class StartNotice {
    private let notifier: ServiceNotifier
    private(set) var isOver = false
    private var awaySince: Int64?
    private var nextWordAt: Int64 = 0

    /// ms.
    static let patience: Int64 = 30_000

    init(_ notifier: ServiceNotifier) { self.notifier = notifier }

    /// To be called several times a second; `now` is on a clock in ms that never goes back.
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
