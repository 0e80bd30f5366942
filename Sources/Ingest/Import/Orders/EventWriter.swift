// Encodes the imported orders as events in rfmd's native input format, which docs/orders/inputs.md describes.
import Codec
import Model

/// An order, a refund or a profile, encoded as a native event.
package struct ImportedEvent {
    package var customer: String
    /// The event time, in ms since 1970.
    package var time: Int64
    /// True if rfmd's Kafka input topics contain this order, or may have contained it earlier.
    package var isAlreadyKnown: Bool
    /// The encoded event. The bytes are valid until the next event is encoded.
    package var json: UnsafeRawBufferPointer
    /// The order id in the event. It is empty for a profile.
    package var order = ""
}

extension Importer {
    /// The currencies of the orders that count as sales.
    package var currencies: [String] { ledger.currencies.map(\.code).filter(orderCountsByCurrency.keys.contains) }

    /// Calls `body` for each event. The profiles follow the orders, so that a profile's attributes override those of an
    /// order with the same timestamp.
    package func forEachEvent<Failure: Error>(
        _ body: (ImportedEvent) throws(Failure) -> Void
    ) throws(Failure) {
        try forEachOrderEvent(body)
        try forEachProfile(body)
        try forEachPostponedLink(body)
    }

    /// Calls `body` for each order, refund and cancellation, in chronological order. The refunds of earlier imports'
    /// orders come last.
    package func forEachOrderEvent<Failure: Error>(
        _ body: (ImportedEvent) throws(Failure) -> Void
    ) throws(Failure) {
        let json = ByteBuffer()
        func emit(_ index: Int32, _ time: Int64) throws(Failure) {
            defer { json.removeAll() }
            if links.erasedOrders.contains(index) { return }
            let order = ledger.orders[Int(index)]
            try body(
                ImportedEvent(
                    customer: customer(of: order), time: time, isAlreadyKnown: order.isAlreadyKnown,
                    json: json.bytes, order: eventOrderID(index)))
        }
        var (returns, cancellations) = (finalOrders.returns[...], self.cancellations[...])
        /// Emits the refunds and cancellations that happened before `time`.
        func emitRefundsAndCancellations(until time: Int64) throws(Failure) {
            while true {
                let (refund, canceled) = (returns.first?.time ?? .max, cancellations.first?.time ?? .max)
                if min(refund, canceled) >= time { return }
                if refund <= canceled {
                    let refund = returns.removeFirst()
                    let index = finalOrders.orders[Int(refund.order)].ledgerIndex
                    append(refund, of: index, to: json)
                    try emit(index, refund.time)
                } else {
                    let order = cancellations.removeFirst()
                    append(order, isCancelled: true, to: json)
                    try emit(order.ledgerIndex, order.time)
                }
            }
        }
        // These come first, so that no customer rises to a tier while a sale counts twice.
        for order in withdrawnOrders {
            append(order, isCancelled: true, to: json)
            try emit(order.ledgerIndex, order.time)
        }
        for order in finalOrders.orders {
            try emitRefundsAndCancellations(until: order.time)
            append(order, to: json)
            try emit(order.ledgerIndex, order.time)
        }
        try emitRefundsAndCancellations(until: .max)
        for (order, refunds) in finalOrders.amended {
            for refund in refunds {
                append(refund, of: order.ledgerIndex, to: json)
                try emit(order.ledgerIndex, refund.time)
            }
            // The refund event alone would not be subtracted if it is dated before the order's last export.
            append(order, to: json)
            try emit(order.ledgerIndex, refunds.map(\.time).max() ?? order.time)
        }
    }

    /// Calls `body` with each order that was placed after `since`, under the id that its own source has for it. That
    /// includes the payments of the shop's orders.
    package func forEachOrder<Failure: Error>(
        since: Int64,
        _ body: (_ order: String, _ customer: String, _ updatedAt: Int64, _ isPayment: Bool) throws(Failure) -> Void
    ) throws(Failure) {
        for order in reportedOrders.orders where order.time > since && !links.erasedOrders.contains(order.ledgerIndex) {
            let index = order.ledgerIndex
            try body(ownID(index), customer(of: ledger.orders[Int(index)]), order.updatedAt, isPayment(index))
        }
    }

