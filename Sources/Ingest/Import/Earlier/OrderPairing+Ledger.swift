// Describes orders for `OrderPairing`, and carries its result over to the ids and the returns in the ledger.
import Guesser
import Intake
import Model

extension OrderPairing.Item {
    /// `people` are the ids that rfmd has for the ledger's customers.
    init(_ index: Int, _ ledger: OrderLedger, _ tables: [ParsedTable], _ people: [String]) {
        let order = ledger.orders[index]
        let person = order.customer < 0 ? "" : people[Int(order.customer)]
        let table = tables[Int(order.table)]
        self.init(
            index, order.id, person, order.time ?? 0,
            table.amounts(of: order).sale &+ table.returnedItems(ofOrder: index, in: ledger),
            lacksNumber: table.columns.orderKey == nil)
    }

    init(_ index: Int, _ order: EarlierOrder, _ tables: [ParsedTable], _ prefixes: ShopPrefixes) {
        let id = prefixes.withoutPrefix(order: order.id)
        // The id of a customer's day looks like a reused number with its date.
        let lacksNumber =
            tables.contains { $0.columns.orderKey == nil }
            && prefixes.customer(id).lowercased().hasPrefix(order.customer.lowercased() + "/")
        self.init(index, id, order.customer, order.time, order.amount, lacksNumber: lacksNumber)
    }

    fileprivate init(_ index: Int, _ id: String, _ person: String, _ time: Int64, _ amount: Int64, lacksNumber: Bool) {
        let parts: [Substring] = !lacksNumber && id.utf8.contains(0x2F) ? id.split(separator: "/") : []
        let isNumbered =
            !lacksNumber && !parts.dropFirst().contains { $0.hasSuffix("Z") && Order.isDate($0.prefix(10)) }
        self.init(
            index: index, id: id, number: isNumbered ? Order.number(in: id) : id, person: person, time: time,
            amount: amount,
            isNumbered: isNumbered)
    }
}

extension OrderPairing {
    /// Gives each paired order its stored id, and each new order an id that replaces none of `all` the stored ones.
    func assignIDs(among all: [Item]) {
        let holders = Dictionary(grouping: all.filter { !stored[$0.index].isLive }, by: \.number)
        func setID(of item: Item, to id: String) {
            if id == item.id { return }
            ledger.orders[item.index].id = id
            // A webhook may still report the order by its number, but a voucher's new number is another order's id.
            if item.isNumbered && !isJoinedLater(item) && table(of: item).mayHaveOnlyNumbers
                && !renumbered.contains(item.index)
            {
                ledger.names.numbers[Int32(item.index)] = SaleReport.plain(item.number)
            }
        }
        for (own, other) in pairs where !stored[other.index].isLive && !own.person.isEmpty {
            if isJoinedLater(own) && own.person != other.person { continue }
            let isMoved = moved.contains(own.index)
            let isShared =
                own.id != other.id || other.id != other.number || holders[other.number, default: []].count > 1
            if !isJoinedLater(own) && (isMoved || isShared) {
                ledger.names.settledBuyers[Int32(own.index)] = isMoved ? own.person : other.person
            }
            setID(of: own, to: other.id)
        }
        var taken = new.isEmpty ? [] : Set(all.map(\.id) + new.map(\.id))
        for own in new where !isJoinedLater(own) && !own.person.isEmpty {
            guard let others = holders[own.number] else { continue }
            ledger.names.settledBuyers[Int32(own.index)] = .some(nil)
            // Months later, the number may be that of a new system, whose webhooks will use it as it is.
            let rivals = others.filter {
                $0.person == own.person || abs($0.time - own.time) <= OrderLedger.maxDateDifference
            }
            guard rivals.contains(where: { $0.id == own.id }) else { continue }
            var id = own.id
            while !taken.insert(id).inserted { id += Order.dateSuffix(own.time) }
            setID(of: own, to: id)
        }
    }

    /// `KnownRefunds` recognises a return by its customer and time. That fails for a refund that was stored in another
    /// zone or from another time column, and proves little for one without a number if the files have no known sale.
    mutating func alignRefunds(of orders: inout [EarlierOrder], _ people: [String], _ prefixes: ShopPrefixes) {
        let refunded = orders.indices.filter { !orders[$0].refunds.isEmpty && !orders[$0].isCancelled }
        let byPerson = Dictionary(grouping: refunded) { orders[$0].customer }
        let buyers = Dictionary(refunded.map { (orders[$0].id, orders[$0].customer) }) { first, _ in first }
        var returns: [String: [Int64: [Item]]] = [:]
        for (index, refund) in ledger.returns.enumerated() {
            let note = ledger.orders[Int(refund.order)]
            let person =
                buyers[prefixes.order(refund.original)] ?? (note.customer < 0 ? "" : people[Int(note.customer)])
            guard let time = refund.time, note.isReturn || note.deductionIsRefund, !note.isReplaced else { continue }
            returns[person, default: [:]][time, default: []].append(
                Item(index, note.id, person, time, refund.minorUnits, lacksNumber: note.id.isEmpty))
        }
        var repeats: [Item] = []
        let shifts = stride(from: Order.quarterHour, through: Self.maxZoneShift, by: Int(Order.quarterHour))
            .flatMap { [-$0, $0] }
        // If all sales are new, an equal return on the next day is new too.
        let mayOverlap = !pairs.isEmpty || new.isEmpty
        for (person, sales) in byPerson {
            guard var listed = returns[person] else { continue }
            let known = Dictionary(grouping: sales.flatMap { orders[$0].refunds }) { $0.time }
            var shifted: [Int64: Item] = [:]
            for (time, refunds) in known.sorted(by: { $0.key < $1.key }) {
                let sum = refunds.reduce(Int64(0)) { $0 &+ $1.amount }
                func fits(_ shift: Int64) -> Bool {
                    guard let rows = listed[time + shift], known[time + shift] == nil else { return false }
                    let total = rows.reduce(Int64(0)) { $0 &+ $1.amount }
                    return total == sum && (mayOverlap || date(time) == date(time + shift))
                }
                func shiftWithinDay() -> Int64? {
                    let rows: [Item] = listed.values.compactMap(\.first).filter { row in
                        ledger.orders[Int(ledger.returns[row.index].order)].mayBeDateAndTime(row.time, time)
                    }
                    return rows.map { $0.time - time }.filter(fits).min()
                }
                guard let shift = listed[time] == nil ? shifts.first(where: fits) ?? shiftWithinDay() : 0,
                    let rows = listed.removeValue(forKey: time + shift)
                else { continue }
                repeats += rows.filter { row in row.amount == sum || refunds.contains { $0.amount == row.amount } }
                if shift != 0 { shifted[time] = rows[0] }
            }
            for sale in sales {
                for (place, refund) in orders[sale].refunds.enumerated() {
                    guard let row = shifted[refund.time] else { continue }
                    orders[sale].refunds[place].time = row.time
                    if !row.isNumbered { orders[sale].refunds[place].hasID = { _ in true } }
                }
            }
        }
        repeats.sort { $0.index < $1.index }
        guard pairs.isEmpty, let time = repeats.first?.time, repeats.allSatisfy({ !$0.isNumbered && $0.time == time }),
            !conflicts.isSame(.repeated, repeats.map { ($0, $0) }, assuming: true)
        else { return }
        for row in repeats {
            ledger.returns[row.index].isNew = true
            // A file that has both rows numbers the second in this way.
            ledger.orders[Int(ledger.returns[row.index].order)].id = row.id + "/2"
        }
    }
}
