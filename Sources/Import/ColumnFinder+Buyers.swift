// Holds the customer that names of columns gave against the others who are named in his rows.

extension ColumnFinder {
    func questionCustomer(_ columns: Columns) throws(Refusal) {
        guard chosen(.buyer) == nil else { return }
        let taken = columns.customers[0]
        let rivals = people.filter { !columns.told.contains($0) }
        func refusal(_ rival: Int, _ why: String) -> Refusal {
            Refusal(
                "\(table.name): who bought? \(why). Say which counts: --buyer \(quoted(taken)) or --buyer \(quoted(rival))"
            )
        }
        if let (rival, count, all) = namesMost(of: rivals, beside: columns), !choices.isNamedOnce {
            throw refusal(
                rival,
                "'\(names[taken].text)' names nobody for \(count) of \(all) orders, and '\(names[rival].text)' does")
        }
        if !names[taken].hasAny([.customer, .email, .phone, .login]),
            let rival = rivals.first(where: {
                names[$0].has(.customer) && !names[$0].has(.other) && looks[$0].filled >= looks[taken].filled
                    && looks[$0].values.count > looks[taken].values.count
            })
        {
            throw refusal(rival, "'\(names[rival].text)' tells more customers apart than '\(names[taken].text)'")
        }
        if isVague(taken), names[taken].has(.customer),
            let rival = rivals.first(where: {
                guard !names[$0].has(.other), names[$0].hasAny([.customer, .company]) else { return false }
                // A company has several people who order.
                return spreads(taken, over: $0) && (names[$0].has(.customer) || looks[taken].values.count == 1)
                    || spreads($0, over: taken) && names[$0].has(.customer)
            })
        {
            throw refusal(
                rival,
                "'\(names[taken].text)' and '\(names[rival].text)' do not agree in which rows are of one customer")
        }
        if ColumnFinder.people.contains(names[taken].plain), columns.product == nil, columns.fullName == nil,
            case .product(let price, _) = columns.amount, isOfOneValue(price, by: taken), looks[price].values.count > 1,
            !looks[taken].isName
        {
            throw Refusal(
                "\(table.name): who bought? '\(names[taken].text)', such as '\(looks[taken].example)', may name what was sold, for each has a "
                    + "price of its own. If it names the customer: --buyer \(quoted(taken))")
        }
    }

    /// The rival that names the customer of most orders, where these name nobody; and of how many.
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

    /// Most of its values that stand in several rows have several of the other column beside them.
    private func spreads(_ column: Int, over other: Int) -> Bool {
        let rows = table.sample.filter { !$0[column].isEmpty && !$0[other].isEmpty }
        let groups = Dictionary(grouping: rows) { $0[column] }.values.filter { $0.count > 1 }
        let further = groups.map { Set($0.map { $0[other].lowercased() }).count - 1 }
        return further.reduce(0, +) >= 3 && further.count { $0 > 0 } * 2 >= groups.count
    }

    /// Rows that are equal in one column are so in the other.
    func isOfOneValue(_ column: Int, by other: Int) -> Bool {
        Dictionary(grouping: table.sample) { $0[other] }.values.allSatisfy { rows in
            rows.allSatisfy { $0[column] == rows[0][column] }
        }
    }

    /// Columns that name somebody who may have bought, the receiver of the parcel too.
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
                    || name.hasAny([.customer, .login]) && !name.hasUnknownWord)
        }
    }

    private static let receivers = ["shipping", "ship to", "recipient", "receiver", "empfanger", "收货人", "收件人"]

    /// For a table in which none was found.
    var possibleBuyers: String {
        if let masked = names.indices.first(where: {
            looks[$0].isMasked && names[$0].hasAny([.customer, .email, .phone])
        }) {
            return ", for '\(names[masked].text)' is masked, as in '\(looks[masked].example)'"
        }
        let (known, full) = (
            people, names.indices.filter { looks[$0].filled * 2 > looks[$0].rows && !looks[$0].isTime }
        )
        let spoken = full.filter { names[$0].has(.customer) && !known.contains($0) }
        let unknown = full.filter {
            names[$0].concepts.subtracting(.name).isEmpty && looks[$0].isName && !known.contains($0)
        }
        return perhaps(known + spoken + unknown)
    }
}
