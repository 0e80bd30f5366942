// Ends the transactions that the coordinator has completed without writing their markers
// (docs/development/decisions/0010). Workers and the intake do this before they read their state.
import Model
import Threads

/// Decides when to abort in the partitions that have an open transaction, and does so.
///
/// The producer is already initialised, so the coordinator has no open transaction for its transactional id. Any
/// transaction that is still open is one of two kinds:
///
/// - It belongs to another producer, which has not finished it yet.
/// - It belongs to this transactional id, and has lost its markers. Nobody could read past it, and this producer's next
///   commit would make its records visible.
///
/// Aborting a new transaction in the same partitions ends the second kind and does not affect the first.
struct HangingTransactions<Writer: TransactionWriter> {
    /// Brokers normally write markers almost immediately. A transaction that stays open for this many ms may have lost
    /// its markers.
    private static var timeoutMilliseconds: Int64 { 5_000 }
    /// A transaction that outlasts this many aborts probably belongs to another producer.
    private static var usualAborts: Int { 3 }

    private let committer: Committer<Writer>
    private let reader: any LogReader
    private let clock: TrustedClock
    /// The topics that the caller must read before it can start.
    private let stateTopics: Set<String>
    private let pause: () throws(TransportFailure) -> Void
    private var waitingSince: Int64
    private var checks = 0
    private var aborts = 0

    init(
        _ committer: Committer<Writer>, _ reader: any LogReader, _ clock: TrustedClock, stateTopics: Set<String>,
        pause: @escaping () throws(TransportFailure) -> Void
    ) {
        (self.committer, self.reader, self.clock) = (committer, reader, clock)
        (self.stateTopics, self.pause) = (stateTopics, pause)
        waitingSince = clock.elapsed()
    }

    /// Counts a check that has found a transaction open, or has got no response.
    mutating func noteFailedCheck() { checks += 1 }

    /// This needs two checks. A single request can take the whole timeout, and its response describes the state at the
    /// time when the request was sent.
    var isOverdue: Bool { checks > 1 && clock.elapsed() - waitingSince >= Self.timeoutMilliseconds }

    /// Returns true if the caller may go on although these partitions have open transactions.
    ///
    /// It never may while it cannot read its state. The markers of any abort can be lost too, and the caller would then
    /// wait for a transaction that only it can end.
    func mayIgnore(_ open: [TopicPartition]) throws(TransportFailure) -> Bool {
        guard aborts >= Self.usualAborts else { return false }
        return try ifAvailable { () throws(TransportFailure) in try requireReadableState(in: open) } != nil
    }

    /// Throws unless those of the partitions that hold state can be read to their present ends within the timeout.
    /// A partition with many producers may always have an open transaction, and still be readable.
    func requireReadableState(in partitions: [TopicPartition]) throws(TransportFailure) {
        for partition in partitions where stateTopics.contains(partition.topic) {
            let end = try reader.range(of: partition).end
            let progress = clock.readLimit(
                Self.timeoutMilliseconds, reason: "timed out reading the end of \(partition)", pause: pause)
            try reader.read(partition, from: end - 1, end: end, progress: progress) { _ in }
        }
    }

    /// Aborts a new transaction, which has a message in each `open` partition, and these offsets.
    mutating func abort(in open: [TopicPartition], _ offsets: InputOffsets) throws(TransportFailure) {
        committer.abort(in: open, offsets)
        let deadline = clock.elapsed() + Limits.drainMilliseconds
        while try committer.takeReport() == nil {
            if clock.elapsed() > deadline {
                throw .abort("a hanging transaction could not be aborted within \(Limits.drainMilliseconds / 1_000) s")
            }
            try pause()
        }
        aborts += 1
        (waitingSince, checks) = (clock.elapsed(), 0)
    }
}
