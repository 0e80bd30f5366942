// Parses the amounts in the rows of an imported table into minor units, such as cents, and determines their currencies.
// A currency is represented by its index in the `OrderLedger`, and -1 means none.
import Guesser
import Intake
import Model
import Tables

/// Parses the amounts of one table. It is not thread-safe.
final class MoneyParser {
    private let ledger: OrderLedger
    private let table: Table
    private let column: Int?
    /// The decimal separator of each amount column. The default is a point.
    let separators: [Int: UInt8]
    /// The default currency for rows without one, or -1 if there is no default.
    private let fallback: Int16
    private let preferred: [String]
    /// Whether each column's amounts are already in minor units.
    private let isInMinorUnits: [Bool]
    /// The number of zeros to append in each column, such as 3 for amounts in thousands.
    private let impliedZeros: [Int?]
    private var lastCode: [UInt8] = []
    private var lastCurrency: Int16 = -1
    /// The candidate currencies if the current row's symbol is ambiguous and could not be resolved.
    private var undecidedCodes: [String] = []
    /// The currencies that the symbol of the current row's amount may stand for.
    private var symbolCodes: [String] = []
    /// The currency that each column's name states, or an empty list.
    private let headerCodes: [[String]]
    /// Whether the current row falls back to the default currency.
    private(set) var usesFallback = false

    /// `preferred` lists the currencies to choose when a symbol could mean several.
    init(
        _ ledger: OrderLedger, _ table: Table, _ separators: [Int: UInt8], column: Int?, fallback: String?,
        preferred: [String]
    ) {
        (self.ledger, self.table, self.column, self.preferred) = (ledger, table, column, preferred)
        self.separators = separators
        isInMinorUnits = table.columns.map {
            $0.normalised.split(separator: " ").contains { CellCurrency.minorUnitWords.contains(String($0)) }
        }
        impliedZeros = table.columns.map(MoneyParser.impliedZeros(of:))
        headerCodes = table.columns.map { CellCurrency.code(in: $0).map { [$0] } ?? [] }
        self.fallback = fallback.map(ledger.currency) ?? -1
    }

    /// Returns the number of zeros that a column name implies, as in `Umsatz (TEUR)` or `金额(万元)`.
    private static func impliedZeros(of name: ColumnName) -> Int? {
        if name.normalised.split(separator: " ").contains(where: { unitsOfThousands.contains(String($0)) }) { return 3 }
        if name.text.contains("千円") || name.text.contains("千元") { return 3 }
        // A word for "thousand" counts only if it opens the parentheses, optionally after "in". This matches
        // `Umsatz (in Tsd.)`, but not `Price (per thousand)`.
        let inside = name.text.split(separator: "(").dropFirst().first?.prefix { $0 != ")" }
        let words = ColumnName.normalised(String(inside ?? "")).split(separator: " ").filter { $0 != "in" }
        if let first = words.first, CellCurrency.wordsForThousand.contains(String(first)),
            !words.contains(where: { $0.hasPrefix("sep") })
        {
            return 3
        }
        return name.text.contains("万元") || name.text.contains("万円") || name.text.contains("萬元") ? 4 : nil
    }

    private static let unitsOfThousands: Set<String> = [
        "teur", "tchf", "tusd", "keur", "kusd", "kgbp", "kchf",
    ]

    /// Begins a row and returns the value of its currency column, or -1 if there is none. The table's default is
    /// applied later, when the amount is parsed.
    func currency(_ row: Row) -> Int16 {
        (undecidedCodes, symbolCodes, usesFallback) = ([], [], false)
        guard let column, !row[column].isEmpty else { return -1 }
        let bytes = row[column]
        if bytes.elementsEqual(lastCode) { return lastCurrency }
        lastCode = Array(bytes)
        lastCurrency = chooseCurrency(CellCurrency.codes(row.text(column)) ?? []).map(ledger.currency) ?? -1
        return lastCurrency
    }

