// The ids and addresses that the intake has linked to each person. A shard knows only those under which it once had a
// customer, so it lacks cookies and earlier addresses.
import Intake
import Model
import Synchronization
import Worker

package final class LinkedIDs: Sendable {
    /// By the digest in the record's key. Each value has an id, followed by those that belong to it. One array for each
    /// record takes a third of the memory that the intake's own tables would.
    private struct Records {
        var aliases: [UInt64: [UInt8]] = [:]
        var addresses: [UInt64: [UInt8]] = [:]

        func survivor(of id: [UInt8]) -> [UInt8] {
            var current = id
            for _ in 0..<2 * Limits.idsPerCustomer {
                guard let next = aliases[Digest(of: current).low]?.prefix(while: { $0 != separator }) else { break }
                current = Array(next)
            }
            return current
        }

        func forEachLink(_ body: (_ owner: ArraySlice<UInt8>, _ linked: ArraySlice<ArraySlice<UInt8>>) -> Void) {
            for record in [aliases.values, addresses.values].joined() {
                let ids = record.split(separator: separator)
                body(ids[0], ids.dropFirst())
            }
        }
    }

    /// No id contains this byte, because it does not occur in UTF-8.
    private static let separator: UInt8 = 0xFF
    private let records = Mutex(Records())

    package init() {}

    /// Ignores a record that links nothing.
    package func apply(_ record: IntakeStateRecord) {
        func joined(_ ids: [[UInt8]]) -> [UInt8]? {
            ids.count < 2 ? nil : Array(ids.joined(separator: [Self.separator]))
        }
        switch record {
        case .alias(let key, _): records.withLock { $0.aliases[key.low] = joined(record.ids.reversed()) }
        case .addresses(let key, _): records.withLock { $0.addresses[key.low] = joined(record.ids) }
        default: break
        }
    }

    /// Returns everything that is linked to the customer with this present id, in byte order.
    package func all(of customer: [UInt8]) -> [[UInt8]] {
        records.withLock { records in
            var found: Set<[UInt8]> = []
            records.forEachLink { owner, linked in
                if records.survivor(of: Array(owner)) == customer { found.formUnion(linked.map(Array.init)) }
            }
            return found.sorted { $0.lexicographicallyPrecedes($1) }
        }
    }

    /// Returns the present ids of the customers who have a linked id that passes the test.
    package func customers(where matches: (ArraySlice<UInt8>) -> Bool) -> Set<[UInt8]> {
        records.withLock { records in
            var found: Set<[UInt8]> = []
            records.forEachLink { owner, linked in
                if linked.contains(where: matches) { found.insert(records.survivor(of: Array(owner))) }
            }
            return found
        }
    }
}
