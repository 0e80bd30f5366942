// Tests that a fit file round-trips exactly, and that an invalid file is refused with a line number and a reason. A fit
// is the churn model and statistics that rfmd has learned from a shop's data.
import Codec
import Model
import Rules
import Settings
import TestSupport
import Testing

@testable import Config

@Suite struct FitFileTests {
    private static let fit = Fit(
        asOf: 1_700_000_000_123, customers: 500, historyDays: 400, currency: "USD",
        model: ChurnModel(
            horizon: 91, r: 1.0 / 3, alpha: 1e12, a: 1e-6, b: 1.5, meanSpend: 36.5, intercept: -0.25,
            weights: [0.5, 0.125, -0.75, 0]),
        statistics: ["mean(spend_total)": Model.Decimal(coefficient: 12_345, scale: 2)])

    private func load(_ text: String) throws -> Result<Fit, SettingsProblems> {
        let rules = "warnings: [{ name: w, severity: low, when: spend_total > mean(spend_total) }]"
        let configuration = try Configuration.load(
            text: Array("kafka: { bootstrap: b }\ninputs: [{ topic: t }]\n\(rules)".utf8), file: "c",
            origin: .operatorFile, usesTopics: false)
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let path = try folder.write(text, to: "fit.yaml")
        return Result { () throws(SettingsProblems) in try FitFile.load(path, for: configuration) }
    }

    @Test(arguments: [true, false]) func aFileReadsBackExactly(hasModel: Bool) throws {
        var fit = FitFileTests.fit
        if !hasModel { fit.model = nil }
        let values: [(Int64, Int)] = [(.max, 6), (.min, 0), (-5, 3), (1_500, 2), (0, 0)]
        for (index, (coefficient, scale)) in values.enumerated() {
            fit.statistics["mean(recency-\(index))"] = Model.Decimal(coefficient: coefficient, scale: scale)
        }
        fit.statistics.updateValue(nil, forKey: "mean(\(String(repeating: "recency+", count: 200))1)")
        #expect(try load(FitFile.text(fit)).get().encoded == fit.encoded)
    }

    @Test(arguments: [
        ("format: 1", "format: 2", "format: this version of rfmd reads only format 1"),
        ("as_of: 2023", "as_of: 23", "as_of: expected an RFC 3339 time"),
        ("currency: USD", "currency: EUR", "currency: the fit is in EUR, but money.currency is USD"),
        ("customers: 500", "customers: -1", "customers: expected a whole number"),
        ("history_days: 400", "history_days:", "history_days: is required"),
        ("horizon: 91d", "horizon: 366d", "model.horizon: expected a whole number of days from 1d to 365d"),
        ("b: 1.5", "b: nan", "model.b: expected a number from"),
        ("b: 1.5", "b: 0", "model.b: expected a number from"),
        ("w1: 0.5", "w1: -0.5", "model.w1: expected a number from 0.0 to 100.0: the risk must not decrease"),
        ("w2: 0.125", "w2: -0.125", "model.w2: expected a number from 0.0 to 100.0: the risk must not decrease"),
        ("w3: -0.75", "w8: -0.75", "model.w8: there is no such key"),
        ("w3: -0.75", "w5: -101", "model.w5: expected a number from"),
        ("123.45", "1.2345678", "at most 6 decimal places"),
        ("b: 1.5", "b: 1,5", "use a decimal point and no commas"),
        ("123.45", "123,45", "use a decimal point and no commas"),
        ("123.45", "-123.45", "expected 0 or more: this statistic cannot be negative"),
        ("123.45", "[1]", "expected a string, found a list"),
        ("statistics:\n  \"mean(spend_total)\": 123.45", "statistics: {}", "the rules need mean(spend_total)"),
    ])
    func anInvalidValueIsRefusedAtItsLine(valid: String, invalid: String, message: String) throws {
        let text = FitFile.text(FitFileTests.fit)
        let position = try #require(text.firstRange(of: valid)).lowerBound
        let line = text[..<position].count { $0 == "\n" } + 1
        let problems = try #require(throws: SettingsProblems.self) {
            try load(text.replacing(valid, with: invalid)).get()
        }.problems
        #expect(problems.contains { $0.location?.line == line && $0.description.contains(message) }, "\(problems)")
    }

    @Test func thePercentilesOfOneExpressionMustNotFall() throws {
        let start = FitFile.text(FitFileTests.fit)
        let ordered = """
              "percentile(recency, 100)": 30
              "percentile(recency, 5)": 9.5
              "percentile(recency, 20)": 9.50
              "percentile(recency, 40)": null
              "percentile(spend_total, 50)": 1

            """
        #expect(try load(start + ordered).get().statistics.count == 6)
        let problems = try #require(throws: SettingsProblems.self) {
            try load(start + ordered.replacing(": 30", with: ": 9")).get()
        }.problems
        let line = start.count { $0 == "\n" } + 1
        try #require(problems.count == 1, "\(problems)")
        #expect(problems[0].location?.line == line)
        #expect(problems[0].message.hasPrefix("is less than percentile(recency, 20), which is 9.50"))
    }

    @Test func anniversaryWeightsAreWrittenOnlyIfTheModelHasThem() throws {
        var fit = FitFileTests.fit
        fit.model?.anniversaryWeights = [-1.5, 0, 0.25]
        let text = FitFile.text(fit)
        #expect(text.replacing("  w5: -1.5\n  w6: 0.0\n  w7: 0.25\n", with: "") == FitFile.text(FitFileTests.fit))
        #expect(try load(text).get() == fit)
        #expect(fit.encoded.count == FitFileTests.fit.encoded.count + 24)
        #expect(fit.encoded.withUnsafeBytes { Fit(encoded: $0) } == fit)
        let problems = try #require(throws: SettingsProblems.self) {
            try load(text.replacing("  w6: 0.0\n", with: "")).get()
        }.problems
        #expect(problems.map(\.key) == ["model.w6"])
    }

    @Test func everyMissingKeyIsNamed() throws {
        let problems = try #require(throws: SettingsProblems.self) { try load("model: { r: 1 }").get() }.problems
        let missing = problems.filter { $0.message == "is required" }.map(\.key)
        #expect(missing.count == 15 && missing.contains("as_of") && missing.contains("model.w4"), "\(missing)")
    }
}
