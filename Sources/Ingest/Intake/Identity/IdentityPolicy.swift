// The configured settings of merging and erasure (docs/identity.md and docs/erasure.md).
import Model

package struct IdentityPolicy: Equatable, Sendable {
    /// The maximum number of ids that can be merged into one customer, including the id that remains.
    package var maxIDs = 500
    /// The patterns of placeholder ids that identify no customer, such as `noemail@*`.
    package var ignored: [TextPattern] = []

    package init() {}
}

package struct ErasurePolicy: Equatable, Sendable {
    /// The time within which an erased id must be removed from all of rfmd's topics and files, in ms.
    package var within: Int64
    package var maxPerHour = 1_000

    package init(within: Int64) { self.within = within }

    /// The interval of all periodic work for erasure, in ms: a day if `within` is 30 days.
    package var period: Int64 { within / 30 }
}
