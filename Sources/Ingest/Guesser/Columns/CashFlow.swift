// Tells income from spending in a wallet's bill or a cash book. Such a table either has a column that gives each row's
// direction, such as `收/支`, or has one amount column for each direction.
import Tables

package struct CashFlow {
    /// The column that gives the direction, and those of its values that are not income.
    package private(set) var direction: (column: Int, spending: Set<String>)?
    /// The two amount columns.
    package private(set) var amounts: (income: Int, spending: Int)?
    /// Set if only the user can tell which rows are sales. A debit is a sale in a customer's account and spending on a
    /// bank statement, and in a stock ledger the sales are what goes out.
    private(set) var doubt: Refusal?

    init(_ table: Table, _ choices: ImportChoices) {
        findDirection(in: table, choices)
        findAmounts(in: table, choices)
    }

    /// The column that marks the spending, or nil if the table has none.
    var column: Int? { direction?.column ?? amounts?.spending }

    func isSpending(_ row: Row) -> Bool {
        if let direction, direction.spending.contains(row.text(direction.column)) {
            // A total or a comment has no direction either.
            return !row[direction.column].isEmpty || row.filledCount > 2 && !row.isTotalRow
        }
        guard let amounts, CellAmount.shape(row[amounts.spending])?.isNonzero == true else { return false }
        return CellAmount.shape(row[amounts.income])?.isNonzero != true
    }

    private mutating func findDirection(in table: Table, _ choices: ImportChoices) {
        let listsGoods = table.columns.contains { $0.hasAny([.quantity, .order, .invoice]) }
        let candidates = table.columns.indices.compactMap { column -> (column: Int, words: [String: Word])? in
            let values = table.profiles[column].valueCounts.keys
            guard values.count <= 50, table.profiles[column].nonzeroRows == 0 else { return nil }
            let words = Dictionary(
                uniqueKeysWithValues: values.compactMap { value in Word(value: value).map { (value, $0) } })
            return CashFlow.givesDirection(column, words, in: table, listsGoods: listsGoods) ? (column, words) : nil
        }
        func rows(_ candidate: (column: Int, words: [String: Word])) -> Int {
            candidate.words.keys.reduce(0) { $0 + table.profiles[candidate.column].valueCounts[$1, default: 0] }
        }
        guard let (column, words) = candidates.max(by: { rows($0) < rows($1) }) else { return }
        let (name, all) = (table.columns[column], table.profiles[column].valueCounts.keys)
        func values(among listed: [String]) -> Set<String> {
            Set(all.filter { listed.map(ColumnName.normalised).contains(ColumnName.normalised($0)) })
        }
        let (sales, nonSales) = (values(among: choices.saleStatuses), values(among: choices.nonSaleStatuses))
        // A status such as `Refund` is read later. Any other value beside the income, such as `Loan`, may be no sale.
        let unknown = all.filter { words[$0] == nil && [nil, .sale].contains(StatusWords.meaning($0)) }
        let isUnclear =
            words.values.contains(.debit)
            || words.values.contains(.outward)
                && (listsGoods || !CashFlow.namesDirection(name) && words.keys.contains(where: Word.isVague))
        // Of `Sales` and `Receipt`, one may pay for the other.
        let hasDoubt =
            isUnclear || words.values.count { $0 == .inward } > 1
            || !unknown.isEmpty && words.values.contains(where: \.isIncoming)
            || CashFlow.namesBothSides(name) && !words.values.contains(where: \.isOutgoing)
                && words.values.count(where: \.isIncoming) + unknown.count > 1
        var spending = nonSales.union(words.filter { $1 == .neutral || !isUnclear && $1.isOutgoing }.keys)
        if !sales.isEmpty { spending = Set(words.keys).subtracting(sales) }
        let stated = StatedMeanings(table, choices)
        for value in all {
            guard let meaning = stated.of(value, in: column) else { continue }
            if meaning == .nothing { spending.insert(value) } else { spending.remove(value) }
        }
        let sides = (words.keys + unknown).filter { !spending.contains($0) }.sorted()
        if hasDoubt && sales.isEmpty && nonSales.isEmpty && !stated.settles(sides, in: column) {
            let question = Question.values(
                "sales", "Which rows of \(table.name) are sales, according to '\(name.text)'?",
                sides.map { ($0, "") } + [(sides.joined(separator: ","), "all of them")])
            doubt = Refusal(
                "\(table.name): '\(name.text)' may tell sales from the shop's own spending: choose the sales with \(question.advice)",
                asking: [question.about(table, column: name.text, kind: "spending")])
        }
        // If every other row has a direction, a row without one moves money between the shop's own accounts.
        if words.count == all.count, words.values.contains(.income), stated.of("", in: column) == nil {
            spending.insert("")
        }
        if !spending.isEmpty { direction = (column, spending) }
    }

    private mutating func findAmounts(in table: Table, _ choices: ImportChoices) {
        let (names, profiles) = (table.columns, table.profiles)
        let numeric = names.indices.filter {
            profiles[$0].isAmount && profiles[$0].nonzeroRows > 0 && !profiles[$0].isYesOrNo
        }
        func first(_ words: Word...) -> Int? { numeric.first { Word(names[$0].text).map(words.contains) == true } }
        let (debit, credit) = (first(.debit), first(.credit))
        let others = numeric.filter {
            Word(names[$0].text) == nil && names[$0].hasAny(.money)
                && !names[$0].hasAny([.otherAmount, .tax, .number, .returned, .discount, .shipping])
        }
        // A till's report has such columns beside its total, one for each kind of card.
        let sides = others.isEmpty ? [credit, debit] : []
        guard let spending = first(.expense, .outward) ?? sides.last ?? nil,
            let income = first(.income, .inward) ?? sides.first ?? others.first,
            (profiles[income].nonzeroRows + profiles[spending].nonzeroRows) * 10 <= profiles[income].rows * 11
        else { return }
        let summed = choices.sum(in: table)?.columns.filter { $0 == income || $0 == spending } ?? []
        if summed.count > 1 { return }
        let chosen = summed.first ?? choices.column(.amount, in: table)
        amounts = chosen == spending ? (spending, income) : (income, spending)
        guard spending == debit, chosen == nil else { return }
        let question = Question.amount(in: table, among: [.column(income), .column(spending)])
        amounts = nil
        doubt = Refusal(
            "\(table.name): either '\(names[income].text)' or '\(names[spending].text)' may hold the sales: choose with \(question.advice)",
            asking: [question])
    }

    /// Returns whether a column tells income from spending. `words` are those of its values that name a direction.
    private static func givesDirection(_ column: Int, _ words: [String: Word], in table: Table, listsGoods: Bool)
        -> Bool
    {
        let (name, count, found) = (table.columns[column], table.profiles[column].valueCounts.count, Set(words.values))
        if found.isSuperset(of: [.income, .expense]) || namesBothSides(name) && count > 1 { return true }
        // A card may be debit or credit too.
        guard
            !["card", "karte", "funding", "tender", "method", "payment type"].contains(where: name.normalised.contains),
            namesDirection(name) || name.has(.status) || name.mentions(typeHeaders + categoryHeaders)
        else { return false }
        // Among invoices to customers, a category such as `Travel expenses` is something that they are charged for.
        let isCharged =
            listsGoods && table.columns.contains { $0.has(.customer) } && words.count < count && found == [.expense]
        if found.contains(.expense) && !isCharged || found == [.income, .neutral] { return true }
        guard Word.hasOpposites(found), !found.contains(.debit) || !name.has(.paid) else { return false }
        if namesDirection(name) || !words.keys.contains(where: Word.isVague) { return true }
        // In a list of orders, `In` and `Out` say where the guests ate, and `Debit` and `Credit` name their cards.
        return words.count == count && !listsOrders(table, onOneSideOf: column)
            && name.mentions(found.contains(.debit) ? typeHeaders : typeHeaders + categoryHeaders)
    }

    /// Returns whether every row has an order number, and no order has two values in the column, as a sale and its
    /// payment would in a ledger.
    private static func listsOrders(_ table: Table, onOneSideOf column: Int) -> Bool {
        let finder = ColumnFinder(table: table, choices: ImportChoices(), refusals: Refusals())
        guard let key = finder.orderNumbers(time: nil).key else { return false }
        // A cash book has receipt numbers too, but no column of customers.
        let isTill =
            table.columns[key].normalised.hasPrefix("receipt")
            && table.columns.contains { $0.normalised.hasPrefix("customer") }
        return (table.columns[key].has(.order) || isTill) && table.profiles[key].filledRows == table.profiles[key].rows
            && finder.isDetermined(column, by: key)
    }

    /// Returns true for a header that consists of the two directions, such as `In/Out`, `E/A` or `收/支`.
    private static func namesBothSides(_ name: ColumnName) -> Bool {
        let sides = name.text.split(separator: "/").map { Word(value: String($0)) }
        return sides.count == 2 && Word.hasOpposites(Set(sides.compactMap(\.self)))
            || ["收支", "in out", "i e"].contains(name.normalised)
    }

    /// Returns true for `Direction` and `Debit credit flag`, but not for `Type` or `Eat in/out`.
    private static func namesDirection(_ name: ColumnName) -> Bool {
        let words = name.normalised.split(separator: " ").filter { $0 != "in" }.compactMap { Word(String($0)) }
        return namesBothSides(name) || name.mentions(directionHeaders) || Word.hasOpposites(Set(words))
    }

    private static let directionHeaders = Vocabulary.stems(
        """
        direction, richtung, =sens, sentido, direccion, direzione, =flow, buchungsart, movimiento, movimento, =segno, \
        indicator, 收支, 収支, 收付, 借贷, 方向, 流向
        """)
    private static let typeHeaders = Vocabulary.stems(
        "typ, =tipo, =soort, =kind, =art, =тип, =вид, =tur, jenis, =loai, 类型, 区分, 種別, 구분")
    private static let categoryHeaders = Vocabulary.stems("categor, kategor, 类别, 分类")

    /// What a value or a header says about the direction of money.
    private enum Word {
        case income, expense
        /// A word such as `In`, which may also refer to goods.
        case inward, outward
        case credit, debit
        /// A movement between the shop's own accounts.
        case neutral

        var isIncoming: Bool { self == .income || self == .inward }
        var isOutgoing: Bool { self == .expense || self == .outward }

        static func hasOpposites(_ words: Set<Word>) -> Bool {
            words.contains(where: \.isIncoming) && words.contains(where: \.isOutgoing)
                || words.isSuperset(of: [.debit, .credit])
        }

        /// Returns true for a word that a till or a shop also uses in another sense.
        static func isVague(_ value: String) -> Bool {
            ["in", "out", "i", "o", "e", "a", "received", "sent", "paid", "deposit"].contains(value.lowercased())
                || [.credit, .debit].contains(Word(value))
        }

        init?(_ text: String) {
            let words = ColumnName.normalised(String(text.prefix { !"(（".contains($0) })).replacing("金额", with: "")
                .split(separator: " ").filter { !Word.fillers.contains($0) }
            let phrase = words.isEmpty ? text : words.joined(separator: " ")
            // `Office expense` and `其他收入` end in their direction.
            let found =
                Word.meanings.first { $0.1.contains(phrase) }
                ?? Word.meanings.prefix(2).first { $0.1.contains { $0.utf8.count > 5 && phrase.hasSuffix($0) } }
            guard let found else { return nil }
            self = found.0
        }

        /// Also accepts the words that give a direction in a cell, but name an ordinary amount in a header.
        init?(value: String) {
            guard
                let word = Word(value)
                    ?? Word.valueMeanings.first(where: { $0.1.contains(ColumnName.normalised(value)) })?.0
            else { return nil }
            self = word
        }

        private static let valueMeanings = parse([
            (
                .inward,
                """
                i, e, inbound, sale, sales, sales receipt, accrec, verkauf, ausgangsrechnung, vente, encaissement, venta, \
                cobro, vendita, venda, 收款, 转入, 销售, 销售单, 売上, 매출
                """
            ),
            (
                .outward,
                """
                o, a, paid, outbound, purchase, purchases, bill, accpay, einkauf, eingangsrechnung, achat, decaissement, \
                compra, pago, acquisto, 付款, 付, 转出, 采购, 采购单, 进货, 仕入, 매입
                """
            ),
        ])

        private static func parse(_ lists: [(Word, String)]) -> [(Word, Set<String>)] {
            lists.map { ($0, Set($1.split(separator: ", ").map(String.init))) }
        }

        private static let fillers: Set<Substring> = [
            "money", "cash", "paid", "amount", "total", "betrag", "montant", "importe", "importo", "valor", "eur",
            "usd", "gbp",
        ]

        private static let meanings = parse([
            (
                .income,
                """
                income, revenue, receipts, einnahme, einnahmen, recette, recettes, ingreso, ingresos, receita, receitas, \
                ricavo, ricavi, incasso, inkomsten, inkomst, indtaegt, inntekt, przychod, prijem, bevetel, gelir, доход, \
                доходы, 收入, 已收入, 収入, 入金, 入金額, 수입, 입금, 입금액, pemasukan, รายรับ, εσοδα, הכנסה, إيراد
                """
            ),
            (
                .expense,
                """
                expense, expenses, expenditure, spending, ausgabe, ausgaben, depense, depenses, gasto, gastos, egreso, \
                egresos, despesa, despesas, spesa, spese, uitgave, uitgaven, utgift, udgift, wydatek, rozchod, vydaj, \
                kiadas, gider, расходы, 支出, 已支出, 出金, 出金額, 지출, 출금, 출금액, pengeluaran, รายจ่าย, εξοδα, הוצאה, مصروف
                """
            ),
            (
                .inward,
                """
                in, incoming, inflow, received, receipt, deposit, deposits, +, eingang, einzahlung, entree, entrada, \
                entradas, entrata, entrate, bij, приход, 收, masuk, thu
                """
            ),
            (
                .outward,
                """
                out, outgoing, outflow, sent, spent, payments, withdrawal, withdrawals, ausgang, auszahlung, sortie, \
                salida, salidas, saida, saidas, uscita, uscite, af, расход, 支, keluar, chi
                """
            ),
            (.credit, "credit, credits, cr, c, crdt, haben, h, credito, haber, avere, кредит, 贷, 贷方, 貸方"),
            (.debit, "debit, debits, dr, d, dbit, soll, s, debito, debe, dare, дебет, 借, 借方"),
            (.neutral, "不计收支, 中性交易, 资金转移, /, transfer, internal, neutral, umbuchung"),
        ])
    }
}
