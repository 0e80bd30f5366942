// Encodes the imported orders as native events, in the format described in docs/inputs.md.
import Codec
import Model

/// An order or a refund, encoded as a native event.
package struct ImportedEvent {
    package var customer: String
    /// The event time, in ms since 1970.
    package var time: Int64
    /// Whether the live topics contained this order before, or may have.
    package var isTold: Bool
    /// The encoded event. The bytes are valid until the next event.
    package var json: UnsafeRawBufferPointer
}

extension Importer {
    /// The currencies of the orders that count.
    package var currencies: [String] {
        let used = Set(settlement.orders.map { book.orders[Int($0.place)].currency })
        return book.currencies.indices.filter { used.contains(Int16($0)) }.map { book.currencies[$0].code }
    }

    /// Calls `body` for each event, in chronological order.
    package func forEachEvent<Failure: Error>(
        _ body: (ImportedEvent) throws(Failure) -> Void
    ) throws(Failure) {
        let json = ByteBuffer()
        func tell(_ place: Int32, _ time: Int64) throws(Failure) {
            let order = book.orders[Int(place)]
            try body(
                ImportedEvent(
                    customer: book.customers[Int(order.customer)], time: time, isTold: order.isTold, json: json.bytes))
            json.removeAll()
        }
        var (returns, gone) = (settlement.returns[...], self.gone[...])
        /// Emits the refunds and cancellations that happened before `time`.
        func tellOthers(until time: Int64) throws(Failure) {
            while true {
                let (back, canceled) = (returns.first?.time ?? .max, gone.first?.time ?? .max)
                if min(back, canceled) >= time { return }
                if back <= canceled {
                    let back = returns.removeFirst()
                    append(back, to: json)
                    try tell(settlement.orders[Int(back.order)].place, back.time)
                } else {
                    let order = gone.removeFirst()
                    append(order, isGone: true, to: json)
                    try tell(order.place, order.time)
                }
            }
        }
        for order in settlement.orders {
            try tellOthers(until: order.time)
            append(order, to: json)
            try tell(order.place, order.time)
        }
        try tellOthers(until: .max)
    }

    /// Calls `body` with the id and the customer of each order that was placed after `since`.
    package func forEachOrder<Failure: Error>(
        since: Int64, _ body: (_ order: String, _ customer: String) throws(Failure) -> Void
    ) throws(Failure) {
        for order in settlement.orders where order.time > since {
            let known = book.orders[Int(order.place)]
            try body(known.id, book.customers[Int(known.customer)])
        }
    }

    /// Appends the events to `buffer`, one per line. Calls `flush` after each, so that the caller can drain the buffer.
    package func writeEvents(to buffer: ByteBuffer, full: () -> Void) {
        forEachEvent { event in
            buffer.append(contentsOf: event.json)
            buffer.append(UInt8(0x0A))
            full()
        }
    }

    /// Appends a refund event. The order event already includes the amount, so this event only adds the date of the
    /// customer's activity.
    private func append(_ back: SettledReturn, to buffer: ByteBuffer) {
        let order = book.orders[Int(settlement.orders[Int(back.order)].place)]
        append("refund", back.id, of: order, back.time, back.units, to: buffer)
        buffer.append(contentsOf: ",\"currency\":")
        buffer.appendJSON(book.currencies[Int(order.currency)].code)
        buffer.append(UInt8(ascii: "}"))
    }

    func append(_ settled: SettledOrder, isGone: Bool = false, to buffer: ByteBuffer) {
        let order = book.orders[Int(settled.place)]
        let read = tables[Int(order.table)]
        let currency = order.currency < 0 ? nil : book.currencies[Int(order.currency)]
        // The event is the order's state at export time. It supersedes every record about the order up to that time.
        let updated = settled.updated
        append("order", "\(order.id)@\(updated)", of: order, settled.time, settled.amount, to: buffer)
        if !isGone && (read.tellsReturns || settled.returned > 0) {
            buffer.append(contentsOf: ",\"returned\":")
            buffer.appendMoney(settled.returned, exponent: currency?.exponent ?? 2)
        }
        if let currency {
            buffer.append(contentsOf: ",\"currency\":")
            buffer.appendJSON(currency.code)
        }
        buffer.append(contentsOf: ",\"status\":\"")
        buffer.append(text: isGone ? "gone" : "counts")
        buffer.append(contentsOf: "\",\"updated_at\":")
        buffer.appendInstant(updated)
        buffer.append(UInt8(ascii: "}"))
    }

    /// Appends the fields that all events share, up to and including the amount.
    private func append(
        _ type: String, _ id: String, of order: Order, _ time: Int64, _ units: Int64, to buffer: ByteBuffer
    ) {
        buffer.append(contentsOf: "{\"type\":\"")
        buffer.append(text: type)
        buffer.append(contentsOf: "\",\"event_id\":")
        buffer.appendJSON(id)
        buffer.append(contentsOf: ",\"customer_id\":")
        buffer.appendJSON(book.customers[Int(order.customer)])
        buffer.append(contentsOf: ",\"order_id\":")
        buffer.appendJSON(order.id)
        buffer.append(contentsOf: ",\"occurred_at\":")
        buffer.appendInstant(time)
        buffer.append(contentsOf: ",\"amount\":")
        buffer.appendMoney(units, exponent: order.currency < 0 ? 2 : book.currencies[Int(order.currency)].exponent)
    }
}
