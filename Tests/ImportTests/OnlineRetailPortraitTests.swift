// Runs `rfmd explore` on a real shop's orders, and compares the countries and top products that it reports with an
// independent count of the same file.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite(
    .enabled(
        if: ProcessInfo.processInfo.environment["RFMD_TEST_DATA"] != nil,
        "set RFMD_TEST_DATA to the folder that holds online_retail/"))
struct OnlineRetailPortraitTests {
    /// A Python script that counts the countries and products in the file by these rules:
    ///
    /// - Rows without a customer are left out. An order is an invoice with positive quantities.
    /// - A row with a negative quantity is a cancellation. Cancellations are applied in time order to the customer's
    ///   earlier orders that still have a balance. The script prefers an order with exactly that balance, and then one
    ///   with a larger balance, first among the orders with the product. Otherwise it takes any order. Among equal
    ///   candidates, it picks the latest. If that order is too small, it picks another for the rest.
    /// - An order that is cancelled in full does not count. Any other order counts once per product description.
    /// - A customer's country comes from their latest order, even if that order does not count.
    private static let script = """
        import collections, csv, decimal, json
        orders, returns = {}, []
        for row in csv.DictReader(open("orders.csv", encoding="utf-8")):
            customer, quantity = row["CustomerID"], int(row["Quantity"])
            if not customer:
                continue
            pence = int((abs(quantity) * decimal.Decimal(row["UnitPrice"]) * 100).quantize(1))
            if quantity < 0:
                returns.append((row["InvoiceDate"], customer, row["Description"].strip(), pence))
                continue
            order = orders.setdefault(row["InvoiceNo"], dict(
                time=row["InvoiceDate"], number=row["InvoiceNo"], customer=customer, country=row["Country"], left=0,
                isRefunded=False, products=set()))
            order["left"] += pence
            order["products"].add(row["Description"].strip())
        bought = collections.defaultdict(list)
        for order in sorted(orders.values(), key=lambda order: (order["time"], order["number"])):
            bought[order["customer"]].append(order)
        def fitting(candidates, rest):
            return [o for o in candidates if o["left"] == rest] or [o for o in candidates if o["left"] > rest]
        for time, customer, product, rest in sorted(returns, key=lambda line: line[0]):
            while rest > 0:
                earlier = [o for o in bought.get(customer, []) if o["time"] <= time and o["left"] > 0]
                if not earlier:
                    break
                with_product = [o for o in earlier if product in o["products"]]
                order = (fitting(with_product, rest) or fitting(earlier, rest) or earlier)[-1]
                part = min(rest, order["left"])
                order["left"], order["isRefunded"], rest = order["left"] - part, True, rest - part
        countries, counts, buyers = collections.Counter(), collections.Counter(), collections.defaultdict(set)
        for customer, own in bought.items():
            countries[own[-1]["country"]] += 1
            for order in own:
                if order["left"] > 0 or not order["isRefunded"]:
                    for product in order["products"]:
                        counts[product] += 1
                        buyers[product].add(customer)
        def top(size):
            return [f"{p}: {counts[p]} {len(buyers[p])}" for p in sorted(counts, key=lambda p: (-size(p), p))[:20]]
        print(json.dumps(dict(
            countries=sorted(f"{country}: {count}" for country, count in countries.items()),
            by_orders=top(counts.get), by_customers=top(lambda p: len(buyers[p])))))
        """

    @Test func countriesAndTopProductsEqualAnIndependentCount() throws {
        let folder = try TemporaryFolder()
        let commands = """
            set -e; cd '\(folder.url.path)'
            xz -dc "$RFMD_TEST_DATA/online_retail/online_retail.csv.xz" > orders.csv
            python3 '\(try folder.write(OnlineRetailPortraitTests.script, to: "count.py"))'
            """
        let count = try Command.run("bash", ["-c", commands])
        try #require(count.status == 0, "\(count.errorText)")
        let expected = try JSONDecoder().decode([String: [String]].self, from: Data(count.outputText.utf8))
        #expect(expected["countries"]?.count == 37 && expected["by_orders"]?.count == 20)

        let explorer = try RunningExplorer(
            "$RFMD explore orders.csv --currency GBP --zone Europe/London", in: folder.url)
        let portraits = try explorer.json("/v1/portraits?days=400")
        func lines(_ rows: Any?, _ counts: String...) -> [String] {
            (rows as? [[String: Any]] ?? []).map { row in
                "\(row["value"] ?? ""): \(counts.map { "\(row[$0] as? Int ?? -1)" }.joined(separator: " "))"
            }
        }
        let regions = try #require(portraits["regions"] as? [String: Any])
        #expect(regions["attribute"] as? String == "country")
        #expect(lines(regions["rows"], "customers").sorted() == expected["countries"])
        let products = try #require((portraits["dimensions"] as? [[String: Any]])?.first)
        #expect(products["name"] as? String == "product")
        for ranking in ["by_orders", "by_customers"] {
            #expect(lines(products[ranking], "orders", "customers") == expected[ranking], "\(ranking)")
        }
    }
}
#endif
