// Detects which partitioner was used to write the topics that the workers read directly, by sampling the first keys in
// each partition. The intake repartitions the other topics by customer and must use the same partitioner.
import Model

struct PartitionerDetector {
    private let reader: any LogReader
    private let progress: () throws(TransportFailure) -> Void
    private let pause: () throws(TransportFailure) -> Void
    /// The number of offsets to sample in each partition.
    private static let sampleSize: Int64 = 3

    init(
        _ reader: any LogReader, progress: @escaping () throws(TransportFailure) -> Void,
        pause: @escaping () throws(TransportFailure) -> Void
    ) {
        (self.reader, self.progress, self.pause) = (reader, progress, pause)
    }

    /// Returns the partitioner for the intake's events, and throws if a direct input does not match it. `stored` is the
    /// partitioner that was saved with the first event, if any. Once saved, the partitioner cannot change.
    func partitioner(
        in inputs: [String], partitions: Int32, stored: KeyPartitioner?
    ) throws(WorkerFailure) -> KeyPartitioner {
        if partitions == 1 { return stored ?? .murmur2 }
        for input in inputs {
            let keys = try keys(of: input, partitions)
            let matching = KeyPartitioner.allCases.filter { partitioner in
                keys.allSatisfy { key in
                    key.key.withUnsafeBytes { partitioner.partition(of: $0, among: partitions) } == key.partition
                }
            }
            if matching.contains(stored ?? .murmur2) { continue }
            guard stored == nil, let other = matching.first else {
                throw .refused(
                    "the producers of '\(input)' use a different partitioner than the intake\(stored.map { " (\($0.rawValue))" } ?? ""), which would split "
                        + "customers across shards. Route that input through the intake too: set intake: true. If that is already set, run 'rfmd recount'"
                )
            }
            return try partitioner(in: inputs, partitions: partitions, stored: other)
        }
        return stored ?? .murmur2
    }

    private func keys(
        of input: String, _ partitions: Int32
    ) throws(WorkerFailure) -> [(key: [UInt8], partition: Int32)] {
        var keys: [(key: [UInt8], partition: Int32)] = []
        do throws(TransportFailure) {
            for index in 0..<partitions {
                let partition = TopicPartition(topic: input, partition: index)
                let range = try retrying(pause) { () throws(TransportFailure) in try reader.range(of: partition) }
                try reader.read(
                    partition, from: range.first, end: min(range.end, range.first + PartitionerDetector.sampleSize),
                    progress: progress
                ) { record in
                    if let key = record.key { keys.append((Array(key), index)) }
                }
            }
        } catch { throw .transport(error) }
        return keys
    }
}
