// Tests what subscribers receive after a recount. In `CatchUpShop`, gold needs three orders in ten days and silver one in
// eight. A downgrade has three days of grace. The tag lasts two days, and the warning comes after four.
import Model
import Rules
import Testing

@testable import Engine

@Suite struct RecountTests {
    private typealias History = [(step: CatchUpShop.Step, day: Double)]

    private let shop: CatchUpShop

    init() throws { shop = try CatchUpShop() }

    private func orders(_ id: String, on days: Double...) -> History { days.map { (.order(id), $0) } }

    private func play(_ history: History, until day: Double) {
        for (step, day) in history.sorted(by: { $0.day < $1.day }) { shop.run(step, on: day) }
        shop.run(.wait, on: day)
    }

    /// Reads `inputs` as backfill, with a restart after each record.
    private func replay(_ inputs: History) throws {
        for (step, day) in inputs.sorted(by: { $0.day < $1.day }) {
            switch step {
            case .order(let id, _): shop.run(.order(id, mute: .backfill), on: day)
            case .leave(let id, let survivor, _): shop.run(.leave(id, into: survivor, mute: .backfill), on: day)
            default: shop.run(step, on: day)
            }
            try shop.load(shop.snapshot())
        }
    }

    /// Returns the events of a recount.
    private func recount(on day: Double, _ inputs: History, rules: Ruleset? = nil) throws -> [String] {
        try shop.recount(on: day, rules: rules)
        try replay(inputs)
        shop.endCatchUp(on: day + 0.01)
        #expect(!shop.engine.isCatchingUp && shop.subscriber.problems == [])
        return shop.news.sorted()
    }

    /// Returns the events up to a later day.
    private func news(until day: Double) -> [String] {
        shop.subscriber.events = []
        shop.run(.wait, on: day)
        #expect(shop.subscriber.problems == [])
        return shop.news.sorted()
    }

    /// In event time, the erasure is later than all that the old state had decided.
    @Test func anErasureThatWasOwedDoesNotMakeAnOldMergeNew() throws {
        shop.mutesPast = false
        let history = orders("a", on: 0) + [(.leave("a", into: "b"), 1), (.join("b"), 1.1)]
        play(history, until: 2)
        try shop.recount(on: 2)
        shop.run(.erase("c"), on: 3)
        try replay(history)
        shop.endCatchUp(on: 3)
        #expect(shop.news.filter { $0.contains("customer") } == ["c customerErased"] && shop.subscriber.problems == [])
    }

    @Test(arguments: [1.5, 5.5, 9.5, 11.5, 13, 20], [false, true])
    func theSameInputsChangeNothingThenOrLater(day: Double, mutesPast: Bool) throws {
        shop.mutesPast = mutesPast
        let history = orders("a", on: 0, 0.5, 1) + orders("b", on: 1.2)
        let untouched = try CatchUpShop()
        for (step, day) in history { untouched.run(step, on: day) }
        untouched.run(.wait, on: day)
        play(history, until: day)
        #expect(try recount(on: day, history) == [])
        for each in [shop, untouched] { each.run(.wait, on: day + 30) }
        func changes(_ shop: CatchUpShop) -> [String] {
            shop.subscriber.events.filter { event in
                let time = event.split(separator: " ").dropLast().last.flatMap { Int64($0) } ?? 0
                return time > CatchUpShop.time(day)
            }
        }
        #expect(changes(shop).sorted() == changes(untouched).sorted() && shop.subscriber.problems == [])
    }

