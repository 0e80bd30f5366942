// Finds the columns of an imported table that hold an order's amount and currency. The amount is a single column, a
// unit price times a quantity, or a sum of parts. If several columns are equally likely, the import refuses the table
// and asks the user to choose.
import Intake
import Model
import Tables

extension ColumnFinder {
    func amount() throws(Refusal) -> Columns.Amount? {
        if let sum = choices.sum(in: table) {
            if userColumn(for: .quantity) == nil { return sum }
            throw Refusal(
                "\(table.name): a sum of columns cannot be multiplied by a quantity: pass --quantity none",
                asking: [.column(.quantity, in: table, among: [])])
        }
        if let column = userColumn(for: .amount) {
            if let quantity = userColumn(for: .quantity) { return .product(price: column, quantity: quantity) }
            // If the user chose one of several competing price columns with `--amount`, that column is still only the
            // price, and the amount is calculated from it.
            let isPrice = quantity != nil && itemTotals.isEmpty && !names[column].has(.total)
            if isPrice && priceCandidates.count > 1 && priceCandidates.contains(column) {
                return sumOfParts(price: column)
            }
            guard names[column].has(.unit), let quantity, quantity != column else { return .column(column) }
            return .product(price: column, quantity: quantity)
        }
        // The price in a joined table is that of an item, so shipping is added to it.
        let hasFreight = !table.orderTables.isEmpty && !components(.shipping).isEmpty
        func score(_ column: Int) -> Int {
            let (name, profile) = (names[column], profiles[column])
            let excludedConcepts: ColumnName.Concepts = [
                .otherAmount, .shipping, .tax, .discount, .returned, .quantity, .converted, .lifetime, .unit, .item,
                .status,
                .laterEvent, .zone, .dueOrBirthDate,
            ]
            guard profile.isAmount, profile.nonzeroRows > 0, !isFlag(column), !name.hasAny(excludedConcepts),
                name.hasAny([.amount, .total, .paid]), !table.beginsLate(column), !hasRole(column, otherThan: .amount),
                !isOwed(column) || name.normalised.contains("total a pa")
            else {
                return 0
            }
            let hasExplicitAmountWord = ColumnFinder.explicitAmountWords.contains(where: name.normalised.contains)
            // A name such as `Sales document` or `Sales order no` is an id, although "sales" can mean an amount.
            let isID =
                isDocument(column) || name.hasAll([.number, .transaction]) && !profile.isMoney || table.holdsIDs(column)
            if isID && !name.has(.total) && !hasExplicitAmountWord { return 0 }
            if name.has(.number) && !name.hasAny([.total, .amount]) { return 0 }
            var score = name.has(.total) ? 50 : hasExplicitAmountWord ? 40 : 30
            if name.has(.paid) { score = name.has(.total) || name.has(.amount) ? 65 : 40 }
            if name.has(.price) && !name.has(.total) { score = quantity == nil && !hasFreight ? 30 : 0 }
            if name.has(.order) { score += 5 }
            // If a total is given in two currencies, prefer the shop's base currency to the buyer's.
            if name.normalised.hasSuffix("base") { score += 1 }
            if name.isCost && score > 0 { score -= 1 }
            // A column that is never positive, such as `Payment charge`, is the last resort.
            if name.has(.paid), !name.has(.total), table.parsed.numbers(column).allSatisfy({ $0 ?? 0 <= 0 }) {
                return 1
            }
            return name.hasAny([.net, .remaining]) ? max(1, score - 30) : score
        }
        if let first = bestColumn(score) {
            let candidates = contenders(with: first, score, plainFrom: 40)
            if candidates.count == 2,
                let derived = derivedTotal(from: [candidates[0]], among: [candidates[1]])
                    ?? derivedTotal(from: [candidates[1]], among: [candidates[0]])
            {
                return .column(derived.column)
            }
            try refuseIfTheyDiffer(candidates)
            if let total = total(of: first, among: { score($0) > 0 }) { return .column(total) }
            return amountAfterDiscounts(first) ?? .column(totalBeforeFees(first) ?? first)
        }
        if itemTotals.isEmpty { try refuseIfTheyDiffer(priceCandidates) }
        return sumOfParts(price: priceCandidates.first) ?? fallbackTotal.map(Columns.Amount.column)
    }

