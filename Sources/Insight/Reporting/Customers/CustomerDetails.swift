// Writes the details of one customer as JSON: their rung (segment) on each ladder (segmentation), the value and
// threshold of each rule condition, and what happens if they stay inactive.
import Codec
import Engine
import Model
import Rules
import Worker

/// Values that are reported for a customer in addition to their row. The rule language computes them.
struct CustomerMetrics {
    /// The expressions that must come first in the query's `values`, in this order.
    static let values = ["typical_gap", "activity_trend"]

    /// The typical time between orders, in milliseconds.
    let typicalGap: Int64?
    /// The activity trend, in millionths.
    let activityTrend: Int64?
    /// The customer's estimated spend in 90 days at their usual rate, in minor units.
    let valueAtRisk: Int64?
    /// The revenue at risk within the model's horizon, in minor units.
    let expectedLoss: Int64?
    /// The median of the latest gaps between purchase days, in days.
    let usualGap: Int64?
    let purchaseDays: Int64
    private let orders: Int64
    /// How many days ago each of the fully and of the partly returned orders was placed.
    private let returnedOrderAges, partlyReturnedOrderAges: [Int64]

    init(_ ordinal: Int, _ reader: CustomerReader, _ spend: YearlySpend) {
        let (features, query) = (reader.features(ordinal), reader.query)
        expectedLoss = spend.expectedLoss
        usualGap = reader.usualGap(of: ordinal)
        purchaseDays = reader.purchases(of: ordinal, features).days
        orders = Int64(features.ordersTotal)
        let refunds = reader.refunds(of: ordinal)
        returnedOrderAges = refunds.filter(\.isWhole).map { max(0, features.day - $0.day) }
        partlyReturnedOrderAges = refunds.filter { !$0.isWhole }.map { max(0, features.day - $0.day) }
        let values = query.values.prefix(2).map { $0.measure(features, query.constants) }
        (typicalGap, activityTrend) = (values[0], values[1])
        valueAtRisk = CustomerMetrics.valueAtRisk(features)
    }

    private static let quarter: Int64 = 90 * CivilTime.millisecondsPerDay

    /// Estimates what the customer would spend in 90 days at their usual rate: the average order value times 90,
    /// divided by the usual number of days between orders. For a customer with a single order, the estimate is that
    /// order's amount if it was placed in the last 90 days, and zero otherwise.
    static func valueAtRisk(_ features: Features) -> Int64? {
        let orders = features.ordersTotal
        if orders == 0 { return nil }
        if orders == 1 { return features.recency < 90 ? features.spendTotal : 0 }
        // Two orders within a week say little about a quarter, so the estimate is capped at the customer's total spend.
        let span = max(features.lastOrder - features.firstOrder, quarter * (orders - 1) / orders)
        let value = Int128(features.spendTotal) * Int128(quarter) * Int128(orders - 1) / (Int128(orders) * Int128(span))
        return Int64(clamping: value)
    }

    /// The typical gap in tenths of a day, which is precise enough for display.
    var typicalGapTenths: Int64? { typicalGap.map { ($0 * 10 + 43_200_000) / CivilTime.millisecondsPerDay } }

    /// The mean gap in days of a customer who orders in bursts, and whose usual gap is therefore no habit. It
    /// is nil for other customers.
    var irregularGap: Int64? {
        guard let usualGap, usualGap < 14, purchaseDays > 3 else { return nil }
        // Several orders on one day must not hide the pauses, so this mean is of the gaps between days with an order.
        let meanTenths = (typicalGapTenths ?? 0) * (orders - 1) / (purchaseDays - 1)
        return meanTenths > 20 * usualGap ? (meanTenths + 5) / 10 : nil
    }

    func write(to json: JSONWriter, _ rules: Ruleset) {
        let exponent = rules.currencyExponent
        json.decimal("typical_gap_days", typicalGapTenths.map { Int128($0) }, digits: 1)
        json.decimal("activity_trend", activityTrend.map { Int128($0 / 10_000) }, digits: 2)
        json.money("value_at_risk", valueAtRisk, exponent: exponent)
        if !rules.hasLadder(named: "expected_loss") { json.money("expected_loss", expectedLoss, exponent: exponent) }
        if !rules.hasLadder(named: "usual_gap_days") { json.number("usual_gap_days", usualGap) }
        if !rules.hasLadder(named: "irregular_gap_days") { json.number("irregular_gap_days", irregularGap) }
        if !rules.hasLadder(named: "purchase_days") { json.number("purchase_days", purchaseDays) }
        for (name, ages) in [("returned", returnedOrderAges), ("partly_returned", partlyReturnedOrderAges)] {
            guard let recency = ages.min(), !rules.hasLadder(named: name) else { continue }
            json.object(name) {
                json.number("orders", Int64(ages.count))
                json.number("recency", recency)
            }
        }
    }
}

