// A test fixture that runs the cockpit (rfmd's web dashboard and query API) on a shop that the test defines, so that
// the test can inspect the cockpit's responses.
import Codec
import Engine
import Foundation
import HTTPServer
import History
import Model
import Rules
import ShopSupport
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

struct TestShop {
    typealias JSON = [String: Any]
    /// Orders by customer. Amounts are in major units. An order with a negative amount is refunded at once.
    typealias Orders = [String: [(daysAgo: Int64, amount: Int64)]]

    static let day = CivilTime.millisecondsPerDay
    /// 2026-02-25 at noon.
    static let now: Int64 = 1_772_020_800_000
    static let model = ChurnModel(horizon: 60, r: 0.6, alpha: 20, a: 0.2, b: 2, meanSpend: 100)
    static let fit = Fit(asOf: now, customers: 500, historyDays: 365, currency: "USD", model: model, statistics: [:])

    let cockpit: Cockpit

    init(_ cockpit: Cockpit) { self.cockpit = cockpit }

    /// `fit` holds a churn model and statistics. It is installed after the last order, like a shop's first fit. If it
    /// is nil, the cockpit computes its own fit for display only.
    init(
        _ orders: Orders, ladders: [LadderSource], warnings: [WarningSource] = [], fit: Fit? = nil,
        limits: StateLimits = StateLimits(), followUp: String? = nil
    ) throws {
        var version = Version.shop(ladders: ladders, warnings: warnings)
        let engine = try version.makeEngine(limits: limits)
        let all = orders.flatMap { customer, orders in orders.map { (customer, $0.daysAgo, $0.amount) } }
        for (index, (customer, daysAgo, amount)) in all.sorted(by: { ($1.1, $0.0) < ($0.1, $1.0) }).enumerated() {
            let at = TestShop.now - daysAgo * TestShop.day
            engine.skip(to: at)
            #expect(engine.send(.purchase, customer, id: "o\(index)", at: at, amount: abs(amount) * 100) == .accepted)
            if amount >= 0 { continue }
            #expect(
                engine.send(.refund, customer, id: "r\(index)", order: "o\(index)", at: at, amount: nil) == .accepted)
        }
        engine.skip(to: TestShop.now)
        if let fit {
            version = version.with(fit)
            engine.install(try version.ruleset(), limits: limits)
            engine.skip(to: TestShop.now)
        }
        self.init([engine], version, followUp: followUp)
    }

    /// Creates a cockpit with one shard for each engine.
    init(
        _ engines: [Engine], _ version: Version, followUp: String? = nil,
        configure: (inout Cockpit.Options) -> Void = { _ in }
    ) {
        let shards = FollowedShards()
        shards.start(engines.enumerated().map { StaticShard($1, version, index: Int32($0)) })
        var options = Cockpit.Options(
            followUpRule: followUp, version: "test", startedAt: 0,
            compileRules: { _ in .failure(.init(text: "not used")) },
            fetchEndOffsets: { _ in .failure(.init(text: "not used")) })
        options.fitsOnDemand = true
        configure(&options)
        cockpit = Cockpit(shards, options)
    }

    /// Stores the engines' latest moves on the ladder `tier`, and creates a cockpit that has done its background work.
    init(_ engines: [Engine], _ version: Version, recordingIn store: HistoryStore, now: Int64) throws {
        var batch = HistoryBatch()
        for engine in engines {
            engine.takeEffects { effect in
                guard effect.kind == .rungChanged else { return }
                batch.changes.append(
                    Change(
                        at: effect.decidedAt, day: effect.decidedAt / TestShop.day, customer: Array(effect.customer),
                        kind: .rung, subject: "tier", from: effect.from.map { String(decoding: $0, as: UTF8.self) },
                        to: String(decoding: effect.to, as: UTF8.self), cause: .event, version: "v1"))
            }
        }
        try store.write(batch)
        self.init(engines, version) { $0.now = { now } }
        let history = HistoryQueries(store, nil) { Issue.record("\($0)") }
        cockpit.history = history
        let aggregates = try AggregateScan(followUp: nil, try cockpit.displayFit()).run(cockpit.shards)
        history.save(aggregates, of: AllShards(cockpit.shards))
        cockpit.completeHistory()
        try history.saveRungCounts(aggregates, unapplied: [])
    }

    /// Creates a cockpit for several shards.
    init(shards providers: [any ShardProvider], followUpStore: FollowUpStore? = nil) throws {
        let shards = FollowedShards()
        shards.start(providers)
        cockpit = Cockpit(shards, try TestShop([:], ladders: []).cockpit.options, followUpStore: followUpStore)
    }

    /// Returns `count` orders at intervals of `gap` days, the last of them `silence` days ago.
    static func regular(_ count: Int64, gap: Int64, silence: Int64, amount: Int64) -> Orders.Value {
        (0..<count).map { (silence + $0 * gap, amount) }
    }

    func merge(_ id: String, into survivor: String) {
        cockpit.shards.query { shard in
            Array(survivor.utf8).withUnsafeBytes { survivor in
                let state = Array(id.utf8).withUnsafeBytes {
                    shard.engine.leave($0, into: survivor, at: nil, announcedAt: nil, mute: .backfill)
                }
                state.withUnsafeBytes {
                    _ = shard.engine.join(survivor, state: $0, isLast: true, followsSender: false, wasSentBefore: false)
                }
            }
        }
    }

    func text(_ path: String, _ parameters: [String: String] = [:], post body: String? = nil) throws -> String {
        let response = cockpit.handle(HTTPRequest(path, parameters, post: body.map { Array($0.utf8) }))
        guard case .whole(let bytes) = response.body else { throw CancellationError() }
        let text = String(decoding: bytes, as: UTF8.self)
        if path == "/v1/report" {
            // The report borrows the page's texts. One that the page has changed would show as its key or a placeholder.
            let leftover = text.firstMatch(of: /\{\w+\}|(?:shift|guests|origin|explanation|backtest|revenue)\.[a-z]\w*/)
            #expect(leftover.map { String($0.output) } == nil)
        }
        try #require(response.status == 200, "\(text)")
        return text
    }

    func json(_ path: String, _ parameters: [String: String] = [:], post body: String? = nil) throws -> JSON {
        try #require(try JSONSerialization.jsonObject(with: Data(try text(path, parameters, post: body).utf8)) as? JSON)
    }

    func caveats(_ path: String, _ parameters: [String: String] = [:]) -> [String] {
        cockpit.handle(HTTPRequest(path, parameters)).headers.filter { $0.name == Cockpit.caveatHeader }.map(\.value)
    }
}

/// A shard that is unavailable because its state is still being restored.
struct LoadingShard: ShardProvider {
    let shardCount = 1
    let status = FollowerStatus()
    func start() {}
    func stop() {}
    func queryShards(_: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void) {
        finally([1])
    }
}

extension TestShop.JSON {
    func object(_ key: String) -> Self { self[key] as? Self ?? [:] }
    func objects(_ key: String) -> [Self] { self[key] as? [Self] ?? [] }
    func string(_ key: String) -> String? { self[key] as? String }
    /// Returns a number, or an amount that is written as a string.
    func number(_ key: String) -> Double? {
        (self[key] as? NSNumber)?.doubleValue ?? string(key).flatMap { Double($0) }
    }
}

extension Cockpit {
    /// The day of the newest order that any shard has rolled up.
    var lastRolledUpDay: Int64? {
        let days = try? AllShards(shards).scan { engine, _ in
            let reader = CustomerReader(engine)
            return (0..<reader.customerCount).compactMap {
                reader.rolledUp(of: $0).map { engine.rules.zone.day(of: $0.last) }
            }
        }
        return days?.joined().max()
    }
}