    /// Returns `first` and the other columns with its score. If its name merely contains a known one, as `Budget total`
    /// does, the best plain column that scores at least `minimum` is as likely.
    private func contenders(with first: Int, _ score: (Int) -> Int, plainFrom minimum: Int) -> [Int] {
        let tied = [first] + names.indices.filter { $0 != first && score($0) == score(first) }
        // What was paid is compared with the order's total by its values.
        guard names[first].isQualified, !names[first].has(.paid) else { return tied }
        let plain = bestColumn { score($0) >= minimum && isPlain($0, beside: first) ? score($0) : 0 }
        return tied + [plain].compactMap(\.self).filter { !tied.contains($0) }
    }

    /// Returns true for a flag such as `is_gross`, which holds 0 or 1.
    private func isFlag(_ column: Int) -> Bool {
        profiles[column].isYesOrNo
            && (profiles[column].valueCounts.count > 1 || names[column].normalised.hasPrefix("is "))
    }

    /// The column to use as a last resort: a subtotal or a total of costs, provided that it is the only money column.
    private var fallbackTotal: Int? {
        let money = nonzeroColumns(
            [.amount, .total, .price, .otherAmount, .tax, .shipping, .discount], except: [.number, .quantity])
        guard money.count == 1, names[money[0]].hasAll([.total, .otherAmount]) else { return nil }
        return ["sub", "cost"].contains(where: names[money[0]].normalised.contains) ? money[0] : nil
    }

    /// Refuses the table if the candidates have different values. Judging by their names, all candidates are equally
    /// likely to be the amount.
    private func refuseIfTheyDiffer(_ candidates: [Int]) throws(Refusal) {
        guard let first = candidates.first else { return }
        for other in candidates.dropFirst() {
            let rows = table.sample.filter { !$0[first].isEmpty && !$0[other].isEmpty }
            // The same value may be formatted in two ways, such as €5.00 and 5.
            guard let row = rows.first(where: { $0[first] != $0[other] && !isSameAmount($0[first], $0[other]) }) else {
                continue
            }
            throw refusal(
                "two columns could be the amount, '\(names[first].text)' and '\(names[other].text)', and their values "
                    + "differ ('\(row[first])' and '\(row[other])' in the same row)", candidates.flatMap(readings))
        }
    }

    /// Returns the order total column if the `paid` column always holds either that total or zero, as with cash on
    /// delivery.
    private func total(of paid: Int, among isCandidate: (Int) -> Bool) -> Int? {
        guard names[paid].has(.paid) else { return nil }
        return names.indices.first { column in
            guard column != paid, isCandidate(column), !names[column].has(.paid) else { return false }
            let rows = zip(table.parsed.numbers(column), table.parsed.values(paid)).filter { $0.0 != nil }
            return rows.allSatisfy { $0 == $1 || $1 == 0 } && rows.contains { $1 != 0 }
                && rows.contains { $0 ?? 0 > 0 && $1 == 0 }
        }
    }

    /// Returns true if the name refers to an accounting document. Such a column holds its number, not an amount.
    func isDocument(_ column: Int) -> Bool {
        ["document", "beleg", "dokument"].contains(where: names[column].normalised.contains)
    }

    /// Returns the total column if the table has credit notes, which are rows with a negative total and nothing paid.
    func creditNoteTotal(beside paid: Int) -> Int? {
        guard names[paid].has(.paid) else { return nil }
        return numericColumns(.total, except: [.otherAmount, .tax, .shipping, .returned]).first { column in
            zip(table.parsed.values(column), table.parsed.values(paid)).contains { $0 < 0 && $1 == 0 }
        }
    }

