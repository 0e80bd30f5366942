// The nodes of a rule's syntax tree. The parser creates them, the checker annotates them and `CompiledRule` evaluates
// them. A feature is a per-customer value that a rule reads, such as `recency` or `orders(90d)`.
import Model

/// The type of an expression in a rule.
package enum ValueType: UInt8, BitwiseCopyable, Sendable {
    case boolean, number, money, duration, text

    package var nounPhrase: String {
        switch self {
        case .boolean: "a condition"
        case .number: "a number"
        case .money: "an amount of money"
        case .duration: "a duration"
        case .text: "a string"
        }
    }

    /// The name of the type in events and in API responses.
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

    /// The equivalent operator when the two sides are swapped.
    var mirrored: Comparison {
        switch self {
        case .less: .greater
        case .lessOrEqual: .greaterOrEqual
        case .greater: .less
        case .greaterOrEqual: .lessOrEqual
        case .equal, .notEqual: self
        }
    }

    /// Given the comparison's result, `holds`, returns true if the left side must be less than or equal to the right.
    /// That is the case when `a < b` is true, or when `a > b` is false.
    @inline(__always)
    func impliesLeftIsNotGreater(if holds: Bool) -> Bool {
        switch self {
        case .less, .lessOrEqual: holds
        case .greater, .greaterOrEqual: !holds
        case .equal, .notEqual: false
        }
    }

    @inline(__always)
    func holds(_ differenceSign: Int) -> Bool {
        switch self {
        case .less: differenceSign < 0
        case .lessOrEqual: differenceSign <= 0
        case .greater: differenceSign > 0
        case .greaterOrEqual: differenceSign >= 0
        case .equal: differenceSign == 0
        case .notEqual: differenceSign != 0
        }
    }
}

package struct Node: Sendable {
    package enum Kind: UInt8, Sendable {
        // Conditions.
        case always, never, not, and, or
        case compareExact, compareInexact, compareText
        /// `warned("name")`, which only queries may use.
        case warned
        /// `portraitTest` is a condition on the customer's portrait (profile), and `portraitValue` is a number or a
        /// string from it (see `PortraitTerm`).
        case portraitTest, portraitValue
        // Values.
        case constant, feature, negate, add, subtract, multiply, divide
        /// The name of the customer's rung (segment) on a ladder (segmentation) that was evaluated earlier.
        case ladder
    }

    var kind: Kind
    var type: ValueType
    /// The node indexes of the operands, or -1 if there is none. An operand is stored before its operator.
    var left: Int32 = -1
    var right: Int32 = -1
    var comparison: Comparison = .equal
    var feature: Feature = .orders
    /// Copied from the descriptor of `feature`, so that evaluation never builds a descriptor.
    var clickEffect: FeatureDescriptor.ClickEffect = .unaffected
    /// True if the feature's `TimeBehaviour` is `.daily`. Also copied from the descriptor.
    var changesDaily = false
    /// The meaning depends on the node. For a feature, this is the index of its window, half-life or click action. For
    /// a ladder or `warned`, it is the index of the ladder or warning. For a string constant, it is an index into
    /// `RuleScope.texts`. For `today`, it is 1 if the date has no year.
    var index: Int32 = 0
    var constant = Exact.absent
    /// True if the expression contains a decaying feature, and so is computed as a Double.
    var isInexact = false
    /// The node index of the expression's time-varying feature, or -1 if there is none. An expression can have at most
    /// one such feature, not counting windowed features.
    var timeVaryingNode: Int32 = -1
    /// Bit n is set if the expression reads window n.
    var windows: UInt32 = 0
    /// True if the node compares an integer feature (`feature`, `index`) with the constant `threshold`. This is the
    /// fast path.
    var isIntegerComparison = false
    /// True if the left side is just a growing feature, and the right side is exact and fits in Int128.
    var isGrowthComparison = false
    var threshold: Int64 = 0
    /// True if a click can change a feature in the expression.
    var dependsOnClicks = false
    /// The relative cost of a condition. Cheaper conditions are evaluated first. Conditions that depend on clicks are
    /// evaluated last.
    var cost: UInt8 = 0
    /// True if `&&` and `||` never evaluate this condition merely to find a later timer.
    var isLazy = false
    /// True for a number literal, which the checker may convert to money.
    var isLiteral = false
    /// True for an `always` or `never` node whose result depends only on whether a churn model has been fitted. The
    /// compiler folds such a node into the surrounding `!`, `&&` or `||`.
    var isConstantFromFit = false
    /// True if the expression contains a time-varying portrait value, such as an age. Such an expression needs its own
    /// timer.
    var hasPortraitTimer = false
    var numeratorBits = 0
    var denominatorBits = 0
    /// The memory needed for values that may overflow Int128, in 64-bit limbs (WideInteger.swift). Zero if all values
    /// fit in Int128.
    var wideLimbs: Int32 = 0
    /// The byte offset of the node in the rule's text.
    var offset: Int32
    var term: Unmanaged<PortraitTerm>?

    init(_ kind: Kind, _ type: ValueType, offset: Int) {
        self.kind = kind
        self.type = type
        self.offset = Int32(offset)
    }
}

/// An error in a rule. `offset` is the zero-based byte offset in the rule's text.
package struct RuleProblem: Error, Equatable, Sendable {
    package var offset: Int
    package var message: String
    package var cause: RefusalCause?

    package init(offset: Int, message: String, cause: RefusalCause? = nil) {
        self.offset = offset
        self.message = message
        self.cause = cause
    }
}
