// The `receive` section, which configures the service that writes webhooks to the inputs' topics (`rfmd receive`).

package struct ReceiveSettings: Sendable {
    package struct Route: Sendable {
        package var path: Located<String>
        package var topic: Located<String>
        /// The kind as written. The Config target validates it.
        package var kind: Located<String>
        package var secrets: [DeferredSecret]
        package var only: Limit?
    }

    /// The only events that a route lets in.
    package enum Limit: String, CaseIterable, Sendable { case clicks }

    /// Where webhooks wait for Kafka.
    package struct Spool: Sendable {
        package var folder: String
        package var bytes: Int
    }

    package var listen = Located("127.0.0.1:9472", location: FileLocation(line: 1, column: 1), key: "receive.listen")
    /// The address of the health and metrics endpoints, which the public proxy must not reach.
    package var monitor = Located("127.0.0.1:9473", location: FileLocation(line: 1, column: 1), key: "receive.monitor")
    package var routes: [Route] = []
    package var spool: Spool?

    package init() {}
}

extension SettingsLoader {
    static func receive(_ root: inout Section) -> ReceiveSettings {
        var receive = ReceiveSettings()
        guard var section = root.section("receive") else { return receive }
        receive.listen = section.nonEmpty("listen") ?? receive.listen
        receive.monitor = section.nonEmpty("monitor") ?? receive.monitor
        receive.spool = spool(&section)
        for (index, item) in section.items("routes").enumerated() {
            guard let route = route(item, key: "receive.routes[\(index)]", root.problems) else { continue }
            if route.path.value.wholeMatch(of: /\/[A-Za-z0-9._~\/-]{0,200}/) == nil {
                root.problems.add(at: route.path, "expected a path such as /shopify, without a host or a query")
            } else if receive.routes.contains(where: { $0.path.value == route.path.value }) {
                root.problems.add(at: route.path, "there is already a route with this path")
            }
            receive.routes.append(route)
        }
        section.finish()
        return receive
    }

    private static func spool(_ receive: inout Section) -> ReceiveSettings.Spool? {
        let location = receive.locationOfKey("spool")
        guard var section = receive.section("spool") else { return nil }
        let folder = section.required("folder", at: location, "is required: a folder such as /var/lib/rfmd-receive")
        let bytes = section.size("bytes", in: 1 << 20...1 << 40) ?? 1 << 30
        section.finish()
        return folder.map { ReceiveSettings.Spool(folder: $0.value, bytes: bytes) }
    }

    private static func route(_ node: YAMLNode, key: String, _ problems: Problems) -> ReceiveSettings.Route? {
        var section = Section(node.withoutStraySecrets(path: key, problems), path: key, problems: problems)
        guard case .mapping = node.content else { return nil }
        let path = section.required("path", at: node.location, "is required: a path such as /shopify")
        let topic = section.required("topic", at: node.location, "is required: the topic of one of the inputs")
        let kind = section.required("kind", at: node.location, "is required: the sender, such as shopify")
        let secrets = section.deferredSecrets("secrets")
        if section.node("secrets") == nil {
            problems.add(
                node.location, "\(key).secrets", "is required: { file: PATH }, { credential: NAME } or a string")
        }
        let only = section.choice("only", ReceiveSettings.Limit.self)
        section.finish()
        guard let path, let topic, let kind else { return nil }
        return ReceiveSettings.Route(path: path, topic: topic, kind: kind, secrets: secrets, only: only)
    }
}
