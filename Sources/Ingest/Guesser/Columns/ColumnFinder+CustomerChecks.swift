// Checks the customer column of an imported table, which was chosen by its header, against the other columns that
// identify people. A rival is another column that could be the customer. If a rival fits the rows better, the import
// stops and asks the user to choose.
import Tables

extension ColumnFinder {
    func checkCustomer(_ columns: Columns) throws(Refusal) {
        guard userColumn(for: .buyer) == nil else { return }
        let selected = columns.customers[0]
        if let (rival, reason) = rival(beside: columns) {
            throw Refusal(
                "\(table.name): the customer column is unclear: \(reason). Choose one with --buyer \(buyerArgument(selected).shellQuoted) or --buyer \(buyerArgument(rival).shellQuoted)",
                asking: [buyerQuestion(preferring: [selected, rival])])
        }
        if let reason = reasonToDoubt(selected, columns) { throw refusal(ofCustomer: selected, reason) }
    }

    /// Asks the user to confirm a doubtful customer column, or to name another.
    package func refusal(ofCustomer column: Int, _ reason: String) -> Refusal {
        Refusal(
            "\(table.name): the customer column is unclear: '\(names[column].text)', such as '\(profiles[column].example)', \(reason). If it does identify the customer, pass "
                + "--buyer \(buyerArgument(column).shellQuoted)",
            asking: [buyerQuestion(preferring: [column])])
    }

    /// Returns the `--buyer` argument for a column. A first or last name is joined with the other half of the name.
    private func buyerArgument(_ column: Int) -> String {
        fullName(column).map { "\(names[$0.given].text)+\(names[$0.family].text)" } ?? names[column].text
    }

    /// Asks which column identifies the customer, and lists the `preferred` columns first.
    func buyerQuestion(preferring preferred: [Int] = []) -> Question {
        let others = names.indices.filter {
            !preferred.contains($0) && profiles[$0].filledRows > 0 && !profiles[$0].isTime && !table.holdsMoney($0)
                && names[$0].concepts != [.order, .number] && !names[$0].hasAny([.quantity, .status, .currency])
                && (!names[$0].hasAny([.item, .otherParty]) || names[$0].has(.customer) || personColumns.contains($0))
        }
        let columns = (preferred + others).filter { !names[$0].text.isEmpty }
        var question = Question.column(.buyer, in: table, among: columns)
        for (index, column) in columns.enumerated() {
            question.choices[index].options = ["buyer": buyerArgument(column)]
        }
        return question
    }

    /// A column such as Olist's `customer_unique_id`, which stays the same when `customer_id` changes with every order.
    package var lastingID: Int? {
        names.indices.first {
            names[$0].has(.customer) && names[$0].has(.number) && profiles[$0].isMostlyFilled
                && ["unique", "master", "canonical"].contains(where: names[$0].normalised.contains)
        }
    }

