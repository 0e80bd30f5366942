// Checks a destination's `kind`, such as `webhook` or `klaviyo`, and the keys whose meaning depends on the kind. A
// destination is a webhook, chat or marketing system to which the sender (`rfmd deliver`) passes events.
import Delivery
import Model
import Settings

extension DestinationSettings {
    /// The destination's kind. A configuration with an unknown kind does not load, so the fallback to `webhook` only
    /// lets the remaining checks run.
    package var kind: KindName { writtenKind == .webhook && hasBody ? .customWebhook : writtenKind ?? .webhook }

    fileprivate var writtenKind: KindName? { KindName.configurable.first { $0.name == kindName?.value } }

    /// Returns the contact attribute to look up through the cockpit's socket, such as an email address. Returns nil if
    /// none is configured.
    package func contact(socket: String) -> Destination.Contact? { contact.map { .init($0.value, socket: socket) } }
}

enum DestinationKindCheck {
    static func run(_ destination: DestinationSettings, _ problems: Problems) {
        func check(_ text: Located<String>?, _ problem: (String) -> String?) {
            if let text, let message = problem(text.value) { problems.add(at: text, message) }
        }
        let (entry, names) = (destination.entry, KindName.configurable.map(\.name))
        let kind = destination.writtenKind
        if entry.value["kind"] == nil {
            problems.add(entry.location, "\(entry.key).kind", "is required: one of \(names.joined(separator: ", "))")
        }
        check(destination.kindName) { choiceProblem($0, among: names) }
        check(destination.rate) { rateProblem($0, kind) }
        guard let kind else { return }
        if kind.isMarketing { check(destination.identifier) { choiceProblem($0, among: kind.identifiers) } }
        if kind.isMarketing && destination.identifier == nil {
            check(destination.contact) { contact in
                kind.identifiers.contains(contact)
                    ? nil
                    : "set id_is to the \(kind.rawValue) identifier that this contact holds: "
                        + kind.identifiers.joined(separator: ", ")
            }
        }
        if !destination.hasBody && !kind.isMarketing {
            check(destination.testAddress) { _ in
                "applies only to a marketing system or a webhook with a body: remove it"
            }
        }
        if destination.hasBody, destination.startsAtEarliest, let location = entry.value["start"] {
            problems.add(location, "\(entry.key).start", "with a body, customers would get old messages: remove it")
        }
        checkKeys(destination, of: kind, problems)
    }

    static func choiceProblem(_ text: String, among known: [String]) -> String? {
        if known.contains(text) { return nil }
        return "'\(text)' is not one of \(known.joined(separator: ", "))\(Spelling.hint(text, among: known))"
    }

    private static func rateProblem(_ text: String, _ kind: KindName?) -> String? {
        guard let rate = Double(text), (0.001...1_000_000).contains(rate) else {
            return "expected a rate from 0.001 to 1000000 requests per second, such as 50 or 0.2"
        }
        // Enforce rate limits only for chats. A marketing system's limit depends on the shop's contract with the
        // vendor.
        guard let kind, kind.isChat, let limit = kind.traits.rate, rate > limit else { return nil }
        return "\(kind.rawValue) allows at most \((limit * 100).rounded(.down) / 100) requests per second: "
            + "lower the rate, or remove it"
    }

    /// Reports keys that do not apply to `kind`, and required keys that are missing.
    private static func checkKeys(_ destination: DestinationSettings, of kind: KindName, _ problems: Problems) {
        let entry = destination.entry
        let (chats, marketing) = (KindName.allCases.filter(\.isChat), KindName.allCases.filter(\.isMarketing))
        let kindsByKey: [(String, [KindName])] = [
            ("secrets", [.webhook]), ("secret", [.dingtalk, .feishu]), ("key", marketing), ("site_id", [.customerio]),
            ("id_is", marketing), ("digest", chats), ("language", chats), ("keyword", chats), ("table", [.postgres]),
            ("headers", [.webhook]), ("method", [.webhook]), ("body", [.webhook]),
        ]
        let credentials = ["secrets", "secret", "key"]
        let credentialKey = kindsByKey.first { credentials.contains($0.0) && $0.1.contains(kind) }?.0
        for (key, kinds) in kindsByKey where kind != .postgres && !kinds.contains(kind) && entry.value[key] != nil {
            let hint = credentialKey.flatMap { credentials.contains(key) ? " (did you mean '\($0)'?)" : nil } ?? ""
            problems.add(
                entry.value[key] ?? entry.location, "\(entry.key).\(key)",
                "does not apply to \(kind.rawValue) destinations\(hint); it applies only to "
                    + kinds.map(\.rawValue).joined(separator: ", "))
        }
        for (key, location) in entry.value
        where kind == .postgres && !["name", "kind", "url", "table", "timeout"].contains(key) {
            problems.add(location, "\(entry.key).\(key)", "a postgres destination takes only url, table and timeout")
        }
        let required = [
            ("url", !kind.isMarketing, kind == .postgres ? "the database's URL" : "the URL to send events to"),
            ("url", kind == .braze, "your REST endpoint, such as https://rest.iad-01.braze.com"),
            (
                "secrets", destination.kind == .webhook && entry.value["headers"] == nil,
                "a signing secret, which is whsec_ followed by the output of 'openssl rand -base64 32'"
            ),
            ("key", kind.isMarketing, "the API key"),
            ("site_id", kind == .customerio, "the site id that goes with the API key"),
        ]
        for (key, isRequired, what) in required where isRequired && entry.value[key] == nil {
            problems.add(
                entry.location, "\(entry.key).\(key)",
                "is required for \(kind.rawValue) destinations: \(what). Use { file: PATH }, { credential: NAME } or a string"
            )
        }
    }
}
