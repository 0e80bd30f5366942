// Decides which of the records with one event id is a refund's current one, as when a lost dispute is won after all.

package struct RefundRevision: Equatable {
    /// A source may repeat a refund every day. Of more repeats than this, the earliest ones and the latest are kept.
    private static let maxRepeats = 8

    /// The time in ms from which the refund has had its amount. An order's total from then on includes it.
    package let time: Int64
    /// The times of later records that have only repeated the refund, in ascending order. A reversal must be at least as
    /// late as the last one.
    private let repeats: [Int64]
    /// The time of the latest reversal that the refund has followed.
    private let reversedAt: Int64?
    package let isZero: Bool

    /// Of the `otherTimes`, those before `time` are reversals, and those after it are repeats.
    package init(time: Int64, otherTimes: [Int64] = [], isZero: Bool) {
        let later = Set(otherTimes).filter { $0 > time }.sorted()
        (self.time, self.isZero) = (time, isZero)
        repeats = Array(later.dropLast().prefix(RefundRevision.maxRepeats - 1)) + later.suffix(1)
        reversedAt = otherTimes.filter { $0 < time }.max()
    }

    /// What must be stored beside `time`.
    package var otherTimes: [Int64] { (reversedAt.map { [$0] } ?? []) + repeats }

    private var latest: Int64 { repeats.last ?? time }

    /// If one of the two amounts is 0, the later record wins, and the amount 0 wins a tie. A repeated 0 counts too, so
    /// that a record from between the two cannot undo it. Of two with an amount, the first after a reversal wins.
    package func replaces(_ old: RefundRevision) -> Bool {
        if isZero || old.isZero { return latest == old.latest ? isZero && !old.isZero : latest > old.latest }
        guard let reversal = latestReversal(with: old), let own = firstTime(after: reversal) else { return false }
        return own < old.firstTime(after: reversal) ?? .max
    }

    /// Returns what to store after this revision has won against `other`, which may still correct its times.
    ///
    /// For example, a dispute is lost on the 20th. The same loss on the 25th and on the 28th only adds two repeats. If a
    /// win on the 22nd then arrives, the refund stands, but it has had its amount only since the 25th, which becomes its
    /// `time`.
    package func outlasting(_ other: RefundRevision) -> RefundRevision {
        if isZero { return self }
        let reversal = latestReversal(with: other)
        let since = reversal.flatMap(firstTime(after:)) ?? time
        let losses: [Int64] = other.isZero ? repeats : repeats + [other.time] + other.repeats
        let otherTimes: [Int64] = losses.filter { $0 > since } + (reversal.map { [$0] } ?? [])
        return RefundRevision(time: since, otherTimes: otherTimes, isZero: false)
    }

    private func latestReversal(with other: RefundRevision) -> Int64? {
        [reversedAt, other.isZero ? other.time : other.reversedAt].compactMap(\.self).max()
    }

    private func firstTime(after reversal: Int64) -> Int64? { ([time] + repeats).first { $0 > reversal } }
}
