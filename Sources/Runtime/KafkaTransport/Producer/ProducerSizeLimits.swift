// A producer's message and batch size limits. They start from the topic configuration, and adapt when a broker or
// librdkafka rejects a message as too large.
import Worker

struct ProducerSizeLimits {
    /// librdkafka's `message.max.bytes`.
    private(set) var messageBytes: Int
    /// librdkafka's `batch.size`. Brokers apply their size limit to whole batches. A batch with a single message may
    /// exceed this value.
    private(set) var batchBytes: Int

    /// A message that was rejected as too large.
    struct RejectedMessage {
        /// The message's index in its transaction.
        var index: Int
        var bytes: Int
        /// True if librdkafka rejected the message locally, and false if a broker rejected its batch.
        var wasRejectedLocally = false
    }

    /// Allows for the per-message overhead that librdkafka adds, in bytes.
    private static let margin = 1_024

    init(messageBytes: Int, batchBytes: Int) {
        self.messageBytes = min(messageBytes, OutputMessage.maxBytes)
        self.batchBytes = max(1, min(batchBytes, self.messageBytes))
    }

    /// Returns the indexes of the messages that are too large on their own. If different limits might let all rejected
    /// messages through, this method raises `messageBytes` or lowers `batchBytes` and returns an empty array. The
    /// caller then resends everything.
    mutating func adjust(after rejected: [RejectedMessage]) -> [Int] {
        let largest = rejected.filter(\.wasRejectedLocally).map { $0.bytes + ProducerSizeLimits.margin }.max() ?? 0
        if largest > messageBytes && largest <= OutputMessage.maxBytes {
            messageBytes = largest
            return []
        }
        // A message is oversized if it was rejected on its own, or is too large even for a batch of one.
        let oversized =
            rejected.count == 1 ? rejected : rejected.filter { $0.wasRejectedLocally || max(1, $0.bytes) >= batchBytes }
        if oversized.isEmpty { batchBytes = max(1, min(batchBytes, rejected.map(\.bytes).reduce(0, +)) / 4) }
        return oversized.map(\.index)
    }
}
