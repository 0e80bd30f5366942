// A sender's membership of the senders' consumer group. The member that is assigned the one partition of
// `rfm.deliveries` is the active sender.
//
// Kafka gives that partition to the member with the first name. A name begins with the topic's end offset at the time of
// joining, so the longest-serving sender stays active, and one that returns causes no further takeover.
import Threads
import Worker

/// Only one thread may use it.
final class SenderElection {
    let name: String
    let source: any RecordSource
    /// Nil until the group has answered. It stays as it is during a rebalance, because a successor fences this sender.
    private(set) var isElected: Bool?
    private(set) var membership: (any Membership)?
    /// Why the group cannot be joined.
    private(set) var problem: String?
    /// Set once this membership is of no further use, and a new one must be begun.
    private(set) var ending: TransportFailure?

    private static let rankDigits = 19

    /// Returns the name that an instance had as a member, if it was the last to be active.
    static func formerName(of instance: String, in log: PositionLog) -> String? {
        log.claimant.flatMap { $0.dropFirst(rankDigits + 1) == instance ? $0 : nil }
    }

    /// With `mayResume`, the sender that was last active takes its place again without waiting for its session to end.
    init(_ client: any Brokers, _ log: PositionLog, mayResume: Bool) throws(TransportFailure) {
        let rank = String(repeating: "0", count: Self.rankDigits - String(log.end).count) + String(log.end)
        let former = mayResume ? Self.formerName(of: client.instance, in: log) : nil
        name = former ?? "\(rank)-\(client.instance)"
        source = try client.consumer(
            name: name, joining: Subscription([log.partition.topic]), prefetch: PrefetchLimits(partitions: 1),
            intake: nil, clock: TrustedClock())
    }

    deinit { source.close() }

    /// Takes the group's events, and throws once the membership has ended.
    func poll() throws(TransportFailure) {
        while ending == nil, let event = source.poll(timeout: 0) {
            switch event {
            case .assigned(let partitions, let generation):
                (isElected, membership, problem) = (!partitions.isEmpty, generation, nil)
                // Nothing is fetched, because the topic is read only at a takeover.
                do { try source.assign([:]) } catch { ending = error }
            case .revoked(lost: false): source.unassign()
            case .revoked(lost: true): ending = .abort("the senders' group has gone on without this sender")
            case .connection(let text): if isElected == nil { problem = text }
            case .failed(let failure): ending = failure
            }
        }
        if let ending { throw ending }
    }
}
