// The periods in which orders may be missing, because a source has stopped. A customer's silence proves nothing then,
// so the playbooks that it has triggered keep waiting (docs/orders/sources.md).
import Model

/// A timer may fire some slices after it was due, so the engine needs the periods and not only the present state.
struct OrderOutages {
    /// The times are in ms. A period that has not ended lasts until `Int64.max`.
    private struct Period {
        var start: Int64
        var end = Int64.max
    }

    /// The latest is last.
    private var periods: [Period] = []
    private static let maxPeriods = 32

    init() {}

    var isEmpty: Bool { periods.isEmpty }
    private var isOpen: Bool { periods.last?.end == .max }

    func contain(_ time: Int64) -> Bool { periods.contains { $0.start <= time && time <= $0.end } }

    mutating func begin(at time: Int64) {
        if isOpen { return }
        periods = periods.suffix(OrderOutages.maxPeriods - 1) + [Period(start: time)]
    }

    /// A period that has not begun yet becomes empty.
    mutating func end(at time: Int64) {
        guard isOpen, let start = periods.last?.start else { return }
        periods[periods.count - 1].end = max(start - 1, time)
    }

    // MARK: Encoding (docs/development/formats/snapshot.md)

    func append(to buffer: ByteBuffer) {
        for period in periods { for time in [period.start, period.end] { buffer.append(time) } }
    }

    /// Reads all remaining bytes.
    init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        repeat {
            let period = Period(start: try reader.read(), end: try reader.read())
            guard period.start > .min, period.start - 1 <= period.end, !isOpen, periods.count < OrderOutages.maxPeriods
            else { throw .init(offset: reader.offset) }
            periods.append(period)
        } while reader.remaining > 0
    }
}

extension Engine {
    /// Notes that orders may be missing from `time` on, or are complete again after it. Neither changes the past.
    package func noteOrders(areMissing: Bool, at time: Int64) {
        let now = clock ?? Limits.earliestTime
        if areMissing { orderOutages.begin(at: max(time, now + 1)) } else { orderOutages.end(at: max(time, now)) }
    }
}
