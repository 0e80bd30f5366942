// Looks for other readings of an imported table's amount. The numbers raise a doubt, and names can only dismiss it.
// A doubt stops the import, unless `--amount` names the column or the evidence is weak. The other reading is then
// offered with the total that it would give.
import Tables

extension ColumnFinder {
    func checkRivals(_ columns: inout Columns) throws(Refusal) {
        let (amount, chosen) = (columns.amounts[0], columns.amount)
        let others = table.possibleAmounts.filter { $0 != amount && $0 != columns.remaining && !isUnpaidRest($0) }
        var rivals: [Columns.Amount] = others.filter {
            (names[$0].has(.total) || names[$0].hasAny([.amount, .paid]) && !names[$0].hasAny([.price, .unit]))
                && !table.holdsIDs($0) && !names[$0].hasAny([.otherAmount, .converted])
                && table.parsed.pairs($0, amount).contains { $0 != $1 }
        }.map { .column($0) }
        defer { columns.rivalAmounts = rivals }
        var (reasons, readings, isStrong) = ([String](), [Columns.Amount](), false)
        let factor = chosen.quantity
        if factor != nil {
            rivals += others.filter { names[$0].has(.price) && !names[$0].has(.total) }.map { .init($0, times: factor) }
        }
        let rows = rowsWithOwnAmount(amount, columns.orderKey)
        warnOfOfferPrices(in: rows, &columns)
        warnOfAbbreviatedDiscount(&columns)
        guard factor != nil || singleColumn(of: columns) != nil else {
            return checkPriceInSum(amount, in: rows, &columns)
        }
        if let factor { try checkUnitPrice(amount, factor, in: rows, &columns) }
        // A reading that deducts a discount is expected to have a lower column beside it.
        let candidates = columns.discounts.isEmpty ? others : []
        for other in candidates + names.indices.filter({ $0 != amount && mayBeDiscounted($0) }) {
            let direct = reduction(other, from: amount, times: nil, in: rows, columns)
            let ofLine = factor.flatMap { reduction(other, from: amount, times: $0, in: rows, columns) }
            guard let evidence = [direct, ofLine].compactMap(\.self).max() else { continue }
            readings +=
                factor == nil ? self.readings(of: other) : [.init(other, times: evidence == direct ? factor : nil)]
            reasons.append("'\(names[other].text)' looks like '\(names[amount].text)' after a discount")
            isStrong = isStrong || evidence == .strong
        }
        if readings.isEmpty, factor == nil, columns.discounts.isEmpty, let discount = discount(calculatedFrom: amount) {
            readings.append(.parts(plus: [amount], minus: [discount]))
            reasons.append(
                "'\(names[discount].text)' is calculated from '\(names[amount].text)', so it is not deducted yet")
            isStrong = true
        }
        let mayLackQuantity = factor == nil && quantity == nil && !names[amount].hasAny([.total, .paid])
        let count = mayLackQuantity ? possibleQuantity(beside: columns) : nil
        if factor == nil, !choices.isDeclaredAbsent(.quantity), let quantity = columns.quantity ?? count,
            let evidence = unitPriceEvidence(amount, quantity, in: rows)
        {
            let reason =
                "'\(names[amount].text)' does not rise with '\(names[quantity].text)', so it may be a unit price"
            let product = Columns.Amount.product(price: amount, quantity: quantity)
            let advice = Question.amount(in: table, among: [product]).advice
            columns.doubts.append(Doubt(.quantity, column: names[amount].text, "\(reason). If so, pass \(advice)."))
            reasons.append(reason)
            readings.append(product)
            isStrong = isStrong || evidence == .strong && count == nil
        } else if let count {
            rivals.append(.product(price: amount, quantity: count))
        }
        rivals = readings + rivals.filter { !readings.contains($0) }
        if isStrong && userColumn(for: .amount) == nil {
            throw refusal(reasons.joined(separator: ", and "), readings + [chosen])
        }
    }

    private func isUnpaidRest(_ column: Int) -> Bool {
        isOwed(column) || ["未收", "未付", "未结", "待收", "欠款", "尾款"].contains(where: names[column].normalised.contains)
    }

    /// A column such as `Items` may count the row's units or the order's lines, so it only ever raises a warning.
    private func possibleQuantity(beside columns: Columns) -> Int? {
        unknownCount(beside: columns, or: names.indices.filter { names[$0].normalised.hasSuffix("items") })
    }

