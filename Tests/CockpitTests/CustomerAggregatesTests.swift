// Tests the order and customer aggregates that the dashboard computes in a single pass over the customers. The buyer
// counts are compared with naive counts for each period.
import Model
import TestSupport
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct CustomerAggregatesTests {
    #if SLOW_TESTS
    @Test(arguments: UInt64(1)...TestMode.choose(short: 4, long: 20))
    func repeatBuyersMatchANaiveCount(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let (today, length): (Int64, Int) = (500, 400)
        var shards = [OrderDays](
            repeating: OrderDays(today: today, retentionDays: length, hasArchive: false, rungs: 0), count: 2)
        var customers: [[Int64]] = []
        for index in 0..<40 {
            let orders = (0..<Int(random.next() % 7)).map { _ in today - Int64(random.next() % 200) }.sorted()
            customers.append(orders)
            shards[index % 2].addCustomer(orders.map { ($0, 1, true) }, rolledUp: nil, rungs: [])
        }
        var days = shards[0]
        days.add(shards[1])
        days.finish()
        let ranges = Period.lengths.flatMap { length in
            (290...today).map { (DayRange(length: length, until: $0), Period.Kind.days) }
        }
        let months = (400...today).map { Period(.month, lastWholeDay: $0) }.map { ($0.days, $0.kind) }
        for (range, kind) in ranges + months {
            let counts = customers.map { $0.count(where: range.contains) }
            let expected = OrderDays.Buyers(
                all: Int64(counts.count { $0 > 0 }), repeating: Int64(counts.count { $0 > 1 }))
            #expect(
                days.buyers(range, kind) == (range.lowerBound >= customers.joined().min() ?? 0 ? expected : nil),
                "\(range)")
        }
    }
    #endif

    @Test func daysReachBackAsFarAsAllOrdersAreKnown() {
        let empty = OrderDays(today: 1_000, retentionDays: 400, hasArchive: false, rungs: 0)
        var (days, limited) = (empty, empty)
        days.finish()
        #expect(days.first == 1_001 && days.revenueByDay.isEmpty)
        days.addCustomer([(700, 70, true), (800, 80, true)], rolledUp: nil, rungs: [])
        days.finish()
        #expect(days.first == 700 && days.revenueByDay[700] == 70)
        limited.addCustomer([], rolledUp: 720...750, rungs: [])
        days.add(limited)
        days.finish()
        #expect(days.first == 751 && days.revenueByDay[700] == nil && days.revenueByDay[800] == 80)
        #expect(days.buyers(750...756, .days) == nil && days.buyers(751...757, .days) != nil)
    }

    @Test(arguments: [(1, 5_000), (2, 5_000), (3, 1_000)] as [(Int, Int64)])
    func onlyAFewOrdersBeforeALongGapAreIgnoredAsOutliers(early: Int, opening: Int64) {
        var days = OrderDays(today: 5_100, retentionDays: 400, hasArchive: true, rungs: 0)
        for index in 0..<200 { days.addCustomer([(index < early ? 1_000 : 5_000, 1, true)], rolledUp: nil, rungs: []) }
        days.finish()
        #expect(days.first == opening)
    }

    @Test func bucketsHoldTheAmountsBetweenTheirBounds() {
        for amount in [0, 1, 9, 10, 99, 100, 119, 120, 1_299, 1_300, 98_765_432, Int64.max] as [Int64] {
            let bucket = ValueGrid.bucket(amount)
            #expect(ValueGrid.minimum(bucket) <= amount)
            #expect(bucket == ValueGrid.bucket(.max) || ValueGrid.minimum(bucket + 1) > amount, "\(amount)")
        }
        #expect(ValueGrid.bucket(-5) == 0)
    }

    @Test func gridColumnsAreQuintilesOfBuyers() {
        var grid = ValueGrid(rungs: 2)
        for spend in 0..<1_000 as Range<Int64> {
            grid.add(recency: spend % 100, spend: spend * 100, rung: spend >= 500 ? 0 : 1)
        }
        let (minimum, cells) = grid.columns
        #expect(minimum == [0, 20_000, 40_000, 60_000, 80_000])
        #expect(cells.joined().reduce(0) { $0 + $1.customers } == 1_000)
        // Eight in every hundred customers ordered 0 to 7 days ago.
        #expect(cells[0].map(\.customers) == [16, 16, 16, 16, 16])
        #expect(cells[0].first?.rung == 1 && cells[0].last?.rung == 0)
        // Customers who all spent the same amount form a single column.
        var same = ValueGrid(rungs: 0)
        for _ in 0..<10 { same.add(recency: 3, spend: 5_000, rung: nil) }
        #expect(same.columns.minimum == [0])
    }
}