    /// Returns another column that is more likely to be the customer, with the reason.
    private func rival(beside columns: Columns) -> (column: Int, reason: String)? {
        let (selected, used) = (columns.customers[0], Set(columns.used))
        let (selectedName, rivals) = (names[selected].text, personColumns.filter { !used.contains($0) })
        if let id = lastingID, id != selected, isDetermined(columns.orderKey ?? columns.times[0], by: selected) {
            return (
                id, "'\(selectedName)' seems to be new for every order, and '\(names[id].text)' may identify the person"
            )
        }
        // A column of personal names is no rival to a column of ids or email addresses, because a row that has only a
        // name is simply a guest order.
        let comparable = rivals.filter { profiles[$0].isEmail || profiles[selected].isTextWithoutDigits }
        if !choices.inheritsCustomerFromAbove,
            let (rival, count, orderCount) = bestFallback(of: comparable, beside: columns)
        {
            return (
                rival,
                "'\(selectedName)' does not identify the customer in \(count) of \(orderCount) orders, but '\(names[rival].text)' does"
            )
        }
        if let key = columns.orderKey, let other = columns.customers.dropFirst().first,
            occursWithSeveralValues(key, of: selected),
            isDetermined(other, by: key), profiles[other].filledRows == profiles[other].rows
        {
            return (
                other,
                "the rows of an order have the same '\(names[other].text)' but different values in '\(selectedName)'"
            )
        }
        func disagreement(with rival: Int) -> (Int, String) {
            (rival, "'\(selectedName)' and '\(names[rival].text)' disagree on which rows belong to the same customer")
        }
        if let rival = equallyLikelyColumn(to: selected) { return disagreement(with: rival) }
        // One buyer may have two addresses, so a rival must have more values than that or be named as the customer.
        if isConstant(selected) {
            let scores = customerScores
            let unknown = unknownColumns(given: columns).filter {
                profiles[$0].filledRows >= 5 && !profiles[$0].isAmount && !profiles[$0].isTime
            }
            let people = personColumns.filter { !isVague($0) } + unknown
            let rival = names.indices.first { column in
                (scores[column] > 0 && !isVague(column) || people.contains(column))
                    && profiles[column].valueCounts.count > (names[column].concepts == .customer ? 1 : 2)
            }
            if let rival {
                return (rival, "'\(selectedName)' is the same in every row, but '\(names[rival].text)' is not")
            }
        }
        for rival in rivals where !names[rival].has(.otherParty) && names[rival].hasAny([.customer, .company]) {
            let isCustomer = names[rival].has(.customer)
            // The selected column is a weak choice if its header does not refer to the customer, or if it is a vaguely
            // named numeric column such as `Fee paid by the customer`. A rival with more distinct values is then more
            // likely to be the customer.
            let isWeak =
                !names[selected].hasAny([.customer, .email, .phone, .login])
                || isVague(selected) && !names[selected].has(.number) && profiles[selected].isAmount
            if isCustomer, isWeak,
                profiles[rival].filledRows >= profiles[selected].filledRows,
                profiles[rival].valueCounts.count > profiles[selected].valueCounts.count
            {
                return (rival, "'\(names[rival].text)' distinguishes more customers than '\(selectedName)'")
            }
            // A vaguely named column is in doubt if the rival groups the rows differently. For example, one account
            // may have several contacts who place orders.
            if isVague(selected), names[selected].has(.customer),
                !isCustomer || !isGenericParty(rival) || profiles[selected].valueCounts.count == 1,
                occursWithSeveralValues(selected, of: rival)
                    || isCustomer && !names[selected].has(.number) && occursWithSeveralValues(rival, of: selected)
            {
                return disagreement(with: rival)
            }
        }
        return nil
    }

    /// Returns a column that groups the rows differently from `selected`, although its header indicates the customer at
    /// least as clearly.
    private func equallyLikelyColumn(to selected: Int) -> Int? {
        let isQualified = names[selected].hasUnknownWord && !names[selected].has(.name) && isGenericParty(selected)
        return names.indices.first { other in
            let isAsClear =
                names[other].normalised == names[selected].normalised
                || isQualified && profiles[other].isEmail && !names[other].hasUnknownWord
            return isAsClear && other != selected && profiles[other].isMostlyFilled
                && !names[other].hasAny([.otherParty, .shipping])
                && (occursWithSeveralValues(other, of: selected) || occursWithSeveralValues(selected, of: other))
        }
    }

    /// Returns a reason to suspect that the column does not identify customers at all, or nil if there is none.
    private func reasonToDoubt(_ selected: Int, _ columns: Columns) -> String? {
        let name = names[selected]
        let mayBeShop = isVague(selected) || name.isQualified || name.has(.company)
        if mayBeShop, profiles[selected].valueCounts.count == 1, profiles[selected].filledRows >= 5 {
            return "is the same in every row"
        }
        guard ColumnFinder.personNameHeaders.contains(names[selected].normalised), !profiles[selected].isMultiWordName,
            columns.product == nil,
            columns.fullName == nil, case .product(let price, _) = columns.amount,
            profiles[price].valueCounts.count > 1,
            isDetermined(price, by: selected)
        else { return nil }
        return "may be the product, because each value always has the same price"
    }

