// Tracks the latest time in a table's rows, which stands for the time of the export if nothing else gives it.
import Model

struct RowTimes {
    /// The latest time in any cell. The order states in the table are at least this recent.
    private(set) var latest = Int64.min
    /// The UTC offset in which `latest` was written, in ms.
    private(set) var utcOffset: Int64 = 0
    /// The latest time in the rows of each day.
    private var latestByDay: [Int64: Int64] = [:]

    /// A small shop's real orders may follow a pause of weeks, and an export that seems too old loses to the records
    /// that it should replace. So only one or two orders after a longer pause are stray here.
    private static let (maxStrays, maxPause) = (2, 30 * CivilTime.millisecondsPerDay)

    /// Notes a time in a row that is dated `rowTime`.
    mutating func add(_ time: ParsedTime, inRowOf rowTime: Int64?) {
        if time.latest > latest { (latest, utcOffset) = (time.latest, time.utcOffset) }
        let day = RowTimes.day(of: rowTime ?? time.timestamp)
        latestByDay[day] = max(time.latest, latestByDay[day] ?? .min)
    }

    /// Returns the latest time outside the rows of stray orders, and the time of the first such order. Returns nil if
    /// none of the `orderTimes` is stray.
    func withoutStrayOrders(_ orderTimes: [Int64]) -> (latest: Int64, firstStray: Int64)? {
        let times = orderTimes.filter { $0 <= latest }.sorted()
        let strays = times.suffix(StrayOrders.count(in: times, maxPause: RowTimes.maxPause))
        let days = Set(strays.map(RowTimes.day))
        guard let first = strays.first, strays.count <= RowTimes.maxStrays,
            let latest = latestByDay.filter({ !days.contains($0.key) }).values.max()
        else { return nil }
        // If the orders are real, the file is newer than one that has fewer of them. A millisecond for each shows that.
        return (latest + Int64(strays.count), first)
    }

    private static func day(of time: Int64) -> Int64 { CivilTime.floorDivide(time, CivilTime.millisecondsPerDay) }
}
