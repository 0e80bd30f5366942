// What a follower is told when it is made, and what it tells.
import Codec
import Model

package struct FollowerOptions: Sendable {
    /// Counts from 0 within the process.
    package var number: Int
    /// Partition indexes that it follows.
    package var shards: [Int32]
    /// The daemon's.
    package var group: String
    package var topics: OutputTopics
    package var bounds = BatchBounds()

    package init(number: Int, shards: [Int32], group: String, topics: OutputTopics) {
        (self.number, self.shards, self.group, self.topics) = (number, shards, group, topics)
    }
}

package struct FollowerPorts: Sendable {
    /// Joins no group, and commits nothing.
    package var source: @Sendable () throws(TransportFailure) -> any RecordSource
    package var reader: @Sendable () throws(TransportFailure) -> any LogReader
    package var lanes: any ExecutorFactory
    /// Only read; evidence of a difference is kept elsewhere.
    package var vault: any SnapshotStorage
    package var clock: TrustedClock
    package var observe: @Sendable (FollowerEvent) -> Void

    package init(
        source: @escaping @Sendable () throws(TransportFailure) -> any RecordSource,
        reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader, lanes: any ExecutorFactory,
        vault: any SnapshotStorage, clock: TrustedClock, observe: @escaping @Sendable (FollowerEvent) -> Void
    ) {
        (self.source, self.reader, self.lanes, self.vault) = (source, reader, lanes, vault)
        (self.clock, self.observe) = (clock, observe)
    }
}

package enum FollowerEvent: Sendable, Equatable {
    /// The state was made from there, and goes on with the journal.
    case follows(shard: Int32, from: RecoveryPoint, batches: Int)
    /// The state of a shard was let go of, or cannot be had yet. That says nothing against the daemon.
    case away(shard: Int32, reason: String)
    /// A batch came out otherwise than the daemon committed it, though all of its records were read.
    case differs(shard: Int32, reason: String)
    case snapshotUnusable(shard: Int32, reason: String)
    /// The brokers cannot be reached, or can again (nil).
    case connection(problem: String?)
}

/// What can be read about a follower from outside, published by its thread a few times a second.
package struct FollowerStatus: Sendable, Equatable {
    package struct Shard: Sendable, Equatable {
        /// The problem of each until its state is made.
        package static let beginning = "its state is not made yet"

        package var index: Int32
        /// Why it is not there; nil: it can be asked.
        package var problem: String?
        package var customers = 0
        /// The last batch that was made again and compared.
        package var batch: UInt64 = 0
        /// Up to which the state is known to be the daemon's, ms; nil before the first accepted record.
        package var instant: Int64?
        /// ms; nil: it is not there.
        package var behind: Int64?
        /// All that its journal holds before this offset is in the state.
        package var journalDone: Int64 = 0
        /// ms since all that the journal told was in the state; nil: it is not there.
        package var sinceJournal: Int64?

        package init(
            index: Int32, problem: String? = nil, customers: Int = 0, batch: UInt64 = 0, instant: Int64? = nil,
            behind: Int64? = nil, journalDone: Int64 = 0, sinceJournal: Int64? = nil
        ) {
            (self.index, self.problem, self.customers, self.batch) = (index, problem, customers, batch)
            (self.instant, self.behind) = (instant, behind)
            (self.journalDone, self.sinceJournal) = (journalDone, sinceJournal)
        }
    }

    package var shards: [Shard] = []
    /// Batches that came out as the daemon committed them.
    package var compared: UInt64 = 0
    package var differences: UInt64 = 0
    package var connectionProblem: String?

    package init() {}
}