/// Writes the details of one customer. It runs on the thread that keeps the shard's replica up to date.
package struct CustomerDetails {
    private static let maxChanges = 20
    private static let maxOrders = 100
    /// How far ahead changes are forecast for an inactive customer, in milliseconds.
    private static let horizon: Int64 = 1_100 * CivilTime.millisecondsPerDay

    let shard: ShardView
    let scored: ScoredReader
    let ordinal: Int
    let caveats: Caveats
    let fields: PortraitFields
    let distributions: IndexDistributions?

    /// The reader for the active rules, which made the decisions that are explained here.
    var reader: CustomerReader { scored.decisions }
    var rules: Ruleset { reader.query.rules }

    /// Returns nil if the shard has no customer with this current or former id.
    package init?(
        _ id: [UInt8], _ shard: ShardView, _ display: DisplayFit, _ distributions: IndexDistributions?,
        showsContacts: Bool
    ) {
        guard let query = try? Query(.init(values: CustomerMetrics.values), against: shard.engine.rules) else {
            return nil
        }
        let scored = ScoredReader(shard, display, query)
        guard let ordinal = scored.decisions.ordinal(ofAnyID: id) else { return nil }
        (self.shard, self.scored, self.ordinal) = (shard, scored, ordinal)
        (fields, self.distributions) = (PortraitFields(query.rules, showsContacts: showsContacts), distributions)
        caveats = Caveats(
            display, readsModel: true, incompleteCustomers: scored.scores.hasIncompleteWindow(ordinal) ? 1 : 0)
    }

    private func writeState(to json: JSONWriter) {
        let row = ByteBuffer(capacity: 1_024)
        let hasRungs = !reader.awaitsFirstDecision(ordinal)
        scored.withCustomer(ordinal) { StateLine(rules).appendUnclosed($0, hasRungs: hasRungs, to: row) }
        json.members(row.array.dropFirst())
    }

    /// Writes all that the shard knows of the customer, but none of the rules.
    package func writePersonalData(to json: JSONWriter) {
        json.object("state") { writeState(to: json) }
        json.strings("former_ids", formerIDs)
        json.object("profile") { fields.write(fields.members, of: portrait, to: json) }
        json.array("orders") { writeOrders(limit: .max, to: json) }
        json.objects("campaigns", reader.playbooks(of: ordinal).entries) { entry in
            json.string("playbook", entry.playbook)
            json.timestamp("at", entry.time)
        }
    }

    package func write(to json: JSONWriter) {
        writeState(to: json)
        caveats.write(to: json, omitting: rules.ladders.map(\.source.name))
        if !rules.hasLadder(named: RiskCurve.key) {
            let curve = caveats.display.model.flatMap { RiskCurve(ordinal, scored.scores, $0) }
            if let curve { curve.write(to: json) } else { json.string(RiskCurve.key, nil) }
        }
        let features = reader.features(ordinal)
        json.object("average_order") {
            for (index, days) in rules.windows.enumerated().sorted(by: { $0.element < $1.element }) {
                let window = features.windows[index]
                let average = window.orders == 0 ? nil : (window.spend + window.orders / 2) / window.orders
                json.money("\(days)d", average, exponent: rules.currencyExponent)
            }
        }
        metrics.write(to: json, rules)
        json.array("ladders") { for ladder in rules.ladders.indices { write(ladder, features, to: json) } }
        json.array("alerts") { writeAlerts(features, to: json) }
        let upcoming = upcomingChanges()
        json.array("ahead") { write(upcoming, to: json) }
        writePlaybooks(upcoming, to: json)
        json.array("orders_kept") { writeOrders(limit: CustomerDetails.maxOrders, to: json) }
        writePortrait(features, to: json)
        writeMerges(to: json)
    }

    var metrics: CustomerMetrics {
        CustomerMetrics(ordinal, reader, YearlySpend(of: ordinal, reader, scores: scored.scores.features(ordinal)))
    }

    var formerIDs: [String] { reader.formerIDs(of: ordinal).map { String(decoding: $0, as: UTF8.self) } }

    private func writeMerges(to json: JSONWriter) {
        guard shard.version.mergesCustomers || !formerIDs.isEmpty else { return }
        if !rules.hasLadder(named: "former_ids") {
            json.strings("former_ids", formerIDs)
        }
        if !rules.hasLadder(named: "being_merged") { json.bool("being_merged", reader.isBeingMerged(ordinal)) }
    }

    private func writeOrders(limit: Int, to json: JSONWriter) {
        let hasDimensions = !rules.schema.dimensions.isEmpty
        // An order's dimensions, such as its categories, are stored in a separate list, `portrait.orders`, which leaves
        // out fully refunded orders. Match the two lists by time and amount. Orders that agree in both are
        // interchangeable here.
        var counted = Dictionary(grouping: hasDimensions ? portrait.orders : []) { [$0.time, $0.net] }
        let newestOrders = reader.orders(of: ordinal).suffix(limit).reversed()
        for (orderedAt, netAmount, isRefunded) in newestOrders {
            json.object {
                json.timestamp("at", orderedAt)
                json.money("amount", netAmount, exponent: rules.currencyExponent)
                json.bool("refunded", isRefunded)
                guard hasDimensions else { return }
                writeValues(of: isRefunded ? nil : counted[[orderedAt, netAmount]]?.popLast(), to: json)
            }
        }
    }

    // MARK: Rule evaluation

    /// If a hold keeps the customer above the rung that the rules select, returns the time at which it ends. A hold is
    /// the period during which an unpaid, cancelled or refunded order delays downgrades and warnings.
    func holdEnd(on ladder: Int, _ features: Features) -> Int64? {
        rules.ladders[ladder].code.rung(withStringID: features.rungStringIDs[ladder])
            .flatMap { reader.placement(of: ordinal, on: ladder, from: $0, features).heldUntil }
    }

    /// If the warning's rule matches but a hold is delaying the warning, returns the time at which the hold ends.
    func holdEnd(ofWarning index: Int, _ features: Features) -> Int64? {
        guard rules.warnings[index].compiled.holds(features, rules.constants) else { return nil }
        return reader.holdEnd(of: ordinal, warning: index, features)
    }

    private func write(_ ladderIndex: Int, _ features: Features, to json: JSONWriter) {
        let ladder = rules.ladders[ladderIndex]
        json.object {
            json.string("ladder", ladder.source.name)
            let rungStringID = features.rungStringIDs[ladderIndex]
            json.string("rung", rungStringID < 0 ? nil : rules.texts[Int(rungStringID)])
            write(PendingDowngrade(ordinal, on: ladderIndex, reader, features), features, to: json)
            json.timestamp("held_until", holdEnd(on: ladderIndex, features))
            json.objects("rungs", ladder.source.rungs.enumerated()) { index, rung in
                json.string("rung", rung.name)
                ladder.source.writeRankAndLostFlag(of: index, to: json)
                write(rung.rule, ladder.rule(of: index), features, to: json)
            }
        }
    }

    private func write(_ downgrade: PendingDowngrade?, _ features: Features, to json: JSONWriter) {
        guard let downgrade else { return json.string("pending_downgrade", nil) }
        json.object("pending_downgrade") {
            json.timestamp("effective_at", downgrade.effectiveAt)
            json.string("to", downgrade.to)
            json.object("prevention") {
                json.string("rung", downgrade.decidingRung.name)
                json.string("expression", downgrade.decidingRung.rule)
                json.bool("must_hold", downgrade.mustHold)
                json.array("conditions") { write(downgrade.code, downgrade.conditionTexts, features, to: json) }
            }
        }
    }

    /// Writes a rule and its conditions. The last rung has no rule and always holds.
    func write(_ text: String?, _ rule: CompiledRule?, _ features: Features, to json: JSONWriter) {
        json.string("rule", text)
        json.bool("holds", rule?.holds(features, rules.constants) ?? true)
        json.array("conditions") { if let rule { write(rule.code, rule.conditionTexts, features, to: json) } }
    }

    private func write(_ code: RuleCode, _ conditionTexts: [String], _ features: Features, to json: JSONWriter) {
        for (condition, text) in zip(code.conditions, conditionTexts) {
            let measured = condition.measure(code, features, rules.constants)
            json.object {
                json.string("condition", text)
                write("value", measured.value, condition.unit, to: json)
                write("threshold", measured.threshold, condition.unit, to: json)
                json.string("unit", condition.unit.name)
                json.bool("holds", measured.holds)
            }
        }
    }

    private func write(_ key: String, _ value: Int64?, _ unit: ValueType, to json: JSONWriter) {
        switch unit {
        case .number: json.decimal(key, value.map { Int128($0) }, digits: 6)
        case .money: json.money(key, value, exponent: rules.currencyExponent)
        case .text: json.string(key, value.flatMap { $0 < 0 ? nil : rules.texts[Int($0)] })
        case .duration, .boolean: json.number(key, value)
        }
    }

    private func writeAlerts(_ features: Features, to json: JSONWriter) {
        for (index, since) in reader.raiseTimes(of: ordinal).enumerated() {
            let warning = rules.warnings[index]
            json.object {
                json.string("warning", warning.source.name)
                json.string("severity", warning.source.severity.rawValue)
                json.bool("active", since != nil)
                json.timestamp("since", since)
                json.timestamp("held_until", since == nil ? holdEnd(ofWarning: index, features) : nil)
                write(warning.source.rule, warning.compiled, features, to: json)
            }
        }
    }

    // MARK: Upcoming changes

    /// A rung, warning or tag change, or a step of a playbook (an automated campaign).
    struct Change {
        enum Kind {
            case rung(from: String?, to: String)
            case warning(isResolved: Bool)
            case tag(isEntered: Bool)
            case playbook(PlaybookChange)
        }

        var at: Int64
        var name: String
        var kind: Kind

        var isPlaybookStep: Bool { if case .playbook = kind { true } else { false } }
    }

    func upcomingChanges() -> [Change] {
        // Nothing can be forecast during a merge, because some of the other id's orders have not arrived yet.
        if reader.isBeingMerged(ordinal) { return [] }
        let simulation = shard.engine.isolatedCopy(ordinal)
        let end = reader.timestamp + CustomerDetails.horizon
        var changes: [Change] = []
        func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }
        while changes.count(where: { !$0.isPlaybookStep }) < CustomerDetails.maxChanges,
            simulation.advanceToNextChange(before: end)
        {
            var effects = ByteReader(simulation.effects.bytes)
            while effects.remaining > 0, let effect = try? effects.readEffect() {
                let kind: Change.Kind
                switch effect.kind {
                case .rungChanged: kind = .rung(from: effect.from.map(text), to: text(effect.to))
                case .warningRaised, .warningResolved: kind = .warning(isResolved: effect.kind == .warningResolved)
                case .tagEntered, .tagLeft: kind = .tag(isEntered: effect.kind == .tagEntered)
                // The customer does not move until the grace period ends, and that move is reported as a rung change.
                case .downgradePending, .downgradeWithdrawn: continue
                case .trialEntered: kind = .playbook(PlaybookChange(.entered, effect))
                case .actionDue: kind = .playbook(PlaybookChange(.actionDue, effect))
                case .trialSkipped: kind = .playbook(PlaybookChange(.skipped, effect))
                case .actionWithdrawn: kind = .playbook(PlaybookChange(.withdrawn, effect))
                case .feedback, .customerMerged, .customerErased: continue
                }
                let at = simulation.rulesTime(at: effect.decidedAt)
                var change = Change(at: at, name: text(effect.name), kind: kind)
                // Playbooks follow the clock even while the time stands still for the rules.
                if change.isPlaybookStep { change.at = effect.decidedAt }
                changes.append(change)
            }
            simulation.effects.removeAll()
        }
        return changes
    }

    /// Writes the upcoming rung, warning and tag changes. Playbook steps go in a separate list, because clients expect
    /// only those three kinds of change here.
    private func write(_ upcoming: [Change], to json: JSONWriter) {
        for change in upcoming where !change.isPlaybookStep {
            json.object {
                json.timestamp("at", change.at)
                switch change.kind {
                case .rung(let from, let to):
                    json.string("ladder", change.name)
                    json.string("from", from)
                    json.string("to", to)
                case .warning(let isResolved):
                    json.string("warning", change.name)
                    json.bool("resolved", isResolved)
                case .tag(let isEntered):
                    json.string("tag", change.name)
                    json.bool("entered", isEntered)
                case .playbook: break
                }
            }
        }
    }
}
