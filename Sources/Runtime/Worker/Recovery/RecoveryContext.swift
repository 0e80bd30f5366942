// What a recovery works with, and its questions to the brokers, each asked until it is answered.
import Codec
import Engine
import Model
import Rules

/// What stands between a shard and its state.
enum RecoveryError: Error {
    /// The state is lost; `--rebuild` accepts that.
    case lost(String)
    /// An rfmd with another engine must do what is left to do. `wayOut` is for whoever wants to go on here.
    case otherEngine(String, wayOut: String)
    case failure(WorkerFailure)
}

struct RecoveryContext {
    let group: String
    let topics: OutputTopics
    let bounds: BatchBounds
    /// Inputs of the version that is to be in force. Whoever only follows has none.
    let inputs: Set<String>
    let clock: TrustedClock
    let vault: any SnapshotStorage
    let lanes: any ExecutorFactory
    let observe: (WorkerEvent) -> Void
    let reader: any LogReader
    let versions: VersionCache
    /// Called between steps; throws if the recovery is to be given up, as when its assignment is gone.
    let progress: () throws(TransportFailure) -> Void
    /// The same, after a little wait: between two tries.
    let pause: () throws(TransportFailure) -> Void
    /// Tells that the thread is alive, where nothing may be thrown.
    let tick: () -> Void

    /// How long an end may lie before what was read, ms.
    private static let endMilliseconds: Int64 = 10_000

    /// First offset kept and high watermark.
    func range(of partition: TopicPartition) throws(RecoveryError) -> (first: Int64, end: Int64) {
        let until = clock.elapsed() + RecoveryContext.endMilliseconds
        while true {
            do throws(TransportFailure) {
                return try retrying(pause) { () throws(TransportFailure) in try reader.range(of: partition) }
            } catch {
                // Whoever took an input out may have deleted it. Some brokers hear late of one that is there.
                guard case .missing = error, !inputs.contains(partition.topic) else {
                    throw .failure(.transport(error))
                }
                if clock.elapsed() > until {
                    throw .lost(
                        "the topic '\(partition.topic)', which was taken out of inputs, does not exist any more, and records of it are to be "
                            + "applied again")
                }
            }
            do throws(TransportFailure) { try pause() } catch { throw .failure(.transport(error)) }
        }
    }

    /// The latest instant of the events that were sent of a shard, with these ladders.
    func sentUpTo(_ shard: Int32, ladders: [String]) throws(RecoveryError) -> Int64? {
        let topics = topics.eventTopics(ladders: ladders)
        let partitions = topics.sorted().map { TopicPartition(topic: $0, partition: shard) }
        do throws(TransportFailure) { return try SentEvents.latest(in: partitions, reader, progress: progress) } catch {
            throw .failure(.transport(error))
        }
    }

    /// First offset kept and high watermark of an input that was read up to `position`, which must be the same topic still. A new leader of a
    /// partition does not know at once how far its followers have come, and names an earlier end for a while: so an end before `position` is asked
    /// for again.
    func range(of partition: TopicPartition, readUpTo position: Int64) throws(RecoveryError) -> (
        first: Int64, end: Int64
    ) {
        let until = clock.elapsed() + RecoveryContext.endMilliseconds
        while true {
            let range = try range(of: partition)
            if range.end >= position { return range }
            if clock.elapsed() > until {
                throw .failure(
                    .refused(
                        "\(partition) ends at \(range.end), but was read up to \(position): it was deleted and made anew, or lost records, and "
                            + "what it holds now would be mixed with what it held. Begin anew from the inputs: \(Worker.howToBeginAnew)"
                    ))
            }
            do throws(TransportFailure) { try pause() } catch { throw .failure(.transport(error)) }
        }
    }

    /// A version that a journal names, from the book or from rfm.versions as it was read.
    func version(_ digest: Digest) throws(RecoveryError) -> KnownVersion {
        if let known = versions[digest] { return known }
        guard let bytes = versions.stored[digest] else {
            throw .lost(
                "the topic \(topics.versions) does not hold the version \(digest.short), which its journal names"
            )
        }
        guard Digest(of: bytes) == digest, let version = bytes.withUnsafeBytes({ Version(encoded: $0) }) else {
            throw .failure(
                .refused(
                    "the version \(digest.short) in \(topics.versions) was written by another rfmd: start that one, and stop it"
                ))
        }
        do throws(RulesetProblem) { return try versions.add(version, bytes: bytes) } catch {
            throw .failure(
                .refused(
                    "the rules of version \(digest.short) are not accepted by this rfmd: start the one that wrote it, and stop it"
                ))
        }
    }

    /// A shard without customers, at the point of this journal record.
    func shard(_ record: JournalRecord, _ version: KnownVersion, sealed: JournalPosition, versionBefore: Digest? = nil)
        -> Shard
    {
        let genesis = record.genesis
        let engine = Engine(
            rules: version.rules, limits: version.version.limits, key: genesis.id.low, emitFrom: genesis.emitFrom,
            rebuiltUpTo: genesis.rebuiltUpTo)
        return Shard(
            index: record.shard, genesis: genesis, applier: RecordApplier(engine: engine, version: version.version),
            bounds: bounds, versionDigest: version.digest, versionBefore: versionBefore,
            positions: record.positions, sealed: sealed)
    }
}
