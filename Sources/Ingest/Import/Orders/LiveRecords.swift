// Compares the files with the records in the live topics, to find each order's existing customer, each customer's live
// id, and the orders that rfmd may already know.
import Model

/// Receives every record of the live topics and keeps only what concerns the files. Memory use therefore grows with the
/// files, not with the topics.
package final class LiveRecords {
    /// The customer that the topics assign an order to.
    private struct Teller {
        /// An index into the ledger's customers.
        var customer: Int32
        /// False if the order only appears in records of an earlier import.
        var isLive: Bool
    }

    /// Whether records have been deleted from a topic. If so, rfmd may know orders that no remaining record mentions.
    package var isCutOff = false

    private let importer: Importer
    private let book: OrderLedger
    /// Ledger indexes by order id. The index is -1 if two orders share an id, as with a till that restarts its
    /// numbering every day.
    private var orders: [String: Int32] = [:]
    private var tellers: [Int32: Teller] = [:]
    /// Maps a customer's id in the files to their id in the live records. Both are indexes into the ledger's customers.
    private var liveNames: [Int32: Int32] = [:]
    /// A sample of live customer ids, large enough to show which kinds are in use.
    private var names: Set<String> = []
    /// The number of live orders within the files' time span that are in the files, and the number that are not.
    private var (shared, missing) = (0, 0)
    private let span: ClosedRange<Int64>

    /// The refunded orders from files with an unknown export time, each with the latest time in its file.
    private var returned: [Int32: Int64] = [:]
    /// For those orders, the time of the latest live refund after that time. `lastUpdates` holds the time of the latest
    /// live order update.
    private var doubtful: [Int32: Int64] = [:]
    private var stood: [Int32: Int64] = [:]
    /// The imported orders whose id is used by a different live order, each with that live order's customer.
    private var taken: [Int32: Int32] = [:]

    private static let mostNames = 100_000

    package init(_ importer: Importer) {
        (self.importer, book) = (importer, importer.book)
        let told = importer.settlement.orders
        span = (told.first?.time ?? 0)...(told.last?.time ?? 0)
        for order in told where order.returned > 0 {
            let isAgeKnown = importer.tables[Int(book.orders[Int(order.place)].table)].isAgeKnown
            if !isAgeKnown { returned[order.place] = order.updated }
        }
        for order in told + importer.settlement.gone {
            let id = book.orders[Int(order.place)].id
            orders[id] = orders[id] == nil ? order.place : -1
        }
    }

    /// Adds one record: its customer, and its order if it has one. Returns whether the files contain the order.
    ///
    /// `isImported` marks a record from an earlier import, which is no evidence of how the shop identifies its
    /// customers.
    @discardableResult
    package func add(customer: String, order: (id: String, time: Int64)?, isImported: Bool) -> Bool {
        if !isImported { see(customer) }
        guard let order else { return false }
        let isOfTheirTime = !isImported && span.contains(order.time)
        let known = orders[order.id] ?? orders[LiveRecords.withoutDay(order)]
        guard let place = known, place >= 0, isSame(order, as: book.orders[Int(place)]) else {
            // Two systems may date one order a few days apart, but not months apart. This is a different order with the
            // same id.
            if let known, known >= 0, let time = book.orders[Int(known)].time,
                abs(time - order.time) > OrderLedger.longestChange
            {
                taken[known] = book.customer(customer)
            }
            if isOfTheirTime { missing += 1 }
            return false
        }
        if isOfTheirTime { shared += 1 }
        if !isImported || tellers[place]?.isLive != true {
            tellers[place] = Teller(customer: book.customer(customer), isLive: !isImported)
        }
        return true
    }

    /// Adds a live refund of an order.
    package func addRefund(of order: String, at time: Int64) {
        if let place = orders[order], place >= 0, let until = returned[place], time > until {
            doubtful[place] = max(time, doubtful[place] ?? time)
        }
    }

    /// Adds a live order update.
    package func addStanding(of order: String, at time: Int64) {
        if let place = orders[order], place >= 0, returned[place] != nil {
            stood[place] = max(time, stood[place] ?? time)
        }
    }

    /// Removes the date suffix that an earlier import added to a reused order number. Returns an empty string if there
    /// is none.
    private static func withoutDay(_ order: (id: String, time: Int64)) -> String {
        let day = "/\(CivilTime.text(order.time).prefix(10))"
        return order.id.hasSuffix(day) ? String(order.id.dropLast(day.count)) : ""
    }

    private func see(_ name: String) {
        if names.count < LiveRecords.mostNames { names.insert(name) }
        if let person = book.customer(alsoNamed: name), liveNames[person] == nil {
            liveNames[person] = book.customer(name)
        }
        if let person = book.place(ofCustomer: name) { liveNames[person] = person }
    }

    /// Returns whether a live order is the same as an imported order with that id. Short numbers may be reused every
    /// year or every day, so their times must be closer.
    private func isSame(_ live: (id: String, time: Int64), as order: Order) -> Bool {
        guard let time = order.time else { return false }
        let most = live.id.utf8.count >= 8 ? OrderLedger.longestChange : CivilTime.millisecondsPerDay
        return abs(live.time - time) <= most
    }

    // MARK: Joining

    /// The number of imported orders that also appear in the live topics.
    package var sharedOrders: Int { tellers.count }

    /// Assigns each order to the customer that it already has in the topics, and moves that customer's other orders
    /// with it. Returns a summary for the user.
    ///
    /// Throws, and changes nothing, if one person would become two customers or a refund might be deducted twice.
    package func join() throws(Refusal) -> String {
        let names = joined()
        if let problem = difference(names) { throw Refusal(problem) }
        // A live refund is harmless if a live order update follows it, because the latest update wins over the files.
        if let place = doubtful.first(where: { $1 > stood[$0] ?? .min })?.key {
            throw Refusal(
                "the order '\(book.orders[Int(place)].id)' had a refund after the last day in the files, and they may already include it: say when they were "
                    + "exported, such as --exported 2026-11-23T09:00:00Z")
        }
        var renamed: [Int32: Int32] = [:]
        var kept = 0
        // If the topics belong to the same shop as the files, assume that rfmd has seen the orders whose records were
        // deleted.
        let isOfTheShop = isCutOff && shared >= missing
        for place in book.orders.indices where book.orders[place].customer >= 0 {
            let (own, teller) = (book.orders[place].customer, tellers[Int32(place)])
            book.orders[place].isTold = teller != nil || isOfTheShop
            let name = names[own] ?? own
            if let teller, teller.customer != name {
                if !teller.isLive { kept += 1 }
                book.orders[place].customer = teller.customer
            } else if name != own {
                renamed[own] = name
                book.orders[place].customer = name
            }
        }
        for (place, customer) in taken where book.orders[Int(place)].customer == customer {
            guard let time = book.orders[Int(place)].time else { continue }
            book.orders[Int(place)].id += "/\(CivilTime.text(time).prefix(10))"
        }
        importer.tellGone { self.tellers[$0.place] != nil || isOfTheShop }
        return told(renamed, kept)
    }

    /// Returns the live id of each imported customer who appears in the live records. Keys and values are indexes into
    /// the ledger's customers.
    private func joined() -> [Int32: Int32] {
        var names = liveNames
        if isCutOff {
            // The records with the customer's number may have been deleted, leaving only those in which they were a
            // guest.
            names = names.filter { $0 == $1 || !hasLive(NameKind(book.customers[Int($0)])) }
        }
        // A customer whose orders appear under another live id gets that id. If there are several, the latest order
        // decides.
        for order in importer.settlement.orders {
            let own = book.orders[Int(order.place)].customer
            guard liveNames[own] == nil, let teller = tellers[order.place], teller.isLive else { continue }
            names[own] = teller.customer
        }
        return names
    }

    private lazy var liveKinds = Set(names.map(NameKind.init))

    private func hasLive(_ kind: NameKind) -> Bool { liveKinds.contains(kind) }

    private func difference(_ names: [Int32: Int32]) -> String? {
        let persons = Set(importer.settlement.orders.map { book.orders[Int($0.place)].customer })
        var joined: [String: String] = [:]
        for (person, name) in names where persons.contains(person) {
            joined[book.customers[Int(person)]] = book.customers[Int(name)]
        }
        var imported = Set(persons.map { book.customers[Int($0)] })
        // A customer without a number in the customer export is a guest.
        if !importer.known.file.isEmpty {
            for guest in importer.known.strangers(among: imported) where joined[guest] == nil { imported.remove(guest) }
        }
        return CustomerNames.difference(self.names, imported, joined: joined)
    }

    private func told(_ renamed: [Int32: Int32], _ kept: Int) -> String {
        var text = ""
        if let (own, name) = renamed.min(by: { book.customers[Int($0.key)] < book.customers[Int($1.key)] }) {
            text +=
                "\(renamed.count) customers are named as in the live records, such as '\(book.customers[Int(own)])' as '\(book.customers[Int(name)])'\n"
        }
        if kept > 0 {
            text += "\(kept) orders were assigned to another customer id by an earlier import, and keep it\n"
        }
        return text
    }
}
