// Tests that a refund or a cancellation outlasts older, repeated and simultaneous records, imports and merges.
import Model
import TestSupport
import Testing

@testable import Engine

/// An update of an order of 100. Its time is a number of seconds after the order was placed.
private func update(
    _ second: Int64, returned: Int64? = 0, amount: Int64 = 100, isGone: Bool = false, isImport: Bool = false
) -> Event {
    var event = Merging.event(.order, "b", "o", amount, id: "u")
    event.orderState = OrderState(isVoided: isGone, updatedAt: event.occurredAt + 1_000 * second, returned: returned)
    event.isBackfill = isImport
    return event
}

/// An update whose total may lack refund events.
private func update(_ second: Int64, atLeast returned: Int64, isImport: Bool = false) -> Event {
    var event = update(second, returned: returned, isImport: isImport)
    event.orderState.isLowerBound = true
    return event
}

private func refund(_ second: Int64, _ amount: Int64, id: String = "dispute", isImport: Bool = false) -> Event {
    var event = Merging.event(.refund, "b", "o", amount, id: id)
    event.occurredAt += 1_000 * second
    event.isBackfill = isImport
    return event
}

/// Gives the `old` events to one id, and merges it into another that has the `surviving` events.
private func merged(_ old: [Event], into surviving: [Event]) throws -> Engine {
    var old = old
    for index in old.indices { old[index].customer = "a" }
    let engine = try Merging.engine(surviving)
    engine.absorb(try Merging.engine(old))
    return engine
}

@Suite struct LastingRefundTests {
    private static var stories: [(name: String, events: [Event], left: Int64)] {
        let (export, removal) = (update(9, isImport: true), update(1, returned: nil, amount: 0, isGone: true))
        let (cancelled, refunded) = (update(2, isGone: true), update(2, returned: 60))
        return [
            ("a refund overtakes its payment", [update(1, returned: 60), update(1)], 40),
            ("the first of two refunds is repeated", [30, 80, 30].map { update(1, returned: $0) }, 20),
            ("a payment is repeated after its cancellation", [update(1), update(1, isGone: true), update(1)], 0),
            ("a failed payment succeeds within the second", [update(1, isGone: true), update(1)], 100),
            ("a removed order comes back with its refund", [update(1, returned: 60), removal, update(1)], 40),
            ("a later update reverses a refund", [update(1, returned: 60), update(2)], 100),
            ("an older update stays a duplicate", [update(2), update(1, returned: 60)], 100),
            (
                "an older import lacks a refund event",
                [update(12, returned: nil), refund(2, 60), export], 40
            ),
            ("a refund with a stale time follows an import", [export, update(1, returned: 60)], 40),
            ("and a second one", [export, update(1, returned: 60), update(1, returned: 70), update(1)], 30),
            ("and the import is repeated", [export, update(1, returned: 60), export], 40),
            ("a cancellation with a stale time follows an import", [export, update(1, isGone: true), export], 0),
            ("old records follow an import", [export, update(1, isGone: true), update(2)], 100),
            ("an old cancellation is repeated after an import", [cancelled, update(3), export, cancelled], 100),
            ("and after a second one", [cancelled, update(3), export, update(20, isImport: true), cancelled], 100),
            ("a reopening overtakes its cancellation after an import", [export, update(3), cancelled], 100),
            ("a deleted refund is repeated after an import", [refunded, update(3), export, refunded], 100),
            ("a refund and its deletion follow an import", [export, refunded, update(3)], 100),
            ("a refund keeps the time of the record before the import", [update(2), export, refunded], 40),
            ("a removal does not outweigh an import", [export, removal], 100),
            ("an import lacks a live refund", [update(1, returned: 60), export], 40),
            ("a second import lacks it", [refunded, update(5, returned: 60, isImport: true), export], 40),
            ("and the first had no totals", [refunded, update(5, returned: nil, isImport: true), export], 40),
            (
                "a second import lacks a cancellation",
                [update(1), cancelled, update(5, isGone: true, isImport: true), export], 0
            ),
            (
                "an import that took too much is corrected",
                [refunded, update(9, returned: 90, isImport: true), update(9, returned: 60, isImport: true)], 40
            ),
            ("an import lacks a refund event", [update(1), refund(2, 60), export], 40),
            ("an import repairs a failed payment", [update(1, isGone: true), export], 100),
            ("an import corrects an import", [update(9, returned: 60, isImport: true), export], 100),
            (
                "a stale total includes the import's refund",
                [update(9, returned: 20, isImport: true), refund(5, 20, isImport: true), update(1, returned: 50)], 50
            ),
            ("a refund event follows an import that lacks it", [export, refund(2, 60), export], 40),
            ("and so does its update", [export, refund(2, 60), update(3, returned: 60)], 40),
            ("and a later update has the amount that is left", [export, refund(2, 60), update(12, amount: 40)], 40),
            ("and a later update states no total", [export, refund(2, 60), update(12, returned: nil)], 40),
            ("and the dispute was won before the export", [export, refund(2, 100), refund(3, 0)], 100),
            (
                "refund events follow an import that has one of them",
                [
                    update(9, returned: 20, isImport: true), refund(5, 20, id: "row", isImport: true),
                    refund(5, 20, id: "r"), refund(6, 30),
                ], 50
            ),
            (
                "a live update has already included the refund event",
                [update(3, amount: 40), update(9, amount: 40, isImport: true), refund(2, 60)], 40
            ),
            ("a refund event has waited for an import that lacks it", [refund(2, 60), export], 40),
            ("and the import is repeated", [refund(2, 60), export, export], 40),
            ("or for one that has it", [refund(2, 60), update(9, returned: 60, isImport: true)], 40),
            ("an import precedes a refund event that it lacks", [export, refund(2, 60)], 40),
            ("a lower bound lacks a refund event", [refund(2, 60), update(3, atLeast: 10)], 40),
            ("and precedes it", [update(3, atLeast: 10), refund(2, 60)], 40),
            ("a refund fails under a lower bound", [update(1, atLeast: 60), update(2, atLeast: 0)], 100),
            ("a lower bound undoes nothing in its second", [update(1, atLeast: 60), update(1, atLeast: 0)], 40),
            (
                "an import corrects one with a lower bound",
                [refund(2, 60, isImport: true), update(5, atLeast: 0, isImport: true), export], 100
            ),
            ("an import lacks a lower bound", [update(1, atLeast: 60), export], 40),
            ("a lost dispute is won", [update(1), refund(2, 100), refund(3, 0), refund(2, 100)], 100),
            ("and won again", [update(1), refund(20, 0), refund(25, 0), refund(22, 100)], 100),
            (
                "a dispute is lost twice, and the win between them comes last",
                [update(1, returned: nil), refund(20, 100), refund(25, 100), refund(22, 0)], 0
            ),
            ("and the order has an exact total", [update(1), refund(20, 100), refund(25, 100), refund(22, 0)], 0),
            ("a win follows a repeated loss", [update(1), refund(20, 100), refund(25, 100), refund(25, 0)], 100),
            (
                "and the order has a lower bound",
                [update(1, atLeast: 10), refund(20, 90), refund(25, 90), refund(22, 0)], 0
            ),
            (
                "an exact total lies between a refund and its repeat",
                [update(1), refund(20, 60), refund(25, 60), update(22, returned: 60)], 40
            ),
            ("it is won within the second", [update(1), refund(2, 100), refund(2, 0), refund(2, 100)], 100),
            ("the win overtakes the loss", [update(1), refund(3, 0), refund(2, 100)], 100),
            ("both overtake the order", [refund(2, 100), refund(3, 0), update(1)], 100),
            ("a won dispute is lost", [update(1), refund(2, 0), refund(3, 70), refund(4, 70)], 30),
            ("a win spares other refunds", [update(1), refund(2, 10, id: "r"), refund(2, 90), refund(3, 0)], 90),
        ]
    }

