// Checks the customer column, which was chosen by name, against other columns that identify people.

extension ColumnFinder {
    func questionCustomer(_ columns: Columns) throws(Refusal) {
        guard chosen(.buyer) == nil else { return }
        let taken = columns.customers[0]
        if let (rival, why) = rival(beside: columns) {
            throw Refusal(
                "\(table.name): who bought? \(why). Say which counts: --buyer \(option(taken)) or --buyer \(option(rival))"
            )
        }
        if let why = doubt(of: taken, columns) {
            throw Refusal(
                "\(table.name): who bought? '\(names[taken].text)', such as '\(looks[taken].example)', \(why). If it names the customer: "
                    + "--buyer \(quoted(taken))")
        }
    }

    /// Returns the `--buyer` argument for a column. A first or last name is joined with the other half of the name.
    private func option(_ column: Int) -> String {
        fullName(column).map { "\(names[$0.given].text)+\(names[$0.family].text)".shellQuoted } ?? quoted(column)
    }

    /// Returns another column that is more likely to be the customer, with the reason.
    private func rival(beside columns: Columns) -> (column: Int, why: String)? {
        let (taken, told) = (columns.customers[0], Set(columns.told))
        let (own, rivals) = (names[taken].text, people.filter { !told.contains($0) })
        // Names do not compete with ids or email addresses, because a row that has only a name is a guest.
        let asGood = rivals.filter { looks[$0].isEmail || looks[taken].isWord }
        if !choices.isNamedOnce, let (rival, count, all) = namesMost(of: asGood, beside: columns) {
            return (rival, "'\(own)' has no customer for \(count) of \(all) orders, but '\(names[rival].text)' has one")
        }
        if let key = columns.key, let other = columns.customers.dropFirst().first, spreads(key, over: taken),
            isOfOneValue(other, by: key), looks[other].filled == looks[other].rows
        {
            return (other, "the rows of an order have the same '\(names[other].text)' but differ in '\(own)'")
        }
        if let rival = equal(to: taken, beside: columns) {
            return (rival, "'\(own)' and '\(names[rival].text)' disagree on which rows belong to the same customer")
        }
        for rival in rivals where !names[rival].has(.other) && names[rival].hasAny([.customer, .company]) {
            let isCustomer = names[rival].has(.customer)
            // A column such as `Fee paid by the customer` is numeric too, but has few distinct values.
            let isWeak =
                !names[taken].hasAny([.customer, .email, .phone, .login])
                || isVague(taken) && !names[taken].has(.number) && looks[taken].isAmount
            if isCustomer, isWeak,
                looks[rival].filled >= looks[taken].filled, looks[rival].values.count > looks[taken].values.count
            {
                return (rival, "'\(names[rival].text)' tells more customers apart than '\(own)'")
            }
            // An account may have several contacts who place orders.
            if isVague(taken), names[taken].has(.customer),
                !isCustomer || !isOfAnybody(rival) || looks[taken].values.count == 1,
                spreads(taken, over: rival) || isCustomer && !names[taken].has(.number) && spreads(rival, over: taken)
            {
                return (rival, "'\(own)' and '\(names[rival].text)' disagree on which rows belong to the same customer")
            }
        }
        return nil
    }

    /// Returns a column whose name indicates the customer at least as clearly, but that groups the rows differently.
    private func equal(to taken: Int, beside columns: Columns) -> Int? {
        let isQualified = names[taken].hasUnknownWord && !names[taken].has(.name) && isOfAnybody(taken)
        return names.indices.first { other in
            guard other != taken, looks[other].isFull, !names[other].hasAny([.other, .shipping]) else { return false }
            if names[other].plain == names[taken].plain {
                return spreads(other, over: taken) || spreads(taken, over: other)
            }
            return isQualified && looks[other].isEmail && !names[other].hasUnknownWord
                && (spreads(other, over: taken) || spreads(taken, over: other))
        }
    }

