// Compiles the rules of a configuration: its ladders, its churn warnings and the constants that they share. A ladder is
// a segmentation of customers, and its segments are called rungs. Rules may read a "fit", which is the churn model and
// the population statistics learned from the shop's customers.
import Model

package struct WarningSource: Sendable, Equatable {
    package enum Severity: String, Sendable, CaseIterable { case low, medium, high }

    package var name: String
    package var severity: Severity
    package var rule: String
    /// The cooldown in ms, counted from the time the warning was raised.
    package var cooldown: Int64
    /// How long an unpaid or refunded order keeps the warning from being raised, in ms.
    package var hold: Int64
    /// True if, once raised, the warning cannot be raised again until the customer orders on a later day.
    package var isOncePerSilence: Bool

    package static let defaultCooldown: Int64 = 7 * 86_400_000

    package init(
        name: String, severity: Severity, rule: String, cooldown: Int64 = defaultCooldown, hold: Int64 = 0,
        isOncePerSilence: Bool = false
    ) {
        self.name = name
        self.severity = severity
        self.rule = rule
        self.cooldown = cooldown
        self.hold = hold
        self.isOncePerSilence = isOncePerSilence
    }
}

/// The reason that a ruleset is invalid. Each integer is the index of the offending ladder, rung, warning, tag or
/// playbook definition.
package enum RulesetProblem: Error, Equatable, Sendable {
    case rung(ladder: Int, rung: Int, RuleProblem)
    case warning(Int, RuleProblem)
    case tag(Int, RuleProblem)
    case playbook(Int, RuleProblem)
    case shape(String)
}

package final class Ladder: Sendable {
    package let source: LadderSource
    /// One rule for each rung except the last.
    let compiled: [CompiledRule]
    /// The same rules with their thresholds loosened by the ladder's margin. They apply to a customer's current rung.
    private let loosened: [CompiledRule]
    package let code: LadderCode

    init(source: LadderSource, compiled: [CompiledRule], loosened: [CompiledRule], texts: [Int32]) {
        self.loosened = loosened
        self.source = source
        self.compiled = compiled
        code = LadderCode(source, compiled, loosened: loosened, texts)
    }

    deinit { code.deallocate() }

    /// Returns the rule of `rung`, or nil for the last rung, which has none.
    package func rule(of rung: Int) -> CompiledRule? { rung < compiled.count ? compiled[rung] : nil }
}

package final class Warning: Sendable {
    package let source: WarningSource
    package let compiled: CompiledRule
    /// A hash of the name. It identifies the warning in the state, regardless of its position in the configuration.
    package let key: UInt64

    /// True if the rule depends on the fit, directly or through a ladder.
    package let readsFit: Bool

    /// True if the warning is raised at most once between two orders. This is always true for a warning that depends on
    /// the fit, because each new fit could otherwise raise it again.
    package var isOncePerSilence: Bool { readsFit || source.isOncePerSilence }

    /// True if the warning emits no event when it is raised by the arrival of what it reads: the first fit, or the
    /// release that brought `usual_gap`.
    package var beginsQuietly: Bool { readsFit || compiled.reads.usualGap }

    init(source: WarningSource, compiled: CompiledRule, key: UInt64, readsFit: Bool) {
        self.readsFit = readsFit
        self.source = source
        self.compiled = compiled
        self.key = key
    }
}

/// The latest change that was made in the cockpit and has not been undone.
package struct LastEdit: Sendable {
    /// An undo returns to an earlier revision, and any other edit has a later one.
    package let revision: Int
    package let rulesWithout: Ruleset

    package init(revision: Int, rulesWithout: Ruleset) { (self.revision, self.rulesWithout) = (revision, rulesWithout) }
}

