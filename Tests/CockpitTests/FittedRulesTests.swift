// Tests what the cockpit says about rules: their fitted values, their labels, and which versions were only refits.
import Codec
import Engine
import Model
import Rules
import Testing
import Worker

@testable import Cockpit
@testable import Reporting

@Suite struct FittedRulesTests {
    private struct VersionedShard: ShardProvider {
        let versions: [Version]
        let rules: Ruleset
        let shardCount = 1
        let status = FollowerStatus()
        func start() {}
        func stop() {}
        func queryShards(
            _ visit: @escaping @Sendable (ShardView) -> Void, finally: @escaping @Sendable ([Int32]) -> Void
        ) {
            let stored = Dictionary(uniqueKeysWithValues: versions.map { ($0.digest, $0.encoded) })
            visit(
                ShardView(
                    index: 0, engine: Engine(rules: rules, limits: StateLimits(), hashKey: 1), version: versions[0],
                    digest: versions[0].digest, asOf: nil, lagMilliseconds: 0, storedVersions: stored))
            finally([])
        }
    }

    private let statistic = "percentile(spend(365d), 80)"

    private func shop(_ fit: Fit?) throws -> TestShop {
        let rungs: [LadderSource.Rung] = [
            .init(name: "top", rule: "spend(365d) > \(statistic)"), .init(name: "rest", rule: nil),
        ]
        return try TestShop(["ann": [(1, 10)]], ladders: [LadderSource(name: "tier", rungs: rungs)], fit: fit)
    }

    @Test func theNamesHaveTheValuesOfTheFitInForce() throws {
        var fit = TestShop.fit
        fit.statistics[statistic] = Decimal(coefficient: 199_350, scale: 2)
        let fitted = try shop(fit).json("/v1/names").object("fitted")
        #expect(fitted.number("horizon") == 60 && fitted.number(statistic) == 1_993.5)
        #expect(try shop(nil).text("/v1/names").contains(#""fitted":{"horizon":null,"\#(statistic)":null"#))
    }

    @Test(arguments: [(nil, "长期流失"), (#"tier == "lost""#, "流失")] as [(String?, String)])
    func theLastStageIsShownAsLostOnlyIfItHasTheSameCustomers(rule: String?, label: String) throws {
        var ladders = Presets.fourTierLadders
        ladders[1].rungs[4].rule = rule
        if rule != nil { ladders[1].rungs.append(.init(name: "rest", rule: nil, rank: 6)) }
        let names = try TestShop(["ann": [(1, 10)]], ladders: ladders).json("/v1/names")
        let stage = names.objects("ladders")[1].objects("rungs")[4]
        #expect(stage.object("display_labels").string("zh") == label)
        #expect(stage.object("display_labels").string("en") != "Churned")
        #expect(stage.object("labels").string("en") == "Churned")
    }

    @Test func aVersionThatChangesOnlyTheFitIsARefit() throws {
        let first = try AllShards(try shop(TestShop.fit).cockpit.shards).activeRules().version
        var refitted = first
        refitted.fit?.customers += 1
        var edited = refitted
        edited.ladders[0].rungs[0].rule = "recency < horizon"
        let versions = [edited, refitted, first]
        let shards = FollowedShards()
        shards.start([VersionedShard(versions: versions, rules: try edited.ruleset())])
        let changes = shards.changes(among: versions.map(\.digest.short) + ["gone", "gone too"])
        #expect(changes.refits == [refitted.digest.short])
    }

    @Test func aNewWarningKeepsTheTiers() throws {
        let first = try AllShards(try shop(TestShop.fit).cockpit.shards).activeRules().version
        var warned = first
        warned.warnings.append(WarningSource(name: "quiet", severity: .low, rule: "recency >= 90"))
        var edited = warned
        edited.ladders[0].rungs[0].rule = "recency < horizon"
        let versions = [edited, warned, first]
        let shards = FollowedShards()
        shards.start([VersionedShard(versions: versions, rules: try edited.ruleset())])
        let changes = shards.changes(among: versions.map(\.digest.short))
        #expect(changes.keepingTiers == [warned.digest.short])
        #expect(changes.refits.isEmpty)
    }
}
