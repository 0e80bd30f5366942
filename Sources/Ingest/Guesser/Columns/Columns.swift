// The role of each column of an imported table, as determined from its name and its values. Columns are identified by
// their index.
import Tables

package struct Columns {
    package enum Amount: Equatable {
        case column(Int)
        /// The row's unit price times its quantity.
        case product(price: Int, quantity: Int)
        /// The sum of the `plus` columns minus the sum of the `minus` columns.
        case parts(plus: [Int], minus: [Int])

        /// The columns that hold money.
        package var columns: [Int] {
            switch self {
            case .column(let column), .product(let column, _): [column]
            case .parts(let plus, let minus): plus + minus
            }
        }

        package var quantity: Int? { if case .product(_, let quantity) = self { quantity } else { nil } }

        package init(_ column: Int, times quantity: Int?) {
            self = quantity.map { .product(price: column, quantity: $0) } ?? .column(column)
        }
    }

    /// How to read a table in which every row is a refund. Its `orderKey` is the refund's own number.
    package struct RefundTable {
        /// The list that a table is an export of. The lists are subtracted in this order.
        package enum Layout: Comparable {
            /// Stands for the returns in the tables of orders.
            case amongOrders
            /// The user says that no other table of refunds has these refunds.
            case extra
            case amounts(Int32)
            case wholeOrders(Int32)
        }

        /// The yes/no columns, of which one must say yes.
        package var flags: [Int]
        /// True if the rows have no amounts, so that each one refunds its whole order.
        package var listsWholeOrders: Bool
        /// True for a table of payments, in which only a minus sign or a status marks a row as a refund.
        package var hasPayments: Bool
        package var layout = Layout.amounts(0)
    }

    package var refundTable: RefundTable?
    /// The column that has the same value on all rows of an order. If there is no such column, each row is an order
    /// without a number.
    package var orderKey: Int?
    /// True if the rows without a number form one order for each customer and day.
    package var groupsByDay = false
    /// True if the rows without a number form one order for each customer, time and amount, which counts once.
    package var groupsByTotal = false
    /// The order id, if it appears only on the first row of each order.
    package var firstRowOrderID: Int?
    /// The number that the shop shows for an order, if the table has it beside the id.
    package var shownNumber: Int?
    /// The id of the order's payment at the payment provider.
    package var paymentID: Int?
    /// True for a payment provider's export, whose rows may repeat the orders of a shop.
    package var listsPayments = false
    /// True instead for the export of a provider that belongs to another business.
    package var isSeparate = false
    /// The columns in which a payment names the order that it is for.
    package var paidOrders: [Int] = []
    /// A payment's description, which may end in the number of its order.
    package var paymentDescription: Int?
    /// True if different customers share an order number, as when a till restarts at 1 every morning. An order is then
    /// limited to one day.
    package var areNumbersReused = false
    /// True if a row without a number is still an order, for example because the number is a payment id.
    package var isNumberOptional = false
    /// True if every order in the sample has either one row or several identical rows.
    package var hasOneRowPerOrder = false
    /// True if each row of an order is a separate payment, even if the rows are identical.
    package var rowsAreInstalments = false
    /// The customer columns in order of preference. The first one that identifies a customer is used.
    package var customers: [Int] = []
    /// The first-name and last-name columns, if the first customer column is one of them.
    package var fullName: (given: Int, family: Int)?
    /// The columns that hold a guest's name. A guest is a buyer whose `customers` cells are empty. There are two
    /// columns if the first and last names are separate.
    package var guestName: [Int] = []
    /// All columns with information about the buyer. With `--named-once`, a row inherits the customer of the row above
    /// only if these columns do not name anyone else.
    package var buyerColumns: [Int] = []
    /// The order time columns in order of preference. The first one that holds a time is used.
    package var times: [Int] = []
    /// The time of day, if it has a separate column.
    package var timeOfDay: Int?
    package var zone: Int?
    /// The other time columns whose values are earlier than the export time.
    package var pastTimes: [Int] = []
    package var amount: Amount
    /// True if the user gave the amount as a sum and difference of columns.
    package var hasStatedSum = false
    /// Other readings of the amount that the numbers allow.
    package var rivalAmounts: [Amount] = []
    /// Warnings that the numbers speak against a column that an option names.
    package var doubts: [Doubt] = []
    /// The total column, if the amount column holds the amount paid. The total is negative on credit notes.
    package var creditNoteTotal: Int?
    /// The amount refunded so far.
    package var refunded: Int?
    /// The order total after refunds.
    package var remaining: Int?
    /// True if 0 in `remaining` means that nothing was refunded, rather than that nothing is left.
    package var zeroMeansNoRefund = false
    /// The time of the refund, or of the last one if there were several.
    package var refundedAt: Int?
    /// A list of refunds in one cell, such as `amount:10.00|date:…;amount:5.00|…`.
    package var refundList: Int?
    /// The quantity returned for the row's item.
    package var returnedQuantity: Int?
    /// A yes/no column. Yes means a full refund, unless another column gives the refunded amount.
    package var isReturned: Int?
    package var currency: Int?
    package var statuses: [Int] = []
    /// The status columns that say what kind of transaction a row is, such as a sale or a refund.
    package var typeColumns: [Int] = []
    /// The status column that contains the values of `--sales`.
    package var salesOptionColumn: Int?
    /// The status columns that describe the payment.
    package var paymentStatuses: Set<Int> = []
    /// The status columns that describe only the row's item.
    package var itemStatuses: Set<Int> = []
    /// The status columns that matter only if they report a cancellation or return. An order that awaits shipment still
    /// counts.
    package var deliveryStatuses: Set<Int> = []
    /// True if the rows are invoices, so that the status "sent" refers to the invoice and not to a shipment.
    package var rowsAreInvoices = false
    /// A time or a mark that is present if the order was paid. It is used when no status shows whether the order was
    /// paid.
    package var paidAt: Int?
    /// A yes/no column for whether the order was paid.
    package var isPaid: Int?
    /// The amount paid so far.
    package var paid: Int?
    /// The amount that is still outstanding.
    package var owed: Int?
    /// PayPal's `Balance Impact` column, which says `Memo` if no money moved.
    package var balanceImpact: Int?
    package var cancelledAt: Int?
    /// A yes/no column for whether the order was cancelled.
    package var isCancelled: Int?
    /// The columns of remarks, which matter only if a cell is a word for "cancelled".
    package var remarks: [Int] = []
    /// The one of `statuses` that tells a ledger's sales from the money paid in. It does not show that a sale was paid.
    var entryKind: Int?
    package var product: Int?
    package var quantity: Int?
    /// The discounts that remain to be deducted from `amount`.
    package var discounts: [Discount] = []
    package var shipping: Int?
    /// The column that marks test orders, and the value that indicates a test order.
    package var test: (column: Int, valueForTests: Bool)?
    /// The unit price, if the table also has an amount column.
    package var price: Int?
    /// The number of the sale that a refund refers to.
    package var originalOrderNumber: Int?
    /// Why each column was chosen. Columns that were chosen by name have no entry.
    package var reasons: [Int: String] = [:]

    /// True if some status column says whether an order counts, and not merely whether it was cancelled or returned.
    package var hasStatus: Bool { statuses.contains { !deliveryStatuses.contains($0) && $0 != entryKind } }

    /// The amount's only column, or the first one of the user's sum. Unlike a price, it may be an order's total.
    package var mainAmount: Int? {
        if case .column(let column) = amount { return column }
        return hasStatedSum ? amount.columns[0] : nil
    }

    /// The columns that determine an order's amount and refunds. The first one is the main amount or the unit price.
    package var amounts: [Int] {
        amount.columns + [refunded, remaining, shipping].compactMap { $0 } + discounts.map(\.column)
    }

    /// The columns that are used to describe an order, in file order.
    package var used: [Int] {
        let singleColumns = [
            orderKey, firstRowOrderID, timeOfDay, zone, refunded, refundList, currency, paidAt, isPaid, isCancelled,
            cancelledAt,
            quantity,
            fullName?.given, fullName?.family,
        ].compactMap { $0 }
        return Set(singleColumns + customers + guestName + times + amounts + statuses).sorted()
    }
}

extension Columns.Amount {
    /// The value of `--amount` that chooses these columns.
    package func option(_ names: [ColumnName]) -> String {
        quantity == nil ? formula { names[$0].text }.replacing(" − ", with: " - ") : names[columns[0]].text
    }

    package func formula(_ term: (Int) -> String) -> String {
        switch self {
        case .column(let column): term(column)
        case .product(let price, let quantity): "\(term(price)) × \(term(quantity))"
        case .parts(let plus, let minus):
            ([plus.map(term).joined(separator: " + ")] + minus.map(term)).joined(separator: " − ")
        }
    }
}
