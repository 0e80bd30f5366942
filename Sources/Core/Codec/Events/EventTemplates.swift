// Prepares the constant JSON of the output events, once for each version of the rules. All the JSON between two
// variable values is stored as one piece. docs/events/subscribe.md shows a complete event.
//
// Many events concern a ladder, which is an ordered list of customer segments called rungs.
import Model
import Rules

/// The constant parts of one ladder's events.
struct LadderTemplate {
    /// The ladder's name in UTF-8, to compare with `Effect.name`.
    var name: [UInt8]
    /// The CloudEvents `type` attribute.
    var type: String
    /// The JSON between the event id and the customer id, in structured mode.
    var head: JSONFragments.Piece
    /// The index of the ladder's first rung in `EventTemplates.rungs`.
    var firstRung: Int
    /// For each rung, its name in UTF-8 and its rule as JSON.
    var rules: [(rung: [UInt8], rule: JSONFragments.Piece)]
}

/// The constant parts of pending-downgrade events. All ladders share them.
struct DowngradeTemplate {
    var pendingHead = JSONFragments.Piece.none
    var withdrawnHead = JSONFragments.Piece.none
}

/// The JSON that follows the cause when a customer moves to a given rung. It includes `distance`, which shows how close
/// the customer is to the rungs that are listed before (`next`) and after (`previous`) this one.
///
/// If one of those rungs does not exist, its range of conditions is empty, and so is the piece before that range. The
/// JSON of that piece is then part of the following piece.
struct RungTemplate {
    /// The JSON for this rung's rule, followed by the opening of `distance.next`, the distance to the rung listed
    /// before it.
    var rule = JSONFragments.Piece.none
    /// The conditions of the rung listed before this one, as indexes into `EventTemplates.conditions`.
    var next = 0..<0
    /// The JSON that closes `distance.next` and opens `distance.previous`, the distance to the rung listed after this
    /// one.
    var between = JSONFragments.Piece.none
    /// The conditions that `distance.previous` lists, as indexes into `EventTemplates.conditions`.
    var previous = 0..<0
    /// The JSON between the last condition and the decision time.
    var end = JSONFragments.Piece.none
    /// The conditions of the rung's own rule. They are listed in pending-downgrade events.
    var own = 0..<0
}

/// The JSON that surrounds the values of one comparison.
struct ConditionTemplate {
    /// The JSON before the value, including the comma after the previous condition.
    var head: JSONFragments.Piece
    var unit: ValueType
    /// The JSON after the threshold if the condition holds.
    var holds: JSONFragments.Piece
    /// The JSON after the threshold if the condition fails.
    var fails: JSONFragments.Piece
}

/// The constant parts of one warning's events.
struct WarningTemplate {
    var name: [UInt8]
    var raisedHead: JSONFragments.Piece
    var resolvedHead: JSONFragments.Piece
    /// The JSON between the customer id and the severity's value.
    var severity: JSONFragments.Piece
    /// The JSON between the cause and the decision time.
    var rule: JSONFragments.Piece
}

/// The constant parts of tag events.
struct TagTemplate {
    var enteredHead = JSONFragments.Piece.none
    var leftHead = JSONFragments.Piece.none
    /// For each tag, its name in UTF-8 and its rule as JSON.
    var rules: [(tag: [UInt8], rule: JSONFragments.Piece)] = []
}

/// The constant parts of merge and erasure events.
struct DepartureTemplate {
    var mergedHead = JSONFragments.Piece.none
    var erasedHead = JSONFragments.Piece.none
}

/// All event templates for one rules version. They are immutable after `init`.
struct EventTemplates {
    private(set) var fragments = JSONFragments()
    private(set) var ladders: [LadderTemplate] = []
    private(set) var rungs: [RungTemplate] = []
    private(set) var conditions: [ConditionTemplate] = []
    private(set) var warnings: [WarningTemplate] = []
    private(set) var downgrade = DowngradeTemplate()
    private(set) var tag = TagTemplate()
    private(set) var departure = DepartureTemplate()
    private(set) var campaign = CampaignTemplate()
    /// The attribute index and the JSON key of each consent attribute. Each key includes the punctuation before it.
    private(set) var consents: [(field: Int, key: JSONFragments.Piece)] = []
    /// The JSON form of each string that the rules compare, indexed like `Ruleset.texts`.
    private(set) var comparedStrings: [JSONFragments.Piece] = []
    /// The index and the JSON key of each window, shortest window first. Each key includes the comma before it.
    private(set) var windows: [(number: Int, key: JSONFragments.Piece)] = []
    /// The short digest of the rules version, as JSON.
    private(set) var version = JSONFragments.Piece.none
    /// The JSON that comes directly before the decision time.
    private(set) var end = JSONFragments.Piece.none
    /// The same JSON as `end`, as a string.
    private let beforeDecisionTime: String
    private let source: String