    /// Doubts a price that was taken for the total of its line only because tax or shipping stands beside it.
    private func checkPriceInSum(_ price: Int, in rows: [Int], _ columns: inout Columns) {
        // Amazon's `item-price` is always the total of its line.
        guard !columns.hasStatedSum, !isSpecified(.quantity), !itemTotals.contains(price),
            names[price].text != "item-price", let factor = columns.quantity ?? possibleQuantity(beside: columns),
            priceScaling(of: price, with: factor)?.isTotal != true
        else { return }
        let pairs = countsAndPrices(factor, price, in: rows)
        guard pairs.contains(where: { $0.0 > 1 }), !risesInProportion(pairs) else { return }
        let product = Columns.Amount.product(price: price, quantity: factor)
        let reason = "'\(names[price].text)' may be a unit price, but is not multiplied by '\(names[factor].text)'"
        let advice = Question.amount(in: table, among: [product]).advice
        columns.doubts.append(Doubt(.quantity, column: names[price].text, "\(reason). If it is, pass \(advice)."))
    }

    private func countsAndPrices(_ quantity: Int, _ price: Int, in rows: [Int]) -> [(Double, Double)] {
        let (prices, counts) = (table.parsed.values(price), table.parsed.values(quantity))
        return rows.filter { counts[$0] > 0 }.map { (counts[$0], prices[$0]) }
    }

    private func risesInProportion(_ pairs: [(Double, Double)]) -> Bool {
        guard pairs.count >= 8, let (slope, error) = ParsedSample.elasticity(pairs) else { return false }
        return slope > max(0.7, 3 * error)
    }

    /// Returns true if the prices of several units leave a whole number of cents for each.
    private func dividesEvenly(_ pairs: [(Double, Double)]) -> Bool {
        pairs.filter { $0.0 > 1 }.nearlyAll { ($1 * 100).rounded().remainder(dividingBy: $0) == 0 }
    }

    /// Doubts a unit price that rises in proportion to the quantity, as the total of a line does.
    private func checkUnitPrice(_ price: Int, _ quantity: Int, in rows: [Int], _ columns: inout Columns) throws(Refusal)
    {
        let pairs = countsAndPrices(quantity, price, in: rows)
        guard risesInProportion(pairs), priceScaling(of: price, with: quantity)?.isTotal != false else { return }
        let doubt =
            "'\(names[price].text)' rises with '\(names[quantity].text)', so it may be the total of its row. If so, pass --quantity none"
        guard dividesEvenly(pairs), pairs.count >= 30, !names[price].has(.unit), !isSpecified(.quantity),
            !isSpecified(.amount)
        else { return columns.doubts.append(Doubt(.quantity, column: names[price].text, "\(doubt).")) }
        throw Refusal(
            "\(table.name): \(doubt). Otherwise, pass --quantity \(quoted(quantity))",
            asking: [.column(.quantity, in: table, among: [quantity])])
    }

    /// Warns of an unread column that undercuts the price in some rows and is empty in others. This is no refusal,
    /// because no option reads the price from two columns.
    private func warnOfOfferPrices(in rows: [Int], _ columns: inout Columns) {
        let (price, used) = (columns.amounts[0], columns.amounts)
        let isPrice = columns.amount.quantity != nil || names[price].has(.price) && !names[price].has(.total)
        guard isPrice || itemTotals.contains(price) && !isFinalItemTotal(price) else { return }
        let factor = columns.amount.quantity ?? columns.quantity
        let full = table.parsed.values(price, times: columns.amount.quantity)
        let deducted = columns.amounts.dropFirst().filter { names[$0].has(.discount) }
        let named = numericColumns(.price, except: [.otherAmount, .tax, .shipping, .returned, .converted, .net])
        for other in named + unknownColumns(given: columns) where profiles[other].isSparse && !used.contains(other) {
            let offer = table.parsed.values(other, times: factor)
            let offers = rows.filter { row in
                offer[row] > 0 && !deducted.contains { table.sample[row][$0].hasNonzeroDigit }
            }
            let differing = offers.filter { !ParsedSample.areEqual(offer[$0], full[$0]) }
            guard differing.nearlyAll({ offer[$0] < full[$0] }),
                isDiscountedPrice(other) || offers.mostly({ offer[$0] * 2 >= full[$0] })
            else { continue }
            let options = Question.amount(in: table, among: [Columns.Amount(other, times: factor)]).advice
            columns.doubts.append(
                Doubt(
                    .discount, column: names[other].text,
                    "'\(names[other].text)' looks like '\(names[price].text)' after a discount, but is not read because many rows lack it. "
                        + "If customers paid it, copy the full price into those rows and pass \(options)."))
        }
    }

