// Runs `rfmd fit` as a user would, and uses the resulting fits with `rfmd replay` and `rfmd whatif`. A fit is the churn
// model and statistics that rfmd has learned from a shop's data.
import Foundation
import TestSupport
import Testing

@Suite struct FitCommandTests {
    private let folder: TemporaryFolder
    private let orders = SampleOrder.shop(customers: 300, days: 365)
    private let events: String
    private let adaptive: String

    init() throws {
        folder = try TemporaryFolder()
        events = try folder.write(orders.ndjson, to: "events.ndjson")
        adaptive = try folder.write(FitCommandTests.head + "preset: adaptive\n", to: "adaptive.yaml")
    }

    private static let head = "kafka: { bootstrap: b }\ninputs: [{ topic: t }]\n"

    private func path(_ name: String) -> String { folder.url(name).path }

    @discardableResult
    private func rfmd(_ arguments: String..., status: Int32 = 0) throws -> Command {
        let run = try Command.run(try Repository.binary(), arguments)
        try #require(run.status == status, "\(run.errorText)")
        return run
    }

    private func json(_ run: Command) throws -> [String: Any] {
        try #require(try JSONSerialization.jsonObject(with: run.output) as? [String: Any])
    }

    private func warning(_ rule: String, to name: String) throws -> String {
        try folder.write(FitCommandTests.head + "warnings: [{ name: w, severity: low, when: \"\(rule)\" }]\n", to: name)
    }

    #if SLOW_TESTS
    @Test func aReplayUsesAFitFromFiles() throws {
        let fit = try rfmd("fit", events, "-c", adaptive, "--horizon", "90d", "-o", path("fit.yaml")).outputText
        for part in ["300 customers", "no order in the next 90 days", "-> high_value", "without sending events"] {
            #expect(fit.contains(part), "\(fit)")
        }
        let fitted = try rfmd("replay", events, "-c", adaptive, "--fit", path("fit.yaml"))
        #expect(fitted.outputText.contains(#""horizon":90"#) && !fitted.errorText.contains("warning"))

        let lines = try rfmd("replay", events, "-c", adaptive).errorText.split(separator: "\n")
        #expect(lines.count == 2 && lines[0].hasPrefix(#"{"warning":"no_fit""#) && lines[1].hasPrefix(#"{"consumed""#))

        let plain = try folder.write(FitCommandTests.head, to: "plain.yaml")
        #expect(try rfmd("replay", events, "-c", plain, "--fit", path("fit.yaml")).outputText.contains("churn_risk"))
        #expect(try !rfmd("replay", events, "-c", plain).outputText.contains("churn_risk"))
    }

    @Test(.disabled(if: FileManager.default.fileExists(atPath: "/etc/rfmd/rfmd.yaml"), "the default file would apply"))
    func withoutAConfigurationTheRulesAreAdaptive() throws {
        #expect(try rfmd("fit", events).outputText == rfmd("fit", events, "-c", adaptive).outputText)
    }

    @Test func aReplayRunsUntilTheEndOfADate() throws {
        let date = try rfmd("replay", events, "-c", adaptive, "--until", "2025-06-30").outputText
        let time = try rfmd("replay", events, "-c", adaptive, "--until", "2025-06-30T23:59:59.999Z").outputText
        let plain = try rfmd("replay", events, "-c", adaptive).outputText
        #expect(date == time && date != plain)
    }

