// Runs `rfmd replay` as a user would. Read and write errors must be reported, and never mistaken for the end of the
// input.
import Foundation
import Model
import TestSupport
import Testing

@Suite struct ReplayCommandTests {
    private let folder: TemporaryFolder
    private let configuration: String
    private static let line =
        "{\"type\":\"purchase\",\"event_id\":\"e1\",\"customer_id\":\"c1\",\"amount\":\"9.00\",\"occurred_at\":\"2026-01-01T00:00:00Z\"}\n"

    init() throws {
        folder = try TemporaryFolder()
        configuration = try folder.write("kafka: { bootstrap: b }\ninputs: [{ topic: t }]\n", to: "rfmd.yaml")
    }

    private func replay(_ arguments: String..., input: String = "") throws -> Command {
        try Command.run(
            try Repository.binary(), ["replay", "--config", configuration] + arguments, input: Data(input.utf8))
    }

    #if SLOW_TESTS
    @Test func anyLineEndingAndEmptyLinesAreAccepted() throws {
        let text = ReplayCommandTests.line
        let variants = [text, String(text.dropLast()), text.replacing("\n", with: "\r\n"), "\n\n" + text + "\n"]
        let first = try replay("-", input: text)
        #expect(first.status == 0 && first.errorText.contains("\"consumed\":1,\"accepted\":1,"), "\(first.errorText)")
        for variant in variants { #expect(try replay("-", input: variant).output == first.output) }
        // This line is longer than the read buffer.
        let padded = text.replacing("}\n", with: ",\"more\":\"\(String(repeating: "x", count: 3_000_000))\"}\n")
        let long = try replay("-", input: text + padded + text)
        #expect(
            long.status == 0 && long.errorText.contains("\"consumed\":3,\"accepted\":1,\"duplicates\":2,"),
            "\(long.errorText)")
    }

    @Test func aSilenceThatAnOrderEndsHasAReason() throws {
        let settings = "kafka: { bootstrap: b }\ninputs: [{ topic: t, intake: true }]\n"
        _ = try folder.write(settings + "contact: { wait_for_orders: true }\n", to: "rfmd.yaml")
        // There is an order every hour for 60 days, and one more after ten days.
        let orders = (Array(0..<60 * 24) + [70 * 24]).map { (hour: Int64) in
            Self.line.replacing("e1", with: "e\(hour)")
                .replacing("2026-01-01T00:00:00Z", with: CivilTime.text(1_767_225_600_000 + hour * 3_600_000))
        }
        let errors = try replay("-", input: orders.joined()).errorText
        #expect(errors.contains("actions wait, because no order came for unusually long"), "\(errors)")
    }
    #endif

    /// Some editors start a UTF-8 file with a byte order mark.
    @Test func byteOrderMarkBeforeTheFirstEventIsSkipped() throws {
        let plain = try replay("-", input: ReplayCommandTests.line)
        let marked = try replay("-", input: "\u{FEFF}" + ReplayCommandTests.line)
        #expect(marked.status == 0 && marked.output == plain.output && !plain.output.isEmpty)
        #expect(marked.errorText == plain.errorText, "\(marked.errorText)")
    }

