// The type checker of the rule language. It works out each syntax node's type, its size in bits and whether it changes
// with time. An invalid rule is rejected with a byte offset and a reason.
//
// A feature is a per-customer value that rules read, such as `recency`. Some features change with time alone, and rfmd
// sets a timer for the moment at which a comparison's result will change. It must be able to compute that moment, so a
// comparison may normally contain only one such feature.
import Model

/// Values of up to this many bits are computed in Int128, which leaves one bit for the sign and one for the carry of a
/// sum. A node that may need more is marked as "wide", and is computed with arbitrary precision.
private let maxNarrowBits = 126

extension Parser {
    mutating func constant(_ value: Int64, _ type: ValueType, offset: Int) -> Int32 {
        var node = Node(.constant, type, offset: offset)
        node.constant = Exact(value)
        node.numeratorBits = Int64.bitWidth - value.leadingZeroBitCount
        return append(node)
    }

    mutating func constant(_ value: Exact, _ type: ValueType, offset: Int) -> Int32 {
        var node = Node(.constant, type, offset: offset)
        node.constant = value
        node.numeratorBits = 128 - value.numerator.magnitude.leadingZeroBitCount
        node.denominatorBits = value.isAbsent ? 0 : 128 - (value.denominator - 1).leadingZeroBitCount
        return append(node)
    }

    mutating func literal(_ digits: String, offset: Int) throws(RuleProblem) -> Int32 {
        let maxDigits = Limits.literalDigits
        guard let decimal = try? Decimal(digits), decimal.scale <= maxDigits, decimal.scale >= -maxDigits else {
            throw RuleProblem(
                offset: offset, message: "the number has too many digits: at most \(maxDigits) are allowed",
                cause: .numberTooLong)
        }
        var numerator = Int128(decimal.coefficient)
        var denominator: Int128 = 1
        for _ in 0..<abs(decimal.scale) { if decimal.scale > 0 { denominator *= 10 } else { numerator *= 10 } }
        guard numerator < 1 << 62 else {
            throw RuleProblem(
                offset: offset, message: "the number is too large: at most \(maxDigits) digits are allowed",
                cause: .numberTooLong)
        }
        var node = Node(.constant, .number, offset: offset)
        node.constant = Exact(numerator: numerator, denominator: denominator)
        node.numeratorBits = 128 - numerator.leadingZeroBitCount
        // The bit count is rounded up: a denominator of 10 is more than 2^3, so it counts as 4 bits.
        node.denominatorBits = 128 - (denominator - 1).leadingZeroBitCount
        node.isLiteral = true
        return append(node)
    }

    mutating func feature(_ feature: Feature, window: Int64?, offset: Int) throws(RuleProblem) -> Int32 {
        let descriptor = feature.descriptor
        var node = Node(.feature, descriptor.type, offset: offset)
        node.feature = feature
        node.clickEffect = descriptor.clickEffect
        switch descriptor.representation {
        case .integer(let bits): node.numeratorBits = bits
        case .fraction(let numeratorBits, let denominatorBits):
            (node.numeratorBits, node.denominatorBits) = (numeratorBits, denominatorBits)
        case .double: node.isInexact = true
        }
        switch descriptor.argument {
        case .absent, .action: break
        case .window: node.index = try windowIndex(window ?? 0, offset: offset)
        case .halfLife: node.index = try halfLifeIndex(window ?? 0, name: descriptor.name, offset: offset)
        }
        switch descriptor.source {
        case .events: break
        case .model: reads.model = true
        case .scores:
            reads.scores = true
            if scope.scores.hasFittedCuts(feature) { reads.fittedCuts = true }
            node.index = try windowIndex(Int64(scope.scores.window) * CivilTime.millisecondsPerDay, offset: offset)
            node.windows = 1 << UInt32(node.index)
        }
        node.changesDaily = descriptor.timeBehaviour == .daily
        switch descriptor.timeBehaviour {
        case .constant: break
        case .windowed: node.windows = 1 << UInt32(node.index)
        case .growing, .decaying, .daily, .calendar:
            // A query is evaluated once and needs no timer. `nodes.count` is the index that this node is about to get.
            if scope.query == nil { node.timeVaryingNode = Int32(nodes.count) }
        }
        return append(node)
    }

    private func halfLifeIndex(_ milliseconds: Int64, name: String, offset: Int) throws(RuleProblem) -> Int32 {
        guard let index = scope.halfLives.firstIndex(of: milliseconds) else {
            let available = scope.halfLives.map { "\(name)(\($0 / 86_400_000)d)" }.joined(separator: " and ")
            throw RuleProblem(
                offset: offset,
                message: "activity is only available for the half-lives in activity.half_lives: \(available)"
            )
        }
        return Int32(index)
    }

