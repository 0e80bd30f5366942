// Checks the overview's statements on Online Retail against sums that a Python script takes from the same file.
// The script also adds up the lines of each invoice, so that rfmd has to read only a twentieth of the rows.
import Foundation
import TestSupport
import Testing

#if SLOW_TESTS
@Suite(.enabled(if: ProcessInfo.processInfo.environment["RFMD_TEST_DATA"] != nil, "set RFMD_TEST_DATA"))
struct RetailOverviewTests {
    private struct Expected: Decodable {
        /// The part of 1 to 8 December against 1 to 8 November, or "", for each customer who never returned anything.
        let parts: [String: String]
        /// The guests' revenue in the last 30 whole days, and the growth of the whole file's.
        let guests: Double
        let growth: Double
        /// Norway's revenue in the last 90 whole days.
        let norway: Double
    }

    private static let script = """
        import collections, csv, json
        days, returners, sums = collections.defaultdict(set), set(), collections.Counter()
        invoices = collections.Counter()
        for row in csv.DictReader(open("lines.csv", encoding="utf-8")):
            day, customer = row["InvoiceDate"][:10], row["CustomerID"].removesuffix(".0")
            amount = int(row["Quantity"]) * float(row["UnitPrice"])
            invoices[row["InvoiceNo"], row["InvoiceDate"], customer, row["Country"]] += amount
            days[customer].add(day)
            if amount <= 0: returners.add(customer)
            if day > "2011-12-08": continue
            if day >= "2011-10-10": sums[day >= "2011-11-09"] += amount
            if day >= "2011-11-09" and not customer: sums["guests"] += amount
            if day >= "2011-09-10" and row["Country"] == "Norway": sums["norway"] += amount
        with open("orders.csv", "w") as orders:
            print("InvoiceNo,InvoiceDate,CustomerID,Country,Amount", file=orders)
            for invoice, amount in invoices.items(): print(*invoice, f"{amount:.2f}", sep=",", file=orders)
        def part(days):
            before, now = (any(f"2011-{month}-01" <= day <= f"2011-{month}-08" for day in days) for month in (11, 12))
            if before: return "both" if now else "only_before"
            return "" if not now else "new" if min(days) >= "2011-12-01" else "only_now"
        parts = {customer: part(days[customer]) for customer in days.keys() - returners}
        print(json.dumps({"parts": parts, "guests": sums["guests"], "growth": sums[True] / sums[False] - 1, "norway": sums["norway"]}))
        """

    @Test func theOverviewSaysWhatTheFileShows() throws {
        let folder = try TemporaryFolder()
        let script = try folder.write(Self.script, to: "sums.py")
        let unpack = "cd '\(folder.url.path)' && xz -dc $RFMD_TEST_DATA/online_retail/*.csv.xz > lines.csv"
        let sums = try Command.run("bash", ["-c", "\(unpack) && python3 '\(script)'"])
        try #require(sums.status == 0, "\(sums.errorText)")
        let expected = try JSONDecoder().decode(Expected.self, from: Data(sums.outputText.utf8))
        let shop = try RunningExplorer("$RFMD explore orders.csv --currency GBP --zone Europe/London", in: folder.url)
        try checkSplit(shop, expected)

        // rfmd dates a customer's refund by its order, so its total differs a little from the file's.
        let overview = try shop.json("/v1/overview")
        let guests = try #require(overview["guests"] as? [String: Any])
        #expect(isNear(guests["revenue"], expected.guests, 5))
        #expect(guests["statement"] as? String == "compared" && isNear(guests["growth"], expected.growth, 0.03))
        #expect((overview["change"] as? [String: Any])?["subject"] as? String == "revenue_without_guests")

        let regions = try #require(try shop.json("/v1/portraits?days=90")["regions"] as? [String: Any])
        func sales(_ region: Any?) -> Any? { ((region as? [String: Any])?["sales"] as? [String: Any])?["revenue"] }
        let norway = (regions["rows"] as? [[String: Any]])?.first { $0["value"] as? String == "Norway" }
        #expect(isNear(sales(norway), expected.norway, 200))
        let revenue = try #require(try shop.rows("/v1/overview?period=90d", "kpis")[0]["value"] as? Double)
        #expect(isNear(sales(regions["all"]), revenue, 0.005))

        // The top tier looks back 365 days, and the file begins on 1 December 2010.
        #expect((overview["kpis"] as? [[String: Any]])?[1]["withheld"] as? Bool == true)
        for point in try shop.rows("/v1/trend?days=364", "points") {
            #expect(point["filling"] as? Bool == (point["day"] as? String ?? "" < "2011-11-30"), "\(point)")
        }
    }

    private func isNear(_ value: Any?, _ expected: Double, _ tolerance: Double) -> Bool {
        (value as? Double).map { abs($0 - expected) <= tolerance } ?? false
    }

    private func checkSplit(_ shop: RunningExplorer, _ expected: Expected) throws {
        let change = try #require(try shop.json("/v1/overview?period=month")["change"] as? [String: Any])
        let split = try #require(change["split"] as? [[String: Any]])
        for row in split {
            let link = try #require((row["moved"] as? [String: String])?["split"])
            let lines = try shop.text("/v1/customers.csv?split=\(link)").split(whereSeparator: \.isNewline).dropFirst()
            let listed = lines.map { String($0.prefix { $0 != "," }) }
            #expect(listed.count == row["customers"] as? Int)
            let wanted = expected.parts.filter { $0.value == row["part"] as? String }.keys
            #expect(wanted.count > 10 && Set(listed.filter { expected.parts[$0] != nil }) == Set(wanted))
        }
        let cohort = try shop.rows("/v1/cohorts", "cohorts").first { $0["month"] as? String == "2011-12" }
        #expect(split[0]["customers"] as? Int == cohort?["customers"] as? Int)
        #expect(
            split[0]["change"] as? Double == (try shop.rows("/v1/revenue", "months").last?["new_revenue"] as? Double))
        let report = try shop.text("/v1/report?month=2011-12")
        #expect(report.contains("Did not buy this period"))
        #expect(!report.contains("Won back") && !report.contains("Lapsed"))
        // Refunds take over 5 % of this shop's sales, so revenue is compared only after 60 days.
        #expect(report.contains("from guest orders, which") && !report.contains("With them, revenue was"))
        let settled = try shop.text("/v1/report?month=2011-09")
        #expect(settled.contains("from guest orders, and") && settled.contains("With them, revenue was"))
    }
}
#endif