    #if SLOW_TESTS
    /// Editors, shells and web pages produce these variants of a file.
    @Test(arguments: [
        "UTF-16LE", "UTF-16BE", "CR", "blanks", "comma", "key", "object as key", "all console consumer fields",
    ])
    func commonFileVariantsAreRead(form: String) throws {
        let text = ReplayCommandTests.line.replacing("c1", with: "Zoë 𝄞") + ReplayCommandTests.line
        let plain = try replay("-", input: text)
        let units = Array("\u{FEFF}\(text)".utf16)
        let bytes: [UInt8] =
            switch form {
            case "UTF-16LE": units.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] }
            case "UTF-16BE": units.flatMap { [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)] }
            case "CR": Array(text.replacing("\n", with: "\r").utf8)
            case "blanks": Array(text.replacing(":\"", with: ":\u{A0}\"").utf8)
            case "comma": Array(text.replacing("}\n", with: "},\n").utf8)
            case "object as key": Array(text.replacing("{", with: "{\"id\":1}\t{").utf8)
            case "key": Array(text.replacing("{", with: "c1\t{").utf8)
            default: Array(text.replacing("{", with: "CreateTime:1767225600000\tPartition:0\tNO_HEADERS\tnull\t{").utf8)
            }
        try Data(bytes).write(to: folder.url("events"))
        let result = try replay(folder.url("events").path)
        #expect(result.status == 0 && result.output == plain.output && !plain.output.isEmpty, "\(result.errorText)")
        // Warnings about keys may precede the counts.
        #expect(result.errorText.hasSuffix(plain.errorText) && plain.errorText.contains("\"accepted\":2,"))
    }

    /// The file is read in chunks, and a chunk may end in the middle of a character.
    @Test func longUTF16FileIsRead() throws {
        let lines = (0..<20_000).map {
            ReplayCommandTests.line.replacing("c1", with: "𝄞\($0 % 50)").replacing("e1", with: "e\($0)")
        }
        let text = lines.joined()
        try Data(Array("\u{FEFF}\(text)".utf16).flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] })
            .write(to: folder.url("events"))
        let result = try replay(folder.url("events").path)
        #expect(result.errorText.contains("{\"consumed\":20000,\"accepted\":20000,"), "\(result.errorText.prefix(400))")
        #expect(result.output == (try replay("-", input: text)).output)
    }

    @Test(arguments: [
        ("gzip", "compressed with gzip", "zcat"), ("zstd", "compressed with zstd", "zstdcat"),
        ("zip", "a ZIP archive", "unzip -p"), ("UTF-32LE", "in UTF-32", "iconv"), ("array", "a JSON array", "jq"),
        ("pretty", "multi-line JSON", "jq -c ."),
        ("table", "a table (CSV)", "rfmd import -o -"), ("workbook", "a workbook (XLSX)", "rfmd import -o -"),
    ])
    func wrongFileFormatIsIdentified(form: String, formatName: String, converter: String) throws {
        let line = ReplayCommandTests.line
        let bytes: [UInt8] =
            switch form {
            case "gzip": [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 3, 0x0A, 1, 2]
            case "zstd": [0x28, 0xB5, 0x2F, 0xFD, 4, 0x0A, 1, 2]
            case "zip": Array("PK\u{3}\u{4}\u{14}\n".utf8)
            case "workbook": Array("PK\u{3}\u{4}".utf8) + [UInt8](repeating: 1, count: 26) + Array("xl/a.xml".utf8)
            case "UTF-32LE": [0xFF, 0xFE, 0, 0] + line.utf8.flatMap { [$0, 0, 0, 0] }
            case "array": Array("[\n\(line)]\n".utf8)
            case "pretty": Array("\n{\n  \"type\": \"purchase\"\n}\n".utf8)
            default:
                Array(
                    "order;customer email;total;currency;created at\n7;a@b.example;9.00;USD;2026-01-01T00:00:00Z\n".utf8
                )
            }
        let path = folder.url("events").path
        try Data(bytes).write(to: folder.url("events"))
        let result = try replay(path)
        #expect(result.status == 1 && result.output.isEmpty)
        let expectedPrefix = "rfmd replay: '\(path)' is \(formatName), not NDJSON (one event per line). Convert it: "
        let advice = String(result.errorText.dropFirst(expectedPrefix.count).prefix { $0 != "\n" })
        #expect(result.errorText.hasPrefix(expectedPrefix + converter))
        #expect(advice.hasSuffix(" \(path) | rfmd replay --config \(configuration) -"), "\(advice)")
        // For a table, also check that the suggested command works exactly as printed.
        guard form == "table" else { return }
        #expect(advice.hasPrefix("rfmd import -o - --config \(configuration) \(path) |"), "\(advice)")
        #expect(result.errorText.hasSuffix("rfmd explore --config \(configuration) \(path)\n"))
        let converted = try Command.run(
            "bash", ["-c", advice.replacing("rfmd ", with: "'\(try Repository.binary())' ")])
        #expect(converted.errorText.contains("\"accepted\":1,"), "\(converted.errorText)")
    }
    #endif

    @Test func severalInputsAreMergedByEventTime() throws {
        let two = try folder.write(
            """
            kafka: { bootstrap: b }
            inputs:
              - topic: orders
              - topic: visits
                format: mapped
                events: [{ type: click, fields: { customer_id: /who, occurred_at: /at } }]
            """, to: "two.yaml")
        let orders = try folder.write(
            ReplayCommandTests.line
                + ReplayCommandTests.line.replacing("e1", with: "e2").replacing("-01-01T", with: "-03-01T"),
            to: "orders")
        let visits = try folder.write(
            (0..<8).map { "{\"who\":\"c1\",\"at\":\"2026-0\($0 < 4 ? 1 : 2)-\(10 + $0 % 4 * 5)T00:00:00Z\"}\n" }
                .joined(),
            to: "visits")
        func run(_ arguments: String...) throws -> Command {
            try Command.run(try Repository.binary(), ["replay", "--config", two] + arguments)
        }
        let both = try run("--input", "visits=\(visits)", orders)
        #expect(both.status == 0 && both.errorText.contains("{\"consumed\":10,\"accepted\":10,"), "\(both.errorText)")
        let times = both.outputText.matches(of: /"decided_at":"([^"]*)"/).map { String($0.1) }
        #expect(times.count > 3 && times == times.sorted())
        #expect(try run("--input", "orders=\(orders)", "--input", "visits=\(visits)").output == both.output)
        #expect(try run("--input", "visits", visits).errorText.contains("{\"consumed\":8,\"accepted\":8,"))
        #expect(
            try run("--input", "shop", visits).errorText.contains(
                "'shop' is not a configured input; the inputs are orders, visits"))
        let withoutFiles = try run()
        #expect(withoutFiles.status == 64 && withoutFiles.errorText.contains("expected FILE...|-"))
    }

    /// A file has no partitions, so a record key that is not the customer id causes only a warning. The daemon would
    /// reject the same record if it came from a topic.
    @Test func keyMismatchesProduceAWarning() throws {
        let click =
            "{\"type\":\"click\",\"event_id\":\"e\",\"customer_id\":\"ben\",\"occurred_at\":\"2026-01-01T00:00:00Z\"}"
        let run = try replay("-", input: "ben\t\(click)\nbob\t\(click)\n\(click)\n")
        #expect(run.errorText.hasPrefix("{\"warning\":\"key_mismatch\",\"records\":1,"), "\(run.errorText)")
        #expect(run.errorText.contains("{\"consumed\":3,\"accepted\":3,"))
    }

    /// Orders older than 400 days are rolled up into totals, and their ids are dropped. An unknown order dated between
    /// two rolled-up orders is therefore normally taken for a duplicate. If it is marked as backfill, it counts as a
    /// new order.
    @Test func inputBackfillConditionIsHonoured() throws {
        let configuration = try folder.write(
            "kafka: { bootstrap: b }\ninputs: [{ topic: t, intake: true, backfill: { /src: old } }]\n",
            to: "history.yaml")
        let orders = [
            ("1", "2023-01-01", ""), ("3", "2023-06-01", ""), ("4", "2025-03-01", ""),
            ("2", "2023-03-01", ",\"src\":\"old\""),
        ]
        let lines = orders.map { id, day, more in
            "{\"type\":\"purchase\",\"event_id\":\"\(id)\",\"customer_id\":\"ann\",\"occurred_at\":\"\(day)T10:00:00Z\",\"amount\":\"10\"\(more)}\n"
        }
        let events = try folder.write(lines.joined(), to: "history")
        let run = try Command.run(try Repository.binary(), ["replay", "--config", configuration, events])
        #expect(run.errorText.contains("{\"consumed\":4,\"accepted\":4,\"duplicates\":0,"), "\(run.errorText)")
    }

    @Test func replayWithoutUsableRecordsFails() throws {
        let none = try replay("-", input: "{\"type\":\"visit\"}\n{\"type\":\"click\"}\n")
        #expect(none.status == 1)
        #expect(
            none.errorText.hasSuffix(
                "rfmd replay: no record could be used (1 rejected: missing_field; 1 skipped, with unmapped event types: visit). Run 'rfmd validate' with --sample or --topic to see why\n"
            ), "\(none.errorText)")
        let empty = try replay("/dev/null")
        #expect(empty.status == 1 && empty.errorText.hasSuffix("rfmd replay: there are no records\n"))
    }

    @Test(arguments: ["state.ndjson", "state.snapshot"])
    func replayWithoutUsableRecordsKeepsTheStateFile(name: String) throws {
        let state = try folder.write("as it was\n", to: name)
        #expect(try replay("-", "--state", state, input: "{\"x\":1}\n").status == 1)
        #expect(try Data(contentsOf: folder.url(name)) == Data("as it was\n".utf8))
    }

    /// /dev/zero is a single endless line.
    @Test func endlessLineIsAFailure() throws {
        let zeros = try replay("/dev/zero")
        #expect(zeros.status == 1)
        #expect(
            zeros.errorText
                == "rfmd replay: '/dev/zero', line 1, is longer than \(Limits.replayLineBytes) bytes: expected NDJSON, one event per line\n"
        )
    }

    #if SLOW_TESTS
    @Test func overlongLineIsReportedAndNoStateIsWritten() throws {
        let path = try folder.write(
            ReplayCommandTests.line + String(repeating: "x", count: Limits.replayLineBytes + (1 << 18) + 1), to: "long")
        let result = try replay(path, "--state", folder.url("state").path)
        #expect(result.status == 1)
        #expect(result.errorText.contains("'\(path)', line 2, is longer than"), "\(result.errorText.prefix(400))")
        #expect(!FileManager.default.fileExists(atPath: folder.url("state").path))
    }
    #endif

    @Test func unreadableFileIsReportedBeforeAnyRecordIsApplied() throws {
        let events = try folder.write(ReplayCommandTests.line, to: "events")
        let missing = try replay(events, folder.url("missing").path)
        #expect(missing.status == 1 && missing.output.isEmpty)
        #expect(missing.errorText.contains("cannot read '\(folder.url("missing").path)': No such file"))
        let directory = try replay(folder.url.path)
        #expect(directory.status == 1)
        #expect(
            directory.errorText.contains("cannot read '\(folder.url.path)', line 1: Is a directory"),
            "\(directory.errorText)")
    }

    @Test func unwritableStateFileIsDetectedBeforeTheRun() throws {
        let events = try folder.write(ReplayCommandTests.line, to: "events")
        let result = try replay(events, "--state", "/nonexistent/state")
        #expect(result.status == 1 && result.output.isEmpty)
        #expect(result.errorText == "rfmd replay: cannot write '/nonexistent/state': No such file or directory\n")
    }

    /// This can happen when a shell expands `--state *.ndjson`.
    @Test func stateFileNeverOverwritesAnInputFile() throws {
        let events = try folder.write(ReplayCommandTests.line, to: "events")
        let link = folder.url("link").path
        try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: events)
        for state in [events, link, folder.url("./events").path] {
            let result = try replay(events, "--state", state)
            #expect(result.status == 1 && result.output.isEmpty)
            #expect(result.errorText.contains("is also an input file"), "\(result.errorText)")
        }
        #expect(try String(contentsOfFile: events, encoding: .utf8) == ReplayCommandTests.line)
    }

    /// The state file is either replaced completely or left unchanged, and no temporary file is left beside it.
    @Test func stateFileIsReplacedAtomically() throws {
        let events = try folder.write(ReplayCommandTests.line, to: "events")
        let state = try folder.write("as it was\n", to: "state")
        #expect(try replay("/dev/zero", "--state", state).status == 1)
        #expect(try String(contentsOfFile: state, encoding: .utf8) == "as it was\n")
        #expect(try replay(events, "--state", state).status == 0)
        #expect(try String(contentsOfFile: state, encoding: .utf8).hasPrefix("{\"customer_id\":\"c1\""))
        let remainingFiles = try FileManager.default.contentsOfDirectory(atPath: folder.url.path)
        #expect(Set(remainingFiles) == ["rfmd.yaml", "events", "state"])
        // A destination that is not a regular file is written to directly.
        #expect(try replay(events, "--state", "/dev/stderr").errorText.contains("{\"customer_id\":\"c1\""))
        #expect(try replay(events, "--state", "/dev/full").errorText.contains("cannot write to '/dev/full'"))
    }
}
