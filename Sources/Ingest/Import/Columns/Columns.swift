// Which column of a table says what: by its name, and by what its values look like.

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
    /// Several customers have one number, as where a till begins at 1 every morning: an order is of one day.
    var areNumbersReused = false
    /// The number is a payment's, say: a row without one is an order all the same.
    var isNumberOptional = false
    /// In the sample no order has rows that differ.
    var hasOneRowEach = false
    /// Each row of an order is a payment of its own, though they be equal.
    var areInstalments = false
    /// Who bought: the first that names somebody counts.
    var customers: [Int] = []
    /// Where the first of them has half of a name: the columns of the given name and of the family's.
    var fullName: (given: Int, family: Int)?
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
    /// Those that only say that an order was called off, or sent back: what waits for its parcel counts.
    var parcels: Set<Int> = []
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
    /// Why a column was taken, where its name is not the reason.
    var reasons: [Int: String] = [:]

    /// Some column says whether an order counts, and not only that it ended.
    var hasStatus: Bool { statuses.count > parcels.count }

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

    /// Those that say something of an order, in the order of the file.
    var told: [Int] {
        let some = [
            key, id, clock, zone, returned, returnedList, currency, paidAt, isPaid, isCancelled, cancelledAt, quantity,
            fullName?.given, fullName?.family,
        ].compactMap { $0 }
        return Set(some + customers + times + amounts + statuses).sorted()
    }
}
