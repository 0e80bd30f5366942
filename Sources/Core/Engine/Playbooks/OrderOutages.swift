// The periods in which orders may be missing, because a source has stopped. A customer's silence proves nothing then,
// so the playbooks that it has triggered keep waiting (docs/sources.md).
import Model

/// A timer may fire some slices after it was due, so the engine needs the periods and not only the present state.
struct OrderOutages {
    /// In ms, the latest last. A period that has not ended lasts until `Int64.max`.
    private var periods: [ClosedRange<Int64>] = []
    private static let maxPeriods = 32

    init() {}

    var isEmpty: Bool { periods.isEmpty }
    private var isOpen: Bool { periods.last?.upperBound == .max }

    func contain(_ time: Int64) -> Bool { periods.contains { $0.contains(time) } }

    mutating func begin(at time: Int64) {
        if !isOpen { periods = periods.suffix(OrderOutages.maxPeriods - 1) + [time ... .max] }
    }

    mutating func end(at time: Int64) {
        guard isOpen, let start = periods.popLast()?.lowerBound else { return }
        periods.append(start...max(start, time))
    }

    // MARK: Encoding (docs/development/formats/snapshot.md)

    func append(to buffer: ByteBuffer) {
        for period in periods {
            buffer.append(period.lowerBound)
            buffer.append(period.upperBound)
        }
    }

    /// Reads all remaining bytes.
    init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        repeat {
            let (start, end) = (try reader.read(Int64.self), try reader.read(Int64.self))
            guard start <= end, !isOpen, periods.count < OrderOutages.maxPeriods else {
                throw .init(offset: reader.offset)
            }
            periods.append(start...end)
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
