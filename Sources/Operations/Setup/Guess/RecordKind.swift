// The values that tell a topic's records apart, such as the kinds of events and the statuses, and what each one means.
import Intake
import Tables

package struct RecordKind {
    /// What a mapping does with such a record. The raw values are the words that a user types.
    package enum Meaning: String, CaseIterable, Sendable {
        case order, unpaid, cancelled, refund, click, status, skip, unknown

        package var explanation: String {
            switch self {
            case .order: "an order that counts"
            case .unpaid: "an order that does not count yet"
            case .cancelled: "the order no longer counts"
            case .refund: "its amount is subtracted from the order"
            case .click: "anything else that a customer does"
            case .status: "the status decides, or another status"
            case .skip: "rfmd ignores it"
            case .unknown: "it becomes a dead letter"
            }
        }
    }

    /// The field that has the value. It is nil if all records are of one kind that they do not name.
    package let path: String?
    /// The value as a pattern of a condition. It is nil for the records that have none.
    package let value: String?
    /// The sample's rows of this kind. A usual status may have none.
    package let rows: [Int]
    var stage: OrderStage?
    package internal(set) var meaning = Meaning.unknown

    package var label: String {
        path == nil ? "any record" : value.map { ["*": "present", "-*": "negative"][$0] ?? $0 } ?? "missing"
    }
    /// What identifies this kind among a user's answers.
    package var key: String { "\(path ?? "")=\(label.lowercased())" }

    /// Returns one kind for each value of a field in these rows.
    static func all(of field: SampleField, in rows: [Int], stage: (String) -> OrderStage?) -> [RecordKind] {
        // A condition cannot match a star literally, so such a value stays unlisted.
        field.groups(of: rows).filter { $0.value?.contains("*") != true }.map {
            RecordKind(path: field.path, value: $0.value, rows: $0.rows, stage: $0.value.flatMap(stage))
        }
    }
}

extension SampleField {
    /// A field with more values than this is no list of kinds or statuses.
    static let maxKinds = 100

    private static let eventWords: Set<Substring> = [
        "event", "eventtype", "eventname", "evt", "evento", "message", "msg", "action", "activity", "behavior",
        "behaviour", "operation", "op", "command", "topic", "routing", "ce", "class", "table", "事件", "行为",
    ]
    private static let typeWords: Set<Substring> = [
        "type", "kind", "typ", "tipo", "name", "key", "detail", "meta", "x",
    ]

    /// The objects in which a record describes itself.
    private static let headerWords: Set<Substring> = ["meta", "metadata", "header", "headers", "envelope"]

    private var words: [Substring] { name.normalised.split(separator: " ") }

    /// True for a name such as `event_type` or `action`, and for the header in which Spring names a class.
    var namesEvent: Bool {
        let words =
            own.normalised.split(separator: " ").contains(where: Self.eventWords.contains)
            ? own.normalised.split(separator: " ") : words
        let isEvent = words.contains(where: Self.eventWords.contains) && words != ["message"]
        return isEvent
            && words.allSatisfy { Self.eventWords.contains($0) || Self.typeWords.contains($0) || $0 == "order" }
            || path == "header/__TypeId__" || words == ["detail", "type"]
    }

    /// True for a name such as `type`, `meta.type` or `order_type`, which may name the event or only describe the order.
    var namesType: Bool {
        (own.isType || own.normalised == "kind") && !name.hasAny([.paid, .customer, .item])
            && (words.count(where: { !Self.headerWords.contains($0) }) == 1 || name.hasAny([.order, .transaction])
                || own.normalised.hasPrefix("record"))
    }

    /// True if most values tell of an order, and not all the same, as `order.paid` and `order.cancelled` do.
    private func listsOrderEvents(_ texts: [String]) -> Bool {
        // A sentence, such as a note or a log line, has spaces.
        let stages = texts.filter { !$0.contains(" ") && ColumnName($0).has(.order) }.compactMap(OrderStage.init(kind:))
        return 2 * stages.count > texts.count && Set(stages.filter { $0 != .click }).count > 1
    }

    /// `order` is the field that the names show to be the order's number.
    fileprivate func kindScore(in rows: [Int], order: SampleField?) -> Int {
        guard !isInList, !isAside, coverage(of: rows) >= 80, mostly({ $0.form == .text || $0.form == .wholeNumber }),
            case let texts = texts(in: rows), texts.count <= Self.maxKinds || namesEvent,
            // A value that never recurs is an id.
            texts.count < rows.count || texts.count <= 3 || OrderStage(kind: texts[0]) != nil
        else { return 0 }
        let isNamed = namesEvent || namesType
        // Under any other name, only the values can show that they are kinds.
        guard isNamed || !isStatus else { return 0 }
        let stages = texts.compactMap(OrderStage.init(kind:))
        if !isNamed && !listsOrderEvents(texts) {
            let mayNameKind = depth == 0 && (own.isType || ["name", "subject"].contains(own.normalised))
            guard mayNameKind, 2 * stages.count > texts.count, words.count == 1 || Set(stages).count > 1 else {
                return 0
            }
        }
        if !namesEvent && !stages.contains(where: { $0.isRefund || $0 == .click || $0 == .cancelled }) {
            // A type that every order keeps, such as `online`, describes the order.
            let describesOrder = order.map { order in
                order.coverage(of: rows) == 100 && ![order].groups(of: rows).contains(where: [self].vary)
            }
            let isKnown = stages.count == texts.count && (words.count == 1 || describesOrder != true)
            guard isKnown || words.count == 1 && texts.count > 1 && describesOrder != true else { return 0 }
        }
        return (namesEvent ? 40 : 20) + 30 * stages.count / texts.count + (texts.count > 1 ? 20 : 0)
            + (Set(stages).count > 1 ? 20 : 0)
    }
}

extension SampleTable {
    /// Returns the kinds of events in these rows, or none if nothing tells them apart.
    func kinds(in rows: [Int]) -> [RecordKind] {
        let order = fields.best { $0.name.has(.order) ? $0.orderScore : 0 }
        guard let field = fields.best(by: { $0.kindScore(in: rows, order: order) }) else { return variants(in: rows) }
        return RecordKind.all(of: field, in: rows, stage: OrderStage.init(kind:))
    }

    /// Finds the kinds of records that have exactly one of several objects, as with Protobuf's `oneof`.
    private func variants(in rows: [Int]) -> [RecordKind] {
        let holders = Set(fields.filter { $0.path.hasPrefix("/") }.map(\.holder)).filter { !$0.contains("*") }
        let members = holders.sorted().compactMap { path -> RecordKind? in
            guard let name = path.split(separator: "/").last, let stage = OrderStage(kind: String(name)) else {
                return nil
            }
            let inside = fields.filter { $0.path.hasPrefix(path + "/") }
            return RecordKind(path: path, value: "*", rows: rows.filter { inside.value(in: $0) != nil }, stage: stage)
        }
        let levels = Dictionary(grouping: members.filter { !$0.rows.isEmpty }) { $0.path?.count { $0 == "/" } ?? 0 }
        return levels.sorted { $0.key < $1.key }.map(\.value).first {
            $0.count > 1 && $0.flatMap(\.rows).sorted() == rows
        } ?? []
    }
}
