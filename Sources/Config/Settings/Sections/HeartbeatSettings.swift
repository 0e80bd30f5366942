// The `heartbeat` section, which names an outside service that raises an alarm when rfmd stops calling it.

package struct HeartbeatSettings: Sendable {
    /// It is a secret, because anybody who knows it can silence the alarm.
    package var url: DeferredSecret
    /// The time between two calls, in ms.
    package var every: Int64
}

extension SettingsLoader {
    static func heartbeat(_ root: inout Section) -> HeartbeatSettings? {
        guard let node = root.node("heartbeat") else { return nil }
        var section = Section(
            node.withoutStraySecrets(path: "heartbeat", root.problems), path: "heartbeat", problems: root.problems)
        guard case .mapping = node.content else { return nil }
        let url = section.requiredSecret("url", "the address to call")
        // By default, Uptime Kuma raises an alarm after 61 s. One call may then fail without that.
        let every = section.duration("every", in: 1_000...86_400_000) ?? 25_000
        section.finish()
        return url.map { HeartbeatSettings(url: $0, every: every) }
    }
}
