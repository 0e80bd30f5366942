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
    enum Other: Equatable {
        /// One row for each customer.
        case customers
        /// Nobody bought: products, stock, prices, the items of orders.
        case things
        /// The numbers of orders that went back, in this column, and no more.
        case returns(key: Int)
        case unclear
    }

    func find() throws(Refusal) -> Finding {
        if table.isOfOffers {
            return .none(.things, "by its name it has offers or abandoned baskets, which nobody bought")
        }
        if table.sample.isEmpty { return .none(.things, "it names its columns, and has no rows below them") }
        let times = orderTimes()
        let (key, id) = orderNumbers()
        if let reason = summary(key, times) { return .none(.customers, reason) }
        // Nobody is asked to choose among the columns of what has no orders anyway, as a pivot table.
        let customers = times.isEmpty ? (try? self.customers()) ?? [] : try self.customers()
        let hasMoney = names.indices.contains {
            looks[$0].isAmount && names[$0].hasAny([.amount, .total, .price, .paid])
        }
        let isBeside = times.isEmpty || customers.isEmpty || table.sheet != nil && !hasMoney
        let found = Result(catching: self.amount)
        let amount = isBeside ? try? found.get() : try found.get()
        if table.isOfReturns, let key, names[key].has(.order), !tellsParts(beside: key) {
            return .none(.returns(key: key), "it names orders that went back: import it together with the orders")
        }
        guard let amount, !times.isEmpty, !customers.isEmpty else {
            let masked = names.indices.first { looks[$0].isMasked && names[$0].hasAny([.customer, .email, .phone]) }
            let hint = masked.map { ", for '\(names[$0].text)' is masked, as in '\(looks[$0].example)'" } ?? ""
            let lacksAmount = if case .success(let amount) = found { amount == nil } else { !hasMoney }
            let missing = [
                customers.isEmpty ? "who bought (--buyer COLUMN says it\(hint))" : nil,
                times.isEmpty ? "when\(unreadTime)" : nil,
                lacksAmount ? "how much was paid (--amount COLUMN says it)" : nil,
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

    /// Items, or numbers that may be sums: then not all of an order need have gone back.
    private func tellsParts(beside key: Int) -> Bool {
        names.indices.contains {
            $0 != key && (names[$0].has(.item) || looks[$0].nonzero > 0 && !looks[$0].isTime && !names[$0].has(.number))
        }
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
        // Who has several rows has one for each order, and what he came to on all of them.
        if key != nil, let customer = try? customers().first, names[customer].has(.number), !looks[customer].isOnceEach
        {
            return nil
        }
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
                .shipping, .tax, .discount, .later, .future,
            ]
            if ColumnFinder.counts.contains(name.plain) && look.isAmount { return 0 }
            if name.hasAny(others) || name.has(.returned) || name.has(.time) && !name.has(.number) { return 0 }
            // `Invoice approved by`.
            if name.plain.hasSuffix(" by") { return 0 }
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
            // It may be a rank, or the buyer's own number; but it is more than the number of a house.
            if score == 10 && name.plain.hasSuffix("orden") { score = 15 }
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
            || days.count * 2 < Set(table.sample.filter { !$0[column].isEmpty }.map { $0[time].prefix(10) }).count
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
            if name.has(.created) { return name.has(.order) ? 62 : 60 }
            // A record may be made long after its sale.
            let isOfInvoice = name.plain == "invoice date" && !names.contains { $0.has(.order) }
            if (isOfInvoice || ColumnFinder.daysOfSale.contains(name.plain)) && look.filled == look.rows { return 61 }
            if name.has(.paid) { return 30 }
            if name.hasAny([.order, .invoice, .deal]) { return 55 }
            return name.has(.time) ? 40 : 20
        }
        guard let first = best(score) else { return [] }
        let paid = best { $0 != first && names[$0].has(.paid) ? score($0) : 0 }
        return [first] + [paid].compactMap { $0 }
    }

    private static let daysOfSale: Set<String> = [
        "order date", "date ordered", "ordered at", "transaction date", "txn date", "sale date", "purchase date",
        "bestelldatum", "订单日期",
    ]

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
