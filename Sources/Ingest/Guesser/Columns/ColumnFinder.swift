// Determines the role of each column of an imported table, such as customer, time or amount. If the table is ambiguous,
// the finder throws a `Refusal`. This import error names the columns in question and the option that resolves the
// ambiguity.
//
// The finder judges each column by its name and by its profile, which counts the kinds of value in all rows. It compares columns with each other in the table's sample.
import Tables

package struct ColumnFinder {
    package let table: Table
    let choices: ImportChoices
    let refusals: Refusals

    package init(table: Table, choices: ImportChoices, refusals: Refusals) {
        (self.table, self.choices, self.refusals) = (table, choices, refusals)
    }

    package var names: [ColumnName] { table.columns }
    var profiles: [ColumnProfile] { table.profiles }

    package enum Classification {
        case orders(Columns)
        /// The table has no orders. The string explains why, and the questions ask the user for the missing columns.
        case none(NonOrderKind, String, [Question] = [])
    }

    /// The kind of a table that has no orders.
    package enum NonOrderKind: Equatable {
        /// The table has one row per customer.
        case customers
        /// The table has no purchases. For example, it lists products, stock, prices or order line items.
        case noPurchases
        case unclear
    }

    package func find() throws(Refusal) -> Classification {
        if table.lentColumn.map({ ColumnName($0).hasAny(.money) }) == true {
            return .none(.noPurchases, "it is a price list")
        }
        if table.isQuotationOrCartTable && choices.role(of: table) != .orders {
            return .none(.noPurchases, "its name suggests quotes or abandoned baskets, which are not sales")
        }
        if table.sample.isEmpty {
            let hasSpending = (table.rows as? AccountRows)?.spendingColumn != nil
            return .none(.noPurchases, hasSpending ? "all its rows are spending" : "it has a header but no rows")
        }
        let times = try orderTimes()
        let key = orderNumbers(time: times.first).key
        if userColumn(for: .order) == nil, let reason = customerListReason(key, times) {
            return .none(.customers, reason)
        }
        let customers = self.customers()
        if !times.isEmpty, !customers.isEmpty, let doubt = CashFlow(table, choices).doubt { throw doubt }
        let hasMoney = !numericColumns(.money).isEmpty
        // If the table cannot have orders anyway, as with a pivot table, do not ask the user to choose an amount
        // column.
        let cannotHaveOrders = times.isEmpty || customers.isEmpty || table.sheet != nil && !hasMoney
        let found = Result(catching: self.amount)
        let amount = cannotHaveOrders ? try? found.get() : try found.get()
        guard let amount, !times.isEmpty, !customers.isEmpty else {
            let lacksAmount = if case .success(let amount) = found { amount == nil } else { !hasMoney }
            let amountHint = lacksAmount ? suggestions(table.plausibleAmounts) : ""
            let missing: [(text: String, question: Question)] = [
                customers.isEmpty ? ("the customer (use --buyer COLUMN\(customerHint))", buyerQuestion()) : nil,
                times.isEmpty ? ("the order date\(unreadableTimeHint)", .column(.time, in: table)) : nil,
                lacksAmount ? ("the amount (use --amount COLUMN\(amountHint))", .column(.amount, in: table)) : nil,
            ].compactMap { $0 }
            let all = names.map(\.text).filter { !$0.isEmpty }.prefix(40).joined(separator: ", ")
            return .none(
                nonOrderKind(key, customers),
                "no column was found for \(missing.map(\.text).joined(separator: " or for ")). The headers in row \(table.headerRow) are \(all)",
                missing.map(\.question))
        }
        // Every table must have the `--buyer` column. If one table identified customers differently, one person would
        // become two customers.
        if choices.columns[.buyer] != nil { try choices.check(.buyer, against: [table]) }
        var columns = Columns(customers: customers, times: times, amount: amount)
        (columns.groupsByDay, columns.hasStatedSum) = (choices.groupsByDay, choices.sum(in: table) != nil)
        columns.groupsByTotal = choices.groupsByTotal
        refusals.attempt { () throws(Refusal) in try findOrder(&columns) }
        findCustomerAndTimeParts(&columns)
        refusals.attempt { () throws(Refusal) in try checkAmount(&columns) }
        findSecondaryColumns(&columns)
        refusals.attempt { () throws(Refusal) in try findUnnamedRefunds(&columns) }
        refusals.attempt { () throws(Refusal) in try checkRivals(&columns) }
        refusals.attempt { () throws(Refusal) in try checkCustomer(columns) }
        refusals.attempt { () throws(Refusal) in try checkTime(columns) }
        refusals.attempt { () throws(Refusal) in try checkCurrency(columns) }
        table.analytics?.assignRoles(&columns, in: table)
        findGuestName(&columns)
        findOtherNames(&columns)
        return .orders(columns)
    }

    /// Returns a best guess at the columns of a table that was refused. The import uses the guess only to find out
    /// which other options the user must pass. If the customer or amount column is unclear, this method picks one.
    /// Returns nil if the table has no times or no numbers.
    package func assumedColumns() -> Columns? {
        guard let times = try? orderTimes(), !times.isEmpty,
            let amount = (try? amount()) ?? table.possibleAmounts.first.map(Columns.Amount.column)
        else { return nil }
        let customers = customers()
        var columns = Columns(customers: customers.isEmpty ? times : customers, times: times, amount: amount)
        columns.orderKey = orderNumbers(time: times.first).key
        findCustomerAndTimeParts(&columns)
        findSecondaryColumns(&columns)
        return columns
    }

    /// The columns of a table of items that is not joined, because its orders have totals of their own.
    package var itemColumns: Columns? {
        guard let key = table.column(named: "order id") ?? namedOrderKey, !names[key].has(.item) else { return nil }
        var columns = Columns(customers: [], times: [], amount: (try? amount()) ?? .parts(plus: [], minus: []))
        (columns.orderKey, columns.quantity) = (key, quantity)
        if !columns.amounts.isEmpty { try? findDiscounts(&columns) }
        return columns
    }

    /// Finds the columns that hold the remaining parts of the customer's name and of the order time.
    func findCustomerAndTimeParts(_ columns: inout Columns) {
        let times = columns.times
        columns.fullName =
            choices.columns[.buyer] == nil ? fullName(columns.customers[0]) : choices.fullNameColumns(in: table)
        columns.timeOfDay = plainestColumn {
            profiles[$0].isTimeOfDay && names[$0].has(.time) && !times.contains($0)
        }
        columns.zone = names.indices.first {
            names[$0].has(.zone) && profiles[$0].filledRows > 0 && !profiles[$0].isTime && !profiles[$0].isTimeOfDay
        }
        columns.pastTimes = names.indices.filter {
            profiles[$0].isTime && !times.contains($0) && !names[$0].hasAny([.dueOrBirthDate, .incidental])
                && names[$0].hasAny([.time, .laterEvent])
        }
    }

    /// Finds the columns other than customer, time, amount and order number.
    private func findSecondaryColumns(_ columns: inout Columns) {
        findMoney(&columns)
        refusals.attempt { () throws(Refusal) in try findDiscounts(&columns) }
        columns.test = testMarker()
        refusals.attempt { () throws(Refusal) in try findStatus(&columns) }
        columns.product = plainestColumn { column in
            names[column].has(.item) && profiles[column].filledRows > 0 && !profiles[column].isAmount
                && !names[column].hasAny([.quantity, .price, .amount, .status, .time])
                && !ColumnFinder.otherItemHeaders.contains(names[column].normalised)
        }
        if case .column(let amount) = columns.amount {
            columns.price = numericColumns(.price, except: .total).first { $0 != amount }
        }
        columns.originalOrderNumber = names.indices.first {
            names[$0].has(.original) && names[$0].hasAny([.order, .transaction, .invoice, .number])
                && profiles[$0].filledRows > 0
        }
    }

    /// Returns the column that the user named for a role if this table has it, or else the one that its layout fixes.
    package func userColumn(for role: ImportChoices.Role) -> Int? {
        if choices.isDeclaredAbsent(role) { return nil }
        if role == .amount, let total = table.analytics?.total { return total }
        return choices.column(role, in: table) ?? (table.rows as? AccountRows)?.roles[role]
    }

    /// Returns true if the column was given another role, and so must not be guessed for this one. `--refunded` does
    /// not count, because it may be meant for a column of the same name in a table of refunds.
    func hasRole(_ column: Int, otherThan role: ImportChoices.Role) -> Bool {
        // Text that was chosen as the amount is a slip, which must lead to one question and not to two.
        if userColumn(for: .amount) == column && !profiles[column].isAmount { return false }
        return ImportChoices.Role.allCases.contains { $0 != role && $0 != .refunded && userColumn(for: $0) == column }
    }

    /// Returns true if the user named a column for the role, or declared that there is none.
    func isSpecified(_ role: ImportChoices.Role) -> Bool {
        userColumn(for: role) != nil || choices.isDeclaredAbsent(role)
    }

    /// Returns the non-empty columns that have an unrecognised name and no role yet.
    func unknownColumns(given columns: Columns) -> [Int] {
        let used = Set(columns.used)
        return names.indices.filter {
            names[$0].concepts.isEmpty && !names[$0].normalised.isEmpty && profiles[$0].filledRows > 0
                && !used.contains($0) && !names[$0].isIrrelevantNumber
        }
    }

    /// Returns the columns of numbers whose name has any of the `concepts` and none of the `excluded` ones.
    func numericColumns(_ concepts: ColumnName.Concepts, except excluded: ColumnName.Concepts = []) -> [Int] {
        names.indices.filter { profiles[$0].isAmount && names[$0].hasAny(concepts) && !names[$0].hasAny(excluded) }
    }

    /// Returns those `numericColumns` that are not all zero.
    func nonzeroColumns(_ concepts: ColumnName.Concepts, except excluded: ColumnName.Concepts = []) -> [Int] {
        numericColumns(concepts, except: excluded).filter { profiles[$0].nonzeroRows > 0 }
    }

    func quoted(_ column: Int) -> String { names[column].text.shellQuoted }

    /// Formats a few candidate columns, each with an example value, for a message that asks the user to choose one.
    func suggestions(_ columns: [Int]) -> String {
        let examples = columns.filter { !names[$0].normalised.isEmpty }.prefix(4).map {
            "\(quoted($0)), such as \(profiles[$0].example.prefix(24))"
        }
        return examples.isEmpty ? "" : ": perhaps \(examples.joined(separator: "; or "))"
    }

    /// A hint about a column that is named like a time but holds something else. Empty if there is no such column.
    private var unreadableTimeHint: String {
        let column = names.indices.first {
            names[$0].has(.time) && profiles[$0].filledRows > 0 && !profiles[$0].isAmount
        }
        return column.map { " (\(lackOfDates(in: $0)))" } ?? ""
    }

    /// Returns the plainest of the columns with the highest score, or nil if no score is positive.
    func bestColumn(_ score: (Int) -> Int) -> Int? {
        let scores = names.indices.map(score)
        guard let best = scores.max(), best > 0 else { return nil }
        return plainestColumn { scores[$0] == best }
    }

    /// Returns the first matching column, unless its name is qualified or refers to a later event, as `Stock quantity`
    /// and `Delivery time` do, and another matching column has a plain name.
    func plainestColumn(where matches: (Int) -> Bool) -> Int? {
        let found = names.indices.filter(matches)
        guard let first = found.first, found.count > 1 else { return found.first }
        let plain = found.filter { isPlain($0, beside: first) }
        return plain.first { !names[$0].has(.laterEvent) } ?? plain.first ?? first
    }

    /// Returns true if a column has a plain name, and has enough values to take the role of `other`.
    func isPlain(_ column: Int, beside other: Int) -> Bool {
        profiles[column].filledRows * 10 >= profiles[other].filledRows * 9 && !names[column].isQualified
    }

    /// Returns the reason for treating the table as a list of customers, or nil if it is not one. Such a list cannot be
    /// imported as orders, because lifetime totals have no date.
    private func customerListReason(_ key: Int?, _ times: [Int]) -> String? {
        if key.map({ names[$0].hasAny([.order, .invoice, .transaction]) }) == true { return nil }
        if let time = times.first, names[time].has(.signUp) {
            return
                "it has one row per customer rather than per order: '\(names[time].text)' is the sign-up date. Import the shop's "
                + "orders export instead"
        }
        let lifetimeColumns = zip(names, profiles).filter {
            $0.has(.lifetime) || ColumnFinder.orderCountHeaders.contains($0.normalised) && $1.isAmount
        }
        .map { "'\($0.0.text)'" }
        if lifetimeColumns.isEmpty { return nil }
        // If customers have several rows, each row is an order that repeats the customer's lifetime totals.
        if key != nil, let customer = customers().first, names[customer].has(.number),
            !profiles[customer].isMostlyDistinct
        {
            return nil
        }
        return
            "it has one row per customer rather than per order: the values in \(lifetimeColumns.joined(separator: " and ")) are lifetime totals "
            + "without dates. Import the shop's orders export instead"
    }

    private func nonOrderKind(_ key: Int?, _ customers: [Int]) -> NonOrderKind {
        if key.map({ names[$0].hasAny([.order, .invoice, .transaction]) }) == true {
            // A table with order numbers and items but no customer lists the line items of another table's orders.
            return customers.isEmpty && names.contains { $0.has(.item) } ? .noPurchases : .unclear
        }
        guard let customer = customers.first else { return .noPurchases }
        return profiles[customer].isMostlyDistinct ? .customers : .unclear
    }

    /// WooCommerce also calls these parts of an order items, although they are no products.
    private static let otherItemHeaders = ["tax items", "shipping items", "fee items", "coupon items", "refund items"]

    /// Names of columns that hold a customer's number of orders.
    static let orderCountHeaders: Set<String> = [
        "orders", "purchases", "bestellungen", "kaufe", "commandes", "achats", "pedidos", "compras", "ordini", "订单数",
        "订单数量", "注文数",
    ]

}
