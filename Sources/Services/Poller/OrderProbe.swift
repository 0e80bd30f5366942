// Maps a fetched order before it is written. A source still has the orders of erased people, and these must not be stored
// in the input again.
import Config
import Intake
import Worker

final class OrderProbe {
    private let mapper: RecordMapper
    private let input: String
    private let configuration: Configuration
    private var erased: ErasedTopic

    init(_ mapping: SourceMapping, _ configuration: Configuration) {
        (input, self.configuration) = (mapping.topic, configuration)
        mapper = RecordMapper(mapping, owners: UnknownOwners())
        erased = ErasedTopic(configuration.outputs.erased)
    }

    func refreshErasures(_ reader: any LogReader) throws(TransportFailure) {
        guard configuration.erasure != nil, try erased.refresh(reader) else { return }
        mapper.router = CustomerRouter(
            identity: configuration.identity, erasure: configuration.erasure, erased: erased.list)
    }

    func isRejected(_ value: [UInt8], readAt: Int64) -> Bool {
        map(value, readAt: readAt) { outcome -> Bool in
            guard case .rejected = outcome else { return false }
            // This mapper knows no owners. The intake must get every anonymised order of a history, to spare it.
            return !mapper.hasReadErasure
        }
    }

    func mayBeErased(_ value: [UInt8], readAt: Int64) -> Bool {
        if erased.list.isEmpty { return false }
        return map(value, readAt: readAt) { outcome -> Bool in
            switch outcome {
            case .skipped(.erased): return true
            // The mapper skips these before it looks at the customer, and they count for nothing.
            case .skipped(.skipRule), .skipped(.test), .skipped(.noMatchingRule): return true
            case .events, .skipped, .rejected, .waiting: return mapper.hasOrderFromBeforeErasure()
            }
        }
    }

    /// The mapper borrows the value, so only `body` may ask it about the record.
    private func map<Answer>(_ value: [UInt8], readAt: Int64, _ body: (RecordMapper.Outcome) -> Answer) -> Answer {
        value.withUnsafeBytes { value in
            let record = SourceRecord(topic: input, partition: 0, offset: 0, timestamp: readAt, key: nil, value: value)
            return body(mapper.read(record))
        }
    }
}

/// Stores nothing, so that memory does not grow with the orders.
private final class UnknownOwners: OrderOwners {
    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]? { nil }
    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String) {}
    func replace(owner: UnsafeRawBufferPointer?, of order: UnsafeRawBufferPointer, source: String) {}
}
