// The `playbooks`, `contact` and `campaigns` sections as written (docs/cockpit/campaigns.md). A value is nil if its
// default applies. Durations are in milliseconds, and amounts are in major units of the base currency.
//
// A playbook is an automated campaign triggered by a warning, a tag or a segment change. Its arms are the variants of
// its action, and its holdout is the control group, which is not contacted.
import Model

package struct PlaybookSettings: Sendable {
    package enum Trigger: Sendable {
        case warning(Located<String>)
        case tag(Located<String>)
        case ladder(Located<String>, from: [Located<String>], to: [Located<String>])
        case once(Int64)
    }

    /// What is sent to a customer, where it goes and what it costs.
    package struct Action: Sendable {
        package var destination: Located<String>?
        package var parameters: [String: String] = [:]
        package var cost: Decimal?
        package var costPerOrder: Decimal?
    }

    package struct Arm: Sendable {
        /// The arm's name. It is nil for the implicit arm of a playbook that lists no arms.
        package var name: String?
        package var weight: Int?
        package var action: Action
    }

    package var name: Located<String>
    /// The name that people see. It is not part of the rules, so changing it begins no phase.
    package var label: String?
    /// The trigger, which is nil only if a problem has been reported.
    package var trigger: Trigger?
    package var wait: Int64?
    package var when: Located<String>?
    /// The minimum time before the same customer can enter the playbook again.
    package var again: Int64?
    package var expires: Int64?
    /// The held-out share, in ten-thousandths.
    package var holdout: Int?
    package var salt: String?
    package var favourite: Located<String>?
    package var consent: Located<String>?
    package var onOrder: OrderReaction?
    package var arms: [Arm] = []
    /// How long after entry a customer's orders are counted (`measure.for`).
    package var window: Int64?
    /// The share of revenue that is profit (`measure.margin`).
    package var margin: Double?
    /// The cap on the spend that is counted for one customer (`measure.limit`).
    package var spendLimit: Located<String>?
}

package struct ContactSettings: Sendable {
    /// The frequency cap (`at_most`): how many times a customer may enter playbooks within the period.
    package var cap: (times: Int, period: Int64)?
    /// The quiet hours, in minutes since local midnight. No customer enters a playbook during this time.
    package var quiet: (start: Int, end: Int)?
    package var consent: Located<String>?
    /// The location of the `requires_consent` key. Set only if its value is true.
    package var requiresConsent: FileLocation?
    /// The location of the `wait_for_orders` key. Set only if its value is true.
    package var waitsForOrders: FileLocation?
}

package struct CampaignsSettings: Sendable {
    /// The location of the `feedback` key. Set only if its value is true.
    package var feedback: FileLocation?
    package var margin: Double?
    package var window: Int64?
    /// The location of the `for` key, if present.
    package var windowLocation: FileLocation?
}