    /// Warns of an unread column such as `Disc Amt`, unless the amount is a total or already has a discount.
    private func warnOfAbbreviatedDiscount(_ columns: inout Columns) {
        let used = columns.amounts
        guard !used.contains(where: { names[$0].hasAny([.total, .paid, .net, .discount]) }) else { return }
        let found = names.indices.filter { column in
            names[column].normalised.split(separator: " ").contains { ["disc", "dsc"].contains($0) }
        }
        guard !found.contains(where: { used.contains($0) }),
            let column = found.first(where: { profiles[$0].variety.contains(where: \.hasNonzeroDigit) })
        else { return }
        let name = names[column].text
        let message = "'\(name)' may be a discount, but is not deducted. "
        let sum = Columns.Amount.parts(plus: [used[0]], minus: [column])
        let remedy =
            columns.amount == .column(used[0]) && !isRate(column)
            ? "pass \(Question.amount(in: table, among: [sum]).advice)" : "write 'Discount' in full in its header"
        columns.doubts.append(Doubt(.unread, column: name, message + "If it should be, \(remedy)."))
    }

    func refusal(_ reason: String, _ readings: [Columns.Amount]) -> Refusal {
        let question = Question.amount(in: table, among: readings)
        return Refusal("\(table.name): \(reason): choose with \(question.advice)", asking: [question])
    }

    /// Returns the ways to read a column as the amount, the likelier one first.
    func readings(of column: Int) -> [Columns.Amount] {
        guard let quantity, !priceCandidates.contains(column),
            unitPriceEvidence(column, quantity, in: rowsWithOwnAmount(column, orderNumbers(time: nil).key)) != nil
        else { return [.column(column)] }
        return [.product(price: column, quantity: quantity), .column(column)]
    }

    /// Returns the sample rows with a positive amount, except those of orders whose lines share one total.
    private func rowsWithOwnAmount(_ amount: Int, _ key: Int?) -> [Int] {
        let amounts = table.parsed.numbers(amount)
        return table.parsed.groups(by: key)
            .filter { $0.isEmpty || $1.count == 1 || Set($1.compactMap { amounts[$0] }).count > 1 }
            .values.joined().filter { amounts[$0] ?? 0 > 0 }.sorted()
    }

    /// Returns true for a name such as `Discount price` or `Total after discount`, which may hold what was paid.
    private func mayBeDiscounted(_ column: Int) -> Bool {
        let name = names[column]
        return name.has(.discount) && profiles[column].isAmount && !isRate(column) && choices.discounts != .money
            && (name.has(.price) || ["discounted", "after", "nach", "后"].contains(where: name.normalised.contains))
    }

