// A follower is a thread that keeps an exact, slightly delayed copy of some of the daemon's shards and runs queries on
// them. It joins no consumer group and commits nothing, so it does not affect the daemon.
import Codec
import Engine
import Model
import Synchronization

/// A view of a shard at a batch boundary, for queries. It is valid only during the call that receives it, and the
/// caller must not modify the engine.
package struct AskedShard {
    package let index: Int32
    package let engine: Engine
    /// The active rules version, which `digest` identifies.
    package let version: Version
    package let digest: Digest
    /// The chain digest of the last applied batch, which identifies this state among all that the daemon has had. It is
    /// nil if the state does not come from a journal.
    package let chain: Digest?
    /// The last applied batch. `emitFrom` is the time before which no events were emitted, in ms.
    package let batch: UInt64
    package let toldFrom: Int64
    /// The time at which queries are evaluated, when the state is known to equal the daemon's. It is nil if there is no
    /// customer yet.
    package let instant: Int64?
    /// How far the state lags behind the daemon's, in ms.
    package let behind: Int64

    package init(
        index: Int32, engine: Engine, version: Version, digest: Digest, chain: Digest? = nil, batch: UInt64 = 0,
        toldFrom: Int64 = .min, instant: Int64?, behind: Int64
    ) {
        (self.index, self.engine, self.version) = (index, engine, version)
        (self.digest, self.chain) = (digest, chain)
        (self.batch, self.toldFrom, self.instant, self.behind) = (batch, toldFrom, instant, behind)
    }
}

package final class Follower: Sendable {
    /// A query that runs once on each shard.
    private struct Inquiry: Sendable {
        var left: Set<Int32>
        let since: Int64
        let each: @Sendable (AskedShard) -> Void
        let finally: @Sendable ([Int32]) -> Void
    }

    private struct State {
        var status = FollowerStatus()
        var inquiries: [Inquiry] = []
        var wake: (@Sendable () -> Void)?
        var hasEnded = false
    }

    package let options: FollowerOptions
    private let ports: FollowerPorts
    private let state = Mutex(State())
    private let stops = Atomic(false)
    private let thread = Mutex<SystemThread?>(nil)
    /// How long a query waits for a shard that is in the middle of a batch and is waiting for records, in ms.
    private static let patience: Int64 = 2_000

    package init(_ options: FollowerOptions, _ ports: FollowerPorts) { (self.options, self.ports) = (options, ports) }

    package func start() {
        thread.withLock { $0 = SystemThread("follower-\(options.number)") { [self] in live() } }
    }

    /// Asks the thread to stop, without waiting for it.
    package func requestStop() {
        stops.store(true, ordering: .relaxed)
        state.withLock { $0.wake }?()
    }

    /// Stops and joins the thread. This waits for at most one broker request.
    package func stop() {
        requestStop()
        let thread = thread.withLock { thread in
            defer { thread = nil }
            return thread
        }
        thread?.join()
    }

    package var status: FollowerStatus { state.withLock(\.status) }

    var stopRequested: Bool { stops.load(ordering: .relaxed) }

    func update(_ body: (inout FollowerStatus) -> Void) { state.withLock { body(&$0.status) } }

    // MARK: Queries

    /// Calls `each` on the follower's thread, once for every available shard, and then calls `finally` with the indexes
    /// of the unavailable shards. Any thread may call this, and it does not block.
    package func ask(
        _ each: @escaping @Sendable (AskedShard) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
    ) {
        let inquiry = Inquiry(
            left: Set(options.shards), since: ports.clock.elapsed(), each: each, finally: finally)
        let (hasEnded, wake) = state.withLock { state in
            if !state.hasEnded { state.inquiries.append(inquiry) }
            return (state.hasEnded, state.wake)
        }
        if hasEnded { finally(options.shards) } else { wake?() }
    }

    /// Runs the pending queries on the shards that are at a batch boundary. Must be called on the follower's thread.
    func answer(_ shards: [FollowedShard], _ source: any RecordSource) {
        let waiting = state.withLock { state in
            defer { state.inquiries = [] }
            return state.inquiries
        }
        var unanswered: [Inquiry] = []
        for var inquiry in waiting {
            for followed in shards where inquiry.left.contains(followed.index) && followed.isBetweenBatches {
                guard let shard = followed.shard else { continue }
                inquiry.left.remove(followed.index)
                inquiry.each(
                    AskedShard(
                        index: followed.index, engine: shard.engine, version: shard.applier.version,
                        digest: shard.versionDigest, chain: shard.sealed.chain, batch: shard.sealed.batch,
                        toldFrom: shard.genesis.emitFrom,
                        instant: followed.instant(source), behind: followed.behind(source) ?? 0))
            }
            let isOver = ports.clock.elapsed() - inquiry.since > Follower.patience
            let mayCome = shards.contains { inquiry.left.contains($0.index) && $0.shard != nil }
            if mayCome && !isOver { unanswered.append(inquiry) } else { inquiry.finally(inquiry.left.sorted()) }
        }
        if !unanswered.isEmpty { state.withLock { $0.inquiries.insert(contentsOf: unanswered, at: 0) } }
    }

    // MARK: Thread

    /// The body of the thread. Runs one session after another until a stop is requested.
    package func live() {
        while !stopRequested {
            do throws(TransportFailure) {
                let life = try FollowerSession(self, options, ports)
                state.withLock { $0.wake = life.wake }
                defer {
                    state.withLock { $0.wake = nil }
                    life.close()
                }
                try life.run()
            } catch {
                if stopRequested { break }
                lose(error.text)
                ports.clock.sleep(1_000)
            }
        }
        let left = state.withLock { state in
            state.hasEnded = true
            defer { state.inquiries = [] }
            return state.inquiries
        }
        for inquiry in left { inquiry.finally(inquiry.left.sorted()) }
    }

    /// Marks all shards as unavailable until a new session restores them.
    private func lose(_ reason: String) {
        let isNews = state.withLock { state in
            defer { state.status.shards = options.shards.map { .init(index: $0, problem: reason) } }
            return state.status.shards.first?.problem != reason
        }
        if isNews { for shard in options.shards { ports.observe(.away(shard: shard, reason: reason)) } }
    }
}
