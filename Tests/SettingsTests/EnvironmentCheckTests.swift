// Tests the checks that run before rfmd contacts Kafka: names, addresses, files and inconsistent settings.
import Foundation
import Model
import Settings
import TestSupport
import Testing

@testable import Config

@Suite struct EnvironmentCheckTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    private func errorText(kafka: String = "bootstrap: b", _ rest: String = "inputs: [{ topic: t }]\n") -> String {
        do throws(SettingsProblems) {
            _ = try Configuration.load(text: "kafka: { \(kafka) }\n\(rest)", file: "f", origin: .operatorFile)
        } catch { return error.problems.map { "\($0.key): \($0.message)" }.joined(separator: "\n") }
        return ""
    }

    @Test(arguments: [
        "localhost", "a:1,b:65535", "127.0.0.1:9092 , x.y-z_1:2", "[::1]:9092", "[fe80::1%eth0]", "PLAINTEXT://h:1",
    ])
    func validBootstrapAddressesAreAccepted(address: String) {
        #expect(errorText(kafka: "bootstrap: \"\(address)\"") == "")
    }

    @Test(arguments: [
        "localhost:port", "localhost:0", "localhost:65536", "localhost:", ":9092", "a:1,,b:2", "a b:1", "::1", "[::1",
        "[::1]9092", "a:1/",
    ])
    func invalidBootstrapAddressesAreRejected(address: String) {
        #expect(errorText(kafka: "bootstrap: \"\(address)\"").hasPrefix("kafka.bootstrap: '"), "\(address)")
    }

    @Test func topicNamesMustBeValidInKafka() {
        let long = String(repeating: "t", count: 250)
        for name in ["bad topic!", "a b/", "^all", ".", "..", "主题", long] {
            #expect(errorText("inputs: [{ topic: \"\(name)\" }]\n").hasPrefix("inputs[0].topic: "), "\(name)")
            #expect(
                errorText("inputs: [{ topic: t }]\noutputs: { topics: { tier: \"\(name)\" } }\n").hasPrefix(
                    "outputs.topics.tier: "),
                "\(name)")
        }
        #expect(errorText("inputs: [{ topic: a.B_c-9 }, { topic: ... }]\n") == "")
    }

    @Test func instanceAndGroupNamesMustBeValidInKafka() {
        #expect(errorText("inputs: [{ topic: t }]\ninstance: \"a b/c\\n\"\n").hasPrefix("instance: 'a b/c"))
        #expect(
            errorText("inputs: [{ topic: t }]\ninstance: \(String(repeating: "a", count: 201))\n").hasPrefix(
                "instance: is longer"))
        #expect(errorText(kafka: "bootstrap: b, group: \"a\\tb\"") == "kafka.group: contains a control character")
        #expect(errorText(kafka: "bootstrap: b, group: \"Läden 1\"") == "")
        #expect(KafkaNames.instance(ofHost: "bü ro.example") == "b--ro.example")
    }

    @Test func filesNamedInPropertiesMustBeUsable() throws {
        let missing = "/nonexistent/ca.pem"
        for name in ["ssl.ca.location", "ssl.key.location", "ssl.certificate.location", "ssl.keystore.location"] {
            #expect(
                errorText(kafka: "bootstrap: b, properties: { \(name): \(missing) }")
                    == "kafka.properties.\(name): cannot read '\(missing)': No such file or directory")
        }
        let noCertificate = try folder.write("no certificate", to: "ca.pem")
        let damaged = errorText(
            kafka: "bootstrap: b, properties: { security.protocol: ssl, ssl.ca.location: \(noCertificate) }")
        #expect(damaged.hasPrefix("kafka.properties: ") && damaged.contains("ssl.ca.location"), "\(damaged)")
        #expect(errorText(kafka: "bootstrap: b, properties: { ssl.ca.location: probe }") == "")
    }

    @Test func inconsistentPropertiesAreRejected() {
        let sasl = errorText(
            kafka: "bootstrap: b, properties: { security.protocol: sasl_plaintext, sasl.mechanism: PLAIN }")
        #expect(sasl.hasPrefix("kafka.properties: ") && sasl.contains("sasl.username"), "\(sasl)")
    }

    @Test func snapshotsNeedAFolder() throws {
        let file = try folder.write("", to: "file")
        #expect(
            errorText("inputs: [{ topic: t }]\nsnapshots: { folder: \(file) }\n")
                == "snapshots.folder: '\(file)' is not a folder")
        func warnings(_ folder: String) throws -> [String] {
            try Configuration.load(
                text: "kafka: { bootstrap: b }\ninputs: [{ topic: t }]\nsnapshots: { folder: \(folder) }\n", file: "f",
                origin: .operatorFile
            ).validationWarnings.map(\.message)
        }
        #expect(try warnings(folder.url("new/deeper").path) == [])
        #expect(try warnings(file + "/below").count == 1)
    }

    /// A replay contacts no broker, so it does not need access to the secrets.
    @Test func replaySkipsTheKafkaChecks() throws {
        let path = try folder.write(
            """
            kafka: { bootstrap: b, properties: { sasl.password: { credential: kafka }, ssl.key.password: { file: /nonexistent },
                                                 ssl.ca.location: /nonexistent } }
            inputs: [{ topic: t }]
            """, to: "rfmd.yaml")
        #expect(throws: SettingsProblems.self) { try Configuration.load(path) }
        _ = try Configuration.load(path, usesTopics: false)
    }

    /// Covers ISO 4217 and its amendments. Withdrawn currencies are included because they still appear in old orders.
    @Test(arguments: [
        ("EUR", 2), ("JPY", 0), ("KWD", 3), ("CLF", 4), ("XCG", 2), ("XAD", 2), ("VED", 2), ("ZWG", 2), ("HRK", 2),
        ("SLL", 2), ("ZWL", 2), ("CUC", 2), ("LTL", 2), ("ANG", 2), ("BGN", 2), ("DEM", 2), ("ITL", 0), ("TRL", 0),
        ("BYR", 0), ("XAU", nil), ("XXX", nil), ("ABC", nil),
    ])
    func currenciesHaveTheCorrectExponent(code: String, digits: Int?) { #expect(Currencies.exponent(code) == digits) }

    @Test func theBaseCurrencyHasNoRate() {
        let errorText = errorText("inputs: [{ topic: t }]\nmoney: { currency: CNY, rates: { CNY: \"2\" } }\n")
        #expect(errorText.hasPrefix("money.rates.CNY: CNY is the base currency"), "\(errorText)")
    }
}
