// Runs short scenarios through `rfmd replay` and checks the resulting customers. The records in each scenario are
// typical of what real shops send.
import Foundation
import TestSupport
import Testing

/// A list of records and the expected state afterwards.
struct ShopScenario: Sendable, CustomStringConvertible {
    var name: String
    var inputOptions = ""
    var extraConfiguration = ""
    var records: [String]
    var until: String?
    /// Maps each customer id to "orders spend lifecycle", or to "nobody" if the customer must not exist.
    var customers: [String: String]
    var rejected = 0
    var duplicates = 0
    /// The expected `overdue` warnings, each as a customer id and a time.
    var raised: [String] = []

    var description: String { name }
}

private func record(_ type: String, _ event: String, _ customer: String, _ day: String, _ extraFields: String = "")
    -> String
{
    let time = day.contains("T") ? day : "\(day)T10:00:00Z"
    return
        "{\"type\":\"\(type)\",\"event_id\":\"\(event)\",\"customer_id\":\"\(customer)\",\"occurred_at\":\"\(time)\"\(extraFields)}"
}

/// `amount` is raw JSON: either a quoted string or a number.
private func purchase(
    _ event: String, _ customer: String, _ order: String, _ day: String, _ amount: String, _ currency: String? = nil
) -> String {
    let money = currency.map { ",\"currency\":\"\($0)\"" } ?? ""
    return record("purchase", event, customer, day, ",\"order_id\":\"\(order)\",\"amount\":\(amount)\(money)")
}

private func refund(
    _ event: String, _ customer: String, _ order: String, _ day: String, _ amount: String? = nil,
    _ currency: String? = nil
) -> String {
    let money = (amount.map { ",\"amount\":\($0)" } ?? "") + (currency.map { ",\"currency\":\"\($0)\"" } ?? "")
    return record("refund", event, customer, day, ",\"order_id\":\"\(order)\"\(money)")
}

private func click(_ event: String, _ customer: String, _ day: String) -> String {
    record("click", event, customer, day)
}

private let euros = "money: { currency: USD, rates: { EUR: \"1.08\", JPY: \"0.007\" } }"

