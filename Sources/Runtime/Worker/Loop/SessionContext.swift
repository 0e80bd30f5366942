// What one life of a worker has from its first step to its last: its clients and the versions that it knows, made together and closed together.
import Codec
import Model
import Rules

struct SessionContext {
    let options: WorkerOptions
    let ports: WorkerPorts
    let control: WorkerControl
    let member: GroupMember
    let reader: any LogReader
    let committer: Committer<BatchWriter>
    let versions: VersionCache

    init(_ options: WorkerOptions, _ ports: WorkerPorts, _ control: WorkerControl) throws(TransportFailure) {
        self.options = options
        self.ports = ports
        self.control = control
        versions = VersionCache(source: options.source)
        do throws(RulesetProblem) {
            try versions.makeCurrent(options.version)
        } catch { preconditionFailure("the configured rules were checked: \(error)") }
        let source = try ports.source()
        member = GroupMember(source, control, ports.clock) { event in
            ports.observer.observe(event, worker: options.number)
        }
        do throws(TransportFailure) {
            reader = try ports.reader()
            let sink = try ports.sink()
            committer = Committer(
                sink: sink, writer: BatchWriter(sink, topics: options.topics, format: options.format),
                lane: ports.lanes.lane("committer-\(options.number)", .normal), clock: ports.clock,
                limit: options.bounds.commitMilliseconds, wake: source.wake)
        } catch {
            source.close()
            throw error
        }
    }

    func observe(_ event: WorkerEvent) { ports.observer.observe(event, worker: options.number) }

    /// The version that is to be in force.
    var current: KnownVersion { versions.current }

    /// Names of the inputs that it reads.
    var topics: [String] { current.version.mappings.map(\.topic) }

    /// What a configuration says that was read while this life lasts: from the next slice on.
    func takeNextVersion() {
        guard let version = control.nextVersion.take() else { return }
        do throws(RulesetProblem) { try versions.makeCurrent(version) } catch {
            preconditionFailure("the configured rules were checked: \(error)")
        }
    }

    func journal(of shard: Int32) -> TopicPartition { TopicPartition(topic: options.topics.journal, partition: shard) }

    /// Gives the clients up, whatever they are doing. Waits for the committer's call that is under way (at most 5 s, then it is left to itself), for
    /// a question of the end prober (2 s) and for the end of each client (at most 3 s).
    func close() {
        committer.stop()
        let until = ports.clock.elapsed() + 5_000
        while !committer.hasEnded && ports.clock.elapsed() < until {
            control.board.tick()
            member.source.wait(timeout: 20)
        }
        member.source.close()
        reader.close()
    }
}
