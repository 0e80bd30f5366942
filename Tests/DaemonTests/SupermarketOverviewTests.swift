// Checks the overview's headline on a real supermarket chain, in which households moved from one store to another.
// `make packages-test` fetches the data (Tests/supermarket.py).
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite(.enabled(if: ProcessInfo.processInfo.environment["RFMD_TEST_DATA"] != nil, "set RFMD_TEST_DATA"))
struct SupermarketOverviewTests {
    /// In the last 90 days, store 34280 opened and store 415 grew 67-fold, while stores 361 and 354 fell by 52 % and 99 %.
    /// The 50 households of 34280 spent $47,033 before and $47,612 after.
    @Test func aMoveBetweenStoresIsNoGrowth() throws {
        let folder = try TemporaryFolder()
        // The short form reads only the last 200 days of the year, which hold both periods.
        let firstDay = TestMode.isLong ? "2017-01-01" : "2017-06-15"
        let baskets = Repository.root.appending(path: ".build/supermarket/baskets.csv").path
        let recent = try Command.run("awk", ["-F,", "NR == 1 || $4 >= \"\(firstDay)\"", baskets])
        try #require(recent.status == 0, "\(recent.errorText)")
        _ = try folder.write(recent.outputText, to: "baskets.csv")
        let shop = try RunningExplorer(
            "$RFMD explore baskets.csv --buyer household_id --zone UTC --currency USD", in: folder.url)
        let change = try #require(try shop.json("/v1/overview?period=90d")["change"] as? [String: Any])
        #expect(change.rows("headline").flatMap { $0.rows("causes") }.isEmpty)
        let movers = change.rows("movers").flatMap { $0.rows("gained") + $0.rows("lost") }
        let listed: [[String: Any]] = change.rows("causes") + change.rows("counterparts") + movers
        let moved = listed.filter { $0["switched"] as? Bool == true }
        let stores = Set(moved.compactMap { $0["value"] as? String })
        #expect(stores.isSuperset(of: ["34280", "415", "361", "354"]))
    }
}
#endif
