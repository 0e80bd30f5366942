// Measures the built-in `adaptive` rules on public data sets, and prints the results quoted in
// docs/development/details/presets.md.
// These rules use a churn model and statistics that are fitted to each shop. They are compared with the default rules,
// whose thresholds are fixed.
import Foundation
import Model
import Rules
import TestSupport
import Testing

@testable import Config

#if SLOW_TESTS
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
        ("science/relay.csv.xz", science),
    ]
    private static let science = #"BEGIN { FS = "," } NR > 1 { gsub("-", "", $2); print $1, substr($2, 1, 8), $3 + 0 }"#

    /// The last day of each shop's fit, as `YYYYMMDD`.
    private static let cuts: [(String, Int64)] = [
        ("cdnow", 19_970_709), ("giftware", 20_100_420), ("donors", 20_040_831), ("essec", 20_131_231),
        ("grocery", 20_070_226), ("relay", 20_090_630),
    ]

    private func day(_ date: Int64) -> Int64 {
        CivilTime.day(year: date / 10_000, month: date / 100 % 100, day: date % 100)
    }

    private func orders(_ file: String, _ program: String) throws -> [PresetShop.Event] {
        let script = #"set -o pipefail; xz -dc "$RFMD_TEST_DATA/$0" | awk "$1""#
        let result = try Command.run("bash", ["-c", script, file, program])
        try #require(result.status == 0, "\(result.errorText)")
        return try result.outputText.split(separator: "\n").map { line in
            let cells = line.split(separator: " ")
            guard let date = Int64(cells[1]), let amount = Double(cells[2]) else {
                throw CocoaError(.fileReadCorruptFile)
            }
            return PresetShop.Event(String(cells[0]), day: day(date), cents: Int64((amount * 100).rounded()))
        }
    }

    /// Returns the days of each customer's warnings, without those that came once they were lost.
    private func warnings(_ orders: [PresetShop.Event], _ fit: Fit, until end: Int64) throws -> [String: [Int64]] {
        var (warned, lost) = ([String: [Int64]](), [String: Bool]())
        _ = try PresetShop("preset: adaptive", fit: fit, orders, today: end) { effect in
            let customer = String(decoding: effect.customer, as: UTF8.self)
            if effect.kind == .rungChanged && effect.name.elementsEqual("tier".utf8) {
                lost[customer] = effect.to.elementsEqual("lost".utf8)
            } else if effect.kind == .warningRaised && lost[customer] != true {
                warned[customer, default: []].append(effect.decidedAt / CivilTime.millisecondsPerDay)
            }
        }
        return warned
    }

    private func checkRegulars(_ fit: Fit, _ shop: String) throws {
        for months in [1, 3, 12] as [Int64] {
            let days = (0..<6).map { 1 + $0 * months }.map {
                CivilTime.day(year: 2015 + $0 / 12, month: 1 + $0 % 12, day: 3)
            }
            let warned = try warnings(days.map { .init("c", day: $0) }, fit, until: days[5] + 600)["c"]
            let first = try #require(warned?.first { $0 > days[1] }, "\(shop), every \(months) months")
            #expect(first > days[5] + 30 * months && first <= days[5] + 120 * months, "\(shop), every \(months) months")
        }
    }

    @Test func warningsReachTheMoneyAndSparePunctualBuyers() throws {
        var precisions: [Double] = []
        for (shop, date) in Self.cuts {
            let (file, program) = shop == "cdnow" ? Self.shops[0] : ("science/\(shop).csv.xz", Self.science)
            let (orders, cut) = (try orders(file, program), day(date))
            let end = try #require(orders.map(\.day).max())
            let fit = try PresetShop("preset: adaptive", orders.filter { $0.day <= cut }, today: cut).fit()
            let horizon = ["donors", "essec"].contains(shop) ? 365 : try #require(fit.model).horizon
            let warned = try warnings(orders, fit, until: end)
            var (raised, right, gone, reached) = (0.0, 0.0, 0.0, 0.0)
            for (customer, own) in Dictionary(grouping: orders, by: \.customer) {
                let days = own.map(\.day).sorted()
                for (last, next) in zip(days, days.dropFirst() + [.max]) {
                    let first = warned[customer]?.first { $0 > last && $0 <= next }
                    if let first, first > cut, first + horizon <= end {
                        raised += 1
                        right += next > first + horizon ? 1 : 0
                    }
                    guard next == .max, last <= cut, own.count > 1 else { continue }
                    let spend = Double(own.filter { $0.day > cut - 365 }.compactMap(\.cents).reduce(0, +))
                    gone += spend
                    reached += first == nil ? 0 : spend
                }
            }
            print(shop, "precision", right / raised, "recall", reached / gone)
            precisions.append(right / raised)
            #expect(reached / gone >= 0.85, "\(shop)")
            try checkRegulars(fit, shop)
        }
        #expect(precisions.reduce(0, +) / Double(precisions.count) >= 0.6, "\(precisions)")
    }

    @Test func tiersAreBalancedAndStable() throws {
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
            let shop = try PresetShop("preset: adaptive", fit: fit, orders, today: today) { effect in
                if isTierChange(effect) { changes.adaptive += 1 }
            }
            let shares = Dictionary(grouping: shop.rungs.values) { $0 }.mapValues {
                Double($0.count) / Double(days.count)
            }
            rates.append((changes.fixed / years, changes.adaptive / years))
            print(file, "horizon", horizon, "changes", rates[rates.count - 1], shares)

            #expect(shares.count == 4 && shares.values.allSatisfy { $0 >= 0.02 }, "\(file): \(shares)")
        }
        let (fixed, adaptive) = (rates.reduce(0) { $0 + $1.fixed }, rates.reduce(0) { $0 + $1.adaptive })
        #expect(adaptive <= 0.6 * fixed, "\(rates)")
    }
}
#endif
