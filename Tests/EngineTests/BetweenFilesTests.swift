// Tests a shop that lives on files, with the examples of docs/orders/files.md, "Between two files". Day 0 is a Monday.
import Model
import Rules
import Testing

@testable import Engine

private let day = CivilTime.millisecondsPerDay
private func noon(_ days: Int64) -> Int64 { (CivilTime.day(year: 2026, month: 1, day: 5) + days) * day + day / 2 }

private final class FileShop {
    private(set) var engine: Engine
    private let rules: Ruleset

    init(wait: Int64 = 0, grace: Int64 = 0, tags: [TagSource] = [], edition: Edition = .current) throws {
        var winBack = PlaybookSource(name: "win_back", trigger: .warning("overdue"))
        winBack.wait = wait * day
        rules = try Ruleset(
            ladders: [LadderSource("pace", ["fast": "orders(20d) >= 2", "slow": nil], grace: grace)],
            warnings: [.init(name: "overdue", severity: .low, rule: "recency >= 8", cooldown: 0)], zone: .utc,
            currencyExponent: 2, halfLives: [7 * day, 28 * day],
            tags: [TagSource(name: "regular", rule: "orders_total >= 3")] + tags,
            playbooks: [winBack, PlaybookSource(name: "thanks", trigger: .tag("regular"))], edition: edition)
        engine = Engine(rules: rules, hashKey: 1)
    }

    /// Does what the intake and a shard do with an import, and returns the events of that day and the next morning.
    @discardableResult
    func upload(_ orders: [(String, Int64)], on today: Int64, isAnnounced: Bool = true, isVoided: Bool = false) throws
        -> [String]
    {
        let latest = noon(orders.map(\.1).max()!)
        engine.beginImport(isAnnounced: isAnnounced)
        if engine.ordersKnownUntil == nil { engine.stopTime(at: latest, now: nil) }
        for (customer, days) in orders {
            var event = Event(
                kind: .order, customer: customer, id: "\(customer)\(days)", occurredAt: noon(days), amount: 1_000,
                mute: .backfill, isBackfill: true, orderState: OrderState(isVoided: isVoided, updatedAt: noon(today)))
            if announces(event) { event.mute = .none }
            event.apply(to: engine, at: noon(today))
        }
        engine.endImport(until: latest, at: noon(today))
        let early = try engine.takeChanges()
        try restart()
        return describe(early) + (try events(until: today + 1))
    }

    func restart() throws { engine = try engine.restored(rules: rules) }

    func events(until days: Int64) throws -> [String] {
        repeat { engine.finishSlice(advancingTo: noon(days) - day / 4) } while !engine.isSettled
        return describe(try engine.takeChanges())
    }

    private func describe(_ changes: [Change]) -> [String] {
        changes.map { "\($0.customer) \($0.summary)" }.filter { !$0.contains("trialEntered") }
    }

    private func announces(_ event: Event) -> Bool {
        Array(event.customer.utf8).withUnsafeBytes { customer in
            Array(event.id.utf8).withUnsafeBytes {
                engine.announces(
                    EngineInput(
                        kind: .order, customer: customer, event: $0, order: $0, occurredAt: event.occurredAt,
                        amount: nil))
            }
        }
    }
}

@Suite struct BetweenFilesTests {
    private let firstWeek: [(String, Int64)] = [("ann", 0), ("ben", 0), ("cem", 6)]
    private let winBackOfBen = ["ben raised overdue low", "ben actionDue win_back action"]

    @Test func onlyTheCustomerWhoDidNotOrderIsWarnedOf() throws {
        let shop = try FileShop()
        #expect(try shop.upload(firstWeek, on: 7) == [])
        #expect(try shop.events(until: 14) == [])
        #expect(try shop.upload([("ann", 9), ("dan", 13)], on: 14).filter { !$0.contains("pace") } == winBackOfBen)
        #expect(shop.engine.ordersKnownUntil == noon(13))
        #expect(try shop.events(until: 400) == [])
    }

    @Test func readersSeeTheDayOfTheLatestOrder() throws {
        let shop = try FileShop()
        try shop.upload(firstWeek, on: 900)
        let reader = CustomerReader(shop.engine)
        #expect(reader.features(0).recency == 6)
        #expect(reader.rolledUp(of: 0) == nil)
    }

    @Test func anImportThatIsNotAnnouncedMovesTheTimeInSilence() throws {
        let shop = try FileShop()
        try shop.upload(firstWeek, on: 7)
        #expect(try shop.upload([("ann", 9), ("cem", 13)], on: 14, isAnnounced: false) == [])
        #expect(CustomerReader(shop.engine).features(1).openWarnings == 1)
    }

