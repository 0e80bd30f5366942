// What the intake knows about earlier orders, and the names under which it is to know the imported ones.
import Intake

package struct KnownSales {
    /// The customer under whom the intake has registered an order.
    package struct Owner {
        package var customer: String
        /// The time of the order's latest update. Only `identity` stores it.
        package var updatedAt: Int64?
        package var writtenAt: Int64

        package init(customer: String, updatedAt: Int64?, writtenAt: Int64) {
            (self.customer, self.updatedAt, self.writtenAt) = (customer, updatedAt, writtenAt)
        }
    }

    package let sales: SaleLedger
    /// The owners by shop and order id. Anonymous orders are left out.
    package var owners: [String: [String: Owner]] = [:]
    /// The shops under which the imported orders and payments are registered.
    package var (shop, provider) = ("", "")
    /// Every shop under which an earlier order may be registered.
    package var allShops: [String] = []
    package var isOnlyShop = true
    /// False if no second source is in sight, so that the ledger needs only the orders that have a further name.
    package var needsAllSales = true
    /// The records of the sales that the files only repeat, by ledger index. They are not in `sales`.
    package var repeated: [Int32: (key: UInt64, value: [UInt8])] = [:]

    package init(_ sales: SaleLedger = SaleLedger(isStored: false)) { self.sales = sales }

    func owner(of order: String) -> Owner? { allShops.lazy.compactMap { owners[$0]?[order] }.first }

    /// Returns the customer whom the report's source has named, even if the order is unpaid.
    func buyer(of report: SaleReport) -> String? {
        (owners[report.shop]?[report.id] ?? owners[RecordMapper.pendingShop(of: report.shop)]?[report.id])?.customer
    }

    /// Returns the customer for whom rfmd has counted a sale, and the report that named them.
    func holder(of sale: Sale, _ identity: IdentityPolicy?) -> (report: SaleReport, customer: String)? {
        let buyers = sale.buyers(identity) { report in
            // An order may be registered under another shop's name, but so is a tracker's purchase with the same id.
            let isOnlyReport = isOnlyShop && sale.reports.count { $0.id == report.id } == 1
            return (buyer(of: report) ?? (isOnlyReport ? owner(of: report.id)?.customer : nil)).map { Array($0.utf8) }
        }
        return buyers.first.map { ($0.report, String(decoding: $0.id, as: UTF8.self)) }
    }
}