    /// If `total` is a marketplace payout, returns the column that holds what the buyer paid. The fees are listed as
    /// negative amounts, so the buyer paid the payout plus those fees.
    private func totalBeforeFees(_ total: Int) -> Int? {
        func isFee(_ column: Int) -> Bool { ColumnFinder.feeWords.contains(where: names[column].normalised.contains) }
        // Shipping may be deducted from the payout too.
        let costs = names.indices.filter { column in
            (isFee(column) || names[column].has(.shipping)) && profiles[column].isAmount
                && profiles[column].nonzeroRows > 0
                && profiles[column].variety.allSatisfy { (parseAmount($0)?.coefficient ?? 0) <= 0 }
        }
        guard costs.contains(where: isFee) else { return nil }
        let gross = costs.reduce(table.parsed.values(total)) { zip($0, table.parsed.values($1)).map(-) }
        let rows = gross.indices.filter { row in costs.contains { !table.sample[row][$0].isEmpty } }
        return numericColumns([.amount, .total, .item, .price]).first { column in
            column != total
                && rows.count { ParsedSample.areEqual(table.parsed.numbers(column)[$0] ?? 0, gross[$0]) } * 2
                    > rows.count
        }
    }

    private static let feeWords = [
        "fee", "commission", "comision", "comissao", "cargo", "gebuhr", "provision", "手续费", "佣金",
    ]

    /// Returns the net amount plus taxes if the net column equals the gross column minus the discount. In that case the
    /// gross amount is more than the customer paid.
    private func amountAfterDiscounts(_ gross: Int) -> Columns.Amount? {
        guard ["gross", "brutto"].contains(where: names[gross].normalised.contains),
            let discount = numericColumns(.discount).first,
            let net = numericColumns(.net, except: [.tax, .shipping]).first(where: { $0 != gross }),
            equals(net, gross, less: discount)
        else { return nil }
        let taxes = numericColumns(.tax, except: [.otherAmount, .shipping, .returned]).filter { !isRate($0) }
        return .parts(plus: [net] + taxes, minus: [])
    }

    func parseAmount(_ cell: String) -> Decimal? {
        var cell = cell
        let amount = cell.withUTF8 { try? AmountText(UnsafeRawBufferPointer($0), decimalSeparator: nil) }
        return amount?.number
    }

    func isSameAmount(_ one: String, _ other: String) -> Bool {
        parseAmount(one).map { $0.withoutFloatNoise == parseAmount(other)?.withoutFloatNoise } ?? false
    }

    /// True if prices already include tax, which is the convention outside North America. This is assumed if the table
    /// has a currency column without US or Canadian dollars.
    private var pricesIncludeTax: Bool {
        guard let column = names.indices.first(where: { names[$0].has(.currency) && profiles[$0].currencyWords > 0 })
        else { return false }
        return !profiles[column].valueCounts.keys.flatMap { CellCurrency.codes($0) ?? [] }.contains {
            $0 == "USD" || $0 == "CAD"
        }
    }

    var quantity: Int? {
        if isSpecified(.quantity) { return userColumn(for: .quantity) }
        let named = numericColumns(.quantity, except: [.amount, .price, .returned])
        return plainestColumn { named.contains($0) && !hasRole($0, otherThan: .quantity) }
    }

    var itemTotals: [Int] {
        nonzeroColumns(.total, except: [.tax, .discount, .shipping, .quantity, .returned, .lifetime])
            .filter { names[$0].has(.item) && !table.beginsLate($0) }
    }

    /// The columns that are most likely to hold the unit price.
    var priceCandidates: [Int] {
        func score(_ column: Int) -> Int {
            guard profiles[column].isAmount, !table.beginsLate(column), !hasRole(column, otherThan: .amount),
                names[column].has(.price) || names[column].hasAll([.unit, .amount])
            else {
                return 0
            }
            // A discounted price is what the customer paid, unless it is given only for the items on offer.
            if isDiscountedPrice(column) { return profiles[column].isSparse ? 0 : 5 }
            if names[column].hasAny([.discount, .tax, .shipping, .otherAmount, .returned]) { return 0 }
            if names[column].hasAny([.net, .original, .total]) || names[column].isCost { return 1 }
            return names[column].has(.unit) ? 4 : names[column].has(.item) ? 3 : 2
        }
        guard let first = bestColumn(score) else { return [] }
        let all =
            isDiscountedPrice(first)
            ? names.indices.filter { score($0) == score(first) } : contenders(with: first, score, plainFrom: 2)
        return all.filter { $0 == first || profiles[$0].nonzeroRows > 0 }
    }

