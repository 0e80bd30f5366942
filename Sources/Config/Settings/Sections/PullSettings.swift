// The `pull` section, which lists the inputs whose orders the daemon fetches itself (docs/orders/pull.md).
import Model

package struct PullSettings: Sendable {
    package enum Source: Sendable {
        case woocommerce(WooCommerceSettings)
        case sql(SQLSettings)
    }

    fileprivate enum Kind: String, CaseIterable { case woocommerce, postgres, mysql }

    package var topic: Located<String>
    package var kind: Located<String>
    package var source: Source
    /// The pause between two polls, in ms.
    package var every: Int64
    /// How far each poll reaches back, in ms.
    package var overlap: Int64
    /// The pause between two rereads, in ms.
    package var reread: Int64

    package var secrets: [DeferredSecret] {
        switch source {
        case .woocommerce(let shop): [shop.key, shop.secret]
        case .sql(let database): [database.url]
        }
    }
}

package struct WooCommerceSettings: Sendable {
    /// The shop's address, as it is written.
    package var url: Located<String>
    package var key: DeferredSecret
    package var secret: DeferredSecret
    package var certificates: Located<String>?
    /// Whether the address was entered in the cockpit.
    package var isFromBrowser = false
}

package struct SQLSettings: Sendable {
    package var isPostgres: Bool
    package var url: DeferredSecret
    package var query: String
    /// The zone of times that have none.
    package var zone: Located<String>?
    /// The time limit of one whole query, in ms.
    package var timeout: Int64
}

extension SettingsLoader {
    static func pulls(_ root: inout Section) -> [PullSettings] {
        var pulls: [PullSettings] = []
        for (index, item) in root.items("pull").enumerated() {
            guard let pull = pull(item, key: "pull[\(index)]", root.problems) else { continue }
            if pulls.contains(where: { $0.topic.value == pull.topic.value }) {
                root.problems.add(at: pull.topic, "there is already a pull for this topic")
            }
            pulls.append(pull)
        }
        return pulls
    }

    private static func pull(_ node: YAMLNode, key: String, _ problems: Problems) -> PullSettings? {
        var section = Section(node.withoutStraySecrets(path: key, problems), path: key, problems: problems)
        guard case .mapping = node.content else { return nil }
        let day = CivilTime.millisecondsPerDay
        let topic = section.required("topic", at: node.location, "is required: the topic of one of the inputs")
        // Between two polls, timers fire without knowing the latest orders, so the pause must stay short.
        let every = section.duration("every", in: 1_000...3_600_000) ?? 60_000
        let overlap = section.duration("overlap", in: 1_000...7 * day) ?? 600_000
        let reread = section.duration("reread", in: 1_000...90 * day) ?? 7 * day
        // The kind decides which other keys are valid.
        guard let kind = section.required("kind", at: node.location, "is required: woocommerce, postgres or mysql"),
            let choice = section.choice("kind", PullSettings.Kind.self)
        else { return nil }
        let source = choice == .woocommerce ? section.shop() : section.database(isPostgres: choice == .postgres)
        section.finish()
        guard let topic, let source else { return nil }
        return PullSettings(topic: topic, kind: kind, source: source, every: every, overlap: overlap, reread: reread)
    }
}

extension Section {
    fileprivate mutating func shop() -> PullSettings.Source? {
        let url = required("url", at: location, "is required: the shop's address, such as https://shop.example")
        let key = requiredSecret("key", "the REST API's consumer key")
        let secret = requiredSecret("secret", "the REST API's consumer secret")
        let (certificates, isFromBrowser) = (nonEmpty("certificates"), flag("from_browser") ?? false)
        guard let url, let key, let secret else { return nil }
        return .woocommerce(
            WooCommerceSettings(
                url: url, key: key, secret: secret, certificates: certificates, isFromBrowser: isFromBrowser))
    }

    fileprivate mutating func database(isPostgres: Bool) -> PullSettings.Source? {
        let zone = nonEmpty("zone")
        let timeout = duration("timeout", in: 1_000...6 * 3_600_000) ?? 300_000
        let url = requiredSecret("url", "the database's URL")
        // The node's text has no environment variables expanded, so PostgreSQL's parameter `$1` stays.
        let written = node("query")
        guard case .scalar(let query, _) = written?.content, !query.allSatisfy(\.isWhitespace) else {
            let message = "is required: a SELECT that returns one row for each order"
            problems.add(written?.location ?? location, fullKey("query"), message)
            return nil
        }
        return url.map {
            .sql(SQLSettings(isPostgres: isPostgres, url: $0, query: query, zone: zone, timeout: timeout))
        }
    }

    mutating func requiredSecret(_ key: String, _ meaning: String) -> DeferredSecret? {
        if node(key) == nil { problems.add(location, fullKey(key), "is required: \(meaning)") }
        return deferredSecret(key)
    }
}
