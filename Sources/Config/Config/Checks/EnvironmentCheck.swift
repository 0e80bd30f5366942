// Checks a configuration against this machine and librdkafka. The checks run before anything is created, and write
// nothing.
import Glibc
import KafkaTransport
import Registry
import Settings

struct EnvironmentCheck {
    let problems: Problems

    /// The properties whose values are files or folders that librdkafka reads.
    private static let pathProperties = [
        "ssl.ca.location", "ssl.certificate.location", "ssl.key.location", "ssl.keystore.location", "ssl.crl.location",
        "ssl.engine.location", "sasl.kerberos.keytab",
    ]

    func properties(_ settings: KafkaSettings, _ signIn: KafkaSignIn) {
        signIn.check(problems)
        let properties = signIn.libraryProperties
        var invalid = ClientOptions.problems(properties)
        for (name, value) in properties where EnvironmentCheck.pathProperties.contains(name) && value != "probe" {
            // The value may list several certificate folders, separated by `;`.
            for path in value.split(separator: ";") where access(String(path), R_OK) != 0 {
                invalid.append((name, "cannot read '\(path)': \(String(cString: strerror(errno)))"))
            }
        }
        for (name, message) in invalid {
            guard let property = settings[property: name] else { continue }
            problems.add(property.location, "kafka.properties.\(name)", message)
        }
        // Properties that are each valid may still conflict, so try creating a client. Skip this check if a secret was
        // not read, because the client would fail for that reason alone.
        guard invalid.isEmpty, problems.list.isEmpty, settings.unreadCredentials.isEmpty,
            let message = ClientOptions.clientCreationError(properties)
        else { return }
        let mentionedProperty = settings.properties.first { message.contains($0.name) } ?? settings.properties.first
        problems.add(mentionedProperty?.value.location ?? FileLocation(line: 1, column: 1), "kafka.properties", message)
    }

    func checkRegistry(_ settings: RegistrySettings, _ signIn: KafkaSignIn) {
        if let location = settings.kafkaToken, signIn.source == nil {
            problems.add(
                location, "schema_registry.use_kafka_token", "rfmd has no token for Kafka (docs/operate/secure.md)")
        }
        if let problem = RegistryOptions.problem(settings.url.value) {
            problems.add(at: settings.url, problem)
        }
        if let file = settings.certificates, access(file.value, R_OK) != 0 {
            problems.add(at: file, "cannot read '\(file.value)': \(String(cString: strerror(errno)))")
        }
    }

    func folder(_ folder: Located<String>) {
        var status = stat()
        guard stat(folder.value, &status) == 0, status.st_mode & S_IFMT != S_IFDIR else { return }
        problems.add(folder.location, "snapshots.folder", "'\(folder.value)' is not a folder")
    }

    /// Warns if the snapshot folder is not writable. This is not an error, because `rfmd validate` may run as a
    /// different user from the daemon.
    static func warnings(_ folder: Located<String>) -> [(location: FileLocation, key: String, message: String)] {
        var path = folder.value
        while path != "/" && access(path, F_OK) != 0 {
            guard let end = path.lastIndex(of: "/") else {
                path = "."
                break
            }
            path = end == path.startIndex ? "/" : String(path[..<end])
        }
        if access(path, W_OK | X_OK) == 0 { return [] }
        return [
            (
                folder.location, "snapshots.folder",
                "'\(path)' is not writable by the current user (\(String(cString: strerror(errno)))): the user that runs rfmd needs write access"
            )
        ]
    }
}
