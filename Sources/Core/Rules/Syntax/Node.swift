// One node of a rule: what the parser makes, the checker marks and `CompiledRule` evaluates.

/// What a part of a rule is.
package enum ValueType: UInt8, BitwiseCopyable, Sendable {
    case boolean, number, money, duration, text

    package var article: String {
        switch self {
        case .boolean: "a condition"
        case .number: "a number"
        case .money: "an amount of money"
        case .duration: "a duration"
        case .text: "a text"
        }
    }

    /// As events and answers name it.
    package var name: String {
        switch self {
        case .boolean: "condition"
        case .number: "number"
        case .money: "money"
        case .duration: "duration"
        case .text: "text"
        }
    }
}

package enum Comparison: UInt8, Sendable {
    case less, lessOrEqual, greater, greaterOrEqual, equal, notEqual

    /// The same comparison with its sides exchanged.
    var mirrored: Comparison {
        switch self {
        case .less: .greater
        case .lessOrEqual: .greaterOrEqual
        case .greater: .less
        case .greaterOrEqual: .lessOrEqual
        case .equal, .notEqual: self
        }
    }

    /// True if it follows from the comparison's answer, `holds`, that the left side is not the larger one: from `a < b` if that holds, from `a > b`
    /// if not.
    @inline(__always)
    func putsLeftBelow(if holds: Bool) -> Bool {
        switch self {
        case .less, .lessOrEqual: holds
        case .greater, .greaterOrEqual: !holds
        case .equal, .notEqual: false
        }
    }

    @inline(__always)
    func holds(_ order: Int) -> Bool {
        switch self {
        case .less: order < 0
        case .lessOrEqual: order <= 0
        case .greater: order > 0
        case .greaterOrEqual: order >= 0
        case .equal: order == 0
        case .notEqual: order != 0
        }
    }
}

package struct Node: Sendable {
    package enum Kind: UInt8, Sendable {
        // Conditions.
        case always, never, not, and, or
        case compareExact, compareInexact, compareText
        /// Of questions alone.
        case warned
        // Values.
        case constant, feature, negate, add, subtract, multiply, divide
        /// The name of the rung that the customer has on an earlier ladder.
        case ladder
    }

    var kind: Kind
    var type: ValueType
    /// Operands, as indexes of nodes; -1 for none. An operand comes before its operator.
    var left: Int32 = -1
    var right: Int32 = -1
    var comparison: Comparison = .equal
    var feature: Feature = .orders
    /// A copy from the descriptor of `feature`, so that evaluation never builds a descriptor.
    var clickEffect: FeatureDescriptor.ClickEffect = .unaffected
    /// Index of the feature's window, half-life or ladder; of a text constant, its number in `RuleScope.texts`; of `warned`, the warning's.
    var index: Int32 = 0
    var constant = Exact.absent
    /// True if a decaying feature is in it: then it is computed in Double.
    var isInexact = false
    /// The one moving feature below, as the index of its node; -1 if nothing in it moves but by steps.
    var mover: Int32 = -1
    /// Bit n is set if window n is in it.
    var windows: UInt32 = 0
    /// A comparison of a whole feature (`feature`, `index`) with the constant `limit`.
    var isWhole = false
    var limit: Int64 = 0
    /// A click moves a feature in it.
    var heedsClicks = false
    /// Of a condition: the larger, the later it is evaluated. What clicks move comes last.
    var cost: UInt8 = 0
    /// A literal number, which may become money.
    var isLiteral = false
    var numeratorBits = 0
    var denominatorBits = 0
    /// Memory, in limbs of 64 bits, for what may leave Int128 (WideInteger.swift); 0 where everything fits.
    var wideLimbs: Int32 = 0
    /// Where it begins in the rule's text, in bytes.
    var offset: Int32

    init(_ kind: Kind, _ type: ValueType, offset: Int) {
        self.kind = kind
        self.type = type
        self.offset = Int32(offset)
    }
}

/// Why a rule is refused: `offset` counts bytes of the rule's text from 0.
package struct RuleProblem: Error, Equatable, Sendable {
    package var offset: Int
    package var message: String

    package init(offset: Int, message: String) {
        self.offset = offset
        self.message = message
    }
}
