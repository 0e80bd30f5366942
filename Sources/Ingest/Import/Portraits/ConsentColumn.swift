// Reads one column that says whether customers may be contacted. It counts the distinct values for the report, and
// never guesses what one of them means.
import Guesser
import Model
import Tables

final class ConsentColumn {
    let index: Int
    private let table: Table
    private let polarity: ConsentHeader.Polarity
    /// Leaving a box at the checkout unticked is no refusal.
    private let isCheckoutBox: Bool
    private let choices: ImportChoices
    /// One parser for each order in which the day and the month may be written.
    private let timeParsers: [TimeParser]
    /// The meaning is nil if the value is not understood.
    private var values: [String: (meaning: ConsentMeaning?, rows: Int)] = [:]

    private static let anyDate = "a date"
    private static let maxListedValues = 20
    private var header: String { table.columns[index].text }

    init(_ index: Int, of name: String, in columns: StandardColumns, _ choices: ImportChoices, _ times: [TimeParser]) {
        self.index = index
        self.choices = choices
        table = columns.table
        timeParsers = times
        let found = ConsentHeader(table.columns[index].text).polarity
        let isNamedAfterConsent = columns.namedSources(of: name).contains(.cell(index))
        polarity = found == .unclear && isNamedAfterConsent ? .optIn : found
        isCheckoutBox = columns.roles != nil && table.columns[index].normalised.hasSuffix("accepts marketing")
    }

    var isOptOut: Bool { polarity == .optOut }

    /// Returns the meaning of the row's value. `time` is set if that value is a usable date.
    func statement(_ row: Row, isCounted: Bool = false) -> (meaning: ConsentMeaning?, time: Int64?) {
        var value = row.text(index)
        var time: Int64?
        if ["0000-00-00", "0001-01-01", "1900-01-01", "1970-01-01", "9999-12-31"].contains(where: value.hasPrefix) {
            value = ""
        } else if row[index].count > 4, CellTime(row[index]) ?? CellTime(number: row[index]) != nil {
            value = ConsentColumn.anyDate
            time = timeParsers.compactMap { $0.parse(row, index, nil)?.latest }.filter { $0 > Limits.earliestTime }
                .max()
        } else if row[index].contains(0x40) {
            value = "an address"
        }
        var entry = values[value] ?? (meaning(of: value), 0)
        if isCounted { entry.rows += 1 }
        values[value] = entry
        return (entry.meaning, time)
    }

    /// Returns true if the row's value is a double opt-in that has not been confirmed.
    func isUnconfirmed(_ row: Row) -> Bool { hasUnconfirmed && isUnconfirmed(row.text(index)) }

    private func isUnconfirmed(_ value: String) -> Bool {
        ["pending", "unconfirmed"].contains(ConsentHeader.compact(value)) && meaning(of: value) == .nothing
    }

    /// True if the column tells unconfirmed opt-ins apart, so that its grants are confirmed ones.
    private(set) lazy var hasUnconfirmed = table.profiles[index].valueCounts.keys.contains { isUnconfirmed($0) }

    // MARK: Meanings

    private func meaning(of value: String) -> ConsentMeaning? {
        func chosen(_ entry: String) -> ConsentMeaning? { choices.consentValues[ImportChoices.consentKey(entry)] }
        if let meaning = chosen("\(header)=\(value)") { return meaning }
        if ["", "null", "\\n", "n/a", "nan", "nat"].contains(value.lowercased()) { return .nothing }
        // A value without a column settles only what is unknown. Otherwise `--grants yes` would invert an opt-out.
        return chosen("\(header)=*") ?? knownMeaning(of: value) ?? chosen(value)
    }

    private func knownMeaning(of value: String) -> ConsentMeaning? {
        let word = ConsentHeader.compact(value)
        if let isYes = ConsentHeader.yesOrNo(value, beside: Array(table.profiles[index].valueCounts.keys)) {
            switch polarity {
            case .optIn: return isYes ? .grant : isCheckoutBox ? .nothing : .refusal
            // Somebody who has not opted out has not thereby agreed.
            case .optOut: return isYes ? .refusal : .nothing
            case .unclear: return nil
            }
        }
        if ConsentColumn.refusals.contains(word) { return .refusal }
        if ConsentColumn.subscriptions.contains(word) { return .grant }
        if isOptOut {
            return value == ConsentColumn.anyDate ? .refusal : ["-", "[]", "None"].contains(value) ? .nothing : nil
        }
        if polarity == .optIn && ConsentColumn.grants.contains(word) { return .grant }
        return ConsentColumn.undecided.contains(word) ? .nothing : nil
    }

