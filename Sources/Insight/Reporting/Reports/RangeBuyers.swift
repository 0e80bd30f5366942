// Counts the buyers between any two dates. That takes a scan of its own, because buyers cannot be summed over days.
import Engine

package struct RangeBuyers: Mergeable {
    private(set) var counts: [DayRange: OrderDays.Buyers] = [:]

    /// Counts the selected customers of one shard, in both periods and in their common days.
    package init(_ selection: Selection, _ periods: PeriodPair) {
        let (reader, common) = (selection.reader, periods.commonDays)
        let ranges = Array(Set([periods.days, periods.earlier, common.days, common.earlier]))
        var buyers = [OrderDays.Buyers](repeating: OrderDays.Buyers(), count: ranges.count)
        var days: [Int64] = []
        for ordinal in 0..<reader.customerCount where selection.contains(ordinal) {
            days.removeAll(keepingCapacity: true)
            reader.forEachArchivedOrder(of: ordinal) { day, _ in days.append(day) }
            reader.forEachOrder(of: ordinal) { day, _, isCounted in if isCounted { days.append(day) } }
            for (index, range) in ranges.enumerated() {
                let orders = days.count(where: { range.contains($0) })
                if orders > 0 { buyers[index].all += 1 }
                if orders > 1 { buyers[index].repeating += 1 }
            }
        }
        counts = Dictionary(uniqueKeysWithValues: zip(ranges, buyers))
    }

    package mutating func add(_ other: RangeBuyers) {
        for (days, buyers) in other.counts { counts[days, default: OrderDays.Buyers()].add(buyers) }
    }
}
