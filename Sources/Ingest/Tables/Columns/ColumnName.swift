// Recognises the concepts in a column name, such as "order" or "time", in the languages that shop exports use.
import Model

/// A column name and its concepts. For example, `OrderDate`, `order_date`, `Bestelldatum` and `下单时间` all refer to an
/// order and a time.
package struct ColumnName {
    package struct Concepts: OptionSet, Hashable {
        package let rawValue: UInt64

        package init(rawValue: UInt64) { self.rawValue = rawValue }

        package static let order = Concepts(rawValue: 1 << 0)
        /// An invoice or a receipt. There is usually one per order.
        package static let invoice = Concepts(rawValue: 1 << 1)
        /// Another word for a sale, such as transaction, deal, booking or payment.
        package static let transaction = Concepts(rawValue: 1 << 2)
        /// An identifier, such as `id`, `no` or `code`.
        package static let number = Concepts(rawValue: 1 << 3)
        package static let item = Concepts(rawValue: 1 << 4)
        package static let customer = Concepts(rawValue: 1 << 5)
        package static let login = Concepts(rawValue: 1 << 6)
        package static let email = Concepts(rawValue: 1 << 7)
        package static let phone = Concepts(rawValue: 1 << 8)
        package static let name = Concepts(rawValue: 1 << 9)
        package static let time = Concepts(rawValue: 1 << 10)
        package static let created = Concepts(rawValue: 1 << 11)
        package static let paid = Concepts(rawValue: 1 << 12)
        /// Something that happens to an order, or to its record, after it was placed.
        package static let laterEvent = Concepts(rawValue: 1 << 13)
        package static let total = Concepts(rawValue: 1 << 14)
        package static let amount = Concepts(rawValue: 1 << 15)
        package static let price = Concepts(rawValue: 1 << 16)
        package static let unit = Concepts(rawValue: 1 << 17)
        package static let quantity = Concepts(rawValue: 1 << 18)
        package static let shipping = Concepts(rawValue: 1 << 19)
        package static let tax = Concepts(rawValue: 1 << 20)
        package static let discount = Concepts(rawValue: 1 << 21)
        /// A component of the total, or an amount other than the order total.
        package static let otherAmount = Concepts(rawValue: 1 << 22)
        package static let returned = Concepts(rawValue: 1 << 23)
        package static let currency = Concepts(rawValue: 1 << 24)
        package static let status = Concepts(rawValue: 1 << 25)
        package static let zone = Concepts(rawValue: 1 << 26)
        package static let cancelled = Concepts(rawValue: 1 << 27)
        /// An aggregate over a customer's lifetime.
        package static let lifetime = Concepts(rawValue: 1 << 28)
        /// A person other than the buyer, such as the seller or the recipient.
        package static let otherParty = Concepts(rawValue: 1 << 29)
        /// Incidental information, such as addresses, notes and channels.
        package static let incidental = Concepts(rawValue: 1 << 34)
        /// A company. In business sales, the company is the customer if no person is named.
        package static let company = Concepts(rawValue: 1 << 35)
        /// The date on which the customer signed up.
        package static let signUp = Concepts(rawValue: 1 << 36)
        /// The order total after refunds.
        package static let remaining = Concepts(rawValue: 1 << 37)
        package static let test = Concepts(rawValue: 1 << 38)
        /// A value that was converted to another currency.
        package static let converted = Concepts(rawValue: 1 << 30)
        /// An original value, such as the order that a refund refers to or the price before discounts.
        package static let original = Concepts(rawValue: 1 << 31)
        package static let net = Concepts(rawValue: 1 << 32)
        /// A date that may be later than the export, such as a due date, or far earlier, such as a date of birth.
        package static let dueOrBirthDate = Concepts(rawValue: 1 << 33)

        /// The concepts that name a sum of money.
        package static let money: Concepts = [.amount, .total, .price, .paid]
    }

    package let text: String
    /// The name in lower case, without accents, and with spaces between words.
    package let normalised: String
    package fileprivate(set) var concepts: Concepts
    /// True if the name of a table's column merely contains a known name, as `Budget amount` and `Workorder date` do.
    package fileprivate(set) var isQualified = false

    package init(_ text: String) {
        self.text = text
        normalised = ColumnName.normalised(text)
        // A name such as `Total incl tax` refers to a total, not to a tax.
        let (normalised, isNet) = ColumnName.withoutTaxes(
            ColumnName.withoutDiscounts(ColumnName.withStandardTaxWords(normalised)))
        let bytes = Array(normalised.utf8)
        var found: Concepts = isNet ? .net : []
        for (concept, stems) in Vocabulary.concepts {
            if stems.contains(where: { $0.occurs(in: bytes) }) { found.insert(concept) }
        }
        concepts = found
    }

    /// True if the name describes a possibility rather than something that happened, as in `Refundable`, `Cancellation
    /// insurance` or `Free cancellation until`.
    package var isHypothetical: Bool { ColumnName.hypotheticalWords.contains(where: normalised.contains) }

    private static let hypotheticalWords = [
        "refundable", "cancelable", "cancellable", "returnable", "insurance", "until", "policy", "erstattbar",
        "stornierbar",
        "versicherung", "remboursable", "reembolsable", "rimborsabile",
    ]

    /// True for a name such as `Type` or `交易类型`.
    package var isType: Bool { ["typ", "tipo", "soort", "类型"].contains(where: normalised.contains) }

    /// True if the name has a percent sign, or a word such as "percent" or "rate".
    package var mentionsRate: Bool { text.contains("%") || mentions(ColumnName.rateWords) }

    private static let rateWords = Vocabulary.stems("percent, prozent, pourcent, porcent, pct, =rate, 比例, 折扣率")

    /// True for a name such as `Discounted price`, whose column holds a unit price and not a discount.
    package var isDiscountedPrice: Bool {
        ["discounted price", "price after discount", "price after discounts"].contains(
            normalised.replacing("unit ", with: ""))
    }

    /// True for a name that usually means what the shop paid, although it may be a table's only amount.
    package var isCost: Bool { mentions(ColumnName.costWords) }

    private static let costWords = Vocabulary.stems("=custo, =costo, =coste, =cout, =cogs, 成本, 原価")

    package var isIrrelevantNumber: Bool { mentions(Vocabulary.irrelevantNumbers) }

    package var refersToDelivery: Bool { has(.shipping) || normalised.contains("fulfil") }

    /// True if the name has a word that is not in the vocabulary, as in `Purchase month` or `Customer age`.
    package var hasUnknownWord: Bool { hasWord { word, known in !known.contains { $0.overlaps(word) } } }

    /// True if a word does not begin with a known stem. A remark in brackets, a currency and a time zone do not count.
    fileprivate var hasQualifier: Bool {
        let words = ColumnName.normalised(String(text.prefix { !"(（[".contains($0) })).split(separator: " ").filter {
            Currencies.exponent($0.uppercased()) == nil && !ColumnName.neutralWords.contains($0)
        }
        let core = ColumnName(ColumnName.withoutTaxes(words.joined(separator: " ")).normalised)
        return core.hasWord { word, known in !known.contains { $0.contains(word.lowerBound) } }
    }

    private static let neutralWords: Set<Substring> = ["and", "und", "local", "est", "pst", "cet", "cst", "jst"]

    /// Returns whether a word of the name passes the test, which gets its range and those of all known stems.
    private func hasWord(where test: (Range<Int>, [Range<Int>]) -> Bool) -> Bool {
        let bytes = Array(normalised.utf8)
        let known = Vocabulary.allStems.compactMap { $0.range(in: bytes) }
        return bytes.split(separator: 0x20).contains { word in
            word.count > 2 && !Vocabulary.fillers.contains(String(decoding: word, as: UTF8.self))
                && test(word.indices, known)
        }
    }

    package func mentions(_ stems: [Vocabulary.Stem]) -> Bool {
        let bytes = Array(normalised.utf8)
        return stems.contains { $0.occurs(in: bytes) }
    }
    package func has(_ concept: Concepts) -> Bool { concepts.contains(concept) }
    package func hasAll(_ wanted: Concepts) -> Bool { concepts.isSuperset(of: wanted) }
    package func hasAny(_ wanted: Concepts) -> Bool { !concepts.isDisjoint(with: wanted) }

    /// Normalises tax qualifiers to `incl tax` or `ex tax`. This covers qualifiers that are part of a compound word or
    /// that follow the word for tax.
    private static func withStandardTaxWords(_ normalised: String) -> String {
        if normalised.utf8.allSatisfy({ $0 < 0x80 }) && !normalised.contains("mw st") && !normalised.contains("inclu") {
            return normalised
        }
        var normalised = normalised.replacing("mw st", with: "mwst")
        for (spelling, replacement) in taxQualifiers { normalised = normalised.replacing(spelling, with: replacement) }
        return normalised
    }

    private static let taxQualifiers = [
        ("不含税", " ex tax"), ("未税", " ex tax"), ("含税", " incl tax"), ("税抜", " ex tax"), ("税別", " ex tax"),
        ("税込", " incl tax"),
        ("부가세포함", " incl tax"), ("부가세별도", " ex tax"), ("с ндс", "incl tax"), ("без ндс", "ex tax"),
        ("iva inclusa", "incl tax"), ("iva incluido", "incl tax"), ("iva incluida", "incl tax"),
        ("iva incluso", "incl tax"),
        ("iva esclusa", "ex tax"), ("iva excluido", "ex tax"),
    ]

    /// Replaces "before discount" with "subtotal", and the whole name "after discount" with "total", because such a
    /// column does not hold a discount.
    private static func withoutDiscounts(_ normalised: String) -> String {
        guard normalised.contains("discount") else { return normalised }
        let singular = normalised.replacing("discounts", with: "discount")
        if singular.contains("before discount") { return singular.replacing("before discount", with: "subtotal") }
        return singular == "after discount" ? "total" : normalised
    }

    private static func withoutTaxes(_ normalised: String) -> (normalised: String, isNet: Bool) {
        var words = normalised.split(separator: " ").map(String.init)
        guard let tax = words.lastIndex(where: taxes.contains), tax > 0 else { return (normalised, false) }
        let isNet = excludingWords.contains(words[tax - 1])
        guard isNet || includingWords.contains(words[tax - 1]) else { return (normalised, false) }
        words.removeSubrange((tax - 1)...tax)
        return (words.joined(separator: " "), isNet)
    }

    private static let taxes: Set<String> = ["tax", "taxes", "vat", "mwst", "ust", "tva", "iva", "gst", "btw", "moms"]
    private static let includingWords: Set<String> = [
        "inc", "incl", "including", "inkl", "with", "mit", "avec", "con", "plus", "z", "s",
    ]
    private static let excludingWords: Set<String> = [
        "ex", "exc", "excl", "excluding", "exkl", "without", "ohne", "hors", "sin", "before", "zzgl", "bez",
    ]

    /// Normalises a name. For example, `OrderID (EUR)` becomes `order id eur`.
    package static func normalised(_ text: String) -> String {
        var normalised = ""
        var previous: Character = " "
        for character in text.lazy.map(\.halfWidth) {
            if character.isLetter || character.isNumber || character == "#" {
                let isNewWord =
                    character.isUppercase && previous.isLowercase
                    // A Latin letter after an uncased script starts a new word, as in 구매자ID.
                    || character.isASCII && character.isLetter && previous.isLetter && !previous.isCased
                if isNewWord { normalised.append(" ") }
                normalised += ColumnName.accents[Character(character.lowercased())] ?? character.lowercased()
            } else if previous.isLetter || previous.isNumber || previous == "#" {
                normalised.append(" ")
            }
            previous = character
        }
        while normalised.last == " " { normalised.removeLast() }
        return normalised
    }

    private static let accents: [Character: String] = {
        let groups = [
            // The table also covers Greek and Vietnamese.
            "α": "ά", "ε": "έ", "η": "ή", "ι": "ίϊΐ", "ο": "ό", "υ": "ύϋΰ", "ω": "ώ", "σ": "ς",
            "a": "äáàâãåąăảạấầẩẫậắằẳẵặ", "c": "çćč", "d": "ďđ", "e": "éèêëęěẻẽẹếềểễệ", "g": "ğ", "i": "íìîïıi̇ỉĩị",
            "l": "łľ", "n": "ñńň",
            "o": "öóòôõøőỏọốồổỗộơớờởỡợ", "r": "ř", "s": "śšşș", "ss": "ß", "t": "ťțţ", "u": "üúùûůűủũụưứừửữự",
            "y": "ýÿỳỷỹỵ", "z": "źżž",
            "ae": "æ", "oe": "œ",
        ]
        return Dictionary(
            uniqueKeysWithValues: groups.flatMap { normalised, letters in letters.map { ($0, normalised) } })
    }()
}

