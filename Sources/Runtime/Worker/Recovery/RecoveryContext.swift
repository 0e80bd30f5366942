// The dependencies for recovering a shard (the customer state of one partition). Recovery loads a snapshot and then
// replays the later batches from the shard's journal topic. This file also wraps the broker requests that recovery
// makes, adding retries.
import Codec
import Engine
import Model
import Rules
import Threads

/// The reason why a shard's state cannot be restored.
enum RecoveryError: Error {
    /// The state is lost. The operator can accept the loss with `--rebuild`.
    case lost(String)
    /// The state depends on a rules version or a batch that only another build of rfmd can read or replay.
    case otherEngine(String)
    case failure(WorkerFailure)
}

struct RecoveryContext {
    let group: String
    let topics: OutputTopics
    let bounds: BatchBounds
    /// The input topics of the configured rules version. The set is empty for a follower, which only keeps a read-only
    /// copy of the daemon's state.
    let inputs: Set<String>
    let clock: TrustedClock
    let storage: any SnapshotStorage
    let executors: any ExecutorFactory
    let observe: (WorkerEvent) -> Void
    let reader: any LogReader
    let versions: VersionCache
    /// Called between steps. It throws to cancel the recovery, for example when the assignment has been revoked.
    let progress: () throws(TransportFailure) -> Void
    /// Like `progress`, but also waits briefly. It is called between retries.
    let pause: () throws(TransportFailure) -> Void
    /// Tells the watchdog that the thread is alive. Use it in code that cannot throw.
    let feedWatchdog: () -> Void
    /// Whether to replay batches written by an older revision of the rules engine. A follower never does, because
    /// matching results would not prove that its state matches the daemon's.
    var replaysOlderEngines = false
    /// Nil unless the state is kept in Kafka.
    var copies: (any SnapshotCopies)?

    /// How long recovery retries before treating a missing topic or a truncated log as permanent, in ms. A log looks
    /// truncated if its end offset is below the offset already read.
    private static let staleMetadataMilliseconds: Int64 = 10_000

    /// Returns the log start offset and the high watermark of a partition.
    func range(of partition: TopicPartition) throws(RecoveryError) -> (first: Int64, end: Int64) {
        let until = clock.elapsed() + RecoveryContext.staleMetadataMilliseconds
        while true {
            do throws(TransportFailure) {
                return try retrying(pause) { () throws(TransportFailure) in try reader.range(of: partition) }
            } catch {
                // The operator may have deleted a topic after removing it from the inputs. Retry for a while first,
                // because a broker's metadata can be stale.
                guard case .missing = error, !inputs.contains(partition.topic) else {
                    throw .failure(.transport(error))
                }
                if clock.elapsed() > until {
                    throw .lost(
                        "the topic '\(partition.topic)' was removed from inputs and no longer exists, but the journal replay "
                            + "needs its records")
                }
            }
            do throws(TransportFailure) { try pause() } catch { throw .failure(.transport(error)) }
        }
    }

    /// Returns the latest `decided_at` time that a shard has written to this rules version's event topics.
    func latestSentAt(_ shard: Int32, of version: Version) throws(RecoveryError) -> Int64? {
        let topics = topics.eventTopics(of: version)
        let partitions = topics.sorted().map { TopicPartition(topic: $0, partition: shard) }
        do throws(TransportFailure) { return try SentEvents.latest(in: partitions, reader, progress: progress) } catch {
            throw .failure(.transport(error))
        }
    }

    /// Returns the log start offset and the high watermark of an input that was read up to `offset`. Refuses to
    /// continue if the partition ends before that offset, because it is then no longer the log that was read.
    ///
    /// A newly elected leader reports a lower high watermark until it knows how far its replicas have got, so the
    /// request is retried for a while first.
    func range(of partition: TopicPartition, readUpTo offset: Int64) throws(RecoveryError) -> (
        first: Int64, end: Int64
    ) {
        let until = clock.elapsed() + RecoveryContext.staleMetadataMilliseconds
        while true {
            let range = try range(of: partition)
            if range.end >= offset { return range }
            if clock.elapsed() > until {
                throw .failure(
                    .replacedInput(
                        "\(partition) ends at offset \(range.end), but was read up to \(offset): it was deleted and recreated, or has lost records"
                    ))
            }
            do throws(TransportFailure) { try pause() } catch { throw .failure(.transport(error)) }
        }
    }

    /// Returns a rules version that a journal record or a snapshot refers to, and that was therefore committed before it.
    /// It reads `rfm.versions` again only for an unknown one, because that topic also holds the large contact ledger.
    func version(_ digest: Digest) throws(RecoveryError) -> KnownVersion {
        if let known = versions[digest] { return known }
        if versions.stored[digest] == nil {
            do throws(WorkerFailure) { try readVersions() } catch { throw .failure(error) }
        }
        guard let bytes = versions.stored[digest] else {
            throw .lost(
                "the topic \(topics.versions) does not contain the rules version \(digest.short), which the shard's journal refers to"
            )
        }
        guard Digest(of: bytes) == digest, let version = bytes.withUnsafeBytes({ Version(encoded: $0) }) else {
            throw .otherEngine(
                "the rules version \(digest.short) in \(topics.versions) was written by a different build of rfmd")
        }
        do throws(RulesetProblem) { return try versions.add(version, bytes: bytes) } catch {
            throw .otherEngine("this rfmd does not accept the rules version \(digest.short)")
        }
    }

    /// Creates a shard that has no customers and is positioned at this journal record.
    func shard(
        _ record: JournalRecord, _ version: KnownVersion, sealed: JournalPosition, previousVersion: Digest? = nil
    )
        -> Shard
    {
        let genesis = record.genesis
        let engine = genesis.makeEngine(rules: version.rules, limits: version.version.limits)
        let shard = Shard(
            index: record.shard, genesis: genesis,
            applier: RecordApplier(engine: engine, version: version.version, controlTopic: topics.events),
            bounds: bounds, versionDigest: version.digest, previousVersion: previousVersion,
            offsets: record.offsets, sealed: sealed)
        shard.lastRecords = record.lastRecords
        return shard
    }
}

extension Genesis {
    /// Creates the empty engine of a shard with this genesis.
    package func makeEngine(rules: Ruleset, limits: StateLimits) -> Engine {
        Engine(
            rules: rules, limits: limits, hashKey: hashKey, indexSeed: id.low, emitFrom: emitFrom,
            rebuiltUpTo: rebuiltUpTo, predatesPurchaseDays: !hasFixedHashKey)
    }
}
