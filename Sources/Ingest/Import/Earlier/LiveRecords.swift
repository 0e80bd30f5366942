// Compares the import files with the live records, which are those already in rfmd's Kafka input topics. The comparison
// finds the customer that each order already belongs to, each customer's id in those topics, and the orders that rfmd
// may have seen before.
import Intake
import Model
import Tables

/// Receives every record of the live topics and keeps only what concerns the files. Memory use therefore grows with the
/// files, not with the topics.
package final class LiveRecords {
    /// The customer that the topics assign an order to.
    private struct Owner {
        /// An index into the customers of the ledger, which holds everything that was read from the files.
        var customer: Int32
        /// False if the order only appears in records of an earlier import.
        var isLive: Bool
    }

    /// Whether records have been deleted from a topic. If so, rfmd may know orders that no remaining record mentions.
    package var isTruncated = false
    /// Whether the stored owners stem from imports, and so say nothing about the ids that a live source uses.
    package var hasOnlyImports = false

    private let importer: Importer
    private let ledger: OrderLedger
    /// Ledger indexes by order id. The index is -1 if two orders share an id, as with a cash register that restarts its
    /// numbering every day.
    private var orderIndexes: [String: Int32] = [:]
    private var owners: [Int32: Owner] = [:]
    /// The other customers that each order has been assigned to. An order can move from one customer to another.
    /// Because the partitions are read one after another, the former owner's record may be read after the current
    /// owner's.
    private var otherOwners: [Int32: [Owner]] = [:]
    /// The orders that have moved from one customer to another.
    private var movedOrders: Set<Int32> = []
    /// Maps a customer's id in the files to their id in the live records. Both are indexes into the ledger's customers.
    private var liveIDs: [Int32: Int32] = [:]
    /// A sample of the ids of live buyers, large enough to show which id formats are in use.
    private var sampledLiveIDs: Set<String> = []
    /// Counts of the live orders that fall within the files' time span, split by whether the files contain them.
    private var (liveOrdersInFiles, liveOrdersNotInFiles) = (0, 0)
    private let fileTimeRange: ClosedRange<Int64>

    /// Maps each refunded order to the newest timestamp in its file. Only files with an unknown export time are
    /// included.
    private var refundedAsOf: [Int32: Int64] = [:]
    /// The time of the latest live refund for each order in `refundedAsOf`. Only refunds that are newer than the
    /// order's file are recorded.
    private var laterRefunds: [Int32: Int64] = [:]
    /// The time of the latest live order update for each order in `refundedAsOf`.
    private var lastUpdates: [Int32: Int64] = [:]
    /// The imported orders that share an id with a different live order. The value is the live order's customer.
    private var idCollisions: [Int32: Int32] = [:]
    /// The customer that the intake has stored for each order. These entries outlive the orders' records.
    private var storedOwners: [Int32: Int32] = [:]
    /// The times within the files' span at which a stored order changed that the files lack. Equal times count once,
    /// because an import gives all its orders the time of their export, however old they are.
    private var updatesNotInFiles: Set<Int64> = []
    /// The ledger's customers below this index come from the files.
    private let fileCustomerCount: Int
    /// The orders whose shared number has a suffix that no record has shown so far, by their id with that suffix.
    private var unusedSuffixes: [String: Int32] = [:]

    package static let orderIDAdvice =
        "Export the orders with their ids, and name that column with --order. If the live records are payments, "
        + "add the payment provider's export to this command"

    private static let maxSampledIDs = 100_000
    /// Even in a small file, this many orders may have changed their customer.
    private static let plausibleMoves = 10

    package init(_ importer: Importer) {
        (self.importer, ledger) = (importer, importer.ledger)
        fileCustomerCount = ledger.customers.count
        let countedOrders = importer.finalOrders.orders
        fileTimeRange = (countedOrders.first?.time ?? 0)...(countedOrders.last?.time ?? 0)
        for order in countedOrders where order.returned > 0 {
            let isExportTimeKnown = importer.tables[Int(ledger.orders[Int(order.ledgerIndex)].table)].isExportTimeKnown
            if !isExportTimeKnown { refundedAsOf[order.ledgerIndex] = order.updatedAt }
        }
        for order in countedOrders + importer.finalOrders.cancellations {
            if let id = ledger.names.saleIDs[order.ledgerIndex] {
                orderIndexes[id] = order.ledgerIndex
            } else {
                let id = ledger.orders[Int(order.ledgerIndex)].id
                orderIndexes[id] = orderIndexes[id] == nil ? order.ledgerIndex : -1
            }
        }
        for index in ledger.sharedNumbers.suffixes.keys { unusedSuffixes[importer.ownID(index)] = index }
    }

    /// Adds a record about an order, which may lack an id. Returns whether the files contain the order.
    ///
    /// `isImported` marks a record from an earlier import, which says nothing about how the shop identifies its
    /// customers.
    @discardableResult
    package func add(customer: String, order: (id: String, time: Int64)?, isImported: Bool) -> Bool {
        let customer = survivor(of: customer)
        importer.links.addLiveCustomer(customer)
        // Ids from an earlier import are normally ignored. The exception is an import that has only profiles, because
        // the profiles must match those ids too.
        if !isImported || importer.tables.isEmpty {
            // The records of an erased customer stay for a while, but no import can split that person.
            if sampledLiveIDs.count < LiveRecords.maxSampledIDs,
                !importer.links.isErased(customer, at: importer.environment.now, isOrder: false)
            {
                sampledLiveIDs.insert(customer)
            }
            match(customer)
        }
        guard let order else { return false }
        unusedSuffixes[order.id] = nil
        let isInSpan = !isImported && fileTimeRange.contains(order.time)
        let candidate = orderIndexes[order.id] ?? orderIndexes[LiveRecords.withoutDateSuffix(order)]
        guard let index = candidate, index >= 0, isSame(order, as: ledger.orders[Int(index)]) else {
            // Two systems may date the same order a few days apart, but not months apart. A larger gap means that a
            // different order has the same id.
            if let candidate, candidate >= 0, let time = ledger.orders[Int(candidate)].time,
                abs(time - order.time) > OrderLedger.maxDateDifference
            {
                idCollisions[candidate] = ledger.customer(customer)
            }
            if isInSpan { liveOrdersNotInFiles += 1 }
            return false
        }
        if isInSpan { liveOrdersInFiles += 1 }
        if !isImported || owners[index]?.isLive != true {
            let owner = Owner(customer: ledger.customer(customer), isLive: !isImported)
            if let other = owners.updateValue(owner, forKey: index), other.customer != owner.customer {
                otherOwners[index, default: []].append(other)
            }
        } else if ledger.index(ofCustomer: customer) != owners[index]?.customer {
            // An import may have taken the order from its payer, whose removal is still to be read.
            otherOwners[index, default: []].insert(Owner(customer: ledger.customer(customer), isLive: false), at: 0)
        }
        return true
    }

    /// Adds a record without an order, such as a click or a profile. Its id may be a cookie, or the address that a mail
    /// tool uses, so it does not show how the shop identifies buyers. Nothing is kept unless the files have the id.
    package func addActivity(of customer: String, isImported: Bool) {
        let customer = survivor(of: customer)
        importer.links.addLiveCustomer(customer)
        if !customer.utf8.contains(0x40) && (!isImported || importer.tables.isEmpty) { match(customer) }
    }

    /// Adds a record that removes an order from its former customer. The intake (the daemon's mapping stage) writes one
    /// when an order moves to another customer.
    package func addRemoval(of order: String, from customer: String) {
        guard let index = orderIndexes[order] else { return }
        movedOrders.insert(index)
        guard let former = ledger.index(ofCustomer: survivor(of: customer)) else { return }
        otherOwners[index]?.removeAll { $0.customer == former }
        guard owners[index]?.customer == former else { return }
        // If the new owner's record is still to be read, it must win even if it is an import's.
        owners[index] = otherOwners[index]?.popLast() ?? Owner(customer: former, isLive: false)
    }

    /// Adds the customer that the intake has stored for an order. A later call for the same order wins.
    package func addStoredOwner(_ customer: String, of order: String, updatedAt: Int64? = nil) {
        add(customer: customer, order: nil, isImported: hasOnlyImports)
        if let index = orderIndexes[order], index >= 0 {
            storedOwners[index] = ledger.customer(survivor(of: customer))
        } else if let slash = order.lastIndex(of: "/"), let index = orderIndexes[String(order[..<slash])], index >= 0,
            let time = ledger.orders[Int(index)].time, !LiveRecords.withoutDateSuffix((order, time)).isEmpty
        {
            // An earlier import found this id in use, and the order must get the same suffix again.
            idCollisions[index] = ledger.customer(survivor(of: customer))
        } else if let updatedAt, fileTimeRange.contains(updatedAt), !hasOnlyImports {
            updatesNotInFiles.insert(updatedAt)
        }
    }

    /// Returns the id that rfmd has merged `id` into, or `id` itself if it has not been merged.
    package func survivor(of id: String) -> String {
        let aliases = importer.links.liveAliases
        return aliases.isEmpty ? id : String(decoding: aliases.survivor(of: Array(id.utf8)), as: UTF8.self)
    }

    /// Adds a live refund of an order.
    package func addRefund(of order: String, at time: Int64) {
        if let index = orderIndexes[order], index >= 0, let until = refundedAsOf[index], time > until {
            laterRefunds[index] = max(time, laterRefunds[index] ?? time)
        }
    }

    /// Adds a live order update.
    package func addOrderUpdate(of order: String, at time: Int64) {
        if let index = orderIndexes[order], index >= 0, refundedAsOf[index] != nil {
            lastUpdates[index] = max(time, lastUpdates[index] ?? time)
        }
    }

    /// Removes the date suffix that an earlier import added to a reused order number. Returns an empty string if there
    /// is none.
    private static func withoutDateSuffix(_ order: (id: String, time: Int64)) -> String {
        let day = Order.dateSuffix(order.time)
        return order.id.hasSuffix(day) ? String(order.id.dropLast(day.count)) : ""
    }

    private func match(_ liveID: String) {
        if let fileCustomer = ledger.customer(withAlias: liveID), liveIDs[fileCustomer] == nil {
            liveIDs[fileCustomer] = ledger.customer(liveID)
        }
        if let fileCustomer = ledger.index(ofCustomer: liveID) { liveIDs[fileCustomer] = fileCustomer }
    }

    /// Returns whether a live order is the same as an imported order with that id. Short order ids may be reused every
    /// year or every day, so the time tolerance is smaller for them.
    private func isSame(_ live: (id: String, time: Int64), as order: Order) -> Bool {
        guard let time = order.time else { return false }
        let tolerance =
            live.id.utf8.count >= OrderLedger.longIDBytes ? OrderLedger.maxDateDifference : CivilTime.millisecondsPerDay
        return abs(live.time - time) <= tolerance
    }

    // MARK: Reconciling

    /// The number of imported orders that also appear in the live topics.
    package var sharedOrders: Int { owners.count }

    /// Assigns each order to the customer that it already has in the topics, and moves that customer's other orders
    /// with it. Returns a summary for the user.
    ///
    /// Throws without changing any order if one person would be split into two customers or a refund might be deducted
    /// twice.
    package func reconcile() throws(Refusal) -> String {
        adoptStoredOwners()
        for index in importer.joinResult.movedOrders { owners[index] = nil }
        for (index, buyer) in ledger.names.settledBuyers {
            owners[index] = buyer.map { Owner(customer: ledger.customer($0), isLive: false) }
            idCollisions[index] = nil
            ledger.sharedNumbers.suffixes[index] = nil
        }
        let matchedIDs = matchedCustomers()
        if let problem = mismatch(matchedIDs) { throw Refusal(problem) }
        // A live refund is harmless if a live order update follows it, because the latest update wins over the files.
        if let index = laterRefunds.first(where: { $1 > lastUpdates[$0] ?? .min })?.key {
            throw Refusal(
                "order '\(ledger.orders[Int(index)].id)' has a live refund dated after the last day in the files, and the files "
                    + "may already include that refund: specify when they were exported, such as --exported 2026-11-23T09:00:00Z"
            )
        }
        var renamed: [Int32: Int32] = [:]
        // The number of orders that keep the customer id that an earlier import gave them.
        var keptFromEarlierImport = 0
        var earlierIDs: [Int32: Int32] = [:]
        // If the topics belong to the same shop as the files, assume that rfmd has seen the orders whose records were
        // deleted.
        let assumesKnown = isTruncated && liveOrdersInFiles >= liveOrdersNotInFiles
        for index in ledger.orders.indices where ledger.orders[index].customer >= 0 {
            let (fileCustomer, owner) = (ledger.orders[index].customer, owners[Int32(index)])
            if owner != nil || assumesKnown { ledger.orders[index].isAlreadyKnown = true }
            let liveID = matchedIDs[fileCustomer] ?? fileCustomer
            if let owner, owner.customer != liveID {
                if !owner.isLive { keptFromEarlierImport += 1 }
                if !movedOrders.contains(Int32(index)) { earlierIDs[fileCustomer] = owner.customer }
                ledger.orders[index].customer = owner.customer
            } else if liveID != fileCustomer {
                renamed[fileCustomer] = liveID
                ledger.orders[index].customer = liveID
            }
        }
        let accounts = listedAccounts()
        for index in importer.portraits.profiles.indices {
            let fileCustomer = importer.portraits.profiles[index].customer
            guard let liveID = matchedIDs[fileCustomer] ?? earlierIDs[fileCustomer] else { continue }
            // Two accounts that share an address keep their own profiles, whichever of them placed the orders.
            if accounts.contains(fileCustomer) && accounts.contains(liveID) { continue }
            if matchedIDs[fileCustomer] != nil && liveID != fileCustomer { renamed[fileCustomer] = liveID }
            importer.portraits.profiles[index].customer = liveID
        }
        for (index, customer) in idCollisions where ledger.orders[Int(index)].customer == customer {
            guard let time = ledger.orders[Int(index)].time else { continue }
            ledger.orders[Int(index)].id += Order.dateSuffix(time)
        }
        // Sent events move no orders, so a shared number stays as the shop and earlier imports have it.
        for index in unusedSuffixes.values { ledger.sharedNumbers.suffixes[index] = nil }
        importer.selectCancellations {
            ledger.orders[Int($0.ledgerIndex)].isAlreadyKnown || importer.hasFailedDespitePayment($0.ledgerIndex)
        }
        importer.links.postponesAllLinks = isTruncated
        importer.markErasedOrders()
        return summary(renamed, keptFromEarlierImport)
    }

    /// Lets the stored owners override the remaining records, which may end before an order's last move.
    private func adoptStoredOwners() {
        func fileID(_ index: Int32) -> String { ledger.customerID(ofOrder: index) }
        // The intake stores no order dates. If most owners differ, a short id may be another system's order number.
        let differing = storedOwners.count { survivor(of: fileID($0.key)) != ledger.customers[Int($0.value)] }
        let trustsShortIDs = differing <= max(LiveRecords.plausibleMoves, storedOwners.count / 2)
        for (index, customer) in storedOwners where idCollisions[index] == nil && owners[index]?.customer != customer {
            guard trustsShortIDs || ledger.orders[Int(index)].id.utf8.count >= OrderLedger.longIDBytes else { continue }
            // Only an id of another kind, which the files do not have, is taken for the same person's live id.
            let isSameKind = CustomerIDKind(fileID(index)) == CustomerIDKind(ledger.customers[Int(customer)])
            if isSameKind || customer < fileCustomerCount || owners[index] != nil { movedOrders.insert(index) }
            owners[index] = Owner(customer: customer, isLive: true)
        }
    }

    /// Returns the accounts in the customer export. Without `identity` it returns none, because a refusal then reaches
    /// another account with the same address only by moving there.
    private func listedAccounts() -> Set<Int32> {
        if importer.links.identity == nil { return [] }
        let listed = importer.portraits.profiles.filter { $0.time == nil }.map(\.customer)
        return Set(listed.filter { [.number, .other].contains(CustomerIDKind(ledger.customers[Int($0)])) })
    }

    /// Returns the live id of each imported customer who appears in the live records. Keys and values are indexes into
    /// the ledger's customers.
    private func matchedCustomers() -> [Int32: Int32] {
        var matchedIDs = liveIDs
        if isTruncated {
            let liveKinds = Set(sampledLiveIDs.map(CustomerIDKind.init))
            // Records with the customer's account id may have expired, leaving only their guest orders.
            matchedIDs = matchedIDs.filter {
                $0 == $1 || !liveKinds.contains(CustomerIDKind(ledger.customers[Int($0)]))
            }
        }
        // A customer whose orders appear under another live id gets that id. If there are several such ids, the one on
        // the latest order wins. A moved order proves nothing, because its new owner is a different person.
        for order in importer.finalOrders.orders where !movedOrders.contains(order.ledgerIndex) {
            let fileCustomer = ledger.orders[Int(order.ledgerIndex)].customer
            guard liveIDs[fileCustomer] == nil, let owner = owners[order.ledgerIndex], owner.isLive else { continue }
            matchedIDs[fileCustomer] = owner.customer
        }
        for (index, id) in ledger.customers.enumerated() where survivor(of: id) != id {
            matchedIDs[Int32(index)] = ledger.customer(survivor(of: id))
        }
        return matchedIDs
    }

    private func mismatch(_ matchedIDs: [Int32: Int32]) -> String? {
        var fileCustomers = importer.tables.isEmpty ? Set(importer.portraits.profiles.map(\.customer)) : importer.buyers
        var liveCustomers = sampledLiveIDs
        // With `identity`, payers and cookies need not have the shop's kind of id, because they are linked.
        if importer.links.identity != nil && !importer.tables.isEmpty {
            func isLinked(_ id: String) -> Bool { CustomerLinks.isPayer(id) || importer.liveSales.cookies.contains(id) }
            let orders = importer.finalOrders.orders.filter { !importer.isPayment($0.ledgerIndex) }
            fileCustomers = Set(orders.map { ledger.orders[Int($0.ledgerIndex)].customer })
            fileCustomers = fileCustomers.filter { !isLinked(ledger.customers[Int(matchedIDs[$0] ?? $0)]) }
            liveCustomers = liveCustomers.filter { !isLinked($0) }
        }
        var matched: [String: String] = [:]
        for (fileCustomer, liveID) in matchedIDs where fileCustomers.contains(fileCustomer) {
            matched[ledger.customers[Int(fileCustomer)]] = ledger.customers[Int(liveID)]
        }
        var imported = Set(fileCustomers.map { ledger.customers[Int($0)] })
        // A guest whom the files link to an account does not become a second customer.
        for link in importer.links.accepted where imported.remove(link.address) != nil {
            imported.insert(link.account)
            if let liveID = matched.removeValue(forKey: link.address), matched[link.account] == nil {
                matched[link.account] = liveID
            }
        }
        // With identity, a refusal under an address reaches the account, even one that comes later.
        if importer.tables.isEmpty && importer.links.identity != nil {
            let linksAddresses = matched.contains { CustomerIDKind($0.key) == .emailAddress && $0.key != $0.value }
            for profile in importer.portraits.profiles
            where linksAddresses || !importer.portraits.refusals(of: profile).isEmpty {
                let id = ledger.customers[Int(profile.customer)]
                if CustomerIDKind(id) == .emailAddress { imported.remove(id) }
            }
        }
        // A customer without an account id in the customer export is a guest.
        if !importer.knownCustomers.file.isEmpty && !importer.tables.isEmpty {
            for guest in importer.knownCustomers.unmatched(among: imported) where matched[guest] == nil {
                imported.remove(guest)
            }
        }
        return CustomerNames.mismatch(liveCustomers, imported, matched: matched) { id in
            importer.aliases.aliases(of: Array(id.utf8)).contains { $0.plainAddress != nil }
        }
    }

    private func summary(_ renamed: [Int32: Int32], _ keptFromEarlierImport: Int) -> String {
        var text = ""
        if let (fileCustomer, liveID) = renamed.min(by: {
            ledger.customers[Int($0.key)] < ledger.customers[Int($1.key)]
        }) {
            text +=
                "\(renamed.count.counted("customer is given the id", "customers are given the ids")) that the live records use; for example, '\(ledger.customers[Int(fileCustomer)])' in the files is imported as '\(ledger.customers[Int(liveID)])'\n"
        }
        if keptFromEarlierImport > 0 {
            text +=
                "\(keptFromEarlierImport.counted("order was", "orders were")) assigned to another customer id by an earlier import, and \(keptFromEarlierImport == 1 ? "stays" : "stay") with that customer\n"
        }
        if updatesNotInFiles.count > storedOwners.count, !importer.sources.payments, !importer.keepsSalesApart,
            importer.tables.contains(where: \.mayHaveOnlyNumbers)
        {
            text +=
                "Warning: rfmd has \(updatesNotInFiles.count.counted("order")) from the period of the files under other ids. "
                + "If the files have the same orders, they count twice. \(LiveRecords.orderIDAdvice)\n"
        }
        if isTruncated && !hasOnlyImports && !refundedAsOf.isEmpty {
            text +=
                "Older live records are deleted, so a refund after the last day in the files may be deducted twice. To rule that out, send again with --exported TIME\n"
        }
        return text
    }
}
