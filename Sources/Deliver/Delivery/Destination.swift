// Describes one receiver of events: an entry in the configuration's `destinations` list, with its secrets loaded.
import Codec
import Rules
import SQLClient
import Webhooks

package struct Destination: Sendable, Equatable {
    package enum Language: String, Sendable, CaseIterable { case en, zh }

    /// Names a `contact` attribute, such as an email address, and the socket at which its values are looked up. The
    /// socket belongs to the cockpit, rfmd's query server.
    package struct Contact: Sendable, Equatable {
        package var attribute: String
        package var socket: String

        package init(_ attribute: String, socket: String) { (self.attribute, self.socket) = (attribute, socket) }
    }

    package var name: String
    package var kind: KindName
    /// Whether another destination has the same kind. It is set only for `segment`.
    package var sharesKind = false
    /// The receiver's address. For a marketing system it replaces the vendor's default base URL, and may be nil.
    package var url: Secret?
    /// The secrets that sign a request. A webhook has several during a rotation, and a chat robot has at most one.
    package var secrets: [Secret] = []
    /// A webhook's own headers, method and body. Only the kind `customWebhook` has a body.
    package var headers: [String: Secret] = [:]
    package var method = "POST"
    package var body: BodyTemplate?
    /// The operator's own address or number, which gets the samples of a kind that reaches customers.
    package var testAddress: String?
    /// The marketing system's API key.
    package var key: Secret?
    /// The Customer.io site id that goes with `key`.
    package var siteID: Secret?
    /// The marketing system's identifier field in which the customer id or contact is sent, or nil for the kind's
    /// default.
    package var identifier: String?
    /// The contact to look up for each customer, or nil to skip the lookup.
    package var contact: Contact?
    /// Whether customers can be merged, so that an id which the lookup does not find may be on its way to a survivor.
    package var expectsMerges = false
    /// Decides which customers a marketing system receives and a chat digest lists.
    package var policy = ContactPolicy()
    /// The declared consents, if this destination takes later refusals from the contact ledger.
    package var watchedConsents: [String] = []
    /// The events that this destination receives. The filter does not apply to the actions of playbooks (automated
    /// campaigns), which `actions` selects.
    package var filter = EventFilter()
    package var actions = ActionPolicy()
    /// The names of all tags. A marketing system has a profile property for each.
    package var tags: [String] = []
    /// For `postgres`: the table, with or without a schema, and the columns of the configured ladders.
    package var table = "rfm_profiles"
    package var ladders: [String] = []

    /// The minimum interval between chat digests (summary messages), in ms.
    package var digestInterval: Int64 = 300_000
    /// The language of the digests.
    package var language = Language.en
    /// A word that every digest must contain.
    package var keyword: String?
    /// The cockpit URL that digests link to.
    package var cockpitLink: String?
    /// The display names of rungs (segments) in `language`, keyed by ladder (segmentation) and then by rung.
    package var rungLabels: [String: [String: String]] = [:]
    /// The currency of the amounts in a digest.
    package var currency = "USD"

    /// The maximum number of requests per second, or nil for the kind's own limit.
    package var rate: Double?
    /// The maximum number of requests in flight, or nil for the kind's default.
    package var concurrency: Int?
    /// How long to wait for a response, in ms.
    package var timeout: Int64 = 20_000
    /// A file of CA certificates that replaces the system's.
    package var certificates: String?
    package var requiresPublicAddress = false
    package var proxy: Secret?
    /// Reading pauses once this many messages are stored. The remaining events wait in Kafka.
    package var queueLimit = 100_000
    /// Whether to start at the earliest offset, rather than the latest, in a topic that this destination has not read
    /// before.
    package var startsAtEarliest = false

    package init(name: String, kind: KindName) { (self.name, self.kind) = (name, kind) }
}

extension Destination {
    /// Whether a later refusal, or the pause after a restore, can stop a queued event. Either can stop any action.
    package var readsContactLedger: Bool { kind.reachesCustomers || !watchedConsents.isEmpty }

