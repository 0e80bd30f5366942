// Decides when a daemon makes a fit (docs/development/decisions/0104). The owner of shard 0 makes the first one, a new
// one after the history has changed, and, unless a timer does, the periodic ones. Every daemon watches its own shards
// for such a change.
import Analysis
import Codec
import Config
import Feed
import Hosting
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
        case outdatedFit(FitRecord)
        /// A history has come to a shop that has no fit.
        case firstHistory
    }

    private let service: Service
    private let jobs: NightlyJobs
    private let isPeriodic: Bool
    private let thread = FeedThread()
    private let outcomes = Outcomes()
    private var history = HistoryWatch()
    private var hasGotHistory = false

    /// What the attempts leave for the main thread.
    private final class Outcomes: Sendable {
        /// The last attempt that has ended, and when it may be repeated, in monotonic ms.
        let last = Mutex<(cause: Cause, retryAt: Int64)?>(nil)
        /// The number of late orders that the shards had applied when the last attempt began to read them.
        let lateOrders = Mutex<UInt64?>(nil)
    }

    /// The workers' statuses show the orders that they have applied within this time, in ms.
    private static let statusDelay: Int64 = 500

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
        let shards = service.workers.flatMap(\.status.shards)
        let sample = HistoryWatch.Sample(
            lateOrders: service.lateOrders, lateOrdersAtFit: outcomes.lateOrders.withLock { $0.take() },
            customers: shards.map(\.customers).reduce(0, +),
            share: Double(shards.count) / Double(service.environment.partitions), time: TrustedClock.monotonic())
        if history.hasChanged(sample, newest: fits.records.first.flatMap { fits.isOutdated($0) ? nil : $0 }) {
            // The last attempt may have found too little data.
            outcomes.last.withLock { $0 = nil }
            hasGotHistory = true
            if let marker = fits.markerOfOutdatedFits { return publish(marker) }
        }
        guard let first = shards.first(where: { $0.index == 0 }) else { return }
        let cause = first.awaitsFirstFit ? .firstStart : causeOfRefit(fits)
        let isQuiet = history.isQuiet && !shards.contains { $0.isCatchingUp || $0.isAwaitingImport }
        if let cause, isDue(cause), !service.clock.isHeld {
            if cause == .firstStart || isQuiet { fit(for: cause, fits) }
        } else if isPeriodic && isQuiet {
            jobs.poll(.fit, configuration)
        }
    }

    var isFitting: Bool { thread.isRunning }

    func stop() { thread.requestStop() }

    private func causeOfRefit(_ fits: PublishedFits) -> Cause? {
        guard let newest = fits.records.first else { return hasGotHistory ? .firstHistory : nil }
        return fits.isOutdated(newest) ? .outdatedFit(newest) : nil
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
            service.clock.sleep(Self.statusDelay)
            let (lateOrders, settings) = (service.lateOrders, service.configuration.settings)
            guard thread.shouldRun, let hasSucceeded = jobs.runNow(.fit, settings) else { return }
            // A shard reads the topic in order, so it finds any fit of the job before this marker.
            if cause == .firstStart { thread.publish(fits.marker(hasAttemptedFirst: true), service) }
            // The next poll must see the new fit together with its count of late orders.
            thread.readFits(service)
            outcomes.lateOrders.withLock { $0 = lateOrders }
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
        let marker = PublishedFits(group: client.group).marker(hasAttemptedFirst: true)
        try client.write([marker], to: configuration.outputs.versions)
    }
}

extension Service {
    fileprivate var lateOrders: UInt64 { StatusLine.sum(workers.map(\.status)).1.lateOrders }
}

extension FeedThread {
    /// Tries until the record is stored or the daemon stops. The workers use the same brokers, and log their failures.
    fileprivate func publish(_ marker: VersionsRecord.Encoded, _ service: Service) {
        let (client, topic) = (service.environment.client, service.environment.outputs.versions)
        while shouldRun, (try? client.write([marker], to: topic)) == nil { service.clock.sleep(1_000) }
    }

    /// Returns once the daemon knows every fit that has been published so far, or stops.
    fileprivate func readFits(_ service: Service) {
        let watcher = FitWatcher.started(service.fits, service.environment.client, service.environment.outputs)
        while shouldRun && !watcher.hasCaughtUp { service.clock.sleep(100) }
        watcher.requestStop()
    }
}
