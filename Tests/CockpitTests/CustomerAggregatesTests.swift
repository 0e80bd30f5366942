// Compares the aggregates from a single pass with the same values counted day by day.
import Model
import Testing

@testable import Cockpit

@Suite struct CustomerAggregatesTests {
    @Test(arguments: 1...20 as ClosedRange<UInt64>) func repeatBuyersMatchANaiveCount(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        let (today, length): (Int64, Int) = (500, 120)
        var days = OrderDays(today: today, count: length)
        var customers: [[Int64]] = []
        for _ in 0..<40 {
            let orders = (0..<Int(random.next() % 7)).map { _ in today - Int64(random.next() % 200) }.sorted()
            customers.append(orders)
            for day in orders { days.add(1, day: day, isCounted: true) }
            days.addBuyer(orders)
        }
        for (index, period) in CustomerAggregates.periods.enumerated() {
            let reported = days.buyerCounts(index)
            #expect(reported.first?.day == today - Int64(length) + Int64(period) && reported.last?.day == today)
            for entry in reported {
                let counts = customers.map { orders in
                    orders.count { $0 <= entry.day && $0 > entry.day - Int64(period) }
                }
                #expect(entry.buyers == counts.count { $0 > 0 }, "\(period) days until \(entry.day)")
                #expect(entry.repeaters == counts.count { $0 > 1 }, "\(period) days until \(entry.day)")
            }
        }
    }

    @Test func daysReachBackAsFarAsAllOrdersAreKnown() {
        var days = OrderDays(today: 1_000, count: 400)
        #expect(days.first == 911)
        days.add(70, day: 700, isCounted: true)
        days.add(80, day: 800, isCounted: true)
        #expect(days.first == 700 && days.revenueByDay[700] == 70)
        var limited = OrderDays(today: 1_000, count: 400)
        limited.addRolledUp(day: 750)
        days.add(limited)
        #expect(days.first == 751 && days.revenueByDay[700] == nil && days.revenueByDay[800] == 80)
        #expect(days.buyerCounts(0).first?.day == 757)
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
