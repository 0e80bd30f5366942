// Passes marks between the pollers' threads and the intake. A poller offers a mark after it has written records, and the
// intake adopts the mark once it has read them.
import Intake
import Synchronization

package final class PullExchange: Sendable {
    private struct State {
        var session: Int?
        var sessionCount = 0
        var adopted: [String: PullMark] = [:]
        /// For each topic, the oldest comes first.
        var offers: [String: [(mark: PullMark, endOffset: Int64)]] = [:]
    }

    private let state = Mutex(State())
    private let isFirst = Atomic(false)

    /// With only the newest offer, an intake that stays behind during a long history would never adopt one.
    private static let maxOffers = 64

    package init() {}

    /// While this is true and a pull is fetching its history, the intake reads no other source. A live order would
    /// otherwise keep the rest of that history from a shard that is waiting for the first fit.
    package var goesFirst: Bool {
        get { isFirst.load(ordering: .relaxed) }
        set { isFirst.store(newValue, ordering: .relaxed) }
    }

    // MARK: For the poller

    /// Nil while this process does not run the intake. Each start of the intake has a new number.
    package var session: Int? { state.withLock { $0.session } }

    /// Returns the latest mark that was offered in this session, or else the stored one.
    package func latest(of topic: String) -> PullMark? {
        state.withLock { $0.offers[topic]?.last?.mark ?? $0.adopted[topic] }
    }

    /// `endOffset` is that of the topic's first partition. An offer from another session is ignored.
    package func offer(_ mark: PullMark, of topic: String, after endOffset: Int64, session: Int) {
        state.withLock { state in
            guard state.session == session else { return }
            if state.offers[topic]?.count == Self.maxOffers { state.offers[topic]?.removeLast() }
            state.offers[topic, default: []].append((mark, endOffset))
        }
    }

    // MARK: For the intake

    package func begin(_ marks: [String: PullMark]) {
        state.withLock { $0 = State(session: $0.sessionCount + 1, sessionCount: $0.sessionCount + 1, adopted: marks) }
    }

    /// Adopts and returns the newest offer of each topic whose records have all been read.
    package func take(readUpTo offsets: [String: [Int64]]) -> [String: PullMark] {
        state.withLock { state in
            var taken: [String: PullMark] = [:]
            for (topic, offers) in state.offers {
                let covered = offers.prefix { $0.endOffset <= offsets[topic]?.first ?? .min }
                guard let mark = covered.last?.mark else { continue }
                (taken[topic], state.adopted[topic]) = (mark, mark)
                state.offers[topic]?.removeFirst(covered.count)
            }
            return taken
        }
    }

    package func end() { state.withLock { $0.session = nil } }
}