extension [ColumnName] {
    /// Reads a header. A name such as `Backorder date` or `Preorder amount` has no role if another column gives the same
    /// fact for the order itself. A table that has only such names lists preorders, and they keep their meaning.
    package init(header: [String]) {
        let all = header.map(ColumnName.init)
        let (sale, own): (ColumnName.Concepts, _) = (
            [.order, .invoice, .transaction], all.filter { !$0.mentions(Vocabulary.otherOrders) }
        )
        self = all.map { name in
            var name = name
            name.isQualified = name.hasQualifier
            // A customer's `Last order date` still shows that the table lists customers.
            guard name.mentions(Vocabulary.otherOrders), !name.has(.lifetime) else { return name }
            let allowed = name.concepts.union(sale).union([.total, .amount, .created, .number])
            let facts = name.concepts.subtracting(sale)
            let hasRival = own.contains {
                $0.concepts.isSubset(of: allowed)
                    && ($0.hasAny(facts)
                        || facts.isSubset(of: .number) && $0.hasAny(sale) && $0.concepts.isSubset(of: sale))
            }
            if hasRival { name.concepts = .incidental }
            return name
        }
    }
}

extension [ColumnName] {
    /// Returns the column with exactly this name or, failing that, one that differs only in case and punctuation.
    package func index(named requested: String) -> Int? {
        let normalisedName = ColumnName.normalised(requested)
        return firstIndex { $0.text == requested } ?? firstIndex { $0.normalised == normalisedName }
    }
}
