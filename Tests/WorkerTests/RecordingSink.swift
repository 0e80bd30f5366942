// A fake transaction sink for tests.
import Model
import Worker

/// Records the messages that it is given, and returns the scripted `outcomes` from `commit`.
final class RecordingSink: TransactionSink {
    struct RecordedMessage: Equatable {
        var topic: String
        var partition: Int32
        var key: [UInt8]?
        /// The value's digest. Unlike the value, the digest is short enough to print when a test fails.
        var value: Digest?
        var headers: [RecordHeader]
        var isTracked: Bool
    }

    var recorded: [RecordedMessage] = []
    var chunkBytes: [Int] = []
    var outcomes: [CommitOutcome] = []
    var onWaitForMarkers: () -> Void = {}

    func initialize(cancelled: @escaping () -> Bool) {}

    func produce(_ run: MessageChunk) {
        chunkBytes.append(run.bytes.count)
        recorded += run.messages.map { message in
            RecordedMessage(
                topic: run.topics[message.topic], partition: message.partition,
                key: message.key.map { [UInt8](run.bytes[$0]) },
                value: message.value.map { Digest(of: [UInt8](run.bytes[$0])) }, headers: run.headers[message.headers],
                isTracked: message.isTracked)
        }
    }

    func commit(_ inputs: InputOffsets) -> CommitOutcome { outcomes.removeFirst() }

    func abort(_ inputs: InputOffsets) { recorded = [] }

    func waitForMarkers() { onWaitForMarkers() }

    func serveCallbacks() {}

    func close() {}
}
