// The `schema_registry` section, which holds the URL and the credentials of the registry that serves schemas.

package struct RegistrySettings: Sendable {
    package var url: Located<String>
    package var username: Located<String>?
    package var password: Located<String>?
    package var certificates: Located<String>?
    /// Where the file asks for Kafka's token to be sent to the registry too, if it does.
    package var kafkaToken: FileLocation?
    /// The systemd credentials that were not read, because this process has no access to them.
    package var unreadCredentials: [Located<String>] = []
}

extension SettingsLoader {
    static func schemaRegistry(_ root: inout Section, _ secrets: SecretReading) -> RegistrySettings? {
        guard var section = root.section("schema_registry") else { return nil }
        let url = section.required(
            "url", at: section.location, "is required: the URL of the registry, such as https://registry.example:8081")
        var registry = RegistrySettings(url: url ?? Located("", location: section.location))
        func secret(_ key: String) -> Located<String>? {
            guard let node = section.node(key),
                let text = property(
                    node, section, key, secrets == .kafka ? .none : secrets, &registry.unreadCredentials)
            else { return nil }
            return Located(text, location: node.location, key: section.fullKey(key))
        }
        registry.username = secret("username")
        registry.password = secret("password")
        registry.certificates = section.nonEmpty("ca_file")
        if section.flag("use_kafka_token") == true { registry.kafkaToken = section.locationOfKey("use_kafka_token") }
        if let location = registry.kafkaToken, section.node("password") != nil {
            section.problems.add(
                location, section.fullKey("use_kafka_token"), "use either the token or a password, not both")
        }
        for (key, other) in [("username", "password"), ("password", "username")]
        where section.node(key) != nil && section.node(other) == nil {
            section.problems.add(section.locationOfKey(key), section.fullKey(key), "requires \(other) to be set too")
        }
        section.finish()
        return url == nil ? nil : registry
    }
}
