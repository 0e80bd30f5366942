// Decides when a daemon makes a fit (docs/development/decisions/0104). The owner of shard 0 makes the first one, a new
// one after the history has changed, and, unless a timer does, the periodic ones. Every daemon watches its own shards
// for such a change.
import Analysis
import Codec
import Config
import Feed
import Intake
import Model
import Refits
import Rules
import Settings
import Synchronization
import Threads
import Worker

/// Only the daemon's main thread calls it.
final class FitScheduler {
    /// Why a fit cannot wait for the night.
    private enum Cause: Equatable {
        case firstStart
        /// The newest fit, which was published at this time, is outdated.
        case outdatedFit(publishedAt: Int64)
        /// A pull has brought a history to a shop that has no fit.
        case firstHistory(orders: UInt64)
    }

    private let service: Service
    private let jobs: NightlyJobs
    private let isPeriodic: Bool
    private let thread = FeedThread()
    private let outcomes = Outcomes()
    /// The newest fit, and the number of late orders that the shards had applied when it was published or marked.
    private var baseline: (publishedAt: Int64?, lateOrders: UInt64) = (nil, 0)
    /// The number of late orders when they last came quickly, and that time in monotonic ms.
    private var burst: (lateOrders: UInt64, at: Int64) = (0, .min)
    private var localCause: Cause?

    /// The last attempt that has ended, and when it may be repeated, in monotonic ms.
    private final class Outcomes: Sendable { let last = Mutex<(cause: Cause, retryAt: Int64)?>(nil) }

    /// A history counts as complete once late orders have stopped coming for this long, in ms.
    private static let quietMilliseconds: Int64 = 5_000
    private static let minLateOrders = UInt64(Statistic.minCustomers)

    init(_ service: Service, _ jobs: NightlyJobs, isPeriodic: Bool) {
        (self.service, self.jobs, self.isPeriodic) = (service, jobs, isPeriodic)
    }

    /// Call it about once a second.
    func poll() {
        let configuration = service.configuration
        if service.isReady { service.pulls.goesFirst = service.awaitsFirstFit }
        guard configuration.rules.needsFit || configuration.settings.cockpit.allowsEditing, service.isReady,
            !thread.isRunning, let fits = service.fits.current?.fits
        else { return }
        let workers = service.workers.map(\.status)
        let shards = workers.flatMap(\.shards)
        let lateOrders = StatusLine.sum(workers).1.lateOrders
        if hasHistoryChanged(lateOrders, shards, fits) {
            if let marker = fits.markerOfOutdatedFits { return publish(marker) }
            if !configuration.settings.pulls.isEmpty { localCause = .firstHistory(orders: lateOrders) }
        }
        guard let first = shards.first(where: { $0.index == 0 }) else { return }
        let outdated = fits.records.first.flatMap {
            fits.isOutdated($0) ? Cause.outdatedFit(publishedAt: $0.publishedAt) : nil
        }
        let cause = first.awaitsFirstFit ? .firstStart : outdated ?? (fits.records.isEmpty ? localCause : nil)
        let isQuiet = isQuiet(lateOrders) && !shards.contains { $0.isCatchingUp || $0.isAwaitingImport }
        if let cause, isDue(cause), !service.clock.isHeld {
            if cause == .firstStart || isQuiet { fit(for: cause, fits) }
        } else if isPeriodic && isQuiet {
            jobs.poll(.fit, configuration)
        }
    }

    var isFitting: Bool { thread.isRunning }

    func stop() { thread.requestStop() }

    /// Returns true once the shards have applied as many late orders as half of their customers, since the newest fit.
    private func hasHistoryChanged(_ lateOrders: UInt64, _ shards: [WorkerStatus.Shard], _ fits: PublishedFits) -> Bool
    {
        let publishedAt = fits.records.first?.publishedAt
        if baseline.publishedAt != publishedAt { baseline = (publishedAt, lateOrders) }
        let customers = UInt64(shards.map(\.customers).reduce(0, +))
        if lateOrders - baseline.lateOrders < max(Self.minLateOrders, customers / 2) { return false }
        baseline.lateOrders = lateOrders
        return true
    }

    private func isQuiet(_ lateOrders: UInt64) -> Bool {
        let now = TrustedClock.monotonic()
        if lateOrders - burst.lateOrders >= Self.minLateOrders { burst = (lateOrders, now) }
        return now - Self.quietMilliseconds >= burst.at
    }

    private func isDue(_ cause: Cause) -> Bool {
        guard let last = outcomes.last.withLock({ $0 }), last.cause == cause else { return true }
        return TrustedClock.monotonic() >= last.retryAt
    }

    private func publish(_ marker: VersionsRecord.Encoded) {
        thread.start("fit-scheduler") { [service, thread] in thread.publish(marker, service) }
    }

    private func fit(for cause: Cause, _ fits: PublishedFits) {
        thread.start("fit-scheduler") { [service, jobs, thread, outcomes] in
            // Each check waits for a while by itself, unless a pull is still fetching or the brokers are away.
            while thread.shouldRun, (try? BacklogCheck.problem(service.configuration) == nil) != true {
                service.clock.sleep(1_000)
            }
            guard thread.shouldRun, let hasSucceeded = jobs.fitNow(service.configuration.settings) else { return }
            // A shard reads the topic in order, so it finds any fit of the job before this marker.
            if cause == .firstStart { thread.publish(fits.markerOfFirstAttempt, service) }
            let retryAt = hasSucceeded ? .max : TrustedClock.monotonic() + NightlyJobs.retryMilliseconds
            outcomes.last.withLock { $0 = (cause, retryAt) }
        }
    }

    /// Spares a new installation the wait if it has no history: no input has ever held a record, and nothing is pulled.
    /// If this fails, the first attempt at a fit finds out the same a few seconds later.
    static func skipFirstFitWithoutHistory(_ configuration: Configuration, _ client: any Brokers)
        throws(TransportFailure)
    {
        guard configuration.rules.needsFit, configuration.emitFrom != .min, configuration.settings.pulls.isEmpty
        else { return }
        let sources = configuration.sources.map(\.topic).filter { $0 != configuration.outputs.requests }
        let inputs = configuration.directInputs + sources
        let partitions = inputs.flatMap(try client.topics().partitions)
        let reader = try client.reader("history-check")
        defer { reader.close() }
        guard try reader.highWatermarks(of: partitions).values.allSatisfy({ $0 == 0 }) else { return }
        try client.write([PublishedFits(group: client.group).markerOfFirstAttempt], to: configuration.outputs.versions)
    }
}

extension FeedThread {
    /// Tries until the record is stored or the daemon stops. The workers use the same brokers, and log their failures.
    fileprivate func publish(_ marker: VersionsRecord.Encoded, _ service: Service) {
        let (client, topic) = (service.environment.client, service.environment.outputs.versions)
        while shouldRun, (try? client.write([marker], to: topic)) == nil { service.clock.sleep(1_000) }
    }
}
