// Tests valid configurations, the error messages for invalid ones, environment variables and secrets.
import CRDKafka
import Codec
import Foundation
import Rules
import Settings
import TestSupport
import Testing

@testable import Commands
@testable import Config

/// Returns the problems that `rfmd validate` reports for a file, with the folder removed from file names.
private func problems(_ path: String) -> String {
    let url = Repository.root.appending(path: path)
    let folder = url.deletingLastPathComponent().path()
    do throws(SettingsProblems) {
        _ = try Configuration.load(url.path())
        return "ok\n"
    } catch {
        return error.problems.map { $0.description.replacing(folder, with: "") + "\n" }.joined()
    }
}

/// Calls `body` with the path of a temporary file that contains `text`, and deletes the file afterwards.
private func withFile<Result>(_ text: String, mode: Int = 0o600, _ body: (String) throws -> Result) throws -> Result {
    let path = FileManager.default.temporaryDirectory.appending(path: "rfmd-settings-\(UUID().uuidString).yaml").path()
    #expect(
        FileManager.default.createFile(atPath: path, contents: Data(text.utf8), attributes: [.posixPermissions: mode]))
    defer { try? FileManager.default.removeItem(atPath: path) }
    return try body(path)
}

private func problems(ofText text: String) throws -> [SettingsProblem] {
    try withFile(text) { path in
        do throws(SettingsProblems) { _ = try Configuration.load(path) } catch { return error.problems }
        return []
    }
}

private let minimalConfiguration = "kafka: { bootstrap: \"localhost:9092\" }\ninputs: [{ topic: t }]\n"

/// The suite is serialised because its tests share the process environment.
@Suite(.serialized) struct ConfigurationTests {
    #if SLOW_TESTS
    /// `bad-NAME.yaml` has one error and `good-NAME.yaml` has none. Each has a matching `.txt` file with the expected
    /// output. Set `UPDATE=1` to regenerate those files.
    @Test(arguments: try Repository.files("Tests/SettingsTests/Fixtures", suffixes: [".yaml"]))
    func fixturesProduceTheExpectedMessages(path: String) throws {
        let expected = path.replacing(".yaml", with: ".txt")
        let actual = problems(path)
        if Repository.updatesExpectedOutput {
            try actual.write(to: Repository.root.appending(path: expected), atomically: true, encoding: .utf8)
        }
        let committed = try Repository.text(expected)
        #expect(actual == committed, "review the difference, then run: UPDATE=1 make test ONLY=ConfigurationTests")
        #expect((actual == "ok\n") == path.contains("/good-"), "\(path)")
        // A single error is reported exactly once.
        if path.contains("/bad-") {
            #expect(actual.split(separator: "\n").count { $0.contains(": error: ") } == 1, "\(path)")
        }
    }
    #endif

    @Test func validateExitsWithTheConfigurationErrorCode() {
        let fixtures = Repository.root.appending(path: "Tests/SettingsTests/Fixtures")
        #expect(runCommand(["validate", "--config", fixtures.appending(path: "good-least.yaml").path()]) == 0)
        #expect(runCommand(["validate", "--config", fixtures.appending(path: "bad-unknown-key.yaml").path()]) == 78)
        #expect(runCommand(["validate", "--config", "/nonexistent/rfmd.yaml"]) == 78)
    }

