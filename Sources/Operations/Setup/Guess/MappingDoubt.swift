// What a sample leaves open about a topic's records. At a terminal, a doubt with choices is a question. Any other is a
// warning, with the line that settles it.
import Intake
import Model
import Settings
import Tables

package struct MappingDoubt {
    package typealias Choice = (name: String, detail: String, answer: (inout MappingAnswers) -> Void)

    /// The word with which a user comes back to this doubt.
    package let name: String
    package let finding: String
    /// What the draft assumes, and when to use `line` instead.
    let advice: String
    var line: String?
    package var question = ""
    package var choices: [Choice] = []
    package var suggestion: String?
    package var isAnswered = false

    /// The name of the doubt about the table of kinds and statuses, which one answer settles as a whole.
    package static let meanings = "meanings"

    package var isQuestion: Bool { name == Self.meanings || !choices.isEmpty }

    var remark: String { "\(finding) \(advice)" }
}

extension MappingGuess {
    func doubts(currency: String) -> [MappingDoubt] {
        [
            meaningsDoubt, scaleDoubt, centsDoubt(currency), repeatsDoubt, deletionDoubt, anonymityDoubt,
            confirmationDoubt, refundsDoubt, timeDoubt, amountDoubt, customerDoubt, unreadFieldsDoubt,
        ].compactMap(\.self)
    }

    private var rules: MappingRules { MappingRules(self) { MappingText.amount($0, self, namesUnit: false) } }

    /// Returns the lines that the mapping would have with another answer, and does not have now.
    private func changedLines(_ answer: (inout MappingAnswers) -> Void) -> String {
        var other = self
        answer(&other.answers)
        let present = Set(MappingText(self, zone: .utc).lines)
        return MappingText(other, zone: .utc).lines.filter { !present.contains($0) && $0 != "fields:" }
            .map { $0.drop { $0 == " " } }.joined(separator: "\n")
    }

    private static func listing(_ texts: [String]) -> String {
        texts.prefix(12).joined(separator: ", ") + (texts.count > 12 ? " and \(texts.count - 12) more" : "")
    }

    // MARK: Questions

    private var meaningsDoubt: MappingDoubt? {
        let listed = listedKinds
        let unknown = listed.filter { $0.stage == nil }
        guard areKindsGuessed || areStatusesGuessed || !unknown.isEmpty,
            let example = unknown.first ?? listed.first(where: { $0.stage == .placed }) ?? listed.last ?? kinds.first
        else { return nil }
        let readings = RecordKind.Meaning.allCases.compactMap { meaning -> String? in
            let labels = listed.filter { $0.meaning == meaning }.map(\.label)
            return labels.isEmpty ? nil : "\(Self.listing(labels)) as '\(meaning.rawValue)'"
        }
        let column = rules.fitsStatusField ? example.path : nil
        let line =
            column.map {
                "status: { at: \(YAMLText.word($0)), counts: [\(YAMLText.value(example.value))], gone: [], pending: [] }"
            }
            ?? rules.line(for: example, meaning: alternative(to: example))
        return MappingDoubt(
            name: MappingDoubt.meanings,
            finding: "rfmd has guessed what the records mean, and reads \(readings.joined(separator: "; ")).",
            advice: (listed.contains { $0.meaning == .unknown } ? "An unknown record becomes a dead letter. " : "")
                + (column != nil
                    ? "List each value in the input's fields, as in:"
                    : "To change a meaning, put an entry like this first in the input's events:"),
            line: line, isAnswered: listed.allSatisfy { answers.meanings[$0.key] != nil })
    }

    /// A lone kind that plainly names an order or a click leaves no doubt.
    private var areKindsGuessed: Bool {
        if kinds.count > 1 || fields.orders.first?.isBasketID == true { return true }
        if namesKinds { return format != nil }
        // Only the topic's name and the fields say what these records are.
        let isPlain = kinds.allSatisfy { $0.stage != .unpaid && [.order, .click, .status].contains($0.meaning) }
        return !isPlain || fields.orders.isEmpty && !countingRows.isEmpty
    }

