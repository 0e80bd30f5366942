// Tests `rfmd import` from the command line.
import Foundation
import TestSupport
import Testing

@Suite struct ImportCommandTests {
    private let orders = "order no,date,customer,total\n1,2025-09-14,ann,30.00\n2,2025-09-15,bo,9.00\n"

    private func run(_ arguments: [String], input: String = "") throws -> Command {
        // An explicit configuration keeps the test independent of this machine's settings in /etc.
        let folder = try TemporaryFolder()
        let config = try folder.write(
            "kafka: { bootstrap: \"localhost:9092\" }\ninputs: [ { topic: t } ]\n", to: "rfmd.yaml")
        return try Command.run(Repository.binary(), ["import", "-c", config] + arguments, input: Data(input.utf8))
    }

    @Test func printsAReportAndWritesAFileThatReplayReads() throws {
        let folder = try TemporaryFolder()
        let (source, target) = (try folder.write(orders, to: "orders.csv"), folder.url("history.ndjson").path)
        let result = try run([source, "--currency", "USD", "-o", target])
        #expect(result.status == 0, "\(result.errorText)")
        #expect(result.outputText.contains("2 orders of 2 customers, from 2025-09-14 to 2025-09-15\n  USD 39.00\n"))
        #expect(result.errorText.hasPrefix("Next: see these customers in the cockpit: rfmd explore "))
        let config = try folder.write(
            "kafka: { bootstrap: \"localhost:9092\" }\ninputs: [ { topic: t } ]\ntime: { clock: event }\n",
            to: "rfmd.yaml")
        let replay = try Command.run(Repository.binary(), ["replay", "--config", config, target])
        #expect(replay.errorText.contains("{\"consumed\":2,\"accepted\":2,"))
    }

