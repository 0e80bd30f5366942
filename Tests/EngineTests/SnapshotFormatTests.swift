// Tests that the byte counts in docs/development/formats/snapshot.md match what the engine writes.
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct SnapshotFormatTests {
    /// Finds the table whose first column heading is `name`, and sums its `bytes` column.
    private func bytes(of name: String) throws -> Int {
        let lines = try Repository.text("docs/development/formats/snapshot.md").split(
            separator: "\n", omittingEmptySubsequences: false)
        let head = try #require(lines.firstIndex { $0.hasPrefix("| \(name) | bytes |") })
        let rows = lines[(head + 2)...].prefix { $0.hasPrefix("|") }
        return rows.reduce(0) { sum, row in
            let cell = row.split(separator: "|")[1]
            return sum + cell.split(separator: "+").compactMap { Int($0.filter { $0 != " " }) }.reduce(0, +)
        }
    }

    @Test func documentedTablesCountEveryByte() throws {
        let rules = try Ruleset(
            ladders: Presets.fourTierLadders, warnings: Presets.fourTierWarnings, zone: .utc, currencyExponent: 2,
            halfLives: [7 * 86_400_000, 28 * 86_400_000])
        let engine = Engine(rules: rules, hashKey: 1)
        // Each customer places one order, and the second customer also clicks.
        let ids = ["ann", "a customer with a longer id"]
        for (number, id) in ids.enumerated() {
            for kind in [EngineInput.Kind.purchase, .click][0...number] {
                let event = Array("e\(number)".utf8)
                Array(id.utf8).withUnsafeBytes { customer in
                    event.withUnsafeBytes { event in
                        let input = EngineInput(
                            kind: kind, customer: customer, event: event, order: event, occurredAt: 1_000,
                            amount: 500)
                        #expect(engine.apply(input, at: 1_000) == .accepted)
                    }
                }
            }
        }
        engine.finishSlice(advancingTo: nil)
        let header = ByteBuffer()
        engine.beginSnapshot(into: header)
        #expect(header.count == (try bytes(of: "state")))
        let customers = ByteBuffer()
        while engine.continueSnapshot(into: customers, limit: 1 << 20) {}
        let fixed = try bytes(of: "customer") + bytes(of: "packed entry")
        let expected = ids.reduce(try bytes(of: "clicks")) { $0 + fixed + $1.utf8.count }
        #expect(customers.count == expected)
        // The remaining structures are written exactly as they are laid out in memory, except for the day count of
        // rolled-up orders.
        #expect(try bytes(of: "rolled-up orders") == RolledUpOrders.storedBytes)
        #expect(MemoryLayout<RolledUpOrders>.offset(of: \.days) == RolledUpOrders.storedBytes)
        #expect(try bytes(of: "unpacked entry") == MemoryLayout<Entry>.size)
    }
}
