// Imports half a million rows from a real shop, and compares the report and the customers with independent sums.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite(
    .enabled(
        if: ProcessInfo.processInfo.environment["RFMD_TEST_DATA"] != nil,
        "set RFMD_TEST_DATA to the folder that holds online_retail/"))
struct OnlineRetailTests {
    /// A Python script that computes the expected sums. It keeps one balance for each customer instead of matching
    /// returns with orders. A return is capped at that balance. The script prints the reconciliation lines, and then
    /// each customer's spend.
    private static let script = """
        import collections, csv, decimal
        lines = collections.defaultdict(lambda: [0, 0])
        def book(line, amount, rows=1):
            lines[line][0] += rows
            lines[line][1] += amount
        placed, named, balances = {}, [], {}
        for row in csv.DictReader(open("online_retail.csv", encoding="utf-8")):
            quantity, customer = int(row["Quantity"]), row["CustomerID"].removesuffix(".0")
            amount = (quantity * decimal.Decimal(row["UnitPrice"])).quantize(decimal.Decimal("0.01"))
            book("in the files", amount)
            if not customer:
                book("left out, no customer", amount)
            elif quantity < 0:
                named.append((row["InvoiceDate"], True, customer, amount))
            else:
                named.append((placed.setdefault(row["InvoiceNo"], row["InvoiceDate"]), False, customer, amount))
        for _, is_return, customer, amount in sorted(named, key=lambda line: line[:2]):
            if not is_return:
                balances[customer] = balances.get(customer, 0) + amount
                book("imported as orders", amount)
            elif customer not in balances:
                book("left out, refund of an order that is not in the files", amount)
            else:
                taken = max(amount, -balances[customer])
                balances[customer] += taken
                book("imported as refunds", taken, taken == amount)
                book("left out, a refund that exceeds the amount purchased", amount - taken, taken != amount)
        for line, (rows, amount) in lines.items():
            print(rows, amount, line)
        print()
        for customer, balance in balances.items():
            print(customer, abs(balance))
        """

    @Test func reportAndCustomersMatchIndependentSums() throws {
        let folder = try TemporaryFolder()
        let config = try folder.write(
            """
            kafka: { bootstrap: "localhost:9092" }
            inputs: [ { topic: events } ]
            time: { clock: event }
            money: { currency: GBP }
            """, to: "rfmd.yaml")
        let commands = """
            set -e -o pipefail; cd '\(folder.url.path)'; rfmd='\(try Repository.binary())'
            xz -dc "$RFMD_TEST_DATA/online_retail/online_retail.csv.xz" > online_retail.csv
            "$rfmd" import -c '\(config)' online_retail.csv --zone UTC -o orders.ndjson > report
            "$rfmd" replay --config '\(config)' --state state orders.ndjson > /dev/null
            python3 '\(try folder.write(OnlineRetailTests.script, to: "sums.py"))'
            """
        let result = try Command.run("bash", ["-c", commands])
        try #require(result.status == 0, "\(result.errorText)")
        let expected = result.outputText.split(separator: "\n\n").map {
            Set($0.split(separator: "\n").map(String.init))
        }
        let report = try String(contentsOf: folder.url("report"), encoding: .utf8)
        let lines = report.split(separator: "\n").drop { $0 != "Reconciliation" }.dropFirst(2).prefix {
            $0.first == " "
        }
        .map { $0.prefix { $0 != ":" }.split(separator: " ").joined(separator: " ") }
        #expect(Set(lines) == expected[0], "\(report)")
        let states = try String(contentsOf: folder.url("state"), encoding: .utf8).split(separator: "\n")
        let spend = Set(
            states.compactMap { $0.firstMatch(of: #/"customer_id":"(\d+)".*"spend_total":"([^"]*)"/#) }.map {
                "\($0.1) \($0.2)"
            })
        #expect(spend.count == 4_339 && spend.contains("15098 649.50"))
        #expect(spend.symmetricDifference(expected[1]).sorted().prefix(6) == [])
    }
}
#endif
