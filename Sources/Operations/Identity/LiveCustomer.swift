// Looks up a customer in the daemon's current state, through the cockpit (rfmd's query server) on this machine.
import HTTPServer
import Intake
import Model
import Queries
import Reporting

package struct LiveCustomer: Equatable {
    package enum Lookup: Equatable {
        case found(LiveCustomer)
        /// No customer has this id. `similar` is an existing id that differs only in spelling.
        case absent(similar: String?)
        case visitor
        case unknown(reason: String)
    }

    /// The customer's scalar fields as strings, keyed by field name. Examples are orders, spend and segments.
    var facts: [String: String] = [:]
    /// Whether each consent was granted or refused. Consents without a value are left out.
    var consents: [String: Bool] = [:]

    /// Finds a customer by their current id or a former one.
    package static func find(_ id: String, _ cockpit: CockpitClient) -> Lookup {
        guard cockpit.isReachable else { return .unknown(reason: cockpit.unreachableReason) }
        do throws(TextFailure) {
            let response = try cockpit.send(HTTPRequest("/v1/customer", ["id": id]))
            if response.status == 200 { return lookup(of: id, in: response.body) }
            let kind: String? = Document.reading(response.body) { $0["kind"] ?? "" }
            if kind == "visitor" { return .visitor }
            // If the customer could be in a shard that did not respond, the problem has a detail that says so.
            let detail: String? = Document.reading(response.body) { $0["detail"] ?? "" }
            if response.status == 404 && detail == "" { return .absent(similar: nil) }
            return .unknown(reason: "the cockpit cannot read all customers at the moment")
        } catch { return .unknown(reason: error.text) }
    }

    static func lookup(of id: String, in details: [UInt8]) -> Lookup {
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        return details.withUnsafeBytes { bytes -> Lookup in
            guard let root = document.read(bytes), root.isObject, let own = root.member("customer_id") else {
                return .unknown(reason: "the cockpit's response is not a customer")
            }
            let ids = [own] + (root.member("former_ids").map { Array($0.children) } ?? [])
            guard ids.contains(where: { $0.bytes.elementsEqual(id.utf8) }) else { return .absent(similar: own.asText) }
            var customer = LiveCustomer()
            for member in root.children where !member.isContainer && !member.isNull {
                customer.facts[member.memberName] = member.asText
            }
            if let consents = root.member("consents"), consents.isObject {
                for consent in consents.children where !consent.isNull {
                    customer.consents[consent.memberName] = consent.asText == "true"
                }
            }
            return .found(customer)
        }
    }
}
