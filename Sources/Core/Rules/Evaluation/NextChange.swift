// Evaluates a rule and computes the next time at which its result can change if the customer does nothing. The engine
// sets its timers to these times, which is how inactivity can trigger an event. A feature is a value that rules read:
// some grow with time (`recency`), some decay (`activity`), and some cover a window of days (`orders(90d)`).
import Model

/// The current result of a rule, and how long it is guaranteed to last if no purchase or refund arrives.
package struct RuleResult {
    package var holds: Bool
    /// A lower bound on when `holds` will change, or `Int64.max` if it never changes. It is always later than the time
    /// of the evaluation.
    ///
    /// The bound is exact for a single comparison of a growing or decaying feature. For a comparison of windowed
    /// features it is the time at which the next order leaves a window.
    package var until: Int64
    /// True if a click may change the result sooner. If false, clicks that arrive in order (see
    /// `Engine.countClickWithoutDeciding`) cannot change the result before `until`.
    package var dependsOnClicks: Bool
}

extension RuleCode {
    /// Returns the rule's result at `features.time`, and the earliest time at which it can change.
    package func evaluate(_ features: Features, _ constants: RuleConstants) -> RuleResult {
        evaluate(root, features, constants)
    }

    private func evaluate(_ nodeIndex: Int, _ features: Features, _ constants: RuleConstants) -> RuleResult {
        let node = pointer(nodeIndex)
        switch node.pointee.kind {
        case .always, .never:
            return RuleResult(holds: node.pointee.kind == .always, until: .max, dependsOnClicks: false)
        case .not:
            var inner = evaluate(Int(node.pointee.left), features, constants)
            inner.holds.toggle()
            return inner
        case .and, .or:
            // Evaluate the cheaper side first. If it decides the rule by itself, the other side may not be needed.
            let isLeftFirst =
                pointer(Int(node.pointee.left)).pointee.cost <= pointer(Int(node.pointee.right)).pointee.cost
            let first = Int(isLeftFirst ? node.pointee.left : node.pointee.right)
            let second = Int(isLeftFirst ? node.pointee.right : node.pointee.left)
            // `decisive` is the result that short-circuits the operator: true for `||`, false for `&&`. The rule cannot
            // change while either side keeps that result.
            let decisive = node.pointee.kind == .or
            let firstResult = evaluate(first, features, constants)
            // If the first side is decisive and the second is lazy, skip the second. The rule is evaluated again when
            // the first side changes, and until then clicks can be ignored.
            if firstResult.holds == decisive && (firstResult.until == .max || pointer(second).pointee.isLazy) {
                return firstResult
            }
            if firstResult.holds == decisive && lasts(first, longerThan: second) { return firstResult }
            let secondResult = evaluate(second, features, constants)
            switch (firstResult.holds == decisive, secondResult.holds == decisive) {
            // Both sides are decisive, so the result lasts until the later of them changes.
            case (true, true):
                return RuleResult(
                    holds: decisive, until: max(firstResult.until, secondResult.until),
                    dependsOnClicks: firstResult.dependsOnClicks || secondResult.dependsOnClicks)
            case (true, false): return firstResult
            case (false, true): return secondResult
            case (false, false):
                return RuleResult(
                    holds: !decisive, until: min(firstResult.until, secondResult.until),
                    dependsOnClicks: firstResult.dependsOnClicks || secondResult.dependsOnClicks)
            }
        case .compareText, .warned:
            return RuleResult(holds: holds(nodeIndex, features, constants), until: .max, dependsOnClicks: false)
        case .portraitTest:
            // No test has both a window and a timer of its own.
            let until =
                node.pointee.windows == 0
                ? nextPortraitChange(node, features, constants)
                : nextWindowChange(node.pointee.windows, features, constants)
            return RuleResult(holds: portraitHolds(node, features), until: until, dependsOnClicks: false)
        case .compareExact, .compareInexact:
            return node.pointee.isIntegerComparison
                ? evaluateIntegerComparison(node, features, constants) : evaluateComparison(node, features, constants)
        default: preconditionFailure("expected a condition node of a rule")
        }
    }

