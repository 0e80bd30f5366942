// Links guests to customer accounts during an import: an order that has only an email address goes to the account with
// that address. This file also leaves out the orders of people whose data has been erased.
import Codec
import Intake
import Model

extension Importer {
    /// The email addresses that are linked to accounts.
    package var aliases: AliasTable { links.aliases }

    /// Calls `body` with the address and account of each link found in the files.
    package func forEachLink(_ body: (_ address: String, _ account: String) -> Void) {
        for link in links.accepted { body(link.address, link.account) }
    }

    /// Returns the id that remains of a customer once rfmd's merges and the files' links have taken effect.
    package func person(_ id: String) -> String { links.person(id) }

    /// Returns the customer id to use in an order's events.
    func customer(of order: Order) -> String { links.customer(ledger.customers[Int(order.customer)]) }

    /// Returns the customer id as it appears in the order's row, before any address was replaced with an account.
    private func namedCustomer(ofOrder index: Int32) -> String {
        links.guestAddresses[index] ?? ledger.customerID(ofOrder: index)
    }

    /// In tables without customer numbers, replaces email addresses and similar ids with customer numbers. The numbers
    /// come from other tables that have both kinds of id.
    func resolveAliases() {
        let originalCustomers = links.identity == nil ? [] : ledger.orders.map(\.customer)
        ledger.resolveAliases(tables.map { !$0.hasCustomerNumbers })
        for (index, customer) in originalCustomers.enumerated() where customer != ledger.orders[index].customer {
            links.guestAddresses[Int32(index)] = links.prefixes.customer(ledger.customers[Int(customer)])
        }
    }

    /// Links addresses to accounts in chronological order, as the daemon would if the orders arrived through Kafka.
    /// The shop's accounts claim their addresses before a payment provider's customers do. Call this after the shop's
    /// id prefixes have been added.
    func linkGuests() {
        linkAddresses(ofPayments: false)
        linkPayersByAddress()
        linkAddresses(ofPayments: true)
    }

    private func linkAddresses(ofPayments: Bool) {
        if links.addresses.isEmpty { return }
        let orders = (finalOrders.orders + finalOrders.cancellations).filter { isPayment($0.ledgerIndex) == ofPayments }
        for order in orders.sorted(by: { $0.time < $1.time }) {
            guard let address = links.addresses[order.ledgerIndex] else { continue }
            let account = ledger.customerID(ofOrder: order.ledgerIndex)
            links.add(CustomerLinks.Claim(address: address, account: account, time: order.time))
        }
    }

    /// The report line about links, or an empty string if there are no links.
    var linksLine: String {
        if links.accepted.isEmpty { return "" }
        let originalCustomers = Set(finalOrders.orders.map { namedCustomer(ofOrder: $0.ledgerIndex) })
        let guests = originalCustomers.count { links.aliases[Array($0.utf8)] != nil && !CustomerLinks.isPayer($0) }
        let payers = links.accepted.count { CustomerLinks.isPayer($0.address) }
        return "  \(guests.counted("guest was", "guests were")) linked to the account with the same email address\n"
            + (payers == 0
                ? "" : "  \(payers.counted("customer")) of the payment provider joined the same buyer's other ids\n")
    }

    /// Calls `body` with a `profile` event for each link that must wait until all orders have been sent (see
    /// `CustomerLinks.isPostponed`), and for each link of a payer.
    package func forEachPostponedLink<Failure: Error>(_ body: (ImportedEvent) throws(Failure) -> Void) throws(Failure) {
        let time = finalOrders.orders.last?.time ?? portraits.profileTime ?? environment.now
        let json = ByteBuffer()
        for (index, link) in links.accepted.enumerated()
        where link.isOfPayer || links.isPostponed(Array(link.address.utf8)) {
            json.removeAll()
            json.append(text: "{\"type\":\"profile\",\"event_id\":\"link-\(index + 1)@\(time)\",\"customer_id\":")
            json.appendJSON(link.account)
            json.append(contentsOf: ",\"occurred_at\":")
            json.appendTimestamp(time)
            json.append(contentsOf: ",\"also\":[")
            json.appendJSON(link.address)
            json.append(contentsOf: "]}")
            try body(ImportedEvent(customer: link.account, time: time, isAlreadyKnown: false, json: json.bytes))
        }
    }

    // MARK: Sending

    /// Applies the customer merges and erasures that the daemon has already carried out. Call this before the files are
    /// compared with the records in Kafka.
    package func use(_ aliases: AliasTable, _ erased: ErasedList) {
        links.erased = erased
        // Mark the orders before the links are recomputed. The files' own links still apply at this point, so the
        // orders that an erased account placed as a guest are left out too.
        markErasedOrders()
        links.recomputeLinks(after: aliases)
    }

    /// Marks the orders whose current customer has been erased. An order stays marked even if it is later assigned to
    /// another customer.
    func markErasedOrders() {
        if links.erased.isEmpty { return }
        for (orders, counts) in [(reportedOrders.orders, true), (reportedOrders.cancellations, false)] {
            for order in orders {
                let customer = ledger.customerID(ofOrder: order.ledgerIndex)
                let ids = [customer, namedCustomer(ofOrder: order.ledgerIndex)]
                if ids.contains(where: { links.isErased($0, at: order.time, isOrder: counts) }) {
                    links.erasedOrders.insert(order.ledgerIndex)
                }
            }
        }
    }

    /// The number of orders, and of people with profiles, that are left out because of an erasure.
    package var erasedCounts: (orders: Int, profiles: Int) {
        let time = portraits.profileTime ?? environment.now
        let erased = portraits.profiles.compactMap { profile -> String? in
            let id = ledger.customers[Int(profile.customer)]
            return links.isErased(id, at: profile.time ?? time, isOrder: false) ? person(id) : nil
        }
        return (finalOrders.orders.count { links.erasedOrders.contains($0.ledgerIndex) }, Set(erased).count)
    }
}
