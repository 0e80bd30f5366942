// The configured settings of merging and erasure (docs/identity.md and docs/erasure.md).
import Model

package struct IdentityPolicy: Equatable, Sendable {
    /// The most ids that one person can have, including the survivor.
    package var maxIDs = 500
    /// The patterns of ids that name nobody.
    package var ignored: [TextPattern] = []

    package init() {}
}

package struct ErasurePolicy: Equatable, Sendable {
    /// The time within which an erased id leaves everything that rfmd owns, in ms.
    package var within: Int64
    package var maxPerHour = 1_000

    package init(within: Int64) { self.within = within }

    /// The interval of all periodic work for erasure, in ms: a day if `within` is 30 days.
    package var period: Int64 { within / 30 }
}