    /// Statuses such as `paid` and `cancelled` leave no doubt, unless one order has two that disagree.
    private var areStatusesGuessed: Bool {
        let isAmbiguous = statuses.contains { column in
            column.values.filter { !$0.rows.isEmpty }.contains { value in
                value.meaning == .refund || value.stage == .partlyRefunded && returned == nil
                    || column.decides && value.isAmbiguous
            }
        }
        let done = statuses.filter { !$0.decides && $0.field.isOrderStatus }.flatMap(\.values).filter {
            $0.stage == .paid || $0.stage == .fulfilled
        }
        return isAmbiguous || !Set(rows(meaning: .unpaid)).isDisjoint(with: done.flatMap(\.rows))
    }

    /// The meaning that a kind is most likely to have if the guess is wrong.
    private func alternative(to kind: RecordKind) -> RecordKind.Meaning {
        if kind.stage == .placed { return kind.meaning == .order ? .unpaid : .order }
        if kind.stage != nil { return kind.meaning == .skip ? .click : .skip }
        if hasAmount(kind.rows) && fields.orders.occur(in: kind.rows) { return .order }
        return fields.identities.occur(in: kind.rows) ? .click : .skip
    }

    private var scaleDoubt: MappingDoubt? {
        guard let amount = allAmounts.first(where: \.field.isBinary) else { return nil }
        let examples = amount.field.values.sorted { $0.key < $1.key }.prefix(3).map(\.value)
        return MappingDoubt(
            name: "decimals",
            finding: "The amounts at \(amount.field.path) are base64 decimals, and no schema gives their scale.",
            advice:
                "rfmd assumes two decimal places. If the column has another number, change it in each field like this:",
            line: "amount: \(MappingText.amount(amount, self, namesUnit: false))",
            question: "How many decimal places has the column?",
            choices: [1, 2, 3, 4, 5, 6, 0].map { scale in
                let values = examples.compactMap { $0.binaryDecimal(scale: scale) }.joined(separator: ", ")
                return ("\(scale)", "the first amounts are \(values)", { $0.scale = scale })
            }, isAnswered: answers.scale != nil)
    }

    private func centsDoubt(_ currency: String) -> MappingDoubt? {
        let code = fields.currencies.first?.example?.uppercased() ?? currency
        guard let exponent = Currencies.exponent(code) ?? Currencies.exponent(currency), exponent > 0,
            // An order with decimals shows that a whole refund is no number of cents.
            case let candidates = fields.amounts.isEmpty || fields.amounts.contains(where: { $0.field.isWhole })
                ? allAmounts : [],
            let amount = candidates.first(where: { $0.field.isWhole && !$0.field.isInMinorUnits && !$0.field.isFlag })
        else { return nil }
        let values = amount.field.values.values.compactMap { Int64($0.text) }.filter { $0 > 0 }.sorted()
        // In cents, amounts of two digits would buy nothing.
        guard values.last ?? 0 >= 100, case let typical = values[values.count / 2] else { return nil }
        let inCents = ByteBuffer.text { $0.appendDecimal(typical, places: exponent) }
        return MappingDoubt(
            name: "cents", finding: "Every amount at \(amount.field.path) is a whole number, such as \(typical).",
            advice: "rfmd does not take them for cents. If they are, read each amount in the input like this:",
            line: changedLines { $0.isInCents = true },
            question: "Are the amounts in cents?",
            choices: [
                ("yes", "\(typical) is \(inCents)", { $0.isInCents = true }),
                ("no", "\(typical) is \(typical)", { $0.isInCents = false }),
            ], isAnswered: answers.isInCents != nil)
    }

