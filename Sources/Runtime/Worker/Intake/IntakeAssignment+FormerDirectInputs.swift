// Finds the start offsets for a topic that has moved from direct input to the intake, the stage that maps and
// repartitions records. The workers' shards used to consume such a topic themselves. The intake resumes where the
// shards stopped, because they have already counted the earlier records.
import Codec
import Intake
import Model

extension IntakeAssignment {
    /// Returns the source topics that shards used to read directly. The producers of those topics have already
    /// determined which shard holds each customer, so the intake must use the same partitioner as they do.
    static func formerDirectInputs(
        _ options: IntakeOptions, _ ports: IntakePorts, _ member: GroupMember, _ reader: any LogReader
    ) throws(WorkerFailure) -> [String] {
        let firstPartitions = options.sources.map { TopicPartition(topic: $0.topic, partition: 0) }
        return try offsetsReadByShards(firstPartitions, options, ports, member, reader).keys.map(\.topic).sorted()
    }

    /// Returns the next offset of each partition that shards have read directly. The result is empty for a topic that
    /// was never a direct input.
    static func offsetsReadByShards(
        _ partitions: [TopicPartition], _ options: IntakeOptions, _ ports: IntakePorts, _ member: GroupMember,
        _ reader: any LogReader
    ) throws(WorkerFailure) -> [TopicPartition: Int64] {
        let pause = { () throws(TransportFailure) in try member.pauseWhileBusy() }
        var known: [TopicPartition: Int64]
        do throws(TransportFailure) {
            known = try retrying(pause) { () throws(TransportFailure) in try ports.committedWorkerOffsets(partitions) }
        } catch { throw .transport(error) }
        // By default, Kafka expires a group's offsets seven days after its last member leaves. The journal keeps the
        // offsets of every past input.
        for partition in partitions where known[partition] == nil && partition.partition < options.partitions {
            let journal = TopicPartition(topic: options.topics.journal, partition: partition.partition)
            do throws(TransportFailure) {
                let end = try retrying(pause) { () throws(TransportFailure) in try reader.range(of: journal).end }
                if end == 0 { continue }
            } catch { throw .transport(error) }
            let history = try JournalHistory.read(journal, of: options.group, reader, progress: member.pollWhileBusy)
            known[partition] = history.last?.record.offsets[partition.topic]
        }
        return known
    }
}
