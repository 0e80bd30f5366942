// What the name of a column speaks of, in the languages of shops' exports.

/// A column's name: `OrderDate`, `order_date`, `Bestelldatum` and `下单时间` all speak of an order and a time.
struct ColumnName {
    struct Concepts: OptionSet, Hashable {
        let rawValue: UInt64

        static let order = Concepts(rawValue: 1 << 0)
        /// An invoice, a receipt: one for each order, mostly.
        static let invoice = Concepts(rawValue: 1 << 1)
        static let deal = Concepts(rawValue: 1 << 2)
        static let number = Concepts(rawValue: 1 << 3)
        static let item = Concepts(rawValue: 1 << 4)
        static let customer = Concepts(rawValue: 1 << 5)
        static let login = Concepts(rawValue: 1 << 6)
        static let email = Concepts(rawValue: 1 << 7)
        static let phone = Concepts(rawValue: 1 << 8)
        static let name = Concepts(rawValue: 1 << 9)
        static let time = Concepts(rawValue: 1 << 10)
        static let created = Concepts(rawValue: 1 << 11)
        static let paid = Concepts(rawValue: 1 << 12)
        /// What happens to an order after it was placed, or to the record of it.
        static let later = Concepts(rawValue: 1 << 13)
        static let total = Concepts(rawValue: 1 << 14)
        static let amount = Concepts(rawValue: 1 << 15)
        static let price = Concepts(rawValue: 1 << 16)
        static let unit = Concepts(rawValue: 1 << 17)
        static let quantity = Concepts(rawValue: 1 << 18)
        static let shipping = Concepts(rawValue: 1 << 19)
        static let tax = Concepts(rawValue: 1 << 20)
        static let discount = Concepts(rawValue: 1 << 21)
        /// A part of a sum, or another sum than that of the order.
        static let part = Concepts(rawValue: 1 << 22)
        static let returned = Concepts(rawValue: 1 << 23)
        static let currency = Concepts(rawValue: 1 << 24)
        static let status = Concepts(rawValue: 1 << 25)
        static let zone = Concepts(rawValue: 1 << 26)
        static let cancelled = Concepts(rawValue: 1 << 27)
        /// Over the life of a customer.
        static let lifetime = Concepts(rawValue: 1 << 28)
        /// Somebody who is no buyer: who sells, or who receives the parcel.
        static let other = Concepts(rawValue: 1 << 29)
        /// What is said beside: places, notes, channels.
        static let aside = Concepts(rawValue: 1 << 34)
        /// Who buys from a business, where no person is named.
        static let company = Concepts(rawValue: 1 << 35)
        /// When somebody became a customer.
        static let joined = Concepts(rawValue: 1 << 36)
        /// What an order comes to once something went back.
        static let remaining = Concepts(rawValue: 1 << 37)
        static let test = Concepts(rawValue: 1 << 38)
        static let converted = Concepts(rawValue: 1 << 30)
        static let original = Concepts(rawValue: 1 << 31)
        static let net = Concepts(rawValue: 1 << 32)
        /// What has not happened yet when a file is written, or long before.
        static let future = Concepts(rawValue: 1 << 33)
    }

    let text: String
    /// Small letters without accents, words with blanks between them.
    let plain: String
    let concepts: Concepts

    init(_ text: String) {
        self.text = text
        plain = ColumnName.plain(text)
        // A total with its taxes is no tax.
        let (plain, isNet) = ColumnName.withoutTaxes(ColumnName.withoutDiscounts(ColumnName.tidied(plain)))
        let bytes = Array(plain.utf8)
        var found: Concepts = isNet ? .net : []
        for (concept, stems) in Vocabulary.concepts {
            if stems.contains(where: { $0.stands(in: bytes) }) { found.insert(concept) }
        }
        concepts = found
    }

    /// What might be done, and was not: `Refundable`, `Cancellation insurance`, `Free cancellation until`.
    var isOption: Bool { ColumnName.options.contains(where: plain.contains) }

    private static let options = [
        "refundable", "cancelable", "cancellable", "returnable", "insurance", "until", "policy", "erstattbar",
        "stornierbar",
        "versicherung", "remboursable", "reembolsable", "rimborsabile",
    ]

    var isOfDelivery: Bool { has(.shipping) || plain.contains("fulfil") }

    /// It says more than is understood: `Purchase month`, `Customer age`.
    var hasUnknownWord: Bool {
        let bytes = Array(plain.utf8)
        let known = Vocabulary.allStems.compactMap { $0.range(in: bytes) }
        return bytes.split(separator: 0x20).contains { word in
            word.count > 2 && !Vocabulary.fillers.contains(String(decoding: word, as: UTF8.self))
                && !known.contains { $0.overlaps(word.indices) }
        }
    }

