// Forwards the spool's records to Kafka, on a thread of its own. Each topic has one round of records in flight, and a
// record leaves the spool only when Kafka has it and all older ones. So a kill may repeat a round, but loses nothing.
import Backup
import Feed
import Glibc
import LocalLog
import Telemetry
import Threads
import Worker

final class SpoolForwarder {
    /// The progress of one queue.
    private final class Progress {
        var inFlight: [CopiedRecord] = []
        /// The outcomes that have arrived for `inFlight`, by offset.
        var outcomes: [Int64: Result<Void, TransportFailure>] = [:]
        /// After a failure, the records below this offset are sent one at a time. Kafka fails a whole batch because of
        /// one record, so only that shows which it was.
        var singlyUntil: Int64 = 0
        var notBefore: Int64 = 0
    }

    /// Well below Kafka's default for `max.message.bytes`, so that a record which may exceed it is sent alone.
    private static let roundBytes = 256 << 10
    /// How long a record may be in flight, in ms. One that times out may be stored twice, so this is generous.
    private static let timeout: Int64 = 30_000
    /// The pause between two sweeps while records are being removed, and between two attempts at a rejected record.
    private static let (sweepInterval, rejectedInterval): (Int64, Int64) = (5_000, 60_000)

    private let spool: Spool
    private let brokers: any Brokers
    private let logger: Logger
    private var producer: (any ConfirmingSink)?
    private var queues: [Spool.Queue: Progress] = [:]
    private var order: SpoolOrder
    private var (sweptAt, sweepAt) = (Int64(0), Int64(0))

    init(_ spool: Spool, to brokers: any Brokers, _ logger: Logger) {
        (self.spool, self.brokers, self.logger) = (spool, brokers, logger)
        order = SpoolOrder(brokers)
    }

    /// Runs until the thread is stopped. It then waits briefly for the records in flight, so as not to repeat them.
    func run(on thread: FeedThread) {
        var stopAt = Int64.max
        while true {
            let now = TrustedClock.monotonic()
            if !thread.shouldRun { stopAt = min(stopAt, now + 3_000) }
            if stopAt < .max && (now >= stopAt || queues.values.allSatisfy(\.inFlight.isEmpty)) { break }
            do { try step(at: now, sends: stopAt == .max) } catch {
                report(error)
                sleep(1)
            }
        }
        if sweepAt <= sweptAt + Self.sweepInterval { try? spool.sweep() }
    }

    private func step(at now: Int64, sends: Bool) throws(TransportFailure) {
        if now >= sweepAt {
            // Without removals, a sweep is needed only for the rejected records that expire.
            (sweptAt, sweepAt) = (now, now + 3_600_000)
            try spool.sweep()
        }
        if producer?.hasFailed != false && queues.values.allSatisfy(\.inFlight.isEmpty) {
            producer = try brokers.confirmingProducer(timeout: Self.timeout)
        }
        let lengths = try spool.lengths()
        let time = TrustedClock.systemClocks().real
        if sends {
            order.update(heads(of: lengths.filter { $1 > 0 && !$0.isRejected }.map(\.key)), time: time, now: now)
        }
        for (queue, length) in lengths.sorted(by: { $0.key.isRejected && !$1.key.isRejected }) {
            let progress = queues[queue] ?? Progress()
            queues[queue] = progress
            // A record that was set aside must not share a batch with the topic's others, which would fail with it.
            let isBusy = queues.contains { $0.key.topic == queue.topic && !$0.value.inFlight.isEmpty }
            guard sends, length > 0, !isBusy, now >= progress.notBefore else { continue }
            // A damaged record must not hold up the other topics.
            do { try startRound(of: queue, progress, lateBefore: time - 2_000) } catch {
                progress.notBefore = now + 1_000
                report(error)
            }
        }
        producer?.poll(timeout: 100, orReadable: -1)
        for (queue, progress) in queues where progress.outcomes.count == progress.inFlight.count {
            try finishRound(of: queue, progress)
        }
    }

    /// Leaves out a queue whose record is damaged, which `startRound` reports.
    private func heads(of queues: [Spool.Queue]) -> [SpoolOrder.Head] {
        if queues.count < 2 { return [] }
        return queues.compactMap { queue in
            guard let record = try? spool.head(of: queue, bytes: 1).first else { return nil }
            return SpoolOrder.Head(topic: queue.topic, offset: record.offset, arrivedAt: record.timestamp ?? 0)
        }
    }

    private func startRound(of queue: Spool.Queue, _ progress: Progress, lateBefore: Int64) throws(TransportFailure) {
        let limit = queue.isRejected ? .max : order.limit(for: queue.topic)
        let records = try spool.head(of: queue, bytes: Self.roundBytes).prefix { $0.timestamp ?? 0 <= limit }
        progress.inFlight = Array(records.prefix(records.first?.offset ?? 0 < progress.singlyUntil ? 1 : .max))
        for record in progress.inFlight {
            // An old timestamp could make the record backfill, or break the topic's limits. A late record therefore
            // has its arrival in a header, from which an erasure takes its cutoff.
            var copy = record.timestamp ?? .max < lateBefore ? record.dated() : record
            copy.timestamp = nil
            producer?.send(copy, to: TopicPartition(topic: queue.topic, partition: 0)) { [offset = record.offset] in
                progress.outcomes[offset] = $0.map(Result.failure) ?? .success(())
            }
        }
    }

    private func finishRound(of queue: Spool.Queue, _ progress: Progress) throws(TransportFailure) {
        let (records, outcomes) = (progress.inFlight, progress.outcomes)
        let stored = records.prefix { if case .success? = outcomes[$0.offset] { true } else { false } }
        if let last = stored.last {
            try spool.remove(through: last, from: queue)
            sweepAt = sweptAt + Self.sweepInterval
        }
        // If the removal fails, the round stays unfinished, so that it is not sent again.
        (progress.inFlight, progress.outcomes) = ([], [:])
        guard let failed = records.dropFirst(stored.count).first, case .failure(let failure)? = outcomes[failed.offset]
        else { return }
        progress.singlyUntil = max(progress.singlyUntil, failed.offset + Int64(records.count - stored.count))
        guard case .denied = failure, !queue.isRejected else {
            progress.notBefore = TrustedClock.monotonic() + (queue.isRejected ? Self.rejectedInterval : 1_000)
            return report(failure)
        }
        if records.count > 1 { return }
        try spool.setAside(failed, from: queue)
        sweepAt = sweptAt + Self.sweepInterval
        let fields = [("topic", queue.topic), ("bytes", "\(failed.value?.count ?? 0)"), ("reason", failure.text)]
        logger.log(.error, .webhookSetAside, "a webhook was set aside", fields, id: queue.topic)
    }

    private func report(_ failure: TransportFailure) {
        logger.log(.warning, .spoolWaiting, "webhooks wait in the spool", [("reason", failure.text)], id: failure.text)
    }
}