    /// A transaction that times out before a failed broker comes back may be delivered twice, and brokers reject a very
    /// long timeout. Both cases get a warning with a source location, but the configuration stays valid. A property
    /// that has no effect gets a warning too.
    @Test func warnsOfHarmfulOrIneffectiveProperties() throws {
        func warnings(_ value: String, of name: String = "transaction.timeout.ms") throws -> [String] {
            let text =
                "kafka:\n  bootstrap: b\n  properties: { linger.ms: 5, \(name): \(value) }\ninputs: [{ topic: t }]\n"
            return try withFile(text) { path in
                #expect(runCommand(["validate", "--config", path]) == 0)
                return try Configuration.load(path).validationWarnings.map {
                    "\($0.location.line): \($0.key): \($0.message)"
                }
            }
        }
        let reported = try warnings("44999")
        #expect(reported.count == 1)
        #expect(
            reported.first?.hasPrefix("3: kafka.properties.transaction.timeout.ms: less than 45000: ") == true,
            "\(reported)")
        #expect(try warnings("45000") == [] && warnings("900000") == [])
        let long = try warnings("900001")
        #expect(
            long.count == 1
                && long[0].hasPrefix("3: kafka.properties.transaction.timeout.ms: more than 900000: "), "\(long)")
        let statistics = try warnings("1000", of: "statistics.interval.ms")
        #expect(
            statistics.count == 1
                && statistics[0].hasPrefix("3: kafka.properties.statistics.interval.ms: has no effect"),
            "\(statistics)")
        #expect(try warnings("0", of: "statistics.interval.ms") == [])
    }

    @Test func warnsOfAnUnencryptedRegistryPassword() throws {
        func warnings(_ scheme: String) throws -> [String] {
            let registry = "schema_registry: { url: \"\(scheme)://r.example\", username: a, password: b }\n"
            return try withFile(minimalConfiguration + registry) {
                try Configuration.load($0).validationWarnings.map(\.key)
            }
        }
        #expect(try warnings("http") == ["schema_registry.url"])
        #expect(try warnings("https") == [])
    }

    /// The warning applies to the version of librdkafka that Debian ships. Newer versions need no warning.
    @Test(.enabled(if: rd_kafka_version() < 0x0206_01FF)) func warnsThatKafkaRejectsSCRAM() throws {
        for (mechanism, count) in [("SCRAM-SHA-256", 1), ("SCRAM-SHA-512", 1), ("PLAIN", 0)] {
            let text =
                "kafka:\n  bootstrap: b\n  properties: { security.protocol: sasl_ssl, sasl.mechanism: \(mechanism), "
                + "sasl.username: u, sasl.password: p }\ninputs: [{ topic: t }]\n"
            let reported = try withFile(text) { try Configuration.load($0).validationWarnings.map(\.message) }
            #expect(
                reported.count == count && reported.allSatisfy { $0.contains("Kafka 4 rejects SCRAM") }, "\(reported)")
        }
    }

    /// Debian 12's librdkafka lacks OIDC. With a library that has it, the method must be chosen.
    /// Uptime Kuma's default raises an alarm after 61 s, and each call may come a second late.
    @Test func oneMissedHeartbeatRaisesNoAlarm() throws {
        let every = try withFile(minimalConfiguration + "heartbeat: { url: 'http://127.0.0.1:1' }\n") {
            try Configuration.load($0).settings.heartbeat?.every
        }
        #expect(2 * (try #require(every) + 1_000) < 61_000)
    }

    @Test func onlyAnExplicitlyEmptyDefaultTurnsBackupsOff() throws {
        func folder(_ written: String) throws -> String? {
            try withFile(minimalConfiguration + "backup: { folder: '\(written)' }\n") {
                try Configuration.load($0).settings.backup.folder
            }
        }
        #expect(try folder("${RFMD_TEST_UNSET:-}") == nil && folder("${RFMD_TEST_UNSET:-/b}") == "/b")
        #expect(throws: SettingsProblems.self) { try folder("") }
    }

    @Test func warnsIfThereAreNoRules() throws {
        let rule = "warnings: [{ name: a, when: recency > 60 }]\n"
        for (text, keys) in [("", ["preset"]), (rule, [])] {
            let reported = try withFile(minimalConfiguration + "preset: none\n" + text) {
                try Configuration.load($0).validationWarnings.map(\.key)
            }
            #expect(reported == keys)
        }
    }

    /// A ladder is a list of customer segments, called rungs, and a customer is on the first rung that matches. Many
    /// users list the rungs from lowest to highest. The lowest rung then takes all the customers who belong on the
    /// higher ones.
    @Test func warnsOfUnreachableRungs() throws {
        let ladder = """
            ladders:
              - name: club
                rungs:
                  - { name: bronze, when: spend(365d) >= 100 }
                  - { name: silver, when: spend(365d) >= 500 }
                  - { name: none }

            """
        let reported = try withFile(minimalConfiguration + ladder) {
            try Configuration.load($0).validationWarnings.map { "\($0.location.line) \($0.key)" }
        }
        #expect(reported == ["7 ladders.club.silver"])
    }

    /// `kind` lists the event names that mean a purchase, a refund or a click. A configured list replaces the format's
    /// default list for that kind only.
    @Test func overridingOneKindKeepsTheOthers() throws {
        let text =
            "kafka: { bootstrap: b }\ninputs: [{ topic: t, format: segment, kind: { click: [Checkout Started], refund: [] } }]\n"
        let mapping = try withFile(text) { try #require(try Configuration.load($0).version.mappings.first) }
        #expect(mapping.kinds["order completed"] == .purchase && mapping.kinds["checkout started"] == .click)
        #expect(mapping.kinds.count == 3, "\(mapping.kinds)")
    }

    @Test func warningSeverityDefaultsToMedium() throws {
        let warnings =
            "warnings: [{ name: a, when: recency > 60 }, { name: slipping, when: recency > 9 }, { name: b, severity: high, when: recency > 1 }]\n"
        try withFile(minimalConfiguration + warnings) { path in
            let version = try Configuration.load(path).version
            let severities = Dictionary(uniqueKeysWithValues: version.warnings.map { ($0.name, $0.severity) })
            // A warning that replaces the preset's `slipping` inherits nothing from it.
            #expect(severities["a"] == .medium && severities["slipping"] == .medium && severities["b"] == .high)
        }
    }

    /// If a name is defined twice, the rules of the last definition are checked.
    @Test func duplicateNamesAreReportedWithTheirOtherErrors() throws {
        let ladders = """
            ladders:
              - { name: tier, rungs: [{ name: a }] }
              - { name: tier, rungs: [{ name: a, when: "recency < 1" }, { name: b, when: "recency < foo" }, { name: c }] }
            warnings:
              - { name: w, when: "recency < 1" }
              - { name: w, when: "recency < foo" }
            """
        let found = try problems(ofText: minimalConfiguration + ladders)
        #expect(
            found.map { "\($0.location?.line ?? 0) \($0.key)" } == [
                "5 ladders[1].name", "5 ladders[1].rungs[1].when", "8 warnings[1].name", "8 warnings[1].when",
            ])
    }

    /// Configured kind names are matched in the same way as the format's built-in ones (docs/orders/inputs.md).
    @Test(arguments: [
        "Order Paid", "order paid", " ORDER PAID\\t", "Product Seen", "product seen",
    ])
    func segmentKindNamesAreCaseInsensitive(event: String) throws {
        let text = """
            kafka: { bootstrap: "localhost:9092" }
            inputs: [{ topic: t, format: segment, kind: { purchase: ["Order Paid"], click: [" Product Seen "] } }]
            """
        let version = try withFile(text) { try Configuration.load($0).version }
        let decoder = RecordDecoder(version.mappings[0], money: version.money)
        let record =
            #"{"type":"track","event":"\#(event)","messageId":"1","userId":"u","properties":{"total":1},"timestamp":"2026-01-01T00:00:00Z"}"#
        let decoded = Array(record.utf8).withUnsafeBytes { decoder.decode($0) }
        guard case .event = decoded else {
            Issue.record("expected an event, got \(decoded)")
            return
        }
        #expect(decoder.event.pointee.kind == (event.lowercased().contains("paid") ? .purchase : .click))
    }

    @Test func constantKindIsNormalisedLikeOtherKinds() throws {
        let text = """
            kafka: { bootstrap: "localhost:9092" }
            inputs: [{ topic: t, format: segment, kind: { at: { value: "Order Completed" } } }]
            """
        let mapping = try withFile(text) { try Configuration.load($0).version.mappings[0] }
        #expect(mapping.kindSource == .constant("order completed"))
    }

    #if SLOW_TESTS
    @Test func expandsTheEnvironment() throws {
        setenv("RFMD_TEST_ZONE", "Europe/Berlin", 1)
        setenv("RFMD_TEST_EMPTY", "", 1)
        unsetenv("RFMD_TEST_NONE")
        func zone(_ text: String) throws -> String {
            try withFile(minimalConfiguration + "time: { zone: \"\(text)\" }\n") { path in
                do throws(SettingsProblems) { return try Configuration.load(path).settings.time.zone.value } catch {
                    return error.problems.map(\.message).joined(separator: "|")
                }
            }
        }
        #expect(try zone("$RFMD_TEST_ZONE") == "Europe/Berlin")
        #expect(try zone("${RFMD_TEST_ZONE}") == "Europe/Berlin")
        #expect(try zone("${RFMD_TEST_NONE:-Asia/Shanghai}") == "Asia/Shanghai")
        #expect(try zone("${RFMD_TEST_EMPTY:-Asia/Shanghai}") == "Asia/Shanghai")
        #expect(try zone("Asia/${RFMD_TEST_NONE-Shanghai}") == "Asia/Shanghai")
        #expect(try zone("${RFMD_TEST_ZONE:?set it}") == "Europe/Berlin")
        #expect(try zone("$RFMD_TEST_NONE") == "the environment variable 'RFMD_TEST_NONE' is not set")
        #expect(
            try zone("${RFMD_TEST_EMPTY:?set it}") == "the environment variable 'RFMD_TEST_EMPTY' is not set: set it")
        #expect(try zone("${RFMD_TEST_ZONE") == "'${' has no closing '}'; write '$$' for a literal dollar sign")
        #expect(try zone("$") == "'$' is not followed by a variable name; write '$$' for a literal dollar sign")
        #expect(
            try zone("${RFMD_TEST_ZONE!x}")
                == "'${RFMD_TEST_ZONE!x}' is not of the form ${V}, ${V:-default} or ${V:?error}")
        #expect(try zone("$$x").contains("'$x'"))
        // The value of a variable cannot inject keys.
        setenv("RFMD_TEST_ZONE", "UTC\nworkers: 7", 1)
        #expect(try zone("$RFMD_TEST_ZONE").contains("unknown time zone"))
    }
    #endif

    /// Returns whether an input with these keys goes through the intake, which is the mapping stage.
    private func usesIntake(_ keys: String) throws -> Bool {
        let text = "kafka: { bootstrap: b }\nattributes: { city: text }\ninputs: [{ topic: t, \(keys) }]\n"
        return try withFile(text) { try Configuration.load($0).settings.inputs[0].intake != nil }
    }

    @Test(arguments: [
        ("format: $RFMD_TEST_VALUE", "segment", "shopify"),
        ("fields: { customer_id: $RFMD_TEST_VALUE }", "/id", "key/id"),
        ("fields: { customer_id: { at: $RFMD_TEST_VALUE } }", "/id", "header/id"),
        ("fields: { occurred_at: { at: /t, unit: $RFMD_TEST_VALUE } }", "ms", "ns"),
        ("fields: { attributes: { city: $RFMD_TEST_VALUE } }", "/city", "/addresses/*/city"),
    ])
    func theValueOfAVariableSelectsTheIntake(keys: String, directValue: String, intakeValue: String) throws {
        setenv("RFMD_TEST_VALUE", directValue, 1)
        #expect(try usesIntake(keys) == false)
        setenv("RFMD_TEST_VALUE", intakeValue, 1)
        #expect(try usesIntake(keys) == true)
    }

    @Test(arguments: [
        "occurred_at: { at: /t, earlier: 10s }", "occurred_at: { at: /t, zone: UTC }", "status: { at: /s, else: next }",
        "amount: { sum: /total, minus: /tax }", "customer_id: { at: [/id, /email] }", "customer_id: { of: order }",
        "order_id: { at: /id, prefix: de- }", "channel: { at: /c, values: { web: [www] } }",
    ])
    func anOptionOfTheMappingLanguageSelectsTheIntake(field: String) throws {
        #expect(try usesIntake("fields: { \(field) }") == true)
    }

    @Test func secretsAreReadOnlyFromPrivateFiles() throws {
        func password(_ source: String) throws -> String {
            let text = "kafka: { bootstrap: b, properties: { sasl.password: \(source) } }\ninputs: [{ topic: t }]\n"
            return try withFile(text) { path in
                do throws(SettingsProblems) {
                    return try Configuration.load(path).settings.kafka.properties[0].value.value
                } catch {
                    return error.problems.map(\.description).joined(separator: "|")
                }
            }
        }
        let fromPrivateFile = try withFile("hunter2\n") { try password("{ file: \($0) }") }
        #expect(fromPrivateFile == "hunter2")
        let shared = try withFile("hunter2", mode: 0o640) { try password("{ file: \($0) }") }
        #expect(shared.contains("is accessible to other users: restrict it with chmod 600"))
        #expect(try withFile("hunter2\r\n") { try password("{ file: \($0) }") } == "hunter2")
        for (content, problem) in [("", "is empty"), ("\n", "is empty"), ("a\0b", "is not UTF-8 text")] {
            let reported = try withFile(content) { try password("{ file: \($0) }") }
            #expect(reported.contains(problem), "\(reported)")
        }
        #expect(try password("{ file: /nonexistent }").contains("cannot open '/nonexistent'"))
        #expect(try password("{ filo: /x }").contains("did you mean 'file'?"))
        unsetenv("CREDENTIALS_DIRECTORY")
        #expect(try password("{ credential: kafka }").contains("LoadCredential=kafka:"))
        // Only the systemd service can read the credential, so validation outside the service reports a warning instead
        // of an error.
        let text = """
            kafka: { bootstrap: b, properties: { security.protocol: sasl_ssl, sasl.mechanism: PLAIN, sasl.username: u,
              sasl.password: { credential: kafka } } }
            inputs: [{ topic: t }]

            """
        let reported = try withFile(text) {
            try Configuration.load($0, secrets: .available).validationWarnings.map(\.key)
        }
        #expect(reported == ["kafka.properties.sasl.password"])
        let folder = FileManager.default.temporaryDirectory.appending(path: "rfmd-credentials-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let secret = folder.appending(path: "kafka").path()
        #expect(
            FileManager.default.createFile(
                atPath: secret, contents: Data("s3cret".utf8), attributes: [.posixPermissions: 0o440]))
        setenv("CREDENTIALS_DIRECTORY", folder.path(), 1)
        #expect(try password("{ credential: kafka }") == "s3cret")
        #expect(try password("{ credential: ../x }").contains("there is no credential"))
        unsetenv("CREDENTIALS_DIRECTORY")
    }

    /// Reading a pipe would block, and a folder would be read as empty.
    @Test func secretMustBeARegularFile() throws {
        let folder = try TemporaryFolder()
        let pipe = folder.url("pipe").path
        #expect(mkfifo(pipe, 0o600) == 0)
        let inner = folder.url("folder").path
        try FileManager.default.createDirectory(
            atPath: inner, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o700])
        for path in [pipe, inner] {
            let properties = "{ sasl.password: { file: \(path) } }"
            let found = try problems(
                ofText: "kafka: { bootstrap: b, properties: \(properties) }\ninputs: [{ topic: t }]\n")
            #expect(found.map(\.message) == ["'\(path)' is not a regular file of at most 65536 bytes"])
        }
    }

    /// Error messages end up in logs, so they never quote a line that may contain a secret.
    @Test(arguments: [
        "{ sasl.password: hunter2, sasl.password: hunter3 }", "{ sasl.password: \"hunter2 }",
        "{ ssl.key.password: [hunter2] }",
    ])
    func secretsAreNotShown(properties: String) throws {
        let found = try problems(
            ofText: "inputs: [{ topic: t }]\nkafka:\n  bootstrap: b\n  properties: \(properties)\n")
        #expect(!found.isEmpty)
        for problem in found { #expect(!problem.description.contains("hunter"), "\(problem.description)") }
    }

    /// A topic may have only one purpose, even if its name comes from a default.
    @Test(arguments: [
        ("inputs: [ { topic: rfm.journal } ]", "inputs[0].topic: 'rfm.journal' is already the journal topic"),
        (
            "inputs: [ { topic: t } ]\noutputs: { topics: { tier: rfm.versions } }",
            "outputs.topics.tier: 'rfm.versions' is already the versions topic"
        ),
        (
            "inputs: [ { topic: t } ]\noutputs: { topics: { journal: t } }",
            "outputs.topics.journal: 't' is already an input"
        ),
    ])
    func noTopicHasTwoPurposes(text: String, problem: String) throws {
        let found = try problems(ofText: "kafka: { bootstrap: \"h:1\" }\n\(text)\n")
        #expect(found.count == 1 && found.first?.description.contains(problem) == true, "\(found)")
    }

    @Test func allErrorsAreReportedInFileOrder() throws {
        let found = try problems(
            ofText: """
                kafka: { group: g }
                inputs: [{ topic: t, format: natif }]
                time: { zone: Mars/Olympus }
                money: { currency: XXY }
                ladders:
                  - name: tier
                    rungs: [{ name: a, when: "recency <" }, { name: b, when: "rcency < 3" }, { name: c }]
                warnings:
                  - { name: w, severity: high, when: "orders(90d) > " }
                emit_from: soon
                wokers: 2
                """)
        #expect(
            found.map(\.key) == [
                "kafka.bootstrap", "inputs[0].format", "time.zone", "money.currency", "ladders[0].rungs[0].when",
                "ladders[0].rungs[1].when",
                "warnings[0].when", "emit_from", "wokers",
            ])
        #expect(found.allSatisfy { $0.snippet != nil })
    }

    #if SLOW_TESTS
    /// Truncates a valid file at many positions. Each prefix must either load or be rejected with an error.
    @Test func truncatedConfigurationIsLoadedOrRejected() throws {
        let text = try Repository.text("Tests/SettingsTests/Fixtures/good-whole.yaml")
        let bytes = Array(text.utf8)
        for length in stride(from: 0, to: bytes.count, by: 11) {
            do throws(SettingsProblems) {
                _ = try SettingsLoader.load(text: Array(bytes[..<length]), file: "f", origin: .operatorFile) { _, _ in }
            } catch {
                #expect(!error.problems.isEmpty)
            }
        }
        #expect(throws: SettingsProblems.self) {
            try SettingsLoader.load(text: [0xFF, 0xFE], file: "f", origin: .operatorFile) { _, _ in }
        }
        let deep = String(repeating: "[", count: 5_000)
        #expect(throws: SettingsProblems.self) {
            try SettingsLoader.load(text: Array(deep.utf8), file: "f", origin: .operatorFile) { _, _ in }
        }
        let large = [UInt8](repeating: 0x23, count: 2 << 20)
        #expect(throws: SettingsProblems.self) {
            try SettingsLoader.load(text: large, file: "f", origin: .operatorFile) { _, _ in }
        }
    }
    #endif
}
