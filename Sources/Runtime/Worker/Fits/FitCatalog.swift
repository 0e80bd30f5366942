// A thread-safe cache of the fits, and the rest of the `PublishedState`, of this consumer group. A fit holds the
// statistics and model parameters that `rfmd fit` estimates from the customers. Recovery and `FitWatcher` update the
// cache.
import Synchronization

package final class FitCatalog: Sendable {
    private let state = Mutex<PublishedState?>(nil)

    package init() {}

    /// Nil until `rfm.versions` has been read.
    package var current: PublishedState? { state.withLock { $0 } }

    /// Stores `candidate` unless another thread has already read further in the topic, so that a slow reader cannot
    /// bring back an older fit.
    func updateIfNewer(_ candidate: PublishedState) {
        state.withLock { if candidate.end > $0?.end ?? -1 { $0 = candidate } }
    }
}
