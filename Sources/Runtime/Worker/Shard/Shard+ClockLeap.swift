// Lets orders move the known time while a leap of the clock is held. Records' timestamps may come from the clock that
// has leapt, so only the dates that the orders themselves state are evidence.
import Codec
import Engine
import Model
import Threads

extension Shard {
    /// Tells a held clock that the date of the latest buffered order has come, which may end the hold for all shards.
    /// It leaves out the orders that will be rejected for their date.
    func confirmOrderDates(to clock: TrustedClock, headers: (RawRecord) -> [RecordHeader]) {
        guard inputs.contains(where: { $0.bufferedCount > 0 }), let known = clock.known,
            let wallTime = clock.read().leaptTo
        else { return }
        var latest: Int64?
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
                if event.kind == .order || event.kind == .purchase { latest = max(latest ?? .min, event.occurredAt) }
            }
        }
        if let latest { known.confirm(min(latest, wallTime)) }
    }
}
