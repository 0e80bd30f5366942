// Finds the problems with the records of all inputs, in what this process's intake and shards have published.
import Codec
import Config
import Intake
import Reporting
import Synchronization
import Telemetry
import Threads
import Worker

final class InputWatch: Sendable {
    /// The tails that the direct inputs had when the daemon started.
    private let earlierTails = Mutex<[TopicPartition: InputTail]>([:])
    private let logged = Mutex<[HealthProblem]>([])

    /// Reads those tails in the background, so that a restart hides no problem. If that fails, only new records count.
    func start(_ configuration: Configuration, _ client: any Brokers, _ clock: TrustedClock, shards: Int32) {
        let version = configuration.version
        let mappings = version.mappings.filter { configuration.directInputs.contains($0.topic) }
        if mappings.isEmpty { return }
        SystemThread.detached("input-tails") { [self] in
            guard let reader = try? client.reader("input-tails") else { return }
            defer { reader.close() }
            for mapping in mappings {
                let decoder = RecordDecoder(
                    mapping, money: version.money, schema: version.schema, contact: version.contact,
                    edition: version.edition)
                let partitions = (0..<shards).map { TopicPartition(topic: mapping.topic, partition: $0) }
                var tails: [TopicPartition: InputTail] = [:]
                for (partition, end) in (try? reader.committed(partitions)) ?? [:] where end > 0 {
                    tails[partition] = try? InputTail(
                        of: partition, before: end, decoder, reader, now: clock.now())
                }
                // One partition's records without events prove nothing until the others' events are known.
                earlierTails.withLock { $0.merge(tails) { $1 } }
            }
        }
    }

    func problems(of service: Service) -> [HealthProblem] {
        let (configuration, shards) = (service.configuration, service.workers.flatMap(\.status.shards))
        let intake = service.intake?.status.intake.flatMap { $0.isLocal ? $0 : nil }
        let earlier = earlierTails.withLock { $0 }
        var (unused, lateRows) = (intake?.latestUnused ?? [:], intake?.lateSnapshotRows ?? [:])
        for topic in configuration.directInputs {
            let tails = shards.map { shard in
                let before = earlier[TopicPartition(topic: topic, partition: shard.index)] ?? InputTail()
                return shard.tails[topic]?.continuing(before) ?? before
            }
            lateRows[topic] = tails.compactMap(\.snapshot.lateRow)
            unused[topic] = InputTail.unusedRecords(
                in: tails, isSelective: configuration.selectiveInputs.contains(topic),
                hasCustomers: shards.contains { $0.customers > 0 || $0.visitors > 0 })
        }
        let emitFrom = shards.map(\.emitFrom).min() ?? .max
        return unused.problems + lateRows.problems(emitFrom: emitFrom, now: service.clock.now())
    }

    /// Logs the problems that have begun since the last call.
    func logProblems(of service: Service, to logger: Logger) {
        let problems = problems(of: service)
        let known = logged.withLock { exchange(&$0, with: problems) }
        for problem in problems where !known.contains(problem) {
            let code: LogCode = problem.kind == .changesUnannounced ? .changesUnannounced : .intakeNoEvents
            let records = code == .intakeNoEvents ? [("records", String(UnusedRecords.limit))] : []
            let fields = [("topic", problem.subject ?? "")] + records + [("remedy", problem.remedy)]
            logger.log(.warning, code, problem.text, fields, id: problem.text)
        }
    }
}
