// Classifies the number format of a workbook's cell by what it displays: a plain number, a percentage, a time or money.
import Intake

enum NumberFormat: Equatable {
    case number
    /// A percentage. The cell stores the fraction, such as 0.1 for 10%.
    case percent
    case time
    /// An amount, with the currency symbol that the cell displays.
    case money(String)

    /// Classifies a built-in format, which a workbook refers to by id without defining it.
    init(builtIn id: Int) {
        switch id {
        case 9, 10: self = .percent
        // The date and time formats include the East Asian and Thai ones.
        case 14...22, 27...36, 45...47, 50...58, 71...81: self = .time
        default: self = .number
        }
    }

    /// Classifies a format code such as `yyyy-mm-dd`, `#,##0.00\ "€"` or `[$¥-804]#,##0.00` (ECMA-376 part 1, 18.8.31).
    init(code: String) {
        let section = Section(code)
        if section.isTime {
            self = .time
        } else if section.isPercent {
            self = .percent
        } else if CurrencySymbols.currencies(section.displayed) != nil {
            self = .money(section.displayed)
        } else {
            // A short label may be a currency that rfmd does not know. Keep the label so that the amount is not
            // mistaken for another currency.
            self = (1...3).contains(section.label.count) ? .money(section.label) : .number
        }
    }

    /// The first section of a format code, which applies to positive numbers.
    private struct Section {
        /// The characters that are not quoted, escaped or in brackets.
        private var pattern = ""
        /// All letters and currency signs that the cell displays next to the number.
        private(set) var displayed = ""
        /// The characters of `displayed` that are quoted, bracketed or currency signs.
        private(set) var label = ""

        init(_ code: String) {
            var rest = code.replacing("General", with: "#")[...]
            func take(until end: Character) -> Substring {
                let text = rest.prefix { $0 != end }
                rest = rest.dropFirst(text.count + 1)
                return text
            }
            while let character = rest.popFirst(), character != ";" {
                switch character {
                // `_x` leaves a gap as wide as x without displaying it. `*x` fills the cell with x.
                case "_", "*": rest = rest.dropFirst()
                case "\\": if let literal = rest.popFirst() { display(literal) }
                case "\"": for literal in take(until: "\"") { display(literal, isLabel: true) }
                case "[":
                    // Brackets hold a colour, a condition, or a currency and a locale, as in `[$€-407]`.
                    let inside = take(until: "]")
                    guard inside.first == "$" else { break }
                    let symbol = inside.dropFirst().prefix { $0 != "-" }.filter { !$0.isWhitespace }
                    displayed += symbol
                    label += symbol
                default:
                    pattern.append(character)
                    display(character)
                }
            }
        }

        private mutating func display(_ character: Character, isLabel: Bool = false) {
            guard character.isLetter || character.isCurrencySymbol else { return }
            displayed.append(character)
            if isLabel || character.isCurrencySymbol { label.append(character) }
        }

        /// Whether the number is displayed multiplied by 100. A quoted or escaped percent sign does not do that.
        var isPercent: Bool { pattern.contains("%") }

        /// Whether the pattern has date or time fields. Next to digit placeholders, as in `0.00 USD`, the same letters
        /// are literal. The only digits in a time are fractions of a second, as in `ss.000`.
        var isTime: Bool {
            let fields = pattern.lowercased()
            let hasDigits = fields.contains("#") || fields.contains("0") && !fields.contains("s.0")
            return !hasDigits && fields.contains { "ymdhs".contains($0) }
        }
    }
}