    private var repeatsDoubt: MappingDoubt? {
        guard let rows = conflicts.first ?? (hasTimeOfOrder ? nil : revisions.first),
            let order = fields.orders.value(in: rows[0])
        else { return nil }
        // A record that says when or how it has changed is an update.
        let isDated =
            isTable || updated.map { [$0].vary(in: rows) } == true
            || kinds.contains { $0.stage == .changed && $0.path != nil }
        guard !isDated || repeats == .lines || answers.repeats != nil else { return nil }
        var other = self
        other.answers.repeats = repeats == .lines ? .updates : .lines
        let assumption =
            [.lines: "adds them up as its lines", .updates: "counts the latest", .copies: "counts the first"][repeats]
            ?? ""
        return MappingDoubt(
            name: "repeats", finding: "Some orders, such as \(order.text), have several records that differ.",
            advice:
                "rfmd \(assumption). If they are the order's \(other.repeats.rawValue), give the input these events instead:",
            line: (["events:"] + other.rules.lines.map { "  \($0)" }).joined(separator: "\n"),
            question: "What are these records?",
            choices: [
                ("lines", "their amounts add up", { $0.repeats = .lines }),
                ("updates", "the latest one counts", { $0.repeats = .updates }),
                ("copies", "the first one counts", { $0.repeats = .copies }),
            ], suggestion: repeats.rawValue, isAnswered: answers.repeats != nil)
    }

    private var deletionDoubt: MappingDoubt? {
        let marked = table.rows.filter { row in deletionMarks.contains { $0.values[row]?.isSet == true } }
        guard let mark = deletionMarks.first(where: { field in marked.contains { field.values[$0]?.isSet == true } })
        else { return nil }
        let count = fields.orders.isEmpty ? marked.count : fields.orders.groups(of: marked).count
        return MappingDoubt(
            name: "deleted", finding: "\(mark.path) marks \(count.counted("order")) as deleted.",
            advice:
                "rfmd does not count them. If the mark only hides an order, as from the buyer's own list, use this line in the input:",
            line: "deleted: []", question: "Does the mark cancel an order?",
            choices: [
                ("yes", "a marked order does not count", { $0.deletionCancels = true }),
                ("no", "the order is only hidden or archived", { $0.deletionCancels = false }),
            ], isAnswered: answers.deletionCancels != nil)
    }

    private var anonymityDoubt: MappingDoubt? {
        let rows = countingRows
        // Another record of the order may name its customer.
        let histories = fields.orders.isEmpty ? rows.map { [$0] } : fields.orders.groups(of: table.rows)
        let (counting, identities) = (Set(rows), fields.identities)
        let count = histories.count { $0.contains(where: counting.contains) && !identities.occur(in: $0) }
        guard count > 0, identities.occur(in: rows) else { return nil }
        return MappingDoubt(
            name: "anonymous", finding: "The sample has \(count.counted("order")) without a customer.",
            advice: "They become dead letters. To skip anonymous sales instead, use this line in the input's fields:",
            line: changedLines { $0.skipsAnonymousOrders = true }, question: "Are these anonymous sales?",
            choices: [
                ("yes", "rfmd skips them", { $0.skipsAnonymousOrders = true }),
                ("no", "they become dead letters", { $0.skipsAnonymousOrders = false }),
            ], suggestion: "yes", isAnswered: answers.skipsAnonymousOrders != nil)
    }

    // MARK: Warnings

    private var confirmationDoubt: MappingDoubt? {
        guard hasBareConfirmations else { return nil }
        return MappingDoubt(
            name: "payments",
            finding: "Some records only confirm an earlier order, and rfmd cannot use them without its amount.",
            advice:
                "Each order therefore counts when it is placed, so unpaid orders will count until they are cancelled.")
    }

    /// A few refunds may simply be for orders from before the sample.
    private var refundsDoubt: MappingDoubt? {
        func numbers(_ rows: [Int]) -> [String] { rows.compactMap { fields.orders.value(in: $0)?.text } }
        let (orders, refunded) = (Set(numbers(countingRows)), numbers(rows(meaning: .refund)))
        guard !orders.isEmpty, refunded.count >= 3, orders.isDisjoint(with: refunded) else { return nil }
        return MappingDoubt(
            name: "refunds",
            finding: "No refund has the number of an order in the sample. One has \(refunded[0]), for example.",
            advice: "If that is the refund's own number, as on a credit note, rfmd never subtracts the refund. "
                + "Name its order's number in the refund's entry of the input's events:",
            line: "fields: { order_id: /PATH }")
    }

