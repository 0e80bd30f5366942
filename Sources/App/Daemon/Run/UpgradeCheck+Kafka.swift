// Connects two start-up checks to the real brokers. `UpgradeCheck` verifies that this release can take over the
// existing state, and `IdentityCheck` that the state allows `identity` (merging customers) and `erasure` to be added or
// removed.
import Codec
import KafkaTransport
import SnapshotStore
import Worker

extension UpgradeCheck {
    /// Returns the reason why the process must not start, or must try again. `shards` is the journal's partition count.
    static func problem(
        shards: Int32, _ version: Version, _ outputs: OutputTopics, _ client: ClientOptions,
        _ storage: FileSnapshotStorage,
        _ log: WorkerLog
    ) -> TopicPreparation.Problem? {
        let name = "\(client.instance)-upgrade"
        let reader: PartitionReader
        do throws(TransportFailure) {
            reader = try PartitionReader(client, name: "\(name)-reader", endsAtLastStableOffset: true)
        } catch { return .transport(error) }
        defer { reader.close() }
        let clock = TrustedClock()
        let prefetch = PrefetchLimits(partitions: version.mappings.count)
        let check = UpgradeCheck(
            group: client.group, topics: outputs, configured: version, storage: storage,
            reader: reader,
            makeSource: { () throws(TransportFailure) in
                try GroupConsumer(client, name: name, topics: nil, prefetch: prefetch, now: { clock.now() })
            }, observe: { log.observe($0, worker: 0) })
        do throws(WorkerFailure) { try check.run(shards: shards) } catch { return TopicPreparation.Problem(error) }
        return nil
    }
}

extension IdentityCheck {
    /// Returns the reason why the process must not start, or must try again.
    func problem(existing: [String: Int32], _ client: ClientOptions) -> TopicPreparation.Problem? {
        guard isNeeded(existing: existing) else { return nil }
        let reader: PartitionReader
        do throws(TransportFailure) {
            reader = try PartitionReader(
                client, name: "\(client.instance)-identity-reader", endsAtLastStableOffset: true)
        } catch { return .transport(error) }
        defer { reader.close() }
        do throws(WorkerFailure) { try run(existing: existing, reader) } catch {
            return TopicPreparation.Problem(error)
        }
        return nil
    }
}

extension TopicPreparation.Problem {
    fileprivate init(_ failure: WorkerFailure) {
        switch failure {
        case .refused(let text), .defect(let text), .transport(.denied(let text)):
            self = .upgradeRefused(text, exitCode: ExitCode.failure)
        case .misconfigured(let text): self = .upgradeRefused(text, exitCode: ExitCode.configuration)
        // The next attempt has new clients, like a worker's next session.
        case .transport(let cause): self = .transport(.retriable(cause.text))
        }
    }
}