    @Test func eachDifferenceIsOneEventAndTriggersNothing() throws {
        play(orders("a", on: 0), until: 6)
        let inputs = orders("a", on: 0, 4, 5.5) + orders("new", on: 1)
        #expect(
            try recount(on: 6, inputs)
                == [
                    "a actionWithdrawn win ordered action", "a rungChanged tier silver gold", "a tagEntered fresh",
                    "a warningResolved silent low", "new rungChanged tier silver", "new warningRaised silent low",
                ].sorted())
        #expect(shop.subscriber.events.allSatisfy { $0.hasSuffix(" version") })
        #expect(!news(until: 8).contains { $0.contains(/trial|action/) })
    }

    /// All five are warned on day 4, and are due to enter on day 5.
    @Test func aWaitGoesOnUnlessTheCorrectionsEndIt() throws {
        play(["same", "redated", "buyer", "guest", "phantom"].flatMap { orders($0, on: 0) }, until: 4.5)
        var inputs: History = ["same", "buyer", "guest"].flatMap { orders($0, on: 0) }
        inputs += orders("redated", on: 0.1) + orders("buyer", on: 4.2)
        inputs += [(.leave("guest", into: "member"), 1), (.join("member"), 1.1)]
        let skips = try recount(on: 4.5, inputs).filter { $0.contains("trial") }
        #expect(skips == ["buyer trialSkipped win ordered"])
        #expect(!news(until: 4.99).contains { $0.contains("actionDue") })
        let actions = news(until: 5.1).filter { $0.contains("actionDue") }
        #expect(actions == ["member", "redated", "same"].map { "\($0) actionDue win action" })
    }

    @Test func aLowerRungWaitsForAWholeGracePeriod() throws {
        play(orders("a", on: 0, 1, 2), until: 5)
        #expect(try recount(on: 5, orders("a", on: 2)) == ["a downgradePending tier gold silver"])
        #expect(!news(until: 8).contains { $0.contains("rungChanged") })
        #expect(news(until: 8.02) == ["a rungChanged tier gold silver"])
    }

    /// The inputs alone would have begun the grace period on day 8, and subscribers were promised day 13.
    @Test func aRunningGracePeriodKeepsItsEnd() throws {
        play(orders("a", on: 0, 2), until: 12)
        #expect(try recount(on: 12, orders("a", on: 0)) == [])
        #expect(news(until: 12.99) == [])
        #expect(news(until: 13) == ["a rungChanged tier silver bronze"])
    }

    @Test func aCustomerWhomNoInputNamesEndsWithoutOrders() throws {
        play(orders("a", on: 0, 0.1, 0.2), until: 0.5)
        let events = try recount(on: 0.5, [])
        #expect(events.contains("a downgradePending tier gold bronze") && events.contains("a tagLeft fresh"))
        #expect(news(until: 4) == ["a rungChanged tier gold bronze"])
        #expect(shop.subscriber.view["a"]?["tier"] == "bronze")
    }

    /// Recounts, after which "a" waits for three orders. The inputs hold the only order of "b".
    private func beginImportWait(on day: Double = 0.5) throws {
        play(orders("a", on: 0, 0.1, 0.2) + orders("b", on: 0.3), until: day)
        try shop.recount(on: day)
        let state: CatchUp? = shop.engine.catchUp
        let catchUp = try #require(state)
        var wait = ImportWait(patience: CatchUpShop.day)
        wait.expected[Array("a".utf8).withUnsafeBytes(catchUp.key)] = .init(orders: 3, asOf: CatchUpShop.time(day))
        catchUp.importWait = wait
        try replay(orders("b", on: 0.3))
        shop.endCatchUp(on: day)
        try shop.load(shop.snapshot())
    }

    private func importOrders(of id: String, from days: Double..., on day: Double) throws {
        Array(id.utf8).withUnsafeBytes { shop.engine.holdDuringImport($0, readAt: CatchUpShop.time(day)) }
        try replay(days.map { (.order(id), $0) })
        shop.endCatchUp(on: day + 0.001)
    }

    @Test func neitherRepeatedNorLiveOrdersEndTheWaitForTheImport() throws {
        try beginImportWait()
        #expect(!shop.engine.isCatchingUp && shop.engine.importCheckTime == CatchUpShop.time(1.5))
        play(orders("a", on: 0.55), until: 0.55)
        for day in [0.6, 0.7] { try importOrders(of: "a", from: 0, 0.1, on: day) }
        #expect(shop.engine.isAwaitingImport)
        try importOrders(of: "a", from: 0.2, on: 0.8)
        #expect(!shop.engine.isAwaitingImport && !shop.engine.isCatchingUp && shop.news == [])
    }

    @Test func anImportCorrectsACustomerWhoDidNotWaitAndKeepsTheirPlaybook() throws {
        try beginImportWait()
        play(orders("new", on: 0.6), until: 0.6)
        #expect(shop.news == ["new rungChanged tier silver", "new tagEntered fresh"])
        try importOrders(of: "new", from: 0, 0.1, on: 0.7)
        #expect(Array(shop.news.dropFirst(2)) == ["new rungChanged tier silver gold"])
        #expect(news(until: 2.5).contains { $0.hasPrefix("new trialEntered thank") })
    }

    @Test(arguments: [false, true]) func theWaitSurvivesARestoreToOtherShardsUnlessErased(isErased: Bool) throws {
        try beginImportWait()
        try importOrders(of: "a", from: 0, on: 0.6)
        let shards = (0..<2).map { _ in Engine(rules: shop.engine.rules, hashKey: 0) }
        try shop.engine.divide(among: 0..<2, by: { Int32($0[0] % 2) }, { try shards[Int($0)].adopt($2, from: $1) })
        for shard in shards {
            shard.beginCatchUp(restoredAt: CatchUpShop.time(0.7), isComplete: true, isErased: { _ in isErased })
        }
        let wanted: [[UInt8]] = isErased ? [] : [Array("a".utf8)]
        #expect(shards[0].awaitedIDs.isEmpty && shards[1].awaitedIDs == wanted)
    }

    /// The warning comes on day 4, and the win-back is due a day later.
    @Test func aWinBackSurvivesARestoreDuringTheWaitForTheImport() throws {
        try beginImportWait(on: 4.5)
        shop.engine.beginCatchUp(restoredAt: CatchUpShop.time(4.6), isComplete: true)
        shop.endCatchUp(on: 4.6)
        try importOrders(of: "a", from: 0, 0.1, 0.2, on: 4.7)
        #expect(news(until: 5.5).contains { $0.hasPrefix("a trialEntered win") })
    }

    @Test func onlyAMergeThatSubscribersMissedIsAnnounced() throws {
        let known: History = [(.leave("old", into: "b"), 0.5), (.join("b"), 0.6)]
        let history = orders("old", on: 0) + orders("guest", on: 0.1) + orders("b", on: 0.2) + known
        play(history, until: 0.9)
        let events = try recount(on: 0.9, history + [(.leave("guest", into: "b"), 0.7), (.join("b"), 0.8)])
        #expect(events == ["b rungChanged tier silver gold", "guest customerMerged b", "guest tagLeft fresh"])
        #expect(shop.subscriber.view.keys.sorted() == ["b"])
        #expect(shop.subscriber.events.contains { $0.hasSuffix("b @0 \(CatchUpShop.time(0.9)) merge") })
    }

    @Test func renamedWarningsAndTagsEnd() throws {
        let history = orders("a", on: 0) + orders("b", on: 4)
        play(history, until: 4.5)
        #expect(
            try recount(on: 4.5, history, rules: CatchUpShop.rules(isChanged: true)) == [
                "a warningRaised quiet low", "a warningResolved silent low", "b tagEntered recent", "b tagLeft fresh",
            ])
    }

    @Test func whatBackfillRaisedStaysQuiet() throws {
        try shop.recount(on: 9, isComplete: false)
        try replay(orders("imported", on: 0))
        shop.endCatchUp(on: 9.01)
        #expect(shop.news == [] && shop.states == ["imported": ["silver", "pending", "silent"]])
        #expect(try recount(on: 10, orders("imported", on: 0)) == [])
        #expect(shop.states == ["imported": ["silver", "pending", "silent"]])
        #expect(news(until: 12) == [])
    }

    @Test func aSecondRecountBeforeTheFirstHasEndedLosesNothing() throws {
        play(orders("a", on: 0) + orders("b", on: 0.1), until: 0.5)
        try shop.recount(on: 0.5)
        try replay(orders("a", on: 0, 0.2, 0.3))
        #expect(shop.news == [])
        let inputs = orders("a", on: 0, 0.2, 0.3) + orders("b", on: 0.1)
        #expect(try recount(on: 0.6, inputs) == ["a rungChanged tier silver gold", "a trialSkipped thank ordered"])
    }

    @Test func aLiveOrderDuringTheCatchUpTriggersOnlyWhatIsNews() throws {
        play(orders("tagged", on: 0) + orders("untagged", on: -8), until: 0.5)
        try shop.recount(on: 0.5)
        try replay(orders("untagged", on: -8))
        play(orders("tagged", on: 0.6) + orders("untagged", on: 0.61), until: 0.7)
        shop.endCatchUp(on: 0.7)
        let trials = news(until: 2.5).filter { $0.contains("trial") && $0.contains("thank") }
        #expect(trials.map { $0.prefix { $0 != " " } } == ["untagged"])
    }

    @Test func whatSubscribersKnowFollowsAnIdToItsNewShard() throws {
        play(orders("a", on: 0) + orders("b", on: 0.1), until: 0.5)
        try shop.recount(on: 0.5)
        let shards = (0..<2).map { _ in Engine(rules: shop.engine.rules, hashKey: 0) }
        try shop.engine.divide(among: 0..<2, by: { Int32($0[0] % 2) }, { try shards[Int($0)].adopt($2, from: $1) })
        let known = shards.map { shard in
            var lines: [String] = []
            shard.forEachAnnounced { lines += ["\(String(decoding: $0, as: UTF8.self)) \($1.map(\.name))"] }
            return lines
        }
        #expect(known == [[#"b ["tier", "fresh", "thank"]"#], [#"a ["tier", "fresh", "thank"]"#]])
    }
}
