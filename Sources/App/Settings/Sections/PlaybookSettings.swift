// The sections `playbooks`, `contact` and `campaigns` as written (docs/playbooks.md). A value is nil if its default
// applies. Durations are in milliseconds, and amounts are in major units of the base currency.
import Model

package struct PlaybookSettings: Sendable {
    package enum Trigger: Sendable {
        case warning(Located<String>)
        case tag(Located<String>)
        case ladder(Located<String>, from: [Located<String>], to: [Located<String>])
    }

    /// What is sent to a customer, where it goes and what it costs.
    package struct Action: Sendable {
        package var destination: Located<String>?
        package var parameters: [String: String] = [:]
        package var cost: Decimal?
        package var costPerOrder: Decimal?
    }

    package struct Arm: Sendable {
        /// It is nil for the only arm of a playbook that lists none.
        package var name: String?
        package var weight: Int?
        package var action: Action
    }

    package var name: Located<String>
    /// It is nil only if a problem has been reported.
    package var trigger: Trigger?
    package var wait: Int64?
    package var when: Located<String>?
    package var again: Int64?
    package var expires: Int64?
    /// The held-out share, in ten-thousandths.
    package var holdout: Int?
    package var salt: String?
    package var favourite: Located<String>?
    package var consent: Located<String>?
    package var arms: [Arm] = []
    /// The values of `measure`.
    package var window: Int64?
    package var margin: Double?
    package var spendLimit: Located<String>?
}

package struct ContactSettings: Sendable {
    package var cap: (times: Int, period: Int64)?
    /// Local minutes since midnight.
    package var quiet: (start: Int, end: Int)?
    package var consent: Located<String>?
    /// The location of `requires_consent`, if it is true.
    package var requiresConsent: FileLocation?
}

package struct CampaignsSettings: Sendable {
    /// The location of `feedback`, if it is true.
    package var feedback: FileLocation?
    package var margin: Double?
    package var window: Int64?
    /// The location of `for`, if it is given.
    package var windowLocation: FileLocation?
}
