// Parses amounts as people and programs write them, such as `1,234.50`, `€ 59,90`, `12.00 EUR` and `(5.00)`.
import Model

/// A parsed amount and the currency that its text indicates.
package struct AmountText: Equatable {
    package var number: Decimal
    /// The currencies that the symbol or code next to the number may stand for. Empty if there is no symbol or code.
    package var currencies: [String] = []

    package enum Problem: Error, Equatable {
        case noAmount
        /// The separator could be either a thousands separator or a decimal point, as in `1,234` and `1.234 €`.
        case ambiguous
        case tooLarge
    }

    /// Parses an amount. `decimalSeparator` is the configured separator, if there is one. `digits` is called with the
    /// currencies that the text may indicate, and returns their number of decimal places if that is known.
    package init(
        _ text: UnsafeRawBufferPointer, decimalSeparator: UInt8?,
        digits: (_ currencies: [String]) -> Int? = { _ in nil }
    ) throws(Problem) {
        let text = text.trimmed
        if decimalSeparator != UInt8(ascii: ","), let number = try AmountText.jsonNumber(text) {
            self.init(number: number)
            return
        }
        guard text.count <= AmountText.maxBytes else { throw .noAmount }
        try self.init(formatted: Array(String(decoding: text, as: UTF8.self).unicodeScalars), decimalSeparator, digits)
    }

    private static let maxBytes = 64

    private init(number: Decimal) { self.number = number }

    /// Parses a number in JSON syntax. Returns nil for any other format.
    private static func jsonNumber(_ text: UnsafeRawBufferPointer) throws(Problem) -> Decimal? {
        do throws(Decimal.Failure) { return try Decimal(text) } catch {
            if error == .tooLarge { throw .tooLarge }
            return nil
        }
    }

    private init(
        formatted text: [Unicode.Scalar], _ decimalSeparator: UInt8?, _ decimalPlaces: ([String]) -> Int?
    ) throws(Problem) {
        guard let first = text.firstIndex(where: AmountText.isDigit),
            let last = text.lastIndex(where: AmountText.isDigit)
        else { throw .noAmount }
        var isNegative = false
        var currencyText = ""
        for scalar in text[..<first] + text[(last + 1)...] {
            switch scalar {
            case "-", "\u{2212}": isNegative = true
            case "+", "(", ")", " ", "\u{A0}", "\u{202F}", "\t": break
            default: currencyText.unicodeScalars.append(scalar)
            }
        }
        // `59,-` means 59. The dash stands for zero cents and is not a minus sign.
        let hasDash = text[(last + 1)...].first.map { $0 == "," || $0 == "." } ?? false
        if hasDash {
            isNegative = text[..<first].contains { $0 == "-" || $0 == "\u{2212}" }
            currencyText.removeAll { ",.\u{2013}\u{2014}".contains($0) }
        }
        // Parentheses mean a negative amount only if they enclose the digits, unlike those in `12.50 (EUR)`.
        let lastParenthesis: Unicode.Scalar? = text[..<first].last { $0 == "(" || $0 == ")" }
        if lastParenthesis == "(" && text[(last + 1)...].contains(")") { isNegative = true }
        if !currencyText.isEmpty {
            guard let candidates = CurrencySymbols.currencies(currencyText) else { throw .noAmount }
            currencies = candidates
        }
        let digits = try AmountText.removingGroupSeparators(
            Array(text[first...last]), decimalSeparator, decimalPlaces(currencies),
            isHumanFormatted: !currencyText.isEmpty)
        do throws(Decimal.Failure) { number = try Decimal(digits) } catch {
            throw error == .tooLarge ? .tooLarge : .noAmount
        }
        if isNegative { number.coefficient = -number.coefficient }
    }

    private static func isDigit(_ scalar: Unicode.Scalar) -> Bool { scalar >= "0" && scalar <= "9" }

    /// Removes the grouping separators and returns digits with at most one decimal point. `isHumanFormatted` is true if
    /// the number came with a currency symbol or code, which suggests that it was formatted for people to read.
    private static func removingGroupSeparators(
        _ text: [Unicode.Scalar], _ decimalSeparator: UInt8?, _ decimalPlaces: Int?, isHumanFormatted: Bool
    ) throws(Problem) -> String {
        let separatorIndexes = text.indices.filter { !isDigit(text[$0]) }
        var point = separatorIndexes.last { text[$0] == "," || text[$0] == "." }
        if let decimalSeparator {
            point = separatorIndexes.last { text[$0].value == UInt32(decimalSeparator) }
        } else if let last = point, separatorIndexes.filter({ text[$0] == text[last] }).count > 1 {
            // A repeated separator, as in 1.234.567, groups thousands.
            point = nil
        } else if let last = point, separatorIndexes.count == 1, text.count - last == 4, last <= 3, text[0] != "0" {
            if decimalPlaces == 0 {
                point = nil
            } else if text[last] == "," || isHumanFormatted && decimalPlaces ?? 2 < 3 {
                throw .ambiguous
            }
        }
        let integerPart = text[..<(point ?? text.count)]
        let groups = integerPart.split(omittingEmptySubsequences: false) { !isDigit($0) }
        let separators = Set(integerPart.filter { !isDigit($0) })
        // Groups of two digits are allowed for the Indian format, as in 1,23,456.
        let hasValidGroups =
            groups.count == 1
            || (1...3).contains(groups[0].count) && groups.last?.count == 3
                && groups.dropFirst().dropLast().allSatisfy { $0.count == 3 || $0.count == 2 }
        guard hasValidGroups, separators.count <= 1,
            separators.allSatisfy({ " ,.'_\u{A0}\u{202F}\u{2019}".unicodeScalars.contains($0) })
        else { throw .noAmount }
        var digits = ""
        digits.unicodeScalars.append(contentsOf: groups.joined())
        // Leading zeros are dropped. They do not indicate an octal number.
        digits = String(digits.drop { $0 == "0" })
        if digits.isEmpty { digits = "0" }
        guard let point else { return digits }
        let fraction = text[(point + 1)...]
        guard fraction.allSatisfy(isDigit) else { throw .noAmount }
        digits += "."
        digits.unicodeScalars.append(contentsOf: fraction)
        return digits
    }
}

