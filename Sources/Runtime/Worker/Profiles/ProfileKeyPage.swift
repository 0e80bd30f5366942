// Reads the keys in the profiles topic, a bounded page at a time. A read blocks, so it runs on an executor.

struct ProfileKeyPage: Sendable {
    /// For each key, whether its last record in the page is a profile.
    var keys: [[UInt8]: Bool] = [:]
    var unread: Range<Int64>

    /// Reads at most `limit` records of `offsets`, which default to the whole partition.
    init(_ partition: TopicPartition, _ offsets: Range<Int64>?, limit: Int, _ ports: WorkerPorts)
        throws(TransportFailure)
    {
        let reader = try ports.reader()
        defer { reader.close() }
        // Unlike `range`, this reports a deleted topic at once.
        _ = try reader.openTransactions(in: [partition])
        if let offsets { unread = offsets } else { unread = try 0..<reader.range(of: partition).end }
        let (first, end) = (unread.lowerBound, unread.upperBound)
        var count = 0
        do throws(TransportFailure) {
            try reader.read(
                partition, from: first, end: end, progress: {},
                body: { record throws(TransportFailure) in
                    if let key = record.key, !key.isEmpty { keys[Array(key)] = record.value != nil }
                    (unread, count) = (record.offset + 1..<end, count + 1)
                    // Throwing is the only way to end a read early. The `catch` below takes it for success.
                    if count == limit { throw .abort("the page is full") }
                })
            unread = end..<end
        } catch { if count < limit { throw error } }
    }
}
