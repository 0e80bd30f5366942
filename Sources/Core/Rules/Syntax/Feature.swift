// Lists the features (the per-customer values that a rule can read) and their properties.
import Model

/// A value that rfmd computes for each customer and that rules refer to by name (docs/rules/language.md).
///
/// Every switch over this enum is exhaustive on purpose. A new case does not compile until it has a descriptor (below),
/// a value (CompiledRule.swift) and a timer (NextChange.swift). A timer makes rfmd evaluate a rule again when a value
/// changes without an event. Do not add `default:` to those switches: a feature that changes with time would then get
/// no timer, and its rules would silently stop firing for inactive customers.
package enum Feature: UInt8, Sendable, CaseIterable {
    case orders, spend, averageOrder
    case ordersTotal, spendTotal
    case recency, idle, sinceOrder, typicalGap, usualGap
    case activity, activityTrend
    case churnRisk, baseRisk, pAlive, expectedOrders, expectedSpend
    case rScore, fScore, mScore, valueScore
    case today
    /// The time since the latest click with a given action, as in `since("cart")`. It is the only feature that comes
    /// from the customer's portrait (profile). All other portrait values are `PortraitTerm`s.
    case sinceAction

    /// The static facts about this feature.
    ///
    /// Read the descriptor when compiling a rule, not for each event. The checker copies what evaluation needs into the
    /// `Node`.
    package var descriptor: FeatureDescriptor {
        switch self {
        case .orders:
            FeatureDescriptor(
                name: "orders", argument: .window, unit: .orders, type: .number, representation: .integer(bits: 33),
                timeBehaviour: .windowed, clickEffect: .unaffected)
        case .spend:
            FeatureDescriptor(
                name: "spend", argument: .window, unit: .money, type: .money, representation: .integer(bits: 63),
                timeBehaviour: .windowed, clickEffect: .unaffected)
        case .averageOrder:
            FeatureDescriptor(
                name: "average_order", argument: .window, unit: .money, type: .money,
                representation: .fraction(numeratorBits: 63, denominatorBits: 33), timeBehaviour: .windowed,
                clickEffect: .unaffected)
        case .ordersTotal:
            FeatureDescriptor(
                name: "orders_total", argument: .absent, unit: .orders, type: .number,
                representation: .integer(bits: 33), timeBehaviour: .constant, clickEffect: .unaffected)
        case .spendTotal:
            FeatureDescriptor(
                name: "spend_total", argument: .absent, unit: .money, type: .money, representation: .integer(bits: 63),
                timeBehaviour: .constant, clickEffect: .unaffected)
        case .recency:
            // The bit widths of this feature and the next two allow for clock times up to the year 9999.
            FeatureDescriptor(
                name: "recency", argument: .absent, unit: .days, type: .number, representation: .integer(bits: 22),
                timeBehaviour: .growing, clickEffect: .unaffected)
        case .idle:
            FeatureDescriptor(
                name: "idle", argument: .absent, unit: .duration, type: .duration, representation: .integer(bits: 48),
                timeBehaviour: .growing, clickEffect: .resets)
        case .sinceOrder:
            FeatureDescriptor(
                name: "since_order", argument: .absent, unit: .duration, type: .duration,
                representation: .integer(bits: 48), timeBehaviour: .growing, clickEffect: .unaffected)
        case .typicalGap:
            FeatureDescriptor(
                name: "typical_gap", argument: .absent, unit: .duration, type: .duration,
                representation: .fraction(numeratorBits: 45, denominatorBits: 33), timeBehaviour: .constant,
                clickEffect: .unaffected)
        case .usualGap:
            FeatureDescriptor(
                name: "usual_gap", argument: .absent, unit: .duration, type: .duration,
                representation: .integer(bits: 39), timeBehaviour: .constant, clickEffect: .unaffected)
        case .activity:
            FeatureDescriptor(
                name: "activity", argument: .halfLife, unit: .clicks, type: .number, representation: .double,
                timeBehaviour: .decaying, clickEffect: .raises)
        case .activityTrend:
            FeatureDescriptor(
                name: "activity_trend", argument: .absent, unit: .ratio, type: .number, representation: .double,
                timeBehaviour: .decaying, clickEffect: .raisesIfInOrder)
        case .churnRisk: FeatureDescriptor(.churnRisk, unit: .ratio, timeBehaviour: .daily, source: .model)
        case .baseRisk: FeatureDescriptor(.baseRisk, unit: .ratio, timeBehaviour: .constant, source: .model)
        case .pAlive: FeatureDescriptor(.pAlive, unit: .ratio, timeBehaviour: .daily, source: .model)
        case .expectedOrders: FeatureDescriptor(.expectedOrders, unit: .orders, timeBehaviour: .daily, source: .model)
        case .expectedSpend: FeatureDescriptor(.expectedSpend, unit: .money, timeBehaviour: .daily, source: .model)
        case .rScore: FeatureDescriptor(.recency, unit: .points, timeBehaviour: .daily, source: .scores)
        case .fScore: FeatureDescriptor(.frequency, unit: .points, timeBehaviour: .windowed, source: .scores)
        case .mScore: FeatureDescriptor(.monetary, unit: .points, timeBehaviour: .windowed, source: .scores)
        case .valueScore: FeatureDescriptor(.value, unit: .points, timeBehaviour: .daily, source: .scores)
        case .today:
            FeatureDescriptor(
                name: "today", argument: .absent, unit: .date, type: .number, representation: .integer(bits: 27),
                timeBehaviour: .calendar, clickEffect: .unaffected)
        case .sinceAction:
            // `clickEffect` describes only clicks without an action. A click with an action always triggers rule
            // evaluation.
            FeatureDescriptor(
                name: "since", argument: .action, unit: .duration, type: .duration, representation: .integer(bits: 48),
                timeBehaviour: .growing, clickEffect: .unaffected)
        }
    }

    /// The features that are available in every configuration, in declaration order.
    package static let standard = Feature.allCases.filter { $0 != .sinceAction }
    package static let names = standard.map(\.descriptor.name)
}

