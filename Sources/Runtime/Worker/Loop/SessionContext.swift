// The resources of one worker session: its Kafka clients and its cache of compiled rules versions. They are created
// together and closed together. A session lasts until the worker fails or stops.
import Codec
import Model
import Rules
import Threads

struct SessionContext {
    let options: WorkerOptions
    let ports: WorkerPorts
    let control: WorkerControl
    let member: GroupMember
    let reader: any LogReader
    let committer: Committer<BatchWriter>
    let versions: VersionCache
    let targets: VersionTargets

    init(_ options: WorkerOptions, _ ports: WorkerPorts, _ control: WorkerControl) throws(TransportFailure) {
        self.options = options
        self.ports = ports
        self.control = control
        versions = VersionCache(source: options.source)
        targets = VersionTargets(options, versions)
        do throws(RulesetProblem) {
            try versions.setConfigured(options.version, editing: options.editing)
        } catch { preconditionFailure("the configured rules passed validation but do not compile: \(error)") }
        let source = try ports.source()
        member = GroupMember(source, control, ports.clock) { event in
            ports.observer.observe(event, worker: options.number)
        }
        do throws(TransportFailure) {
            reader = try ports.reader()
            let sink = try ports.sink()
            committer = Committer(
                sink: sink, writer: BatchWriter(sink, topics: options.topics, format: options.format),
                executor: ports.executors.makeExecutor("committer-\(options.number)", .normal), clock: ports.clock,
                timeout: options.bounds.commitMilliseconds, wake: source.wake)
        } catch {
            source.close()
            throw error
        }
    }

    func observe(_ event: WorkerEvent) { ports.observer.observe(event, worker: options.number) }

    /// The rules version of this instance's file. `targets` says whether a shard should be running it.
    var configuredVersion: KnownVersion { versions.configured }

    /// The input topics of the configured rules version.
    var topics: [String] { configuredVersion.version.mappings.map(\.topic) }

    /// Picks up a configuration reload and any newly published fit or edit. A fit holds the fitted churn model and the
    /// statistics that rules can use. The shards install the resulting rules version later.
    func takeReloadedVersion() {
        // Refresh the fit last. A reload caches the required fit before it publishes the new rules, so refreshing
        // afterwards always finds that fit.
        defer { versions.refresh(from: ports.fits) }
        guard let (version, editing, ruleSet) = control.nextVersion.take() else { return }
        targets.ruleSet = ruleSet
        do throws(RulesetProblem) { try versions.setConfigured(version, editing: editing) } catch {
            preconditionFailure("the configured rules passed validation but do not compile: \(error)")
        }
    }

    func journal(of shard: Int32) -> TopicPartition { TopicPartition(topic: options.topics.journal, partition: shard) }

    /// Closes the clients, even if they are busy. It waits at most 5 s for the committer's current call and then
    /// abandons it. It also waits up to 2 s for a background end offset request, and up to 3 s for each client to
    /// close.
    func close() {
        committer.stop()
        let until = ports.clock.elapsed() + 5_000
        while !committer.hasEnded && ports.clock.elapsed() < until {
            control.statusStore.feedWatchdog()
            member.source.wait(timeout: 20)
        }
        member.source.close()
        reader.close()
    }
}
