// Lets commands such as `rfmd replay` and `rfmd validate` decode the records of a configured input outside the daemon.
// Some inputs must first be converted to rfmd's native events. In the daemon, a stage called the intake does that.
import Codec
import Config
import Glibc
import Intake
import Model
import Registry
import Settings
import Threads
import Worker

package final class OfflineInput {
    package let topic: String
    /// The intake's mapping, if the input's records must first be converted to native events.
    package let source: SourceMapping?
    /// The index of the input's mapping in the rules version. If `source` is set, the index refers to the mapping of
    /// the intake's events topic.
    package let mappingIndex: Int
    /// The mapper for `source`. It is nil until the command that reads the records creates it.
    var mapper: OfflineMapper?

    package init(topic: String, source: SourceMapping?, mappingIndex: Int) {
        (self.topic, self.source, self.mappingIndex) = (topic, source, mappingIndex)
    }
}

extension Configuration {
    package func input(_ topic: String) -> OfflineInput? {
        let source = sources.first { $0.topic == topic }
        let mappedTopic = source == nil ? topic : Configuration.eventsTopic(settings)
        return version.mappings.firstIndex { $0.topic == mappedTopic }.map {
            OfflineInput(topic: topic, source: source, mappingIndex: $0)
        }
    }

    package var inputTopics: [String] { settings.inputs.map(\.topic.value) }
}

/// Converts the records of one source to native events, as the intake does.
package final class OfflineMapper {
    package let mapper: RecordMapper
    /// The latest acceptable event time, in ms. The caller must reject records with later events.
    var latestEventTime = Int64.max
    /// The default `updated_at` for order updates that lack one, in ms. If nil, no default is applied.
    var defaultUpdateTime: Int64?
    private let bytes = ByteBuffer(capacity: 1_024)
    /// How long to wait for a schema registry, in milliseconds.
    private static let timeoutMilliseconds: Int64 = 10_000

    package init(_ source: SourceMapping, owners: any OrderOwners, _ registry: RegistryOptions?) {
        let schemas = registry.map { SchemaRegistry($0, clock: TrustedClock.monotonic) }
        mapper = RecordMapper(source, owners: owners, schemas: schemas)
    }

    /// Maps one record. `now` is used as the timestamp if the record has none.
    package func read(_ record: OfflineRecord, now: Int64) throws(TextFailure) -> RecordMapper.Outcome {
        var source = source(record, now)
        (source.latestEventTime, source.latestUpdateTime) = (latestEventTime, latestEventTime)
        source.defaultUpdateTime = defaultUpdateTime
        if record.timestamp == nil && defaultUpdateTime != .min { source.defaultProfileTime = defaultUpdateTime }
        let until = TrustedClock.monotonic() + OfflineMapper.timeoutMilliseconds
        while true {
            let outcome = mapper.read(source)
            guard case .waiting(let reason) = outcome else { return outcome }
            // Retry until the timeout. The registry client limits how often it sends a request.
            if TrustedClock.monotonic() > until {
                throw TextFailure(text: "cannot read \(record.location) yet: \(reason)")
            }
            usleep(50_000)
        }
    }

    private func source(_ record: OfflineRecord, _ now: Int64) -> SourceRecord {
        var source = SourceRecord(
            topic: record.origin.partition.topic, partition: record.origin.partition.partition, offset: record.offset,
            timestamp: record.timestamp ?? now, key: record.key, value: record.value)
        if record.headers.isEmpty { return source }
        bytes.removeAll()
        func store(_ text: some Collection<UInt8>) -> Range<Int> {
            let start = bytes.count
            bytes.append(contentsOf: Array(text))
            return start..<bytes.count
        }
        let ranges = record.headers.map { (name: store($0.name.utf8), value: $0.value.map { store($0) }) }
        func text(_ range: Range<Int>) -> UnsafeRawBufferPointer {
            UnsafeRawBufferPointer(rebasing: bytes.bytes[range])
        }
        source.headers = ranges.map { (name: text($0.name), value: $0.value.map(text)) }
        return source
    }
}
