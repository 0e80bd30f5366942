// An input of the configuration, by which records are read that somebody gives.
import Codec
import Glibc
import Intake
import Model
import Registry
import Settings
import Worker

final class OfflineInput {
    let topic: String
    /// Of an input whose records become native events first.
    let source: SourceMapping?
    /// Its place among the mappings of the version; that of the intake's events, if it has a source.
    let number: Int
    /// Of who reads records by it, if it has a source.
    var mapper: OfflineMapper?

    init(topic: String, source: SourceMapping?, number: Int) {
        (self.topic, self.source, self.number) = (topic, source, number)
    }
}

extension Configuration {
    func input(_ topic: String) -> OfflineInput? {
        let source = sources.first { $0.topic == topic }
        let read = source == nil ? topic : Configuration.eventsTopic(settings)
        return version.mappings.firstIndex { $0.topic == read }.map {
            OfflineInput(topic: topic, source: source, number: $0)
        }
    }

    var inputTopics: [String] { settings.inputs.map(\.topic.value) }
}

/// Turns the records of one source into native events, as the intake does.
final class OfflineMapper {
    let mapper: RecordMapper
    private let bytes = ByteBuffer(capacity: 1_024)
    /// How long a schema registry is waited for, ms.
    private static let patience: Int64 = 10_000

    init(_ source: SourceMapping, owners: any OrderOwners, _ registry: RegistryOptions?) {
        let schemas = registry.map { SchemaRegistry($0, clock: TrustedClock.monotonic) }
        mapper = RecordMapper(source, owners: owners, schemas: schemas)
    }

    /// `now` is the time of a record that has none.
    func read(_ record: OfflineRecord, now: Int64) throws(FileFailure) -> RecordMapper.Outcome {
        let source = source(record, now)
        let until = TrustedClock.monotonic() + OfflineMapper.patience
        while true {
            let outcome = mapper.read(source)
            guard case .waiting(let reason) = outcome else { return outcome }
            // The registry is asked again, and not more often than it wants to be.
            if TrustedClock.monotonic() > until { throw FileFailure(message: "\(record.place) waits: \(reason)") }
            usleep(50_000)
        }
    }

    private func source(_ record: OfflineRecord, _ now: Int64) -> SourceRecord {
        var source = SourceRecord(
            topic: record.origin.partition.topic, partition: record.origin.partition.partition, offset: record.offset,
            timestamp: record.timestamp ?? now, key: record.key, value: record.value)
        if record.headers.isEmpty { return source }
        bytes.removeAll()
        func keep(_ text: some Collection<UInt8>) -> Range<Int> {
            let start = bytes.count
            bytes.append(contentsOf: Array(text))
            return start..<bytes.count
        }
        let places = record.headers.map { (name: keep($0.name.utf8), value: $0.value.map { keep($0) }) }
        func text(_ range: Range<Int>) -> UnsafeRawBufferPointer {
            UnsafeRawBufferPointer(rebasing: bytes.bytes[range])
        }
        source.headers = places.map { (name: text($0.name), value: $0.value.map(text)) }
        return source
    }
}

/// Who ordered what in the records of one run.
final class KnownOwners: OrderOwners {
    private struct Order: Hashable {
        var source: String
        var id: [UInt8]
    }

    private var owners: [Order: [UInt8]] = [:]

    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]? {
        owners[Order(source: source, id: Array(order))]
    }

    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String) {
        owners[Order(source: source, id: Array(order))] = Array(owner)
    }
}