    @Test func theNextStepRepeatsTheOptionsQuotedForAShell() throws {
        let folder = try TemporaryFolder()
        let source = try folder.write(orders, to: "Ann's orders.csv")
        let result = try run([source, "--order", "order no", "--currency", "usd", "--dry-run"])
        let expected = "Ann'\\''s orders.csv' --currency usd --order 'order no' --config "
        #expect(
            result.errorText.contains("rfmd explore '") && result.errorText.contains(expected), "\(result.errorText)")
    }

    @Test func writesNothingOnRefusalOrDryRun() throws {
        let folder = try TemporaryFolder()
        let (source, target) = (try folder.write(orders, to: "orders.csv"), folder.url("history.ndjson").path)
        let refused = try run([source, "-o", target])
        #expect(refused.status == 1 && refused.errorText.contains("--currency") && refused.outputText.isEmpty)
        let dryRun = try run([source, "--currency", "USD", "--dry-run", "-o", target])
        #expect(dryRun.status == 0 && dryRun.outputText.contains("2 orders"))
        #expect(!FileManager.default.fileExists(atPath: target))
        let overwritten = try run([source, "--currency", "USD", "-o", source])
        #expect(overwritten.status == 1 && overwritten.errorText.contains("would be overwritten"))
        #expect(try String(contentsOfFile: source, encoding: .utf8) == orders)
    }

    @Test func readsPipesAndFoldersAndSeparatesEventsFromTheReport() throws {
        let piped = try Command.run(
            "bash", ["-c", "cat | '\(Repository.binary())' import - --currency USD -o -"], input: Data(orders.utf8))
        #expect(
            piped.outputText.split(separator: "\n").allSatisfy { $0.hasPrefix("{\"type\":\"order\"") },
            "\(piped.outputText)")
        #expect(piped.outputText.split(separator: "\n").count == 2 && piped.errorText.contains("2 orders"))
        let folder = try TemporaryFolder()
        _ = try folder.write(orders, to: "a.csv")
        _ = try folder.write(orders.replacing("\n1,", with: "\n3,"), to: "b.csv")
        _ = try folder.write("no table", to: "readme.md")
        let result = try run([folder.url.path, "--currency", "USD"])
        #expect(result.outputText.contains("3 orders of 2 customers"), "\(result.errorText)")
        #expect(result.outputText.contains("Nothing was written: add --output FILE"))
    }

    /// Only the second of the two files has a day above 12, and that day determines the date order for both files.
    @Test func aZipOfTablesIsReadAsOneExport() throws {
        let folder = try TemporaryFolder()
        let script = """
            import zipfile
            archive = zipfile.ZipFile("\(folder.url("all.zip").path)", "w", zipfile.ZIP_DEFLATED)
            archive.writestr("shop/march.csv", "Order no,Date,Customer,Total\\n1,03/04/2025,ann,10.00\\n")
            archive.writestr("shop/april.csv", "Order no,Date,Customer,Total\\n2,14/04/2025,ann,12.00\\n")
            archive.close()
            """
        #expect(try Command.run("python3", ["-c", script]).status == 0)
        let result = try run([folder.url("all.zip").path, "--currency", "EUR"])
        #expect(
            result.outputText.contains("2 orders of 1 customer, from 2025-04-03 to 2025-04-14"), "\(result.errorText)")
    }

    @Test func zipEntriesOfTheSameNameAreSeparateExports() throws {
        let folder = try TemporaryFolder()
        let path = folder.url("all.zip").path
        let script = """
            import sys, zipfile
            with zipfile.ZipFile(sys.argv[1], "w") as archive:
                archive.writestr("1/orders.csv", sys.argv[2])
                archive.writestr("2/orders.csv", sys.argv[2].replace("30.00", "20.00") + "3,2025-10-14,cy,1.00\\n")
            """
        try #require(try Command.run("python3", ["-c", script, path, orders]).status == 0)
        let report = try run([path, "--currency", "EUR"]).outputText
        #expect(report.contains("'1' counts as 20.00 in \(path): 2/orders.csv rather than 30.00"), "\(report)")
    }

    @Test(arguments: ["2024.xlsb", "2024.ODS", "2024.tar.gz"])
    func unreadFilesInAFolderAreListed(name: String) throws {
        let folder = try TemporaryFolder()
        _ = try folder.write(orders, to: "2025.csv")
        _ = try folder.write("older orders", to: name)
        let result = try run([folder.url.path, "--currency", "EUR"])
        #expect(result.status == 0, "\(result.errorText)")
        #expect(result.outputText.contains("/\(name): unsupported file format"), "\(result.outputText)")
    }

    @Test func aFolderYieldsItsWorkbooksAndCompressedFiles() throws {
        let folder = try TemporaryFolder()
        let workbook = Repository.root.appending(path: "Tests/ImportTests/Workbooks/orders.xls")
        try FileManager.default.copyItem(at: workbook, to: folder.url("2024.XLS"))
        try #require(try Command.run("gzip", [try folder.write(orders, to: "2025.csv")]).status == 0)
        let result = try run([folder.url.path, "--currency", "MYR", "--zone", "UTC"])
        #expect(result.outputText.contains("5 orders of 4 customers"), "\(result.outputText)\(result.errorText)")
    }

    @Test func aFolderOfAnotherFormatIsRefusedWithItsName() throws {
        let folder = try TemporaryFolder()
        _ = try folder.write("PAR1\u{15}", to: "orders.parquet")
        #expect(try run([folder.url.path]).errorText.contains("orders.parquet is a Parquet file"))
    }

    @Test func unreadZipEntriesAreListed() throws {
        let folder = try TemporaryFolder()
        let path = folder.url("all.zip").path
        let script = """
            import sys, zipfile
            with zipfile.ZipFile(sys.argv[1], "w") as archive:
                archive.writestr("a.csv", sys.argv[2])
                archive.writestr("b.csv", "3,2025-09-16,cy,70.00\\n\\n4,2025-09-17,di,80.00\\n")
                archive.writestr("c.ods", "a workbook")
                archive.writestr("logo.png", "a picture")
            """
        try #require(try Command.run("python3", ["-c", script, path, orders]).status == 0)
        let report = try run([path, "--currency", "EUR"]).outputText
        #expect(report.contains("all.zip: b.csv: 2 rows, no header row with order columns. It is left out\n"))
        #expect(report.contains("all.zip: c.ods: unsupported file format"))
        #expect(report.contains("2 orders of 2 customers") && !report.contains("logo.png"))
    }

    /// An order that an earlier export listed as paid stops counting, even though the exports were imported separately.
    @Test func laterExportCancelsAnImportedOrder() throws {
        let folder = try TemporaryFolder()
        let header = "order_id,email,created_at,total,currency,status\n"
        let exports = [
            "1,ann@x.de,2025-09-14T10:00:00Z,50.00,EUR,paid\n2,ann@x.de,2025-09-15T10:00:00Z,60.00,EUR,pending\n",
            "1,ann@x.de,2025-09-14T10:00:00Z,50.00,EUR,cancelled\n2,ann@x.de,2025-09-15T10:00:00Z,60.00,EUR,paid\n"
                + "3,ann@x.de,2025-10-15T10:00:00Z,60.00,EUR,paid\n",
        ]
        var events: [String] = []
        for (number, rows) in exports.enumerated() {
            let export = try folder.write(header + rows, to: "\(number).csv")
            events.append(folder.url("\(number).ndjson").path)
            let result = try run([export, "-o", events[number]])
            #expect(result.status == 0, "\(result.errorText)")
        }
        let config = try folder.write(
            "kafka: { bootstrap: b }\ninputs: [ { topic: t } ]\nmoney: { currency: EUR }\n", to: "rfmd.yaml")
        let state = folder.url("state").path
        let replay = try Command.run(
            Repository.binary(), ["replay", "--config", config, "--state", state] + events)
        #expect(replay.status == 0, "\(replay.errorText)")
        let savedState = try String(contentsOfFile: state, encoding: .utf8)
        #expect(
            savedState.contains("\"orders_total\":2,") && savedState.contains("\"spend_total\":\"120.00\""),
            "\(savedState)")
    }

    @Test(arguments: [
        ("content.xml", "XLSX or CSV"), ("Index/Document.iwa", "XLSX or CSV"),
        ("a.png", "a zip archive with no workbook"),
    ])
    func unsupportedZipFormatsAreExplained(part: String, advice: String) throws {
        let folder = try TemporaryFolder()
        let path = folder.url("orders.ods").path
        let script = "import zipfile\nzipfile.ZipFile('\(path)', 'w').writestr('\(part)', 'x' * 600)"
        #expect(try Command.run("python3", ["-c", script]).status == 0)
        let result = try run([path])
        #expect(result.status == 1 && result.errorText.contains(advice), "\(result.errorText)")
    }

    @Test func unknownColumnIsRefusedWithTheListOfColumns() throws {
        let folder = try TemporaryFolder()
        let result = try run([try folder.write(orders, to: "orders.csv"), "--buyer", "Xyzzy"])
        #expect(result.errorText.contains("'Xyzzy' for --buyer. The columns are order no, date"), "\(result.errorText)")
    }

    @Test func everyColumnCanBeNamed() throws {
        let folder = try TemporaryFolder()
        let table = try folder.write("Aa;Bb;Cc;Dd;Ee;Ff\n7;14.01.2025;ann;2;5,00;1,00\n", to: "orders.csv")
        let columns = "--order Aa --time Bb --buyer Cc --quantity Dd --amount Ee --refunded Ff".split(separator: " ")
        let result = try run([table, "--currency", "EUR", "-o", "-"] + columns.map(String.init))
        let order =
            #""customer_id":"ann","order_id":"7","occurred_at":"2025-01-14T12:00:00.000Z","amount":"10.00","returned":"1.00""#
        #expect(result.status == 0 && result.outputText.contains(order), "\(result.errorText)")
    }

    @Test(arguments: [
        ["--dates", "ymd"], ["--decimal", "x"], ["--discounts", "half"], ["--exported", "today"], ["--fit"],
    ])
    func invalidOptionValuesAreUsageErrors(arguments: [String]) throws {
        let result = try run(arguments + ["orders.csv"])
        #expect(result.status == 64 && result.errorText.contains(arguments[0]))
    }
}
