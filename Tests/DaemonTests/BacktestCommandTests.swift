// Runs `rfmd backtest` and `rfmd suggest` on files and states, as a user does. A backtest makes predictions as of an
// earlier day (the cut), and compares them with the orders placed in the following days (the horizon).
import Foundation
import Model
import TestSupport
import Testing

@Suite struct BacktestCommandTests {
    private let runs: BacktestRuns
    /// The sample orders, from 2024-01-01 to 2024-12-31.
    private let orders =
        SampleOrder.shop(customers: 400, days: 365) + [SampleOrder("last", day: SampleOrder.start + 365)]
    private let events: String
    private let adaptive: String

    init() throws {
        runs = try BacktestRuns()
        (events, adaptive) = (try runs.write(orders.ndjson), try runs.configuration())
    }

    /// Writes an event file with each customer's orders. Order dates are given as days since 2024-01-01.
    private func shop(_ days: [String: [Int64]]) throws -> String {
        try runs.write(days.flatMap { id, days in days.map { SampleOrder(id, day: SampleOrder.start + $0) } }.ndjson)
    }

    private func event(_ type: String, of index: Int, on date: String) -> String {
        #"{"type":"\#(type)","event_id":"\#(type)\#(index)","customer_id":"\#(orders[index].customer)","order_id":"e\#(index)","occurred_at":"\#(date)T00:00:00Z"}"#
            + "\n"
    }

    private static let clickRules = """
        preset: adaptive
        ladders: [{ name: visits, rungs: [{ name: recent, when: idle < 20d }, { name: other }] }]
        warnings: [{ name: away, when: 'visits == "other"' }]
        """

    #if SLOW_TESTS
    @Test func importedOrdersCountFromTheDayTheyWerePlaced() throws {
        let rows = orders.enumerated().map { index, order in
            "e\(index),\(order.customer),\(CivilTime.text(order.time)),\(order.cents / 100).\(order.cents / 10 % 10)\(order.cents % 10)\n"
        }
        let export = try runs.folder.write("order_id,customer_id,created_at,total\n" + rows.joined(), to: "orders.csv")
        let imported = try runs.write(
            runs.rfmd(["import", export, "--zone", "UTC", "--currency", "USD", "-o", "-"]).outputText)
        let results = try [events, imported].map { try runs.result("backtest", $0, "-c", adaptive, "--horizon", "60d") }
        #expect(results[0] == results[1] && results[1].riskAUC != nil)
        let fits = try [events, imported].map {
            try runs.rfmd(["fit", $0, "-c", adaptive, "--until", "2024-08-31", "-o", "-"]).outputText
        }
        #expect(fits[0] == fits[1] && fits[1].contains("history_days: 243"))
    }

    @Test func aCutLongBeforeTheOrdersAndAStateGivenAsEventsAreExplained() throws {
        let early = try runs.rfmd(["backtest", events, "-c", adaptive, "--cut", "1998-01-01"], status: 1)
        #expect(early.errorText.contains("the cut 1998-01-01 is long before the first order"))
        let state = try runs.rfmd(["backtest", runs.state(events, adaptive), "-c", adaptive], status: 1)
        #expect(state.errorText.contains("is a state file, not an event file"))
    }

    @Test func laterEventsChangeNoPrediction() throws {
        let rules = try runs.configuration(Self.clickRules)
        let early = orders.filter { $0.day <= SampleOrder.start + 243 }
        func run(_ command: String, _ later: String) throws -> BacktestCommandOutput {
            // The later events come first, so the command cannot simply stop reading at the cut.
            try runs.result(
                command, runs.write(later + early.ndjson), "-c", rules, "--cut", "2024-08-31", "--horizon", "60d")
        }
        let real = orders.ndjson.split(separator: "\n").dropFirst(early.count).joined(separator: "\n") + "\n"
        let update =
            #"{"type":"order","event_id":"u","customer_id":"x","order_id":"o","status":"counts","amount":9,"occurred_at":"2024-02-01T00:00:00Z","updated_at":"2024-09-01T00:00:00Z"}"#
        var changed = update + "\n"
        for type in ["refund", "click"] { for index in 0..<200 { changed += event(type, of: index, on: "2024-09-01") } }
        for (index, line) in real.split(separator: "\n").enumerated() where index % 2 == 0 { changed += line + "\n" }
        let (first, second) = (try run("backtest", real), try run("backtest", changed))
        #expect(first.churned != second.churned && first.riskAUC != second.riskAUC)
        #expect(first.customers == second.customers && first.calibration == second.calibration)
        #expect(first.calibration?.count == 10)
        #expect(first.expectedLoss == second.expectedLoss && first.actualLoss != second.actualLoss)
        #expect(first.ladders?.map { $0.rungs.map(\.customers) } == second.ladders?.map { $0.rungs.map(\.customers) })
        let proposals = try [real, changed].map { try run("suggest", $0).proposals ?? [] }
        #expect(proposals[0].compactMap(\.configuration).count == 3)
        #expect(proposals[0].map(\.configuration) == proposals[1].map(\.configuration))
        #expect(proposals[0].map(\.stability) == proposals[1].map(\.stability))

        // The same refunds and clicks do count if they are dated one day earlier.
        let earlier = try run("backtest", changed.replacing("2024-09-01T00", with: "2024-08-31T00"))
        #expect(earlier.calibration != first.calibration)
        #expect(earlier.ladders?.last?.rungs.map(\.customers) != first.ladders?.last?.rungs.map(\.customers))
    }

