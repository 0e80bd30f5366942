// Tests which configuration changes a running daemon applies, and which it reports as requiring a restart.
import Foundation
import Settings
import TestSupport
import Testing
import Worker

@testable import Config

@Suite struct ReloadTests {
    private static let before = """
        instance: a
        kafka: { bootstrap: "b:9092", group: g, properties: { client.rack: x } }
        schema_registry: { url: "http://r" }
        http: { listen: "127.0.0.1:9469" }
        inputs:
          - { topic: direct }
          - { topic: mapped, intake: true }
        time: { zone: UTC }
        money: { currency: EUR, rates: { USD: "0.9" } }
        outputs: { topics: { tier: tiers }, format: structured }
        snapshots: { folder: /tmp, every: 1m, keep: 2 }
        limits: { customers_per_shard: 1000 }
        workers: 1
        emit_from: earliest
        """

    private func load(_ changes: [(String, String)]) throws -> Configuration {
        var text = ReloadTests.before
        for (old, new) in changes {
            try #require(text.contains(old), "\(old)")
            text = text.replacingOccurrences(of: old, with: new)
        }
        do throws(SettingsProblems) {
            return try Configuration.load(text: text, file: "test", origin: .operatorFile)
        } catch {
            throw UnmetExpectation(error.problems.map(\.description).joined(separator: "\n"))
        }
    }

    #if SLOW_TESTS
    @Test(arguments: [
        ("instance: a", "instance: c", "instance"), ("b:9092", "b:9093", "kafka.bootstrap"),
        ("client.rack: x", "client.rack: y", "kafka.properties"),
        ("http://r", "http://s", "schema_registry"), (":9469", ":9470", "http.listen"),
        ("topic: direct", "topic: other", "inputs"), ("direct }", "direct, intake: true }", "inputs"),
        ("tier: tiers", "tier: other", "outputs.topics"), ("structured", "binary", "outputs.format"),
        ("every: 1m", "every: 2m", "snapshots"), ("keep: 2", "keep: 3", "snapshots"),
        ("workers: 1", "workers: 2", "workers"),
    ]) func keysThatRequireARestartAreReported(old: String, new: String, key: String) throws {
        let keys = try load([(old, new)]).keysRequiringRestart(after: load([]))
        #expect(keys.count == 1 && keys[0].hasPrefix(key), "\(keys)")
    }
    #endif

    @Test func aDaemonThatCanAddInputsStillNeedsARestartForOtherChanges() throws {
        func keys(_ changes: (String, String)...) throws -> [String] {
            try load(changes).keysRequiringRestart(after: load([]), canAddInputs: true).map { String($0.prefix(7)) }
        }
        let addition = ("inputs:", "inputs:\n  - { topic: new, intake: true }")
        #expect(try keys(addition) == [] && keys(addition, ("workers: 1", "workers: 2")) == ["workers"])
        #expect(try keys(addition, ("topic: direct", "topic: other")) == ["inputs "])
    }

    /// The daemon's topics have 12 partitions.
    private func problems(_ changes: (String, String)...) throws -> [String] {
        let running = try load([])
        return try load(changes).reloadProblems(after: running, writingTo: running.outputs, partitions: 12)
    }

    @Test(arguments: [
        ("workers: 1", "partitions: 3", "'partitions: 3' needs a move, because the topics have 12"),
        ("emit_from: earliest", "emit_from: first-start", "emit_from is fixed at the first start"),
        ("group: g", "group: h", "take the state along as docs/operate/move.md"),
        ("tier: tiers", "tier: tiers, journal: other", "take the state along as docs/operate/move.md"),
        ("folder: /tmp", "folder: /var/tmp", "move everything in /tmp to /var/tmp"),
    ]) func noRestartIsAdvisedWhereItWouldNotHelp(old: String, new: String, advice: String) throws {
        let found = try problems((old, new), ("instance: a", "instance: b"))
        #expect(found.count == 1 && found[0].contains(advice) && !found[0].contains("Restart rfmd"), "\(found)")
    }

    @Test func aRestartIsAdvisedWhereItHelps() throws {
        let advice = "these keys are only read at start-up: workers. Restart rfmd, or revert them"
        #expect(try problems(("workers: 1", "workers: 2")) == [advice])
        #expect(
            try problems(("b:9092", "c:9092")).first?.contains("another cluster, follow docs/operate/move.md") == true)
        #expect(try problems(("workers: 1", "partitions: 12")) == [])
    }

    /// Moving a line or spelling out a default value does not count as a change.
    @Test func ruleAndMappingChangesNeedNoRestart() throws {
        let next = try load([
            ("instance: a", "# a word\npreset: four-tier\ninstance: a"),
            ("mapped, intake: true", "mapped, intake: true, kind: { purchase: [sale] }"),
            ("topic: direct", "topic: direct, click_dedup: 1m"), ("zone: UTC", "zone: Europe/Berlin"),
            ("0.9", "0.8"), ("1000", "2000"), ("tier: tiers", "tier: tiers, lifecycle: rfm.lifecycle-changes"),
            (
                "workers: 1",
                "workers: 1\nladders: [{ name: vip, rungs: [{ name: yes_, when: \"orders(90d) > 9\" }, { name: no_ }] }]"
            ),
        ])
        let before = try load([])
        #expect(next.keysRequiringRestart(after: before) == [])
        #expect(next.version != before.version)
    }

    /// Each ladder (customer segmentation) has its own output topic. The daemon reads custom topic names only at
    /// start-up.
    @Test func newLadderWithCustomTopicRequiresARestart() throws {
        let next = try load([
            ("tier: tiers", "tier: tiers, vip: vips"),
            ("workers: 1", "ladders: [{ name: vip, rungs: [{ name: all }] }]"),
        ])
        #expect(try next.keysRequiringRestart(after: load([])) == ["outputs.topics"])
    }

    @Test(arguments: [
        ("EUR, rates: { USD: \"0.9\" }", "USD", "money.currency cannot change from EUR to USD"),
        ("workers: 1", "activity: { half_lives: [1d, 2d] }", "activity.half_lives cannot change"),
        (
            "workers: 1", "warnings: [{ name: w, when: \"orders(401d) < 2\" }]",
            "needs a window longer than the 400 days"
        ),
    ]) func incompatibleRulesVersionIsReported(old: String, new: String, reason: String) throws {
        let (before, next) = (try load([]), try load([(old, new)]))
        let problem = VersionCompatibility.problem(
            of: (next.version, next.rules), after: (before.version, before.rules))
        #expect(problem?.contains(reason) == true, "\(problem ?? "no problem was reported")")
        #expect(
            VersionCompatibility.problem(of: (before.version, before.rules), after: (before.version, before.rules))
                == nil)
    }

    @Test(arguments: ["warnings: [{ name: w, when: \"orders(400d) < 2\" }]", "preset: adaptive"])
    func aWindowWithinTheRetentionIsCompatible(rules: String) throws {
        let (before, next) = (try load([]), try load([("workers: 1", rules)]))
        #expect(
            VersionCompatibility.problem(of: (next.version, next.rules), after: (before.version, before.rules)) == nil)
    }
}