private let scenarios: [ShopScenario] = [
    // Individual orders are retained for 400 days.
    ShopScenario(
        name: "the lines of a seven-month-old order add up to one order", inputOptions: "same_order: add",
        records: [click("k1", "bo", "2025-12-01")]
            + (1...3).map { purchase("l\($0)", "ida", "7", "2025-05-05", "20.00") }
            + [purchase("l2", "ida", "7", "2025-05-05", "20.00")],
        customers: ["ida": "1 60.00 churned"], duplicates: 1),
    ShopScenario(
        name: "a refund applies to an order that is years old",
        records: [
            click("k1", "bo", "2025-12-01"), purchase("p1", "ida", "7", "2022-05-05", "100.00"),
            refund("r1", "ida", "7", "2022-05-09", "100.00"), refund("r2", "jon", "8", "2022-05-09", "30.00"),
            purchase("p2", "jon", "8", "2022-05-05", "100.00"),
        ], customers: ["ida": "0 0.00 prospect", "jon": "1 70.00 churned"]),
    ShopScenario(
        name: "orders that are resent after six months, and again a year later, are duplicates",
        records: [
            purchase("p1", "ida", "7", "2024-01-05", "30.00"), purchase("p2", "ida", "8", "2024-02-05", "30.00"),
            click("k1", "ida", "2024-07-10"), purchase("p1", "ida", "7", "2024-01-05", "30.00"),
            click("k2", "ida", "2025-07-10"), purchase("p1", "ida", "7", "2024-01-05", "30.00"),
            purchase("p2", "ida", "8", "2024-02-05", "30.00"),
        ], customers: ["ida": "2 60.00 churned"], duplicates: 3),
    ShopScenario(
        name: "a resent rolled-up order is a duplicate, but a later order is new",
        records: [
            purchase("p1", "ida", "7", "2022-01-05", "30.00"), purchase("p2", "ida", "8", "2022-03-05", "30.00"),
            click("k1", "ida", "2024-07-10"), purchase("p2", "ida", "8", "2022-03-05", "30.00"),
            purchase("p1", "ida", "7", "2022-01-05", "30.00"), purchase("p3", "ida", "9", "2022-06-05", "40.00"),
        ], customers: ["ida": "3 100.00 churned"], duplicates: 2, raised: ["ida 2024-07-10T10:00:00.000Z"]),
    ShopScenario(
        name: "refunds apply after four months and after a year",
        records: [
            purchase("p1", "ida", "7", "2024-01-10", "100.00"), purchase("p2", "jon", "8", "2024-01-10", "100.00"),
            purchase("p3", "kim", "9", "2024-01-10", "100.00"), refund("r1", "ida", "7", "2024-05-08", "100.00"),
            refund("r2", "jon", "8", "2024-05-08", "40.00"), refund("r3", "kim", "9", "2025-02-12"),
        ], customers: ["ida": "0 0.00 prospect", "jon": "1 60.00 churned", "kim": "0 0.00 prospect"]),
    ShopScenario(
        name: "a refunded order counts if it is paid again, but not if it is only resent",
        records: [
            purchase("p1", "ida", "7", "2025-03-03", "100.00"), refund("r1", "ida", "7", "2025-03-04", "100.00"),
            purchase("p2", "ida", "7", "2025-03-05", "80.00"), purchase("p2", "ida", "7", "2025-03-05", "80.00"),
            purchase("p3", "jon", "8", "2025-03-03", "100.00"), refund("r2", "jon", "8", "2025-03-06"),
            purchase("p3", "jon", "8", "2025-03-03", "100.00"), purchase("p4", "jon", "8", "2025-03-05", "100.00"),
        ], customers: ["ida": "1 80.00 new", "jon": "0 0.00 prospect"], duplicates: 3),

    // Amounts and currencies.
    ShopScenario(
        name: "partial refunds of a foreign-currency order leave no rounding remainder", extraConfiguration: euros,
        records: [purchase("p1", "ida", "7", "2025-03-03", "\"10.00\"", "EUR")]
            + ["3.29", "3.29", "3.42"].enumerated().map { refund("r\($0)", "ida", "7", "2025-03-04", $1, "EUR") }
            + [
                purchase("p2", "jon", "8", "2025-03-03", "10.01", "EUR"),
                refund("r8", "jon", "8", "2025-03-04", "3.00", "EUR"),
            ],
        customers: ["ida": "0 0.00 prospect", "jon": "1 7.57 new"]),
    ShopScenario(
        name: "a refund without a currency uses its order's currency, even if it arrives first",
        extraConfiguration: euros,
        records: [
            purchase("p1", "ida", "7", "2025-03-03", "100.00", "EUR"), refund("r1", "ida", "7", "2025-03-05", "100.00"),
            refund("r2", "jon", "8", "2025-03-05", "40"), purchase("p2", "jon", "8", "2025-03-03", "100", "JPY"),
            purchase("p3", "kim", "9", "2025-03-05", "100.00"), refund("r3", "kim", "9", "2025-03-05", "40.00"),
            purchase("p4", "lea", "6", "2025-03-05", "100.00", "EUR"),
            refund("r4", "lea", "6", "2025-03-05", "54.00", "USD"),
        ],
        customers: ["ida": "0 0.00 prospect", "jon": "1 0.42 new", "kim": "1 60.00 new", "lea": "1 54.00 new"]),
    ShopScenario(
        name: "amounts may have floating-point noise or trailing zeros, and refunds may be negative",
        extraConfiguration: euros,
        records: [
            purchase("p1", "ida", "7", "2025-03-03", "29.970000000000002"),
            purchase("p2", "jon", "8", "2025-03-03", "59.699999999999996"),
            purchase("p3", "kim", "9", "2025-03-03", "\"705.00\"", "JPY"),
            purchase("p4", "lea", "6", "2025-03-03", "\"12.5000\""),
            purchase("p5", "mia", "5", "2025-03-03", "100.00"), refund("r5", "mia", "5", "2025-03-04", "\"-23.45\""),
            purchase("p6", "nat", "4", "2025-03-03", "\"12.345\""), purchase("p7", "nat", "3", "2025-03-03", "-1"),
        ],
        customers: [
            "ida": "1 29.97 new", "jon": "1 59.70 new", "kim": "1 4.94 new", "lea": "1 12.50 new", "mia": "1 76.55 new",
            "nat": "nobody",
        ], rejected: 2),
    ShopScenario(
        name: "a refund that lists products refunds only those products", inputOptions: "format: segment",
        records: ["ida", "jon", "kim"].flatMap { customer in
            let products = [
                "ida": ",\"products\":[{\"price\":10.0,\"quantity\":2,\"name\":\"a ] \\\" {\"},{\"price\":\"0.50\"}]",
                "jon": ",\"products\":[]", "kim": ",\"total\":5,\"products\":[{\"price\":10.0}]",
            ]
            func call(_ event: String, _ extraFields: String) -> String {
                "{\"type\":\"track\",\"event\":\"Order \(event)\",\"messageId\":\"\(event)\",\"userId\":\"\(customer)\",\"timestamp\":\"2025-03-03T10:00:00Z\",\"properties\":{\"order_id\":\"7\"\(extraFields)}}"
            }
            return [call("Completed", ",\"total\":90.0"), call("Refunded", products[customer] ?? "")]
        }, customers: ["ida": "1 69.50 new", "jon": "0 0.00 prospect", "kim": "1 85.00 new"]),

    // Placeholder or implausible timestamps and customer ids.
    ShopScenario(
        name: "placeholder timestamps such as the epoch are rejected",
        records: [
            purchase("p1", "ida", "7", "1970-01-01T00:00:00Z", "20.00"),
            purchase("p2", "ida", "8", "1900-01-01T00:00:00Z", "20.00"),
            purchase("p3", "ida", "9", "1970-01-01T00:00:00+08:00", "20.00"),
            purchase("p4", "ida", "6", "2025-03-03", "20.00"),
        ], customers: ["ida": "1 20.00 new"], rejected: 3),
    ShopScenario(
        name: "placeholder customer ids are rejected",
        records: ["undefined", "null", "0", "NULL", "None", "", "00000000-0000-0000-0000-000000000000", "nullo"].map {
            purchase("p1", $0, "7", "2025-03-03", "20.00")
        }, customers: ["undefined": "nobody", "null": "nobody", "0": "nobody", "nullo": "1 20.00 new"], rejected: 7),
    ShopScenario(
        name: "a timestamp in the far future does not advance the clock",
        records: [
            purchase("p1", "ida", "7", "2025-03-03", "20.00"), click("k1", "jon", "2190-01-01"),
            purchase("p2", "ida", "8", "2025-03-05", "20.00"),
        ], until: "2025-03-06T10:00:00Z", customers: ["ida": "2 40.00 active", "jon": "nobody"], rejected: 1),

    // The default warnings.
    ShopScenario(
        name: "three orders in one evening do not establish a purchase interval",
        records: (0...2).map { purchase("p\($0)", "ida", "\($0)", "2025-03-03T19:0\($0):00Z", "15.00") },
        until: "2025-05-30T19:00:00Z", customers: ["ida": "3 45.00 active"]),
    ShopScenario(
        name: "a weekly customer is overdue after three weeks, and a daily customer after two weeks",
        records: (1...3).flatMap {
            [
                purchase("p\($0)", "ida", "\($0)", "2025-03-\(7 * $0 < 10 ? "0" : "")\(7 * $0)", "15.00"),
                purchase("q\($0)", "jon", "\($0)", "2025-03-2\($0)", "15.00"),
            ]
        }, until: "2025-04-12T10:00:00Z", customers: ["ida": "3 45.00 active", "jon": "3 45.00 active"],
        raised: ["ida 2025-04-11T10:00:00.001Z", "jon 2025-04-06T10:00:00.001Z"]),
]