    @Test func anOldOrderIsSilentUnlessItChangesAKnownOne() throws {
        let shop = try FileShop()
        try shop.upload([("ann", -16), ("ann", 0), ("cem", 0)], on: 1)
        #expect(try shop.upload([("cem", -15)], on: 2) == [])
        #expect(try shop.upload([("ann", -16)], on: 3, isVoided: true) == ["ann pace fast -> slow"])
    }

    @Test(arguments: [(22, true), (24, false)]) func anOrderIsNewsForTwoWeeks(today: Int64, isThanked: Bool) throws {
        let shop = try FileShop()
        try shop.upload([("ann", 5), ("ann", 6)], on: 7)
        let thanks = isThanked ? ["ann actionDue thanks action"] : []
        #expect(try shop.upload([("ann", 9)], on: today) == ["ann entered regular"] + thanks)
    }

    @Test(arguments: [false, true]) func aWinBackWaitsForAFileThatCoversItsWait(benOrders: Bool) throws {
        let shop = try FileShop(wait: 3)
        try shop.upload([("ben", 0)], on: 1)
        #expect(try shop.upload([("cem", 13)], on: 14).filter { $0.hasPrefix("ben") } == ["ben raised overdue low"])
        #expect(try shop.events(until: 19) == [])
        let events = try shop.upload((benOrders ? [("ben", 15)] : []) + [("cem", 18)], on: 19)
        let outcome = benOrders ? "ben trialSkipped win_back ordered" : "ben actionDue win_back action"
        #expect(events.filter { $0.contains("win_back") } == [outcome])
    }

    @Test(arguments: [(25, true), (50, false)]) func aLateFileStartsNoWinBackByItself(today: Int64, isKept: Bool) throws
    {
        let shop = try FileShop()
        try shop.upload([("ben", 0)], on: 1)
        #expect(try shop.upload([("cem", 13)], on: today).filter { $0.hasPrefix("ben") } == ["ben raised overdue low"])
        let events = try shop.upload([("cem", today)], on: today + 1).filter { $0.hasPrefix("ben") }
        #expect(events == (isKept ? ["ben actionDue win_back action"] : []))
    }

    @Test func aLongFileStartsOnlyTheWinBacksOfItsLastMonth() throws {
        let shop = try FileShop()
        try shop.upload([("ben", 0)], on: 1)
        let events = try shop.upload([("ann", 75), ("cem", 99)], on: 100).filter { !$0.contains("pace") }
        #expect(events == ["ben raised overdue low", "ann raised overdue low", "ann actionDue win_back action"])
    }

    @Test func aWinBackThatNoFileHasConfirmedEndsWhenTheTimeResumes() throws {
        let shop = try FileShop(wait: 3)
        try shop.upload([("ben", 0)], on: 1)
        try shop.upload([("cem", 13)], on: 14)
        shop.engine.resumeTime(at: noon(15))
        #expect(try shop.events(until: 20) == ["ben trialSkipped win_back ended"])
    }

    @Test func aGracePeriodEndsOnlyWhenTheFilesPassIt() throws {
        let shop = try FileShop(grace: 5)
        try shop.upload([("ann", 0), ("ann", 19)], on: 20)
        func moves(_ events: [String]) -> [String] { events.filter { $0.hasPrefix("ann") && $0.contains("pace") } }
        #expect(moves(try shop.upload([("cem", 21)], on: 22)) == ["ann pending pace fast -> slow"])
        #expect(try shop.events(until: 40) == [])
        #expect(moves(try shop.upload([("cem", 26)], on: 40)) == [])
        #expect(moves(try shop.upload([("cem", 27)], on: 41)) == ["ann pace fast -> slow"])
    }

    @Test(arguments: [(40, 45), (52, 26)] as [(Int64, Int64)])
    func aGracePeriodBeginsWithItsEventUnlessTheFileIsAMonthOld(today: Int64, end: Int64) throws {
        let shop = try FileShop(grace: 5)
        try shop.upload([("ann", 0), ("ann", 19)], on: 20)
        try shop.upload([("cem", 21)], on: today)
        #expect(CustomerReader(shop.engine).pendingDowngrade(of: 0, on: 0) == noon(end))
    }

    @Test func theFirstImportStaysSilentWhenItIsRepeatedAfterABreak() throws {
        let shop = try FileShop()
        shop.engine.beginImport(isAnnounced: true)
        shop.engine.stopTime(at: noon(6), now: nil)
        try shop.restart()
        #expect(try shop.upload(firstWeek, on: 7) == [])
        #expect(try shop.upload([("ann", 9), ("dan", 13)], on: 14).filter { !$0.contains("pace") } == winBackOfBen)
    }

