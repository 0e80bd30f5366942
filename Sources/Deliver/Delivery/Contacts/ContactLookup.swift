// Fetches customers' contacts (personal data such as an email address) from the cockpit, rfmd's query server, through
// its Unix socket (`POST /v1/contacts` in docs/reference/api.md).
import Codec
import HTTPClient
import Intake
import Model
import Threads
import Webhooks

package struct ContactLookup {
    package struct Customer {
        package var contact: Secret?
        package var consents: [String: Bool]?
        /// Whether the id was merged into another customer, whose contact and consents these are.
        var isFormerID = false
        /// Whether another id's state is on its way to the customer.
        var isBeingMerged = false
        /// Those of `bodyContacts` that the customer has.
        var contacts: [String: Secret] = [:]
    }

    package struct Answer {
        /// The cockpit's lag, in ms. The response reflects everything that the daemon had committed up to this long
        /// ago.
        package var behind: Int64
        /// The result for each customer that the cockpit either found or confirmed does not exist. Ids are bytes,
        /// because `String` treats differently composed accents as equal.
        package var customers: [[UInt8]: Customer] = [:]
        /// The ids in `customers` that do not exist.
        var unknown: Set<[UInt8]> = []
        /// Whether any merge is open. No shard knows its old id meanwhile.
        var hasOpenMerges = false
    }

    /// The name of the contact attribute to look up, such as `email`.
    let attribute: String
    /// The contacts that the destination's own body names.
    var bodyContacts: [String] = []
    /// Posts a request body to the cockpit. Tests replace this closure.
    var post: ([UInt8]) throws(TextFailure) -> (status: Int, body: [UInt8])

    /// The request timeout, in ms.
    private static let timeout: Int = 5_000
    /// A response is rejected if the cockpit lags by more than this, in ms.
    private static let maxLag: Int64 = 10_000

    package init(attribute: String, post: @escaping ([UInt8]) throws(TextFailure) -> (status: Int, body: [UInt8])) {
        (self.attribute, self.post) = (attribute, post)
    }

    /// Looks up the customers' contacts. The cockpit accepts at most 1,000 ids per call. No error contains a contact.
    package func answer(for customers: [String]) throws(TextFailure) -> Answer {
        let ids = customers.map(\.quotedJSON).joined(separator: ",")
        let (status, body) = try post(Array(#"{"ids":[\#(ids)],"follow_merges":true}"#.utf8))
        let loading = TextFailure(text: "the cockpit is loading")
        if status == 503 { throw loading }
        guard status == 200 else { throw TextFailure(text: "the cockpit responded with HTTP \(status)") }
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        return try body.withUnsafeBytes { json -> Result<Answer, TextFailure> in
            guard !json.isEmpty, let root = document.read(json), let found = root.member("customers"),
                let unknown = root.member("unknown"), let shards = root.member("shards")
            else { return .failure(TextFailure(text: "the cockpit's response cannot be parsed")) }
            guard let behind = root.integer("behind_ms"), shards.integer("answering") == shards.integer("all") else {
                return .failure(loading)
            }
            guard behind <= ContactLookup.maxLag else {
                return .failure(TextFailure(text: "the cockpit is \(behind / 1_000) s behind the daemon"))
            }
            var answer = Answer(behind: max(0, behind))
            answer.unknown = Set(unknown.children.map { Array($0.bytes) })
            for id in answer.unknown { answer.customers[id] = Customer() }
            answer.hasOpenMerges = root.integer("open_merges") ?? 0 > 0
            for customer in found.children {
                guard let id = customer.member("customer_id"),
                    let contact = customer.member("contacts")?.children.first(where: {
                        $0.key.elementsEqual(attribute.utf8)
                    })
                else {
                    return .failure(
                        TextFailure(text: "the cockpit has no contact '\(attribute)' defined; reload the daemon"))
                }
                answer.customers[Array(id.bytes)] = Customer(
                    contact: contact.isString ? Secret(contact.asText) : nil, consents: customer.consents,
                    isFormerID: customer.member("merged_into")?.isString == true,
                    isBeingMerged: customer.member("being_merged")?.asText == "true",
                    contacts: customer.contacts(named: bodyContacts))
            }
            return .success(answer)
        }.get()
    }
}

extension ContactLookup {
    /// Throws unless the cockpit answers. It may be behind, because it then is on every machine.
    package func checkCockpit() throws(TextFailure) {
        let status = try post(Array(#"{"ids":["\#(Destination.sampleCustomer)"]}"#.utf8)).status
        if status != 200 { throw TextFailure(text: "the cockpit responds with HTTP \(status), as while it is loading") }
    }

    /// Returns nil if the destination does not use contact lookups.
    package init?(for destination: Destination) {
        guard let contact = destination.contact else { return nil }
        var options = WebClient.Options(maxResponseBytes: 1 << 26)
        (options.socket, options.timeoutMilliseconds) = (contact.socket, ContactLookup.timeout)
        self.init(attribute: contact.attribute) { [options] body throws(TextFailure) in
            do throws(TextFailure) {
                let response = try WebClient.response(
                    to: "http://localhost/v1/contacts", post: body, header: nil, options, clock: TrustedClock.monotonic)
                return (response.status, response.body)
            } catch {
                throw TextFailure(text: "cannot reach the cockpit at \(contact.socket) (\(error.text))")
            }
        }
        bodyContacts = destination.body?.contacts ?? []
    }
}

extension Node {
    fileprivate func contacts(named names: [String]) -> [String: Secret] {
        names.reduce(into: [:]) { contacts, name in
            let contact = member("contacts")?.children.first { $0.isString && $0.key.elementsEqual(name.utf8) }
            contacts[name] = contact.map { Secret($0.asText) }
        }
    }

    fileprivate func integer(_ name: StaticString) -> Int64? {
        member(name).flatMap { $0.isNumber ? Int64($0.asText) : nil }
    }
}
