// Tests gzip and zip files, the limit on their unpacked size, and the refusals that name other formats.
import Foundation
import Model
import TestSupport
import Testing

@testable import Guesser
@testable import Import
@testable import Tables

@Suite struct FileFormatTests {
    /// Returns the bytes to which a Python expression evaluates. `orders` is a table of 110 bytes with three orders.
    private func made(_ expression: String, named name: String = "export") throws -> MemoryFile {
        let folder = try TemporaryFolder()
        let script = """
            import bz2, gzip, io, lzma, sys, tarfile, zipfile
            header = b"order no,date,customer,total\\n"
            orders = header + b"1,2025-09-14,ann,100000.00\\n2,2025-09-15,bob,200000.00\\n3,2025-09-16,ann,300000.00\\n"
            xls = open(sys.argv[2], "rb").read()
            def zipped(entries):
                file = io.BytesIO()
                with zipfile.ZipFile(file, "w", zipfile.ZIP_DEFLATED) as archive:
                    for name, content in entries.items():
                        archive.writestr(name, content)
                return file.getvalue()
            def patched(archive, offset, value):
                start = archive.rindex(b"PK\\1\\2") + offset
                return archive[:start] + value + archive[start + len(value):]
            def xlsx(more="", strings=""):
                cells = (("<c t='str'><v>%s</v></c>" % cell for cell in line.split(",")) for line in orders.decode().splitlines())
                return zipped({
                    "xl/workbook.xml": "<workbook><sheet name='A' id='1'/></workbook>",
                    "xl/_rels/workbook.xml.rels": "<Relationship Id='1' Target='a.xml'/>",
                    "xl/sharedStrings.xml": "<sst><si><t>%s</t></si></sst>" % strings,
                    "xl/a.xml": "<sheet>%s%s</sheet>" % ("".join("<row>%s</row>" % "".join(row) for row in cells), more)})
            open(sys.argv[1], "wb").write(\(expression))
            """
        let xls = Repository.root.appending(path: "Tests/ImportTests/Workbooks/orders.xls").path
        let result = try Command.run("python3", ["-c", script, folder.url("file").path, xls])
        try #require(result.status == 0, "\(result.errorText)")
        return MemoryFile(name, Array(try Data(contentsOf: folder.url("file"))))
    }

    private func read(_ files: MemoryFile..., limit: Int? = nil) throws(Refusal) -> Importer {
        var environment = ImportEnvironment(now: 1_796_083_200_000, zones: SystemZones.load, progress: { _, _ in })
        (environment.currency, environment.zone, environment.maxUnpackedBytes) = ("EUR", SystemZones.load("UTC"), limit)
        return try Importer(files, ImportChoices(), environment)
    }

    private func refusal(_ expression: String, limit: Int? = nil) throws -> String {
        let file = try made(expression)
        return #expect(throws: Refusal.self) { try read(file, limit: limit) }?.message ?? ""
    }

    #if SLOW_TESTS
    @Test(arguments: [
        "gzip.compress(orders)", "gzip.compress(orders[:50]) + gzip.compress(orders[50:]) + bytes(9)",
        "gzip.compress(orders + b' ' * 300_000)", "gzip.compress(xlsx())", "gzip.compress(xls)",
        "zipped({'a/': '', 'a/b.csv': orders, '__MACOSX/a/._b.csv': bytes(9), 'readme.txt': 'Hello', 'c.csv': ''})",
        "zipped({'a.xlsx': xlsx(), '~$a.xlsx': bytes(9)})", "zipped({'a.xls': xls})", "zipped({'a.xls': orders})",
        "zipped({'a.csv.gz': gzip.compress(orders)})", "zipped({'a.zip': zipped({'data': orders})})",
        "orders.replace(b',', b'\\t')", "orders.replace(b'order no', b'[order no]')", "b'PAR1,<b>\\n' + orders",
    ])
    func ordersAreFoundByContent(file: String) throws {
        #expect(try read(try made(file, named: "export.xls")).finalOrders.orders.count == 3)
    }

    @Test(arguments: [("退货", "gbk"), ("Rückläufe", "cp437"), ("Größe 退货", "utf-8")])
    func namesInAZipArchiveAreDecoded(name: String, encoding: String) throws {
        let stored = "'\(name)'.encode('\(encoding)')"
        let file = try made(
            "zipped({'a.csv': orders, '@' * len(\(stored)) + '.ods': ''}).replace(b'@' * len(\(stored)), \(stored))")
        #expect(try read(file).report.contains("export: \(name).ods: unsupported file format"))
    }
    #endif

