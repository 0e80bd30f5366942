// Connects two start-up checks to the real brokers. `UpgradeCheck` verifies that this release can take over the
// existing state. `IdentityCheck` verifies that the state allows `identity` (customer merging) and `erasure` to be
// turned on or off.
import Codec
import Config
import Folders
import Processes
import SnapshotStore
import Threads
import Topics
import Worker

extension UpgradeCheck {
    /// Runs the check, and returns any problem that stops start-up or calls for a retry. `shards` is the journal's
    /// partition count.
    static func problem(
        shards: Int32, _ version: Version, _ outputs: OutputTopics, _ client: any Brokers,
        _ storage: FileSnapshotStorage, copies: SnapshotTopic?,
        _ log: WorkerLog
    ) -> TopicPreparation.Problem? {
        let name = "\(client.instance)-upgrade"
        let reader: any TopicReader
        do throws(TransportFailure) {
            reader = try client.reader("upgrade-reader", endsAtLastStableOffset: true)
        } catch { return .transport(error) }
        defer { reader.close() }
        let clock = TrustedClock()
        let prefetch = PrefetchLimits(partitions: version.mappings.count)
        let check = UpgradeCheck(
            group: client.group, topics: outputs, configured: version, storage: storage, copies: copies,
            reader: reader,
            makeSource: { () throws(TransportFailure) in
                try client.consumer(name: name, prefetch: prefetch, clock: clock)
            }, observe: { log.observe($0, worker: 0) })
        do throws(WorkerFailure) { try check.run(shards: shards) } catch { return TopicPreparation.Problem(error) }
        return nil
    }
}

extension IdentityCheck {
    /// Runs the check, and returns any problem that stops start-up or calls for a retry.
    package static func problem(
        existing: [String: Int32], _ configuration: Configuration, _ client: any Brokers
    ) -> TopicPreparation.Problem? {
        let check = IdentityCheck(
            group: client.group, topics: configuration.outputs, configured: configuration.version,
            directInputs: configuration.directInputs)
        guard check.isNeeded(existing: existing) else { return nil }
        let reader: any TopicReader
        do throws(TransportFailure) {
            reader = try client.reader("identity-reader", endsAtLastStableOffset: true)
        } catch { return .transport(error) }
        defer { reader.close() }
        do throws(WorkerFailure) { try check.run(existing: existing, reader) } catch {
            return TopicPreparation.Problem(error)
        }
        return nil
    }
}

extension TopicPreparation.Problem {
    fileprivate init(_ failure: WorkerFailure) {
        switch failure {
        case .refused(let text, let loss): self = .upgradeRefused(DaemonRefusal(text, loss: loss))
        case .defect(let text), .transport(.denied(let text)): self = .upgradeRefused(DaemonRefusal(text))
        case .misconfigured(let text): self = .upgradeRefused(DaemonRefusal(text, exitCode: ExitCode.configuration))
        // Retrying may help, because each attempt creates new clients, as a worker does for each session.
        case .transport(let cause): self = .transport(.retriable(cause.text))
        }
    }
}