    @Test func theDefaultCutLeavesOneHorizonAndSomeWarnings() throws {
        let given = try runs.result("backtest", events, "-c", adaptive, "--horizon", "90d")
        #expect(given.cut == "2024-10-02" && given.warningPeriod?["from"] == "2024-07-05")
        #expect(given.warningPeriod?["to"] == "2024-10-02" && given.warnings?.contains { $0.raised > 0 } == true)
        let derived = try runs.result("backtest", events, "-c", adaptive)
        let latest = SampleOrder("", day: SampleOrder.start + 365 - Int64(derived.horizon))
        #expect(CivilTime.text(latest.time).hasPrefix(derived.cut))
        let fit = try runs.words("fit", events, "-c", adaptive, "--until", derived.cut)
        #expect(fit.contains("no order in the next \(derived.horizon) days"))
    }

    @Test(arguments: [
        (
            "2024-10-03", 1,
            "leaves 89 of the horizon's 90 days, because the order history ends on 2024-12-31: choose a cut from 2024-01-01 to 2024-10-02, or a horizon of at most 89d"
        ),
        ("2023-12-31", 1, "is before the first order on 2024-01-01"),
        ("2024-02-30", 64, "--cut cannot be '2024-02-30': expected a date"),
    ])
    func aCutThatCannotBeTestedIsRefused(cut: String, status: Int32, advice: String) throws {
        let run = try runs.rfmd(["backtest", events, "-c", adaptive, "--cut", cut, "--horizon", "90d"], status: status)
        #expect(run.errorText.contains(advice) && run.output.isEmpty, "\(run.errorText)")
    }
    #endif

    @Test func theAdviceForALateCutUsesAConsistentHorizon() throws {
        let message = try runs.rfmd(["backtest", events, "-c", adaptive, "--cut", "2024-12-30"], status: 1).errorText
        let match = try #require(message.firstMatch(of: /of the horizon's ([0-9]+) days/))
        let days = try #require(Int64(match.1))
        let lastCut = CivilTime.text(SampleOrder("", day: SampleOrder.start + 365 - days).time).prefix(10)
        #expect(message.contains("to \(lastCut) with a horizon of \(days)d"), "\(message)")
    }

    @Test func aWarningIsEvaluatedFromTheDayItWasRaised() throws {
        // Warnings count if they are raised from day 101 to day 190. Each is raised 10 days after an order.
        let file = try shop([
            "before": [90], "first": [91], "onLastDay": [100, 120], "dayAfter": [100, 121], "last": [180],
            "after": [181], "end": [200],
        ])
        let rules = try runs.configuration("preset: none\nwarnings: [{ name: w, when: recency >= 10, cooldown: 1d }]")
        let result = try runs.result("backtest", file, "-c", rules, "--horizon", "10d")
        #expect(result.warnings == [.init(raised: 6, right: 5, estimated: [])])
    }

    #if SLOW_TESTS
    @Test func aStateGivesTheSameResultAsItsEvents() throws {
        let rules = try runs.configuration(Self.clickRules)
        let state = try runs.state(events, rules)
        for command in ["backtest", "suggest"] {
            let exact = try runs.result(command, events, "-c", rules)
            #expect(try runs.result(command, "--state", state) == exact)
        }
        let other = try runs.result("backtest", "--state", state, "-c", runs.configuration("preset: none"))
        #expect(other.ladders == [])
    }

    @Test func aStateMarksItsEstimates() throws {
        let rules = try runs.configuration(Self.clickRules.replacing("adaptive", with: "none"))
        let clicked = try runs.state(runs.write(orders.ndjson + event("click", of: 0, on: "2024-12-31")), rules)
        let result = try runs.result("backtest", "--state", clicked)
        #expect(result.estimated == [] && result.ladders?[0].estimated == ["clicks"])
        #expect(result.warnings?[0].estimated == ["clicks"])
        #expect(try runs.words("backtest", "--state", clicked).contains("(estimate: past clicks)"))
        let refunded = try runs.state(runs.write(orders.ndjson + event("refund", of: 0, on: "2024-12-31")), rules)
        #expect(try runs.result("backtest", "--state", refunded).estimated == ["refund_dates"])
    }

    @Test func rolledUpOrdersAreEstimatedOrRefused() throws {
        let file = try runs.write(SampleOrder.shop(customers: 400, days: 900).ndjson)
        let rules = try runs.configuration(
            "preset: none\nladders: [{ name: l, rungs: [{ name: a, when: orders_total > 3 && spend_total > 500 }, { name: b }] }]"
        )
        let state = try runs.state(file, rules)
        let estimate = try runs.result("backtest", "--state", state, "--horizon", "60d")
        let exact = try runs.result("backtest", file, "-c", rules, "--horizon", "60d")
        #expect(estimate.estimated == ["rolled_up_orders"] && exact.estimated == [])
        #expect(estimate.ladders == exact.ladders && estimate.auc?["frequency"] == exact.auc?["frequency"])
        #expect(abs((estimate.riskAUC ?? 0) - (exact.riskAUC ?? 1)) < 0.01)
        let refusal = try runs.rfmd(["backtest", "--state", state, "--cut", "2024-09-01"], status: 1).errorText
        #expect(refusal.contains("has rolled up the orders around 2024-09-01: use event files, or choose a cut from"))
    }

