// The settings for merging and erasure (docs/people/identity.md and docs/people/erasure.md).

package struct IdentityPolicy: Equatable, Sendable {
    /// The maximum number of ids that can be merged into one customer, including the id that remains.
    package var maxIDs = 500
    /// Patterns that match placeholder ids, such as `noemail@*`.
    package var ignored: [TextPattern] = []
    /// True if linked cookies cannot use up the room for a person's addresses and explicit merges.
    package var keepsRoomForAddresses = false
    /// Patterns that match the accounts in which staff order for other people.
    package var staff: [TextPattern] = []
    /// The maximum number of email addresses that are linked to one customer.
    package var maxAddresses = 3
    /// If false, an id that has ordered as an account is never linked to another.
    package var linksAccounts = true
    /// True if a payment provider's customer id is joined to the shop's customer with the same address.
    package var joinsPayers = false

    package init() {}
}

package struct ErasurePolicy: Equatable, Sendable {
    /// The time limit for removing an erased id from all of rfmd's topics and files, in ms.
    package var within: Int64
    package var maxPerHour = 1_000

    package init(within: Int64) { self.within = within }

    /// The interval at which periodic erasure tasks run, in ms. It is one day if `within` is 30 days.
    package var period: Int64 { within / 30 }
}
