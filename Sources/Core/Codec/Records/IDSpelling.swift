// Normalises customer ids that spreadsheets or people have reformatted. `rfmd import` stores customers under the
// normalised id. Lookups apply the same rules, so that a customer can be found by the id as it appears in the export.
import Model

package enum IDSpelling {
    /// Returns the ids that the import may have normalised `text` to, most likely first. The list does not contain
    /// `text` itself.
    package static func alternatives(to text: String) -> [String] {
        let trimmed = String(text.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
        var ids: [String] = []
        for id in [trimmed, customer(trimmed, isPhone: false), customer(trimmed, isPhone: true)]
        where !id.isEmpty && id != text && !ids.contains(id) {
            ids.append(id)
        }
        return ids
    }

    /// Returns the normalised customer id. Email addresses are lowercased.
    package static func customer(_ text: String, isPhone: Bool) -> String {
        let id = number(normalised(text, isPhone))
        // `.0` and `ann@x.org <>` would otherwise become the same, empty id.
        if id.isEmpty { return text }
        return text.utf8.contains(0x40) ? id.lowercased() : id
    }

    /// Extracts the address from `mailto:ann@x.org` and `Ann Weber <ann@x.org>`, turns `+49 151 1234567` into
    /// `+491511234567`, and collapses repeated spaces in a name. A no-break space counts as a space.
    package static func normalised(_ text: String, _ isPhone: Bool) -> String {
        let text = withPlainSpaces(text) ?? text
        guard text.utf8.contains(where: { [0x20, 0x3A, 0x28, 0x2D, 0x2F, 0x3C].contains($0) }) else { return text }
        if text.contains("@") { return text.bareAddress }
        if text.first == "+" || text.hasPrefix("0"), text.allSatisfy({ $0.isWholeNumber || "+ -()/.".contains($0) }) {
            let digits = text.filter { $0.isWholeNumber || $0 == "+" }
            if text.first == "+" || text.contains(" ") || isPhone, (8...16).contains(digits.count) {
                return digits
            }
        }
        return text.split(separator: " ").joined(separator: " ")
    }

    /// Replaces the no-break spaces of a text. Returns nil if it has none.
    package static func withPlainSpaces(_ text: String) -> String? {
        func isNoBreak(_ scalar: Unicode.Scalar) -> Bool {
            scalar == "\u{A0}" || scalar == "\u{2007}" || scalar == "\u{202F}"
        }
        guard text.unicodeScalars.contains(where: isNoBreak) else { return nil }
        return String(String.UnicodeScalarView(text.unicodeScalars.map { isNoBreak($0) ? " " : $0 }))
    }

    /// Removes the fraction that a spreadsheet adds to a numeric id, as in `17850.0` and `17850,0`.
    package static func number(_ text: String) -> String {
        guard text.hasSuffix(".0") || text.hasSuffix(",0"), text.dropLast(2).utf8.allSatisfy({ $0 &- 0x30 < 10 }) else {
            return text
        }
        return String(text.dropLast(2))
    }
}
