// Buffers the messages of a transaction and passes them to the transactional producer (`sink`) in chunks, reusing the
// same memory for each chunk.
import Model

package final class MessageWriter {
    /// A chunk is flushed when it reaches this many bytes or messages. Such a chunk is large enough to amortise the
    /// cost of the call, and small enough to stay in the CPU cache.
    private static let flushBytes = 128 << 10
    private static let flushMessages = 1_024

    private let sink: any TransactionSink
    /// The buffer that receives the key and value of the next message.
    package private(set) var bytes = MessageWriter.makeBuffer()
    private var topics: [String] = []
    private var messages: [OutputMessage] = []
    /// The header lists of the current chunk. The empty list comes first, followed by the lists that all chunks share.
    private var headers: [[RecordHeader]]
    private let sharedHeaderCount: Int
    private var flushedCount = 0

    private static func makeBuffer() -> ByteBuffer { ByteBuffer(capacity: 2 * flushBytes) }

    /// `sharedHeaders` contains the header lists that are available in every chunk. Their indexes start at 1, because
    /// index 0 is the empty list.
    package init(_ sink: any TransactionSink, sharedHeaders: [[RecordHeader]] = []) {
        self.sink = sink
        headers = [[]] + sharedHeaders
        sharedHeaderCount = headers.count
    }

    /// Prepares for a new transaction and discards any messages that were not flushed.
    package func reset() {
        topics = []
        flushedCount = 0
        clearChunk()
    }

    private func clearChunk() {
        messages.removeAll(keepingCapacity: true)
        headers.removeSubrange(sharedHeaderCount...)
        // Replace the buffer after a huge message. Otherwise it would hold on to that memory forever.
        if bytes.count > 4 * MessageWriter.flushBytes { bytes = MessageWriter.makeBuffer() } else { bytes.removeAll() }
    }

    /// The index that the next message will have within its transaction.
    package var nextMessageIndex: Int { flushedCount + messages.count }

    /// Returns the index of a topic, which stays the same for the whole transaction.
    package func topicIndex(_ name: String) -> Int {
        if let known = topics.firstIndex(of: name) { return known }
        topics.append(name)
        return topics.count - 1
    }

    /// Registers a header list for the next message and returns its index.
    package func addHeaders(_ list: [RecordHeader]) -> Int {
        if headers.last != list { headers.append(list) }
        return headers.count - 1
    }

    /// Adds a message that is already in `bytes`. Its key is `keyStart..<valueStart`, and its value runs from
    /// `valueStart` to the end of the buffer.
    func add(
        topic: Int, partition: Int32, keyStart: Int, valueStart: Int, headers: Int, timestamp: Int64? = nil
    ) throws(TransportFailure) {
        try add(
            OutputMessage(
                topic: topic, partition: partition, key: keyStart..<valueStart, value: valueStart..<bytes.count,
                headers: headers, timestamp: timestamp))
    }

    package func add(
        topic: Int, partition: Int32, key: [UInt8]?, value: [UInt8]?, headers: Int = 0, timestamp: Int64? = nil,
        isTracked: Bool = false
    ) throws(TransportFailure) {
        try add(
            OutputMessage(
                topic: topic, partition: partition, key: key.map(append), value: value.map(append), headers: headers,
                timestamp: timestamp, isTracked: isTracked))
    }

    private func append(_ part: [UInt8]) -> Range<Int> {
        let start = bytes.count
        bytes.append(contentsOf: part)
        return start..<bytes.count
    }

    private func add(_ message: OutputMessage) throws(TransportFailure) {
        messages.append(message)
        if bytes.count >= MessageWriter.flushBytes || messages.count >= MessageWriter.flushMessages { try flush() }
    }

    private func flush() throws(TransportFailure) {
        try sink.produce(MessageChunk(topics: topics, bytes: bytes.bytes, messages: messages, headers: headers))
        flushedCount += messages.count
        clearChunk()
    }

    /// Flushes the remaining messages and commits the transaction.
    package func commit(_ inputs: InputOffsets) throws(TransportFailure) -> CommitOutcome {
        if !messages.isEmpty { try flush() }
        return try sink.commit(inputs)
    }

    /// Writes one message to each of `partitions`, adds the offsets in `inputs`, and then aborts that transaction.
    func abort(in partitions: [TopicPartition], _ inputs: InputOffsets) throws(TransportFailure) {
        reset()
        for partition in partitions {
            // The message needs a key, because compacted topics reject messages without one. It has no value, because
            // `read_uncommitted` consumers will see it, and they skip tombstones.
            try add(
                topic: topicIndex(partition.topic), partition: partition.partition, key: Array("aborted".utf8),
                value: nil)
        }
        if !messages.isEmpty { try flush() }
        try sink.abort(inputs)
    }
}