    func has(_ concept: Concepts) -> Bool { concepts.contains(concept) }
    func hasAll(_ some: Concepts) -> Bool { concepts.isSuperset(of: some) }
    func hasAny(_ some: Concepts) -> Bool { !concepts.isDisjoint(with: some) }

    /// Taxes in words that are written together, or behind them.
    private static func tidied(_ plain: String) -> String {
        if plain.utf8.allSatisfy({ $0 < 0x80 }) && !plain.contains("mw st") && !plain.contains("inclu") { return plain }
        var plain = plain.replacing("mw st", with: "mwst")
        for (written, meant) in together { plain = plain.replacing(written, with: meant) }
        return plain
    }

    private static let together = [
        ("不含税", " ex tax"), ("未税", " ex tax"), ("含税", " incl tax"), ("税抜", " ex tax"), ("税別", " ex tax"),
        ("税込", " incl tax"),
        ("부가세포함", " incl tax"), ("부가세별도", " ex tax"), ("с ндс", "incl tax"), ("без ндс", "ex tax"),
        ("iva inclusa", "incl tax"), ("iva incluido", "incl tax"), ("iva incluida", "incl tax"),
        ("iva incluso", "incl tax"),
        ("iva esclusa", "ex tax"), ("iva excluido", "ex tax"),
    ]

    /// A sum before its discount, or after it, is no discount.
    private static func withoutDiscounts(_ plain: String) -> String {
        guard plain.contains("discount") else { return plain }
        let one = plain.replacing("discounts", with: "discount")
        if one.contains("before discount") { return one.replacing("before discount", with: "subtotal") }
        return one == "after discount" ? "total" : plain
    }

    private static func withoutTaxes(_ plain: String) -> (plain: String, isNet: Bool) {
        var words = plain.split(separator: " ").map(String.init)
        guard let tax = words.lastIndex(where: taxes.contains), tax > 0 else { return (plain, false) }
        let isNet = without.contains(words[tax - 1])
        guard isNet || with.contains(words[tax - 1]) else { return (plain, false) }
        words.removeSubrange((tax - 1)...tax)
        return (words.joined(separator: " "), isNet)
    }

    private static let taxes: Set<String> = ["tax", "taxes", "vat", "mwst", "ust", "tva", "iva", "gst", "btw", "moms"]
    private static let with: Set<String> = [
        "inc", "incl", "including", "inkl", "with", "mit", "avec", "con", "plus", "z", "s",
    ]
    private static let without: Set<String> = [
        "ex", "exc", "excl", "excluding", "exkl", "without", "ohne", "hors", "sin", "before", "zzgl", "bez",
    ]

    /// `OrderID (EUR)` is `order id eur`.
    static func plain(_ text: String) -> String {
        var plain = ""
        var before: Character = " "
        for character in text.lazy.map(narrow) {
            if character.isLetter || character.isNumber || character == "#" {
                let isNewWord =
                    character.isUppercase && before.isLowercase
                    // 구매자ID
                    || character.isASCII && character.isLetter && before.isLetter && !before.isCased
                if isNewWord { plain.append(" ") }
                plain += ColumnName.accents[Character(character.lowercased())] ?? character.lowercased()
            } else if before.isLetter || before.isNumber || before == "#" {
                plain.append(" ")
            }
            before = character
        }
        while plain.last == " " { plain.removeLast() }
        return plain
    }

    /// ＩＤ is typed so in China and Japan.
    private static func narrow(_ character: Character) -> Character {
        guard let wide = character.unicodeScalars.first?.value, (0xFF01...0xFF5E).contains(wide) else {
            return character
        }
        return Character(Unicode.Scalar(UInt8(wide - 0xFEE0)))
    }

    private static let accents: [Character: String] = {
        let groups = [
            // Of Greek and Vietnamese too.
            "α": "ά", "ε": "έ", "η": "ή", "ι": "ίϊΐ", "ο": "ό", "υ": "ύϋΰ", "ω": "ώ", "σ": "ς",
            "a": "äáàâãåąăảạấầẩẫậắằẳẵặ", "c": "çćč", "d": "ďđ", "e": "éèêëęěẻẽẹếềểễệ", "g": "ğ", "i": "íìîïıi̇ỉĩị",
            "l": "łľ", "n": "ñńň",
            "o": "öóòôõøőỏọốồổỗộơớờởỡợ", "r": "ř", "s": "śšşș", "ss": "ß", "t": "ťțţ", "u": "üúùûůűủũụưứừửữự",
            "y": "ýÿỳỷỹỵ", "z": "źżž",
            "ae": "æ", "oe": "œ",
        ]
        return Dictionary(uniqueKeysWithValues: groups.flatMap { plain, letters in letters.map { ($0, plain) } })
    }()
}
