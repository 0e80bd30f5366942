// Decides whether a refund replaces an earlier record with the same event id, as when a lost dispute is won after all.

package enum RefundRevision {
    /// The time of a refund in ms, and whether its amount is 0.
    package typealias Refund = (time: Int64, isZero: Bool)

    /// One of the two amounts must be 0, and `new` must be the later one. The amount 0 wins a tie. A repeated 0 counts
    /// too, so that a record from between the two cannot undo it.
    package static func replaces(_ old: Refund, with new: Refund) -> Bool {
        new.time == old.time ? new.isZero && !old.isZero : new.time > old.time && (old.isZero || new.isZero)
    }
}
