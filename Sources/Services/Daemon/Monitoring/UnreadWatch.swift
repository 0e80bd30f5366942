// Watches every input of this instance's file for records that stay unread, on a thread of its own. Each instance
// watches all of them, because the one that should read them may be the one that is at fault.
import Codec
import Config
import Feed
import Intake
import Model
import Reporting
import Settings
import Synchronization
import Threads
import Worker

final class UnreadWatch: Sendable {
    private let latest = Mutex<[UnreadInputs.Finding]>([])
    private let thread = FeedThread()

    private static let intervalMilliseconds: Int64 = 5_000

    var topics: Set<String> { Set(latest.withLock { $0 }.map(\.partition.topic)) }

    var problems: [HealthProblem] {
        latest.withLock { $0 }.map { finding in
            let text = "records of '\(finding.partition.topic)' have been waiting for over five minutes"
            guard let offset = finding.openTransaction else {
                let remedy =
                    "see in 'rfmd top' whether the lag shrinks, and follow docs/operate/monitor.md if it does not"
                return HealthProblem(.lagHigh, text, remedy: remedy)
            }
            return HealthProblem(
                .lagHigh, "\(text), behind an open transaction at offset \(offset) of \(finding.partition)",
                remedy: "restart the producer that began it, or abort it as docs/operate/kafka.md describes")
        }
    }

    func start(_ configuration: Configuration, _ client: any Brokers, _ workers: [Worker]) {
        let (ofShards, ofIntake) = (configuration.version.mappings.map(\.topic), configuration.sources.map(\.topic))
        let countPartitions = client.partitionCounter(of: ofShards + ofIntake)
        thread.start("unread-watch") { [self] in
            var inputs = UnreadInputs()
            var readers: (shards: any TopicReader, intake: any TopicReader)?
            thread.repeatUntilStopped(pause: Self.intervalMilliseconds) {
                // The watch begins with the workers, so that its clients do not slow down a start.
                guard readers != nil || workers.contains(where: { $0.status.phase != .starting }) else { return }
                do throws(TransportFailure) {
                    if readers == nil {
                        let shards = try client.reader("unread")
                        readers = (shards, ofIntake.isEmpty ? shards : try client.ofIntake.reader("unread-sources"))
                    }
                    guard let readers else { return }
                    for reader in [readers.shards, readers.intake] { reader.serveCallbacks() }
                    let counts = try countPartitions()
                    let (direct, sources) = (ofShards.flatMap(counts.partitions), ofIntake.flatMap(counts.partitions))
                    var committed = try readers.shards.committed(direct)
                    if !sources.isEmpty { committed.merge(try readers.intake.committed(sources)) { $1 } }
                    let shards = workers.flatMap(\.status.shards)
                    let findings = try inputs.check(
                        sources + direct, committed: committed, stateBeganAt: shards.map(\.createdAt).min() ?? .max,
                        at: TrustedClock.monotonic(), readers.shards)
                    // A new shop's live records wait on purpose, and for a limited time, until it has its first fit.
                    let awaitsFit = shards.contains(where: \.awaitsFirstFit)
                    latest.withLock { $0 = findings.filter { !awaitsFit || $0.openTransaction != nil } }
                } catch {
                    // The workers use the same brokers, and log their failures. The last findings stand.
                    readers = nil
                }
            }
        }
    }

    func stop() { thread.requestStop() }
}
