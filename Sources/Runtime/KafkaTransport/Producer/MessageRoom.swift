// A producer's message and batch size limits. They start from the topic configuration, and adapt when a broker or
// librdkafka rejects a message as too large.

struct MessageRoom {
    /// librdkafka's `message.max.bytes`.
    private(set) var messageBytes: Int
    /// librdkafka's `batch.size`. Brokers apply their size limit to whole batches. A batch with a single message may
    /// exceed this value.
    private(set) var batchBytes: Int

    /// A message that was rejected as too large.
    struct Refused {
        /// The message's index in its transaction.
        var number: Int
        var bytes: Int
        /// True if librdkafka rejected the message locally, and false if a broker rejected its batch.
        var byClient = false
    }

    /// Allows for the per-message overhead that librdkafka adds, in bytes.
    private static let margin = 1_024

    init(messageBytes: Int, batchBytes: Int) {
        self.messageBytes = min(messageBytes, ClientOptions.mostMessageBytes)
        self.batchBytes = max(1, min(batchBytes, self.messageBytes))
    }

    /// Returns the indexes of the messages that are too large by themselves. If the broker might accept all of them
    /// under other limits, it raises `messageBytes` or lowers `batchBytes` and returns none, and the caller resends
    /// everything.
    mutating func learn(from refused: [Refused]) -> [Int] {
        let largest = refused.filter(\.byClient).map { $0.bytes + MessageRoom.margin }.max() ?? 0
        if largest > messageBytes && largest <= ClientOptions.mostMessageBytes {
            messageBytes = largest
            return []
        }
        // These messages were alone in their batch, or would be too large even then.
        let alone = refused.count == 1 ? refused : refused.filter { $0.byClient || max(1, $0.bytes) >= batchBytes }
        if alone.isEmpty { batchBytes = max(1, min(batchBytes, refused.map(\.bytes).reduce(0, +)) / 4) }
        return alone.map(\.number)
    }
}
