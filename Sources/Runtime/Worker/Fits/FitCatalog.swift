// What a process knows about its group's published fits. Recoveries and the watcher add to it, and any thread reads it.
import Synchronization

package final class FitCatalog: Sendable {
    private let fits = Mutex<PublishedFits?>(nil)

    package init() {}

    /// The published fits, or nil until rfm.versions has been read.
    package var current: PublishedFits? { fits.withLock { $0 } }

    /// Keeps `read` unless another thread has already read further, so that a slow reader cannot bring back an older fit.
    func offer(_ read: PublishedFits) {
        fits.withLock { if read.end > $0?.end ?? -1 { $0 = read } }
    }
}
