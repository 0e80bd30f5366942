// Decides which of the records with one event id is a refund's current one, as when a lost dispute is won after all.

package struct RefundRevision: Equatable {
    /// The time in ms from which the refund has had its amount. An order's total from then on includes it.
    package var time: Int64
    /// The time of a later record that has only repeated the refund. A reversal must be at least that late.
    package var repeatedAt: Int64?
    package let isZero: Bool

    package init(time: Int64, repeatedAt: Int64? = nil, isZero: Bool) {
        (self.time, self.repeatedAt, self.isZero) = (time, repeatedAt, isZero)
    }

    private var latest: Int64 { repeatedAt ?? time }

    /// One of the two amounts must be 0, and this must be the later one. The amount 0 wins a tie. A repeated 0 counts
    /// too, so that a record from between the two cannot undo it.
    package func replaces(_ old: RefundRevision) -> Bool {
        latest == old.latest ? isZero && !old.isZero : latest > old.latest && (old.isZero || isZero)
    }

    /// Returns what to store after this revision has won against `other`, which may still correct its times.
    ///
    /// For example, a dispute is lost on the 20th. The same loss on the 25th only sets `repeatedAt`. If a win on the
    /// 22nd then arrives, the refund stands, but it has had its amount only since the 25th, which becomes its `time`.
    package func outlasting(_ other: RefundRevision) -> RefundRevision {
        if isZero { return self }
        if other.isZero { return other.time < time ? self : RefundRevision(time: latest, isZero: false) }
        return other.latest > latest ? RefundRevision(time: time, repeatedAt: other.latest, isZero: false) : self
    }
}
