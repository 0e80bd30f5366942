// Tests the keys and properties with which rfmd signs in to Kafka with a token.
import Config
import Foundation
import Registry
import Settings
import TestSupport
import Testing

@Suite struct TokenSettingsTests {
    private static let oauth = "security.protocol: sasl_ssl, sasl.mechanism: OAUTHBEARER"
    private static let oidc =
        "\(oauth), sasl.oauthbearer.method: oidc, sasl.oauthbearer.token.endpoint.url: 'http://127.0.0.1:1', "
        + "sasl.oauthbearer.client.id: rfmd, sasl.oauthbearer.client.secret: hush, sasl.oauthbearer.scope: kafka"

    private func load(_ properties: String, token: String = "", _ rest: String = "", origin: TextOrigin = .operatorFile)
        throws(SettingsProblems) -> Configuration
    {
        let text =
            "kafka:\n  bootstrap: b\n  properties: { \(properties) }\n  token: \(token)\ninputs: [{ topic: t }]\n"
        return try Configuration.load(text: text + rest, file: "rfmd.yaml", origin: origin)
    }

    @Test func everyLibrdkafkaAcceptsOIDC() throws {
        _ = try load("\(Self.oidc), sasl.oauthbearer.extensions: 'logicalCluster=lkc-1, pools=a\\,b'")
    }

    @Test(arguments: [
        (oauth, "", "OAUTHBEARER needs a token"), ("", "{ file: /token }", "needs security.protocol"),
        (oidc, "{ file: /token }", "remove one of the two"), (oauth, "eyJhush", "expected either"),
        (oauth, "{ file: /token, command: [a] }", "expected either"), (oauth, "{ command: [] }", "expected either"),
        (oauth, "{ command: gcloud auth }", "without a shell"),
        ("\(oauth), sasl.oauthbearer.method: oidc, sasl.oauthbearer.client.id: a", "", "client.secret"),
        ("\(oidc), sasl.oauthbearer.extensions: lkc-1", "", "expected NAME=VALUE"),
        ("\(oidc), sasl.oauthbearer.scop: a", "", "No such configuration property"),
    ])
    func aSignInThatCannotWorkIsOneProblem(properties: String, token: String, message: String) {
        let refusal = #expect(throws: SettingsProblems.self) { try load(properties, token: token) }
        #expect(refusal?.problems.map { $0.message.contains(message) } == [true], "\(refusal?.text ?? "")")
        #expect(refusal?.text.contains("hush") == false)
    }

    @Test func loadingRunsNothing() throws {
        let folder = try TemporaryFolder()
        let configuration = try load(Self.oauth, token: "{ command: [touch, \(folder.url("ran").path)] }")
        #expect(configuration.settings.kafka.token?.value == .command(["touch", folder.url("ran").path]))
        _ = (configuration.validationWarnings, configuration.brokers(instance: "unused"))
        usleep(200_000)
        #expect(access(folder.url("ran").path, F_OK) != 0)
    }

    /// A page posts a request. A backup holds a configuration only if that has `data`.
    @Test func neitherAPageNorABackupCanNameACommand() throws {
        #expect(try load(Self.oauth, token: "{ command: [id] }", origin: .request).settings.kafka.token == nil)
        let saved = Array("data: /shop\nkafka: { token: { command: [id] } }\n".utf8)
        let refusal = #expect(throws: SettingsProblems.self) {
            try Configuration.load(text: saved, file: "rfmd.yaml", origin: .operatorFile, usesTopics: false)
        }
        #expect(refusal?.text.contains("takes the place of Kafka") == true)
    }

    @Test func theRegistryGetsTheTokenOnlyIfItAsks() throws {
        func registry(_ keys: String) -> String { "schema_registry: { url: 'http://registry.example', \(keys) }\n" }
        #expect(try load(Self.oidc, registry("")).registry?.token == nil)
        let asking = try load(Self.oidc, registry("use_kafka_token: true"))
        #expect(asking.registry?.token != nil)
        #expect(asking.validationWarnings.contains { $0.message.hasPrefix("the token is sent unencrypted") })
        #expect(throws: SettingsProblems.self) { try load("", registry("use_kafka_token: true")) }
    }

    @Test(arguments: [("consumer", 1), ("classic", 0)]) func anotherGroupProtocolGetsAWarning(name: String, count: Int)
        throws
    {
        let keys = try load("group.protocol: \(name)").validationWarnings.map(\.key)
        #expect(keys.count { $0 == "kafka.properties.group.protocol" } == count)
    }

    @Test(
        arguments: [(0o440, true), (0o400, true), (0o644, false), (0o444, false), (0o460, false)] as [(mode_t, Bool)])
    func aSecretMayHaveTheModeThatKubernetesGivesIt(mode: mode_t, isAccepted: Bool) throws {
        let folder = try TemporaryFolder()
        let path = try folder.write("hush", to: "password")
        chmod(path, mode)
        #expect(((try? load("sasl.password: { file: \(path) }")) != nil) == isAccepted)
    }
}
