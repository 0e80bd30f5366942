// Tests exports that are longer than a cached list: their order, and what happens if the shards change meanwhile.
import HTTPServer
import Rules
import Synchronization
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct StreamedExportTests {
    /// Presents a test shop as one shard. Without a shop, the shard is unavailable.
    private final class Shard: ShardProvider {
        let shop: Mutex<Cockpit?>
        let index: Int32
        let shardCount = 1
        let status = FollowerStatus()

        init(_ shop: Cockpit, index: Int32) {
            self.shop = Mutex(shop)
            self.index = index
        }

        func start() {}
        func stop() {}
        func queryShards(
            _ visit: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
        ) {
            shop.withLock { $0 }?.shards.query { [index] in
                visit(
                    ShardView(
                        index: index, engine: $0.engine, version: $0.version, digest: $0.digest, asOf: $0.asOf,
                        lagMilliseconds: 0))
            }
            finally([])
        }
    }

    private static let numbers = 10_000..<20_100
    private static let byAmount = numbers.sorted { (amount($1), $0) < (amount($0), $1) }
    private static let halves = Result { try [0, 1].map { half in try shop(numbers.filter { $0 % 2 == half }) } }
    private let shards: [Shard]

    private static func amount(_ number: Int) -> Int64 { Int64(100 + number % 97) }

    private static func shop(_ numbers: [Int], daysAgo: Int64 = 50, ladders: [LadderSource] = []) throws -> Cockpit {
        var orders = TestShop.Orders()
        for number in numbers { orders["\(number)"] = [(daysAgo, amount(number))] }
        return try TestShop(orders, ladders: ladders).cockpit
    }

    init() throws { shards = try Self.halves.get().enumerated().map { Shard($1, index: Int32($0)) } }

    /// Returns the exported ids, or nil if the stream is aborted. `change` runs before the body is read.
    private func export(_ list: String, _ parameters: [String: String], change: () -> Void = {}) throws -> [Int]? {
        let response = try TestShop(shards: shards).cockpit.handle(HTTPRequest("/v1/\(list).csv", parameters))
        guard case .parts(let next) = response.body else { throw CancellationError() }
        change()
        var ids: [Int] = []
        while true {
            switch next() {
            case .bytes(let bytes):
                ids += bytes.split(separator: 0x0A).compactMap { Int(String(decoding: $0.prefix(5), as: UTF8.self)) }
            case .end: return ids
            case .aborted: return nil
            }
        }
    }

    #if SLOW_TESTS
    @Test func rowsAreSortedAcrossShardsAndChunks() throws {
        #expect(try export("follow-up", [:]) == Self.byAmount)
        let last = Array(Self.numbers.reversed().prefix(10_050))
        #expect(try export("customers", ["sort": "-customer_id", "limit": "10050"]) == last)
    }

    @Test func aSortedExportIgnoresLaterChanges() throws {
        let changed = try Self.shop([10_001], daysAgo: 1)
        let ids = try export("customers", ["where": "recency > 9", "sort": "-spend_total"]) {
            shards[1].shop.withLock { $0 = changed }
        }
        #expect(ids == Self.byAmount)
    }
    #endif

    @Test(arguments: ["customers.csv", "customers.ndjson", "follow-up.csv"])
    func aShortExportIsRefusedWhileAShardIsMissing(path: String) throws {
        let shards = [try Shard(Self.shop([1]), index: 0), try Shard(Self.shop([2]), index: 1)]
        shards[1].shop.withLock { $0 = nil }
        let cockpit = try TestShop(shards: shards).cockpit
        #expect(cockpit.handle(HTTPRequest("/v1/\(path)")).status == 503)
    }

    @Test(arguments: ["count.txt", "customers.txt", "follow-up.txt"])
    func aTableOrACountWarnsOfAMissingShard(path: String) throws {
        let shards = [try Shard(Self.shop([1]), index: 0), try Shard(Self.shop([2]), index: 1)]
        shards[1].shop.withLock { $0 = nil }
        let caveats = try TestShop(shards: shards).cockpit.handle(HTTPRequest("/v1/\(path)")).headers.map(\.value)
        #expect(caveats.contains("1 shard is unavailable: its customers are missing from the results"))
    }

    private func unsortedExport(_ shards: [Shard]) throws -> () -> HTTPResponse.Part {
        let cockpit = try TestShop(shards: shards).cockpit
        let display = DisplayFit(rules: try AllShards(cockpit.shards).activeRules().rules, isDisplayOnly: false)
        let search = CustomerSearch(
            criteria: CustomerQuery([:]), candidates: .all, display: display, format: .csv, isDisconnected: { false })
        let queue = ExportQueue(.unsorted(search))
        _ = try search.run(cockpit.shards, keeping: .all(queue))
        guard case .parts(let next) = try queue.body(header: [], cockpit) else { throw CancellationError() }
        return next
    }

    @Test func anUnsortedExportGoesShardByShard() throws {
        let next = try unsortedExport([Shard(Self.shop([2]), index: 1), Shard(Self.shop([1]), index: 0)])
        guard case .bytes(let rows) = next() else { throw CancellationError() }
        #expect(rows.split(separator: 0x0A).compactMap(\.first) == Array("12".utf8))
    }

    @Test func newRulesAbortAnUnsortedExport() throws {
        let shard = Shard(try Self.shop([1, 2]), index: 0)
        let next = try unsortedExport([shard])
        let changed = try Self.shop([1, 2], ladders: Presets.fourTierLadders)
        shard.shop.withLock { $0 = changed }
        guard case .aborted = next() else { throw CancellationError() }
    }

    @Test(arguments: ["", "some customers are unavailable"])
    func anInitialLoadOutlastsNewRulesButNotALostShard(reason: String) throws {
        let shard = Shard(try Self.shop([1, 2]), index: 0)
        let shop = try TestShop(shards: [shard]).cockpit
        let reported = Mutex("")
        var options = Cockpit.Options(
            version: "test", startedAt: 0, compileRules: shop.options.compileRules,
            fetchEndOffsets: { _ in .success(TopicEndOffsets(events: [], journal: [])) })
        options.onAbortedExport = { text in reported.withLock { $0 = text } }
        let request = HTTPRequest("/v1/customers.ndjson", ["offsets": "1", "end": "1"])
        guard case .parts(let next) = Cockpit(shop.shards, options).handle(request).body else {
            throw CancellationError()
        }
        let changed = reason.isEmpty ? try Self.shop([1, 2], ladders: Presets.fourTierLadders) : nil
        shard.shop.withLock { $0 = changed }
        var text = ""
        while case .bytes(let bytes) = next() { text += String(decoding: bytes, as: UTF8.self) }
        #expect(text.hasSuffix("\"customers\":2}\n") == reason.isEmpty)
        let logged = reported.withLock { $0 }
        #expect(reason.isEmpty ? logged.isEmpty : logged.contains(reason))
    }
}