    mutating func windowIndex(_ milliseconds: Int64, offset: Int) throws(RuleProblem) -> Int32 {
        let day = CivilTime.millisecondsPerDay
        guard milliseconds > 0, milliseconds % day == 0, milliseconds / day <= Int64(Limits.windowDays) else {
            throw RuleProblem(
                offset: offset, message: "a window must be a whole number of days, from 1d to \(Limits.windowDays)d",
                cause: .invalidWindow(maxDays: Int(Limits.windowDays)))
        }
        let days = Int(milliseconds / day)
        if let known = scope.windows.firstIndex(of: days) { return Int32(known) }
        if let retentionDays = scope.query?.retentionDays, days > retentionDays {
            throw RuleProblem(
                offset: offset,
                message: "orders are kept for \(retentionDays) days: use a window of at most \(retentionDays)d",
                cause: .invalidWindow(maxDays: Int(retentionDays)))
        }
        let maxWindows = scope.query == nil ? Limits.windows : Limits.queryWindows
        guard scope.windows.count < maxWindows else {
            throw RuleProblem(offset: offset, message: "there are more than \(maxWindows) different windows")
        }
        scope.windows.append(days)
        return Int32(scope.windows.count - 1)
    }

    mutating func invert(_ operand: Int32, offset: Int) throws(RuleProblem) -> Int32 {
        try expect(.boolean, operand, of: "'!'")
        if nodes[Int(operand)].isConstantFromFit {
            return constantFromFit(nodes[Int(operand)].kind == .never, offset: offset)
        }
        var node = Node(.not, .boolean, offset: offset)
        node.left = operand
        return append(node)
    }

    mutating func logicalOperation(_ kind: Node.Kind, _ left: Int32, _ right: Int32, symbol: String, offset: Int)
        throws(RuleProblem) -> Int32
    {
        try expect(.boolean, left, of: "'\(symbol)'")
        try expect(.boolean, right, of: "'\(symbol)'")
        for (side, other) in [(left, right), (right, left)] where nodes[Int(side)].isConstantFromFit {
            let isDecisive = (nodes[Int(side)].kind == .always) == (kind == .or)
            // The node is copied, because the root of a rule must be its last node.
            return append(nodes[Int(isDecisive ? side : other)])
        }
        var node = Node(kind, .boolean, offset: offset)
        (node.left, node.right) = (left, right)
        return append(node)
    }

    private func expect(_ type: ValueType, _ operand: Int32, of operatorName: String) throws(RuleProblem) {
        let node = nodes[Int(operand)]
        if node.type != type {
            throw RuleProblem(
                offset: Int(node.offset),
                message: "\(operatorName) needs \(type.nounPhrase), but this is \(node.type.nounPhrase)")
        }
    }

    mutating func negate(_ operand: Int32, offset: Int) throws(RuleProblem) -> Int32 {
        let inner = nodes[Int(operand)]
        guard inner.type != .boolean && inner.type != .text else {
            throw RuleProblem(
                offset: Int(inner.offset), message: "'-' needs a number, but this is \(inner.type.nounPhrase)")
        }
        if inner.kind == .constant {
            nodes[Int(operand)].constant = -inner.constant
            return operand
        }
        var node = inner
        node.kind = .negate
        (node.left, node.right) = (operand, -1)
        node.offset = Int32(offset)
        return append(node)
    }

    /// Converts a number literal that is used as money to minor units of the base currency.
    private mutating func convertLiteralToMoney(_ operand: Int32) {
        guard nodes[Int(operand)].isLiteral, nodes[Int(operand)].type == .number else { return }
        var scale: Int128 = 1
        for _ in 0..<scope.currencyExponent { scale *= 10 }
        nodes[Int(operand)].constant.numerator *= scale
        nodes[Int(operand)].numeratorBits += 4 * scope.currencyExponent
        nodes[Int(operand)].type = .money
    }

    private mutating func unifyMoneyTypes(_ left: Int32, _ right: Int32) {
        if nodes[Int(left)].type == .money { convertLiteralToMoney(right) }
        if nodes[Int(right)].type == .money { convertLiteralToMoney(left) }
    }

    private func describeOperands(_ left: Int32, _ right: Int32) -> String {
        "\(nodes[Int(left)].type.nounPhrase) and \(nodes[Int(right)].type.nounPhrase)"
    }

