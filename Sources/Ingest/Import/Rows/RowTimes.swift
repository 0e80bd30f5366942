// Estimates from a table's rows when it was exported, for a file that does not say so (docs/orders/import.md).
//
// When two exports disagree about an order, the newer one wins, so an error in either direction changes revenue. A file
// that seems too new, through one mistyped date, blocks the corrections in the next files. A file that seems too old
// loses to the records that it should replace.
//
// The examples are of a file with daily orders until 15 March:
//
// | the file ends with                          | example                       | it counts as exported at |
// |---------------------------------------------|-------------------------------|--------------------------|
// | orders at the usual pace                    | nothing more                  | 15 March                 |
// | orders after a pause of up to 30 days       | an order of 10 April          | 10 April                 |
// | one or two orders after a longer pause      | an order of 16 December       | 15 March, plus 1 ms each |
// | three or more orders after a longer pause   | three orders of 16 December   | 16 December              |
// | a late time in the row of an ordinary order | an order was paid on 20 March | 20 March                 |
//
// Only the orders of the third row are "stray". They still count, but the rows of their days do not date the file.
// `StrayOrders` also requires that the pause is unusual for the shop.
import Model

struct RowTimes {
    /// The latest time in any cell. It dates a file that has no stray orders.
    private(set) var latest = Int64.min
    /// The UTC offset in which `latest` was written, in ms.
    private(set) var utcOffset: Int64 = 0
    /// The latest time in any cell, by the UTC day on which the cell's row is dated. If an order of 14 March was paid
    /// on 20 March, the entry for 14 March holds 20 March.
    private var latestByRowDay: [Int64: Int64] = [:]

    /// More orders than this after a pause show that the shop really sold again.
    private static let maxStrayOrders = 2
    /// A small shop's real orders may follow a pause of this length, in ms.
    private static let maxOrdinaryPause = 30 * CivilTime.millisecondsPerDay

    /// Notes the time in one cell. `rowTime` is the date of its row. Without one, the cell counts under its own day.
    mutating func add(_ time: ParsedTime, inRowOf rowTime: Int64?) {
        if time.latest > latest {
            latest = time.latest
            utcOffset = time.utcOffset
        }
        let day = RowTimes.day(of: rowTime ?? time.timestamp)
        latestByRowDay[day] = max(time.latest, latestByRowDay[day] ?? .min)
    }

    /// Returns the time that dates a file with stray orders, and the time of the first of them. Returns nil if none of
    /// the `orderTimes` is stray.
    func withoutStrayOrders(_ orderTimes: [Int64]) -> (latest: Int64, firstStray: Int64)? {
        let strays = strayOrders(among: orderTimes)
        let strayDays = Set(strays.map(RowTimes.day))
        let ordinaryRows = latestByRowDay.filter { !strayDays.contains($0.key) }
        guard let firstStray = strays.first, let latestOrdinary = ordinaryRows.values.max() else { return nil }
        // The stray orders may be real. A file that ends on 15 March, and a later one that adds an order of 16
        // December, would then have the same time. One millisecond for each stray order lets the later file win.
        return (latestOrdinary + Int64(strays.count), firstStray)
    }

    /// Returns the times of the stray orders, the earliest first.
    private func strayOrders(among orderTimes: [Int64]) -> [Int64] {
        let times = orderTimes.filter { $0 <= latest }.sorted()
        let count = StrayOrders.count(in: times, maxPause: RowTimes.maxOrdinaryPause)
        return count <= RowTimes.maxStrayOrders ? Array(times.suffix(count)) : []
    }

    private static func day(of time: Int64) -> Int64 { CivilTime.floorDivide(time, CivilTime.millisecondsPerDay) }
}
