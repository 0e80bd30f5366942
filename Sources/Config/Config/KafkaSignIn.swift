// Works out where the token for SASL/OAUTHBEARER comes from, and which of `kafka.properties` are left for librdkafka.
import Glibc
import KafkaTransport
import Model
import OAuth
import Settings
import Threads

struct KafkaSignIn: Sendable {
    private let kafka: KafkaSettings
    /// Nil unless rfmd keeps a token.
    let source: (any TokenSource)?

    private static let prefix = "sasl.oauthbearer."
    private static let requiredForOIDC = ["token.endpoint.url", "client.id", "client.secret"].map { prefix + $0 }
    /// The properties that rfmd handles itself. Debian 12's librdkafka would refuse them.
    private static let ownProperties = requiredForOIDC + ["method", "scope", "extensions"].map { prefix + $0 }

    init(_ settings: Settings) {
        kafka = settings.kafka
        switch kafka.token?.value {
        case .file(let path)?: source = TokenFile(path: path)
        case .command(let words)?:
            let folders = [settings.file, settings.files.location ?? settings.file].map(ConfigurationFiles.parent)
            source = TokenCommand(words, namedBy: settings.file, in: folders)
        case nil: source = Self.issuer(kafka)
        }
    }

    private static func issuer(_ kafka: KafkaSettings) -> TokenIssuer? {
        guard kafka.usesOAuth, kafka.usesOIDC, kafka.newerOIDCProperty == nil else { return nil }
        let values = (requiredForOIDC + [prefix + "scope"]).map { kafka[property: $0]?.value ?? "" }
        // A folder of certificates, or the word `probe`, is no file for libcurl.
        var status = stat()
        let certificates = kafka[property: "ssl.ca.location"]?.value
        let isFile = stat(certificates ?? "", &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        return TokenIssuer(
            url: values[0], client: values[1], secret: values[2], scope: values[3],
            certificates: isFile ? certificates : nil)
    }

    var libraryProperties: [(name: String, value: String)] {
        let handledHere = kafka.newerOIDCProperty == nil ? Self.ownProperties : []
        return kafka.properties.filter { !handledHere.contains($0.name) }.map { ($0.name, $0.value.value) }
    }

    /// The names and values of the SASL extensions, in turns.
    var extensions: [String] {
        extensionPairs.flatMap {
            $0.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        }
    }

    /// As in librdkafka, a backslash keeps a comma from ending a value.
    private var extensionPairs: [String] {
        let written = kafka[property: Self.prefix + "extensions"]?.value ?? ""
        return written.matches(of: /(?:\\.|[^,\\])+/).map { match in
            String(match.0).replacing(/\\(.)/, with: { $0.1 }).withoutPadding
        }.filter { !$0.isEmpty }
    }

    // MARK: Checks

    func check(_ problems: Problems) {
        if let token = kafka.token {
            if !kafka.usesOAuth {
                problems.add(
                    at: token, "needs security.protocol: sasl_ssl and sasl.mechanism: OAUTHBEARER in kafka.properties")
            } else if kafka.usesOIDC || kafka.usesUnsecuredTokens {
                problems.add(at: token, "kafka.properties already says how to get a token: remove one of the two")
            }
        } else if kafka.usesOAuth, !kafka.usesOIDC, !kafka.usesUnsecuredTokens, let mechanism = kafka.mechanism {
            if problems.list.contains(where: { $0.key.hasPrefix("kafka.token") }) { return }
            problems.add(
                at: mechanism,
                "OAUTHBEARER needs a token: set kafka.token, or sasl.oauthbearer.method: oidc (docs/operate/secure.md)")
        } else if source != nil, let method = kafka[property: Self.prefix + "method"] {
            let unread = kafka.unreadCredentials.map(\.key)
            let missing = Self.requiredForOIDC.filter {
                kafka[property: $0] == nil && !unread.contains("kafka.properties.\($0)")
            }
            // A secret that could not be read has a problem of its own.
            if !missing.isEmpty && problems.list.isEmpty {
                problems.add(at: method, "also needs \(missing.joined(separator: " and "))")
            }
        }
        guard source != nil, let written = kafka[property: Self.prefix + "extensions"] else { return }
        // RFC 7628, section 3.1, has this syntax.
        if !extensionPairs.allSatisfy({ $0.contains(/^(?!auth=)[A-Za-z]+=[ -~]*$/) }) {
            problems.add(at: written, "expected NAME=VALUE,NAME=VALUE, with only letters in each name")
        }
    }

    var warnings: [(location: FileLocation, key: String, message: String)] {
        guard let property = kafka.newerOIDCProperty else { return [] }
        let message =
            "rfmd leaves OIDC to librdkafka because of this property, so every Kafka client fetches its own token"
        return [(property.location, property.key, message)]
    }
}

extension KafkaSettings {
    package subscript(property name: String) -> Located<String>? { properties.last { $0.name == name }?.value }

    /// Whether both describe the same clients, apart from the brokers' addresses and the group.
    package func hasClientSettings(of other: KafkaSettings) -> Bool {
        propertyValues == other.propertyValues && token?.value == other.token?.value
    }

    /// The names and values, without their order and their places in the file.
    var propertyValues: Set<[String]> { Set(properties.map { [$0.name, $0.value.value] }) }

    fileprivate var mechanism: Located<String>? {
        self[property: "sasl.mechanism"] ?? self[property: "sasl.mechanisms"]
    }

    fileprivate var usesOAuth: Bool {
        mechanism?.value.lowercased() == "oauthbearer"
            && self[property: "security.protocol"]?.value.lowercased().hasPrefix("sasl") == true
    }

    fileprivate var usesOIDC: Bool { self[property: "sasl.oauthbearer.method"]?.value.lowercased() == "oidc" }

    /// librdkafka makes such tokens itself, for trials.
    fileprivate var usesUnsecuredTokens: Bool {
        ["true", "t", "1"].contains(self[property: "enable.sasl.oauthbearer.unsecure.jwt"]?.value.lowercased())
    }

    /// A property for OIDC that the installed librdkafka has, but rfmd does not, such as a signed assertion.
    fileprivate var newerOIDCProperty: Located<String>? {
        guard usesOIDC else { return nil }
        return properties.first { name, _ in
            name.contains(/^(https\.|sasl\.oauthbearer\.(grant|assertion|metadata|sub|client\.credentials)\.)/)
                && NewerProperties.isKnown(name)
        }?.value
    }
}

/// A file that another program keeps up to date, such as a sidecar in a pod.
private struct TokenFile: TokenSource {
    let path: String
    let title = "the file of kafka.token"
    let longestPause: Int64 = 10_000
    var settings: [String] { ["file", path] }

    func fetch() throws(TextFailure) -> BearerToken {
        // The time is taken first, so that a file that is replaced meanwhile never seems to last longer than it does.
        var status = stat()
        let writtenAt =
            stat(path, &status) == 0 ? Int64(status.st_mtim.tv_sec) * 1_000 : TrustedClock.systemClocks().real
        return try BearerToken(parsing: try TokenSettings.read(file: path), issuedAt: writtenAt)
    }
}
