// Finds what each column of a table says. What cannot be told apart is refused, with the columns and the way out.
import Model

struct ColumnFinder {
    let table: Table
    let choices: ImportChoices

    var names: [ColumnName] { table.columns }
    var looks: [ColumnLook] { table.looks }

    enum Finding {
        case orders(Columns)
        /// And why not.
        case none(Other, String)
    }

    /// What a table is that has no orders.
    enum Other {
        /// One row for each customer.
        case customers
        /// Nobody bought: products, stock, prices, the items of orders.
        case things
        case unclear
    }

    func find() throws(Refusal) -> Finding {
        if table.isOfOffers { return .none(.things, "nobody bought what was offered") }
        if table.sample.isEmpty { return .none(.things, "it names its columns, and has no rows below them") }
        let times = orderTimes()
        let (key, id) = orderNumbers()
        if let reason = summary(key, times) { return .none(.customers, reason) }
        // Nobody is asked to choose among the columns of what has no orders anyway, as a pivot table.
        let customers = times.isEmpty ? (try? self.customers()) ?? [] : try self.customers()
        let amount = times.isEmpty || customers.isEmpty ? try? self.amount() : try self.amount()
        guard let amount, !times.isEmpty, !customers.isEmpty else {
            let masked = names.indices.first { looks[$0].isMasked && names[$0].hasAny([.customer, .email, .phone]) }
            let hint = masked.map { ", for '\(names[$0].text)' is masked, as in '\(looks[$0].example)'" } ?? ""
            let missing = [
                customers.isEmpty ? "who bought (--buyer COLUMN says it\(hint))" : nil,
                times.isEmpty ? "when\(unreadTime)" : nil,
                amount == nil ? "how much was paid (--amount COLUMN says it)" : nil,
            ].compactMap { $0 }
            let all = names.map(\.text).filter { !$0.isEmpty }.prefix(40).joined(separator: ", ")
            return .none(
                other(key, customers),
                "no column is found for \(missing.joined(separator: ", nor for ")). Row \(table.headerRow) names \(all)"
            )
        }
        var columns = Columns(key: key, id: id, customers: customers, times: times, amount: amount)
        columns.clock = names.indices.first { looks[$0].isClock && names[$0].has(.time) && !times.contains($0) }
        columns.zone = names.indices.first {
            names[$0].has(.zone) && looks[$0].filled > 0 && !looks[$0].isTime && !looks[$0].isClock
        }
        columns.pastTimes = names.indices.filter {
            looks[$0].isTime && !times.contains($0) && !names[$0].hasAny([.future, .aside])
                && names[$0].hasAny([.time, .later])
        }
        findMoney(&columns)
        columns.discounts = try discounts(beside: amount, key)
        columns.test = test()
        try findStatus(&columns)
        columns.product = names.indices.first { column in
            names[column].has(.item) && looks[column].filled > 0 && !looks[column].isAmount
                && !names[column].hasAny([.quantity, .price, .amount, .status, .time])
        }
        columns.quantity = quantity
        if case .column(let amount) = amount {
            columns.price = names.indices.first {
                $0 != amount && names[$0].has(.price) && looks[$0].isAmount && !names[$0].has(.total)
            }
        }
        columns.original = names.indices.first {
            names[$0].has(.original) && names[$0].hasAny([.order, .deal, .invoice, .number]) && looks[$0].filled > 0
        }
        return .orders(columns)
    }

    /// A column that is called so, and holds something else.
    private var unreadTime: String {
        let column = names.indices.first { names[$0].has(.time) && looks[$0].filled > 0 && !looks[$0].isAmount }
        return column.map { " ('\(names[$0].text)' has no dates that can be read, such as '\(looks[$0].example)')" }
            ?? ""
    }

    /// The best of the columns by a score; nil where none has one.
    func best(_ score: (Int) -> Int) -> Int? {
        let scored = names.indices.map { ($0, score($0)) }.filter { $0.1 > 0 }
        return scored.max { ($0.1, $1.0) < ($1.1, $0.0) }?.0
    }

    /// Why a table of customers is none of orders: a sum over the years has no date. nil if it is none.
    private func summary(_ key: Int?, _ times: [Int]) -> String? {
        if key.map({ names[$0].hasAny([.order, .invoice, .deal]) }) == true { return nil }
        if let time = times.first, names[time].has(.joined) {
            return
                "it has one row for each customer and none for each order: '\(names[time].text)' says since when somebody is one. Take the orders "
                + "export of the same shop"
        }
        let sums = names.filter { $0.has(.lifetime) || ColumnFinder.counts.contains($0.plain) }.map { "'\($0.text)'" }
        if sums.isEmpty { return nil }
        return
            "it has one row for each customer and none for each order: \(sums.joined(separator: " and ")) say what a customer came to, "
            + "and not when. Take the orders export of the same shop"
    }

    private func other(_ key: Int?, _ customers: [Int]) -> Other {
        if key.map({ names[$0].hasAny([.order, .invoice, .deal]) }) == true {
            // What each order of another table had in it.
            return customers.isEmpty && names.contains { $0.has(.item) } ? .things : .unclear
        }
        guard let customer = customers.first else { return .things }
        return looks[customer].isOnceEach ? .customers : .unclear
    }

