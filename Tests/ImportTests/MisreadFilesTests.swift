// Runs rfmd on the small files that earlier versions misread. They are in `cases/files`, beside the folder that
// `RFMD_TEST_DATA` names, and the README there is the source of every expected result.
import Foundation
import TestSupport
import Testing

private let folder = SampleOrder.dataFolder.map { "\($0)/../cases/files" }.flatMap {
    FileManager.default.fileExists(atPath: $0) ? $0 : nil
}

#if SLOW_TESTS
@Suite(.enabled(if: folder != nil, "set RFMD_TEST_DATA to a folder beside cases/files"))
struct MisreadFilesTests {
    private let scratch: TemporaryFolder

    init() throws { scratch = try TemporaryFolder() }

    private func path(_ file: String) -> String { "\(folder ?? "")/\(file)" }

    /// Imports a file, and writes its events to standard output and its report to standard error.
    private func run(_ path: String, _ options: [String] = []) throws -> Command {
        // An explicit configuration keeps the test independent of this machine's settings in /etc.
        let config = options.contains("-c") ? [] : ["-c", try scratch.write("time: { zone: UTC }\n", to: "rfmd.yaml")]
        let currency = options.contains("--currency") ? [] : ["--currency", "EUR"]
        return try Command.run(
            Repository.binary(), ["import", path, "--zone", "UTC", "-o", "-"] + config + currency + options)
    }

    private func objects(_ lines: String) throws -> [[String: Any]] {
        try lines.split(separator: "\n").map {
            try #require(try JSONSerialization.jsonObject(with: Data($0.utf8)) as? [String: Any])
        }
    }

    /// Sums up the orders that are left after refunds, as in `5 of 3, EUR 233.00` for five orders of three customers.
    private func summary(_ result: Command) throws -> String {
        try #require(result.status == 0, "\(result.errorText)")
        func cents(_ value: Any?) -> Int { Int((value as? String ?? "0").replacing(".", with: "")) ?? 0 }
        var (count, customers, sums) = (0, Set<String?>(), [String: Int]())
        for order in try objects(result.outputText) where order["status"] as? String == "counts" {
            let left = cents(order["amount"]) - cents(order["returned"])
            if left == 0 && cents(order["returned"]) > 0 { continue }
            count += 1
            customers.insert(order["customer_id"] as? String)
            sums[order["currency"] as? String ?? "", default: 0] += left
        }
        let totals = sums.map { "\($0) \(String(format: "%d.%02d", $1 / 100, $1 % 100))" }.sorted()
        return "\(count) of \(customers.count), \(totals.joined(separator: " + "))"
    }

    /// Checks the result of an import. If there is an `answer`, the import may first stop and name those options.
    private func check(_ path: String, _ expected: String, answer: [String]) throws {
        let currency = expected.contains("CNY") ? ["--currency", "CNY"] : []
        var result = try run(path, currency)
        if result.status != 0 && !answer.isEmpty {
            let advice = answer.map { $0.hasPrefix("--") ? $0 : "'\($0)'" }.joined(separator: " ")
            #expect(result.errorText.contains(advice) && result.output.isEmpty, "\(result.errorText)")
            result = try run(path, currency + answer)
        }
        #expect(try summary(result) == expected)
    }

    // MARK: Orders

    private static let orders: [(file: String, expected: String, answer: [String])] = [
        ("unit-price-named-amount.csv", "8 of 3, EUR 645.00", ["--amount", "valor_venda", "--quantity", "quantidade"]),
        ("payment-below-order-amount.csv", "5 of 3, EUR 233.00", ["--amount", "Payment"]),
        ("total-and-net-amount.csv", "5 of 3, EUR 233.00", ["--amount", "Net amount"]),
        ("discount-price.csv", "5 of 3, EUR 233.00", []),
        ("paid-is-net-of-refund.csv", "4 of 2, EUR 394.50", []),
        ("orders-and-prospects.xlsx", "5 of 3, EUR 233.00", []),
        ("presentment-currency.csv", "5 of 3, EUR 203.00 + USD 30.00", ["--currency-column", "Presentment Currency"]),
        ("orders-and-items", "5 of 3, EUR 267.50", []),
        ("wechat-merchant-bill.csv", "5 of 3, CNY 223.00", []),
        ("money-in-and-out.csv", "5 of 3, CNY 233.00", []),
        ("backorder-date.csv", "5 of 3, EUR 233.00", []),
        ("date-with-weekday.csv", "5 of 3, CNY 233.00", []),
        ("item-refunds", "4 of 2, EUR 185.00", []),
        ("refunds-without-customer", "4 of 2, EUR 185.00", []),
        ("returns-with-customer", "5 of 3, EUR 190.00", []),
        ("returns-marked-yes.xlsx", "3 of 2, CNY 143.00", []),
        ("orders-and-payments", "5 of 3, EUR 233.00", []),
        ("price-in-products", "5 of 3, EUR 233.00", []),
    ]

    @Test(arguments: orders) func ordersAreRight(file: String, expected: String, answer: [String]) throws {
        try check(path(file), expected, answer: answer)
    }

