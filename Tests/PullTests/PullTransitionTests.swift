// Tests the transitions of a pull's mark and of the orders in its file, including those that must change nothing.
import Disk
import Foundation
import Intake
import SQLite
import TestSupport
import Testing

@testable import Poller

@Suite struct PullTransitionTests {
    // MARK: The orders

    /// Makes a change to a file with one order in each state, and returns their states afterwards. The last order has a
    /// state that no release writes. Each was placed, dated and seen at the time 100, and written by batch 1.
    private func states(after change: (PulledOrderStore, _ ids: [String]) throws -> Void) throws -> [String] {
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let store = try PulledOrderStore(folder.url("pull.db").path, lock: FileLock(folder.url("pull.lock").path))
        let before = ["current", "stale", "overridden", "removed", "kept", "unheard-of"]
        for (id, state) in before.enumerated() {
            try store.database.execute(
                "INSERT INTO orders (id, state, outcome, placed, dated, seen, batch) "
                    + "VALUES ('\(id)', '\(state)', 'counts', 100, 100, 100, 1)")
        }
        try change(store, before.indices.map { String($0) })
        return try store.database.rows("SELECT state FROM orders ORDER BY id") { $0.text(0) }
    }

    @Test func aLostRecordMakesOnlyAnUpToDateOrderStale() throws {
        let found = try states { store, _ in try store.forgetDigests(afterBatch: 0) }
        #expect(found == ["stale", "stale", "overridden", "stale", "kept", "unheard-of"])
    }

    @Test(arguments: [
        (100 as Int64, ["overridden", "overridden", "overridden", "overridden", "overridden", "overridden"]),
        (99 as Int64, ["current", "overridden", "overridden", "removed", "overridden", "overridden"]),
    ])
    func aWebhookOverridesAnOrderUnlessALaterRecordIsInTheInput(time: Int64, expected: [String]) throws {
        let found = try states { store, ids in for id in ids { try store.noteWebhook(about: id, at: time) } }
        #expect(found == expected)
    }

    @Test(arguments: [
        (nil as Int64?, ["kept", "kept", "kept", "removed", "kept", "kept"]),
        (101 as Int64?, ["kept", "kept", "overridden", "removed", "kept", "kept"]),
        (100 as Int64?, ["current", "stale", "overridden", "removed", "kept", "unheard-of"]),
    ])
    func aMissingOrderIsKeptUnlessItIsRemovedOrMustBeLookedUp(placedBefore: Int64?, expected: [String]) throws {
        let found = try states { store, _ in try store.keepOrders(unseenSince: 101, placedBefore: placedBefore) }
        #expect(found == expected)
    }

    @Test func whatTheSourceSaysAppliesInEveryState() {
        for state in PulledOrderState.allCases {
            let found = [.read, .postponed, .unreadable, .deleted].map(state.transition)
            #expect(found == [.current, .stale, .stale, .removed])
        }
    }

    // MARK: The mark

    @Test func aPullReadsItsHistoryThenPollsAndThenRereadsWhatItOwes() {
        // The words are CURSOR POLLED HISTORY BEGAN ENDED SLOWEST OLDEST (docs/development/formats/intake.md).
        let steps: [(PullMark.Event, words: String)] = [
            (.historyBegan(at: 10, reread: .owed), "0 0 0 10 0 0 0"),
            (.partRead(next: "page"), "0 0 0 10 0 0 0 page"),
            (.historyEnded(at: 20), "0 0 1 0 0 0 0"),
            (.pollEnded(at: 30), "0 30 1 0 0 0 0"),
            (.rereadBegan(at: 40), "0 30 1 40 0 0 0"),
            (.pollEnded(at: 50), "0 50 1 40 0 0 0"),
            (.rereadEnded(at: 60), "0 50 1 0 60 0 0"),
            (.sourceChanged, "0 0 0 0 60 0 0"),
            (.fileLost, "0 0 0 0 0 0 0"),
        ]
        var mark = PullMark()
        for (event, words) in steps {
            let isLegal = mark.apply(event)
            #expect(isLegal && mark.text == "0 0 0 \(words)", "\(event)")
        }
    }

    @Test(arguments: [
        // No history has begun.
        ("0 0 0 0 0", [PullMark.Event.partRead(next: "page"), .historyEnded(at: 9), .rereadBegan(at: 9)]),
        // The history is running.
        ("1 0 0 1 0", [PullMark.Event.historyBegan(at: 9, reread: .owed), .pollEnded(at: 9), .rereadEnded(at: 9)]),
        // The pull is polling.
        (
            "1 2 1 0 1",
            [PullMark.Event.historyBegan(at: 9, reread: .owed), .partRead(next: "page"), .rereadEnded(at: 9)]
        ),
        // A reread is running.
        ("1 2 1 3 1", [PullMark.Event.rereadBegan(at: 9), .historyEnded(at: 9)]),
    ])
    func anIllegalEventLeavesAStoredMarkAsItIs(words: String, events: [PullMark.Event]) throws {
        let stored = try #require(PullMark("0 0 0 \(words) 0 0"))
        for event in events {
            var mark = stored
            let isLegal = mark.apply(event)
            #expect(!isLegal && mark == stored, "\(event)")
        }
    }
}
