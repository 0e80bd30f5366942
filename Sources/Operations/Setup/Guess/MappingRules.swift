// Writes what the kinds of events and the statuses mean, as the `events` of a mapping or as its `status` field.
import Settings
import Tables

struct MappingRules {
    private typealias Meaning = RecordKind.Meaning
    /// The entries of one `when`, all of which must match.
    private typealias Condition = [String]

    private let guess: MappingGuess
    private let amount: (AmountGuess) -> String

    /// `amount` writes the source of an amount.
    init(_ guess: MappingGuess, amount: @escaping (AmountGuess) -> String) {
        (self.guess, self.amount) = (guess, amount)
    }

    /// The steps in which a record gets its meaning, each with the columns that it consults. Any status can cancel an
    /// order. Another status overrules the deciding one.
    private var steps: [(meaning: Meaning, columns: [StatusColumn], includesKinds: Bool)] {
        let (deciding, others) = (guess.statuses.filter(\.decides), guess.statuses.filter { !$0.decides })
        return [Meaning.skip, .cancelled, .refund, .click].map { ($0, guess.statuses, true) }
            + [Meaning.unpaid, .order].map { ($0, others, false) }
            + [Meaning.order, .unpaid].map { ($0, deciding, true) }
    }

    // MARK: The status field

    /// True if the records are rows of orders, whose format already has the right events.
    var fitsStatusField: Bool {
        guess.isTable && guess.kinds.count <= 1 && !guess.namesKinds && guess.repeats == .updates
            && guess.listedKinds.allSatisfy {
                $0.path == nil ? $0.meaning == .order : ![.click, .refund].contains($0.meaning)
            }
    }

    var statusSources: [String] {
        func source(_ column: StatusColumn, _ meanings: [Meaning], isFinal: Bool) -> String? {
            let lists = meanings.compactMap { meaning -> String? in
                let values = column.values.filter { $0.meaning == meaning && $0.value != nil }.map {
                    YAMLText.value($0.value)
                }
                return values.isEmpty ? nil : "\(Self.statusNames[meaning] ?? ""): \(YAMLText.list(values))"
            }
            if lists.isEmpty && !isFinal { return nil }
            let entries = ["at: \(YAMLText.word(column.field.path))"] + lists + (isFinal ? [] : ["else: next"])
            return "{ \(entries.joined(separator: ", ")) }"
        }
        // The format reads the times of cancellations itself.
        let columns = guess.statuses.filter { !$0.field.own.has(.time) }
        let (deciding, others) = (columns.filter(\.decides), columns.filter { !$0.decides })
        let overruling = others.compactMap { source($0, [.unpaid, .order], isFinal: false) }
        let cancelling = overruling.isEmpty ? others : columns
        let blank = deciding.flatMap(\.values).first { $0.value == nil }.flatMap { Self.statusNames[$0.meaning] }
        return cancelling.compactMap { source($0, [.cancelled, .skip], isFinal: false) } + overruling
            + deciding.compactMap { source($0, [.order, .unpaid, .cancelled, .skip], isFinal: true) }
            + (blank.map { ["{ value: \($0) }"] } ?? [])
    }

    private static let statusNames: [Meaning: String] = [
        .order: "counts", .unpaid: "pending", .cancelled: "gone", .skip: "basket",
    ]

    // MARK: Events

    var lines: [String] {
        if guess.kinds.isEmpty { return [] }
        var lines = guess.format?.envelope == .debezium ? rule(.skip, Self.deletions) : []
        lines += rule(.skip, unfulfilledRefunds.conditions)
        let (deferring, priced) = (guess.deferringKinds, guess.pricedKinds)
        for (meaning, columns, includesKinds) in steps {
            var kinds = includesKinds ? guess.kinds.filter { $0.meaning == meaning } : []
            if meaning == .order && includesKinds { kinds += guess.undecidedKinds }
            // A tracker's or an event's own format skips what is not listed.
            if meaning == .skip && guess.format != nil && !guess.isTable { continue }
            let scope = meaning == .order || meaning == .unpaid ? priced : deferring
            let byStatus = columns.flatMap { column -> [Condition] in
                let carriers = scope.filter { column.field.speaks(for: $0.rows) }
                let values = conditions(column.values.filter { $0.meaning == meaning })
                return conditions(carriers).flatMap { kind in values.map { kind + $0 } }
            }
            let matches = conditions(kinds) + byStatus
            lines += rejection(ofIncomplete: meaning, matches) + rule(meaning, matches)
        }
        // A message without an amount can cancel its order, but cannot make it count.
        lines += rule(.skip, conditions(guess.unpricedKinds))
        return lines + rejection
    }

