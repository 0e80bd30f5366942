// Reports how many customers each playbook reached in the last 90 days of a replay, and the smallest conversion lift
// that an experiment of that size could detect. A playbook is an automated campaign. A customer who triggers it is
// either skipped or enters it. A customer who enters either gets an action, such as a message, or is held out as part
// of the control group.
import Model
import Rules

package struct PlaybookReach: Sendable {
    /// A reason why a playbook's numbers may differ from what replaying the original events would give. `sample` means
    /// that only some customers were replayed. Each other case names data whose history the stored state lacks:
    /// `portraits` stands for customer attributes, and `fit` for the fitted churn model and statistics.
    package enum Estimate: String, Sendable, CaseIterable {
        case sample, clicks, portraits, consents, fit
        case refundDates = "refund_dates"
        case rolledUpOrders = "rolled_up_orders"
    }

    package struct Counts: Sendable {
        package let playbook: PlaybookSource
        /// The number of distinct customers who entered the playbook.
        package var customers = 0
        package var heldOut = 0
        package var actions = 0
        /// The actions whose customers lack the contact that their destination needs.
        package var withoutAddress = 0
        /// Whether every arm needs a contact that no customer has.
        package var hasNoAddresses = false
        package var skipped: [PlaybookReason: Int] = [:]
        /// The share of customers who ordered within the playbook's measurement window after their entry, or nil if no
        /// window has ended.
        package var conversion: Double?
        package var estimates: [Estimate] = []

        package var entered: Int { heldOut + actions }
        /// The number of times that the playbook was triggered. A trigger is counted when the playbook's waiting time
        /// ends.
        package var triggered: Int { entered + skipped.values.reduce(0, +) }

        /// Returns the relative lift in conversion that could be detected with these customers, where `holdout` is the
        /// share assigned to the control group.
        package func detectableLift(holdout: Double) -> Double? {
            conversion.flatMap { Experiment.detectableLift(customers: customers, holdout: holdout, conversion: $0) }
        }

        /// Extrapolates from a sample in which each customer stands for `factor` customers.
        mutating func scale(by factor: Double) {
            func scaled(_ count: Int) -> Int { Int((Double(count) * factor).rounded()) }
            (heldOut, actions, skipped) = (scaled(heldOut), scaled(actions), skipped.mapValues(scaled))
            withoutAddress = scaled(withoutAddress)
            customers = min(scaled(customers), entered)
        }
    }

    /// The length of the reported period, in ms.
    package static let period = 90 * CivilTime.millisecondsPerDay

    /// The end of the reported period, inclusive, in ms.
    package let end: Int64
    /// The playbooks in configuration order.
    package var playbooks: [Counts]

    package init(end: Int64, playbooks: [Counts]) { (self.end, self.playbooks) = (end, playbooks) }

    package var start: Int64 { end - PlaybookReach.period }
}