    /// Returns how clearly `other` is the amount after a discount. It is clear if a discount column gives the gap, or
    /// if some rows have no gap. Returns nil if taxes, fees, refunds or currencies explain the gap.
    private func reduction(_ other: Int, from amount: Int, times factor: Int?, in rows: [Int], _ columns: Columns)
        -> Evidence?
    {
        let (name, parsed) = (names[other], table.parsed)
        let isPlainPrice = name.has(.price) && name.concepts.isSubset(of: [.price, .amount]) && !name.hasUnknownWord
        if (isPlainPrice || name.hasAny([.unit, .item])) && !priceCandidates.contains(amount)
            && !names[amount].has(.item)
            || name.hasAny([.otherAmount, .converted, .original]) || name.isCost
        {
            return nil
        }
        let (full, reduced) = (parsed.values(amount, times: factor), parsed.values(other))
        let filled = rows.filter { reduced[$0] > 0 }
        let equal = filled.filter { ParsedSample.areEqual(full[$0], reduced[$0]) }
        let lower = filled.filter { reduced[$0] < full[$0] && !ParsedSample.areEqual(full[$0], reduced[$0]) }
        guard filled.count * 2 > rows.count else { return nil }
        if factor == nil, derivedTotal(from: [amount], among: [other])?.formula.hasDiscount == true {
            return columns.discounts.isEmpty ? .strong : nil
        }
        guard lower.count >= 2, (equal.count + lower.count) * 20 >= filled.count * 19 else { return nil }
        let discounts = components(.discount).filter { column in
            lower.nearlyAll { parsed.numbers(column)[$0] ?? 0 != 0 }
        }
        if columns.discounts.isEmpty && discounts.contains(where: { equals(other, amount, less: $0) }) {
            return .strong
        }
        // The unpaid rest has no gap either, but only in the orders that are not paid at all. A status
        // column that is being asked about is not among the roles yet.
        let statuses =
            refusals.isEmpty ? columns.statuses : names.indices.filter { names[$0].has(.status) } + columns.statuses
        let isRest = equal.allSatisfy { row in
            statuses.contains { [.open, .gone].contains(StatusWords.meaning(table.sample[row][$0])) }
        }
        let isClear = equal.count * 50 >= filled.count && !isRest || name.has(.discount)
        // A column that is seldom more than half of the amount is a part of it, such as a deposit or a unit price.
        guard isClear || name.has(.paid), !names[amount].has(.paid),
            lower.count(where: { reduced[$0] * 2 > full[$0] + 0.02 }) * 3 >= lower.count
        else { return nil }
        // A total that exceeds the value of the goods by a flat fee, on the smallest orders only, includes shipping.
        let gaps = Set(lower.map { ((full[$0] - reduced[$0]) * 100).rounded() })
        if names[amount].has(.total), !name.hasAny([.paid, .discount]), gaps.count == 1,
            let threshold = equal.map({ reduced[$0] }).min(), lower.allSatisfy({ reduced[$0] < threshold })
        {
            return nil
        }
        let charges = names.indices.filter {
            !names[$0].has(.discount)
                && (names[$0].hasAny([.tax, .shipping, .returned, .otherAmount]) || isUnpaidRest($0))
        }.map { parsed.values($0) }.filter { charge in !isClear || equal.nearlyAll { charge[$0] == 0 } }
        func currency(_ row: Int) -> String {
            columns.currency.map { table.sample[row][$0] } ?? table.sample[row][other].filter(\.isCurrencySymbol)
        }
        let currencies = Set(equal.map(currency))
        let isExplained = lower.nearlyAll { row in
            // An unlisted tax adds a whole percentage to a net amount. 25% is more often a discount of 20%.
            let percent = (full[row] / reduced[row] * 100).rounded()
            return charges.contains { $0[row] != 0 } || !equal.isEmpty && !currencies.contains(currency(row))
                || name.has(.net) && percent < 125 && abs(reduced[row] * percent / 100 - full[row]) < 0.007
        }
        return isExplained ? nil : isClear ? .strong : .weak
    }

    private enum Evidence: Comparable { case weak, strong }

    /// Returns how clearly the amount fails to rise with the quantity, or nil if it may well be a total.
    private func unitPriceEvidence(_ amount: Int, _ quantity: Int, in rows: [Int]) -> Evidence? {
        let (amounts, counts) = (table.parsed.values(amount), table.parsed.values(quantity))
        let (rows, multiples) = (rows.filter { counts[$0] > 0 }, rows.filter { counts[$0] > 1 })
        // If the further items of an order have neither a date nor an amount, the amount is that of the whole order.
        if let time = try? orderTimes().first,
            counts.indices.contains(where: {
                counts[$0] > 0 && table.sample[$0][amount].isEmpty && table.sample[$0][time].isEmpty
            })
        {
            return nil
        }
        let others = table.possibleAmounts.filter { $0 != amount }
        for products in others.map({ table.parsed.values($0, times: quantity) })
        where multiples.mostly({ ParsedSample.areEqual(products[$0], amounts[$0]) }) {
            return nil
        }
        // Several units cannot cost less than one.
        let isPrice = names[amount].has(.price) && !names[amount].has(.total)
        for price in priceCandidates where price != amount && (isPrice || names[price].has(.unit)) {
            let prices = table.parsed.values(price)
            if multiples.count > 1 && multiples.nearlyAll({ amounts[$0] <= prices[$0] && amounts[$0] * 3 > prices[$0] })
            {
                return .strong
            }
        }
        let isTotal = names[amount].hasAny([.total, .paid]) || others.contains { names[$0].has(.price) }
        // A column such as `Guest count` need not count what was sold.
        let countsItems = !names[quantity].hasUnknownWord && !names[quantity].hasAny([.lifetime, .customer, .paid])
        let scaling = priceScaling(of: amount, with: quantity) ?? Scaling()
        // Two orders may have the same amount by chance, so require several matches.
        if scaling.constant > max(2, 10 * scaling.proportional, counts.count { $0 > 1 } / 4) {
            return countsItems || !isTotal ? .strong : nil
        }
        guard scaling.isTotal != true,
            let (slope, error) = ParsedSample.elasticity(rows.map { (counts[$0], amounts[$0]) }),
            slope < 0.25
        else { return nil }
        // Prices recur, so dividing a total by its quantity leaves few distinct values, and dividing a price many.
        let quotients = Set(rows.map { (amounts[$0] / counts[$0] * 100).rounded() })
        let recurs = Set(rows.map { amounts[$0] }).count * 3 / 2 + 2 <= quotients.count
        guard recurs || rows.count >= 8 && slope + 2 * error < 1 else { return nil }
        let isClear = recurs || rows.count >= 30 && slope + 3 * error < 0.8
        return isClear && countsItems && !isTotal ? .strong : .weak
    }
}

