// Determines the role of each column of a table. An ambiguous table is refused with a message that names the columns
// and the option that resolves the ambiguity.

struct ColumnFinder {
    let table: Table
    let choices: ImportChoices

    var names: [ColumnName] { table.columns }
    var looks: [ColumnLook] { table.looks }

    enum Finding {
        case orders(Columns)
        /// The table has no orders. The string explains why.
        case none(Other, String)
    }

    /// The kind of a table that has no orders.
    enum Other: Equatable {
        /// The table has one row per customer.
        case customers
        /// The table has no purchases. It lists products, stock, prices or the line items of orders, for example.
        case things
        /// The table only lists the numbers of returned orders, in column `key`.
        case returns(key: Int)
        case unclear
    }

    func find() throws(Refusal) -> Finding {
        if table.isOfOffers {
            return .none(.things, "its name suggests quotes or abandoned baskets, which are not sales")
        }
        if table.sample.isEmpty { return .none(.things, "it has a header but no rows") }
        let times = try orderTimes()
        let key = orderNumbers(time: times.first).key
        if chosen(.order) == nil, let reason = summary(key, times) { return .none(.customers, reason) }
        let customers = self.customers()
        let hasMoney = names.indices.contains {
            looks[$0].isAmount && names[$0].hasAny([.amount, .total, .price, .paid])
        }
        // Do not make the user choose an amount column in a table that has no orders anyway, such as a pivot table.
        let isBeside = times.isEmpty || customers.isEmpty || table.sheet != nil && !hasMoney
        let found = Result(catching: self.amount)
        let amount = isBeside ? try? found.get() : try found.get()
        if table.isOfReturns, let key, names[key].has(.order), !tellsParts(beside: key) {
            return .none(.returns(key: key), "it lists returned orders: import it together with the orders")
        }
        guard let amount, !times.isEmpty, !customers.isEmpty else {
            let lacksAmount = if case .success(let amount) = found { amount == nil } else { !hasMoney }
            let missing = [
                customers.isEmpty ? "the customer (use --buyer COLUMN\(possibleBuyers))" : nil,
                times.isEmpty ? "the order date\(unreadTime)" : nil,
                lacksAmount ? "the amount (use --amount COLUMN\(possibleAmounts))" : nil,
            ].compactMap { $0 }
            let all = names.map(\.text).filter { !$0.isEmpty }.prefix(40).joined(separator: ", ")
            return .none(
                other(key, customers),
                "no column was found for \(missing.joined(separator: ", nor for ")). The headers in row \(table.headerRow) are \(all)"
            )
        }
        // Every table must have the `--buyer` column. If one table identified customers differently, one person would
        // become two customers.
        if choices.columns[.buyer] != nil { try choices.check(.buyer, against: [table]) }
        var columns = Columns(customers: customers, times: times, amount: amount)
        try findOrder(&columns)
        try findRest(&columns)
        try questionCustomer(columns)
        try questionTime(columns)
        return .orders(columns)
    }

    /// Finds the columns other than customer, time, amount and order number.
    private func findRest(_ columns: inout Columns) throws(Refusal) {
        let times = columns.times
        columns.fullName = choices.columns[.buyer] == nil ? fullName(columns.customers[0]) : choices.halves(in: table)
        columns.clock = names.indices.first { looks[$0].isClock && names[$0].has(.time) && !times.contains($0) }
        columns.zone = names.indices.first {
            names[$0].has(.zone) && looks[$0].filled > 0 && !looks[$0].isTime && !looks[$0].isClock
        }
        columns.pastTimes = names.indices.filter {
            looks[$0].isTime && !times.contains($0) && !names[$0].hasAny([.future, .aside])
                && names[$0].hasAny([.time, .later])
        }
        try checkAmount(&columns)
        findMoney(&columns)
        columns.discounts = try discounts(beside: columns.amount, columns.key)
        columns.test = test()
        try findStatus(&columns)
        try findUnnamedRefunds(&columns)
        columns.product = names.indices.first { column in
            names[column].has(.item) && looks[column].filled > 0 && !looks[column].isAmount
                && !names[column].hasAny([.quantity, .price, .amount, .status, .time])
        }
        if case .column(let amount) = columns.amount {
            columns.price = names.indices.first {
                $0 != amount && names[$0].has(.price) && looks[$0].isAmount && !names[$0].has(.total)
            }
        }
        columns.original = names.indices.first {
            names[$0].has(.original) && names[$0].hasAny([.order, .deal, .invoice, .number]) && looks[$0].filled > 0
        }
    }