    /// Returns true if the comparison at `nodeIndex` is certain to keep its result at least as long as `other`, which
    /// then need not be evaluated. This is the case if the comparison changes only when an order leaves one of its
    /// windows, and `other` reads all of those windows too.
    @inline(__always)
    private func lasts(_ nodeIndex: Int, longerThan other: Int) -> Bool {
        let node = pointer(nodeIndex)
        let (windows, otherWindows) = (node.pointee.windows, pointer(other).pointee.windows)
        return node.pointee.kind == .compareExact && pointer(other).pointee.kind == .compareExact
            && node.pointee.timeVaryingNode < 0 && windows != 0 && windows & ~otherWindows == 0
    }

    private func evaluateIntegerComparison(
        _ node: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants
    ) -> RuleResult {
        var result = RuleResult(holds: false, until: .max, dependsOnClicks: node.pointee.dependsOnClicks)
        if node.pointee.windows != 0 {
            result.until = nextWindowChange(node.pointee.windows, features, constants)
        } else if node.pointee.timeVaryingNode >= 0 {
            let threshold = node.pointee.threshold
            result.until = crossing(
                node.pointee.feature, node.pointee.index, reaches: threshold,
                passes: threshold == .max ? .max : threshold + 1,
                node.pointee.comparison,
                features, constants)
        }
        if let value = comparedInteger(of: node, features) { result.holds = integerHolds(node, value) }
        switch node.pointee.clickEffect {
        case .resets:
            // A click resets this feature to 0, as with `idle`. While the value is below its threshold, that only
            // postpones the change, so the existing timer is still valid.
            if node.pointee.comparison.impliesLeftIsNotGreater(if: result.holds) { result.dependsOnClicks = false }
        case .unaffected, .raises, .raisesIfInOrder: break
        }
        return result
    }

    private func evaluateComparison(
        _ node: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants
    ) -> RuleResult {
        var until = node.pointee.windows == 0 ? Int64.max : nextWindowChange(node.pointee.windows, features, constants)
        if node.pointee.hasPortraitTimer { until = min(until, nextPortraitChange(node, features, constants)) }
        if node.pointee.timeVaryingNode >= 0 {
            if pointer(Int(node.pointee.timeVaryingNode)).pointee.changesDaily {
                let daily = evaluateDailyComparison(node, features, constants)
                return RuleResult(holds: daily.holds, until: min(until, daily.until), dependsOnClicks: false)
            }
            if node.pointee.isGrowthComparison {
                let growth = evaluateGrowthComparison(node, features, constants)
                return RuleResult(
                    holds: growth.holds, until: min(until, growth.until), dependsOnClicks: node.pointee.dependsOnClicks)
            }
            until = min(until, crossing(node, features, constants))
        }
        let holds = comparisonHolds(node, features, constants)
        return RuleResult(
            holds: holds, until: until, dependsOnClicks: canClickChangeResult(node, holds, features, constants))
    }

    /// Evaluates a comparison such as `since_order > 2 * usual_gap`. It computes the threshold only once, for both the
    /// result and the timer.
    private func evaluateGrowthComparison(_ node: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants)
        -> (holds: Bool, until: Int64)
    {
        let left = pointer(Int(node.pointee.left))
        guard let value = comparedInteger(of: left, features) else { return (false, .max) }
        let threshold = exact(Int(node.pointee.right), features)
        if threshold.isAbsent { return (false, .max) }
        let bounds = threshold.floorAndCeiling
        let (reaches, passes) = (Int64(clamping: bounds.ceiling), Int64(clamping: bounds.floor + 1))
        let operation = node.pointee.comparison
        let until = crossing(
            left.pointee.feature, left.pointee.index, reaches: reaches, passes: passes, operation, features, constants)
        return (operation.holds(value < reaches ? -1 : value < passes ? 0 : 1), until)
    }