    @Test func lateRowsAreRead() throws {
        let script = try Command.run("env", ["-C", scratch.url.path, "python3", path("late-rows.py")])
        try #require(script.status == 0, "\(script.errorText)")
        try check(scratch.url("late-payment.csv").path, "1100 of 100, EUR 53750.00", answer: ["--amount", "Payment"])
        try check(scratch.url("late-refunds.csv").path, "5050 of 100, EUR 252000.00", answer: [])
    }

    @Test(arguments: [
        ("symbol-against-currency.csv", "'€30.00' in 'Total', row 3, contradicts 'GBP'"),
        ("no-customer.csv", "otherwise the export needs a customer column)"),
        ("orders-indented.json", "is JSON"),
    ])
    func refusalsSayWhy(file: String, reason: String) throws {
        let result = try run(path(file))
        #expect(result.status == 1 && result.errorText.contains(reason), "\(result.errorText)")
        #expect(result.output.isEmpty && !result.errorText.contains("perhaps"))
    }

    @Test func thePurchaseOrdersDateIsTheTime() throws {
        let days = try objects(try run(path("backorder-date.csv")).outputText).map {
            ($0["occurred_at"] as? String)?.prefix(10)
        }
        #expect(days == ["2025-03-14", "2025-03-15", "2025-04-16", "2025-05-17", "2025-06-18"])
    }

    @Test func furtherItemsKeepTheirProducts() throws {
        let result = try run(path("item-rows-without-date.csv"), ["-c", path("products.yaml")])
        #expect(try summary(result) == "5 of 3, EUR 233.00")
        let withTwo = try objects(result.outputText).filter { ($0["product"] as? [String])?.count == 2 }
        #expect(withTwo.map { $0["order_id"] as? String } == ["9002", "9005"])
    }

    @Test func aSharedNumberSurvivesAReplay() throws {
        let events = try scratch.write(try run(path("number-shared-by-two-customers.csv")).outputText, to: "events")
        let config = try scratch.write("money: { currency: EUR }\nidentity: {}\n", to: "replay.yaml")
        let state = scratch.url("state")
        let replay = try Command.run(
            Repository.binary(), ["replay", "--config", config, "--state", state.path, events])
        try #require(replay.status == 0, "\(replay.errorText)")
        let customer = try objects(try String(contentsOf: state, encoding: .utf8)).first {
            $0["customer_id"] as? String == "K01"
        }
        #expect(
            customer?["orders_total"] as? Int == 4 && customer?["spend_total"] as? String == "69.00",
            "\(customer ?? [:])")
    }

    @Test func theReportNamesTheRefundedOrderOfAReusedNumber() throws {
        let report = try run(path("returns-of-a-reused-number")).errorText
        #expect(report.contains("2 orders have the number 101, and the one of 2024-03-14 was refunded"), "\(report)")
    }

    // MARK: Consents and other attributes

    private func profiles(_ file: String, _ name: String) throws -> (values: [String: Any], report: String) {
        let result = try run(path("four-orders.csv"), ["--customers", path(file), "-c", path("consent.yaml")])
        try #require(result.status == 0, "\(result.errorText)")
        var values: [String: Any] = [:]
        for event in try objects(result.outputText) where event["type"] as? String == "profile" {
            values[event["customer_id"] as? String ?? ""] = (event["attributes"] as? [String: Any])?[name]
        }
        return (values, result.errorText)
    }

    @Test(arguments: ["unsubscribed-column", "o-and-x", "with-unsubscribe-date", "unknown-word"])
    func twoCustomersRefuse(file: String) throws {
        let consents = try profiles("consent-\(file).csv", "marketing").values
        #expect(consents.filter { $0.value as? Bool == false }.keys.sorted() == ["C2", "C4"])
    }

    @Test func truncatedPhoneNumbersAreDroppedAndCounted() throws {
        let (phones, report) = try profiles("phones-and-birth-dates.csv", "phone")
        #expect(phones.count == 2 && !"\(phones)".contains("E+"))
        #expect(report.contains("'Phone'; 2 unusable values dropped") && report.contains("--dates"), "\(report)")
    }

    // MARK: Recipients

    /// Returns the report with single spaces between its words.
    private func measure(_ file: String) throws -> String {
        let options = ["--zone", "UTC", "--currency", "EUR", "--for", "4d"]
        let result = try Command.run(
            Repository.binary(), ["campaigns", "measure", path(file), path("four-orders.csv")] + options)
        return (result.errorText + result.outputText).split(separator: " ").joined(separator: " ")
    }

    @Test func aFlagMarksTheControlGroup() throws {
        // C2 bought within the four days, and C4 did not. Both recipients bought.
        let report = try measure("recipients-holdout-flag.csv")
        #expect(report.contains("holdout 2 - 2 1 ") && report.contains("action 2 - 2 2 "), "\(report)")
    }

    @Test func theSendDateIsTheDate() throws {
        let report = try measure("recipients-two-dates.csv")
        #expect(report.contains("'Send date' is the date"), "\(report)")
        #expect(report.contains("holdout 2 - 2 2 ") && report.contains("coupon 2 - 2 2 "), "\(report)")
    }
}
#endif
