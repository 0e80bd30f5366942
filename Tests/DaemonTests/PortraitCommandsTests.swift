// Runs `rfmd init`, `rfmd import` and `rfmd explore` on exports with portrait data: customer attributes such as a city,
// and order dimensions such as a product category.
import Foundation
import TestSupport
import Testing

@Suite struct PortraitCommandsTests {
    private let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
        _ = try folder.write(
            """
            Order ID,Customer ID,Order Date,Total,Currency,Category,Gebiet
            1,17,2025-09-14T10:00:00Z,5.00,EUR,tea,north
            2,18,2025-09-15T10:00:00Z,6.00,EUR,cups,south
            """, to: "orders.csv")
        _ = try folder.write(
            "Customer ID,Customer Name,City\n17,Ann Weber,Bonn\n19,Cy Rossi,Rom\n", to: "customers.csv")
    }

    private func rfmd(_ arguments: String) throws -> Command {
        try Command.run("bash", ["-c", "cd \(folder.url.path) && \(try Repository.binary()) \(arguments)"])
    }

    private func count(_ explorer: RunningExplorer, _ rule: String) throws -> Int? {
        let query = rule.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? ""
        return try explorer.json("/v1/count?where=\(query)")["total"] as? Int
    }

    @Test func initDeclaresWhatTheExportsHaveAndImportReadsIt() throws {
        let result = try rfmd("init --currency EUR --export orders.csv --export customers.csv")
        try #require(result.status == 0, "\(result.errorText)")
        let text = try String(contentsOf: folder.url("rfmd.yaml"), encoding: .utf8)
        #expect(text.contains("\nattributes: { city: text, name: contact }\ndimensions: [category]\n"), "\(text)")
        let imported = try rfmd("import -c rfmd.yaml orders.csv --customers customers.csv -o -")
        #expect(imported.outputText.contains(#""category":["tea"]"#), "\(imported.errorText)")
        #expect(imported.outputText.contains(#""attributes":{"city":"Rom","name":"Cy Rossi"}"#))
        #expect(
            imported.errorText.contains("2 people get a profile, 1 of them") && !imported.errorText.contains("Weber"))
    }

    @Test func aCustomerFileAloneNeedsDeclaredAttributesAndAnExportTime() throws {
        _ = try folder.write("preset: adaptive\n", to: "plain.yaml")
        _ = try folder.write("preset: adaptive\nattributes: { city: text }\n", to: "city.yaml")
        #expect(try rfmd("import -c city.yaml").status == 64)
        let undeclared = try rfmd("import -c plain.yaml --customers customers.csv -o -")
        #expect(undeclared.status == 1 && undeclared.errorText.contains("attributes: { city: text, name: contact }"))
        let undated = try rfmd("import -c city.yaml --customers customers.csv -o -")
        #expect(undated.status == 1 && undated.errorText.contains("--exported") && undated.outputText.isEmpty)
        let dated = try rfmd("import -c city.yaml --customers customers.csv --exported 2025-10-01T00:00:00Z -o -")
        #expect(dated.outputText.split(separator: "\n").count == 2, "\(dated.errorText)")
    }

    #if SLOW_TESTS
    @Test func exploreDeclaresWhatItFindsAndEndsAtTheLastOrder() throws {
        let explorer = try RunningExplorer(
            "$RFMD explore orders.csv --customers customers.csv --column region=Gebiet", in: folder.url)
        #expect(explorer.log.contains("Showing 3 customers as of 2025-09-15"), "\(explorer.log)")
        #expect(try count(explorer, #"customer.city == "Bonn" && orders(90d, category == "tea") == 1"#) == 1)
        #expect(try count(explorer, #"customer.region == "south""#) == 1)
        #expect(try count(explorer, #"customer.city == "Rom""#) == 1)
    }

    @Test func exploreReadsACustomerFileAloneOrWithEventFiles() throws {
        let alone = try RunningExplorer("$RFMD explore --customers customers.csv", in: folder.url)
        #expect(try count(alone, "has(customer.city)") == 2)
        _ = try folder.write(
            #"{"type":"purchase","event_id":"e","customer_id":"17","amount":"5.00","currency":"EUR","occurred_at":"2025-09-14T10:00:00Z","channel":"app"}"#,
            to: "events.ndjson")
        let both = try RunningExplorer("$RFMD explore events.ndjson --customers customers.csv", in: folder.url)
        #expect(both.log.contains("Showing 2 customers as of 2025-09-14"), "\(both.log)")
        #expect(both.log.contains("Among them: 1 prospect without an order"))
        #expect(try count(both, #"customer.city == "Bonn" && orders(90d, channel == "app") == 1"#) == 1)
    }
    #endif
}