    /// Appends the events to `buffer`, one per line. Calls `flush` after each event, so that the caller can drain the
    /// buffer.
    package func writeEvents(to buffer: ByteBuffer, flush: () -> Void) {
        forEachEvent { event in
            buffer.append(contentsOf: event.json)
            buffer.append(UInt8(0x0A))
            flush()
        }
    }

    /// Appends a refund event. The order event already includes the amount, so this event only adds the date of the
    /// refund.
    private func append(_ refund: FinalRefund, of index: Int32, to buffer: ByteBuffer) {
        let order = ledger.orders[Int(index)]
        append("refund", refund.id, of: index, refund.time, refund.minorUnits, to: buffer)
        buffer.append(contentsOf: ",\"currency\":")
        buffer.appendJSON(ledger.currencies[Int(order.currency)].code)
        buffer.append(UInt8(ascii: "}"))
    }

    func append(_ state: FinalOrder, isCancelled: Bool = false, hidesContacts: Bool = false, to buffer: ByteBuffer) {
        let order = ledger.orders[Int(state.ledgerIndex)]
        let currency = order.currency < 0 ? nil : ledger.currencies[Int(order.currency)]
        // The event is the order's state at export time. It supersedes every record about the order up to that time.
        let updatedAt = state.updatedAt
        // As in the intake's events, the id of a removal is that of its order. A later import recognises it by that.
        let isRemoval =
            isCancelled && (order.isEarlier || state.ledgerIndex >= joinResult.removals.first?.ledgerIndex ?? .max)
        let id = orderID(state.ledgerIndex) + (isRemoval ? "" : "@\(updatedAt)")
        append("order", id, of: state.ledgerIndex, state.time, state.amount, to: buffer)
        if !isCancelled && (tables[Int(order.table)].reportsRefunds || state.returned > 0) {
            buffer.append(contentsOf: ",\"returned\":")
            let returned = state.returned + min(state.unlistedRefunds, max(0, state.remaining))
            buffer.appendMoney(returned, exponent: currency?.exponent ?? 2)
        }
        if let currency {
            buffer.append(contentsOf: ",\"currency\":")
            buffer.appendJSON(currency.code)
        }
        buffer.append(contentsOf: ",\"status\":\"")
        buffer.append(text: isCancelled ? "gone" : "counts")
        buffer.append(contentsOf: "\",\"updated_at\":")
        buffer.appendTimestamp(updatedAt)
        if !hidesContacts {
            links.appendAlso(
                of: ledger.customers[Int(order.customer)], order: state.ledgerIndex, at: state.time, to: buffer)
        }
        // A payment that only adds a refund to the shop's order knows the buyer less well than that order did.
        if !isCancelled && !(isPayment(state.ledgerIndex) && ledger.names.saleIDs[state.ledgerIndex] != nil) {
            portraits.appendValues(ofOrder: state.ledgerIndex, hidesContacts: hidesContacts, to: buffer)
        }
        buffer.append(UInt8(ascii: "}"))
    }

    /// The decoder treats a placeholder id such as 0 as missing, but a table may number its orders from 0. Such an id
    /// therefore gets the prefix `#`.
    func eventOrderID(_ index: Int32) -> String {
        var id = orderID(index)
        return id.withUTF8 { UnsafeRawBufferPointer($0).isPlaceholderID } ? "#\(id)" : id
    }

    /// Appends the fields that all events share, up to and including the amount.
    private func append(
        _ type: String, _ id: String, of index: Int32, _ time: Int64, _ minorUnits: Int64, to buffer: ByteBuffer
    ) {
        let order = ledger.orders[Int(index)]
        buffer.append(contentsOf: "{\"type\":\"")
        buffer.append(text: type)
        buffer.append(contentsOf: "\",\"event_id\":")
        buffer.appendJSON(id)
        buffer.append(contentsOf: ",\"customer_id\":")
        buffer.appendJSON(customer(of: order))
        buffer.append(contentsOf: ",\"order_id\":")
        buffer.appendJSON(eventOrderID(index))
        buffer.append(contentsOf: ",\"occurred_at\":")
        buffer.appendTimestamp(time)
        buffer.append(contentsOf: ",\"amount\":")
        buffer.appendMoney(minorUnits, exponent: ledger.exponent(of: order.currency))
    }
}
