// One recipient of a campaign that was run outside rfmd, as read from an imported list of recipients.

package struct ListedRecipient: Sendable, Equatable {
    package var customer: String
    /// The name of the recipient's group (variant) in the campaign. It is `Assignment.holdoutName` for the control
    /// group.
    package var arm: String
    /// When the campaign was sent to this customer, in ms since 1970.
    package var sentAt: Int64

    /// The group name given to every recipient if the list has no groups.
    package static let defaultArm = "action"

    package init(customer: String, arm: String, sentAt: Int64) {
        (self.customer, self.arm, self.sentAt) = (customer, arm, sentAt)
    }
}