    @Test(arguments: [Edition.third, .fourth])
    func anEmptyShardContinuesTheShopsHistorySinceTheFourthEdition(edition: Edition) throws {
        let shop = try FileShop(edition: edition)
        shop.engine.beginImport(isAnnounced: true, after: noon(20))
        let expected: Int64? = edition == .fourth ? noon(6) : nil
        #expect(shop.engine.imports.announcesSince == expected)
    }

    @Test func aTagThatDoesNotReadSilenceFollowsTheClock() throws {
        let tags = [TagSource(name: "sale", rule: "today >= 2026-01-15"), TagSource(name: "away", rule: "recency > 3")]
        let shop = try FileShop(tags: tags)
        try shop.upload([("ann", 6)], on: 7)
        #expect(try shop.events(until: 30) == ["ann entered sale"])
    }

    @Test func theTimeResumesInSilenceAndThenGoesOn() throws {
        let shop = try FileShop()
        try shop.upload(firstWeek, on: 7)
        shop.engine.resumeTime(at: noon(10))
        #expect(try shop.events(until: 13) == [])
        #expect(try shop.events(until: 15) == ["cem raised overdue low", "cem actionDue win_back action"])
    }

    @Test func theTimeNeverReturnsToBeforeAWarning() throws {
        let shop = try FileShop()
        Event(kind: .purchase, customer: "ben", id: "live", occurredAt: noon(0), amount: 1).apply(to: shop.engine)
        #expect(try shop.events(until: 30).suffix(2) == winBackOfBen[...])
        #expect(try shop.upload([("ben", -1)], on: 30) == [])
        #expect(CustomerReader(shop.engine).features(0).recency == 30)
    }

    /// Ben is overdue after 8 days and slow after 20. No slice has fired these timers, as after an outage.
    @Test(arguments: [
        (Edition.current, ["ben raised overdue low", "ben pace fast -> slow"]), (.third, ["ben raised overdue low"]),
    ])
    func overdueTimersFireBeforeTheTimeStops(edition: Edition, events: [String]) throws {
        let shop = try FileShop(edition: edition)
        for (customer, id, days) in [("ben", "a", 0), ("ben", "b", 0), ("ann", "c", 25)] as [(_, _, Int64)] {
            Event(kind: .purchase, customer: customer, id: id, occurredAt: noon(days), amount: 1).apply(to: shop.engine)
        }
        _ = try shop.engine.takeChanges()
        shop.engine.stopTime(at: noon(25), now: nil)
        #expect(try shop.events(until: 60).filter { !$0.contains("win_back") } == events)
    }

    /// The time stops at the file's end before its orders move the event clock there.
    @Test(arguments: [
        (Edition.current, ["ben raised overdue low", "ben pace fast -> slow", "ben entered quiet"]), (.third, []),
    ])
    func timersFireUntilTheEventClockReachesTheEndOfTheFile(edition: Edition, events: [String]) throws {
        let shop = try FileShop(tags: [TagSource(name: "quiet", rule: "recency >= 22")], edition: edition)
        shop.engine.stopTime(at: noon(25), now: nil)
        for (customer, id, days) in [("ben", "a", 0), ("ben", "b", 0), ("ann", "c", 25)] as [(_, _, Int64)] {
            Event(kind: .purchase, customer: customer, id: id, occurredAt: noon(days), amount: 1).apply(to: shop.engine)
        }
        _ = try shop.engine.takeChanges()
        shop.engine.endImport(until: noon(25), at: nil)
        #expect(try shop.events(until: 60).filter { !$0.contains("win_back") } == events)
    }

    @Test func theTimeStopsAtTheSameMomentAfterAnOutage() throws {
        let shop = try FileShop()
        Event(kind: .purchase, customer: "ben", id: "live", occurredAt: noon(0), amount: 1).apply(to: shop.engine)
        shop.engine.stopTime(at: noon(-1), now: noon(30))
        #expect(try shop.events(until: 31).suffix(2) == winBackOfBen[...])
    }

    @Test func aRestoreWithOtherPartitionsKeepsTheTime() throws {
        let (shop, other) = (try FileShop(), try FileShop())
        try shop.upload(firstWeek, on: 20)
        shop.engine.beginImport(isAnnounced: true)
        try shop.engine.divide(among: 0..<1, by: { _ in 0 }, { try other.engine.adopt($2, from: $1) })
        #expect(!other.engine.imports.isAnnouncing)
        #expect(CustomerReader(other.engine).features(0).recency == 6)
    }
}