    /// Finds the best fallback for orders that have no customer in the chosen columns. Returns the column in `rivals`
    /// that has a customer for the most such orders, the number of orders that it covers, and the total number of
    /// orders. The column must cover at least three orders and more than half of the total. Otherwise the result is
    /// nil.
    private func bestFallback(of rivals: [Int], beside columns: Columns) -> (rival: Int, count: Int, orderCount: Int)? {
        let days = table.parsed.days(columns.times[0])
        let orders = table.parsed.groups(by: columns.orderKey).values.map { $0.filter { days[$0] != nil } }
            .filter { !$0.isEmpty }
        func isIdentified(_ order: [Int], by column: Int) -> Bool {
            order.contains { CustomerText.identifier(table.sample[$0][column]) != nil }
        }
        let unidentified = orders.filter { order in !columns.customers.contains { isIdentified(order, by: $0) } }
        let counts = rivals.map { rival in (rival, unidentified.count { isIdentified($0, by: rival) }) }
        guard let (rival, count) = counts.max(by: { $0.1 < $1.1 }), count >= 3, count * 2 > orders.count else {
            return nil
        }
        return (rival, count, orders.count)
    }

    /// Returns true if most of the repeated values of `column` occur with several different values of `other`.
    func occursWithSeveralValues(_ column: Int, of other: Int) -> Bool {
        let rows = table.sample.filter { row in [column, other].allSatisfy { CustomerText.identifier(row[$0]) != nil } }
        let groups = Dictionary(grouping: rows) { $0[column] }.values.filter { $0.count > 1 }
        let extraValues = groups.map { Set($0.map { $0[other].lowercased() }).count - 1 }
        return extraValues.reduce(0, +) >= 3 && extraValues.count { $0 > 0 } * 2 >= groups.count
    }

    /// Returns true if rows that have the same value in `other` also have the same value in `column`.
    func isDetermined(_ column: Int, by other: Int) -> Bool {
        table.parsed.groups(by: other).values.allSatisfy { table.parsed.agree($0, on: column) }
    }

    /// The columns that identify a person who may be the buyer, including the recipient of the shipment.
    var personColumns: [Int] {
        names.indices.filter { column in
            let (name, profile) = (names[column], profiles[column])
            let isRecipient = ColumnFinder.recipientWords.contains(where: name.normalised.contains)
            guard profile.filledRows > 0, !profile.isMasked, !name.hasAny([.item, .incidental, .status]),
                !name.has(.otherParty) || isRecipient
            else { return false }
            if profile.isEmail { return true }
            return (profile.isTextWithoutDigits || profile.isFreeText) && !profile.isYesOrNo
                && (name.has(.name) && (name.hasAny([.customer, .company]) || isRecipient)
                    || ColumnFinder.personNameHeaders.contains(name.normalised)
                    || name.hasAny([.customer, .login])
                        && (!name.hasUnknownWord || profile.isMultiWordName || profile.isFreeText))
        }
    }

    private static let recipientWords = ["shipping", "ship to", "recipient", "receiver", "empfanger", "收货人", "收件人"]

    /// A hint for the error message when no customer column was found.
    var customerHint: String {
        if let masked = names.indices.first(where: {
            profiles[$0].isMasked && names[$0].hasAny([.customer, .email, .phone])
        }) {
            return "; '\(names[masked].text)' is masked, as in '\(profiles[masked].example)'"
        }
        let known = personColumns
        let mostlyFilled = names.indices.filter {
            profiles[$0].filledRows * 2 > profiles[$0].rows && !profiles[$0].isTime
        }
        let namedAsCustomer = mostlyFilled.filter { names[$0].has(.customer) && !known.contains($0) }
        let unknown = mostlyFilled.filter {
            names[$0].concepts.subtracting(.name).isEmpty && profiles[$0].isMultiWordName && !known.contains($0)
        }
        // Suggest only id columns whose values repeat, because some customers order more than once.
        let numbers = mostlyFilled.filter {
            names[$0].concepts == .number && !profiles[$0].isMostlyDistinct && profiles[$0].valueCounts.count > 1
        }
        let hint = suggestions((known + namedAsCustomer + unknown + numbers).filter { !table.holdsMoney($0) })
        return hint.isEmpty ? " if there is one; otherwise the export needs a customer column" : hint
    }
}