/// All compiled ladders, warnings, tags and playbooks. It is immutable after `init`, so threads can share it.
package final class Ruleset: Sendable {
    package let ladders: [Ladder]
    package let warnings: [Warning]
    package let tags: [Tag]
    package let playbooks: [Playbook]
    /// The index and the time of each playbook that is a one-off campaign.
    package let oneOffs: [(index: Int, time: Int64)]
    /// See `Version.isUncorrected`.
    package let isUncorrected: Bool
    package var forgetsOneOffs: Bool { !oneOffs.isEmpty && !isUncorrected }
    package let retention: EntryRetention
    package let contact: ContactPolicy
    package let schema: PortraitSchema
    /// The indexes of the consent attributes in `schema.attributes`.
    package let consentFields: [Int]
    /// The schema's properties of these names, which are too slow to compute for each event.
    package let addressField: Int?
    package let addressedConsents: [Int]
    /// True if the customer's portrait (profile) is read by any ladder, warning, tag or playbook (automated campaign).
    package let readsPortraits: Bool
    package let readsUsualGap: Bool
    package let readsWarnings: Bool
    /// The ladders and warnings as raw memory, for fast evaluation. The table is valid for the lifetime of the ruleset.
    package let decisions: DecisionTable
    private let shared: SharedConstants
    package let constants: RuleConstants
    package let currencyExponent: Int
    /// True if a late click can change a decision by lowering a feature that a rule reads. The only such feature is
    /// `activity_trend`.
    package let dependsOnClickOrder: Bool
    /// The length of the longest window in days. It is never less than `Limits.minLongestWindowDays`.
    package let longestWindow: Int
    package let texts: [String]
    package let scores: ScoreSettings
    package let fit: Fit?
    /// The scorer, or nil if there is no fit and the scores are neither configured nor used. Events carry scores only
    /// if there is a scorer.
    package let scorer: Scorer?
    /// True if a rule reads the churn model.
    package let needsModel: Bool
    /// The population statistics that the rules and the scores need, without duplicates.
    package let statistics: [Statistic]

    /// True if an unpaid order counts as customer activity and a refund does not. It is false only for rules versions
    /// written by older releases, which did the opposite (see `Version.readsSignsOfLife`).
    package let readsSignsOfLife: Bool
    package let edition: Edition
    /// Nil if an anonymous id is a customer like any other.
    package let visitors: VisitorPolicy?
    /// True if customers can be merged. The engine then stores the amount of each order line, because the lines of one
    /// order may be split between the two ids that are merged.
    package let mergesCustomers: Bool
    /// True if the engine must remember pending orders, for a hold, a playbook or `ordered_since`.
    package let readsPendingOrders: Bool
    /// The engine evaluates both sets of rules on the same facts. So `readsPortraits`, `readsUsualGap`,
    /// `readsPendingOrders` and `dependsOnClickOrder` are also true if they are true for the rules without this edit.
    package let lastEdit: LastEdit?

    package var needsFit: Bool { needsModel || !statistics.isEmpty }
    /// True if the rules need a fit, and run without one.
    package var awaitsFit: Bool { needsFit && fit == nil }

    /// The longest window that can be computed from the retained orders, in days.
    package var retentionDays: Int { max(longestWindow, Limits.orderRetentionDays) }

    /// The length of each window in days, by window index. The customer state and the engine's output list windows in
    /// this order.
    package var windows: [Int] { shared.windows }
    package var zone: ZoneTable { shared.zone }

    package init(
        ladders ladderSources: [LadderSource], warnings warningSources: [WarningSource], zone: ZoneTable,
        currencyExponent: Int, halfLives: [Int64], scores: ScoreSettings? = nil, fit: Fit? = nil,
        readsSignsOfLife: Bool = true, schema: PortraitSchema = PortraitSchema(), tags tagSources: [TagSource] = [],
        playbooks playbookSources: [PlaybookSource] = [], contact: ContactPolicy = ContactPolicy(),
        mergesCustomers: Bool = false, edition: Edition = .current, visitors: VisitorPolicy? = nil, keptWindow: Int = 0,
        isUncorrected: Bool = false, lastEdit: LastEdit? = nil
    ) throws(RulesetProblem) {
        try Ruleset.checkShape(ladderSources, warningSources)
        if tagSources.count > Limits.tags { throw .shape("there are more than \(Limits.tags) tags") }
        if Set(tagSources.map(\.name)).count != tagSources.count { throw .shape("two tags have the same name") }
        if !schema.isValid { throw .shape("the attributes, dimensions or actions are invalid") }
        var scope = RuleScope(halfLives: halfLives, currencyExponent: currencyExponent)
        (scope.scores, scope.fit, scope.schema) = (scores ?? ScoreSettings(), fit, schema)
        scope.edition = edition
        var (ladders, warnings, tags, problems) = Ruleset.compile(ladderSources, warningSources, tagSources, &scope)
        let conditions = Ruleset.compileConditions(playbookSources, &scope, &problems)
        if let first = problems.first { throw first }
        try Ruleset.checkShape(playbookSources, contact, schema)
        playbooks = try zip(playbookSources, conditions).map { source, condition throws(RulesetProblem) in
            try Playbook(source, condition: condition, contact, ladderSources, warningSources, tagSources, schema)
        }
        oneOffs = playbookSources.enumerated().compactMap { index, source in source.onceTime.map { (index, $0) } }
        (self.isUncorrected, self.lastEdit) = (isUncorrected, lastEdit)
        let without = lastEdit?.rulesWithout
        retention = EntryRetention(playbookSources, contact)
        (self.contact, self.mergesCustomers) = (contact, mergesCustomers)
        let rules =
            ladders.flatMap(\.compiled) + warnings.map(\.compiled) + tags.map(\.compiled)
            + conditions.compactMap(\.self)
        let reads = rules.map(\.reads)
        let usesScores = scores != nil || reads.contains(where: \.scores)
        var seen: Set<Statistic> = []
        statistics = (reads.flatMap(\.statistics) + (usesScores ? Array(scope.scores.quintiles.joined()) : []))
            .filter { seen.insert($0).inserted }
        if statistics.count > Fit.maxStatistics / 4 {
            throw .shape("the rules use more than \(Fit.maxStatistics / 4) different statistics")
        }
        readsUsualGap = reads.contains(where: \.usualGap) || without?.readsUsualGap == true
        readsWarnings = reads.contains { $0.warnings != 0 }
        needsModel = reads.contains(where: \.model)
        (self.scores, self.fit) = (scope.scores, fit)
        scorer = usesScores || fit != nil ? Ruleset.makeScorer(&scope) : nil
        if scope.windows.isEmpty { scope.windows = [Limits.minLongestWindowDays] }
        self.ladders = ladders
        self.warnings = warnings
        (self.tags, self.schema, consentFields) = (tags, schema, schema.fields(of: .consent))
        (addressField, addressedConsents) = (schema.addressField, schema.addressedConsents)
        readsPortraits =
            reads.contains(where: \.portrait) || playbookSources.contains { $0.favourite != nil }
            || !playbookSources.isEmpty && !consentFields.isEmpty || without?.readsPortraits == true
        decisions = DecisionTable(ladders, warnings, tags, hasPlaybooks: !playbookSources.isEmpty)
        shared = SharedConstants(zone: zone, windows: scope.windows, halfLives: halfLives)
        constants = shared.constants
        self.currencyExponent = currencyExponent
        dependsOnClickOrder = rules.contains { $0.dependsOnClickOrder } || without?.dependsOnClickOrder == true
        // The longest window must also cover the period in which a playbook's results are measured, so that those
        // orders are retained even when memory is short.
        let measuredDays = playbookSources.map { Int($0.window / CivilTime.millisecondsPerDay) + 30 }
        longestWindow = max(Limits.minLongestWindowDays, keptWindow, (scope.windows + measuredDays).max() ?? 0)
        texts = scope.texts
        self.readsSignsOfLife = readsSignsOfLife
        self.edition = edition
        self.visitors = visitors
        readsPendingOrders =
            ladderSources.contains { $0.hold > 0 } || warningSources.contains { $0.hold > 0 }
            || edition >= .second && !(playbookSources.isEmpty && schema.actions.isEmpty)
            || without?.readsPendingOrders == true
    }

    deinit { decisions.deallocate() }

    /// Adds the scoring window to `scope` if there is room for it, and returns the scorer.
    private static func makeScorer(_ scope: inout RuleScope) -> Scorer {
        let days = scope.scores.window
        if !scope.windows.contains(days) && scope.windows.count < Limits.windows { scope.windows.append(days) }
        return Scorer(
            scope.scores, scope.fit, window: scope.windows.firstIndex(of: days),
            currencyExponent: scope.currencyExponent, edition: scope.edition)
    }

    /// Returns true if both have the same ladders, warnings, tags and playbooks, in any order.
    package func hasSameDefinitions(as other: Ruleset) -> Bool {
        func areSame<Source: Equatable>(_ sources: (Ruleset) -> [Source]) -> Bool {
            sources(self).count == sources(other).count && sources(self).allSatisfy(sources(other).contains)
        }
        return areSame { $0.ladders.map(\.source) } && areSame { $0.warnings.map(\.source) }
            && areSame { $0.tags.map(\.source) } && areSame { $0.playbooks.map(\.source) }
    }

    /// Returns true if these rules come from the undo of the last edit of `old`.
    package func undoesLastEdit(of old: Ruleset) -> Bool {
        guard let undone = old.lastEdit else { return false }
        return lastEdit?.revision ?? 0 < undone.revision && hasSameDefinitions(as: undone.rulesWithout)
    }

    /// Returns the names of the required statistics that are missing from `fit`.
    package func statistics(missingFrom fit: Fit) -> [String] {
        statistics.map(\.name).filter { fit.statistics[$0] == nil }
    }

    /// Returns true if `new` provides a value that `old` had too little data to compute. The value can be the churn
    /// model or a statistic that these rules use.
    package func gainsValue(from old: Fit?, to new: Fit) -> Bool {
        guard let old else { return true }
        return old.model == nil && new.model != nil
            || statistics.contains { old.statistics[$0.name] == .some(nil) && new.statistics[$0.name] != .some(nil) }
    }

    /// Names that are not allowed for ladders. The list never grows, because that would break existing configurations.
    /// A ladder named after any other feature shadows that feature in subsequent rules.
    package static let reservedNames: Set<String> = [
        "orders", "spend", "average_order", "orders_total", "spend_total", "recency", "idle", "since_order",
        "typical_gap", "activity", "activity_trend", "true", "false",
    ]

    /// Returns whether a ladder has this name. A row of customer data has a field for each ladder, so a built-in field
    /// added by a later release must be omitted if a ladder already uses its name.
    package func hasLadder(named name: String) -> Bool { ladders.contains { $0.source.name == name } }

    /// Returns one problem for each invalid rule, in definition order.
    package static func problems(
        ladders: [LadderSource], warnings: [WarningSource], currencyExponent: Int, halfLives: [Int64],
        scores: ScoreSettings? = nil, schema: PortraitSchema = PortraitSchema(), tags: [TagSource] = [],
        playbooks: [PlaybookSource] = []
    ) -> [RulesetProblem] {
        var scope = RuleScope(halfLives: halfLives, currencyExponent: currencyExponent)
        (scope.scores, scope.schema) = (scores ?? ScoreSettings(), schema)
        var problems = compile(ladders, warnings, tags, &scope).problems
        _ = compileConditions(playbooks, &scope, &problems)
        return problems
    }

    private static func compileConditions(
        _ playbooks: [PlaybookSource], _ scope: inout RuleScope, _ problems: inout [RulesetProblem]
    ) -> [CompiledRule?] {
        playbooks.enumerated().map { index, playbook in
            guard let text = playbook.condition else { return nil }
            do throws(RuleProblem) { return try CompiledRule(text, scope: &scope) } catch {
                problems.append(.playbook(index, error))
                return nil
            }
        }
    }

    private static func checkShape(_ playbooks: [PlaybookSource], _ contact: ContactPolicy, _ schema: PortraitSchema)
        throws(RulesetProblem)
    {
        if playbooks.count > Limits.playbooks { throw .shape("there are more than \(Limits.playbooks) campaigns") }
        if Set(playbooks.map(\.name)).count != playbooks.count { throw .shape("two campaigns have the same name") }
        if !contact.isValid || contact.consentFields(in: schema) == nil {
            throw .shape("the contact policy is invalid")
        }
    }

    private static func compile(
        _ ladderSources: [LadderSource], _ warningSources: [WarningSource], _ tagSources: [TagSource],
        _ scope: inout RuleScope
    ) -> (ladders: [Ladder], warnings: [Warning], tags: [Tag], problems: [RulesetProblem]) {
        var problems: [RulesetProblem] = []
        var fittedLadders: UInt8 = 0
        var ladders: [Ladder] = []
        func readsFit(_ rule: CompiledRule) -> Bool {
            rule.reads.model || !rule.reads.statistics.isEmpty || rule.reads.fittedCuts
                || rule.reads.ladders & fittedLadders != 0
        }
        for (index, source) in ladderSources.enumerated() {
            scope.laterLadders = ladderSources[index...].map(\.name)
            var (compiled, loosened): ([CompiledRule], [CompiledRule]) = ([], [])
            for (rung, rule) in source.rungs.enumerated() {
                guard let text = rule.rule else { continue }
                do throws(RuleProblem) {
                    let strict = try CompiledRule(text, scope: &scope)
                    loosened.append(
                        source.margin == LadderSource.noMargin
                            ? strict : try CompiledRule(text, margin: source.margin, scope: &scope))
                    compiled.append(strict)
                } catch { problems.append(.rung(ladder: index, rung: rung, error)) }
            }
            if compiled.contains(where: readsFit) { fittedLadders |= 1 << index }
            let texts = source.rungs.map { scope.index(ofText: $0.name) }
            ladders.append(Ladder(source: source, compiled: compiled, loosened: loosened, texts: texts))
            scope.ladders.append((source.name, source.rungs.map(\.name)))
        }
        scope.laterLadders = []
        var warnings: [Warning] = []
        for (index, source) in warningSources.enumerated() {
            do throws(RuleProblem) {
                let compiled = try CompiledRule(source.rule, scope: &scope)
                warnings.append(
                    Warning(
                        source: source, compiled: compiled, key: Digest(of: Array(source.name.utf8)).low,
                        readsFit: readsFit(compiled)))
            } catch { problems.append(.warning(index, error)) }
        }
        var tags: [Tag] = []
        scope.decided = (warningSources.map(\.name), [])
        for (index, source) in tagSources.enumerated() {
            do throws(RuleProblem) {
                tags.append(Tag(source, try CompiledRule(source.rule, scope: &scope), after: warnings, tags))
            } catch { problems.append(.tag(index, error)) }
            scope.decided?.tags.append(source.name)
        }
        return (ladders, warnings, tags, problems)
    }

    private static func checkShape(_ ladders: [LadderSource], _ warnings: [WarningSource]) throws(RulesetProblem) {
        if ladders.count > Limits.ladders { throw .shape("there are more than \(Limits.ladders) ladders") }
        if warnings.count > Limits.warnings { throw .shape("there are more than \(Limits.warnings) warnings") }
        for ladder in ladders {
            if ladder.rungs.count > Limits.rungsPerLadder {
                throw .shape("the ladder '\(ladder.name)' has more than \(Limits.rungsPerLadder) rungs")
            }
            guard let last = ladder.rungs.last, last.rule == nil, ladder.rungs.dropLast().allSatisfy({ $0.rule != nil })
            else {
                throw .shape(
                    "the ladder '\(ladder.name)' needs at least one rung; the last rung must have no rule ('when'), and every other rung must have one"
                )
            }
            if !ladder.hasValidRanks {
                throw .shape(
                    "the ranks of the ladder '\(ladder.name)' must be 1 to \(ladder.rungs.count), each used once")
            }
            if Set(ladder.rungs.map(\.name)).count != ladder.rungs.count {
                throw .shape("the ladder '\(ladder.name)' has two rungs with the same name")
            }
        }
        if Set(ladders.map(\.name)).count != ladders.count { throw .shape("two ladders have the same name") }
        if Set(warnings.map(\.name)).count != warnings.count { throw .shape("two warnings have the same name") }
    }

    /// Returns the names of the rungs, warnings, tags and playbooks whose rules read a window longer than `days`. The
    /// names appear in messages about orders that are no longer retained.
    package func ruleNames(withWindowsLongerThan days: Int) -> [String] {
        let longWindows = constants.windows.enumerated().reduce(UInt32(0)) {
            $1.element > days ? $0 | 1 << UInt32($1.offset) : $0
        }
        var names: [String] = []
        for ladder in ladders {
            for (rung, compiled) in ladder.compiled.enumerated() where compiled.windows & longWindows != 0 {
                names.append("\(ladder.source.name).\(ladder.source.rungs[rung].name)")
            }
        }
        for warning in warnings where warning.compiled.windows & longWindows != 0 { names.append(warning.source.name) }
        for tag in tags where tag.compiled.windows & longWindows != 0 { names.append(tag.source.name) }
        for playbook in playbooks where (playbook.condition?.windows ?? 0) & longWindows != 0 {
            names.append(playbook.source.name)
        }
        return names
    }
}