    private static let deletions = [["record/op: [d, t, m]"], ["record/payload/op: [d, t, m]"], ["/__deleted: true"]]

    /// Returns one condition for each path among these kinds. A kind without a path matches every record.
    private func conditions(_ kinds: [RecordKind]) -> [Condition] {
        var seen: Set<String?> = []
        return kinds.map(\.path).filter { seen.insert($0).inserted }.map { path in
            let values = kinds.filter { $0.path == path }.map { YAMLText.value($0.value) }
            return path.map { ["\(YAMLText.key($0)): \(YAMLText.list(values))"] } ?? []
        }
    }

    /// A row of the type `refund` may have a status of its own, and returns no money while it is requested or declined.
    private var unfulfilledRefunds: (conditions: [Condition], rows: [Int]) {
        let kinds = guess.kinds.filter { $0.meaning == .refund && StatusWords.meaning($0.label) == .refund }
        let rows = kinds.flatMap(\.rows)
        guard
            let field = guess.table.fields.best(by: {
                $0.occurs(in: rows) && $0.path != kinds[0].path ? $0.statusScore : 0
            })
        else { return ([], []) }
        let values = RecordKind.all(of: field, in: rows) { OrderStage(status: $0) ?? OrderStage(kind: "refund \($0)") }
            .filter { [.placed, .unpaid, .failed, .cancelled, .other].contains($0.stage) }
        return (conditions(kinds).flatMap { kind in conditions(values).map { kind + $0 } }, values.flatMap(\.rows))
    }

    private var rejection: [String] {
        var seen: Set<String> = []
        let paths =
            ((guess.namesKinds ? guess.kinds.compactMap(\.path) : [])
            + guess.statuses.filter(\.decides).map(\.field.path))
            .filter { seen.insert($0).inserted }
        let isAllUnknown = guess.kinds.allSatisfy { $0.meaning == .unknown }
        guard guess.format == nil || guess.isTable, !paths.isEmpty || isAllUnknown else { return [] }
        let expected =
            "a known value at \(paths.joined(separator: " and ")): add its value to the input's events, and replay it"
        return [
            "- type: reject   # any other record becomes a dead letter", "  expected: \(YAMLText.quoted(expected))",
        ]
    }

    /// Returns the sampled rows that reach the entries for a meaning. For example, a cancelled order has left before them.
    private func rows(reaching meaning: Meaning) -> [Int] {
        let earlier = steps.prefix { $0.meaning != meaning }.flatMap { step in
            step.columns.flatMap(\.values).filter { $0.meaning == step.meaning }
        }
        let taken = Set(earlier.flatMap(\.rows) + unfulfilledRefunds.rows)
        return (meaning == .order ? guess.orderRows : guess.rows(meaning: meaning)).filter { !taken.contains($0) }
    }

    /// Returns the fields whose absence would silently change what such a record is worth, and what would then happen.
    private func essentialFields(of meaning: Meaning) -> (fields: [SampleField], name: String, otherwise: String)? {
        let found = guess.fields
        if meaning == .order && found.currencies.vary(in: guess.orderRows + guess.rows(meaning: .unpaid)) {
            return (found.currencies, "an order's currency", "an order that lacks its currency is in the base currency")
        }
        guard meaning == .refund && !found.orders.isEmpty else { return nil }
        let amounts = (guess.refundAmount.map { [$0] } ?? found.amounts).map(\.field)
        return (amounts, "a refund's amount", "a refund that lacks its amount refunds the whole order")
    }

