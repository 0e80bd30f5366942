// Tests the location and source snippet of configuration errors, for files of any encoding and layout.
import Foundation
import TestSupport
import Testing

@testable import Config
@testable import Settings

@Suite struct SnippetTests {
    private static let minimalConfiguration = "kafka: { bootstrap: b }\ninputs: [{ topic: t }]\n"

    private func problems(_ bytes: [UInt8]) throws -> [SettingsProblem] {
        do throws(SettingsProblems) {
            _ = try SettingsLoader.load(text: bytes, file: "f", origin: .operatorFile) { settings, problems in
                _ = (settings, problems)
            }
        } catch { return error.problems }
        return []
    }

    /// Loads a whole configuration, including its rules, and returns the error messages.
    private func errorText(_ text: String) throws -> String {
        do throws(SettingsProblems) { _ = try Configuration.load(text: text, file: "f", origin: .operatorFile) } catch {
            return error.problems.map(\.description).joined(separator: "\n")
        }
        return ""
    }

    @Test(arguments: ["\r\n", "\r", "\n", "\u{2028}"])
    func allYAMLLineEndingsAreRecognised(lineEnding: String) throws {
        let text = [
            "kafka: { bootstrap: b }", "inputs: [{ topic: t }]", "wokers: 1", "warnings:",
            "  - { name: w, when: \"recency < \" }", "",
        ].joined(separator: lineEnding)
        let errorText = try errorText(text)
        #expect(
            errorText == """
                f:3:1: error: wokers: there is no such key (did you mean 'workers'?); valid keys: actions, activity, attributes, backup, campaigns, cockpit, contact, data, deliver, destinations, dimensions, emit_from, erasure, fit, heartbeat, http, identity, inputs, instance, kafka, ladders, limits, log, money, outputs, partitions, playbooks, preset, pull, receive, schema_registry, scores, services, snapshots, tags, time, visitors, warnings, workers
                    wokers: 1
                    ^
                f:5:33: error: warnings[0].when: expected a feature, a number, a string or '(', found the end of the rule
                      - { name: w, when: "recency < " }
                                                    ^
                """, "\(errorText)")
    }

    @Test func byteOrderMarkDoesNotShiftColumns() throws {
        #expect(try problems([0xEF, 0xBB, 0xBF] + Array(SnippetTests.minimalConfiguration.utf8)).isEmpty)
        let found = try problems([0xEF, 0xBB, 0xBF] + Array("kafkaa: 1\n".utf8))
        #expect(found.contains { $0.key == "kafkaa" && $0.location == FileLocation(line: 1, column: 1) }, "\(found)")
    }

    @Test func tabsAndWideCharactersKeepTheCaretInPlace() throws {
        let tabs = try errorText(SnippetTests.minimalConfiguration + "time: {\tzone:\tMars }\n")
        #expect(tabs.hasSuffix("\n    time: {\tzone:\tMars }\n    \("       \t     \t")^"), "\(tabs)")
        let wide = try errorText(SnippetTests.minimalConfiguration + "warnings: [{ when: \"'客户' < \", name: w }]\n")
        #expect(wide.hasSuffix("^") && wide.split(separator: "\n").last?.count == 4 + 27 + 2 + 1, "\(wide)")
    }

    #if SLOW_TESTS
    @Test func aSnippetIsNotLongerThanALine() throws {
        let long = String(repeating: "x", count: 200_000)
        let errorText = try errorText(
            SnippetTests.minimalConfiguration + "money: { currency: \"\(long)\", \(long): 1 }\n")
        #expect(errorText.count < 5_000, "\(errorText.count)")
        for line in errorText.split(separator: "\n") where line.hasPrefix("    ") {
            #expect(line.count <= 150, "\(line)")
        }
        #expect(errorText.contains("…"))
    }

    /// Neither the snippet nor the message may send control sequences to the terminal.
    @Test func controlCharactersAreNotPrinted() throws {
        let errorText = try errorText(
            SnippetTests.minimalConfiguration + "time: { zone: \"\\e[31m\\u202e\" }\npreset: \"\u{202E}\"\n")
        #expect(errorText.contains("time.zone") && errorText.contains("preset"))
        #expect(
            errorText.unicodeScalars.allSatisfy {
                $0 == "\n" || $0.properties.generalCategory != .control && $0.properties.generalCategory != .format
            })
        let zeros = try problems([UInt8](repeating: 0, count: 2 << 20)).map(\.description)
        #expect(zeros == ["f: error: the file is larger than 1048576 bytes"])
        let zero = try problems(Array("kafka:\n  a\u{0}b\n".utf8)).map(\.description)
        #expect(
            zero == ["f:2:4: error: not valid YAML: control characters are not allowed\n      a\u{FFFD}b\n       ^"])
    }
    #endif

    /// An editor may save the file as UTF-16, and text copied from a web page may contain non-breaking spaces.
    @Test func utf16AndNonBreakingSpacesAreAccepted() throws {
        let text =
            SnippetTests.minimalConfiguration
            + "warnings:\n  - { name: w, when: \"idle > 30d\" }\npreset: none # isn't\n"
        let units = Array("\u{FEFF}\(text)".utf16)
        #expect(try problems(units.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] }).isEmpty)
        #expect(try problems(units.flatMap { [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)] }).isEmpty)
        #expect(try errorText(text.replacing(" ", with: "\u{A0}")) == "")
        let wrong = try errorText(text.replacing(" ", with: "\u{A0}").replacing("name:", with: "nam:"))
        #expect(wrong.contains("f:4:7: error: warnings[0].nam: there is no such key"), "\(wrong)")
        // Non-breaking spaces inside quotes are preserved.
        let quoted = "'Prix\u{A0}: it''s' # don't\u{A0}\nb:\u{A0}\"c\\\"\u{A0}\"\u{A0}\n"
        let plain = TextNormaliser.normalise(Array(quoted.utf8))
        #expect(String(decoding: plain, as: UTF8.self) == "'Prix\u{A0}: it''s' # don't \nb: \"c\\\"\u{A0}\" \n")
    }

    @Test func invalidUTF8IsReportedWithItsLocation() throws {
        let found = try problems(Array("kafka:\n  客 ".utf8) + [0xFF] + Array("x\n".utf8))
        #expect(
            found.map(\.description) == [
                "f:2:5: error: not valid UTF-8: save the file as UTF-8\n      客 \u{FFFD}x\n         ^"
            ])
        #expect(try problems([0xE5, 0xAE]).map(\.location) == [FileLocation(line: 1, column: 1)])
    }

    @Test func unreadableFileIsReportedWithoutALocation() {
        for path in ["/nonexistent", ""] {
            do throws(SettingsProblems) { _ = try Configuration.load(path) } catch {
                let name = path.isEmpty ? "''" : path
                #expect(
                    error.problems.map(\.description) == ["\(name): error: cannot be read: No such file or directory"])
                continue
            }
            Issue.record("loading '\(path)' should have failed")
        }
    }

    @Test(arguments: [
        // Each case gives a rule, followed by the zero-based line and the one-based column of its error. The error is
        // always a `<` between incompatible types.
        (">\n      recency < 30 &&\n      recency < 30d\n", 6, 15),
        ("|\n      recency < 30\n      && recency < 30d\n", 6, 18),
        (">2-\n\n\n      recency   <   30d\n", 7, 17), ("recency < 30 &&\n      recency < 30d\n", 5, 15),
        ("\"recency < 30 &&\n      recency < 30d\"\n", 5, 15), ("'recency < 30 && recency < 30d'\n", 4, 36),
        // In a string with escapes, the error points at the start of the string.
        ("\"recency \\x3c 30d\"\n", 4, 11),
    ])
    func errorIsLocatedInsideAMultilineString(rule: String, line: Int, column: Int) throws {
        let text = SnippetTests.minimalConfiguration + "warnings:\n  - name: w\n    when: \(rule)"
        do throws(SettingsProblems) { _ = try Configuration.load(text: text, file: "f", origin: .operatorFile) } catch {
            #expect(
                error.problems.map(\.location) == [FileLocation(line: line + 1, column: column)],
                "\(error.problems.map(\.description))")
            return
        }
        Issue.record("expected this configuration to be rejected: \(text)")
    }

    /// The snippet is omitted for a line that contains a secret or is nested below a secret's key.
    @Test(arguments: [
        "kafka: { bootstrap: b, passwd: hunter2 }",
        "kafka:\n  bootstrap: b\n  properties:\n    sasl.password:\n      [hunter2]",
        "kafka:\n  bootstrap: b\n  properties:\n    ssl.key.pem: [ |\n\n      hunter2 ]",
        "kafka: { bootstrap: b, apikey: hunter2 }",
        "kafka: { bootstrap: b, TOKEN: hunter2 }",
    ])
    func secretsAreNotShown(text: String) throws {
        let errorText = try errorText("inputs: [{ topic: t }]\n" + text + "\n")
        #expect(!errorText.isEmpty && !errorText.contains("hunter"), "\(errorText)")
    }

    @Test func theLineAfterASecretIsShown() throws {
        let errorText = try errorText(
            "inputs: [{ topic: t }]\nkafka:\n  bootstrap: b\n  properties:\n    sasl.password: x\n  grup: y\n")
        #expect(errorText.contains("\n      grup: y\n      ^"), "\(errorText)")
    }

    @Test func knownKeysAreListedOnce() throws {
        let errorText = try errorText("kafka: { boots: b }\ninputs: [{ topic: t }]\nwarnings: [{ nam: x }]\n")
        #expect(errorText.contains("valid keys: bootstrap, group, properties, token\n"), "\(errorText)")
        #expect(
            errorText.contains("valid keys: cooldown, hold, name, once_per_silence, severity, when\n"), "\(errorText)")
    }
}