/// The currency symbols and names that appear next to amounts.
package enum CurrencySymbols {
    /// Returns the currencies that a symbol or code may stand for, or nil if `text` is neither.
    package static func currencies(_ text: String) -> [String]? {
        if let known = symbols[text.lowercased()] { return known }
        let code = text.uppercased()
        if Currencies.exponent(code) != nil { return [code] }
        // A symbol may be followed by its code, as in `€EUR` and `US$USD`.
        let end = String(code.suffix(3))
        return Currencies.exponent(end) != nil && symbols[String(text.dropLast(3)).lowercased()]?.contains(end) == true
            ? [end] : nil
    }

    private static let symbols: [String: [String]] = [
        "€": ["EUR"], "£": ["GBP"], "₹": ["INR"], "₩": ["KRW"], "₽": ["RUB"], "₺": ["TRY"], "₫": ["VND"], "฿": ["THB"],
        "₪": ["ILS"], "₱": ["PHP"], "₴": ["UAH"], "₦": ["NGN"], "zł": ["PLN"], "kč": ["CZK"], "ft": ["HUF"],
        "lei": ["RON"],
        "rp": ["IDR"], "rm": ["MYR"], "rs": ["INR", "PKR", "LKR", "NPR", "MUR", "SCR"],
        "rs.": ["INR", "PKR", "LKR", "NPR", "MUR", "SCR"],
        "kr": ["SEK", "NOK", "DKK", "ISK"], "kr.": ["DKK", "SEK", "NOK", "ISK"], "fr.": ["CHF"], "sfr.": ["CHF"],
        "r$": ["BRL"], "us$": ["USD"], "a$": ["AUD"], "c$": ["CAD"], "ca$": ["CAD"], "nz$": ["NZD"], "s$": ["SGD"],
        "hk$": ["HKD"], "nt$": ["TWD"], "mx$": ["MXN"],
        "$": ["USD", "AUD", "CAD", "NZD", "SGD", "HKD", "TWD", "MXN", "ARS", "CLP", "COP"],
        "¥": ["CNY", "JPY"], "￥": ["CNY", "JPY"], "元": ["CNY", "TWD", "HKD"], "円": ["JPY"], "cn¥": ["CNY"],
        // Windows-31J and the Korean code pages put the yen or won sign at the code point of the ASCII backslash.
        "\\": ["JPY", "KRW"], "rmb": ["CNY"],
        "人民币": ["CNY"], "jp¥": ["JPY"], "원": ["KRW"], "￦": ["KRW"], "tl": ["TRY"], "руб": ["RUB"], "руб.": ["RUB"],
        "грн": ["UAH"], "лв": ["BGN"], "лв.": ["BGN"], "euro": ["EUR"], "euros": ["EUR"], "fr": ["CHF"],
        "sfr": ["CHF"], "franken": ["CHF"], "schweizer franken": ["CHF"], "swiss franc": ["CHF"],
        "swiss francs": ["CHF"],
        "us dollar": ["USD"], "us dollars": ["USD"], "us-dollar": ["USD"], "pound": ["GBP"], "pounds": ["GBP"],
        "pfund": ["GBP"], "yen": ["JPY"], "yuan": ["CNY"], "renminbi": ["CNY"], "zloty": ["PLN"], "złoty": ["PLN"],
        "dollar": ["USD", "AUD", "CAD", "NZD", "SGD", "HKD", "TWD"],
        "dollars": ["USD", "AUD", "CAD", "NZD", "SGD", "HKD", "TWD"],
        "美元": ["USD"], "欧元": ["EUR"], "歐元": ["EUR"], "日元": ["JPY"], "日圓": ["JPY"], "英镑": ["GBP"], "港币": ["HKD"],
        "港元": ["HKD"], "台币": ["TWD"], "新台幣": ["TWD"], "人民幣": ["CNY"], "рубль": ["RUB"], "рублей": ["RUB"],
        "евро": ["EUR"],
    ]
}