    init(_ rules: Ruleset, source: String, version: Digest) {
        self.source = JSONFragments.json(source)
        let name = JSONFragments.json(version.short)
        beforeDecisionTime = ",\"rules_version\":\(name),\"decided_at\":"
        self.version = fragments.add(name)
        end = fragments.add(beforeDecisionTime)
        comparedStrings = rules.texts.map { fragments.add(JSONFragments.json($0)) }
        windows = WindowKeys(rules).keys.map { number, key in
            (number, fragments.add(String(decoding: key, as: UTF8.self)))
        }
        downgrade = DowngradeTemplate(
            pendingHead: fragments.add(head(.downgradePending)),
            withdrawnHead: fragments.add(head(.downgradeWithdrawn)))
        tag = TagTemplate(
            enteredHead: fragments.add(head(.tagEntered)),
            leftHead: fragments.add(head(.tagLeft)),
            rules: rules.tags.map { (Array($0.source.name.utf8), fragments.add(JSONFragments.json($0.source.rule))) })
        departure = DepartureTemplate(
            mergedHead: fragments.add(head(.merged)),
            erasedHead: fragments.add(head(.erased)))
        for (kind, type) in CampaignTemplate.types { campaign.heads[kind] = fragments.add(head(type)) }
        for playbook in rules.playbooks { campaign.playbooks.append(.init(playbook.source, &fragments)) }
        consents = rules.consentFields.enumerated().map { position, field in
            let name = JSONFragments.json(rules.schema.attributes[field].name)
            return (field, fragments.add((position == 0 ? ",\"consents\":{" : ",") + name + ":"))
        }
        for ladder in rules.ladders { add(ladder) }
        for warning in rules.warnings { addWarning(warning.source.name, warning.source.rule) }
    }

    /// Creates the templates for a warning that a new rules version has removed. They are needed to resolve the warning
    /// for customers who still have it.
    init(removed name: String, of other: EventTemplates) {
        self = other
        warnings = []
        addWarning(name, nil)
    }

    private func head(_ type: EventType) -> String { head(type.rawValue) }

    private func head(_ type: String) -> String {
        "\",\"source\":\(source),\"type\":\(JSONFragments.json(type)),\"subject\":"
    }

    private static func rule(_ names: KeyValuePairs<String, String>, _ expression: String?) -> String {
        let named = names.map { "\"\($0)\":\(JSONFragments.json($1))," }.joined()
        return "},\"rule\":{\(named)\"expression\":\(expression.map(JSONFragments.json) ?? "null")}"
    }

    private mutating func addWarning(_ name: String, _ expression: String?) {
        warnings.append(
            WarningTemplate(
                name: Array(name.utf8), raisedHead: fragments.add(head(.warningRaised)),
                resolvedHead: fragments.add(head(.warningResolved)),
                severity: fragments.add(",\"warning\":\(JSONFragments.json(name)),\"severity\":"),
                rule: fragments.add(EventTemplates.rule(["warning": name], expression) + beforeDecisionTime)))
    }

    private mutating func add(_ ladder: Ladder) {
        let name = ladder.source.name
        let type = EventType.name(ofLadder: name)
        let sources = ladder.source.rungs
        let rules = sources.map { (Array($0.name.utf8), fragments.add($0.rule.map(JSONFragments.json) ?? "null")) }
        ladders.append(
            LadderTemplate(
                name: Array(name.utf8), type: type, head: fragments.add(head(type)), firstRung: rungs.count,
                rules: rules))
        // Each rule's conditions are used twice: in `distance.previous` of its own rung, and in `distance.next` of the
        // following rung. The last rung has no rule.
        let ranges = sources.indices.map { add(ladder.rule(of: $0)) }
        for (index, rung) in sources.enumerated() {
            var text = RungTemplate(own: ranges[index])
            var pending =
                EventTemplates.rule(["ladder": name, "rung": rung.name], rung.rule) + ",\"distance\":{\"next\":"
            // `next` and `previous` follow the order of evaluation. A customer moves to the next rung when its rule
            // starts to hold, and to the previous one when their own rung's rule stops holding.
            if index > 0, let above = sources[index - 1].rule {
                text.rule = fragments.add(pending + EventTemplates.distanceHead(sources[index - 1].name, above))
                text.next = ranges[index - 1]
                pending = "]}"
            } else {
                pending += "null"
            }
            pending += ",\"previous\":"
            if index + 1 < sources.count, let own = rung.rule {
                text.between = fragments.add(pending + EventTemplates.distanceHead(sources[index + 1].name, own))
                text.previous = ranges[index]
                pending = "]}"
            } else {
                pending += "null"
            }
            text.end = fragments.add(
                pending + "}" + EventTemplates.rankFields(of: index, ladder.source) + beforeDecisionTime)
            rungs.append(text)
        }
    }

    /// Returns a rung's `rank`, `lost` and `neighbours` fields as JSON. The neighbours are the rungs ranked directly
    /// above and below it.
    private static func rankFields(of rung: Int, _ ladder: LadderSource) -> String {
        let ranking = ladder.ranking
        let rankIndex = ranking.firstIndex(of: rung) ?? 0
        func name(at rankIndex: Int) -> String {
            ranking.indices.contains(rankIndex) ? JSONFragments.json(ladder.rungs[ranking[rankIndex]].name) : "null"
        }
        return ",\"rank\":\(rankIndex + 1),\"lost\":\(ladder.isLost(rung)),"
            + "\"neighbours\":{\"up\":\(name(at: rankIndex - 1)),\"down\":\(name(at: rankIndex + 1))}"
    }

    private static func distanceHead(_ rung: String, _ expression: String) -> String {
        "{\"rung\":\(JSONFragments.json(rung)),\"expression\":\(JSONFragments.json(expression)),\"conditions\":["
    }

    private mutating func add(_ rule: CompiledRule?) -> Range<Int> {
        let start = conditions.count
        guard let rule else { return start..<start }
        for (condition, text) in zip(rule.conditions, rule.conditionTexts) {
            let separator = conditions.count == start ? "" : ","
            let unit = condition.unit.name
            conditions.append(
                ConditionTemplate(
                    head: fragments.add("\(separator){\"condition\":\(JSONFragments.json(text)),\"value\":"),
                    unit: condition.unit,
                    holds: fragments.add(",\"unit\":\"\(unit)\",\"holds\":true}"),
                    fails: fragments.add(",\"unit\":\"\(unit)\",\"holds\":false}")))
        }
        return start..<conditions.count
    }
}
