// Reads the topic of erased customer ids, and shares the list with every store in the cockpit, rfmd's dashboard.
import Feed
import History
import Intake
import Model
import Synchronization
import Threads
import Worker

extension ErasedList {
    package func erasure(of id: [UInt8], in zone: ZoneTable) -> CustomerErasure? {
        self[id].map { CustomerErasure(through: $0.coveredUntil, at: $0.erasedAt, day: zone.day(of: $0.erasedAt)) }
    }
}

package final class ErasedIDs: @unchecked Sendable {
    private let zone: ZoneTable
    // The lock guards `topic` and `reader`. Lookups use `published`, so that they never wait for a broker.
    private let lock = ConditionLock()
    private var topic: ErasedTopic
    private let reader: ReconnectingReader
    private let published = Mutex((list: ErasedList(), revision: 0))

    package init(
        topic: String, zone: ZoneTable, reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader
    ) {
        self.topic = ErasedTopic(topic)
        self.zone = zone
        self.reader = ReconnectingReader(reader)
    }

    /// A counter that increases whenever the list changes. It is 0 until the topic has been read.
    var revision: Int { published.withLock { $0.revision } }

    package var isLoaded: Bool { revision > 0 }

    var isEmpty: Bool { published.withLock { $0.list.isEmpty } }

    package var lookup: ErasureLookup {
        { [self] id in published.withLock { $0.list.erasure(of: id, in: zone) } }
    }

    /// Reads the topic to its end. The consumers that fill the stores call this method before each write, because an
    /// erased id may just have come back into use. With an outdated list, they would treat its new events as erased.
    func refresh() throws(TransportFailure) {
        if let failure = lock.withLock({ read() }) { throw failure }
    }

    private func read() -> TransportFailure? {
        do throws(TransportFailure) {
            let hasGrown = try reader.use { reader throws(TransportFailure) in try topic.refresh(reader) }
            guard hasGrown || !isLoaded else { return nil }
            let list = topic.list
            published.withLock { $0 = (list, $0.revision + 1) }
            return nil
        } catch { return error }
    }
}