    /// Returns the number of messages that count towards `queueLimit`. If a contact is looked up, refused messages do
    /// not count: many customers may lack that contact, and their messages must not block reading from Kafka.
    package func fill(_ counts: QueueCounts) -> Int64 {
        counts.stored - (contact != nil && !kind.isChat ? counts.refused : 0)
    }

    /// Whether the event must be withheld from a kind that reaches customers. It is if the customer may not be
    /// contacted. It is also withheld if it may refer to an id that was merged away, because sending it could create a
    /// profile for that id. Only a contact lookup can distinguish such an id from the surviving one.
    func withholds(_ event: OutputEvent) -> Bool {
        kind.reachesCustomers && (!mayContact(event.consents, for: event) || event.mayCloseFormerID && contact == nil)
    }

    /// The sender's file decides only for an action that does not state its destination. `writtenAt` is the timestamp
    /// of the action's record.
    func receives(_ action: OutputEvent.Action, writtenAt: Int64) -> Bool {
        if let stated = action.stated { return stated.destination == name }
        return actions.routes.contains(action.route) && writtenAt <= actions.routesEndAt ?? .max
    }

    /// Applies the contact policy. An action follows its playbook's consent.
    func mayContact(_ consents: [String: Bool], for event: OutputEvent) -> Bool {
        // A plain event has no playbook to name its channel, so the refusal of any consent may be meant for it.
        if kind.traits.messagesCustomers && event.action == nil && consents.values.contains(false) { return false }
        if let stated = event.action?.stated { return policy.mayContact(consents, named: stated.consent) }
        return policy.mayContact(consents, named: event.action.flatMap { actions.consents[$0.route.playbook] })
    }

    /// Makes an error message from a receiver or libcurl safe to store and log. Removes this destination's secrets,
    /// anything that `mask` hides and all control characters, then truncates the result to 256 bytes.
    package func redacted(_ text: String, mask: ContactMask? = nil) -> String {
        // A short header value, such as the version "1", is no secret, and would hide parts of the status.
        let headerValues = headers.values.filter { $0.revealed().count >= 6 }
        let whole = ([url, key, siteID, proxy].compactMap(\.self) + secrets + headerValues).map { $0.revealed() }
        let parts = whole.flatMap(secretParts)
        // Basic authentication sends the key in base64.
        let basic = key.map {
            [Base64.encode(Array("\(siteID?.revealed() ?? $0.revealed()):\(siteID == nil ? "" : $0.revealed())".utf8))]
        }
        func isLetter(_ byte: UInt8) -> Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) }
        // Compare bytes, because a combining mark after the secret would change its last character.
        var bytes = Array(text.utf8)
        for secret in (whole + parts + (basic ?? [])).sorted(by: { $0.count > $1.count }) where !secret.isEmpty {
            // A longer word is no quotation: the path /webhook leaves "webhooks" alone.
            let isWord = !whole.contains(secret) && secret.utf8.allSatisfy(isLetter)
            for range in bytes.ranges(of: secret.utf8).reversed() {
                let continues = range.upperBound < bytes.count && isLetter(bytes[range.upperBound])
                if !(isWord && continues) { bytes.replaceSubrange(range, with: "***".utf8) }
            }
        }
        var safe = String(decoding: bytes, as: UTF8.self)
        if let mask { safe = mask.applied(to: safe) }
        var kept = ""
        for scalar in safe.unicodeScalars where kept.utf8.count <= 252 {
            let isControl = [.control, .format, .lineSeparator, .paragraphSeparator].contains(
                scalar.properties.generalCategory)
            kept.unicodeScalars.append(isControl ? " " : scalar)
        }
        return kept
    }

    /// A receiver may quote any part of a URL, and libcurl's errors include the host name. The names of query
    /// parameters grant no access, and neither does anything in a database's URL but its passwords.
    private func secretParts(of secret: String) -> [String] {
        if kind == .postgres { return PostgresText.passwords(in: secret) }
        return secret.replacing(/[?&][a-z_]+=/, with: " ").split { "/?&=:@ ".contains($0) }.filter { $0.count >= 6 }
            .map(String.init)
    }
}
