// The fault by which the brokers' retention deletes records of the inputs.
import Worker

extension World {
    /// Deletes consumed records, as retention does, from the workers' inputs and from the topics that the intake (the
    /// mapping and repartition stage) reads. If `includingUnread` is true, it may also delete a few unread records.
    /// Returns true if it has deleted records that a recovery may need.
    func applyRetention(includingUnread: Bool, _ random: SeededRandom) -> Bool {
        func traceFault(_ text: String) { trace.record(scheduler.now, "fault: \(text)") }
        var hasDeleted = false
        for partition in cluster.logs.keys.sorted(by: { $0.description < $1.description })
        where options.topics.contains(partition.topic) {
            guard let offset = cluster.group.committed[partition], random.one(in: 2) else { continue }
            let log = cluster.log(partition)
            let oldStart = log.start
            log.delete(
                before: random.int64(min(oldStart, offset)...offset) + (includingUnread ? random.int64(0...3) : 0))
            if log.start > oldStart {
                traceFault("\(partition): records before \(log.start) are deleted")
                hasDeleted = true
            }
        }
        for partition in sourcePartitions + relayPartitions where random.one(in: 2) {
            let (log, offset) = (cluster.log(partition), committedOffset(ofSource: partition))
            log.delete(
                before: random.int64(log.start...max(log.start, offset)) + (includingUnread ? random.int64(0...3) : 0))
            if log.start <= offset { continue }
            traceFault(
                "\(partition): records from \(offset) to \(log.start) are deleted, possibly before the intake read them"
            )
            recordLoss(partition, offset..<log.start)
            hasDeleted = true
        }
        return hasDeleted
    }
}