    private static let subscriptions = ConsentHeader.list(
        """
        subscribed, opt in, opted in, implied, angemeldet, abonniert, abonne, inscrit, suscrito, iscritto, inscrito, \
        aangemeld, ingeschreven, подписан, 订阅, 已订阅, 訂閱, 已訂閱, 購読, 수신, 수신동의
        """)
    /// Under an opt-out header, these words could also confirm the opt-out.
    private static let grants = ConsentHeader.list(
        """
        granted, given, accepted, accept, agreed, agree, allowed, consented, confirmed, erteilt, zugestimmt, accepte, \
        aceptado, accettato, aceito, согласен, 同意, 已同意, 接受, 希望する, 受け取る, 許可, 동의
        """)
    private static let refusals = ConsentHeader.list(
        """
        unsubscribed, unsubscribe, not subscribed, opt out, opted out, denied, declined, decline, refused, rejected, \
        withdrawn, revoked, disagree, not given, not allowed, no consent, do not contact, suppressed, complained, \
        redacted, abgemeldet, abbestellt, abgelehnt, widerrufen, widersprochen, refuse, desabonne, desinscrit, rechazado, \
        baja, dado de baja, rifiutato, revocato, disiscritto, recusado, descadastrado, afgemeld, uitgeschreven, geweigerd, \
        wypisany, отказ, отписан, отписался, не согласен, 拒绝, 拒絕, 已拒绝, 不同意, 未订阅, 退订, 已退订, 退訂, 已退訂, 取消订阅, \
        希望しない, 受け取らない, 拒否, 配信停止, 거부, 수신거부, 미동의, 비동의
        """)
    private static let undecided = ConsentHeader.list(
        "pending, unconfirmed, unknown, not set, not asked, never subscribed, invalid, unbekannt, 未知, 未設定")

    // MARK: Reporting

    /// The report's lines about this column.
    var report: String {
        let counted = values.filter { $0.value.rows > 0 }.sorted { ($1.value.rows, $0.key) < ($0.value.rows, $1.key) }
        var text = "    '\(header)' in \(table.name)\(isOptOut ? ", an opt-out column" : "")\n"
        for (value, entry) in counted.prefix(ColumnProfile.maxDistinctValues) {
            let name = value.isEmpty ? "empty" : value == ConsentColumn.anyDate ? value : "'\(value.prefix(64))'"
            let meaning = isUnconfirmed(value) ? "not confirmed" : entry.meaning?.text ?? "not understood"
            text += "      \(name) in \(entry.rows.counted("row")): \(meaning)\n"
        }
        let more = counted.count - ColumnProfile.maxDistinctValues
        return text + (more > 0 ? "      and \(more.counted("other value"))\n" : "")
    }

    /// The error for the values that are not understood, if there are any.
    var unknownValues: Refusal? {
        let unknown = values.filter { $0.value.meaning == nil && $0.value.rows > 0 }.sorted { $0.key < $1.key }
            .prefix(ConsentColumn.maxListedValues)
        guard let first = unknown.first else { return nil }
        func entry(_ value: String) -> String { "\(header)=\(value)".replacing(",", with: " ") }
        let list = unknown.map { "'\($0.key)' (\($0.value.rows.counted("row")))" }.joined(separator: ", ")
        return Refusal(
            "\(table.name): who may be contacted? In '\(header)', the meaning of \(list) is not known. List each value under "
                + "--refusals, --grants or --undecided, separated by commas, as in --refusals \(entry(first.key).shellQuoted). "
                + "If the column is not about consent, pass --undecided \(entry("*").shellQuoted)",
            asking: unknown.map { value, _ in
                Question(
                    option: "consent \(entry(value))", text: "What does '\(value)' in '\(header)' say about consent?",
                    choices: ConsentMeaning.allCases.map {
                        Question.Choice(name: $0.text, detail: "", options: [$0.rawValue: entry(value)])
                    }
                ).about(table, column: header, example: value)
            })
    }
}

extension StandardColumns {
    /// Returns all columns that say something about the consent `name`. A `chosen` column replaces those that grant it,
    /// but not the opt-out columns.
    func consentColumns(of name: String, chosen: [Int]? = nil) -> [Int] {
        let own = ConsentHeader(name)
        let named = namedSources(of: name).flatMap(\.columns)
        return table.columns.indices.filter { column in
            let profile = table.profiles[column]
            if chosen?.contains(column) == true { return true }
            let header = ConsentHeader(table.columns[column].text, values: profile)
            // A spreadsheet's time of an opt-out, such as 45123.53, looks like an amount.
            if profile.isMoney && header.polarity != .optOut { return false }
            if named.contains(column) { return chosen == nil }
            guard header.isRecognised || profile.hasUnsubscribes else { return false }
            if header.polarity == .optIn && !profile.hasUnsubscribes {
                return chosen == nil && name == "marketing" && header.coversEmail && !profile.isEmail
            }
            if !own.coversEmail { return header.otherChannels.contains(where: own.otherChannels.contains) }
            return header.coversEmail && own.polarity == .optIn
                || table.columns[column].normalised.contains(ColumnName.normalised(name))
        }
    }
}
