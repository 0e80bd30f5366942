// Counts the customers whom a list of opt-outs stops. A list that matches nobody, or most, is probably a mistake.
import Engine
import Intake
import Model
import Reporting
import Rules
import Worker

struct OptOutReach {
    private let addresses: Set<[UInt8]>
    /// The customers who have one of the addresses in the intake, which passes a refusal on to them.
    private let linked: Set<[UInt8]>
    /// Neither number includes the people of whom rfmd knows only an earlier opt-out.
    private var (matching, customers) = (0, 0)

    init(_ list: [String], _ links: LinkedIDs) {
        let addresses = Set(list.map { Array($0.utf8) })
        self.addresses = addresses
        linked = links.customers { Array($0).plainAddress.map(addresses.contains) == true }
    }

    mutating func add(_ reader: CustomerReader) {
        let field = reader.query.rules.addressField
        for ordinal in 0..<reader.customerCount where !reader.hasOnlyOptOut(ordinal) {
            customers += 1
            let ids = reader.allIDs(of: ordinal)
            let contact = field.flatMap(reader.portrait(of: ordinal).text).map { [Array($0)] } ?? []
            if linked.contains(ids[0]) || (ids + contact).compactMap(\.plainAddress).contains(where: addresses.contains)
            {
                matching += 1
            }
        }
    }

    var line: String { "  the opt-outs match \(matching) of \(customers.counted("customer"))" }

    func write(to json: JSONWriter) {
        json.number("matching", Int64(matching))
        json.number("customers", Int64(customers))
    }
}
