// Tests that a rung (segment) keeps its colour while others come and go.
import History
import Rules
import Testing

@testable import Cockpit
@testable import Reporting

@Suite struct RungColourTests {
    @Test func aGreyWorstRungHoldsNoColour() throws {
        let store = try HistoryStore(Database.inMemory, .init(days: 400, bytes: 1 << 30))
        let history = HistoryQueries(store, nil) { Issue.record("\($0)") }
        let ladder = LadderSource(
            name: "tier", rungs: [.init(name: "a", rule: "recency < 5"), .init(name: "b", rule: nil)])
        #expect(try history.colours(of: ladder) == [0: 1])
    }

    @Test func aNewRungTakesTheFirstFreeColour() throws {
        let store = try HistoryStore(Database.inMemory, .init(days: 400, bytes: 1 << 30))
        func colours(_ names: String...) throws -> [Double] {
            var rungs = names.map { LadderSource.Rung(name: $0, rule: "recency < 5") }
            rungs.append(.init(name: "lost", rule: nil))
            let shop = try TestShop([:], ladders: [LadderSource(name: "tier", rungs: rungs)])
            shop.cockpit.history = HistoryQueries(store, nil) { Issue.record("\($0)") }
            let ladder = try #require(try shop.json("/v1/names").objects("ladders").first)
            return ladder.objects("rungs").compactMap { $0.number("colour") }
        }
        #expect(try colours("a", "b") == [1, 2])
        #expect(try colours("top", "a", "b") == [3, 1, 2])
        #expect(try colours("a", "middle", "b") == [1, 3, 2])
        #expect(try colours("top", "a", "middle", "b") == [4, 1, 3, 2])
    }
}
