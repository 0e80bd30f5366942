// Tests that the sender reads `rfm.versions` once for all its purposes, and keeps only what it needs.
import Codec
import Config
import Intake
import Model
import Settings
import Synchronization
import Telemetry
import Testing
import Worker

@testable import Delivery
@testable import SenderService

@Suite struct VersionsWatchTests {
    private final class Topic: LogReader, Sendable {
        let records = Mutex<[VersionsRecord.Encoded]>([])
        let readCount = Mutex(0)

        func append(_ key: String, _ value: String) {
            records.withLock { $0.append((Array(key.utf8), Array(value.utf8))) }
        }

        func range(of partition: TopicPartition) -> (first: Int64, end: Int64) {
            (0, records.withLock { Int64($0.count) })
        }
        func openTransactions(in partitions: [TopicPartition]) -> [TopicPartition] { [] }
        func close() {}

        func read(
            _ partition: TopicPartition, from: Int64, end: Int64, progress: () throws(TransportFailure) -> Void,
            body: (RawRecord) throws(TransportFailure) -> Void
        ) throws(TransportFailure) {
            for record in records.withLock({ $0 })[Int(from)..<Int(end)] {
                let (key, value) = (ByteBuffer(), ByteBuffer())
                defer { withExtendedLifetime((key, value)) {} }
                key.append(contentsOf: record.key)
                value.append(contentsOf: record.value)
                readCount.withLock { $0 += 1 }
                try body(RawRecord(offset: 0, timestamp: nil, key: key.bytes, value: value.bytes, message: nil))
            }
        }
    }

    private let topic = Topic()

    private func watch(editing: Bool = false) throws -> VersionsWatch {
        let text =
            "kafka: { bootstrap: 'unused.invalid:9092', group: shop }\ninputs: [{ topic: orders }]\ncockpit: { editing: \(editing) }"
        let file = try Configuration.load(
            text: Array(text.utf8), file: "test", origin: .operatorFile, usesTopics: false)
        return VersionsWatch(file, Logger(format: .text)) { [topic] in topic }
    }

    @Test(arguments: [false, true]) func editsAreKeptOnlyWithEditing(isOn: Bool) throws {
        let watch = try watch(editing: isOn)
        topic.append("edit:shop:1-0", "unreadable")
        try watch.catchUp(needsLedger: true)
        let head = watch.published.withLock { $0?.edits.head }
        #expect(head == (isOn ? 1 : 0))
    }

    @Test func tablesAndQueuesShareOneRead() throws {
        let watch = try watch()
        topic.append("profiles:shop:0", "done profiles 1")
        topic.append("profiles:shop:eu:1", "done profiles 1")
        try watch.catchUp(needsLedger: true)
        topic.append("contacts:shop:restored", "1")
        let markers = try watch.currentMarkers()
        try watch.catchUp(needsLedger: true)
        #expect(Array(markers.shards.keys) == [0] && markers.pause.holdsMarketing)
        #expect(topic.readCount.withLock { $0 } == 3)
    }

    @Test func theLedgerIsReadFromTheStartOnceItIsNeeded() throws {
        let (watch, id) = (try watch(), Array("ann".utf8))
        var destination = Destination(name: "crm", kind: .webhook)
        destination.watchedConsents = ["mail"]
        let refusal = ContactHistory(statements: [.init("mail", at: 1_796_000_000_000, isRefusal: true)])
        let record = try #require(
            id.withUnsafeBytes { ContactLedger(group: "shop").add(refusal, for: $0, writer: "0") })
        topic.records.withLock { $0.append(record) }
        _ = try watch.currentMarkers()
        #expect(watch.known.refused(by: id, destination) == [])
        try watch.catchUp(needsLedger: true)
        #expect(watch.known.refused(by: id, destination) == ["mail"])
    }

    @Test func aReplacedTopicIsReadAgain() throws {
        let watch = try watch()
        for shard in 0..<2 { topic.append("profiles:shop:\(shard)", "done profiles 1") }
        #expect(try watch.currentMarkers().end == 2)
        topic.records.withLock { $0 = [] }
        topic.append("profiles:shop:5", "fill profiles 1")
        let markers = try watch.currentMarkers()
        #expect(markers.end == 1 && Array(markers.shards.keys) == [5])
    }
}