    /// How many orders a customer has.
    private static let counts: Set<String> = [
        "orders", "purchases", "bestellungen", "kaufe", "commandes", "achats", "pedidos", "compras", "ordini", "订单数",
        "订单数量", "注文数",
    ]

    // MARK: Orders

    private func orderNumbers() -> (key: Int?, id: Int?) {
        func score(_ column: Int) -> Int {
            let (name, look) = (names[column], looks[column])
            guard look.filled > 0, !look.isTime, !look.isEmail else { return 0 }
            let others: ColumnName.Concepts = [
                .item, .customer, .status, .currency, .other, .aside, .quantity, .total, .original, .part, .phone,
                .email, .lifetime, .zone,
                .shipping, .tax, .discount, .later,
            ]
            if ColumnFinder.counts.contains(name.plain) && look.isAmount { return 0 }
            if name.hasAny(others) || name.has(.returned) || name.has(.time) && !name.has(.number) { return 0 }
            let isDocument = ColumnFinder.documents.contains(where: name.plain.contains)
            if name.has(.amount) && !name.has(.number) && !isDocument { return 0 }
            // A fee has a minus, and no number has.
            if look.isAmount && look.values.keys.contains(where: { $0.hasPrefix("-") }) { return 0 }
            var score = name.has(.order) ? 50 : name.has(.deal) ? 35 : name.has(.invoice) ? 30 : 0
            if score > 0 && name.has(.paid) { score -= 10 }
            if score > 0 && name.has(.number) { score += 20 }
            if name.plain == "id" { score = 60 }
            if score == 0, name.plain == "name", look.isNumbered { score = 40 }
            if score == 0, name.has(.number), !name.has(.name), !isOfSeveralDays(column) { score = 10 }
            // Words where a number should be: the name of a deal, or who it is made with.
            if look.isName || look.isPhrase || look.isWord && !look.isCode || name.has(.company) && !name.has(.number)
                || name.has(.name) && name.plain != "name"
            {
                score = 0
            }
            return score
        }
        let scored = names.indices.map { ($0, score($0)) }.filter { $0.1 > 0 }
        guard let fullest = scored.map({ looks[$0.0].filled }).max() else { return (nil, nil) }
        var keys = scored.filter { looks[$0.0].filled * 10 >= fullest * 9 }
        // A number for each row is none of the order if another one is the same on several.
        if keys.contains(where: { looks[$0.0].repeated > 0 && $0.1 >= 30 }) {
            keys.removeAll { looks[$0.0].isUnique && !names[$0.0].has(.order) }
        }
        guard let key = keys.max(by: { ($0.1, $1.0) < ($1.1, $0.0) }) else { return (nil, nil) }
        let id = scored.filter { $0.1 > key.1 && stands($0.0, onFirstRowsOf: key.0) }.max { $0.1 < $1.1 }
        return (key.0, id?.0)
    }

    /// The same number stands on rows of different days: it is a shop's, or a campaign's.
    private func isOfSeveralDays(_ column: Int) -> Bool {
        guard let time = orderTimes().first else { return false }
        var days: [String: Substring] = [:]
        var (same, other) = (0, 0)
        for row in table.sample where !row[column].isEmpty {
            let day = row[time].prefix(10)
            if let known = days[row[column]] { if known == day { same += 1 } else { other += 1 } }
            days[row[column]] = day
        }
        return other > same
    }

    /// The column is empty where a row goes on with the order of the one before, and only there.
    private func stands(_ column: Int, onFirstRowsOf key: Int) -> Bool {
        var before = ""
        for row in table.sample where !row[key].isEmpty {
            if row[column].isEmpty != (row[key] == before) { return false }
            before = row[key]
        }
        return true
    }

    private func orderTimes() -> [Int] {
        let isDeals = names.contains { name in
            ["stage", "deal", "opportunity", "phase"].contains { name.plain.contains($0) }
        }
        func score(_ column: Int) -> Int {
            let (name, look) = (names[column], looks[column])
            guard look.isTime || look.isSerialTime && name.has(.time) && !name.has(.zone), !name.has(.future) else {
                return 0
            }
            if name.has(.later) { return name.has(.created) ? 30 : 5 }
            // A deal is made when it is closed.
            if isDeals && ["close", "closing", "won", "gewonnen"].contains(where: name.plain.contains) { return 65 }
            if name.has(.created) { return 60 }
            if name.has(.paid) { return 30 }
            if name.hasAny([.order, .invoice, .deal]) { return 55 }
            return name.has(.time) ? 40 : 20
        }
        guard let first = best(score) else { return [] }
        let paid = best { $0 != first && names[$0].has(.paid) ? score($0) : 0 }
        return [first] + [paid].compactMap { $0 }
    }

