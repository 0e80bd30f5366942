// Tests realistic exports. Each folder in `Histories` holds the exported files and the expected result.
import Foundation
import Model
import TestSupport
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

/// The contents of a folder's `expect.json`.
private struct Expected: Decodable {
    struct Event: Decodable {
        struct Alternative: Decodable {
            var occurredAt: String?
            private enum CodingKeys: String, CodingKey { case occurredAt = "occurred_at" }
        }
        var kind: String
        var customerID: String
        var orderID: String
        var amount: String
        var currency: String
        var occurredAt: String
        /// An alternative event time that the test also accepts.
        var alternative: Alternative?

        private enum CodingKeys: String, CodingKey {
            case kind, amount, currency
            case alternative = "or"
            case customerID = "customer_id"
            case orderID = "order_id"
            case occurredAt = "occurred_at"
        }
    }

    struct Customer: Decodable {
        var orders: Int
        var spend: [String: String]
    }

    /// A line number in the file, or `sheet!row`.
    struct Row: Decodable {
        var text: String

        init(from decoder: any Decoder) throws {
            let value = try decoder.singleValueContainer()
            text = try (try? value.decode(Int.self)).map(String.init) ?? value.decode(String.self)
        }
    }

    struct SkippedRow: Decodable { var row: Row }

    var files: [String]
    var options: [String: String]?
    var events: [Event]?
    var leftOut: [SkippedRow]?
    var customers: [String: Customer]?
    var refuse: String?
    /// Words that the refusal message must contain.
    var messageNames: [String]?
    /// The options that resolve the refusal. This is nil if only a different file would help, in which case the JSON
    /// field is a string.
    var resolvingOptions: [String: String]?

    private enum CodingKeys: String, CodingKey {
        case files, options, events, customers, refuse
        case leftOut = "left out"
        case messageNames = "message names"
        case resolvingOptions = "settled by"
    }

    init(from decoder: any Decoder) throws {
        let values = try decoder.container(keyedBy: CodingKeys.self)
        files = try values.decode([String].self, forKey: .files)
        options = try values.decodeIfPresent([String: String].self, forKey: .options)
        events = try values.decodeIfPresent([Event].self, forKey: .events)
        leftOut = try values.decodeIfPresent([SkippedRow].self, forKey: .leftOut)
        customers = try values.decodeIfPresent([String: Customer].self, forKey: .customers)
        refuse = try values.decodeIfPresent(String.self, forKey: .refuse)
        messageNames = try values.decodeIfPresent([String].self, forKey: .messageNames)
        resolvingOptions = try? values.decode([String: String].self, forKey: .resolvingOptions)
    }
}

private struct ExportFixture {
    let expected: Expected
    let files: [MemoryFile]
    var choices = ImportChoices()

    static var names: [String] {
        get throws {
            try Repository.files("Tests/ImportTests/Histories", suffixes: ["expect.json"]).map {
                String($0.split(separator: "/").dropLast().last ?? "")
            }
        }
    }

    init(_ name: String) throws {
        let folder = Repository.root.appending(path: "Tests/ImportTests/Histories/\(name)")
        expected = try JSONDecoder().decode(
            Expected.self, from: Data(contentsOf: folder.appending(path: "expect.json")))
        files = try expected.files.map { MemoryFile($0, Array(try Data(contentsOf: folder.appending(path: $0)))) }
        choices.zone = expected.options?["zone"]
        // A value such as `EUR, from the sign` means that the import must detect the currency without an option.
        if let currency = expected.options?["currency"], currency.count == 3 { choices.currency = currency }
    }

    var resolvedChoices: ImportChoices {
        var choices = choices
        if expected.resolvingOptions?["dates"] != nil { choices.dateOrder = .dayFirst }
        if expected.resolvingOptions?["decimal sign"] != nil { choices.decimalSeparator = 0x2C }
        choices.columns[.amount] = expected.resolvingOptions?["amount"]
        return choices
    }
}

@Suite("Realistic exports produce the expected orders")
struct ExportFixtureTests {
    @Test(arguments: try ExportFixture.names)
    func ambiguousOrUnusableExportIsRefused(name: String) throws {
        let fixture = try ExportFixture(name)
        guard fixture.expected.refuse != nil else { return }
        let refusal = try #require(throws: Refusal.self) { try Importer.read(fixture.files, fixture.choices) }
        for word in fixture.expected.messageNames ?? [] where word != "the option that says it" {
            #expect(refusal.message.contains(word), "\(refusal.message)")
        }
        for (ambiguity, option) in ["dates": "--dates", "decimal sign": "--decimal", "amount": "--amount"]
        where fixture.expected.resolvingOptions?[ambiguity] != nil {
            #expect(refusal.message.contains(option))
        }
    }

