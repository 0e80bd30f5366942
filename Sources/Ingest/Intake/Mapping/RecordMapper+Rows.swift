// Maps a row of a SQL query. A webhook may be late or incomplete, but a row is the whole present state of its order.
// A row that is unpaid or has no buyer therefore takes back what an earlier row has counted (docs/orders/sql.md).
import Codec
import Model

extension RecordMapper {
    /// The name under which `owners` notes the orders that a row has counted. An order's owner does not show that,
    /// because an import or another input may have stored it.
    private var countedRows: String { mapping.shop + "/rows" }

    func writeRow(_ rule: MappingRule, _ status: String, _ index: Int, of count: Int) throws(Rejection) -> SkipReason? {
        guard let id = try fields.identifier(rule, .orderID) else { throw fields.missing(rule, .orderID) }
        let hasBuyer = try fields.identifier(rule, .customerID) != nil
        if status == "pending" || status == "counts" && !hasBuyer,
            owners.owner(of: fields.bytes(id), source: countedRows) != nil,
            let order = try orderID(rule), countsOnlyHere(order, isUnpaid: status == "pending")
        {
            return try writeRemoval(rule, status, index, of: count)
        }
        do throws(Rejection) {
            if let reason = try write(rule, status, index, of: count) { return reason }
        } catch {
            // A cancellation needs no amount, and some tills negate that of a voided receipt.
            if status == "gone" { return try writeRemoval(rule, status, index, of: count) }
            guard error.reason == .negativeAmount else { throw error }
            let advice = "leave returns out of the query, and give their sum in the order's column 'returned'"
            throw Rejection(.noOrder, expected: "an amount of 0 or more: \(advice)")
        }
        if status == "counts" && hasBuyer {
            let nobody = anonymousOwner()
            owners.remember(owner: fields.bytes(nobody), of: fields.bytes(id), source: countedRows)
        }
        return nil
    }

    /// An order from a shop's API is its whole state too. The poller says whether it has counted.
    func isUnpaidAgain(_ rule: MappingRule) throws(Rejection) -> Bool {
        guard hasHeader(SourceRecord.unpaidAgainHeader), let order = try orderID(rule) else { return false }
        return countsOnlyHere(order, isUnpaid: true)
    }

    /// Returns false if the order has no owner, or would count without its row because a shop or a tracker has it too.
    private func countsOnlyHere(_ order: Range<Int>, isUnpaid: Bool) -> Bool {
        let id = String(decoding: fields.bytes(order), as: UTF8.self)
        guard let buyer = owner(of: id, in: mapping.shop), !buyer.isNobody else { return false }
        let aliases = router?.aliases ?? AliasTable()
        let otherShops = (mapping.sales?.sources ?? []).filter { $0.role == .shop && $0.shop != mapping.shop }
        let theirBuyers = otherShops.compactMap { owner(of: id, in: $0.shop) }.map(aliases.survivor)
        if theirBuyers.contains(aliases.survivor(of: buyer)) { return false }
        // A tracker knows who has ordered, but not whether they have paid.
        if isUnpaid { return true }
        let sale = owners.sales?.sales(named: id).first {
            $0.reports.contains { $0.shop == mapping.shop && $0.id == id }
        }
        return sale?.reports.contains { $0.role == .tracker && $0.status == .counts } != true
    }

    func writeRemoval(_ rule: MappingRule, _ status: String, _ index: Int, of count: Int) throws(Rejection)
        -> SkipReason?
    {
        guard let removal = rule.deletionRule else { return .deleted }
        if let reason = try write(removal, "gone", index, of: count) { return reason }
        let last = pendingEvents.count - 1
        // The removal carries no consents, so `findRefusals` must read them from the row.
        pendingEvents[last].portraitRule = nil
        // Nobody has cancelled the order, so a provider's payment for it still counts.
        if status != "gone" { pendingEvents[last].event.sale?.hasFailed = true }
        return nil
    }
}
