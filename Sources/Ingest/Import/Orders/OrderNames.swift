// Keeps the other names of the imported orders, by which another table or a live source may know the same sale.
import Codec
import Guesser
import Intake
import Tables

/// All keys are ledger indexes.
final class OrderNames {
    /// The number that the shop shows for an order. For a provider's payment, it is that of the order which it paid.
    var numbers: [Int32: String] = [:]
    /// The id that the files have for an order which keeps another id in rfmd. A tracker may know it by this one.
    var ownIDs: [Int32: String] = [:]
    /// The id of an order's payment at the provider.
    private(set) var paymentIDs: [Int32: String] = [:]
    /// For a provider's payment, the payer's email address.
    var payerAddresses: [Int32: String] = [:]
    /// The id under which an order counts, if another source reported the sale first.
    var saleIDs: [Int32: String] = [:]
    /// The buyer that the state has for an order whose number other stored orders share, or nil for a new order. Records
    /// with that number say nothing about such an order.
    var settledBuyers: [Int32: String?] = [:]

    /// WooCommerce describes a payment as `Maple Tea - Order 2502`.
    private static let descriptionMark = " - Order "

    func read(_ row: Row, _ columns: Columns, into index: Int32) {
        func name(_ column: Int?) -> String? {
            guard let column, !row[column].isEmpty, !row[column].isPlaceholderID, !row[column].isSpreadsheetError
            else { return nil }
            return SaleReport.plain(IDSpelling.number(row.text(column)))
        }
        if let number = name(columns.shownNumber) ?? columns.paidOrders.compactMap(name).first {
            numbers[index] = number
        } else if let text = name(columns.paymentDescription), let mark = text.ranges(of: Self.descriptionMark).last,
            mark.upperBound < text.endIndex, !text[mark.upperBound...].contains(" ")
        {
            numbers[index] = SaleReport.plain(String(text[mark.upperBound...]))
        }
        // A short value, or a word such as `bank transfer`, is not unique to one sale.
        if let id = name(columns.paymentID), id.utf8.count >= OrderLedger.longIDBytes, id.contains(where: \.isNumber) {
            paymentIDs[index] = id
        }
    }
}