    mutating func arithmetic(_ kind: Node.Kind, _ left: Int32, _ right: Int32, offset: Int) throws(RuleProblem) -> Int32
    {
        if kind != .multiply && !(kind == .divide && nodes[Int(right)].isLiteral) { unifyMoneyTypes(left, right) }
        let (a, b) = (nodes[Int(left)], nodes[Int(right)])
        let type: ValueType
        switch kind {
        case .add, .subtract:
            let symbol = kind == .add ? "+" : "-"
            guard a.type == b.type else {
                throw RuleProblem(
                    offset: offset,
                    message:
                        "'\(symbol)' needs two values of the same type, but these are \(describeOperands(left, right))"
                )
            }
            guard a.type != .boolean, a.type != .text else {
                let found = a.type == .text ? "strings" : "conditions"
                throw RuleProblem(
                    offset: offset, message: "'\(symbol)' needs numbers, amounts or durations, but these are \(found)")
            }
            type = a.type
        case .multiply:
            guard a.type == .number || b.type == .number, ![a.type, b.type].contains(.boolean),
                ![a.type, b.type].contains(.text)
            else {
                throw RuleProblem(
                    offset: offset,
                    message:
                        "'*' multiplies a number, an amount or a duration by a number, but these are \(describeOperands(left, right))"
                )
            }
            type = a.type == .number ? b.type : a.type
        default:
            let isNumeric = a.type != .boolean && a.type != .text
            guard isNumeric, b.type == .number || a.type == b.type else {
                throw RuleProblem(
                    offset: offset,
                    message:
                        "'/' divides a number, an amount or a duration by a number or by a value of the same type, but these are \(describeOperands(left, right))"
                )
            }
            type = b.type == .number ? a.type : .number
            if b.timeVaryingNode >= 0 {
                throw unpredictableChangeProblem(b.timeVaryingNode, "is used as a divisor", offset: offset)
            }
        }
        if a.timeVaryingNode >= 0 && b.timeVaryingNode >= 0 {
            throw twoTimeVaryingFeaturesProblem(a.timeVaryingNode, b.timeVaryingNode)
        }
        var node = Node(kind, type, offset: offset)
        (node.left, node.right) = (left, right)
        node.isInexact = a.isInexact || b.isInexact
        node.timeVaryingNode = max(a.timeVaryingNode, b.timeVaryingNode)
        node.windows = a.windows | b.windows
        node.hasPortraitTimer = a.hasPortraitTimer || b.hasPortraitTimer
        if !node.isInexact {
            (node.numeratorBits, node.denominatorBits) = Parser.bits(kind, a, b)
            let isNarrow = a.wideLimbs == 0 && b.wideLimbs == 0 && Parser.isNarrow(node)
            if !isNarrow { node.wideLimbs = wideLimbs(for: node) }
        }
        return append(node)
    }

    /// Returns the maximum bit widths of the numerator and denominator that result from applying `kind` to `a` and `b`.
    private static func bits(_ kind: Node.Kind, _ a: Node, _ b: Node) -> (Int, Int) {
        switch kind {
        case .add, .subtract:
            (
                max(a.numeratorBits + b.denominatorBits, b.numeratorBits + a.denominatorBits) + 1,
                a.denominatorBits + b.denominatorBits
            )
        case .multiply: (a.numeratorBits + b.numeratorBits, a.denominatorBits + b.denominatorBits)
        default: (a.numeratorBits + b.denominatorBits, a.denominatorBits + b.numeratorBits)
        }
    }

    private static func isNarrow(_ node: Node) -> Bool {
        max(node.numeratorBits, node.denominatorBits) <= maxNarrowBits
    }

    /// Returns a number of 64-bit words (limbs) that is large enough to evaluate `top`, or to solve it for its
    /// time-varying feature.
    ///
    /// For each operand, take the longer of its numerator and denominator. No intermediate integer is longer than the
    /// total of those lengths plus one bit for each sum, and no operation allocates more than four such integers.
    private func wideLimbs(for top: Node) -> Int32 {
        var (nodeCount, bits) = (0, 0)
        var pending = [top]
        while let node = pending.popLast() {
            nodeCount += 1
            bits += 1
            switch node.kind {
            case .constant, .feature, .portraitValue: bits += max(node.numeratorBits, node.denominatorBits)
            default: pending += [node.left, node.right].filter { $0 >= 0 }.map { nodes[Int($0)] }
            }
        }
        return Int32((nodeCount + 1) * 4 * (bits / 64 + 3))
    }

    private func name(of timeVaryingNode: Int32) -> String { nodes[Int(timeVaryingNode)].feature.descriptor.name }

    private func unpredictableChangeProblem(_ timeVaryingNode: Int32, _ reason: String, offset: Int) -> RuleProblem {
        RuleProblem(
            offset: offset,
            message:
                "cannot compute when this condition changes: '\(name(of: timeVaryingNode))' changes with time and \(reason)"
        )
    }

