// Watches the shards and the intake of other instances, on a thread of its own, so that the health shows those that
// nobody serves. It asks the brokers nothing while this instance runs everything itself.
import Feed
import Model
import Reporting
import Synchronization
import Threads
import Worker

final class ShardWatch: Sendable {
    private let latest = Mutex(UnservedShards.Finding())
    private let thread = FeedThread()

    private static let intervalMilliseconds: Int64 = 1_000

    var finding: UnservedShards.Finding { latest.withLock { $0 } }

    /// `inputs` are the topics that the shards read.
    func start(_ environment: Service.Environment, inputs: [String], _ workers: [Worker], _ intake: IntakeStage?) {
        thread.start("shard-watch") { [self] in
            var watch: (unserved: UnservedShards, reader: any TopicReader)?
            thread.repeatUntilStopped(pause: Self.intervalMilliseconds) {
                let statuses = workers.map(\.status)
                let own = Set(statuses.flatMap(\.shards).map(\.index))
                let others = (0..<environment.partitions).filter { !own.contains($0) }
                let watchesIntake = intake.map { Self.isWatching($0.status) && $0.status.intake?.isLocal != true }
                // During the wait for the first fit, every shard leaves its live records unread.
                let awaitsFit = statuses.flatMap(\.shards).contains(where: \.awaitsFirstFit)
                guard statuses.allSatisfy(Self.isWatching), !awaitsFit, !others.isEmpty || watchesIntake == true else {
                    watch = nil
                    return latest.withLock { $0 = UnservedShards.Finding() }
                }
                do throws(TransportFailure) {
                    if watch == nil {
                        let reader = try environment.client.reader("shard-watch", endsAtLastStableOffset: true)
                        watch = (UnservedShards(environment.outputs, inputs: inputs), reader)
                    }
                    guard case (var unserved, let reader)? = watch else { return }
                    reader.serveCallbacks()
                    let finding = try unserved.check(
                        others, watchesIntake: watchesIntake == true, at: TrustedClock.monotonic(), reader)
                    watch = (unserved, reader)
                    latest.withLock { $0 = finding }
                } catch {
                    // The workers use the same brokers, and log their failures.
                    watch = nil
                }
            }
        }
    }

    /// A rebalance counts, because it waits for a dead member. A recovery or an outage does not, because the readiness
    /// then says why nothing is served.
    private static func isWatching(_ status: WorkerStatus) -> Bool {
        if status.connectionProblem != nil || status.awaitsTransactions { return false }
        return status.phase == .running || status.phase == .joining
    }

    func stop() { thread.requestStop() }
}

extension UnservedShards.Finding {
    /// Says what is not served, without a capital letter or a full stop. Nil if everything is.
    var text: String? {
        let list = shards.map { String($0) }.joined(separator: ", ")
        let parts = (shards.isEmpty ? [] : [(shards.count == 1 ? "shard " : "shards ") + list])
        if isEmpty { return nil }
        return "nobody serves " + (parts + (lacksIntake ? ["the intake"] : [])).joined(separator: " and ")
    }

    var problems: [HealthProblem] {
        let remedy =
            "if an instance has died, the others take over after session.timeout.ms. If this lasts longer, run "
            + "'rfmd status' on each instance, and restart the one that is stuck"
        return text.map { [HealthProblem(.shardsUnserved, $0, remedy: remedy)] } ?? []
    }
}