    /// Returns true if the item total already includes tax and discounts, because there is also an item subtotal.
    func isFinalItemTotal(_ column: Int) -> Bool {
        !names[column].has(.otherAmount) && itemTotals.contains { names[$0].has(.otherAmount) }
    }

    /// Returns true if the column holds rates rather than money, as `Tax %` does. A name such as `VAT 19%` states the
    /// rate itself, so its column holds money.
    func isRate(_ column: Int) -> Bool {
        let beforePercentSign = names[column].text.prefix(while: { $0 != "%" })
        let statesRate = beforePercentSign.last(where: { $0 != " " })?.isNumber == true
        return profiles[column].hasPercentFormat || names[column].mentionsRate && !statesRate
    }

    /// Returns the numeric columns for one component of an amount, such as tax or discounts.
    func components(_ concept: ColumnName.Concepts) -> [Int] {
        // Exclude columns such as `Shipping zip`, which are numeric too.
        numericColumns(concept, except: [.otherAmount, .incidental, .phone, .number, .status])
            .filter { !isDiscountedPrice($0) }
    }

    /// Calculates the amount when no column holds the total, either as price times quantity or from the components that
    /// a marketplace lists for each item.
    private func sumOfParts(price: Int?) -> Columns.Amount? {
        let totals = itemTotals
        let itemTotal = totals.first { !names[$0].has(.otherAmount) } ?? totals.first
        if let itemTotal, isFinalItemTotal(itemTotal) { return .column(itemTotal) }
        guard let price = itemTotal ?? price else { return nil }
        let discounts = components(.discount)
        let wrapping = names.indices.filter { profiles[$0].isAmount && names[$0].normalised.hasPrefix("gift wrap") }
        let costs = Set(components(.shipping) + components(.tax) + wrapping).subtracting(discounts + [price])
        let extras = costs.filter { !isRate($0) && (!pricesIncludeTax || !names[$0].has(.tax)) }.sorted()
        // An invoice or a joined item table lists unit prices, even beside tax and shipping columns.
        let isInvoiceTable = names.contains { $0.has(.invoice) } && !names.contains { $0.has(.order) }
        if let quantity, itemTotal == nil,
            !isLineTotal(price, quantity, hasExtras: !extras.isEmpty && !isInvoiceTable && table.orderTables.isEmpty)
        {
            return .product(price: price, quantity: quantity)
        }
        if extras.isEmpty && discounts.isEmpty && itemTotal != nil { return .column(price) }
        // The rates are left to `findDiscounts`.
        let deductions = discounts.filter { !isDiscountRate($0) && !isDiscount($0, includedIn: price) }
        return .parts(plus: [price] + extras, minus: deductions)
    }

    /// Returns true if the price already covers the whole quantity. If the data is inconclusive, the price is assumed
    /// to do so only in a marketplace's itemised breakdown.
    private func isLineTotal(_ price: Int, _ quantity: Int, hasExtras: Bool) -> Bool {
        if userColumn(for: .quantity) != nil { return false }
        guard let scaling = priceScaling(of: price, with: quantity) else { return hasExtras && names[price].has(.item) }
        return scaling.isTotal ?? (hasExtras && !names[price].has(.unit))
    }

