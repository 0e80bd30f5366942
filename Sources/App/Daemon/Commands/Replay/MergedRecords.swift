// Records of several files and partitions, in the order in which what they tell happened.
import Codec
import Intake
import Model
import Registry
import Worker

/// Each source keeps its own order. With one clock for all customers, those of a source that comes later would otherwise seem to have been silent.
final class MergedRecords {
    struct Source {
        var input: OfflineInput
        var records: any OfflineRecords
        /// The record that it gives next, and when that happened.
        fileprivate var next: OfflineRecord?
        fileprivate var time: Int64 = .min

        init(input: OfflineInput, records: any OfflineRecords) { (self.input, self.records) = (input, records) }
    }

    private var sources: [Source]
    private let now = TrustedClock().now()
    /// The source whose record was given out last: it is valid until the next call.
    private var last: Int?
    /// By topic; only to look at times.
    private var mappers: [String: OfflineMapper] = [:]
    /// By the number of the mapping.
    private let decoders: [RecordDecoder]

    init(_ sources: [Source], _ configuration: Configuration, _ registry: RegistryOptions?) {
        self.sources = sources
        decoders = configuration.version.mappings.map { RecordDecoder($0, money: configuration.version.money) }
        for input in sources.map(\.input) where sources.count > 1 {
            guard let source = input.source else { continue }
            mappers[input.topic] = OfflineMapper(source, owners: AnyOwner(), registry)
        }
    }

    func next() throws(FileFailure) -> (OfflineRecord, OfflineInput)? {
        if sources.count == 1 { return try sources[0].records.next().map { ($0, sources[0].input) } }
        if let last {
            try goOn(last)
        } else {
            for index in sources.indices { try goOn(index) }
        }
        var first: Int?
        for index in sources.indices where sources[index].next != nil {
            if let best = first, sources[best].time <= sources[index].time { continue }
            first = index
        }
        last = first
        return first.flatMap { index in sources[index].next.map { ($0, sources[index].input) } }
    }

    private func goOn(_ index: Int) throws(FileFailure) {
        sources[index].next = try sources[index].records.next()
        guard let record = sources[index].next else { return }
        // What tells no time stays behind the record before it.
        let time = try time(of: record, sources[index].input) ?? sources[index].time
        sources[index].time = min(time, record.timestamp ?? .max)
    }

    /// ms; nil for a record that is not used.
    private func time(of record: OfflineRecord, _ input: OfflineInput) throws(FileFailure) -> Int64? {
        let decoder = decoders[input.number]
        guard let mapper = mappers[input.topic] else {
            var context = RecordContext(input: input.number, key: nil, timestamp: nil, reading: now)
            context.take(record.headers, decoder.mapping)
            guard case .event = decoder.decode(record.value, headers: context.attributes) else { return nil }
            return MergedRecords.time(decoder)
        }
        guard case .events = try mapper.read(record, now: now), let event = mapper.mapper.events.first,
            case .event = decoder.decode(event.json)
        else { return nil }
        return MergedRecords.time(decoder)
    }

    /// An order that is told again happened long before.
    private static func time(_ decoder: RecordDecoder) -> Int64 {
        let event = decoder.event.pointee
        return event.kind == .order ? decoder.standing.pointee.updatedAt ?? event.occurredAt : event.occurredAt
    }
}

/// A refund is looked at before the order that says whose it is.
private final class AnyOwner: OrderOwners {
    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]? { Array("somebody".utf8) }
    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String) {}
}
