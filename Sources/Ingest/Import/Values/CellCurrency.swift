// Reads the values of a currency column.
import Intake
import Model

enum CellCurrency {
    /// Returns the currencies that the text may stand for, or nil if it names none. The text may be a code, a symbol or
    /// a name. It may also contain one code among other words, as in `EUR - Euro` and `US Dollar (USD)`.
    static func codes(_ text: String) -> [String]? {
        if let codes = CurrencySymbols.currencies(text) { return codes }
        let codes = Set(
            text.utf8.split { !(0x41...0x5A).contains($0 & ~0x20) }.filter { $0.count == 3 }
                .map { String(decoding: $0, as: UTF8.self) }.filter { Currencies.exponent($0) != nil })
        // `EUR cents` and `USD 1000` name a fraction or a multiple of the currency, not the currency itself.
        guard codes.count == 1, !text.contains(where: \.isNumber), !MoneyParser.mentionsUnit(text) else { return nil }
        return Array(codes)
    }
}
