// A source that was a direct input before goes on where shards left off: what they read is counted.
import Codec
import Model

extension IntakeAssignment {
    /// The next offset to read of those partitions that shards have read: none of a topic that never was a direct input.
    static func whereShardsLeftOff(
        _ partitions: [TopicPartition], _ options: IntakeOptions, _ ports: IntakePorts, _ member: GroupMember,
        _ reader: any LogReader
    ) throws(WorkerFailure) -> [TopicPartition: Int64] {
        let pause = { () throws(TransportFailure) in try member.pauseWhileBusy() }
        var known: [TopicPartition: Int64]
        do throws(TransportFailure) {
            known = try retrying(pause) { () throws(TransportFailure) in try ports.directPositions(partitions) }
        } catch { throw .transport(error) }
        // Kafka forgets a group seven days after its last member left. The journal goes on naming every input that there was.
        for partition in partitions where known[partition] == nil && partition.partition < options.partitions {
            let journal = TopicPartition(topic: options.topics.journal, partition: partition.partition)
            do throws(TransportFailure) {
                let end = try retrying(pause) { () throws(TransportFailure) in try reader.range(of: journal).end }
                if end == 0 { continue }
            } catch { throw .transport(error) }
            let history = try JournalHistory.read(journal, of: options.group, reader, progress: member.serveWhileBusy)
            known[partition] = history.last?.record.positions[partition.topic]
        }
        return known
    }
}
