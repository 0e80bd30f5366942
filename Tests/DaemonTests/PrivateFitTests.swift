// Tests when the cockpit computes its private fit, and that fitting requires every shard. The cockpit is rfmd's web
// dashboard and query API, and a fit is a churn model plus statistics learned from the shop. Until the daemon has a
// fit, the cockpit computes a private one for display only.
import Analysis
import Codec
import HTTPServer
import Model
import Options
import Queries
import Rules
import Settings
import Synchronization
import TestSupport
import Testing
import Worker

@testable import Cockpit
@testable import Commands
@testable import Config
@testable import Daemon
@testable import Offline
@testable import Reporting

@Suite struct PrivateFitTests {
    /// A shard whose state and clock are controlled by the test. The shard is unavailable while its state is nil.
    private final class ChangingShard: ShardProvider {
        let state = Mutex<StaticShard?>(nil)
        let now = Mutex<Int64>(0)
        let queries = Mutex(0)
        /// This cockpit forgets its results during the query with this number.
        let interruption = Mutex<(query: Int, cockpit: Cockpit)?>(nil)

        var shardCount: Int { 1 }
        var status: FollowerStatus { state.withLock { $0?.status } ?? FollowerStatus() }
        func start() {}
        func stop() {}

        func queryShards(
            _ visit: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
        ) {
            guard let shard = state.withLock({ $0 }) else { return finally([0]) }
            queries.withLock { $0 += 1 }
            let count = queries.withLock { $0 }
            if let due = interruption.withLock({ $0 }), due.query == count { due.cockpit.forgetResults() }
            shard.queryShards(visit, finally: finally)
        }
    }

    private let shard = ChangingShard()

    private func state(customers: Int, fit: Fit? = nil) throws -> StaticShard {
        var configuration = try Configuration.load(
            text: Array("kafka: { bootstrap: b }\ninputs: [{ topic: t }]".utf8), file: "c", origin: .operatorFile,
            usesTopics: false)
        if let fit { configuration.use(fit) }
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let events = try folder.write(SampleOrder.shop(customers: customers, days: 200).ndjson, to: "events")
        guard case .run(let invocation) = CommandLineParser.parse(["fit", events]) else {
            throw UnmetExpectation("invalid command line")
        }
        let replayer = Replayer(configuration, try invocation.replayPlan(configuration))
        try replayer.run(until: nil)
        return StaticShard(replayer.engine, replayer.version)
    }

    private func load(customers: Int, fit: Fit? = nil) throws {
        let state = try state(customers: customers, fit: fit)
        shard.state.withLock { $0 = state }
    }

    private func cockpit(onDemand: Bool = false, others: [any ShardProvider] = []) -> Cockpit {
        var options = Cockpit.Options()
        options.now = { [shard] in shard.now.withLock { $0 } }
        options.fitsOnDemand = onDemand
        let shards = FollowedShards()
        shards.start([shard] + others)
        return Cockpit(shards, options)
    }

    /// Counts the queries of `work`, and repeats it on a cockpit that forgets its results during the last of them.
    private func interrupt(_ work: (Cockpit) throws -> Void) throws -> (cockpit: Cockpit, extraQueries: Int) {
        try load(customers: 50)
        try work(cockpit())
        let last = 2 * shard.queries.withLock { $0 }
        let interrupted = cockpit()
        shard.interruption.withLock { $0 = (last, interrupted) }
        try work(interrupted)
        return (interrupted, shard.queries.withLock { $0 } - last)
    }

    @Test func aFitOfAReplacedStateIsDropped() throws {
        let outcome = try interrupt { $0.fitter.refresh() }
        #expect(try outcome.cockpit.fitter.displayFit().fit?.customers == nil)
    }

    @Test func aScanOfAReplacedStateIsRepeated() throws {
        let outcome = try interrupt { _ = try $0.aggregatesCache.current() }
        #expect(outcome.extraQueries > 0)
    }

    /// Advances the clock, lets the cockpit refit if a refit is due, and returns the number of customers in its fit.
    private func customers(_ cockpit: Cockpit, afterHours hours: Int64) throws -> Int64? {
        shard.now.withLock { $0 += hours * 3_600_000 }
        cockpit.fitter.refresh()
        return try cockpit.displayFit().fit?.customers
    }

    @Test func aPrivateFitIsRenewedDailyOrWhenItIsInadequate() throws {
        try load(customers: 90)
        let cockpit = cockpit()
        #expect(try cockpit.displayFit().missingModelReason == "the cockpit has not finished its first fit")
        #expect(try customers(cockpit, afterHours: 0) == 90)
        #expect(try cockpit.displayFit().missingModelReason?.contains("the shop has 90") == true)
        try load(customers: 110)
        #expect(try customers(cockpit, afterHours: 1) == 110)
        try load(customers: 120)
        #expect(try customers(cockpit, afterHours: 23) == 110)
        #expect(try customers(cockpit, afterHours: 1) == 120)
        try load(customers: 240)
        #expect(try customers(cockpit, afterHours: 1) == 240)
    }

    @Test func theServiceFitsInTheBackground() throws {
        try load(customers: 110)
        let cockpit = cockpit()
        cockpit.refreshDisplayFitIfDue()
        try wait(for: "the private fit") { try cockpit.displayFit().fit?.model != nil }
    }

    @Test func theActiveFitReplacesThePrivateOne() throws {
        try load(customers: 110)
        let cockpit = cockpit(onDemand: true)
        let display = try cockpit.displayFit()
        var fit = try #require(display.fit)
        #expect(display.isDisplayOnly && display.missingModelReason == nil && display.rules.scorer != nil)
        fit.customers = 7
        try load(customers: 110, fit: fit)
        #expect(try cockpit.displayFit().fit == fit && !cockpit.displayFit().isDisplayOnly)
    }

    @Test func aFitNeedsEveryShard() throws {
        let cockpit = cockpit(others: [try state(customers: 110)])
        #expect(cockpit.handle(HTTPRequest("/v1/fit", post: [])).status == 503)
        try load(customers: 110)
        #expect(cockpit.handle(HTTPRequest("/v1/fit", post: [])).status == 200)
        #expect(cockpit.handle(HTTPRequest("/v1/fit", ["horizon": "0d"], post: [])).status == 400)
    }
}