    private func twoTimeVaryingFeaturesProblem(_ a: Int32, _ b: Int32) -> RuleProblem {
        let offset = Int(nodes[Int(max(a, b))].offset)
        if name(of: a) == name(of: b) {
            return unpredictableChangeProblem(a, "is used twice; use it only once in a comparison", offset: offset)
        }
        return RuleProblem(
            offset: offset,
            message:
                "cannot compute when this condition changes: '\(name(of: min(a, b)))' and '\(name(of: max(a, b)))' both change with time; compare each with something that does not"
        )
    }

    mutating func compare(_ comparison: Comparison, _ left: Int32, _ right: Int32, symbol: String, offset: Int)
        throws(RuleProblem) -> Int32
    {
        unifyMoneyTypes(left, right)
        let (a, b) = (nodes[Int(left)], nodes[Int(right)])
        guard a.type == b.type else {
            throw RuleProblem(
                offset: offset,
                message: "'\(symbol)' needs two values of the same type, but these are \(describeOperands(left, right))"
                    + (unitHint(for: b, comparedWith: a) ?? unitHint(for: a, comparedWith: b) ?? "")
            )
        }
        guard a.type != .boolean else {
            throw RuleProblem(
                offset: offset, message: "conditions cannot be compared with '\(symbol)': join them with '&&' or '||'")
        }
        if a.type == .text { return try compareText(comparison, left, right, symbol: symbol, offset: offset) }
        if comparesEventTimes(left, right) {
            var node = Node(.compareExact, .boolean, offset: offset)
            (node.left, node.right, node.comparison, node.hasPortraitTimer) = (left, right, comparison, true)
            for side in [left, right] { nodes[Int(side)].hasPortraitTimer = nodes[Int(side)].feature == .sinceAction }
            return append(node)
        }
        if a.timeVaryingNode >= 0 && b.timeVaryingNode >= 0 {
            throw twoTimeVaryingFeaturesProblem(a.timeVaryingNode, b.timeVaryingNode)
        }
        var node = Node(a.isInexact || b.isInexact ? .compareInexact : .compareExact, .boolean, offset: offset)
        let swapsSides = b.timeVaryingNode >= 0
        (node.left, node.right) = swapsSides ? (right, left) : (left, right)
        node.comparison = swapsSides ? comparison.mirrored : comparison
        node.timeVaryingNode = max(a.timeVaryingNode, b.timeVaryingNode)
        node.windows = a.windows | b.windows
        node.hasPortraitTimer = a.hasPortraitTimer || b.hasPortraitTimer
        if node.kind == .compareInexact {
            if comparison == .equal || comparison == .notEqual {
                if node.timeVaryingNode < 0 {
                    throw RuleProblem(
                        offset: offset, message: "a decaying value cannot be tested for equality: use '<' or '>='")
                }
                throw unpredictableChangeProblem(
                    node.timeVaryingNode, "cannot be tested for equality: use '<' or '>='", offset: offset)
            }
        } else if a.wideLimbs > 0 || b.wideLimbs > 0 || !canSolveInInt128(node) {
            node.wideLimbs = wideLimbs(for: node)
        }
        return append(node)
    }

    /// Says how to write a constant that has a unit too many or too few, as in `recency > 30d` and `idle > 30`.
    private func unitHint(for threshold: Node, comparedWith other: Node) -> String? {
        guard threshold.kind == .constant, threshold.constant.denominator == 1 else { return nil }
        let (value, day) = (threshold.constant.numerator, Int128(CivilTime.millisecondsPerDay))
        if threshold.type == .number && other.type == .duration { return ": add a unit, as in \(value)d" }
        guard threshold.type == .duration, other.kind == .feature, other.feature == .recency else { return nil }
        let remedy = value % day == 0 ? "write \(value / day)" : "use 'since_order'"
        return ": 'recency' counts days, so \(remedy)"
    }

    /// Returns true if `since("cart")` is compared with `since_order` or with another `since(…)`. Both sides grow at
    /// the same rate, so the result depends only on which event came last.
    private func comparesEventTimes(_ left: Int32, _ right: Int32) -> Bool {
        let features = [nodes[Int(left)], nodes[Int(right)]].map { $0.kind == .feature ? $0.feature : nil }
        return features.contains(.sinceAction) && features.allSatisfy { $0 == .sinceAction || $0 == .sinceOrder }
    }

