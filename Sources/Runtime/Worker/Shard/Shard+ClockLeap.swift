// Cuts a shard's slices while a leap of the clock is unconfirmed. Records' timestamps may come from the same clock, so
// only the dates that the events themselves state can move the time.
import Codec
import Engine
import Model

extension Shard {
    /// The latest dates among the buffered events, in ms.
    struct BufferedDates {
        var ofOrders: Int64?
        var ofAllEvents = Int64.min
    }

    /// Leaves out the events that will be rejected for their date. No date is later than `wallTime`.
    func bufferedDates(wallTime: Int64, headers: (RawRecord) -> [RecordHeader]) -> BufferedDates {
        var dates = BufferedDates()
        if inputs.allSatisfy({ $0.bufferedCount == 0 }) { return dates }
        // The shard's own decoders count what they read.
        let decoders = RecordApplier(engine: engine, version: applier.version).decoders
        for (index, input) in inputs.enumerated() {
            let decoder = decoders[index]
            for record in input.records[input.head...] {
                var context = RecordContext(input: index, key: nil, timestamp: nil, wallTime: wallTime)
                context.readHeaders(headers(record), decoder.mapping)
                guard case .event = decoder.decode(record.value, headers: context.attributes) else { continue }
                let event = decoder.event.pointee
                let storedAt = min(record.timestamp ?? wallTime, wallTime)
                if event.occurredAt > storedAt + applier.version.maxFuture { continue }
                let date = min(event.occurredAt, wallTime)
                let updatedAt = event.kind == .order ? decoder.orderState.pointee.updatedAt : nil
                dates.ofAllEvents = max(dates.ofAllEvents, date, min(updatedAt ?? date, wallTime))
                if event.kind == .order || event.kind == .purchase {
                    dates.ofOrders = max(dates.ofOrders ?? date, date)
                }
            }
        }
        return dates
    }

    /// Returns a slice that moves the shard's clock no further than `time`, or nil if it would have nothing to do.
    func cutSlice(heldAt time: Int64, wallTime: Int64, endOffsets: [EndOffsetSample?]) -> Slice? {
        guard let ranges = cutSlice(wallTime: wallTime, endOffsets: endOffsets)?.ranges else { return nil }
        let hasDueTimers = engine.clock.map { engine.hasDue(at: $0) } ?? false
        guard hasDueTimers || ranges.contains(where: { !$0.isEmpty }) else { return nil }
        return Slice(version: versionDigest, wallTime: time, caughtUpAt: nil, ranges: ranges)
    }
}
