// Merges the records of several files and partitions by event time.
import Codec
import Config
import Intake
import Model
import Registry
import Threads
import Worker

/// Merges sources while keeping the order within each. All customers share one clock. If the sources were read one
/// after another, the customers in later sources would appear to have been inactive.
final class MergedRecords {
    struct Source {
        var input: OfflineInput
        var records: any OfflineRecords
        /// The source's next record and its event time.
        fileprivate var next: OfflineRecord?
        fileprivate var time: Int64 = .min

        init(input: OfflineInput, records: any OfflineRecords) { (self.input, self.records) = (input, records) }
    }

    private var sources: [Source]
    private let now = TrustedClock().now()
    /// The index of the source that supplied the last record. That source advances only in the next call, so that the
    /// record stays valid.
    private var last: Int?
    /// The mappers by topic. They are used only to extract event times.
    private var mappers: [String: OfflineMapper] = [:]
    /// The decoders, by mapping index.
    private let decoders: [RecordDecoder]

    init(_ sources: [Source], _ configuration: Configuration, _ registry: RegistryOptions?) {
        self.sources = sources
        decoders = configuration.version.mappings.map { RecordDecoder($0, money: configuration.version.money) }
        for input in sources.map(\.input) where sources.count > 1 {
            guard let source = input.source else { continue }
            mappers[input.topic] = OfflineMapper(source, owners: PlaceholderOwners(), registry)
        }
    }

    func next() throws(TextFailure) -> (OfflineRecord, OfflineInput)? {
        if sources.count == 1 { return try sources[0].records.next().map { ($0, sources[0].input) } }
        if let last {
            try advance(last)
        } else {
            for index in sources.indices { try advance(index) }
        }
        var first: Int?
        for index in sources.indices where sources[index].next != nil {
            if let best = first, sources[best].time <= sources[index].time { continue }
            first = index
        }
        last = first
        return first.flatMap { index in sources[index].next.map { ($0, sources[index].input) } }
    }

    private func advance(_ index: Int) throws(TextFailure) {
        sources[index].next = try sources[index].records.next()
        guard let record = sources[index].next else { return }
        // A record without an event time inherits the time of the previous record.
        let time = try time(of: record, sources[index].input) ?? sources[index].time
        sources[index].time = min(time, record.timestamp ?? .max)
    }

    /// Returns the event time in milliseconds, or nil if the record is skipped or rejected, or has no time.
    private func time(of record: OfflineRecord, _ input: OfflineInput) throws(TextFailure) -> Int64? {
        let decoder = decoders[input.mappingIndex]
        guard let mapper = mappers[input.topic] else {
            var context = RecordContext(input: input.mappingIndex, key: nil, timestamp: nil, wallTime: now)
            context.readHeaders(record.headers, decoder.mapping)
            let time = MergedRecords.time(decoder.decode(record.value, headers: context.attributes), decoder)
            // The intake may have set an old order's `updated_at` to the day it was loaded.
            return time != nil && context.isUndated ? decoder.event.pointee.occurredAt : time
        }
        guard case .events = try mapper.read(record, now: now), let event = mapper.mapper.events.first
        else { return nil }
        if event.kind == .erase || event.kind == .merge { return event.time }
        return MergedRecords.time(decoder.decode(event.json), decoder)
    }

    /// Returns the time to sort by. An order update sorts by its update time, because the order may have been placed
    /// long before.
    private static func time(_ decoded: Decoded, _ decoder: RecordDecoder) -> Int64? {
        let event = decoder.event.pointee
        switch decoded {
        case .skipped, .rejected: return nil
        case .event, .pendingOrder:
            if event.occurredAt == RecordDecoder.unknownTime { return nil }
            return event.kind == .order ? decoder.orderState.pointee.updatedAt ?? event.occurredAt : event.occurredAt
        }
    }
}

/// An order lookup that returns a dummy customer for every order. The merge may need a refund's time before the order
/// that identifies its customer has been read.
private final class PlaceholderOwners: OrderOwners {
    func owner(of order: UnsafeRawBufferPointer, source: String) -> [UInt8]? { Array("somebody".utf8) }
    func remember(owner: UnsafeRawBufferPointer, of order: UnsafeRawBufferPointer, source: String) {}
    func replace(owner: UnsafeRawBufferPointer?, of order: UnsafeRawBufferPointer, source: String) {}
}