    /// Scales a comparison's threshold so that the rule as a whole holds for more customers, and returns the new
    /// operands. `margin` is the scale factor in thousandths. The threshold is the right side, unless only the left one
    /// is constant.
    mutating func loosen(_ comparison: Comparison, _ left: Int32, _ right: Int32, by margin: Int64) throws(RuleProblem)
        -> (left: Int32, right: Int32)
    {
        if comparison == .equal || comparison == .notEqual || comparesEventTimes(left, right) { return (left, right) }
        unifyMoneyTypes(left, right)
        let isOnLeft = Condition.isConstant(left, nodes) && !Condition.isConstant(right, nodes)
        let threshold = nodes[Int(isOnLeft ? left : right)]
        let isUpperBound = comparison.impliesLeftIsNotGreater(if: !isNegated) != isOnLeft
        let isNegative = (constantValue(of: threshold) ?? 0) < 0
        let (larger, smaller) = (Int128(margin), Int128(LadderSource.noMargin))
        let factor =
            isUpperBound != isNegative
            ? Exact(numerator: larger, denominator: smaller) : Exact(numerator: smaller, denominator: larger)
        let offset = Int(threshold.offset)
        let moved = try arithmetic(
            .multiply, isOnLeft ? left : right, constant(factor, .number, offset: offset), offset: offset)
        return isOnLeft ? (moved, right) : (left, moved)
    }

    /// Returns the approximate value of an expression, or nil if it reads a feature. If the value is undefined, as
    /// after a division by zero, the result is meaningless.
    private func constantValue(of node: Node) -> Double? {
        if node.kind == .constant { return Double(node.constant.numerator) / Double(node.constant.denominator) }
        guard node.left >= 0, let left = constantValue(of: nodes[Int(node.left)]) else { return nil }
        if node.kind == .negate { return -left }
        guard node.right >= 0, let right = constantValue(of: nodes[Int(node.right)]) else { return nil }
        switch node.kind {
        case .add: return left + right
        case .subtract: return left - right
        case .multiply: return left * right
        case .divide: return left / right
        default: return nil
        }
    }

    private mutating func compareText(
        _ comparison: Comparison, _ left: Int32, _ right: Int32, symbol: String, offset: Int
    ) throws(RuleProblem) -> Int32 {
        guard comparison == .equal || comparison == .notEqual else {
            throw RuleProblem(offset: offset, message: "strings can only be compared with '==' and '!='")
        }
        if nodes[Int(left)].kind == .portraitValue || nodes[Int(right)].kind == .portraitValue {
            return try comparePortraitTexts(
                nodes[Int(left)], nodes[Int(right)], isEqual: comparison == .equal, offset: offset)
        }
        for (side, other) in [(left, right), (right, left)] {
            let (constant, ladder) = (nodes[Int(side)], nodes[Int(other)])
            guard constant.kind == .constant, ladder.kind == .ladder else { continue }
            let (name, rungs) = scope.ladders[Int(ladder.index)]
            let rung = scope.texts[Int(constant.index)]
            guard rungs.contains(rung) else {
                let hint = Parser.suggestion(for: rung, among: rungs).map { "; \($0)" } ?? "."
                throw RuleProblem(
                    offset: Int(constant.offset),
                    message: "unknown rung '\(rung)' in the ladder '\(name)'\(hint) Known rungs: \(Parser.list(rungs))",
                    cause: .unknownName(rung))
            }
        }
        var node = Node(.compareText, .boolean, offset: offset)
        (node.left, node.right) = (left, right)
        node.comparison = comparison
        return append(node)
    }

    /// Returns true if every intermediate value fits in Int128 when NextChange.swift solves the comparison for its
    /// time-varying feature.
    private func canSolveInInt128(_ comparison: Node) -> Bool {
        var target = nodes[Int(comparison.right)]
        var node = nodes[Int(comparison.left)]
        let crossProductBits = max(
            node.numeratorBits + target.denominatorBits, target.numeratorBits + node.denominatorBits)
        if crossProductBits > maxNarrowBits { return false }
        while comparison.timeVaryingNode >= 0, node.kind != .feature {
            if node.kind == .negate {
                node = nodes[Int(node.left)]
                continue
            }
            let inLeft = nodes[Int(node.left)].timeVaryingNode >= 0
            let other = nodes[Int(inLeft ? node.right : node.left)]
            let inverse: Node.Kind
            switch node.kind {
            case .add, .subtract: inverse = .add
            case .multiply: inverse = .divide
            default: inverse = .multiply
            }
            (target.numeratorBits, target.denominatorBits) = Parser.bits(inverse, target, other)
            if !Parser.isNarrow(target) { return false }
            node = nodes[Int(inLeft ? node.left : node.right)]
        }
        return true
    }
}