    func findMoney(_ columns: inout Columns) {
        let parts = columns.mainAmount == nil ? [] : columns.amount.columns
        columns.creditNoteTotal = parts.compactMap { creditNoteTotal(beside: $0) }.first { !parts.contains($0) }
        if case .product = columns.amount {
            columns.shipping = components(.shipping).first {
                profiles[$0].nonzeroRows > 0 && !isRate($0) && !names[$0].hasAny([.discount, .tax, .returned])
            }
        }
        findRefunds(&columns)
        let amounts = columns.amounts
        columns.currency = bestColumn { column in
            if isSpecified(.currency) { return column == userColumn(for: .currency) ? 1 : 0 }
            if names[column].has(.currency) {
                if names[column].has(.converted) { return scoreOfSecondCurrency(column, for: amounts.first) }
                // A currency column whose values are not recognised is the last resort. If it is chosen, the import
                // later reports those values as an error.
                if profiles[column].currencyWords == 0 { return isNamedAsCurrency(column) ? 1 : 0 }
                // A home or payout currency is preferred only if the amount column's name also contains "home" or
                // "payout", respectively.
                let qualifier = ["home", "payout"].first(where: names[column].normalised.contains)
                return qualifier.map { word in amounts.contains { names[$0].normalised.contains(word) } ? 5 : 3 } ?? 4
            }
            // These abbreviations have other meanings too, so they count only if the values name currencies.
            let isAbbreviation = ["cur", "curr", "whg"].contains(names[column].normalised)
            if isAbbreviation && profiles[column].currencyWords > 0 { return 2 }
            guard profiles[column].isCurrency else { return 0 }
            // Ordinary words such as "cup" and "top" are also currency codes, so exclude columns whose name indicates
            // something else.
            let isOther = names[column].hasAny([.item, .name, .customer, .incidental, .status, .company, .otherParty])
            return isOther || profiles[column].currencies < profiles[column].filledRows ? 0 : 2
        }
    }

    /// Scores a column such as `Settlement currency`. It belongs to the amount that is named like it. Without such an
    /// amount, only a presentment currency applies, and only if nothing else states the currency.
    private func scoreOfSecondCurrency(_ column: Int, for amount: Int?) -> Int {
        guard let amount, profiles[column].currencyWords > 0 else { return 0 }
        let qualifiers = names[column].normalised.split(separator: " ").filter {
            ColumnName(String($0)).has(.converted)
        }
        let owners = names.indices.filter {
            profiles[$0].isAmount && !names[$0].mentionsRate
                && qualifiers.contains(where: names[$0].normalised.contains)
        }
        if !owners.isEmpty { return owners.contains(amount) ? 5 : 0 }
        let isStated =
            CellCurrency.code(in: names[amount]) != nil
            || ["shop", "store", "base", "home"].contains(where: names[amount].normalised.contains)
            || (names[amount].text + profiles[amount].example).contains(where: \.isCurrencySymbol)
        // A settlement currency is that of the bank account, whatever the customers paid in.
        return !isStated && qualifiers == ["presentment"] ? 1 : 0
    }

    /// Refuses a presentment currency that contradicts `--currency`, because the amounts may be in either.
    func checkCurrency(_ columns: Columns) throws(Refusal) {
        let amount = names[columns.amounts[0]]
        guard let code = choices.currency, let column = columns.currency, names[column].has(.converted),
            !amount.has(.converted), !isSpecified(.currency),
            let row = table.sample.first(where: { CellCurrency.codes($0[column])?.contains(code) == false })
        else { return }
        throw Refusal(
            FileProblem(.currency, table.name, column: names[column].text, cell: row[column]),
            "\(table.name): '\(row[column])' in '\(names[column].text)' contradicts --currency \(code). If that column gives "
                + "the currency of '\(amount.text)', pass --currency-column \(names[column].text.shellQuoted). Otherwise pass --currency-column none",
            asking: [.column(.currency, in: table)])
    }

    /// Returns true for `Currency` and `Currency ID`, but not for `Currency rate`, `Amount in currency`, a flag, or the
    /// value date that German banks call `Valuta`.
    private func isNamedAsCurrency(_ column: Int) -> Bool {
        let (name, profile) = (names[column], profiles[column])
        guard profile.filledRows > 0, !profile.isTime else { return false }
        guard profile.isAmount || profile.isYesOrNo else { return true }
        return name.concepts.isSubset(of: [.currency, .number, .order]) && !name.hasUnknownWord && !profile.isMoney
    }

    /// Words that clearly mean the amount of an order.
    private static let explicitAmountWords = [
        "amount", "betrag", "montant", "importe", "importo", "valor", "gross", "brutto", "kwota", "belopp", "bedrag",
        "金额", "金額", "货款", "금액", "сумма", "belob", "wartosc", "tutar", "castka", "osszeg", "iznos", "ποσο", "so tien",
    ]
}