    /// Rejects the records that lack an essential field, if every sampled one has it. Its producer has then most likely
    /// renamed it.
    private func rejection(ofIncomplete meaning: Meaning, _ conditions: [Condition]) -> [String] {
        let rows = rows(reaching: meaning)
        guard guess.format == nil, !rows.isEmpty, !conditions.isEmpty,
            let (fields, name, otherwise) = essentialFields(of: meaning),
            rows.allSatisfy({ fields.value(in: $0) != nil }),
            // A refund that is known by its negative amount cannot lack it.
            !fields.contains(where: { field in guess.kinds.contains { $0.path == field.path } })
        else { return [] }
        let missing = fields.map { "\(YAMLText.key($0.path)): null" }
        let expected = "\(name) at \(fields[0].path): correct the input's mapping, and replay it"
        return ["- type: reject   # without this entry, \(otherwise)"] + when(conditions.map { $0 + missing })
            + ["  expected: \(YAMLText.quoted(expected))"]
    }

    private func when(_ conditions: [Condition]) -> [String] {
        let alternatives = conditions.contains([]) ? [] : conditions.map { "{ \($0.joined(separator: ", ")) }" }
        return alternatives.count > 1
            ? ["  when:"] + alternatives.map { "    - \($0)" } : alternatives.map { "  when: \($0)" }
    }

    private func rule(_ meaning: Meaning, _ conditions: [Condition]) -> [String] {
        if conditions.isEmpty { return [] }
        let (type, fields) = event(meaning)
        var lines = ["- type: \(type)" + (type == meaning.rawValue ? "" : "   # \(meaning.explanation)")]
        lines += when(conditions)
        if meaning == .order && guess.repeats == .lines { lines.append("  same_order: add") }
        return lines + (fields.isEmpty ? [] : ["  fields: { \(fields.joined(separator: ", ")) }"])
    }

    /// Returns the entry of `events` that gives records this meaning, on one line.
    func line(for kind: RecordKind, meaning: RecordKind.Meaning) -> String {
        let entries = rule(meaning, conditions([kind])).map { line in
            line.dropFirst(2).split(separator: "   # ", maxSplits: 1)[0]
        }
        return "- { \(entries.joined(separator: ", ")) }"
    }

    private func event(_ meaning: Meaning) -> (type: String, fields: [String]) {
        let (found, rows) = (guess.fields, guess.rows(meaning: meaning))
        func eventID(otherThan taken: [SampleField]) -> String? {
            found.eventID(of: rows, otherThan: taken + found.identities).map { "event_id: \(YAMLText.word($0.path))" }
        }
        func state(_ status: String) -> (String, [String]) {
            ("order", ["status: { value: \(status) }"] + (found.amounts.isEmpty ? ["amount: { value: 0 }"] : []))
        }
        switch meaning {
        case .order where guess.repeats == .lines:
            return ("purchase", [eventID(otherThan: found.orders) ?? lineID].compactMap(\.self))
        case .order where guess.repeats == .copies: return ("purchase", [])
        case .order: return ("order", guess.format == nil ? [] : ["status: { value: counts }"])
        // Without a number, no later record can refer to the order.
        case .unpaid: return found.orders.isEmpty ? ("skip", []) : state("pending")
        case .cancelled: return found.orders.isEmpty ? ("skip", []) : state("gone")
        case .refund where !found.orders.isEmpty:
            let original = guess.table.fields.best { $0.occurs(in: rows) ? $0.originalOrderScore : 0 }
            let fields = [
                eventID(otherThan: original.map { [$0] } ?? found.orders),
                original.map { "order_id: \(YAMLText.word($0.path))" },
                guess.refundAmount.map { "amount: \(amount($0))" },
            ]
            return ("refund", fields.compactMap(\.self))
        case .click:
            let hasStrangers =
                rows.contains { found.identities.value(in: $0) == nil } && found.identities.occur(in: rows)
            return (
                "click",
                [eventID(otherThan: []), hasStrangers ? "customer_id: { of: nobody }" : nil].compactMap(\.self)
            )
        case .refund, .skip, .status, .unknown: return ("skip", [])
        }
    }

    /// Identifies a line by its order and its product, unless an order has two different lines of one product.
    private var lineID: String? {
        guard let item = guess.item, let order = guess.fields.orders.first else { return nil }
        let isUnique = guess.conflicts.allSatisfy { item.texts(in: $0).count == $0.count }
        return isUnique ? "event_id: { join: \(YAMLText.list([order, item].map { YAMLText.word($0.path) })) }" : nil
    }
}
