// Measures the built-in `adaptive` rules on three public data sets, and prints the results quoted in docs/presets.md.
// These rules use a churn model and statistics that are fitted to each shop. They are compared with the default rules,
// whose thresholds are fixed.
import Foundation
import Model
import Rules
import TestSupport
import Testing

@testable import Daemon

@Suite(
    .enabled(
        if: ProcessInfo.processInfo.environment["RFMD_TEST_DATA"] != nil,
        "set RFMD_TEST_DATA to the folder that holds cdnow/, online_retail/ and science/"))
struct AdaptiveOnRealShopsTests {
    /// Pairs each data file with an awk program that prints every order's customer, date (as `YYYYMMDD`) and amount.
    /// The lines of an Online Retail invoice are added up, and cancellations are left out.
    private static let shops = [
        ("cdnow/CDNOW_master.txt.xz", "NR > 1 { print $1, $2, $4 + 0 }"),
        (
            "online_retail/online_retail.csv.xz",
            """
            BEGIN { FS = "," }
            NR > 1 && $(NF-1) != "" && $(NF-4) > 0 {
                sum[$(NF-1) " " substr($(NF-3), 1, 10) " " $1] += $(NF-4) * $(NF-2)
            }
            END { for (key in sum) { split(key, part, " "); gsub("-", "", part[2]); print part[1], part[2], sum[key] } }
            """
        ),
        (
            "science/relay.csv.xz",
            #"BEGIN { FS = "," } NR > 1 { gsub("-", "", $2); print $1, substr($2, 1, 8), $3 + 0 }"#
        ),
    ]

    private func orders(_ file: String, _ program: String) throws -> [PresetShop.Event] {
        let script = #"set -o pipefail; xz -dc "$RFMD_TEST_DATA/$0" | awk "$1""#
        let result = try Command.run("bash", ["-c", script, file, program])
        try #require(result.status == 0, "\(result.errorText)")
        return try result.outputText.split(separator: "\n").map { line in
            let cells = line.split(separator: " ")
            guard let date = Int64(cells[1]), let amount = Double(cells[2]) else {
                throw CocoaError(.fileReadCorruptFile)
            }
            let day = CivilTime.day(year: date / 10_000, month: date / 100 % 100, day: date % 100)
            return PresetShop.Event(String(cells[0]), day: day, cents: Int64((amount * 100).rounded()))
        }
    }

    /// Outcome counts for one type of warning. A raised warning is counted only if its prediction horizon ends within
    /// the data set.
    private struct Outcomes: CustomStringConvertible {
        var raised = 0.0
        /// The number of warnings that proved correct: the customer placed no order within the horizon.
        var right = 0.0
        /// The expected number of correct warnings, which is the sum of their churn risks.
        var predicted = 0.0

        var description: String { "\(Int(raised)) raised, \(right / raised) right, \(predicted / raised) predicted" }
    }

    @Test func tiersAreBalancedAndStableAndWarningsAreRight() throws {
        var rates: [(fixed: Double, adaptive: Double)] = []
        for (file, program) in Self.shops {
            let orders = try orders(file, program)
            let days = Dictionary(grouping: orders, by: \.customer).mapValues { $0.map(\.day).sorted() }
            let today = try #require(orders.map(\.day).max())
            let years = Double(days.values.reduce(0) { $0 + today - $1[0] }) / 365.25
            func isTierChange(_ effect: Effect) -> Bool {
                effect.kind == .rungChanged && effect.from != nil && effect.name.elementsEqual("tier".utf8)
            }
            var changes = (fixed: 0.0, adaptive: 0.0)
            let fit = try PresetShop("", orders, today: today) { if isTierChange($0) { changes.fixed += 1 } }
                .fit(for: Configuration.adaptive.rules)
            let horizon = try #require(fit.model).horizon
            var warnings: [String: Outcomes] = [:]
            let shop = try PresetShop("preset: adaptive", fit: fit, orders, today: today) { effect in
                if isTierChange(effect) { changes.adaptive += 1 }
                let day = effect.decidedAt / CivilTime.millisecondsPerDay
                guard effect.kind == .warningRaised, day + horizon <= today else { return }
                let name = String(decoding: effect.name, as: UTF8.self)
                let ordersAgain = days[String(decoding: effect.customer, as: UTF8.self)]?
                    .contains { (day..<day + horizon).contains($0) }
                warnings[name, default: Outcomes()].raised += 1
                warnings[name]?.right += ordersAgain == true ? 0 : 1
                warnings[name]?.predicted += Double(effect.scores?[.churnRisk] ?? 0) / 1e6
            }
            let shares = Dictionary(grouping: shop.rungs.values) { $0 }.mapValues {
                Double($0.count) / Double(days.count)
            }
            rates.append((changes.fixed / years, changes.adaptive / years))
            print(file, "horizon", horizon, "changes", rates[rates.count - 1], shares, warnings)

            #expect(shares.count == 4 && shares.values.allSatisfy { $0 >= 0.02 }, "\(file): \(shares)")
            #expect(warnings["slipping", default: Outcomes()].raised >= 100, "\(file)")
            for (name, outcomes) in warnings where outcomes.raised >= 100 {
                let (precision, risk) = (outcomes.right / outcomes.raised, outcomes.predicted / outcomes.raised)
                #expect(precision >= 0.55 && abs(precision - risk) <= 0.12, "\(file), \(name): \(outcomes)")
            }
        }
        let (fixed, adaptive) = (rates.reduce(0) { $0 + $1.fixed }, rates.reduce(0) { $0 + $1.adaptive })
        #expect(adaptive <= 0.6 * fixed, "\(rates)")
    }
}
