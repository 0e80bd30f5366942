// The compiled ladders and warnings in manually managed memory, so that the engine can evaluate them without reference
// counting. A ladder is an ordered list of rungs (segments), and a customer is on the first rung whose rule holds.
import Model

/// A ladder in raw memory. It is valid for the lifetime of the `Ladder` that owns it.
package struct LadderCode: BitwiseCopyable, @unchecked Sendable {
    /// One rule for each rung except the last.
    private let rules: UnsafeMutablePointer<RuleCode>
    private let ruleCount: Int
    /// The index of each rung's name in `Ruleset.texts`.
    private let stringIDs: UnsafeMutablePointer<Int32>

    /// True if a grace period, a hold or a margin can delay a move to a lower rung. A hold is a delay after an unpaid
    /// or refunded order, and a margin loosens the current rung's rule.
    package let delaysDowngrades: Bool
    /// The lengths of the grace period and of the hold, in ms.
    package let grace: Int64
    package let hold: Int64
    /// A hash of the name. It identifies the ladder's pending downgrade in the state.
    package let key: UInt64
    /// Bit n is set if any rule in this ladder refers to ladder n.
    package let namedLadders: UInt8
    /// The rank of each rung.
    private let ranks: UnsafeMutablePointer<Int>
    /// The rules that keep a customer on their current rung. Each is the rung's own rule, loosened by the margin.
    private let loosenedRules: UnsafeMutablePointer<RuleCode>

    init(_ source: LadderSource, _ compiled: [CompiledRule], loosened: [CompiledRule], _ stringIDs: [Int32]) {
        let rules = compiled.map(\.code)
        delaysDowngrades = source.grace > 0 || source.hold > 0 || source.margin != LadderSource.noMargin
        (grace, hold) = (source.grace, source.hold)
        key = Digest(of: Array(source.name.utf8)).low
        namedLadders = compiled.reduce(0) { $0 | $1.reads.ladders }
        ranks = .allocate(capacity: source.rungs.count)
        for (rank, rung) in source.ranking.enumerated() { ranks[rung] = rank }
        loosenedRules = .allocate(capacity: loosened.count)
        loosenedRules.initialize(from: loosened.map(\.code), count: loosened.count)
        ruleCount = rules.count
        self.rules = .allocate(capacity: rules.count)
        self.rules.initialize(from: rules, count: rules.count)
        self.stringIDs = .allocate(capacity: stringIDs.count)
        self.stringIDs.initialize(from: stringIDs, count: stringIDs.count)
    }

    func deallocate() {
        rules.deallocate()
        stringIDs.deallocate()
        ranks.deallocate()
        loosenedRules.deallocate()
    }

    package var rungCount: Int { ruleCount + 1 }

    package typealias Placement = (rung: Int, until: Int64, dependsOnClicks: Bool)

    /// Returns the first rung whose rule holds. Also returns the earliest time at which the rung can change without a
    /// new event, and whether a click could change it sooner.
    package func decide(_ features: Features, _ constants: RuleConstants) -> Placement {
        var until = Int64.max
        var dependsOnClicks = false
        for rung in 0..<ruleCount {
            let result = rules[rung].evaluate(features, constants)
            until = min(until, result.until)
            if result.dependsOnClicks { dependsOnClicks = true }
            if result.holds { return (rung, until, dependsOnClicks) }
        }
        return (ruleCount, until, dependsOnClicks)
    }

    /// Returns true if a move between these rungs lowers the customer's rank. `current` need not be a valid rung.
    package func isDowngrade(from current: Int, to rung: Int) -> Bool {
        current < rungCount && ranks[rung] > ranks[current]
    }

    /// Keeps a customer on `current` instead of downgrading them, as long as that rung's loosened rule holds. A rung
    /// that is evaluated before `current` still wins.
    package func applyMargin(
        to placement: inout Placement, current: Int, _ features: Features, _ constants: RuleConstants
    ) {
        guard placement.rung > current, isDowngrade(from: current, to: placement.rung) else { return }
        let result = loosenedRules[current].evaluate(features, constants)
        placement = (
            result.holds ? current : placement.rung, min(placement.until, result.until),
            placement.dependsOnClicks || result.dependsOnClicks
        )
    }

    /// Returns the rule that determines whether a downgrade is avoided, along with its rung. If `target` is evaluated
    /// before `current`, the rule of `target` must stop holding. Otherwise the loosened rule of `current` must hold
    /// again.
    package func rule(preventingMoveFrom current: Int, to target: Int) -> (rung: Int, rule: RuleCode) {
        target < current ? (target, rules[target]) : (current, loosenedRules[current])
    }

    /// Returns the rule of the rung that is evaluated just before `rung`, or nil for the first rung.
    package func rule(above rung: Int) -> RuleCode? { rung == 0 ? nil : rules[rung - 1] }

    /// Returns the rule of `rung` itself, or nil for the last rung, which has none.
    package func rule(of rung: Int) -> RuleCode? { rung < ruleCount ? rules[rung] : nil }

    @inline(__always)
    package func stringID(ofRung rung: Int) -> Int32 { stringIDs[rung] }

    package func rung(withStringID id: Int32) -> Int? { (0..<rungCount).first { stringIDs[$0] == id } }
}

/// A warning in raw memory. It is valid for the lifetime of the `Warning` that owns its rule.
package struct WarningCode: BitwiseCopyable, @unchecked Sendable {
    package let rule: RuleCode
    package let key: UInt64
    /// The cooldown in ms, counted from the time the warning was raised.
    package let cooldown: Int64
    /// See `Warning.beginsQuietly`.
    package let beginsQuietly: Bool
    /// True if the warning is raised at most once between two orders.
    package let isOncePerSilence: Bool
    /// How long an unpaid or refunded order keeps the warning from being raised, in ms.
    package let hold: Int64
    /// Bit n is set if the rule refers to ladder n.
    package let namedLadders: UInt8
}

/// All ladders, warnings and tags, in evaluation order.
package struct DecisionTable: @unchecked Sendable {
    package let ladders: UnsafeMutableBufferPointer<LadderCode>
    package let warnings: UnsafeMutableBufferPointer<WarningCode>
    package let tags: UnsafeMutableBufferPointer<TagCode>
    package let hasPlaybooks: Bool

    init(_ ladders: [Ladder], _ warnings: [Warning], _ tags: [Tag], hasPlaybooks: Bool) {
        self.hasPlaybooks = hasPlaybooks
        self.tags = .allocate(capacity: tags.count)
        _ = self.tags.initialize(
            from: tags.map { TagCode(rule: $0.compiled.code, namedLadders: $0.namedLadders) })
        self.ladders = .allocate(capacity: ladders.count)
        _ = self.ladders.initialize(from: ladders.map(\.code))
        self.warnings = .allocate(capacity: warnings.count)
        _ = self.warnings.initialize(
            from: warnings.map {
                WarningCode(
                    rule: $0.compiled.code, key: $0.key, cooldown: $0.source.cooldown, beginsQuietly: $0.beginsQuietly,
                    isOncePerSilence: $0.isOncePerSilence, hold: $0.source.hold,
                    namedLadders: $0.compiled.reads.ladders)
            })
    }

    func deallocate() {
        ladders.deallocate()
        warnings.deallocate()
        tags.deallocate()
    }
}
