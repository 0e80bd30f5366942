// A follower: a thread that has the daemon's state of some shards a moment later, exactly, and may be asked anything. It joins no group and commits
// nothing, so the daemon does not notice.
import Codec
import Engine
import Model
import Synchronization

/// A shard as it can be asked, between two of its batches; valid inside the call that gives it. Whoever asks changes nothing.
package struct AskedShard {
    package let index: Int32
    package let engine: Engine
    /// The version in force, and its name.
    package let version: Version
    package let digest: Digest
    /// Of the journal record of the last batch that it holds: names this state among all that the daemon ever had. nil: it comes from no journal.
    package let chain: Digest?
    /// The last that it has, and the instant before which nobody was told of anything, ms.
    package let batch: UInt64
    package let toldFrom: Int64
    /// At which it is asked: the state is known to be the daemon's then. nil: there is no customer yet.
    package let instant: Int64?
    /// ms.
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
    /// Something that every shard is asked once.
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
    /// How long a question waits for a shard that is inside a batch whose records do not come, ms.
    private static let patience: Int64 = 2_000

    package init(_ options: FollowerOptions, _ ports: FollowerPorts) { (self.options, self.ports) = (options, ports) }

    package func start() {
        thread.withLock { $0 = SystemThread("follower-\(options.number)") { [self] in live() } }
    }

    /// Its thread ends a little later.
    package func requestStop() {
        stops.store(true, ordering: .relaxed)
        state.withLock { $0.wake }?()
    }

    /// Ends the thread, which takes as long as a broker's answer at most.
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

    // MARK: Questions

    /// Calls `each` on the follower's thread once with every shard that is there, and then `finally` with the indexes of those that are not. May be called
    /// from any thread, and does not wait.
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

    /// Answers what can be answered. On the follower's thread.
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

    // MARK: The thread

    /// All that the thread does, until it is asked to stop.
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

    /// No shard is there, until a new client is.
    private func lose(_ reason: String) {
        let isNews = state.withLock { state in
            defer { state.status.shards = options.shards.map { .init(index: $0, problem: reason) } }
            return state.status.shards.first?.problem != reason
        }
        if isNews { for shard in options.shards { ports.observe(.away(shard: shard, reason: reason)) } }
    }
}
