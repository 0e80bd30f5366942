// Consumes rfmd's output topics for `rfmd demo`. It counts all events and picks a few to print.
import Threads
import Worker

package struct DemoChanges: Equatable, Sendable {
    package var tierChanges = 0
    package var lifecycleChanges = 0
    package var warningsRaised = 0
    package var warningsResolved = 0
    package var downgradesPending = 0
    package var downgradesWithdrawn = 0

    package init() {}
}

struct DemoWatcher {
    private let partitions: [TopicPartition]
    private var offsets: [TopicPartition: Int64] = [:]
    private(set) var changes = DemoChanges()
    private var limiter = LineRateLimiter()

    init(_ partitions: [TopicPartition]) { self.partitions = partitions }

    /// Reads the events that are new since the last call. Only a small sample is shown, no matter how many there are.
    mutating func read(_ reader: any TopicReader, show: (String) -> Void) throws(TransportFailure) {
        let ends = try reader.lastStableOffsets(of: partitions)
        for partition in partitions where ends[partition] != offsets[partition] {
            try reader.read(
                partition, from: offsets[partition] ?? 0, end: ends[partition] ?? 0, progress: {},
                body: { record in
                    guard let event = record.value.map(DemoEvent.init) else { return }
                    count(event.kind)
                    if let line = event.line, limiter.admit(event, at: TrustedClock.monotonic()) { show(line) }
                })
        }
        offsets = ends
    }

    private mutating func count(_ kind: DemoEvent.Kind) {
        switch kind {
        case .tier: changes.tierChanges += 1
        case .lifecycle: changes.lifecycleChanges += 1
        case .raised: changes.warningsRaised += 1
        case .resolved: changes.warningsResolved += 1
        case .pending: changes.downgradesPending += 1
        case .withdrawn: changes.downgradesWithdrawn += 1
        case .other: break
        }
    }
}

/// Allows one line per event kind every 15 s, so that no kind crowds out the others and the cockpit link does not
/// scroll off the screen.
private struct LineRateLimiter {
    private struct Key: Hashable {
        var kind: DemoEvent.Kind
        var hasRisk: Bool
    }

    private static let intervalMilliseconds: Int64 = 15_000
    private var nextAt: [Key: Int64] = [:]

    mutating func admit(_ event: DemoEvent, at now: Int64) -> Bool {
        let key = Key(kind: event.kind, hasRisk: event.hasRisk)
        if now < nextAt[key] ?? .min { return false }
        nextAt[key] = now + LineRateLimiter.intervalMilliseconds
        return true
    }
}
