// Tests the presets, which are the built-in sets of rules, and how they combine. A preset defines churn warnings and
// ladders, which are ordered lists of customer segments called rungs. Also tests the settings for ranks, downgrades,
// scores and model fitting.
import Codec
import Foundation
import Model
import Rules
import Settings
import TestSupport
import Testing

@testable import Config

@Suite struct PresetTests {
    private static let minimal = "kafka: { bootstrap: \"localhost:9092\" }\ninputs: [ { topic: shop.events } ]\n"

    private func load(_ text: String) throws -> Configuration {
        try Configuration.load(text: PresetTests.minimal + text, file: "test", origin: .operatorFile)
    }

    private func rfmd(_ arguments: String...) throws -> Command { try Command.run(try Repository.binary(), arguments) }

    @Test func theDefaultPresetEqualsItsSwiftCopy() throws {
        let version = try load("").version
        #expect(version.ladders == Presets.fourTierLadders && version.warnings == Presets.fourTierWarnings)
    }

    /// The batches that release 0.2.0 committed identify the default rules by this digest. Undoing the later
    /// corrections to those rules must give the same digest.
    @Test(arguments: ["", "preset: four-tier", "preset: [four-tier]"])
    func defaultPresetWithoutLaterCorrectionsMatchesEarlierReleases(text: String) throws {
        var version = try load(text).version
        (version.readsSignsOfLife, version.edition) = (false, .first)
        for index in 0..<2 { (version.ladders[index].hold, version.warnings[index].hold) = (0, 0) }
        version.warnings[0].rule = "activity_trend < 0.5 && recency >= 14 && orders_total >= 2"
        version.warnings[0].isOncePerSilence = false
        for rung in 0..<5 { version.ladders[1].rungs[rung].rank = nil }
        (version.mappings[0].kindsIgnoreCase, version.mappings[0].ignoresPlaceholderAddresses) = (false, false)
        version.mappings[0].kinds["erase"] = nil
        #expect(version.digest.short == "1fd528ff3224")
    }

    @Test(arguments: PresetFiles.names)
    func aPrintedPresetCanBePastedIntoAConfiguration(name: String) throws {
        let named = try load("preset: \(name)")
        #expect(try load("preset: none\n" + rfmd("presets", name).outputText).version.digest == named.version.digest)
        #expect(named.validationWarnings.filter { $0.key.hasPrefix("ladders") }.map(\.message) == [])
        for rung in named.version.ladders.flatMap(\.rungs) {
            #expect(rung.labels.keys.sorted() == ["en", "zh"], "\(rung.name)")
            #expect(rung.rank != nil || name == PresetFiles.defaultName, "\(rung.name)")
        }
    }

    @Test func thePresetsAreListed() throws {
        let lines = try rfmd("presets").outputText.split(separator: "\n")
        #expect(
            lines.map { $0.prefix { $0 != " " } } == [
                "activity", "adaptive", "cn8", "education", "four-tier", "metal", "personas", "shopify11",
                "subscription",
            ])
        #expect(lines.allSatisfy { $0.hasSuffix(".") && !$0.contains("#") })
        let unknown = try rfmd("presets", "gold")
        #expect(unknown.status == 64 && unknown.errorText.hasPrefix("rfmd presets: 'gold' is not one of activity, "))
    }

    @Test func noPresetExceptFourTierReusesALadderOrWarningName() throws {
        let versions = try PresetFiles.names.filter { $0 != "four-tier" }.map { try load("preset: \($0)").version }
        for names in [versions.flatMap(\.ladders).map(\.name), versions.flatMap(\.warnings).map(\.name)] {
            #expect(Set(names).count == names.count, "\(names)")
        }
    }

    @Test func aLaterDefinitionReplacesAnEarlierOneInItsPlace() throws {
        let version = try load(
            "preset: [metal, four-tier, adaptive]\nladders: [{ name: card, rungs: [{ name: mine }] }]"
        ).version
        #expect(version.ladders.map(\.name) == ["card", "tier", "lifecycle"])
        #expect(version.ladders[0].rungs.map(\.name) == ["mine"] && version.ladders[0].grace == 0)
        let adaptive = try load("preset: adaptive").version
        #expect(Array(version.ladders[1...]) == adaptive.ladders && version.warnings == adaptive.warnings)
    }

    @Test func gracePeriodMarginAndRanksOfALadderAreRead() throws {
        let ladder = try load(
            """
            preset: none
            ladders:
              - name: club
                grace: 36h
                margin: 1.125
                rungs: [{ name: gone, when: recency > 90, rank: 2, lost: true }, { name: here, rank: 1 }]
            """
        ).version.ladders[0]
        #expect(ladder.grace == 36 * 3_600_000 && ladder.margin == 1_125)
        #expect(ladder.ranking == [1, 0] && ladder.isLost(0) && !ladder.isLost(1))
    }

    /// Scores without configured cut points need a fit, which is what rfmd has learned from a shop's customers.
    @Test func anEmptySectionTurnsScoresOn() throws {
        let (without, with) = (try load("").rules, try load("scores: {}").rules)
        #expect(without.scorer == nil && !without.needsFit)
        #expect(with.scorer != nil && with.needsFit)
    }

    @Test func scoresWithCutPointsNeedNoFit() throws {
        let rules = try load(
            """
            scores:
              window: 180d
              recency: { cuts: [14, 30, 90, 180], weight: 2 }
              frequency: { cuts: [1, 1, 4, 8] }
              monetary: { cuts: [49.99, 100, 250, 1000], weight: 0 }
            """
        ).rules
        #expect(!rules.needsFit && rules.windows.contains(180))
        #expect(rules.scores.dimensions.map(\.weight) == [2, 1, 0])
        #expect(rules.scores.frequency.cuts == [1, 1, 4, 8])
        #expect(rules.scores.monetary.cuts == [4_999, 10_000, 25_000, 100_000])
    }

    /// The `fit` section only controls how fits are computed, so it does not affect the engine's decisions.
    @Test func theFitSectionIsNotPartOfTheRulesVersion() throws {
        let configuration = try load("fit: { horizon: 13w, every: 7d, max_moved: 5 % }")
        let fit = configuration.settings.fit
        #expect(fit.horizon == 91 && fit.interval == 7 * 86_400_000 && fit.maxMovedPercent == 5)
        #expect(try configuration.version.digest == load("").version.digest)
    }

    @Test(arguments: [
        ("adaptive", "the churn model and population statistics"), ("metal", "population statistics"),
        ("four-tier", nil), ("activity", nil),
    ])
    func validateSaysWhatTheRulesNeedFromAFit(preset: String, need: String?) throws {
        let folder = try TemporaryFolder()
        let path = try folder.write(PresetTests.minimal + "preset: \(preset)", to: "rfmd.yaml")
        let text = try rfmd("validate", path).outputText.replacing("\n", with: " ")
        #expect(text.contains("rfmd.yaml: ok"))
        #expect(text.firstMatch(of: /need a fit, because they use ([a-z ]+)\./).map { String($0.1) } == need)
    }
}