    /// Returns true if a click can change the comparison's result before its timer fires.
    ///
    /// A click that arrives in order raises a decaying feature, both now and at every later time. For `activity`, the
    /// click simply adds to the sum. `activity_trend` is a mean over all clicks, and the newest click contributes the
    /// highest value. So while the feature itself is above its threshold, a click only postpones the crossing and can
    /// be ignored.
    @inline(__always)
    private func canClickChangeResult(
        _ comparison: UnsafePointer<Node>, _ holds: Bool, _ features: Features, _ constants: RuleConstants
    ) -> Bool {
        guard comparison.pointee.dependsOnClicks else { return false }
        let left = pointer(Int(comparison.pointee.left))
        guard comparison.pointee.kind == .compareInexact, left.pointee.kind == .feature else { return true }
        switch left.pointee.clickEffect {
        case .unaffected, .resets: return true
        case .raises, .raisesIfInOrder:
            let isPostponed =
                features.activity0 >= 0 && !comparison.pointee.comparison.impliesLeftIsNotGreater(if: holds)
                && inexact(Int(comparison.pointee.right), features, constants, at: features.time) > 0
            return !isPostponed
        }
    }

    /// Returns the time at which the next order leaves one of the windows.
    private func nextWindowChange(_ windows: UInt32, _ features: Features, _ constants: RuleConstants) -> Int64 {
        if features.dateMovesBackwards && features.ordersTotal > 0 { return features.dayEndsAt }
        var (next, remaining) = (Int64.max, windows)
        while remaining != 0 {
            let window = remaining.trailingZeroBitCount
            remaining &= remaining - 1
            // Cache the result, because many rules use the same few windows.
            if features.windows[window].oldestExpiresAt == .min {
                let oldest = features.windows[window].oldestDay
                let expiresAt =
                    oldest == .max
                    ? nil
                    : constants.zone.nextChange(
                        reaching: oldest + Int64(constants.windows[window]), after: features.time)
                features.windows[window].oldestExpiresAt = expiresAt ?? .max
            }
            next = min(next, features.windows[window].oldestExpiresAt)
        }
        return next
    }

    private func crossing(
        _ comparison: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants
    ) -> Int64 {
        if comparison.pointee.kind == .compareInexact { return decayCrossing(comparison, features, constants) }
        if comparison.pointee.wideLimbs > 0 { return wideCrossing(comparison, features, constants) }
        // Solve the comparison for its time-varying feature by undoing each operation, from the outermost inwards.
        // WideEvaluation.swift does the same with wide numbers, and `canSolveInInt128` in Checker.swift counts the bits
        // that this needs. Change all three together.
        var target = exact(Int(comparison.pointee.right), features)
        var operation = comparison.pointee.comparison
        var node = pointer(Int(comparison.pointee.left))
        while node.pointee.kind != .feature {
            if target.isAbsent { return .max }
            if node.pointee.kind == .negate {
                target = -target
                operation = operation.mirrored
                node = pointer(Int(node.pointee.left))
                continue
            }
            let inLeft = pointer(Int(node.pointee.left)).pointee.timeVaryingNode >= 0
            let other = exact(Int(inLeft ? node.pointee.right : node.pointee.left), features)
            if other.isAbsent { return .max }
            switch node.pointee.kind {
            case .add: target = target - other
            case .subtract:
                target = inLeft ? target + other : other - target
                if !inLeft { operation = operation.mirrored }
            case .multiply, .divide:
                if other.numerator == 0 { return .max }
                target = node.pointee.kind == .multiply ? target / other : target * other
                if other.numerator < 0 { operation = operation.mirrored }
            default: preconditionFailure("expected an arithmetic node")
            }
            node = pointer(Int(inLeft ? node.pointee.left : node.pointee.right))
        }
        if target.isAbsent { return .max }
        let bounds = target.floorAndCeiling
        // `<` and `>=` change at the first integer that reaches the target, `<=` and `>` at the first integer above it,
        // and `==` at both.
        return crossing(
            node.pointee.feature, node.pointee.index, reaches: Int64(clamping: bounds.ceiling),
            passes: Int64(clamping: bounds.floor + 1),
            operation, features, constants)
    }