    @Test func aCompressedListOfRecipientsIsRead() throws {
        let file = try made("gzip.compress(b'id,sent\\nann,2026-01-02\\nbob,2026-01-02\\n')")
        #expect(try RecipientList(file, .init(), zone: .utc, now: 1_800_000_000_000).recipients.count == 2)
    }

    #if SLOW_TESTS
    @Test(arguments: [
        "gzip.compress(orders)[:-1]", "gzip.compress(orders)[:-20]", "gzip.compress(orders)[:-8] + bytes(8)",
        "gzip.compress(orders) + gzip.compress(orders)[:1]", "gzip.compress(orders) + b'4,2025-09-17,cy,1.00'",
        "zipped({'a.csv': orders})[:-30]", "patched(zipped({'a.csv': orders}), 16, bytes(4))",
    ])
    func aDamagedArchiveIsRefused(file: String) throws { #expect(try refusal(file).contains("is damaged")) }

    @Test(arguments: [
        (#"b'[\n  {\n    "id": 1,\n    "total": 2\n  }\n]'"#, "is JSON"), (#"b'{"orders": [1, 2]}\n'"#, "is JSON"),
        (#"'\r\n{\r\n "id": 1\r\n}'.encode('utf-16')"#, "is JSON"),
        (#"gzip.compress(b'{"id": 1}\n' * 2)"#, "is NDJSON"),
        (#"zipped({'orders.json': '[{"id": 1}]'})"#, "export: orders.json is JSON"),
        (#"'\n<table><tr><td>1,2'.encode('utf-8-sig')"#, "HTML"), ("b'<?xml version=\"1.0\"?><orders/>'", "is XML"),
        ("b'<?xml version=\"1.0\"?><Workbook><Table>'", "XML spreadsheet of Excel 2003"),
        (#"b'PAR1\x15\x04'"#, "Parquet"), ("b'%PDF-1.7'", "PDF"), (#"b'\x89PNG\r\n'"#, "an image"),
        (#"b'7z\xbc\xaf\x27\x1c'"#, "7z"), (#"b'Rar!\x1a\x07'"#, "RAR"), (#"b'\x28\xb5\x2f\xfd'"#, "zstd"),
        ("bz2.compress(orders)", "bzip2"), ("lzma.compress(orders)", "xz"),
        ("gzip.compress(tarfile.TarInfo('a.csv').tobuf())", "tar archive"), (#"b'SQLite format 3\0'"#, "SQLite"),
        ("bytes([3, 125, 9, 14, 2]) + bytes(60)", "DBF"), ("zipped({'xl/workbook.bin': ''})", ".xlsb"),
        ("bytes([9, 0, 4, 0, 2, 0, 16, 0])", "Excel 4 or older"),
        (#"patched(zipped({'a.csv': orders}), 8, b'\1')"#, "encrypted zip archive"),
        (
            "gzip.compress(gzip.compress(gzip.compress(gzip.compress(gzip.compress(orders)))))",
            "packed more than 4 times"
        ),
    ])
    func anotherFormatIsNamed(file: String, format: String) throws {
        let message = try refusal(file)
        #expect(message.contains(format), "\(message)")
    }

    @Test(arguments: [
        "gzip.compress(orders + b'\\n' * 2**21)", "zipped({'a.csv': orders + b'\\n' * 2**21})",
        "patched(zipped({'a.csv': orders + b'\\n' * 2**21}), 24, bytes([110, 0, 0, 0]))",
        "zipped({'a.zip': zipped({'a.csv.gz': gzip.compress(orders + b'\\n' * 2**21)})})",
        "xlsx(' ' * 2**21)", "xlsx(strings='x' * 2**21)", "xlsx('<row><c r=\"XFD9\"/></row>' * 100)",
        "xlsx('<row><c t=\"s\"><v>0</v></c></row>' * 100, 'x' * 20_000)",
    ])
    func aFileThatUnpacksPastTheLimitIsRefused(file: String) throws {
        let message = try refusal(file, limit: 1 << 20)
        #expect(
            message.contains("too large when unpacked: the files of one import may have 1 MiB in all"), "\(message)")
    }
    #endif

    @Test func theLimitCoversAllFilesAndCountsEachByteOnce() throws {
        let (gzip, zip) = (try made("gzip.compress(orders)"), try made("zipped({'a.csv': orders})"))
        #expect(try read(gzip, zip, limit: 220).finalOrders.orders.count == 3)
        let refusal = #expect(throws: Refusal.self) { try read(gzip, zip, limit: 219) }
        #expect(refusal?.message.contains("219 bytes") == true)
        let workbook = try made("xlsx('<dimension ref=\"A1:XFD1048576\"/>' + ' ' * 6_000)")
        #expect(try read(workbook, limit: 8_000).finalOrders.orders.count == 3)
    }
}