#if SLOW_TESTS
@Suite struct ShopScenarioTests {
    @Test(arguments: scenarios)
    func scenarioProducesTheExpectedCustomers(scenario: ShopScenario) throws {
        let folder = try TemporaryFolder()
        let topic = "{ topic: shop\(scenario.inputOptions.isEmpty ? "" : ", \(scenario.inputOptions)") }"
        let configuration = try folder.write(
            "kafka: { bootstrap: b }\ninputs: [ \(topic) ]\n\(scenario.extraConfiguration)\n", to: "rfmd.yaml")
        let events = try folder.write(scenario.records.joined(separator: "\n"), to: "events.ndjson")
        let state = folder.url("state.ndjson")
        let until = scenario.until.map { ["--until", $0] } ?? []
        let run = try Command.run(
            try Repository.binary(),
            ["replay", "--config", configuration, "--state", state.path] + until + [events])
        #expect(run.status == 0, "\(run.errorText)")

        var actual: [String: String] = [:]
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        for line in try String(contentsOf: state, encoding: .utf8).split(separator: "\n") {
            let customer = try decoder.decode(Customer.self, from: Data(line.utf8))
            actual[customer.customerId] = "\(customer.ordersTotal) \(customer.spendTotal) \(customer.lifecycle)"
        }
        for (name, expected) in scenario.customers {
            #expect(actual[name] ?? "nobody" == expected, "\(name)\n\(run.errorText)")
        }
        let counts = try #require(run.errorText.split(separator: "\n").last)
        #expect(
            counts.contains("\"duplicates\":\(scenario.duplicates),\"rejected\":\(scenario.rejected),"),
            "\(run.errorText)")
        let raised = try run.outputText.split(separator: "\n").map {
            try decoder.decode(EmittedEvent.self, from: Data($0.utf8))
        }
        .filter { $0.type == "rfm.churn.warning.raised.v1" && $0.data.warning == "overdue" }
        #expect(raised.map { "\($0.subject) \($0.time)" }.sorted() == scenario.raised)
    }

    private struct Customer: Decodable {
        var customerId: String
        var ordersTotal: Int
        var spendTotal: String
        var lifecycle: String
    }

    private struct EmittedEvent: Decodable {
        var type: String
        var subject: String
        var time: String
        var data: EventData
    }

    private struct EventData: Decodable {
        var warning: String?
    }
}
#endif
