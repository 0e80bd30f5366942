// Lets recovery look at the last record that it had read of an input. The lookup takes no simulated time and draws no
// random number. The requests around it already expose recovery to every fault of the network.
import Codec
import Worker

extension SimulatedReader {
    func firstRecord(
        in partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void
    ) -> RecordFingerprint? {
        let log = cluster.log(partition)
        let (from, end) = (max(from, log.start), min(end, log.lastStableOffset))
        guard from < end, let offset = (from..<end).first(where: { log.entries[Int($0)].isVisible }) else { return nil }
        let entry = log.entries[Int(offset)]
        return RecordFingerprint(offset: offset, timestamp: entry.timestamp, key: entry.key, value: entry.value)
    }
}
