// Reads the values of a currency column.
import Intake
import Model

package enum CellCurrency {
    /// Returns the currencies that the text may stand for, or nil if it names none. The text may be a code, a symbol or
    /// a name. It may also contain one code among other words, as in `EUR - Euro` and `US Dollar (USD)`.
    package static func codes(_ text: String) -> [String]? {
        let text = text.utf8.contains(0xEF) ? String(text.map(\.halfWidth)) : text
        if let codes = CurrencySymbols.currencies(text) { return codes }
        let codes = Set(
            text.utf8.split { !(0x41...0x5A).contains($0 & ~0x20) }.filter { $0.count == 3 }
                .map { String(decoding: $0, as: UTF8.self) }.filter { Currencies.exponent($0) != nil })
        // `EUR cents` and `USD 1000` name a fraction or a multiple of the currency, not the currency itself.
        guard codes.count == 1, !text.contains(where: \.isNumber), !mentionsUnit(text) else { return nil }
        return Array(codes)
    }

    package static let minorUnitWords: Set<String> = ["cents", "cent", "minor", "pence", "centimes", "分"]

    package static let wordsForThousand: Set<String> = [
        "tsd", "thousand", "thousands", "tausend", "milliers", "migliaia", "tys", "тыс",
    ]

    /// Returns whether the text mentions minor units or thousands.
    package static func mentionsUnit(_ text: String) -> Bool {
        ColumnName.normalised(text).split(separator: " ").map(String.init).contains {
            minorUnitWords.contains($0) || wordsForThousand.contains($0)
        }
    }

    /// Returns the code that ends a name such as `Total (EUR)` or `amount_usd`. A code that is also a word, as in
    /// `Price per cup`, must be set apart by brackets or capitals.
    package static func code(in name: ColumnName) -> String? {
        let word = name.normalised.split(separator: " ").last?.uppercased() ?? ""
        let isSetApart =
            name.text.contains("(\(word))") || name.text.contains(word) && name.text.contains(where: \.isLowercase)
        if ["CUP", "TOP", "PEN", "GEL", "MOP"].contains(word) && !isSetApart { return nil }
        return word != "ALL" && !name.normalised.dropLast(3).hasSuffix(" per ") && Currencies.exponent(word) != nil
            ? word : nil
    }

    /// Returns whether an amount in the currency `code` may have a symbol that usually stands for `codes`.
    package static func allows(_ code: String, symbolOf codes: [String]) -> Bool {
        if codes.contains(code) { return true }
        return codes != ["USD"] && symbolBorrowers[codes[0]]?.contains(code) == true
    }

    /// The currencies whose symbol or name contains that of a better-known one. The source is Unicode CLDR 48: the
    /// narrow symbols, the names in English, Russian (BYN) and Chinese (MOP), and the decimal sign of pt-CV (CVE).
    private static let symbolBorrowers = [
        "USD": "BBD BMD BND BRL BSD BZD CUP CVE DOP FJD GYD JMD KYD LRD MOP NAD NIO SBD SRD TOP TTD UYU WST XCD",
        "GBP": "EGP FKP GIP LBP SDG SHP SSP SYP", "CHF": "BIF CDF DJF GNF KMF RWF XAF XOF XPF",
        "RON": "MDL", "RUB": "BYN", "CAD": "NIO", "CNY": "MOP",
    ]
}
