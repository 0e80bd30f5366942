// What rfmd was told before, held against the files: under whom an order stands, how a customer is named, and what may be known already.
import Model

/// Takes all records of the live topics and keeps what concerns the files: its memory grows with these, and not with the topics.
package final class LiveRecords {
    /// Under whom an order stands.
    private struct Teller {
        /// Place in the book's customers.
        var customer: Int32
        /// False if only an earlier import told it.
        var isLive: Bool
    }

    /// Records were deleted from a topic: then orders may be known of which no record tells.
    package var isCutOff = false

    private let importer: Importer
    private let book: OrderLedger
    /// Places in the book by the orders' numbers; -1 where two orders have one, as those of a till that begins anew every day.
    private var orders: [String: Int32] = [:]
    private var tellers: [Int32: Teller] = [:]
    /// Places of customers' names in the book: as live records name those whom the files name so.
    private var liveNames: [Int32: Int32] = [:]
    /// Names of live customers, enough to see of which kind they are.
    private var names: Set<String> = []
    /// Live orders of the files' time that the files have, and those that they do not have.
    private var (shared, missing) = (0, 0)
    private let span: ClosedRange<Int64>

    /// Orders of which something went back by files that do not say when they were written, with the last instant in them.
    private var returned: [Int32: Int64] = [:]
    /// When something of them went back later by a live record, and when a live record told last what is left.
    private var doubtful: [Int32: Int64] = [:]
    private var stood: [Int32: Int64] = [:]
    /// Places of orders whose number a live order has that is another one, and its customer.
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

    /// Of each record its customer, and the order that it tells, if any. `isImported`: an import wrote it, which says nothing of how the shop
    /// names its customers. False if the files do not have the order.
    @discardableResult
    package func add(customer: String, order: (id: String, time: Int64)?, isImported: Bool) -> Bool {
        if !isImported { see(customer) }
        guard let order else { return false }
        let isOfTheirTime = !isImported && span.contains(order.time)
        let known = orders[order.id] ?? orders[LiveRecords.withoutDay(order)]
        guard let place = known, place >= 0, isSame(order, as: book.orders[Int(place)]) else {
            // Two systems may tell different days of one order, but not of different seasons.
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

    /// Something of an order went back.
    package func addRefund(of order: String, at time: Int64) {
        if let place = orders[order], place >= 0, let until = returned[place], time > until {
            doubtful[place] = max(time, doubtful[place] ?? time)
        }
    }

    /// An order was told as it stood.
    package func addStanding(of order: String, at time: Int64) {
        if let place = orders[order], place >= 0, returned[place] != nil {
            stood[place] = max(time, stood[place] ?? time)
        }
    }

    /// Where numbers begin anew, an earlier import has put the day behind this one.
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

    /// Short numbers begin anew, with a year or with a day.
    private func isSame(_ live: (id: String, time: Int64), as order: Order) -> Bool {
        guard let time = order.time else { return false }
        let most = live.id.utf8.count >= 8 ? OrderLedger.longestChange : CivilTime.millisecondsPerDay
        return abs(live.time - time) <= most
    }

    // MARK: Joining

    /// Orders of the files that the live topics tell too.
    package var sharedOrders: Int { tellers.count }

    /// Puts each order under the customer under whom it stands already, and the customer's other orders beside it. Refuses, and changes nothing,
    /// where one person would become two. Returns what is to be told.
    package func join() throws(Refusal) -> String {
        let names = joined()
        if let problem = difference(names) { throw Refusal(problem) }
        // What is told last holds, whatever the files say.
        if let place = doubtful.first(where: { $1 > stood[$0] ?? .min })?.key {
            throw Refusal(
                "something of the order '\(book.orders[Int(place)].id)' went back after the last day in the files, and they may have it already: say when they were "
                    + "written, such as --exported 2026-11-23T09:00:00Z")
        }
        var renamed: [Int32: Int32] = [:]
        var kept = 0
        // What the topics no longer hold was told all the same, if they are of the same shop.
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

    /// By place in the book's customers: whom the live records have, and under which name.
    private func joined() -> [Int32: Int32] {
        var names = liveNames
        if isCutOff {
            // The records that named him by his number may be gone, and he is a guest in those that are left.
            names = names.filter { $0 == $1 || !hasLive(NameKind(book.customers[Int($0)])) }
        }
        // Whose orders stand under another name has that; of several the latest.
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
        // Who has no number in the export of customers is a guest.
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
            text += "\(kept) orders stand under another name since an earlier import, and stay there\n"
        }
        return text
    }
}
