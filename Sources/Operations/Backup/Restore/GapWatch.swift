// Remembers the topics in which a plan has found the whole gap. Retention goes on after the plan is made, and a reader
// skips deleted records without an error, so the restore must look at these topics again once it has read them.
import Worker

final class GapWatch {
    private var gaps: [(topic: String, starts: [Int64], cluster: any RestoreCluster)] = []

    /// Returns true if the topic has every record from these offsets on, and watches it in that case.
    func findsGap(in topic: String, from starts: [Int64], on cluster: any RestoreCluster) throws -> Bool {
        guard try cluster.expired(in: topic, from: starts).isEmpty else { return false }
        watch(topic, from: starts, on: cluster)
        return true
    }

    /// Does the same for a topic in which the backup has no offsets.
    func findsGap(in topic: String, since time: Int64, on cluster: any RestoreCluster) throws -> Bool {
        let (starts, expired) = try cluster.gap(in: topic, since: time)
        if expired.isEmpty { watch(topic, from: starts, on: cluster) }
        return expired.isEmpty
    }

    func watch(_ topic: String, from starts: [Int64], on cluster: any RestoreCluster) {
        gaps.append((topic, starts, cluster))
    }

    /// Returns the watched topics that have since deleted a part of their gap.
    func expiredTopics(except ignored: [String]) throws -> [String] {
        var expired: Set<String> = []
        for (topic, starts, cluster) in gaps where !ignored.contains(topic) {
            for (index, start) in starts.enumerated() {
                let partition = TopicPartition(topic: topic, partition: Int32(index))
                if try cluster.logStart(of: partition) > start { expired.insert(topic) }
            }
        }
        return expired.sorted()
    }
}
