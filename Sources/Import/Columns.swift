// Which column of a table says what: by its name, and by what its values look like.

/// What a user said, so that it need not be found out.
package struct ImportChoices: Sendable {
    /// Names of columns.
    package var amount: String?
    package var buyer: String?
    /// When the files were written, ms since 1970: they tell orders as they were then.
    package var exported: Int64?
    /// Of times that have none.
    package var zone: String?
    package var currency: String?
    package var dates: DateOrder?
    /// "." or ",".
    package var decimal: UInt8?
    /// The statuses that are sales; all others are not.
    package var sales: [String] = []
    /// A customer is named on his first row only.
    package var isNamedOnce = false
    /// Those that are none, where the rest is known, or counts.
    package var otherStatuses: [String] = []

    package init() {}
}

struct Columns {
    enum Amount: Equatable {
        case column(Int)
        /// Each row's price, as often as its quantity says.
        case product(price: Int, quantity: Int)
        /// What is to be added, and what is taken off.
        case parts(plus: [Int], minus: [Int])
    }

    /// The rows of one order have the same value here; nil if each row is an order without a number.
    var key: Int?
    /// The order's id, where it stands on the first row of an order only.
    var id: Int?
    /// Who bought: the first that names somebody counts.
    var customers: [Int] = []
    /// When: the first that holds a time counts.
    var times: [Int] = []
    /// The time of day, if it has a column of its own.
    var clock: Int?
    var zone: Int?
    /// Further times that lie before the export.
    var pastTimes: [Int] = []
    var amount: Amount
    /// Beside what was paid: the total, which has a minus on credit notes.
    var credit: Int?
    /// What went back so far, as a sum.
    var returned: Int?
    /// What is left of the order where something went back.
    var remaining: Int?
    /// It is 0 where nothing went back, and not where nothing is left.
    var remainsOnlyIfReturned = false
    /// When it did, or the last of it.
    var returnedAt: Int?
    /// The same as a list in a cell: `amount:10.00|date:…;amount:5.00|…`.
    var returnedList: Int?
    /// How many pieces of the row went back.
    var returnedPieces: Int?
    /// Yes or no: all of it went back, unless a sum says how much.
    var isReturned: Int?
    var currency: Int?
    var statuses: [Int] = []
    /// The one of them whose words the user named.
    var chosenStatus: Int?
    /// Those of them that speak of the payment.
    var payments: Set<Int> = []
    /// Those that speak of the row's item alone.
    var itemStatuses: Set<Int> = []
    /// A status that only says that something was sent means the invoice, and no parcel.
    var areInvoices = false
    /// Where no status says whether an order was paid: a time or a mark if it was.
    var paidAt: Int?
    /// Yes or no.
    var isPaid: Int?
    /// How much was paid so far, or how much is still owed.
    var paid: Int?
    var owed: Int?
    /// PayPal says `Memo` here where no money moved.
    var impact: Int?
    var cancelledAt: Int?
    /// Yes or no.
    var isCancelled: Int?
    var product: Int?
    var quantity: Int?
    /// Beside a price and a quantity.
    var discounts: [Discount] = []
    var shipping: Int?
    /// The answer that stands there where an order is only a test.
    var test: (column: Int, answer: Bool)?
    /// Of one piece, beside an amount of its own.
    var price: Int?
    /// The sale that a refund gives back.
    var original: Int?

    /// All columns that hold amounts.
    var amounts: [Int] {
        let own: [Int] =
            switch amount {
            case .column(let column): [column]
            case .product(let price, _): [price]
            case .parts(let plus, let minus): plus + minus
            }
        return own + [returned, remaining, shipping].compactMap { $0 } + discounts.map(\.column)
    }
}
