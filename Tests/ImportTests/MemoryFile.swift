// In-memory files, time zones and shortcuts for the import tests.
import Foundation
import Model
import TestSupport
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

final class MemoryFile: ImportFile {
    let name: String
    private let bytes: [UInt8]
    var size: Int { bytes.count }

    init(_ name: String, _ bytes: [UInt8]) { (self.name, self.bytes) = (name, bytes) }

    convenience init(_ text: String) { self.init("orders.csv", Array(text.utf8)) }

    func read(at offset: Int, into buffer: UnsafeMutableRawBufferPointer) -> Int {
        let count = max(0, min(buffer.count, bytes.count - offset))
        buffer.copyBytes(from: bytes[offset..<offset + count])
        return count
    }
}

enum SystemZones {
    /// Loads a zone through Foundation, which reads the same zone files as rfmd but is an independent implementation.
    static func load(_ name: String) -> ZoneTable? {
        guard let zone = TimeZone(identifier: name) else { return nil }
        var date = Date(timeIntervalSince1970: 946_684_800)
        var (transitions, offsets) = ([Int64](), [Int64(zone.secondsFromGMT(for: date)) * 1_000])
        while let next = zone.nextDaylightSavingTimeTransition(after: date),
            next.timeIntervalSince1970 < 2_000_000_000
        {
            date = next
            transitions.append(Int64(next.timeIntervalSince1970) * 1_000)
            offsets.append(Int64(zone.secondsFromGMT(for: next)) * 1_000)
        }
        return ZoneTable(name: name, transitions: transitions, offsets: offsets)
    }
}

extension Importer {
    /// Imports the files with the current time fixed at 1 December 2026. Also checks that the import reconciles,
    /// meaning that every row and every amount is accounted for.
    static func read(
        _ files: [MemoryFile], customers: MemoryFile? = nil, _ choices: ImportChoices = ImportChoices(),
        currency: String? = nil
    ) throws(Refusal) -> Importer {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        environment.currency = currency
        let importer = try Importer(files, customers: customers, choices, environment)
        #expect(importer.ledger.reconciliation.difference.isEmpty, "\(importer.report)")
        #expect(importer.ledger.reconciliation.read.rows == importer.tables.reduce(0) { $0 + $1.rows })
        return importer
    }

    /// The lines of the report's reconciliation, with single spaces between their words.
    var reconciliation: [String] {
        reconciliationSection.split(separator: "\n").dropFirst().map { $0.split(separator: " ").joined(separator: " ") }
    }

    var events: [[String: String]] {
        let buffer = ByteBuffer()
        writeEvents(to: buffer) {}
        return String(decoding: buffer.bytes, as: UTF8.self).split(separator: "\n").map { line in
            (try? JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: String]) ?? [:]
        }
    }
}

/// Imports a table and returns the result in a form that is easy to compare.
enum ImportResults {
    static func events(
        _ text: String, currency: String? = "EUR", _ change: (inout ImportChoices) -> Void = { _ in }
    ) throws(Refusal) -> [[String: String]] {
        var choices = ImportChoices()
        choices.currency = currency
        change(&choices)
        return try Importer.read([MemoryFile(text)], choices).events
    }

    /// Returns a string such as `ann 30.00 -10.00` for each order that counts: the customer, the amount and any
    /// refunded amount.
    static func orders(_ events: [[String: String]]) -> [String] {
        events.filter { $0["type"] == "order" && $0["status"] == "counts" }.map { event in
            let returned =
                event["returned"].flatMap { $0.allSatisfy { $0 == "0" || $0 == "." } ? nil : " -\($0)" } ?? ""
            return "\(event["customer_id"] ?? "") \(event["amount"] ?? "")\(returned)"
        }
    }

    static func orders(_ text: String) throws(Refusal) -> [String] { orders(try events(text)) }

    static func refusal(_ text: String, currency: String? = "EUR") -> String {
        do throws(Refusal) { _ = try events(text, currency: currency) } catch { return error.message }
        return "not refused"
    }
}
