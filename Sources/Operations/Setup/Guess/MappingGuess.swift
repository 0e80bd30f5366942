// Works out how to read a topic's own records: which fields hold what, and what each kind of event and each status means.
// The result depends only on the sample and on the user's answers.
import Intake
import Model
import Settings
import Tables

struct MappingGuess {
    let table: SampleTable
    /// The traits of the format to which the mapping adds, or nil if the mapping stands alone.
    let format: SourceTraits?
    var answers: MappingAnswers
    /// The kinds of events. If the records name none, there is one kind for all.
    private(set) var kinds: [RecordKind] = []
    private(set) var statuses: [StatusColumn] = []
    private(set) var fields: FieldGuess
    /// The time of an order's latest change, and the total of its refunds.
    private(set) var updated, returned: SampleField?
    /// True if a record has the time at which its order was placed. Otherwise it has only the time of its own event.
    private(set) var hasTimeOfOrder = false
    /// True if some records confirm a payment without an amount, so that the mapping cannot wait for them.
    private(set) var hasBareConfirmations = false

    init(_ table: SampleTable, topic: String, format: SourceTraits?, answers: MappingAnswers) {
        (self.table, self.format, self.answers) = (table, format, answers)
        kinds = Self.kinds(table, topic, format, answers)
        fields = FieldGuess(table, kinds: kinds, answers: answers)
        if format?.role?.isSeller == false, let field = table.amountPathInFormat.flatMap({ table[$0] }) {
            fields.adoptAmount(field)
        }
        let rows = kinds.filter { $0.stage?.mayCount == true }.flatMap(\.rows)
        updated = table.fields.best { rows.isEmpty ? 0 : $0.updateScore }
        returned = table.fields.best {
            $0.values.isEmpty && !rows.isEmpty || $0.occurs(in: rows) ? $0.returnedScore : 0
        }
        findStatuses()
        preferTimeOfCheckout()
        hasTimeOfOrder = findsTimeOfOrder(in: rows)
        assignMeanings()
    }

    var isTable: Bool { format?.role == .database }
    var namesKinds: Bool { kinds.first?.path != nil }

    /// The kinds and the statuses that occur in the sample, as the user sees them.
    var listedKinds: [RecordKind] {
        kinds.filter { $0.path != nil || $0.meaning != .status }
            + statuses.flatMap { column in
                // The status of a parcel or of a return matters only where it cancels.
                let isRelevant = column.decides || column.field.statusScore > 0
                return column.values.filter { !$0.rows.isEmpty && (isRelevant || $0.meaning != .status) }
            }
    }

    var unknownKinds: [RecordKind] { listedKinds.filter { $0.meaning == .unknown } }

    func rows(meaning: RecordKind.Meaning) -> [Int] {
        Set(listedKinds.filter { $0.meaning == meaning }.flatMap(\.rows)).sorted()
    }

    /// The kinds whose meaning depends on a status.
    var deferringKinds: [RecordKind] { kinds.filter { $0.meaning == .status } }

    /// Those of them that can make an order count, and the others.
    var pricedKinds: [RecordKind] { deferringKinds.filter(canCount) }
    var unpricedKinds: [RecordKind] { deferringKinds.filter { !canCount($0) } }

    private func canCount(_ kind: RecordKind) -> Bool { hasAmount(kind.rows) || fields.amounts.isEmpty }

    /// Those of the priced kinds that have no deciding status.
    var undecidedKinds: [RecordKind] { pricedKinds.filter { !hasDecidingStatus($0) } }

    /// The rows that are orders, including free ones, unless another status overrules that.
    var orderRows: [Int] {
        Set(rows(meaning: .order) + undecidedKinds.flatMap(\.rows)).subtracting(unpricedKinds.flatMap(\.rows)).sorted()
    }

    /// The rows of orders with an amount, which count unless a later record cancels them.
    var countingRows: [Int] { orderRows.filter { hasAmount([$0]) } }

    /// Zero does not count, because a schema may give it to every message that has no amount.
    func hasAmount(_ rows: [Int]) -> Bool {
        fields.amounts.contains { amount in
            rows.contains { amount.field.values[$0].map { Double($0.text) != 0 } == true }
        }
    }

    private func hasDecidingStatus(_ kind: RecordKind) -> Bool {
        statuses.contains { $0.decides && $0.field.occurs(in: kind.rows) }
    }

    // MARK: Kinds