extension Table {
    /// The columns that arithmetic may show to be the amount.
    package var possibleAmounts: [Int] { amounts(among: Array(columns.indices)) }

    /// The columns to propose if no amount was found. Plain integers under an unknown name, such as `clicks`, are
    /// counts unless they end as prices do.
    package var plausibleAmounts: [Int] {
        let plausible = columns.indices.filter { column in
            let (name, cells) = (columns[column], profiles[column].valueCounts.keys)
            let numbers = parsed.values(column).map(abs).filter { $0 > 0 }
            return name.hasAny([.money, .net, .otherAmount]) || name.isCost || CellCurrency.code(in: name) != nil
                || name.text.contains(where: \.isCurrencySymbol) || numbers.contains { $0 != $0.rounded() }
                || Array(cells).mostly { $0.hasSuffix("00") || $0.contains { $0.isCurrencySymbol || $0.isLetter } }
                || numbers.nearlyAll { [0, 5, 8, 9].contains($0.truncatingRemainder(dividingBy: 10)) }
        }
        return amounts(among: plausible)
    }

    /// Returns the candidates that may hold the amount, with the likely ones first.
    private func amounts(among candidates: [Int]) -> [Int] {
        let all = candidates.filter { column in
            let (name, profile) = (columns[column], profiles[column])
            let isOther =
                name.hasAny([.laterEvent, .customer, .time, .dueOrBirthDate]) || name.isIrrelevantNumber
                || parsed.values(column).allSatisfy { $0 == $0.rounded() && $0 <= 12 }
            return profile.isAmount && profile.nonzeroRows * 4 > profile.filledRows && !profile.isYesOrNo
                && !name.hasAny([.number, .quantity, .phone, .incidental, .name, .status, .lifetime])
                && (!name.hasAny([.tax, .discount, .shipping, .returned]) || name.normalised.contains(" incl"))
                && !name.mentionsRate
                && (name.hasAny(.money) || !isOther)
        }
        let numbers = all.filter { columns[$0].has(.total) || !columns[$0].has(.otherAmount) && !columns[$0].isCost }
        // If nothing else can be the amount, a cost may be what the customer paid.
        if numbers.isEmpty { return all.filter { columns[$0].isCost || columns[$0].normalised.contains("cost") } }
        return numbers.filter(holdsMoney) + numbers.filter { !holdsMoney($0) }
    }

    /// Returns true for whole numbers that identify something, although their name has a word for money. They are either
    /// too long for an amount, or that word only describes another one, as in `Sales agent`.
    func holdsIDs(_ column: Int) -> Bool {
        let (name, values) = (columns[column], profiles[column].valueCounts.keys)
        guard values.allSatisfy({ $0.utf8.allSatisfy { $0 &- 0x30 < 10 } }) else { return false }
        if values.allSatisfy({ $0.utf8.count > 12 }) { return true }
        let words = name.normalised.split(separator: " ").map { ColumnName(String($0)) }
        return words.count > 1 && words[0].has(.transaction) && !words.dropFirst().contains { $0.hasAny(.money) }
            && (name.isQualified || name.has(.otherParty))
    }

    package func holdsMoney(_ column: Int) -> Bool {
        profiles[column].isMoney
            || profiles[column].isAmount && !columns[column].has(.number)
                && columns[column].hasAny([.money, .discount])
    }
}