    /// Returns the column that the user named for a role, if this table has it.
    func chosen(_ role: ImportChoices.Role) -> Int? { choices.column(role, in: table) }

    /// Returns true if the user named a column for the role, or declared that there is none.
    func isSettled(_ role: ImportChoices.Role) -> Bool { chosen(role) != nil || choices.lacks(role) }

    /// Returns the non-empty columns that have an unrecognised name and no role yet.
    func unknownColumns(beside columns: Columns) -> [Int] {
        let taken = Set(columns.told)
        return names.indices.filter {
            let plain = Array(names[$0].plain.utf8)
            return names[$0].concepts.isEmpty && !plain.isEmpty && looks[$0].filled > 0 && !taken.contains($0)
                && !Vocabulary.bystanders.contains { $0.stands(in: plain) }
        }
    }

    func quoted(_ column: Int) -> String { names[column].text.shellQuoted }

    /// Formats a few candidate columns, each with an example value, for a message that asks the user to choose one.
    func perhaps(_ columns: [Int]) -> String {
        let some = columns.filter { !names[$0].plain.isEmpty }.prefix(4).map {
            "\(quoted($0)), such as \(looks[$0].example.prefix(24))"
        }
        return some.isEmpty ? "" : ": perhaps \(some.joined(separator: "; or "))"
    }

    /// Returns true if the table has items or numbers that may be amounts. In that case an order may have been returned
    /// only in part.
    private func tellsParts(beside key: Int) -> Bool {
        names.indices.contains {
            $0 != key && (names[$0].has(.item) || looks[$0].nonzero > 0 && !looks[$0].isTime && !names[$0].has(.number))
        }
    }

    /// A hint about a column that is named like a time but holds something else. Empty if there is no such column.
    private var unreadTime: String {
        let column = names.indices.first { names[$0].has(.time) && looks[$0].filled > 0 && !looks[$0].isAmount }
        return column.map { " ('\(names[$0].text)' has no dates that can be read, such as '\(looks[$0].example)')" }
            ?? ""
    }

    /// Returns the column with the highest score, or nil if no score is positive.
    func best(_ score: (Int) -> Int) -> Int? {
        let scored = names.indices.map { ($0, score($0)) }.filter { $0.1 > 0 }
        return scored.max { ($0.1, $1.0) < ($1.1, $0.0) }?.0
    }

    /// Returns the reason for treating the table as a list of customers, or nil if it is not one. Such a list cannot be
    /// imported as orders, because lifetime totals have no date.
    private func summary(_ key: Int?, _ times: [Int]) -> String? {
        if key.map({ names[$0].hasAny([.order, .invoice, .deal]) }) == true { return nil }
        if let time = times.first, names[time].has(.joined) {
            return
                "it has one row for each customer and none for each order: '\(names[time].text)' is the sign-up date. Use the orders "
                + "export of the same shop"
        }
        let sums = zip(names, looks).filter {
            $0.has(.lifetime) || ColumnFinder.counts.contains($0.plain) && $1.isAmount
        }
        .map { "'\($0.0.text)'" }
        if sums.isEmpty { return nil }
        // If customers have several rows, each row is an order that repeats the customer's lifetime totals.
        if key != nil, let customer = customers().first, names[customer].has(.number), !looks[customer].isOnceEach {
            return nil
        }
        return
            "it has one row for each customer and none for each order: the values in \(sums.joined(separator: " and ")) are lifetime totals "
            + "without dates. Use the orders export of the same shop"
    }

    private func other(_ key: Int?, _ customers: [Int]) -> Other {
        if key.map({ names[$0].hasAny([.order, .invoice, .deal]) }) == true {
            // Order numbers with items but no customer are the line items of orders in another table.
            return customers.isEmpty && names.contains { $0.has(.item) } ? .things : .unclear
        }
        guard let customer = customers.first else { return .things }
        return looks[customer].isOnceEach ? .customers : .unclear
    }

    /// Names of columns that hold a customer's number of orders.
    static let counts: Set<String> = [
        "orders", "purchases", "bestellungen", "kaufe", "commandes", "achats", "pedidos", "compras", "ordini", "订单数",
        "订单数量", "注文数",
    ]

}