    private static func kinds(_ table: SampleTable, _ topic: String, _ format: SourceTraits?, _ answers: MappingAnswers)
        -> [RecordKind]
    {
        // A vendor's format leaves out what it does not match on purpose. A table's format guesses, as this type does.
        let rows = table.rows.filter { row in
            let kind = table.kindsInFormat[row]
            return format?.role == .database ? kind != .skip && kind != .profile : kind == nil
        }
        if rows.isEmpty || format?.role?.isSeller == true { return [] }
        var kinds = answers.fields[.kind] == nil ? table.kinds(in: rows) : []
        if let field = answers.fields[.kind].flatMap({ table[$0] }) {
            kinds = RecordKind.all(of: field, in: rows, stage: OrderStage.init(kind:))
        }
        if format?.role == .tracker {
            // A tracker has many events that do not matter, but a shop may have its own name for an order.
            kinds.removeAll { $0.stage?.isRefund != true && ![.placed, .paid, .cancelled].contains($0.stage) }
        } else if kinds.isEmpty && format?.role != .events {
            let (stage, amount) = (stage(ofTopic: topic, table), table.fields.best(by: \.amountScore))
            let refunds = Set(rows.filter { stage.mayCount && amount?.values[$0]?.text.hasPrefix("-") == true })
            kinds = [RecordKind(path: nil, value: nil, rows: rows.filter { !refunds.contains($0) }, stage: stage)]
            if !refunds.isEmpty {
                kinds.append(RecordKind(path: amount?.path, value: "-*", rows: refunds.sorted(), stage: .refunded))
            }
        }
        for index in kinds.indices {
            if let answer = answers.meanings[kinds[index].key] { kinds[index].stage = answer.stage(kinds[index].stage) }
        }
        return kinds
    }

    /// A team often has one topic for each kind of event, such as `orders.cancelled`.
    private static func stage(ofTopic topic: String, _ table: SampleTable) -> OrderStage {
        let named = OrderStage(kind: topic)
        let namesOrders = table.fields.contains { $0.name.has(.order) && $0.orderScore > 0 }
        if let named, named == .cancelled || named.isRefund { return named }
        if !namesOrders && (named == .click || table.fields.best(by: \.amountScore) == nil) { return .click }
        switch named {
        case .other? where ColumnName(topic).hasAny([.cancelled, .returned]): return .other
        case .click?, .other?, nil: return .changed
        case let stage?: return stage
        }
    }

    // MARK: Statuses

    private mutating func findStatuses() {
        let candidates = kinds.filter { $0.stage?.mayCount == true }
        let kindPaths = kinds.map(\.path)
        let deciding = fields.cover(candidates.map(\.rows), for: .status) {
            kindPaths.contains($0.path) ? 0 : $0.statusScore
        }
        let others = table.fields.filter { field in
            (field.isStatus || field.isCancellation) && !deciding.contains { $0 === field }
                && !kindPaths.contains(field.path) && answers.fields[.status] != MappingAnswers.none
        }
        let carriers = candidates.count { deciding.occur(in: $0.rows) }
        for index in kinds.indices where kinds[index].stage?.mayCount == true {
            let kind = kinds[index]
            let words = Set(kind.rows.compactMap { deciding.value(in: $0)?.text })
            // A status that merely repeats the kind of event adds nothing.
            let adds =
                words.count > 1
                || words.contains { OrderStage(status: $0) != nil } && (kind.stage == .placed || carriers == 1)
            let isState = (kind.stage == .changed || kind.path == nil) && (!words.isEmpty || !others.isEmpty)
            if answers.meanings[kind.key].map({ $0 == .status }) ?? (adds || isState) { kinds[index].meaning = .status }
        }
        statuses = (deciding + others).compactMap { field in
            let rows = deferringKinds.filter { field.speaks(for: $0.rows) }.flatMap(\.rows).sorted()
            let column = StatusColumn(
                field, rows: rows, decides: deciding.contains { $0 === field }, isTable: format != nil)
            let matters = column.decides || field.statusScore > 0 || column.values.contains(where: column.overrules)
            return !rows.isEmpty && matters ? column : nil
        }
    }

    // MARK: Times

    private static let checkoutWords = Vocabulary.stems("complet, checkout, submitted")

    /// A row that begins as a basket has the basket's time, and gets another one when the order is placed.
    private mutating func preferTimeOfCheckout() {
        let values = statuses.flatMap(\.values)
        let baskets = values.filter { $0.stage == .other }.flatMap(\.rows)
        let paid = values.filter { $0.stage == .paid }.flatMap(\.rows)
        let checkout = table.fields.first {
            $0.own.mentions(Self.checkoutWords) && $0.isTime && !$0.occurs(in: baskets) && $0.coverage(of: paid) == 100
        }
        if let checkout, !baskets.isEmpty { fields.preferTime(checkout) }
    }

    private func findsTimeOfOrder(in rows: [Int]) -> Bool {
        guard let time = fields.times.first, !fields.orders.isEmpty, time.path != "timestamp" else { return false }
        let priced = rows.filter { hasAmount([$0]) }
        let histories = fields.orders.groups(of: priced.filter { time.values[$0] != nil }).filter { $0.count > 1 }
        if histories.isEmpty {
            if namesKinds { return kinds.contains { $0.stage == .changed } && time.isTimeOfOrder }
            // In a topic such as `orders.paid`, a late record must not undo a cancellation from another topic.
            return isTable || kinds.first?.stage == .changed || !statuses.isEmpty || updated != nil
        }
        return isTable && !namesKinds || 2 * histories.count(where: [time].vary) < histories.count
    }

    // MARK: Meanings