    /// Returns the time at which a feature that grows in whole days or ms next changes the result of `operation`.
    ///
    /// `reaches` is the first integer at or above the threshold, and `passes` is the first integer above the threshold.
    /// Both are clamped to Int64, which is harmless because `Int64.max` is far beyond the timer horizon.
    func crossing(
        _ feature: Feature, _ index: Int32, reaches: Int64, passes: Int64, _ operation: Comparison,
        _ features: Features,
        _ constants: RuleConstants
    ) -> Int64 {
        // A change more than about two thousand years ahead gets no timer, because the timer wheel cannot hold it.
        let horizon: Int64 = 1 << 46
        switch feature {
        case .recency:
            if features.ordersTotal == 0 { return .max }
            let days = RuleCode.nextStep(after: features.recency, reaches: reaches, passes: passes, operation)
            return RuleCode.start(
                ofDay: days < horizon / 86_400_000 ? features.lastOrderDay + days : nil, features, constants)
        case .today:
            return RuleCode.start(
                ofDay: CalendarDate(digits: reaches).nextChange(after: features.day), features, constants)
        case .idle:
            let elapsed = max(0, features.time - features.lastEvent)
            let step = RuleCode.nextStep(after: elapsed, reaches: reaches, passes: passes, operation)
            return step < horizon ? features.lastEvent + step : .max
        case .sinceOrder:
            if features.ordersTotal == 0 { return .max }
            let elapsed = max(0, features.time - features.lastOrder)
            let step = RuleCode.nextStep(after: elapsed, reaches: reaches, passes: passes, operation)
            return step < horizon ? features.lastOrder + step : .max
        case .sinceAction:
            guard let click = features.latestClick(ofAction: Int(index)) else { return .max }
            let step = RuleCode.nextStep(
                after: max(0, features.time - click), reaches: reaches, passes: passes, operation)
            return step < horizon ? click + step : .max
        case .orders, .spend, .averageOrder, .ordersTotal, .spendTotal, .typicalGap, .usualGap, .activity,
            .activityTrend,
            .churnRisk, .baseRisk, .pAlive, .expectedOrders, .expectedSpend, .rScore, .fScore, .mScore, .valueScore:
            preconditionFailure("the feature does not grow with time")
        }
    }

    /// Returns the first value above `current` at which `operation` changes its result, or Int64.max if there is none.
    @inline(__always)
    private static func nextStep(after current: Int64, reaches: Int64, passes: Int64, _ operation: Comparison) -> Int64
    {
        switch operation {
        case .less, .greaterOrEqual: return reaches > current ? reaches : .max
        case .lessOrEqual, .greater: return passes > current ? passes : .max
        case .equal, .notEqual:
            // An integer never equals a threshold that lies between two integers, so `==` stays false forever.
            guard reaches < passes else { return .max }
            return reaches > current ? reaches : passes > current ? passes : .max
        }
    }

    /// An exponential decay curve that equals `value` at time `start`, which is in ms.
    private struct DecayCurve {
        var start: Int64
        var value: Double
        var halvingsPerMillisecond: Double
    }

