// Tests the parameters and the cache of the API's backtest routes. A backtest compares the predictions as of an earlier
// day (`cut`) with the orders of the following days (`horizon`).
import Cockpit
import HTTPServer
import TestSupport
import Testing

@testable import Offline
@testable import Queries

#if SLOW_TESTS
@Suite struct BacktestRouteTests {
    private let runner: CustomerQueryRunner

    init() throws {
        let runs = try BacktestRuns()
        defer { withExtendedLifetime(runs) {} }
        let events = try runs.write(SampleOrder.shop(customers: 200, days: 300).ndjson)
        runner = try CustomerQueryRunner(SavedState.read(runs.state(events, runs.configuration())))
    }

    @Test func eachQueryHasItsOwnCachedResult() throws {
        let queries: [[String: String]] = [[:], ["horizon": "30d"], ["cut": "2024-05-01"], ["as": "text"]]
        var bodies: Set<[UInt8]> = []
        for query in queries + queries {
            let response = try runner.send(HTTPRequest("/v1/backtest", query))
            let fresh = try runner.send(HTTPRequest("/v1/backtest", query, post: []))
            #expect(response.status == 200 && response.body == fresh.body, "\(response.text)")
            bodies.insert(response.body)
        }
        #expect(bodies.count == queries.count)
    }

    @Test(arguments: [("cut", "May", 400), ("horizon", "0d", 400), ("as", "csv", 400), ("cut", "2030-01-01", 422)])
    func invalidParametersAreRefused(name: String, value: String, status: Int) throws {
        let response = try runner.send(HTTPRequest("/v1/backtest", [name: value]))
        #expect(response.status == status && response.text.contains(value), "\(response.text)")
    }
}
#endif