    @Test func eachStoryLeavesItsAmountAcrossARestart() throws {
        for story in LastingRefundTests.stories {
            var engine = try Merging.engine()
            for event in story.events {
                event.apply(to: engine)
                _ = try engine.takeChanges()
                engine = try engine.restored(rules: engine.rules)
            }
            #expect(engine.totals() == [story.left > 0 ? 1 : 0, story.left], "\(story.name)")
        }
    }

    /// A merge keeps this refund too, so the result of a daemon does not depend on how long a merge takes.
    @Test func aLateTotalCountsIfTheNewerUpdateStatesNone() throws {
        let engine = try Merging.engine([update(2, returned: nil), update(1, returned: 60)])
        #expect(engine.totals() == [1, 40])
    }

    @Test func everyOrderOfArrivalAndEveryMergeSubtractsARefundOnce() throws {
        var whole = refund(1, 0)
        whole.amount = nil
        let silent = update(3, returned: nil)
        let stories: [(events: [Event], left: Int64)] = [
            ([refund(1, 60), update(2, returned: 60), silent], 40),
            ([update(1, returned: 60), refund(2, 10), silent], 30),
            ([update(1, returned: 60), update(2), silent], 100),
            ([update(2, returned: 30), update(2, returned: 60), silent], 40),
            ([refund(1, 60), update(2, atLeast: 30), silent], 40),
            ([refund(1, 20), update(2, atLeast: 30), refund(3, 10, id: "r")], 60),
            ([refund(1, 20), refund(1, 30, id: "r"), update(2, atLeast: 30)], 50),
            ([refund(1, 60), update(2, atLeast: 0), update(3, amount: 40)], 40),
            ([whole, update(2, returned: 60), silent], 40),
            ([whole, update(2, returned: 60), update(3, returned: nil, isGone: true)], 0),
        ]
        for (number, story) in stories.enumerated() {
            for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
                let events = order.map { story.events[$0] }
                for engine in [try Merging.engine(events), try merged([events[0], events[1]], into: [events[2]])] {
                    #expect(engine.totals().last ?? 0 == story.left, "story \(number) in the order \(order)")
                }
            }
        }
    }

    @Test func aLateTotalChangesTheTierAtOnce() throws {
        let engine = try Merging.engine([Merging.event(.purchase, "b", "p", 5), update(2, returned: nil)])
        update(1, returned: 100).apply(to: engine)
        #expect(try engine.summaries().count == 1)
        #expect(engine.totals() == [1, 5])
    }

    /// The dispute is lost, won and lost again. The order's totals are exact, and the last is from when it was won.
    @Test(arguments: [[], [1], [1, 23]] as [[Int64]])
    func theLatestOfThreeRecordsDecidesADisputeUnderAnExactTotal(totals: [Int64]) throws {
        let (dispute, updates) = ([refund(20, 100), refund(25, 100), refund(22, 0)], totals.map { update($0) })
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            let records = order.map { dispute[$0] }
            let sale = updates.isEmpty ? [Merging.event(.purchase, "b", "o", 100)] : updates
            for events in [sale + records, records + sale] {
                #expect(try Merging.engine(events).totals() == [0, 0], "\(order)")
                // An id that has only the win and the second loss keeps no trace of the win, which the last total needs.
                for count in 1..<events.count where totals.count < 2 {
                    let engine = try merged(Array(events.prefix(count)), into: Array(events.dropFirst(count)))
                    #expect(engine.totals() == [0, 0], "\(order), merged after \(count)")
                }
            }
        }
    }

    /// The dispute is lost, won at 15 and lost again at 20. The total includes that loss, which is then repeated.
    @Test(arguments: 0...4) func aLateWinLeavesTheNextLossInItsTotal(position: Int) throws {
        var events = [refund(10, 30), refund(20, 30), refund(25, 30), refund(15, 0)]
        events.insert(update(21, returned: 30), at: position)
        #expect(try Merging.engine(events).totals() == [1, 70])

        let win = try #require(events.firstIndex { $0.occurredAt == refund(15, 0).occurredAt })
        events.remove(at: win)
        let engine = try merged(events, into: [update(1)])
        refund(15, 0).apply(to: engine)
        #expect(engine.totals() == [1, 70], "after a merge")
    }

    /// The loss at 20 comes last, after its repeat. An exact total of 30 includes it, and a lower bound of 0 lacks it.
    @Test(arguments: [[10, 25, 15], [15, 25], [25, 15]] as [[Int64]], [false, true])
    func theFirstLossAfterAWinMayArriveLast(seconds: [Int64], isExact: Bool) throws {
        let total = isExact ? update(21, returned: 30) : update(21, atLeast: 0)
        let events = [total] + seconds.map { refund($0, $0 == 15 ? 0 : 30) }
        #expect(try Merging.engine(events + [refund(20, 30)]).totals() == [1, 70])
        #expect(try merged(events, into: [refund(20, 30)]).totals() == [1, 70])
    }

    @Test func aRefundThatIsRepeatedVeryOftenKeepsEightRepeats() throws {
        let engine = try Merging.engine([update(1)] + (10...50).map { refund($0, 30) })
        #expect(engine.store.entries(of: engine.table.row(0)).count { $0.flags == .otherTime } == 8)
        refund(49, 0).apply(to: engine)
        #expect(engine.totals() == [1, 70])
        refund(50, 0).apply(to: engine)
        #expect(engine.totals() == [1, 100])
    }

    @Test func aMergeKeepsTheTimeOfARepeat() throws {
        let engine = try merged([update(1), refund(20, 100)], into: [refund(25, 100)])
        refund(22, 0).apply(to: engine)
        #expect(engine.totals() == [0, 0])
    }

    @Test func theFifthEditionLetsAnEarlierWinUndoARepeatedLoss() throws {
        let events = [update(1), refund(20, 100), refund(25, 100), refund(22, 0)]
        #expect(try Merging.engine(events, rules: Merging.rules(edition: .fifth)).totals() == [1, 100])
    }

    @Test func theSecondEditionIgnoresALateTotal() throws {
        let events = [update(2, returned: nil), update(1, returned: 60)]
        #expect(try Merging.engine(events, rules: Merging.rules(edition: .second)).totals() == [1, 100])
    }

    @Test(arguments: [false, true]) func aMergeKeepsTheVendorsTimeBesideTheExports(isImportFirst: Bool) throws {
        let events = isImportFirst ? [update(9, isImport: true), update(3)] : [update(3), update(9, isImport: true)]
        let engine = try merged([events[0]], into: [events[1]])
        update(2, isGone: true).apply(to: engine)
        #expect(engine.totals() == [1, 100])
        #expect(try merged([update(1), update(2, isGone: true)], into: events).totals() == [1, 100])
    }

    /// The first record goes to an id that is then merged into the one that has the second.
    @Test func aMergeLeavesTheSameAmount() throws {
        let pairs = LastingRefundTests.stories.filter { $0.events.count == 2 }
        let won = (name: "a lost dispute is won", events: [update(1), refund(2, 100), refund(3, 0)], left: Int64(100))
        for story in pairs + [won] {
            let engine = try merged(Array(story.events.dropLast()), into: Array(story.events.suffix(1)))
            #expect(engine.totals() == [story.left > 0 ? 1 : 0, story.left], "\(story.name)")
        }
    }
}
