// Describes one receiver of events: an entry of `destinations` in the configuration, with its secrets read.

package struct Destination: Sendable, Equatable {
    package enum Language: String, Sendable, CaseIterable { case en, zh }

    /// An attribute of the type `contact`, such as an email address, and the socket of the cockpit (rfmd's query
    /// server), where its values are looked up.
    package struct Contact: Sendable, Equatable {
        package var attribute: String
        package var socket: String

        package init(_ attribute: String, socket: String) { (self.attribute, self.socket) = (attribute, socket) }
    }

    package var name: String
    package var kind: KindName
    /// The receiver's address. For a marketing system it replaces the vendor's default base URL, and may be nil.
    package var url: Secret?
    /// The secrets that sign a request. A webhook has several during a rotation, and a chat robot has at most one.
    package var secrets: [Secret] = []
    /// The API key of a marketing system, and the site id that goes with it at Customer.io.
    package var key: Secret?
    package var siteID: Secret?
    /// Which of a marketing system's identifiers the customer id or the contact is, or nil for the kind's default.
    package var identifier: String?
    /// The contact that is looked up for each customer, or nil if nothing is looked up.
    package var contact: Contact?
    /// The events that this destination receives. The filter does not apply to the actions of playbooks (automated
    /// campaigns), which `actions` selects.
    package var filter = EventFilter()
    package var actions = ActionPolicy()
    /// The names of all tags. A marketing system has a profile property for each.
    package var tags: [String] = []

    /// The settings of a chat: the minimum interval between two digests (summary messages) in ms, their language, a
    /// word that each of them contains, and the address of the cockpit that they link to.
    package var digestInterval: Int64 = 300_000
    package var language = Language.en
    package var keyword: String?
    package var cockpitLink: String?
    /// The display names of rungs (segments) in `language`, by ladder (segmentation) and rung, and the currency of
    /// amounts.
    package var rungLabels: [String: [String: String]] = [:]
    package var currency = "USD"

    /// The most requests per second, or nil for the kind's own limit.
    package var rate: Double?
    /// The most requests in flight at once, or nil for the kind's default.
    package var concurrency: Int?
    /// How long to wait for a response, in ms.
    package var timeout: Int64 = 20_000
    /// A file of CA certificates that replaces the system's.
    package var certificates: String?
    package var proxy: Secret?
    /// The number of stored messages at which reading stops, so that Kafka keeps the rest.
    package var queueLimit = 100_000
    /// Whether a topic that this destination has not read before is read from its beginning instead of its end.
    package var startsAtEarliest = false

    package init(name: String, kind: KindName) { (self.name, self.kind) = (name, kind) }
}

extension Destination {
    /// Returns the number of messages that count towards `queueLimit`. If a contact is looked up, refused messages do
    /// not count: many customers may lack that contact, and their messages must not stop the reading from Kafka.
    package func fill(_ counts: QueueCounts) -> Int64 {
        counts.stored - (contact != nil && !kind.isChat ? counts.refused : 0)
    }

    /// Whether a marketing system must not get the event. That is so if the customer has refused consent, or if the
    /// event may be about an id that was merged away, which could create a profile there. Only a contact lookup can
    /// distinguish such an id from the one that remains.
    func withholds(_ event: OutputEvent) -> Bool {
        (event.hasRefusedConsent || event.mayCloseFormerID && contact == nil) && kind.isMarketing
    }

    /// Makes an error text from a receiver or from libcurl safe to store and to log. It removes this destination's
    /// secrets, what `mask` hides and every control character, and keeps 256 bytes.
    package func redacted(_ text: String, mask: ContactMask? = nil) -> String {
        let whole = ([url, key, siteID, proxy].compactMap(\.self) + secrets).map { $0.revealed() }
        // A receiver may quote any part of a URL, and libcurl names its host.
        let parts = whole.flatMap { $0.split { "/?&=:@ ".contains($0) } }.filter { $0.count >= 6 }.map(String.init)
        // Basic authorisation sends the key in base64.
        let basic = key.map {
            [Signing.base64(Array("\(siteID?.revealed() ?? $0.revealed()):\(siteID == nil ? "" : $0.revealed())".utf8))]
        }
        var safe = text
        for secret in (whole + parts + (basic ?? [])).sorted(by: { $0.count > $1.count }) where !secret.isEmpty {
            safe = safe.replacing(secret, with: "***")
        }
        if let mask { safe = mask.applied(to: safe) }
        var kept = ""
        for scalar in safe.unicodeScalars where kept.utf8.count <= 252 {
            let isControl = [.control, .format, .lineSeparator, .paragraphSeparator].contains(
                scalar.properties.generalCategory)
            kept.unicodeScalars.append(isControl ? " " : scalar)
        }
        return kept
    }
}
