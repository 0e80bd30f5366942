// The `deliver` and `destinations` sections, which configure the sender (`rfmd deliver`) and the receivers of events.

package struct DeliverSettings: Sendable {
    /// The folder that holds each destination's queue.
    package var folder = Located(
        "/var/lib/rfmd-deliver", location: FileLocation(line: 1, column: 1), key: "deliver.folder")
    package var listen = Located("127.0.0.1:9471", location: FileLocation(line: 1, column: 1), key: "deliver.listen")
    /// The cockpit URL to link to from chat digests. A digest is a message that summarises several events.
    package var cockpitURL: Located<String>?
    /// Whether the senders keep their positions in Kafka, and elect one of them. It is false on the embedded log.
    package var failsOver = false
}

/// An entry in `destinations`. A setting is nil if its default applies.
package struct DestinationSettings: Sendable {
    package var name: Located<String>
    /// The kind as written. The Config target validates it, along with the settings that depend on the kind.
    package var kindName: Located<String>?
    /// Maps each key that has a value to its location. The wrapper holds the path and location of the entry itself.
    package var entry: Located<[String: FileLocation]>
    package var identifier: Located<String>?
    package var contact: Located<String>?
    package var rate: Located<String>?
    /// The interval between digests in milliseconds, or nil for the default.
    package var digestInterval: Int64?
    package var language: Language?
    package var keyword: String?
    package var table: String?
    package var concurrency: Int?
    /// The request timeout, in milliseconds.
    package var timeout: Int64?
    package var queueLimit: Int?
    package var startsAtEarliest = false
    package var url: DeferredSecret?
    package var secrets: [DeferredSecret] = []
    package var headers: [(name: String, value: DeferredSecret)] = []
    package var method: Method?
    package var body: BodySettings?
    /// Whether the entry has a `body`, even if that is not read, as in a posted configuration.
    package var hasBody = false
    package var testAddress: Located<String>?
    package var key: DeferredSecret?
    package var siteID: DeferredSecret?
    package var proxy: DeferredSecret?
    package var certificates: Located<String>?
    /// Whether the address was entered in the cockpit.
    package var isFromBrowser = false
    /// The events to send. An empty list selects the defaults.
    package var events: [Located<String>] = []
    package var filters: [Filter: [Located<String>]] = [:]

    package enum Method: String, CaseIterable, Sendable {
        case post = "POST"
        case put = "PUT"
        case patch = "PATCH"
    }
    package enum Language: String, CaseIterable, Sendable { case en, zh }
    package enum Filter: String, CaseIterable, Sendable { case types, ladders, rungs, from, to, warnings, tags, causes }
}

extension SettingsLoader {
    static func deliver(_ root: inout Section) -> DeliverSettings {
        var deliver = DeliverSettings()
        guard var section = root.section("deliver") else { return deliver }
        deliver.folder = section.nonEmpty("folder") ?? deliver.folder
        deliver.listen = section.nonEmpty("listen") ?? deliver.listen
        deliver.failsOver = section.flag("failover") ?? false
        deliver.cockpitURL = section.checked("cockpit_url") { url in
            url.wholeMatch(of: /https?:\/\/[^\s\/<>|][^\s<>|]*/) == nil
                ? "expected the URL that users open to reach the cockpit, such as https://rfm.shop.example" : nil
        }
        section.finish()
        return deliver
    }

    static func destinations(_ root: inout Section) -> [DestinationSettings] {
        guard let node = root.node("destinations") else { return [] }
        var names: [String: String] = [:]
        return node.asList.enumerated().compactMap { index, item in
            let path = "destinations[\(index)]"
            var section = Section(
                item.withoutStraySecrets(path: path, root.problems), path: path, problems: root.problems)
            guard case .mapping = item.content else { return nil }
            let name = section.required("name", at: section.location)
            if let name {
                if !DestinationSettings.isValid(name: name.value) {
                    section.problems.add(
                        at: name,
                        "expected up to 64 letters, digits, '-' and '_', not starting with '-', such as sales-chat")
                } else if let other = names.updateValue(name.value, forKey: name.value.lowercased()) {
                    // The name becomes a file name, and some file systems ignore case.
                    let note = other == name.value ? "" : "; names must differ by more than case"
                    section.problems.add(at: name, "there is already a destination named '\(other)'\(note)")
                }
            }
            return destination(&section, name ?? Located("", location: section.location))
        }
    }

