// Ladders and warnings as raw memory, so that the engine can evaluate them for every decision without reference
// counting.

/// A ladder in raw memory. It is valid for the lifetime of the `Ladder` that owns it.
package struct LadderCode: BitwiseCopyable, @unchecked Sendable {
    /// One rule for each rung except the last.
    private let rules: UnsafeMutablePointer<RuleCode>
    private let ruleCount: Int
    /// For each rung, the index of its name in `Ruleset.texts`.
    private let stringIDs: UnsafeMutablePointer<Int32>

    init(_ rules: [RuleCode], _ stringIDs: [Int32]) {
        ruleCount = rules.count
        self.rules = .allocate(capacity: rules.count)
        self.rules.initialize(from: rules, count: rules.count)
        self.stringIDs = .allocate(capacity: stringIDs.count)
        self.stringIDs.initialize(from: stringIDs, count: stringIDs.count)
    }

    func deallocate() {
        rules.deallocate()
        stringIDs.deallocate()
    }

    package var rungCount: Int { ruleCount + 1 }

    /// Returns the first rung whose rule holds, the earliest time at which that can change without a new event, and
    /// whether a click could change it sooner.
    package func decide(_ features: Features, _ constants: RuleConstants) -> (
        rung: Int, until: Int64, dependsOnClicks: Bool
    ) {
        var until = Int64.max
        var dependsOnClicks = false
        for rung in 0..<ruleCount {
            let outlook = rules[rung].outlook(features, constants)
            until = min(until, outlook.until)
            if outlook.dependsOnClicks { dependsOnClicks = true }
            if outlook.holds { return (rung, until, dependsOnClicks) }
        }
        return (ruleCount, until, dependsOnClicks)
    }

    /// Returns the rule that a customer on `rung` must meet to move up by one rung, or nil for the top rung.
    package func rule(above rung: Int) -> RuleCode? { rung == 0 ? nil : rules[rung - 1] }

    /// Returns the rule of `rung` itself, or nil for the last rung, which has none.
    package func rule(of rung: Int) -> RuleCode? { rung < ruleCount ? rules[rung] : nil }

    @inline(__always)
    package func stringID(ofRung rung: Int) -> Int32 { stringIDs[rung] }
}

/// A warning in raw memory. It is valid for the lifetime of the `Warning` that owns its rule.
package struct WarningCode: BitwiseCopyable, @unchecked Sendable {
    package let rule: RuleCode
    package let key: UInt64
    /// The cooldown in ms, counted from the time the warning was raised.
    package let cooldown: Int64
}

/// All ladders and warnings, in the order in which they are evaluated.
package struct DecisionTable: @unchecked Sendable {
    package let ladders: UnsafeMutableBufferPointer<LadderCode>
    package let warnings: UnsafeMutableBufferPointer<WarningCode>

    init(_ ladders: [Ladder], _ warnings: [Warning]) {
        self.ladders = .allocate(capacity: ladders.count)
        _ = self.ladders.initialize(from: ladders.map(\.code))
        self.warnings = .allocate(capacity: warnings.count)
        _ = self.warnings.initialize(
            from: warnings.map { WarningCode(rule: $0.compiled.code, key: $0.key, cooldown: $0.source.cooldown) })
    }

    func deallocate() {
        ladders.deallocate()
        warnings.deallocate()
    }
}