    /// Returns a reason to suspect that the column does not identify customers at all, or nil if there is none.
    private func doubt(of taken: Int, _ columns: Columns) -> String? {
        if isVague(taken), looks[taken].values.count == 1, looks[taken].filled >= 5 {
            return "is the same in every row"
        }
        guard ColumnFinder.people.contains(names[taken].plain), !looks[taken].isName, columns.product == nil,
            columns.fullName == nil, case .product(let price, _) = columns.amount, looks[price].values.count > 1,
            isOfOneValue(price, by: taken)
        else { return nil }
        return "may be the product, because each value has its own price"
    }

    /// Returns the rival that identifies most orders for which the chosen columns are empty, with the number of such
    /// orders and of all orders. Returns nil unless that covers more than half of all orders.
    private func namesMost(of rivals: [Int], beside columns: Columns) -> (rival: Int, count: Int, all: Int)? {
        let days = table.parsed.days(columns.times[0])
        let rows = table.sample.indices.filter { days[$0] != nil }
        let orders = Dictionary(grouping: rows) { row in columns.key.map { table.sample[row][$0] } ?? "\(row)" }.values
        func isNamed(_ order: [Int], by column: Int) -> Bool {
            order.contains { CustomerText.identifier(table.sample[$0][column]) != nil }
        }
        let lost = orders.filter { order in !columns.customers.contains { isNamed(order, by: $0) } }
        if lost.count * 2 <= orders.count { return nil }
        let counts = rivals.map { rival in (rival, lost.count { isNamed($0, by: rival) }) }
        guard let (rival, count) = counts.max(by: { $0.1 < $1.1 }), count >= 3, count * 2 > orders.count else {
            return nil
        }
        return (rival, count, orders.count)
    }

    /// Returns true if most of the repeated values of `column` occur with several different values of `other`.
    private func spreads(_ column: Int, over other: Int) -> Bool {
        let rows = table.sample.filter { row in [column, other].allSatisfy { CustomerText.identifier(row[$0]) != nil } }
        let groups = Dictionary(grouping: rows) { $0[column] }.values.filter { $0.count > 1 }
        let further = groups.map { Set($0.map { $0[other].lowercased() }).count - 1 }
        return further.reduce(0, +) >= 3 && further.count { $0 > 0 } * 2 >= groups.count
    }

    /// Returns true if rows that have the same value in `other` also have the same value in `column`.
    func isOfOneValue(_ column: Int, by other: Int) -> Bool {
        Dictionary(grouping: table.sample) { $0[other] }.values.allSatisfy { rows in
            rows.allSatisfy { $0[column] == rows[0][column] }
        }
    }

    /// The columns that identify a person who may be the buyer, including the recipient of the shipment.
    private var people: [Int] {
        names.indices.filter { column in
            let (name, look) = (names[column], looks[column])
            let isReceiver = ColumnFinder.receivers.contains(where: name.plain.contains)
            guard look.filled > 0, !look.isMasked, !name.hasAny([.item, .aside, .status]),
                !name.has(.other) || isReceiver
            else { return false }
            if look.isEmail { return true }
            return (look.isWord || look.isPhrase) && !look.isYesOrNo
                && (name.has(.name) && (name.hasAny([.customer, .company]) || isReceiver)
                    || ColumnFinder.people.contains(name.plain)
                    || name.hasAny([.customer, .login]) && (!name.hasUnknownWord || look.isName || look.isPhrase))
        }
    }

    private static let receivers = ["shipping", "ship to", "recipient", "receiver", "empfanger", "收货人", "收件人"]

    /// A hint for the error message when no customer column was found.
    var possibleBuyers: String {
        if let masked = names.indices.first(where: {
            looks[$0].isMasked && names[$0].hasAny([.customer, .email, .phone])
        }) {
            return "; '\(names[masked].text)' is masked, as in '\(looks[masked].example)'"
        }
        let (known, full) = (
            people, names.indices.filter { looks[$0].filled * 2 > looks[$0].rows && !looks[$0].isTime }
        )
        let spoken = full.filter { names[$0].has(.customer) && !known.contains($0) }
        let unknown = full.filter {
            names[$0].concepts.subtracting(.name).isEmpty && looks[$0].isName && !known.contains($0)
        }
        // A customer id repeats, because some customers order again.
        let numbers = full.filter {
            names[$0].concepts == .number && !looks[$0].isOnceEach && looks[$0].values.count > 1
        }
        return perhaps(known + spoken + unknown + numbers)
    }
}
