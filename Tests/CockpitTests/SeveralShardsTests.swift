// Tests the dashboard's results when the shards, each of which holds the customers of one Kafka partition, differ in
// their clocks or rules, or do not all finish a scan.
import Codec
import Engine
import HTTPServer
import History
import Model
import Rules
import ShopSupport
import Synchronization
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct SeveralShardsTests {
    /// Returns a shard whose customers each ordered once, ten days before the shard's clock. They all have a warning.
    private func shard(
        _ index: Int32, customers: Int, daysBehind: Int64 = 0, warning: String = "quiet"
    ) throws -> StaticShard {
        let version = Version.shop(warnings: [WarningSource(name: warning, severity: .low, rule: "recency >= 8")])
        let engine = try version.makeEngine()
        let clock = TestShop.now - daysBehind * TestShop.day
        for number in 0..<customers {
            #expect(
                engine.send(.purchase, "c\(index)-\(number)", at: clock - 10 * TestShop.day, amount: 100) == .accepted)
        }
        if customers > 0 { engine.settle(at: clock) }
        return StaticShard(engine, version, index: index)
    }

    private func aggregates(_ shards: [any ShardProvider]) throws -> CustomerAggregates {
        let cockpit = try TestShop(shards: shards).cockpit
        return try AggregateScan(followUp: nil, try cockpit.displayFit()).run(cockpit.shards)
    }

    @Test func shardsWithDifferentClocksOrWithoutCustomersAreAllCounted() throws {
        let result = try aggregates([
            shard(0, customers: 0), shard(1, customers: 2, daysBehind: 1), shard(2, customers: 3),
        ])
        #expect(result.customers == 5 && result.metadata.respondingShards == 3)
        #expect(result.today == TestShop.now / TestShop.day)
        #expect([11, 10].map { result.days.revenueByDay[result.today - $0] } == [200, 300])
    }

    @Test func aShardWithOtherRulesCountsAsUnavailable() throws {
        let result = try aggregates([shard(0, customers: 2), shard(1, customers: 2, warning: "silent")])
        #expect(result.customers == 2 && result.metadata.respondingShards == 1 && result.metadata.shardCount == 2)
    }

    private final class InterruptedShard: ShardProvider {
        let isAvailable = Mutex(true)
        let shard: StaticShard
        let shardCount = 1
        let status = FollowerStatus()
        init(_ shard: StaticShard) { self.shard = shard }
        func start() {}
        func stop() {}
        func queryShards(
            _ visit: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
        ) {
            if isAvailable.withLock({ $0 }) { shard.queryShards(visit, finally: finally) } else { finally([1]) }
        }
    }

    @Test func theChangeInRevenueReturnsAsSoonAsAShardDoes() throws {
        let second = InterruptedShard(try shard(1, customers: 3))
        let cockpit = try TestShop(shards: [shard(0, customers: 2), second]).cockpit
        let scan = try AggregateScan(followUp: nil, try cockpit.displayFit()).run(cockpit.shards)
        let earlier = DayRange(length: 5, until: scan.today - 6)
        for isAvailable in [false, true] {
            second.isAvailable.withLock { $0 = isAvailable }
            let change = try cockpit.revenueChange(
                scan, PeriodPair(DayRange(length: 5, until: scan.today - 1), earlier: earlier))
            #expect(change?.total.before.orders == (isAvailable ? 5 : nil))
        }
    }

    #if SLOW_TESTS
    /// A scan checks for a disconnected client after every 8,192 customers, so only the small shard finishes.
    @Test(arguments: ["/v1/customers", "/v1/follow-up"]) func anInterruptedListIsNotCached(path: String) throws {
        let shop = try TestShop(shards: [shard(0, customers: 1), shard(1, customers: 9_000)])
        var request = HTTPRequest(path)
        request.isDisconnected = { true }
        #expect(shop.cockpit.handle(request).status == 503)
        #expect(try shop.json(path, ["page": "2", "limit": "1"]).number("pages") == 9_001)
    }

    @Test(arguments: [(nil, 10_500), ("10200", 10_200), ("3", 3)] as [(String?, Int)])
    func aFollowUpExportIsNotLimitedToThePagedRows(limit: String?, rows: Int) throws {
        let shop = try TestShop(shards: [shard(0, customers: 5_000), shard(1, customers: 5_500)])
        let audited = Mutex<[Int]>([])
        var options = shop.cockpit.options
        options.onExport = { _, _, count in audited.withLock { $0.append(count) } }
        let request = HTTPRequest("/v1/follow-up.csv", limit.map { ["limit": $0] } ?? [:])
        var bytes: [UInt8] = []
        switch Cockpit(shop.cockpit.shards, options).handle(request).body {
        case .whole(let whole): bytes = whole
        case .parts(let next): while case .bytes(let part) = next() { bytes += part }
        }
        #expect(bytes.count { $0 == UInt8(ascii: "\n") } == 1 + rows)
        #expect(audited.withLock { $0 } == [rows])
    }
    #endif

    @Test func aCustomerIsNotReportedAsUnlistedWhileAShardIsLoading() throws {
        let shop = try TestShop(
            shards: [shard(0, customers: 1), LoadingShard()], followUpStore: try FollowUpStore(Database.inMemory))
        let statuses = ["c0-0", "c1-0"].map { id in
            shop.cockpit.handle(HTTPRequest("/v1/follow-up", ["id": id], post: Array(#"{"done":true}"#.utf8))).status
        }
        #expect(statuses == [204, 503])
    }
}
