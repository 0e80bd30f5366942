// One row of the list of a campaign that ran elsewhere.

package struct ListedRecipient: Sendable, Equatable {
    package var customer: String
    /// It is `Assignment.holdoutName` for the control group.
    package var arm: String
    /// In ms.
    package var sentAt: Int64

    /// The arm of a list that has no groups.
    package static let defaultArm = "action"

    package init(customer: String, arm: String, sentAt: Int64) {
        (self.customer, self.arm, self.sentAt) = (customer, arm, sentAt)
    }
}