    @Test func eventsAfterTheUntilDateAreIgnored() throws {
        let early = orders.filter { $0.day <= SampleOrder.start + 243 }
        let later = [
            #"{"type":"refund","event_id":"r","customer_id":"c0","order_id":"e0","occurred_at":"2024-09-01T00:00:00Z"}"#,
            #"{"type":"order","event_id":"u","customer_id":"x","order_id":"o","status":"counts","amount":9,"occurred_at":"2024-02-01T00:00:00Z","updated_at":"2024-10-01T00:00:00Z"}"#,
        ]
        let all = try folder.write(later.joined(separator: "\n") + "\n" + orders.ndjson, to: "all.ndjson")
        let cut = try rfmd("fit", all, "-c", adaptive, "--until", "2024-08-31", "-o", "-")
        let file = try folder.write(early.ndjson, to: "early.ndjson")
        #expect(
            try cut.outputText
                == rfmd("fit", file, "-c", adaptive, "--until", "2024-08-31T23:59:59.999Z", "-o", "-").outputText)
        #expect(cut.outputText.contains("history_days: 243") && !cut.errorText.contains("rejected"), "\(cut.errorText)")
    }

    @Test func insufficientDataIsExplained() throws {
        let run = try rfmd("fit", events, "-c", adaptive, "--until", "2024-01-31", "-o", path("fit.yaml"), "--json")
        #expect(try (json(run)["no_model_reason"] as? String)?.contains("60 days of orders (the shop has 30)") == true)
        #expect(
            try rfmd("replay", events, "-c", adaptive, "--fit", path("fit.yaml")).errorText.contains(#""no_model""#))
    }

    @Test func aStateGivesTheSameFitAndCoversBothSetsOfRules() throws {
        let running = try warning("recency > percentile(recency, 77)", to: "running.yaml")
        try rfmd("replay", events, "-c", running, "--state", path("s.snapshot"))
        #expect(
            try rfmd("fit", "--state", path("s.snapshot"), "--json").outputText
                == rfmd("fit", events, "-c", running, "--json").outputText)
        let given = try warning("recency > mean(recency)", to: "given.yaml")
        let both = try rfmd("fit", "--state", path("s.snapshot"), "-c", given, "-o", "-").outputText
        #expect(both.contains("percentile(recency, 77)") && both.contains("mean(recency)"))
        let euros = try folder.write(FitCommandTests.head + "money: { currency: EUR }\n", to: "euros.yaml")
        #expect(
            try rfmd("fit", "--state", path("s.snapshot"), "-c", euros, status: 1).errorText.contains(
                "money.currency cannot change"))
    }

    @Test func whatIfSaysWhichFitItUsed() throws {
        let other = try warning("recency > mean(recency)", to: "other.yaml")
        try rfmd("replay", events, "-c", adaptive, "--state", path("none.snapshot"))
        let same = try rfmd("whatif", adaptive, "--state", path("none.snapshot")).outputText
        #expect(same.contains("none is in force"), "\(same)")

        let id = try #require(
            try json(rfmd("fit", events, "-c", adaptive, "-o", path("fit.yaml"), "--json"))["id"] as? String)
        try rfmd("replay", events, "-c", adaptive, "--fit", path("fit.yaml"), "--state", path("fit.snapshot"))
        let covered = try warning("churn_risk > 0.5", to: "covered.yaml")
        #expect(
            try rfmd("whatif", covered, "--state", path("fit.snapshot")).outputText.contains("the fit in force, \(id)"))
        let fresh = try json(rfmd("whatif", other, "--state", path("fit.snapshot"), "--json"))
        #expect((fresh["fit"] as? [String: Any])?["private"] as? Bool == true)
    }
    #endif

    @Test func mistakesAreRefused() throws {
        let mistakes: [(arguments: [String], status: Int32, message: String)] = [
            ([events, "--horizon", "90"], 64, "expected 1d to 365d"),
            ([events, "--until", "2024-02-30"], 64, "neither a date"),
            ([events, "--until", "9999-01-01"], 64, "--until must be from"),
            (["--until", "2024-02-01"], 64, "--until needs event files"),
            ([events, "--state", "s.snapshot"], 64, "either event files or --state"),
            ([events, "--json", "-o", "-"], 64, "cannot be combined"),
            ([events, "-o", events], 1, "would be overwritten"),
            ([events, "-o", path("no/fit.yaml")], 1, "cannot write"),
            ([path("missing")], 1, "cannot read"),
            ([events, "--until", "2020-01-01"], 1, "dated after 2020-01-01"),
        ]
        for (arguments, status, message) in mistakes {
            let run = try Command.run(try Repository.binary(), ["fit", "-c", adaptive] + arguments)
            #expect(run.status == status && run.errorText.contains(message), "\(arguments): \(run.errorText)")
        }
        let file = try folder.write("format: 1\ncustomers: many\n", to: "bad.yaml")
        let refused = try rfmd("replay", events, "-c", adaptive, "--fit", file, status: 78)
        #expect(refused.errorText.contains("bad.yaml:2:12: error: customers:") && refused.output.isEmpty)
    }
}