    private static func destination(_ section: inout Section, _ name: Located<String>) -> DestinationSettings {
        var keys: [String: FileLocation] = [:]
        var probe = section
        for key in section.names where probe.node(key) != nil { keys[key] = section.locationOfKey(key) }
        var settings = DestinationSettings(
            name: name, entry: Located(keys, location: section.location, key: section.path))
        settings.kindName = section.nonEmpty("kind")
        settings.url = section.deferredSecret("url")
        settings.secrets = section.deferredSecrets("secrets") + [section.deferredSecret("secret")].compactMap(\.self)
        settings.headers = section.headers("headers")
        settings.method = section.choice("method", DestinationSettings.Method.self)
        settings.body = section.body("body")
        settings.hasBody = section.names.contains("body")
        settings.testAddress = section.nonEmpty("test_to")
        settings.key = section.deferredSecret("key")
        settings.siteID = section.deferredSecret("site_id")
        settings.proxy = section.deferredSecret("proxy")
        settings.certificates = section.nonEmpty("certificates")
        settings.isFromBrowser = section.flag("from_browser") ?? false
        settings.events = section.words("events")
        for filter in DestinationSettings.Filter.allCases { settings.filters[filter] = section.words(filter.rawValue) }

        enum Start: String, CaseIterable { case latest, earliest }
        settings.identifier = section.nonEmpty("id_is")
        settings.contact = section.nonEmpty("contact")
        settings.digestInterval = section.duration("digest", in: 1_000...86_400_000)
        settings.language = section.choice("language", DestinationSettings.Language.self)
        settings.keyword =
            section.checked("keyword") { keyword in
                keyword.utf8.count > 100
                    || keyword.unicodeScalars.contains { $0.properties.generalCategory == .control }
                    ? "expected one line of at most 100 bytes" : nil
            }?.value
        settings.table =
            section.checked("table") { name in
                name.wholeMatch(of: /([A-Za-z0-9_-]{1,63}\.)?[A-Za-z0-9_-]{1,55}/) == nil
                    ? "expected TABLE or SCHEMA.TABLE, with up to 55 letters (a-z), digits, '_' and '-'" : nil
            }?.value
        settings.rate = section.nonEmpty("rate")
        settings.concurrency = section.integer("concurrency", in: 1...256)
        settings.timeout = section.duration("timeout", in: 100...300_000)
        settings.queueLimit = section.integer("queue", in: 1...100_000_000)
        settings.startsAtEarliest = section.choice("start", Start.self) == .earliest
        section.finish()
        return settings
    }

}

extension YAMLNode {
    /// The node's items if it is a list, or else a list that contains just this node.
    var asList: [YAMLNode] {
        if case .sequence(let items) = content { items } else { [self] }
    }
}

extension Section {
    /// Reads a list or a single value. An empty list is an error, because it could mean either nothing or everything.
    private mutating func oneOrMore(_ key: String) -> [YAMLNode] {
        guard let node = node(key) else { return [] }
        if node.asList.isEmpty { problems.add(node.location, fullKey(key), "must not be an empty list") }
        return node.asList
    }

    mutating func words(_ key: String) -> [Located<String>] {
        oneOrMore(key).compactMap { text(of: $0, key: fullKey(key)) }
    }

    mutating func deferredSecret(_ key: String) -> DeferredSecret? {
        node(key).flatMap { DeferredSecret($0, key: fullKey(key), problems) }
    }

    mutating func deferredSecrets(_ key: String) -> [DeferredSecret] {
        oneOrMore(key).compactMap { DeferredSecret($0, key: fullKey(key), problems) }
    }
}

extension DestinationSettings {
    package var asksForAlerts: Bool { events.contains { $0.value == "alerts" } }

    /// Whether a destination may have this name, which becomes the name of a file.
    package static func isValid(name: String) -> Bool { name.wholeMatch(of: /[A-Za-z0-9_][A-Za-z0-9_-]{0,63}/) != nil }
}