    /// Returns the curve that a decaying feature follows, or nil if its value does not change for this customer.
    @inline(__always)
    private func decayCurve(
        of node: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants
    ) -> DecayCurve? {
        switch node.pointee.feature {
        case .activity:
            if features.activity0 < 0 { return nil }
            let isFirst = node.pointee.index == 0
            return DecayCurve(
                start: features.activityAt, value: isFirst ? features.activity0 : features.activity1,
                halvingsPerMillisecond: 1 / (isFirst ? constants.halfLife0 : constants.halfLife1))
        case .activityTrend:
            if features.activity0 < 0 { return nil }
            return DecayCurve(
                start: features.activityAt, value: RuleCode.trendAtLatestClick(features, constants),
                halvingsPerMillisecond: RuleCode.trendRate(constants))
        case .orders, .spend, .averageOrder, .ordersTotal, .spendTotal, .recency, .idle, .sinceOrder, .typicalGap,
            .usualGap,
            .churnRisk, .baseRisk, .pAlive, .expectedOrders, .expectedSpend, .rScore, .fScore, .mScore, .valueScore,
            .today, .sinceAction:
            preconditionFailure("the feature does not decay")
        }
    }

    /// Returns the time at which a decaying feature crosses its threshold. A closed-form expression gives an estimate,
    /// and a search that evaluates the comparison itself then finds the exact millisecond.
    private func decayCrossing(
        _ comparison: UnsafePointer<Node>, _ features: Features, _ constants: RuleConstants
    ) -> Int64 {
        let featureNode = pointer(Int(comparison.pointee.timeVaryingNode))
        guard let curve = decayCurve(of: featureNode, features, constants) else { return .max }
        var target = inexact(Int(comparison.pointee.right), features, constants, at: features.time)
        var node = pointer(Int(comparison.pointee.left))
        while node.pointee.kind != .feature {
            if node.pointee.kind == .negate {
                target = -target
                node = pointer(Int(node.pointee.left))
                continue
            }
            let inLeft = pointer(Int(node.pointee.left)).pointee.timeVaryingNode >= 0
            let other = double(ofExact: Int(inLeft ? node.pointee.right : node.pointee.left), features)
            switch node.pointee.kind {
            case .add: target -= other
            case .subtract: target = inLeft ? target + other : other - target
            case .multiply: target /= other
            case .divide: target *= other
            default: preconditionFailure("expected an arithmetic node")
            }
            node = pointer(Int(inLeft ? node.pointee.left : node.pointee.right))
        }
        let estimate: Double =
            target > 0 && curve.value > 0 ? Exponential.log2(curve.value / target) / curve.halvingsPerMillisecond : 0
        return findFlipTime(of: comparison, near: estimate, since: curve.start, features, constants)
    }

    /// Returns the first millisecond at which the result of a decaying comparison differs from its current result.
    /// `estimate` is in ms after `start`.
    ///
    /// The search evaluates the comparison itself, so it agrees with the comparison's rounding. For example, when a
    /// decaying value is added to a large number, the sum stays the same for many ms.
    private func findFlipTime(
        of comparison: UnsafePointer<Node>, near estimate: Double, since start: Int64, _ features: Features,
        _ constants: RuleConstants
    ) -> Int64 {
        let now = features.time
        let holdsNow = inexactHolds(comparison, features, constants, at: now)
        func hasFlipped(_ time: Int64) -> Bool {
            inexactHolds(comparison, features, constants, at: time) != holdsNow
        }
        // A decaying value only falls, so the result flips at most once. If it is unchanged in the far future, it never
        // flips.
        let end = max(now, start) + 100_000_000_000_000
        guard hasFlipped(end) else { return .max }
        let guess = estimate.isFinite ? min(max(estimate, 0), 1e14) : 0
        var after = min(max(start + Int64(guess), now + 1), end)
        var before = now
        var step: Int64 = 1
        if hasFlipped(after) {
            while after - step > now && hasFlipped(after - step) {
                after -= step
                step *= 2
            }
            before = max(now, after - step)
        } else {
            while !hasFlipped(after) {
                before = after
                after = min(end, after + step)
                step *= 2
            }
        }
        while after - before > 1 {
            let middle = before + (after - before) / 2
            if hasFlipped(middle) { after = middle } else { before = middle }
        }
        return after
    }
}
