// When the batch in the making is handed over: as soon as the committer is free, or, while the worker is behind, a little later.

/// While rounds are full, more waits than can be worked off at once, and a transaction costs the broker and librdkafka as much whether it is large or
/// small: so it is made larger, within bounds.
struct BatchPace {
    private let bounds: BatchBounds
    /// When its first slice was fixed, ms; nil before.
    private var startedAt: Int64?
    private var recordsInRound = 0
    /// The first batch is handed over at once, so that it shows early whether all is well.
    private var isFirst = true

    init(_ bounds: BatchBounds) { self.bounds = bounds }

    mutating func beginRound() { recordsInRound = 0 }

    /// A slice is about to be applied.
    mutating func noteSlice(at now: Int64) { startedAt = startedAt ?? now }

    mutating func noteRecords(_ count: Int) { recordsInRound += count }

    mutating func noteHandedOver() { (isFirst, startedAt) = (false, nil) }

    /// Nothing more is applied to a batch of this age. It matters while the one before commits.
    func isOld(at now: Int64) -> Bool { startedAt.map { now - $0 >= bounds.milliseconds } ?? false }

    func letsGrow(at now: Int64) -> Bool {
        guard !isFirst, recordsInRound >= bounds.recordsOfFullRound, let startedAt else { return false }
        return now - startedAt < bounds.growMilliseconds
    }
}
