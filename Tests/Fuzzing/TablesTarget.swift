// Fuzzes the import of exported tables. Any file must either be rejected with a reason or yield events that the daemon
// can decode.
import Codec
import Guesser
import Import
import Intake
import Model
import Tables
import TestSupport

extension FuzzTarget {
    /// The input is the file itself. If its length is odd, the zone, currency, date order and decimal separator are
    /// given explicitly. A second part of the input is a customer export.
    static let tables = FuzzTarget(
        "tables",
        tokens: [
            "order no", "date", "customer", "total", "amount", "status", "quantity", "unit price", "item", "refund",
            "currency", "email",
            "订单编号", "Bestellnummer", "Betrag", "\"", "\"\"", ",", ";", "\t", "\r\n", "=\"", "'", "-", "1.234",
            "1,234.50", "59,-", "(5.00)",
            "03/04/2025", "2025-09-14 08:12:31", "14.09.25", "2.31E+18", "99999999999999999999", "paid", "cancelled",
            "Total", "€",
            "<c r=\"A1\" t=\"s\"><v>", "</v></c>", "<row r=\"2\">", FuzzInputReader.separator, "accepts marketing",
            "birthday",
        ], maxLength: 8_192, check: { bytes throws(Finding) in try TablesCheck.run(bytes) })
}

enum TablesCheck {
    static let now: Int64 = 1_796_083_200_000

    static func run(_ bytes: UnsafeRawBufferPointer) throws(Finding) {
        var choices = ImportChoices()
        if bytes.count % 2 == 1 {
            choices.zone = "Europe/Berlin"
            choices.currency = "EUR"
            choices.dateOrder = .dayFirst
            choices.decimalSeparator = 0x2C
        }
        var environment = ImportEnvironment(
            now: now, zones: { name in TestZones.all.first { $0.name == name } }, progress: { _, _ in })
        environment.maxUnpackedBytes = 1 << 20
        let files = FuzzInputReader.parts(of: bytes).map(InMemoryFile.init)
        let customers = files.dropFirst().first
        if customers != nil {
            environment.detectsStandardFields = true
            environment.identity = IdentityPolicy()
        }
        let importer: Importer
        do throws(Refusal) {
            importer = try Importer([files.first ?? InMemoryFile([])], customers: customers, choices, environment)
        } catch {
            return try Finding.require(error.message.count > 10, "rejected without a reason")
        }
        try Finding.require(!importer.report.isEmpty, "the import report is empty")
        let rates = Dictionary(
            uniqueKeysWithValues: importer.currencies.map { code in
                (
                    code,
                    MoneyRules.Rate(rate: Decimal(coefficient: 1, scale: 0), exponent: Currencies.exponent(code) ?? 2)
                )
            })
        let decoder = RecordDecoder(.native(topic: "t"), money: MoneyRules(currency: "XAU", exponent: 2, rates: rates))
        let events = ByteBuffer()
        importer.writeEvents(to: events) {}
        var last = Int64.min
        for line in events.bytes.split(separator: 0x0A) {
            let event = UnsafeRawBufferPointer(rebasing: line)
            let outcome = decoder.decode(event)
            // Whether an amount is too large depends on the exchange rate, which the import does not know.
            if case .rejected(let rejection) = outcome, rejection.reason == .amountOutOfRange { continue }
            // This decoder knows neither profiles nor links.
            if customers != nil {
                try Finding.require(Document().read(event) != nil, "an event is not JSON")
                continue
            }
            guard case .event = outcome else {
                throw Finding("\(outcome): \(String(decoding: event, as: UTF8.self))")
            }
            let time = decoder.event.pointee.occurredAt
            try Finding.require(time >= last, "not in time order: \(String(decoding: event, as: UTF8.self))")
            last = time
        }
    }
}

final class InMemoryFile: ImportFile {
    let name = "orders"
    private let bytes: [UInt8]
    var size: Int { bytes.count }

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    func read(at offset: Int, into buffer: UnsafeMutableRawBufferPointer) -> Int {
        let count = max(0, min(buffer.count, bytes.count - offset))
        if count > 0 { buffer.copyBytes(from: bytes[offset..<offset + count]) }
        return count
    }
}