    private var timeDoubt: MappingDoubt? {
        guard let time = fields.times.first, answers.fields[.time] == nil, time.timeScore <= 15,
            !countingRows.isEmpty || !rows(meaning: .click).isEmpty,
            !time.own.normalised.contains("complet")
        else { return nil }
        return MappingDoubt(
            name: "time",
            finding:
                "No field clearly has the time of the event, so rfmd takes \(time.path == "timestamp" ? "the Kafka timestamp" : time.path).",
            advice:
                "That is wrong for records that were written later. If a field has the time, name it in the input's fields:",
            line: "occurred_at: /PATH")
    }

    private var amountDoubt: MappingDoubt? {
        guard let amount = fields.amounts.first, answers.fields[.amount] == nil, case let rows = countingRows,
            !rows.isEmpty
        else { return nil }
        let rival = table.fields.best { other in
            let differs = rows.contains { row in
                other.values[row].map {
                    Double($0.text) != fields.amounts.map(\.field).value(in: row).flatMap { Double($0.text) }
                } == true
            }
            return other.amountScore > 55 && !other.isDerived && differs
                && !fields.amounts.contains { $0.field === other } ? other.amountScore : 0
        }
        guard rival != nil || amount.field.amountScore < 55 else { return nil }
        return MappingDoubt(
            name: "amount",
            finding: rival.map { "The amount is \(amount.label), but could also be \($0.path)." }
                ?? "No field clearly has the order's total, so rfmd takes \(amount.field.isInList ? "the " : "")\(amount.label).",
            advice: "If the customer has paid something else, name it in the input's fields, as in:",
            line:
                "amount: \(rival.map { MappingText.amount(AmountGuess(field: $0), self, namesUnit: false) } ?? "/PATH")"
        )
    }

    private var customerDoubt: MappingDoubt? {
        guard let customer = fields.customers.first, answers.fields[.customer] == nil, customer.customerScore < 50
        else { return nil }
        return MappingDoubt(
            name: "customer", finding: "No field clearly has the customer's id, so rfmd takes \(customer.path).",
            advice: "If two customers can share that value, name another field in the input's fields:",
            line: "customer_id: /PATH")
    }

    /// Names the fields that may tell records apart, or cancel them, and that the mapping does not read.
    private var unreadFieldsDoubt: MappingDoubt? {
        let isOwn = format == nil || isTable
        let rows =
            isOwn || format?.role?.isSeller == true
            ? countingRows : table.rows.filter { table.kindsInFormat[$0] == .purchase }
        let read = Set(
            listedKinds.compactMap(\.path)
                + (allAmounts.map(\.field) + fields.times + deletionMarks + [testMark].compactMap(\.self)).map(\.path))
        let suspects = table.fields.filter { field in
            !read.contains(field.path) && !field.isInList && !field.isAside
                && (field.statusScore > 0 || isOwn && (field.namesEvent || field.namesType || field.mayVoidOrder))
        }
        let unread = suspects.map { $0.variants(in: rows) }.filter { (2...SampleField.maxKinds).contains($0.count) }
        guard let example = unread.first?.last else { return nil }
        let fields = unread.map { "\($0[0].path ?? "") (\(Self.listing($0.map(\.label))))" }.joined(separator: " and ")
        return MappingDoubt(
            name: "kind", finding: "The orders count whatever the value of \(fields).",
            advice: "If a value means something else, put an entry like this first in the input's events:",
            line: rules.line(for: example, meaning: .cancelled))
    }
}

extension RecordKind {
    /// True for a status whose meaning the shop's other statuses have decided, such as `new`.
    fileprivate var isAmbiguous: Bool { stage == .placed || stage == .unpaid && meaning == .order || value == nil }
}

extension SampleField {
    /// The values that these rows have. Of a time, it matters only whether there is one.
    fileprivate func variants(in rows: [Int]) -> [RecordKind] {
        let values = RecordKind.all(of: self, in: rows) { _ in nil }
        guard own.has(.time), occurs(in: rows) else { return values }
        return values.filter { $0.value == nil } + [RecordKind(path: path, value: "*", rows: [])]
    }
}
