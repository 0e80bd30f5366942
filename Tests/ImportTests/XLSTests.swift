// Tests .xls workbooks, above all with the records that FreeXL misreads or rejects when it is left alone.
import Foundation
import TestSupport
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct XLSTests {
    private static func bytes(_ numbers: Int...) -> [UInt8] {
        numbers.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    }

    private static func record(_ kind: Int, _ parts: [UInt8]...) -> [UInt8] {
        bytes(kind, parts.joined().count) + parts.joined()
    }

    private static func double(_ value: Double) -> [UInt8] { withUnsafeBytes(of: value) { Array($0) } }

    private static func text(_ text: String) -> [UInt8] { bytes(text.utf8.count) + [0] + text.utf8 }

    /// A sheet without a container, as simple programs write it. Its records are those of [MS-XLS], section 2.4.
    private static func sheet(version: Int = 0x600, _ records: [[UInt8]]) -> [UInt8] {
        record(0x809, bytes(version, 0x10)) + records.joined() + record(0x0A)
    }

    private func rows(_ bytes: [UInt8], limit: Int? = nil) throws -> [String] {
        let sheets = try XLSWorkbook.sheets(of: MemoryFile("a.xls", bytes), named: "a.xls", UnpackLimit(limit))
        var rows: [String] = []
        for (_, source) in sheets {
            try source.rewind()
            while let row = try source.next() { rows.append("\(row.number): \(row.texts.joined(separator: "|"))") }
        }
        return rows
    }

    private func refusal(_ bytes: [UInt8], limit: Int? = nil) -> String {
        #expect(throws: Refusal.self) { try rows(bytes, limit: limit) }?.message ?? ""
    }

    private func fixture() throws -> [UInt8] {
        Array(try Data(contentsOf: Repository.root.appending(path: "Tests/ImportTests/Workbooks/orders.xls")))
    }

    /// make-xls.py has the values. The workbook counts from 1904, a customer's cell is merged, and a sheet is hidden.
    @Test func aWorkbookIsImported() throws {
        var choices = ImportChoices()
        choices.zone = "UTC"
        let events = try Importer.read([MemoryFile("orders.csv", try fixture())], choices).events
        let orders = events.map { event in
            ["order_id", "customer_id", "occurred_at", "amount", "currency"].map { event[$0] ?? "" }.joined(
                separator: " ")
        }
        #expect(
            orders == [
                "2025091400000017 张三 2025-09-14T08:30:00.000Z 129.90 MYR",
                "2025091500000023 张三 2025-09-15T23:59:59.000Z 45.50 MYR",
                "2025100100000031 Zoë 2025-10-01T09:00:00.000Z 80.00 MYR",
            ])
    }

    @Test func formulasGiveTheirResultsAndErrorsAreEmpty() throws {
        let expression = [UInt8](repeating: 0, count: 8)
        let sheet = Self.sheet([
            Self.record(0x06, Self.bytes(0, 0, 0), Self.double(12.5), expression),
            Self.record(0x06, Self.bytes(0, 1, 0), Self.bytes(0, 0, 0, 0xFFFF), expression),
            Self.record(0x207, Self.text("ann")),
            Self.record(0x06, Self.bytes(0, 2, 0), Self.bytes(1, 1, 0, 0xFFFF), expression),
            Self.record(0x06, Self.bytes(0, 3, 0), Self.bytes(2, 0x2A, 0, 0xFFFF), expression),
            Self.record(0x205, Self.bytes(0, 4, 0), [0x2A, 1]),
            Self.record(0x205, Self.bytes(0, 5, 0), [0, 0]),
            Self.record(0x406, Self.bytes(0, 6, 0), Self.double(3), expression),
        ])
        #expect(try rows(sheet) == ["1: 12.5|ann|TRUE|||FALSE|3"])
    }

    /// The second string has a run of formatting, and changes from narrow to wide characters and back.
    @Test func sharedStringsMayBeEmptyOrSpanSeveralRecords() throws {
        let strings = [
            Self.record(0xFC, Self.bytes(3, 0, 3, 0), Self.text(""), Self.bytes(4), [8], Self.bytes(1), [0x61]),
            Self.record(0x3C, [1], Self.bytes(0x5F20, 0x4E09)),
            Self.record(0x3C, [0, 0xE9], Self.bytes(0)),
            Self.record(0x3C, Self.bytes(0), Self.text("last")),
        ]
        let cells = (0..<3).map { Self.record(0xFD, Self.bytes(0, $0, 0, $0, 0)) }
        #expect(try rows(Self.sheet(strings + cells)) == ["1: |a张三é|last"])
    }

    @Test func aChartAndAFalseSizeChangeNoCell() throws {
        func number(_ row: Int, _ value: Double) -> [UInt8] {
            Self.record(0x203, Self.bytes(row, 0, 0), Self.double(value))
        }
        let chart = Self.record(0x809, Self.bytes(0x600, 0x20)) + number(0, 99) + Self.record(0x0A)
        let size = Self.record(0x200, Self.bytes(0, 0, 0xFFFF, 0x7FFF, 0, 256))
        let sheet = Self.sheet([size, number(65_535, 2), number(0, 1), chart])
        #expect(try rows(sheet, limit: 1_000) == ["1: 1", "65536: 2"])
    }

    @Test(
        arguments: [(936, [0xD5, 0xC5, 0xC8, 0xFD], "张三"), (1_251, [0xDF, 0xED], "Ян"), (10_000, [0x8A], "ä")]
            as [(Int, [UInt8], String)])
    func textOfExcel5IsInItsCodePage(page: Int, stored: [UInt8], text: String) throws {
        let cell = Self.record(0xD6, Self.bytes(0, 0, 0, stored.count), stored, [0])
        #expect(try rows(Self.sheet(version: 0x500, [Self.record(0x42, Self.bytes(page)), cell])) == ["1: \(text)"])
        if page == 936 { #expect(refusal(Self.sheet(version: 0x500, [cell])).contains("encoding of its text")) }
    }

    @Test func anEncryptedWorkbookIsNamed() throws {
        #expect(refusal(Self.sheet([Self.record(0x2F, Self.bytes(1))])).contains("a.xls is an encrypted workbook"))
        // An encrypted XLSX workbook has the same container, with another stream.
        var container = try fixture()
        func name(_ text: String) -> [UInt8] { text.utf8.flatMap { [$0, 0] } }
        let start = try #require(container.firstRange(of: name("Workbook"))).lowerBound
        container.replaceSubrange(start..<start + 32, with: name("EncryptedPackage"))
        #expect(refusal(container).contains("a.xls is an encrypted workbook"))
    }

    @Test func aTruncatedWorkbookIsNeverReadInPart() throws {
        let cells = (0..<3).map { Self.record(0x204, Self.bytes($0, 0, 0), Self.text("ann")) }
        let (sheet, workbook) = (Self.sheet(cells), try fixture())
        for count in 1..<sheet.count { #expect(refusal(Array(sheet.prefix(count))).contains("is damaged")) }
        for count in stride(from: 8, to: workbook.count - 512, by: 300) {
            #expect(refusal(Array(workbook.prefix(count))).contains("is damaged"))
        }
    }

    @Test func emptyCellsCountTowardsTheLimit() throws {
        let cells = (0..<300).map { Self.record(0x203, Self.bytes($0, 255, 0), Self.double(1)) }
        #expect(try rows(Self.sheet(cells)).count == 300)
        #expect(refusal(Self.sheet(cells), limit: 1 << 20).contains("may have 1 MiB in all"))
    }
}
