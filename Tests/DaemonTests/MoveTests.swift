// Tests that orders survive when their input is replaced: in a move to another data folder, and after a rebuild. The
// reference shop also moves to Kafka and back.
import Foundation
import LocalLog
import TestSupport
import Testing
import Worker

#if SLOW_TESTS
@Suite struct MoveTests {
    private let folder: TemporaryFolder
    private let customers = (1...12).map { "c\($0)" }

    init() throws { folder = try TemporaryFolder() }

    private func configure(_ name: String, partitions: Int, usesIntake: Bool) throws -> String {
        try folder.write(
            """
            data: \(name)
            partitions: \(partitions)
            emit_from: "2000-01-01T00:00:00Z"
            inputs: [{ topic: orders, intake: \(usesIntake) }]
            ladders:
              - name: tier
                rungs: [{ name: twice, rank: 1, when: "orders_total >= 2" }, { name: once, rank: 2 }]
            """, to: "\(name).yaml")
    }

    @discardableResult private func rfmd(_ config: String, _ words: String..., input: [String] = []) throws -> String {
        let lines = Data(input.map { "\($0)\n" }.joined().utf8)
        let result = try Command.run(Repository.binary(), words + ["--config", config], input: lines)
        try #require(result.status == 0, "\(result.outputText)\(result.errorText)")
        return result.outputText
    }

    private func records(of topic: String, _ config: String) -> [String] {
        let result = try? Command.run(Repository.binary(), ["topic", "read", topic, "--config", config])
        return (result?.outputText ?? "").split(separator: "\n").map(String.init).sorted()
    }

    private func orders(_ number: Int) -> [String] {
        let time = Date().addingTimeInterval(-60).ISO8601Format()
        return customers.map {
            #"{"type":"purchase","event_id":"\#($0)-\#(number)","customer_id":"\#($0)","amount":5,"occurred_at":"\#(time)"}"#
        }
    }

    /// Runs the daemon until there is an event for each customer, and returns the tiers that the events name.
    private func runDaemon(_ config: String, _ options: String..., rounds: Int = 1) throws -> [String] {
        let log = folder.url("log")
        let daemon = try BackgroundProcess(
            Repository.binary(), ["run", "--config", config] + options, environment: [:], log: log)
        try wait(for: "the events", context: (try? String(contentsOf: log, encoding: .utf8)) ?? "") {
            records(of: "rfm.tier-changes", config).count >= rounds * customers.count
        }
        daemon.signal(SIGTERM)
        #expect(try daemon.waitForExit() == 0)
        return records(of: "rfm.tier-changes", config).map { String($0.firstMatch(of: /"to":"(\w+)"/)?.1 ?? "") }
    }

    /// The second order of each customer is unread, and must meet the first in another partition.
    @Test(arguments: [false, true]) func unreadRecordsAreCopiedOnce(usesIntake: Bool) throws {
        let old = try configure("old", partitions: 3, usesIntake: usesIntake)
        let new = try configure("new", partitions: 2, usesIntake: usesIntake)
        try rfmd(old, "topic", "append", "orders", input: orders(1))
        #expect(try runDaemon(old) == customers.map { _ in "once" })
        let (backup, second) = (folder.url("backup").path, orders(2))
        try rfmd(old, "backup", backup)
        let unread = second + second.prefix(1)
        try rfmd(old, "topic", "append", "orders", input: unread)
        for attempt in 1...2 {
            let plan = try rfmd(new, "restore", backup, "--old-config", old, "--yes")
            #expect(
                plan.contains("orders: exactly where the backup ends, with 13 unread records from the former topic\n"))
            // After a finished restore, the plan cannot rule out that the new log has trimmed an import.
            if attempt == 1 { #expect(plan.contains("Nothing will be missing"), "\(plan)") }
            #expect(records(of: "orders", new) == unread.sorted())
        }
        #expect(try runDaemon(new) == customers.map { _ in "twice" })
    }

    @Test func aRecountKnowsThatARebuildHasAcceptedARecreatedInput() throws {
        let config = try configure("shop", partitions: 1, usesIntake: true)
        let text = try String(contentsOfFile: config, encoding: .utf8)
        // The new input must end before the offset at which the old one did.
        try rfmd(config, "topic", "append", "orders", input: orders(1) + orders(1))
        _ = try runDaemon(config)
        let admin = try LocalLog(folder: folder.url("shop").path, group: "rfmd", instance: "test").admin()
        try admin.delete(["orders"])
        admin.close()
        try rfmd(config, "topic", "append", "orders", input: orders(2))
        _ = try runDaemon(config, "--rebuild", rounds: 2)

        _ = try folder.write(text.replacing(/emit_from: .*/, with: "emit_from: first-start"), to: "shop.yaml")
        func refusal() throws -> String { try Command.run(Repository.binary(), ["recount", "-c", config]).errorText }
        #expect(try refusal().contains("an input was recreated before the rebuild"))
        #expect(try rfmd(config, "recount", "--keep-orders").contains("kept: 12 orders"))
    }
}
#endif
