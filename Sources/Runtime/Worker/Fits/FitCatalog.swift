// A thread-safe cache of the fits that were published for this consumer group in the `rfm.versions` topic. A fit holds
// the statistics and model parameters that `rfmd fit` estimates from the customers. Recovery and `FitWatcher` update
// the cache.
import Synchronization

package final class FitCatalog: Sendable {
    private let fits = Mutex<PublishedFits?>(nil)

    package init() {}

    /// The published fits, or nil until `rfm.versions` has been read.
    package var current: PublishedFits? { fits.withLock { $0 } }

    /// Stores `candidate` unless another thread has already read further in the topic, so that a slow reader cannot
    /// bring back an older fit.
    func updateIfNewer(_ candidate: PublishedFits) {
        fits.withLock { if candidate.end > $0?.end ?? -1 { $0 = candidate } }
    }
}
