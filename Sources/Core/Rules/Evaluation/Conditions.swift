// Reports each comparison of a rule separately: the customer's value, the threshold, and whether the comparison holds.
import Model

/// One comparison in a rule, represented by node indexes. It is valid for the lifetime of the rule.
package struct Condition: BitwiseCopyable, Sendable {
    /// The type of both sides, or `.boolean` for a condition that does not compare two values.
    package let unit: ValueType
    /// True if the threshold also differs from customer to customer.
    package let dependsOnCustomer: Bool
    private let node: Int32
    private let value: Int32
    private let threshold: Int32

    /// Chooses which side is reported as the customer's value and which as the threshold. The value is the left side as
    /// written, except in a rule like `5 <= orders`, where only the right side depends on the customer.
    init(_ comparison: Int32, _ nodes: [Node]) {
        let node = nodes[Int(comparison)]
        if node.kind == .portraitTest || node.kind == .or {
            // A test on the customer's profile, such as `has(customer.region)`, has no two sides to report. Neither
            // does `tier in [...]`, which compiles to an `or` node.
            (self.node, value, threshold, unit, dependsOnCustomer) = (comparison, -1, -1, .boolean, false)
            return
        }
        // Type checking may have swapped the two sides of the comparison. In the rule's text, the original left side
        // starts before the operator, so their positions reveal a swap.
        let isSwapped = nodes[Int(node.left)].offset > node.offset
        let (left, right) = isSwapped ? (node.right, node.left) : (node.left, node.right)
        let valueIsOnRight = Condition.isConstant(left, nodes) && !Condition.isConstant(right, nodes)
        self.node = comparison
        (value, threshold) = valueIsOnRight ? (right, left) : (left, right)
        unit = nodes[Int(left)].type
        dependsOnCustomer = !Condition.isConstant(threshold, nodes)
    }

    /// Returns true if the expression reads nothing about the customer, and so has the same value for every customer.
    static func isConstant(_ nodeIndex: Int32, _ nodes: [Node]) -> Bool {
        let node = nodes[Int(nodeIndex)]
        if node.kind == .feature || node.kind == .ladder || node.kind == .portraitValue { return false }
        return [node.left, node.right].allSatisfy { $0 < 0 || isConstant($0, nodes) }
    }

    /// Output events store only integers, so a plain number, which may have a fraction, is reported in millionths.
    /// Money is already in minor units and a duration in ms.
    package static let numberScale: Int64 = 1_000_000

    /// Returns the value, the threshold and the result of the comparison at `features.time`.
    package func measure(_ code: RuleCode, _ features: Features, _ constants: RuleConstants) -> EffectCondition {
        let holds = code.holds(Int(node), features, constants)
        if unit == .boolean { return EffectCondition(holds: holds, value: nil, threshold: nil) }
        if unit == .text {
            return EffectCondition(
                holds: holds, value: Int64(code.stringID(Int(value), features)),
                threshold: Int64(code.stringID(Int(threshold), features)))
        }
        let scale = unit == .number ? Condition.numberScale : 1
        return EffectCondition(
            holds: holds, value: code.rounded(Int(value), scale: scale, features, constants),
            threshold: code.rounded(Int(threshold), scale: scale, features, constants))
    }
}

extension RuleCode {
    func rounded(_ nodeIndex: Int, scale: Int64, _ features: Features, _ constants: RuleConstants) -> Int64? {
        let node = pointer(nodeIndex)
        if node.pointee.isInexact {
            return Exact(of: inexact(nodeIndex, features, constants, at: features.time)).rounded(scale: scale)
        }
        if node.pointee.wideLimbs > 0 { return wideRounded(nodeIndex, scale: scale, features) }
        return exact(nodeIndex, features).rounded(scale: scale)
    }
}
