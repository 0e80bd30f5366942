// Checks a line of `rfmd topic append`, and chooses its key and its partition.
import Codec
import Config
import Intake
import Model
import Offline
import Worker

/// The intake repartitions its inputs itself, so their records stay in order in partition 0. A record of a direct input
/// must be keyed by its customer id, and reach the partition that holds the customer's state.
package struct RecordPlacement {
    private struct DirectInput {
        var decoder: RecordDecoder
        /// Finds the customer id even in a record that `decoder` rejects, so that its dead letter can be replayed.
        var customerDecoder: RecordDecoder
        var partitioner: KeyPartitioner
        var partitions: Int32
    }

    /// Whether the input's mapping reads a JSON array as one record.
    package let allowsArrays: Bool
    private let direct: DirectInput?
    private let document = Document()

    package init(_ input: OfflineInput, _ configuration: Configuration, _ live: LiveTopics) throws(TextFailure) {
        let partitions = try live.partitionCount(of: input.topic)
        allowsArrays = input.source?.readsArrays == true
        guard input.source == nil else {
            direct = nil
            return
        }
        let version = configuration.version
        let sample = partitions == 1 ? KeySample() : try KeySample(version.mappings.map(\.topic), of: live)
        guard let partitioner = sample.partitioner(among: partitions) else {
            throw TextFailure(
                text: "\(KeySample.unknownPartitioner), so nothing was stored. Append to an input with 'intake: true'")
        }
        let mapping = version.mappings[input.mappingIndex]
        direct = DirectInput(
            decoder: RecordDecoder(mapping, money: version.money),
            customerDecoder: RecordDecoder(mapping.requiringOnlyCustomer, money: version.money),
            partitioner: partitioner, partitions: partitions)
    }

    package func place(_ line: UnsafeRawBufferPointer) throws(TextFailure) -> (key: [UInt8]?, partition: Int32) {
        guard let root = document.read(line) else { throw TextFailure(text: "it is not valid JSON in UTF-8") }
        guard root.isObject || root.isArray && allowsArrays else {
            throw TextFailure(text: "it is not a JSON object" + (root.isArray ? "; jq -c '.[]' splits an array" : ""))
        }
        guard let direct, let key = try Self.customer(in: line, direct) else { return (nil, 0) }
        return (key, key.withUnsafeBytes { direct.partitioner.partition(of: $0, among: direct.partitions) })
    }

    /// Returns nil for a record that names no customer, if the daemon skips it anyway.
    private static func customer(in line: UnsafeRawBufferPointer, _ input: DirectInput) throws(TextFailure) -> [UInt8]?
    {
        guard case .rejected(let rejection) = input.customerDecoder.decode(line) else {
            return Array(input.customerDecoder.event.pointee.customer)
        }
        guard case .skipped = input.decoder.decode(line) else { throw TextFailure(text: rejection.message) }
        return nil
    }
}

extension Mapping {
    /// A mapping that reads every record as a click, and takes nothing from it but the customer id.
    fileprivate var requiringOnlyCustomer: Mapping {
        var mapping = self
        (mapping.kindSource, mapping.kinds, mapping.skipPointers) = (.constant("click"), ["click": .click], [])
        mapping.timeUnit = .rfc3339
        mapping.fields[.eventID] = .constant("any")
        mapping.fields[.occurredAt] = .constant("2000-06-01T00:00:00Z")
        return mapping
    }
}