    #if SLOW_TESTS
    @Test(arguments: try ExportFixture.names)
    func ordersAndCustomersMatchTheFixture(name: String) throws {
        let fixture = try ExportFixture(name)
        guard let expected = fixture.expected.events, let customers = fixture.expected.customers else { return }
        let importer = try Importer.read(fixture.files, fixture.resolvedChoices)
        let emitted = importer.events
        #expect(emitted.map { $0["occurred_at"] ?? "" } == emitted.map { $0["occurred_at"] ?? "" }.sorted())
        let events = emitted.filter { $0["type"] == "order" && $0["status"] == "counts" }
        let orders = Dictionary(uniqueKeysWithValues: events.map { ($0["order_id"] ?? "", $0) })
        let sales = expected.filter { $0.kind == "purchase" }
        #expect(Set(orders.keys) == Set(sales.map(\.orderID)))
        let zone = fixture.choices.zone.flatMap(SystemZones.load) ?? .utc
        for refund in expected where refund.kind == "refund" && refund.occurredAt.count > 10 {
            let sale = sales.first { $0.orderID == refund.orderID }
            if refund.occurredAt == sale?.occurredAt { continue }
            #expect(
                emitted.contains {
                    $0["type"] == "refund" && $0["order_id"] == refund.orderID
                        && hundredths($0["amount"]) == hundredths(refund.amount)
                        && $0["occurred_at"].flatMap { CivilTime.parse($0) } == CivilTime.parse(refund.occurredAt)
                }, "\(refund)")
        }
        for sale in sales {
            let order = orders[sale.orderID] ?? [:]
            #expect(order["customer_id"] == sale.customerID)
            #expect(order["currency"] == sale.currency)
            #expect(hundredths(order["amount"]) == hundredths(sale.amount))
            let time = order["occurred_at"].flatMap { CivilTime.parse($0) } ?? 0
            let acceptedTimes = [sale.occurredAt, sale.alternative?.occurredAt ?? sale.occurredAt]
            if sale.occurredAt.count == 10 {
                #expect(CivilTime.text(zone.day(of: time) * CivilTime.millisecondsPerDay).hasPrefix(sale.occurredAt))
            } else {
                #expect(acceptedTimes.contains { CivilTime.parse($0) == time }, "\(order) \(sale.occurredAt)")
            }
        }
        expect(events, customers)
        expectImportedSums(of: importer, toBeThoseOf: expected)
        var skippedRows: Set<String> = []
        for (table, exclusions) in importer.ledger.reconciliation.exclusions {
            let sheet = importer.tables[Int(table)].table.sheet
            for row in exclusions.values.flatMap(\.rowNumbers) {
                skippedRows.insert(sheet.map { "\($0)!\(row)" } ?? "\(row)")
            }
        }
        for row in fixture.expected.leftOut ?? [] {
            #expect(
                skippedRows.contains(row.row.text),
                "row \(row.row.text) is missing from the skipped rows: \(skippedRows)")
        }
    }
    #endif

    private func expectImportedSums(of importer: Importer, toBeThoseOf events: [Expected.Event]) {
        let reconciliation = importer.ledger.reconciliation
        var (orders, refunds) = (Tally(), Tally())
        for event in events {
            let currency = importer.ledger.currency(event.currency)
            let minorUnits =
                importer.ledger.exponent(of: currency) == 0 ? hundredths(event.amount) / 100 : hundredths(event.amount)
            if event.kind == "purchase" { orders.add(minorUnits, in: currency) }
            if event.kind == "refund" { refunds.add(-minorUnits, in: currency) }
        }
        #expect(
            reconciliation.orders.sums == orders.sums && reconciliation.refunds.sums == refunds.sums,
            "\(importer.report)")
    }

    private func expect(_ events: [[String: String]], _ customers: [String: Expected.Customer]) {
        var spend: [String: [String: Int64]] = [:]
        var counts: [String: Int] = [:]
        for event in events {
            let remaining = hundredths(event["amount"]) - hundredths(event["returned"] ?? "0")
            // A fully refunded order no longer counts.
            if remaining == 0 && hundredths(event["amount"]) > 0 { continue }
            counts[event["customer_id"] ?? "", default: 0] += 1
            spend[event["customer_id"] ?? "", default: [:]][event["currency"] ?? "", default: 0] += remaining
        }
        #expect(counts == customers.mapValues(\.orders))
        #expect(spend == customers.mapValues { $0.spend.mapValues { hundredths($0) } })
    }

    /// Returns the amount in hundredths, or -1 if it cannot be parsed.
    private func hundredths(_ text: String?) -> Int64 {
        guard let number = text.flatMap({ try? Model.Decimal($0) }) else { return -1 }
        return (try? number.minorUnits(exponent: 2)) ?? -1
    }
}