/// The unit in which a feature is shown to users. The cockpit (the web UI) sends these raw values to the browser.
package enum FeatureUnit: String, Sendable, CaseIterable {
    /// A number of orders.
    case orders
    /// An amount in the base currency.
    case money
    /// A number of calendar days. Rules compare it with a plain number, as in `recency < 30`.
    case days
    /// A length of time. Rules compare it with a duration, as in `idle < 30d`.
    case duration
    /// A weighted click count. Older clicks count for less.
    case clicks
    /// A ratio, where 1 means 100 %.
    case ratio
    /// A score.
    case points
    /// A date as the integer YYYYMMDD, or MMDD if the date recurs every year.
    case date
}

/// Everything that the parser, the checker and the cockpit need to know about one feature.
package struct FeatureDescriptor: Sendable {
    /// The meaning of the duration in parentheses after the feature's name.
    package enum Argument: Sendable {
        /// The feature is written without parentheses.
        case absent
        /// A window of whole calendar days, as in `orders(90d)`.
        case window
        /// One of the two configured half-lives, as in `activity(7d)`.
        case halfLife
        /// The name of an action instead of a duration, as in `since("cart")`.
        case action
    }

    /// How the value is computed. The bit counts are upper bounds, which follow from the limits in Limits.swift.
    package enum Representation: Sendable, Equatable {
        case integer(bits: Int)
        case fraction(numeratorBits: Int, denominatorBits: Int)
        /// Floating point. Timers rely on a feature using this representation if and only if its time behaviour is
        /// `.decaying`.
        case double
    }

    /// How the value changes over time while the customer is inactive. This determines the kind of timer.
    package enum TimeBehaviour: Sendable {
        /// Only events change the value, so it needs no timer.
        case constant
        /// The value changes when an order leaves the feature's window.
        case windowed
        /// The value grows by one with every calendar day or every millisecond.
        case growing
        /// The value falls exponentially.
        case decaying
        /// The value changes as `recency` grows, in one direction unless `Scorer.mayTurn` says otherwise.
        case daily
        /// The value is the date.
        case calendar
    }

    /// The data from which the value is computed, besides the customer's events.
    package enum Source: Sendable {
        case events
        /// The churn model that was fitted to the shop's customers. The value is absent if there is no model.
        case model
        /// The scores' cut points and the orders in the scoring window.
        case scores
    }

    /// How a click changes the value. This determines which clicks can be counted without evaluating the rules.
    package enum ClickEffect: Sendable {
        case unaffected
        /// A click sets the value back to 0.
        case resets
        /// A click raises the value.
        case raises
        /// The customer's newest click raises the value. A click that arrives out of order may lower it.
        case raisesIfInOrder

        /// True if a click can change the value.
        var changesValue: Bool {
            switch self {
            case .unaffected: false
            case .resets, .raises, .raisesIfInOrder: true
            }
        }

        /// True if a click that arrives late can move the value in the opposite direction.
        var dependsOnClickOrder: Bool {
            switch self {
            case .unaffected, .resets, .raises: false
            case .raisesIfInOrder: true
            }
        }
    }

    /// The name by which rules refer to the feature.
    package let name: String
    package let argument: Argument
    package let unit: FeatureUnit
    package let type: ValueType
    package let representation: Representation
    package let timeBehaviour: TimeBehaviour
    package let clickEffect: ClickEffect
    package private(set) var source = Source.events

    /// True if the name must be followed by a window or a half-life in parentheses.
    package var takesWindow: Bool {
        switch argument {
        case .absent, .action: false
        case .window, .halfLife: true
        }
    }

    /// True if the value is an integer whenever it is present.
    package var isInteger: Bool {
        switch representation {
        case .integer: true
        case .fraction, .double: false
        }
    }
}

extension FeatureDescriptor {
    /// Describes a feature that `Scorer` computes.
    fileprivate init(_ score: Score, unit: FeatureUnit, timeBehaviour: TimeBehaviour, source: Source) {
        let representation: Representation =
            switch score.unit {
            case .millionths: .fraction(numeratorBits: 36, denominatorBits: 20)
            case .minorUnits: .integer(bits: 63)
            case .whole: .integer(bits: 9)
            }
        self.init(
            name: score.name, argument: .absent, unit: unit, type: unit == .money ? .money : .number,
            representation: representation, timeBehaviour: timeBehaviour, clickEffect: .unaffected, source: source)
    }
}
