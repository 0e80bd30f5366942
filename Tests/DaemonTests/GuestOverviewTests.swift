// Checks the overview of a flat shop whose guests have begun to log in. Only a file tells rfmd the guests' revenue.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite struct GuestOverviewTests {
    /// Each day has 30 orders of 100. In April, ten of them come from guests. From May on, all have a customer. With
    /// `returns`, three orders of each day come back, so the overview compares sales before refunds.
    @Test(arguments: [false, true]) func guestsWhoLogInAreNoGrowth(returns: Bool) throws {
        var lines = ["order_id,customer_id,order_date,amount,refunded_amount"]
        for (month, days) in [("03", 31), ("04", 30), ("05", 31), ("06", 2)] {
            for (day, order) in (1...days).flatMap({ day in (0..<30).map { (day, $0) } }) {
                let customer = month < "05" && order < 10 ? "" : "c\(day % 10 * 30 + order)"
                let time = "2025-\(month)-\(String(format: "%02d", day)) 12:00:00"
                lines.append("o\(lines.count),\(customer),\(time),100,\(returns && order >= 27 ? 100 : 0)")
            }
        }
        let folder = try TemporaryFolder()
        _ = try folder.write(lines.joined(separator: "\n"), to: "orders.csv")
        let shop = try RunningExplorer("$RFMD explore orders.csv --currency USD --zone UTC", in: folder.url)
        let overview = try shop.json("/v1/overview?period=2025-05")
        let headline =
            (overview[returns ? "sales_change" : "change"] as? [String: Any])?["headline"] as? [[String: Any]]
        #expect(headline?.map { $0["phrase"] as? String } == ["rose", "but.guests"])
        let guests = try #require(overview["guests"] as? [String: Any])
        #expect(["revenue", "revenue_before", "growth"].map { guests[$0] as? Double } == [0, 30_000, 0])
    }
}
#endif