    private mutating func assignMeanings() {
        let told = kinds.filter { $0.meaning != .status } + statuses.filter(\.decides).flatMap(\.values)
        let stages = Set(told.filter { hasAmount($0.rows) }.compactMap(\.stage))
        let formatHasOrders = !isTable && table.kindsInFormat.contains { $0 == .purchase || $0 == .order }
        let awaitsPayment = stages.contains(.paid) || formatHasOrders || answers.isPaidElsewhere
        hasBareConfirmations =
            !awaitsPayment && !stages.isEmpty
            && told.contains { kind in
                let isPayment = kind.stage == .paid || kind.stage == .changed && ColumnName(kind.label).has(.paid)
                return isPayment && !kind.rows.isEmpty && !hasAmount(kind.rows)
            }
        // If no record can ever say that an order is paid, the unpaid ones must count.
        let isFinal = hasBareConfirmations || format == nil && updated == nil
        let countsUnpaid = isFinal && !awaitsPayment && stages.isDisjoint(with: [.placed, .paid, .fulfilled, .changed])

        func meaning(of kind: RecordKind, isStatus: Bool) -> RecordKind.Meaning {
            // Without any amount, the mapping is unfinished. It must not look finished by skipping everything.
            let isPriced = isStatus || hasAmount(kind.rows) || fields.amounts.isEmpty && kind.stage != .fulfilled
            switch kind.stage {
            case .placed: return !isPriced ? .skip : awaitsPayment ? .unpaid : .order
            case .unpaid: return !isPriced ? .skip : countsUnpaid && kind.value != nil ? .order : .unpaid
            case .paid, .fulfilled: return isPriced ? .order : .skip
            case .changed: return !isPriced ? .skip : isStatus || kind.path == nil || !awaitsPayment ? .order : .unpaid
            case .failed:
                // An order's state may go from failed to paid, but nothing follows the event that cancels it.
                let isState = isStatus && hasTimeOfOrder && kind.path?.contains("/*") == false
                return awaitsPayment && !isState ? .unpaid : .cancelled
            case .cancelled: return .cancelled
            // An order that gives the total of its refunds would have them subtracted twice.
            case .partlyRefunded where isStatus: return hasTimeOfOrder || returned == nil ? .order : .refund
            case .refunded where isStatus: return hasSmallerAmounts(kind.rows) ? .refund : .cancelled
            case .refunded, .partlyRefunded:
                guard hasTimeOfOrder, returned?.occurs(in: kind.rows) == true else { return .refund }
                return .order
            case .click: return .click
            case .other: return .skip
            case nil: return format?.role == .events ? .skip : .unknown
            }
        }
        for (index, kind) in kinds.enumerated() where kind.meaning != .status {
            kinds[index].meaning = answers.meanings[kind.key] ?? meaning(of: kind, isStatus: false)
        }
        for (position, column) in statuses.enumerated() {
            for (index, value) in column.values.enumerated() {
                let guess = column.decides || column.overrules(value) ? meaning(of: value, isStatus: true) : .status
                statuses[position].values[index].meaning = answers.meanings[value.key] ?? guess
            }
        }
    }

    // MARK: Refunds

    /// Returns true if one of these rows has less than its order, so that it must have the amount of a partial refund.
    private func hasSmallerAmounts(_ rows: [Int]) -> Bool {
        guard returned?.occurs(in: rows) != true else { return false }
        let (amounts, wanted) = (fields.amounts.map(\.field), Set(rows))
        return fields.orders.groups(of: table.rows).contains { history in
            let values = history.map { row in amounts.value(in: row).flatMap { Double($0.text) } ?? 0 }
            return zip(history, values).contains { wanted.contains($0) && $1 > 0 && $1 < values[0] }
        }
    }

    /// The amount of a refund, unless that is at the path of an order's amount.
    var refundAmount: AmountGuess? {
        let found = fields.cover([rows(meaning: .refund)], for: nil) {
            $0.returnedScore > 0 ? 100 + $0.returnedScore : $0.amountScore
        }
        return found.first.flatMap { field in
            fields.amounts.contains { $0.field === field } ? nil : AmountGuess.all(for: field, in: table)[0]
        }
    }

    // MARK: Marks

    var deletionMarks: [SampleField] {
        kinds.isEmpty || fields.amounts.isEmpty ? [] : table.fields.filter(RowFormat.isDeletionMark)
    }

    var testMark: SampleField? {
        table.fields.first {
            $0.own.has(.test) && $0.isFlag && !$0.isInList && !$0.own.hasUnknownWord && !kinds.isEmpty
        }
    }
}

extension RecordKind.Meaning {
    /// The stage that a user's answer implies. The guess stays if the answer agrees with it.
    fileprivate func stage(_ guess: OrderStage?) -> OrderStage? {
        switch self {
        case .order: guess?.mayCount == true && guess != .unpaid ? guess : .placed
        case .unpaid: .unpaid
        case .status: guess?.mayCount == true ? guess : .changed
        case .cancelled: .cancelled
        case .refund: .refunded
        case .click: .click
        case .skip: guess == .paid || guess == .changed ? guess : .other
        case .unknown: nil
        }
    }
}
