// How large the messages and batches of a producer may be: at first what is known of its topics, then what brokers and librdkafka refuse.

struct MessageRoom {
    /// The largest message that librdkafka takes, bytes.
    private(set) var messageBytes: Int
    /// librdkafka's `batch.size`: brokers bound whole batches, and one that holds a single message may be larger than this.
    private(set) var batchBytes: Int

    /// A message that was refused for its size.
    struct Refused {
        /// In its transaction.
        var number: Int
        var bytes: Int
        /// librdkafka did not take it; else a broker refused its batch.
        var byClient = false
    }

    /// librdkafka counts some bytes more for each message.
    private static let margin = 1_024

    init(messageBytes: Int, batchBytes: Int) {
        self.messageBytes = min(messageBytes, ClientOptions.mostMessageBytes)
        self.batchBytes = max(1, min(batchBytes, self.messageBytes))
    }

    /// Makes room for what need not be too large for the brokers, and returns the numbers of those that are: none if all are to be sent again.
    mutating func learn(from refused: [Refused]) -> [Int] {
        let largest = refused.filter(\.byClient).map { $0.bytes + MessageRoom.margin }.max() ?? 0
        if largest > messageBytes && largest <= ClientOptions.mostMessageBytes {
            messageBytes = largest
            return []
        }
        // Each of them was alone in its batch, or is as good as that.
        let alone = refused.count == 1 ? refused : refused.filter { $0.byClient || max(1, $0.bytes) >= batchBytes }
        if alone.isEmpty { batchBytes = max(1, min(batchBytes, refused.map(\.bytes).reduce(0, +)) / 4) }
        return alone.map(\.number)
    }
}