    private func customers() throws(Refusal) -> [Int] {
        if let wanted = choices.buyer { return [try column(named: wanted, "--buyer")] }
        let named = names.indices.filter { names[$0].has(.customer) && looks[$0].isWord }.map { looks[$0].filled }.max()
        func score(_ column: Int) -> Int {
            let (name, look) = (names[column], looks[column])
            guard look.filled > 0, !look.isTime, !name.hasAny([.status, .currency, .time, .lifetime, .item]) else {
                return 0
            }
            if name.has(.other) && !["bill to", "sold to"].contains(where: name.plain.hasPrefix) { return 0 }
            if name.has(.shipping) && !name.hasAny([.email, .customer]) { return 0 }
            // An account may be the buyer's, that of the books, or the shop's own.
            if ColumnFinder.accounts.contains(name.plain) {
                let isOfBooks = look.values.keys.contains { value in
                    ColumnFinder.bookAccounts.contains(where: value.lowercased().contains)
                }
                let isOne = look.values.count == 1 && look.filled > 1 || isOfBooks
                if isOne && look.isEmail || (isOne || name.plain.hasSuffix("code")) && isBeside(column) { return 0 }
            }
            // Who answers yes or no is nobody.
            if look.isYesOrNo || look.isMasked || isOwed(column) { return 0 }
            // Where few have one, their names tell more of them apart.
            let isRare = look.filled * 2 < named ?? 0
            if name.has(.email) { return look.isEmail ? (isRare ? 20 : name.has(.customer) ? 48 : 45) : 0 }
            if name.has(.aside) { return 0 }
            // Shopify writes `Phone` in one form, and `Billing Phone` as it was typed.
            if name.has(.phone) { return isRare ? 18 : name.plain == "phone" ? 34 : name.has(.customer) ? 32 : 30 }
            if name.has(.login) { return 60 }
            if name.has(.name) {
                return name.has(.customer)
                    ? 12 : ColumnFinder.people.contains(name.plain) && (look.isWord || look.isPhrase) ? 5 : 0
            }
            if name.has(.company) && !name.has(.customer) { return name.has(.number) ? 28 : 14 }
            guard name.has(.customer) else { return 0 }
            let isOrderer = ColumnFinder.orderers.contains { name.plain.contains($0) }
            if name.hasAny([.amount, .quantity, .tax]) || name.has(.paid) && look.isAmount
                || name.has(.order) && !isOrderer
            {
                return 0
            }
            if name.has(.number) { return 70 }
            if look.isEmail { return 48 }
            if look.isMoney { return 0 }
            return isTrait(column) ? 3 : look.isName || look.isWord ? 25 : 50
        }
        guard let first = best(score) else { return [] }
        let email = best { $0 != first && names[$0].has(.email) ? score($0) : 0 }
        let phone = best { $0 != first && names[$0].has(.phone) ? score($0) : 0 }
        return score(first) < 30 ? [first] : [first] + [email, phone].compactMap { $0 }
    }

    /// `Customer age`, `Notas del comprador`: whatever the other word means, a column of addresses or names tells many more people apart.
    private func isTrait(_ column: Int) -> Bool {
        let words = names[column].plain.split(separator: " ")
        guard words.contains(where: { $0.count > 2 && ColumnName(String($0)).concepts.isEmpty }) else { return false }
        return names.indices.contains { other in
            let namesPeople =
                looks[other].isEmail || names[other].has(.login) || names[other].hasAll([.customer, .name])
            return namesPeople && !names[other].has(.other)
                && looks[other].values.count * 2 >= looks[column].values.count * 3
        }
    }

    private static let accounts: Set<String> = [
        "account", "account code", "account number", "account no", "account id", "konto", "kontonummer", "cuenta",
        "compte", "conto",
    ]

    private static let bookAccounts = [
        "receivable", "undeposited", "checking", "forderungen", "debitoren", "clients divers", "cuentas por cobrar",
    ]

    /// Another column names whoever bought.
    private func isBeside(_ account: Int) -> Bool {
        names.indices.contains { column in
            column != account && looks[column].filled * 2 > looks[account].filled
                && !names[column].hasAny([.other, .aside, .item, .status, .time, .currency])
                && (names[column].has(.email) && looks[column].isEmail
                    || ColumnFinder.people.contains(names[column].plain)
                    || names[column].has(.customer) && !ColumnFinder.accounts.contains(names[column].plain))
        }
    }

    /// Whose name it is they do not say; beside orders it is mostly the buyer's.
    private static let people: Set<String> = [
        "name", "full name", "billing name", "nom", "nombre", "nome", "naam", "namn", "navn", "姓名", "氏名", "お名前",
    ]
    /// Whoever orders, where the name speaks of the order too.
    private static let orderers = ["besteller", "注文者", "주문자", "下单人"]

    func column(named wanted: String, _ option: String) throws(Refusal) -> Int {
        let plain = ColumnName.plain(wanted)
        if let exact = names.firstIndex(where: { $0.text == wanted }) ?? names.firstIndex(where: { $0.plain == plain })
        {
            return exact
        }
        let all = names.map(\.text).filter { !$0.isEmpty }
        let hint = Spelling.nearest(wanted, among: all).map { "; did you mean '\($0)'?" } ?? ":"
        throw Refusal(
            "\(table.name) has no column '\(wanted)' for \(option)\(hint) There are \(all.joined(separator: ", "))")
    }
}