    /// Throws if the current row names a currency that is unknown or ambiguous, or two that contradict each other.
    /// `amountColumn` is the column whose amount was read.
    func checkCurrency(_ row: Row, _ amountColumn: Int) throws(Refusal) {
        func cell(_ column: Int) -> String {
            "\(table.name): '\(row.text(column))' in '\(table.columns[column].text)', row \(row.number),"
        }
        func ambiguity(_ column: Int, _ codes: [String]) -> Refusal {
            Refusal(
                "\(cell(column)) may be \(codes.joined(separator: " or ")): specify which, for example with --currency \(codes[0])",
                asking: [.currency(suggestion: codes[0])])
        }
        if let column, lastCurrency < 0, !row[column].isEmpty, !StatusWords.isPlaceholder(row.text(column)) {
            guard let codes = CellCurrency.codes(row.text(column)) else {
                throw Refusal(
                    FileProblem(.currency, table.name, row: row.number, cell: row.text(column)),
                    "\(cell(column)) is not a known currency: replace it with a currency code, such as EUR. If the column "
                        + "does not contain the currency of the amounts, pass --currency-column none",
                    asking: [.column(.currency, in: table)])
            }
            if usesFallback { throw ambiguity(column, codes) }
        }
        if !undecidedCodes.isEmpty { throw ambiguity(amountColumn, undecidedCodes) }
        let stated = symbolCodes.isEmpty ? headerCodes[amountColumn] : symbolCodes
        guard let column, !stated.isEmpty, lastCurrency >= 0, !row[column].isEmpty,
            !CellCurrency.allows(ledger.currencies[Int(lastCurrency)].code, symbolOf: stated)
        else { return }
        // A number format that a workbook applies to the whole column says nothing about one row.
        let symbol = row.text(amountColumn).drop { $0 != " " }
        let isColumnFormat =
            row.isNumber(amountColumn) && !symbol.isEmpty
            && table.profiles[amountColumn].variety.allSatisfy { $0.hasSuffix(symbol) }
        if isColumnFormat { return }
        throw Refusal(
            FileProblem(.currency, table.name, row: row.number, cell: row.text(column)),
            "\(cell(amountColumn)) contradicts '\(row.text(column))' in '\(table.columns[column].text)': correct one of them. "
                + "If that currency belongs to another amount, choose it with --amount, or pass --currency-column none")
    }

    private func chooseCurrency(_ codes: [String]) -> String? {
        // An ambiguous dollar sign means US dollars, unless the user or the configuration prefers another dollar
        // currency.
        preferred.first(where: codes.contains) ?? (codes.count == 1 || codes.first == "USD" ? codes.first : nil)
    }

    private func number(_ row: Row, _ column: Int, _ currency: inout Int16) -> Decimal? {
        let bytes = row[column]
        if bytes.isEmpty || row.isMergedCopy(column) { return nil }
        guard var number = number(bytes, row.isNumber(column) ? 0x2E : separators[column], &currency) else {
            return nil
        }
        number.scale -= impliedZeros[column] ?? 0
        return number
    }

    private func number(_ bytes: UnsafeRawBufferPointer, _ decimalSeparator: UInt8?, _ currency: inout Int16)
        -> Decimal?
    {
        guard let amount = try? AmountText(bytes, decimalSeparator: decimalSeparator ?? 0x2E) else { return nil }
        if symbolCodes.isEmpty { symbolCodes = amount.currencies }
        if !amount.currencies.isEmpty && currency < 0 {
            currency = chooseCurrency(amount.currencies).map(ledger.currency) ?? -1
            if currency < 0 { undecidedCodes = amount.currencies }
        }
        if currency < 0 { (currency, usesFallback) = (fallback, true) }
        return amount.number
    }

    private func rounded(_ number: Decimal, _ currency: Int16, _ column: Int?) -> Int64? {
        let isMinor = column.map { isInMinorUnits[$0] } ?? false
        let exponent = isMinor ? 0 : ledger.exponent(of: currency)
        let minorUnits = try? number.converted(rate: Decimal(coefficient: 1, scale: 0), exponent: exponent)
        return minorUnits.flatMap { $0.magnitude <= Limits.amountMinorUnits ? $0 : nil }
    }

    func minorUnits(_ row: Row, _ column: Int, _ currency: inout Int16) -> Int64? {
        guard let number = number(row, column, &currency) else { return nil }
        return rounded(number, currency, column)
    }

    func minorUnits(_ text: String, in column: Int, _ currency: inout Int16) -> Int64? {
        let number = Array(text.utf8).withUnsafeBytes { self.number($0, separators[column], &currency) }
        return number.flatMap { rounded($0, currency, nil) }
    }

    /// Returns price times quantity in minor units. Each line is rounded separately, using round-half-to-even.
    func product(_ row: Row, _ price: Int, _ quantity: Int, _ currency: inout Int16) -> Int64? {
        guard let unitPrice = number(row, price, &currency) else { return nil }
        // Before the shop began to record quantities, each row was one item.
        if row[quantity].isEmpty, row.number < table.profiles[quantity].firstRow, table.beginsLate(quantity) {
            return rounded(unitPrice, currency, price)
        }
        guard let itemCount = try? AmountText(row[quantity], decimalSeparator: separators[price] ?? 0x2E).number else {
            return nil
        }
        return unitPrice.multiplied(by: itemCount).flatMap { rounded($0, currency, price) }
    }
}