    @Test func degenerateDataIsExplained() throws {
        func expect(_ sentence: String, customers: Int64 = 150, _ days: (Int64) -> [Int64]) throws {
            let file = try shop(Dictionary(uniqueKeysWithValues: (0..<customers).map { ("c\($0)", days($0)) }))
            try runs.rfmd(["suggest", file, "-c", adaptive, "--horizon", "30d"])
            let report = try runs.words("backtest", file, "-c", adaptive, "--horizon", "30d")
            #expect(report.contains(sentence), "\(report)")
        }
        try expect("Nobody ordered again, so there is no ranking") { [2 * $0] }
        try expect("Everybody ordered again") { _ in Array(stride(from: 0, to: 150, by: 14)) }
        try expect("needs 100 customers with an order (the shop has 5)", customers: 5) { [$0, 200] }
        try expect("nothing to test yet: the orders cover 9 days") { [$0 % 10] }
        // The customers who return are exactly the most recent ones, so nothing can beat recency.
        try expect("The model is no better than recency.") { $0 < 100 ? [$0] : [$0, 180] }
    }

    @Test func suggestionsIgnoreATagThatNamesAReplacedLadder() throws {
        let tagged = try runs.configuration("preset: adaptive\ntags: [{ name: away, when: 'tier == \"lost\"' }]")
        #expect(try runs.words("suggest", events, "-c", tagged, "--horizon", "90d").contains("by_percentiles"))
    }

    @Test func whatIfFitsAStatisticThatOnlyATagNeeds() throws {
        let state = try runs.state(events, runs.configuration("preset: four-tier"))
        let tagged = try runs.configuration(
            "preset: four-tier\ntags: [{ name: big, when: 'spend(90d) >= percentile(spend(90d), 50)' }]")
        let preview = try runs.words("whatif", "--state", state, tagged)
        #expect(!preview.contains("none is in force") && preview.contains("big"), "\(preview)")
    }

    @Test func pastedProposalsAssignCustomersAsMeasured() throws {
        let result = try runs.result("suggest", events, "-c", adaptive, "--horizon", "90d")
        let proposals = try #require(result.proposals)
        let text = try runs.rfmd(["suggest", events, "-c", adaptive, "--horizon", "90d"]).outputText
        #expect(text.contains("percentiles of last year's buyers"))
        for proposal in proposals {
            let ladder = try #require(proposal.configuration)
            let rules = try runs.configuration("preset: none\n" + ladder)
            #expect(text.contains(ladder))
            #expect(try runs.rfmd(["validate", "-c", rules]).errorText.hasPrefix("Next: "))
            let measured = try runs.result("backtest", events, "-c", rules, "--horizon", "90d").ladders?.first
            #expect(measured?.rungs == proposal.rungs && measured?.separation == proposal.separation)
            #expect((0.1..<1).contains(proposal.stability ?? 0))
        }
        #expect((0.85..<1).contains(proposals[1].agreement ?? 0))
    }
    #endif
}

#if SLOW_TESTS
@Suite(
    .enabled(if: SampleOrder.dataFolder != nil, "RFMD_TEST_DATA is not set"),
    .enabled(if: TestMode.isLong, "it is slow: run `make long`"))
struct BacktestRealDataTests {
    @Test(arguments: [
        ("cdnow", "", ["1997-10-03", "1998-01-01", "1998-04-01"], 0.805, 0.025),
        ("online_retail", "same_order: add", ["2011-06-12", "2011-07-27", "2011-09-10"], 0.750, 0.08),
    ])
    func theModelBeatsRecency(shop: String, input: String, cuts: [String], minAUC: Double, maxError: Double) throws {
        let runs = try BacktestRuns()
        let data = try Command.run("python3", [Repository.root.appending(path: "Tests/Oracle/datasets.py").path, shop])
        try #require(data.status == 0, "\(data.errorText)")
        let (events, rules) = (try runs.write(data.outputText), try runs.configuration("preset: none", input: input))
        let results = try cuts.map { try runs.result("backtest", events, "-c", rules, "--cut", $0, "--horizon", "90d") }
        let auc: Double = results.map { $0.riskAUC ?? 0 }.reduce(0, +) / 3
        let error: Double = results.map { $0.calibrationError ?? 1 }.reduce(0, +) / 3
        #expect(auc >= minAUC && error <= maxError)
        #expect(results.allSatisfy { $0.betterThanRecency == true })
        for result in results {
            let ratio: Double = (result.expectedLoss ?? 0) / (result.actualLoss ?? 1)
            #expect((0.65...1.15).contains(ratio))
        }
    }
}
#endif
