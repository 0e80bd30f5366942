// Tests that the sender keeps the edits in `rfm.versions` only if editing is on.
import Config
import KafkaTransport
import Model
import Settings
import Synchronization
import Telemetry
import Testing
import Worker

@testable import Daemon

@Suite struct VersionsWatchTests {
    private final class OneRevision: LogReader {
        func range(of partition: TopicPartition) -> (first: Int64, end: Int64) { (0, 1) }
        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
        func close() {}

        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) {
            let key: StaticString = "edit:shop:1-0"
            let bytes = UnsafeRawBufferPointer(start: key.utf8Start, count: key.utf8CodeUnitCount)
            try body(RawRecord(offset: 0, timestamp: nil, key: bytes, value: bytes, message: nil))
        }
    }

    @Test(arguments: [false, true]) func editsAreKeptOnlyWithEditing(isOn: Bool) throws {
        let text =
            "kafka: { bootstrap: 'unused.invalid:9092', group: shop }\ninputs: [{ topic: orders }]\ncockpit: { editing: \(isOn) }"
        let file = try Configuration.load(
            text: Array(text.utf8), file: "test", origin: .operatorFile, isForKafka: false)
        let watch = VersionsWatch(file, Logger(format: .text)) { OneRevision() }
        try watch.catchUp(needsLedger: true)
        let head = watch.published.withLock { $0?.edits.head }
        #expect(head == (isOn ? 1 : 0))
    }
}
