// Keeps what the intake's ledger has shown about the live records. The checks before an import is sent only guess from
// ids and amounts, so they must not refuse what the ledger explains.
import Intake

package struct LiveSales {
    /// The customers whom a tracker knows only by a cookie. They do not show how the shop identifies its buyers.
    let cookies: Set<String>
    private let ledger: SaleLedger
    /// The roles in which the files report each joined sale, by its key.
    private var rolesInFiles: [UInt64: Set<SaleRole>] = [:]

    /// Call it before the files' orders are entered in `known`.
    init(_ known: KnownSales = KnownSales()) {
        (ledger, cookies) = (known.sales, Set(known.sales.purchasesOfCookies.compactMap(known.buyer)))
    }

    mutating func addJoins(of reporter: SaleReporter) {
        rolesInFiles = reporter.joined.mapValues {
            Set($0.reports.filter { reporter.order(of: $0) != nil }.map(\.role))
        }
    }

    /// Returns false if the imported order `id` cannot be a second copy of the live order `liveID`. Either their source's
    /// export has the live sale in a row that was joined to it, or the two name different payments.
    package func mayRepeat(_ liveID: String, as id: String) -> Bool {
        guard let live = sale(countedAs: liveID), let own = sale(countedAs: id) else { return true }
        let role = rolesInFiles[own.key]?.min() ?? own.reports[0].role
        return rolesInFiles[live.key]?.contains(role) != true && !live.contradicts(own)
    }

    /// A report's id may be one under which the sale has counted earlier.
    private func sale(countedAs id: String) -> Sale? {
        // The ledger does not find a sale by an id to which it has added a suffix.
        let sales =
            ledger.sales(named: id) + (id.lastIndex(of: "/").map { ledger.sales(named: String(id[..<$0])) } ?? [])
        return sales.first { $0.orderID == id } ?? sales.first { $0.reports.contains { $0.id == id } }
    }
}
