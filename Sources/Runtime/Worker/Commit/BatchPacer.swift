// Decides when a worker submits its pending batch, the work that one Kafka transaction commits. Normally the batch is
// submitted as soon as the previous commit has finished. A lagging worker waits a little longer. A batch consists of
// slices, which are groups of records that are applied in one step.

/// Lets a batch linger while the worker is lagging. The worker is lagging if a loop iteration is full, which means that
/// more records are waiting than one iteration can apply. Each transaction has a fixed cost for the broker and
/// librdkafka, so it pays to let the batch grow, up to the limits in `BatchBounds`.
struct BatchPacer {
    private let bounds: BatchBounds
    /// When the batch's first slice was created, in ms, or nil if it has no slice yet.
    private var startedAt: Int64?
    private var recordsInIteration = 0
    /// The first batch never lingers, so that any problem with committing shows up early.
    private var isFirstBatch = true

    init(_ bounds: BatchBounds) { self.bounds = bounds }

    mutating func beginIteration() { recordsInIteration = 0 }

    /// Notes that a slice is about to be applied.
    mutating func noteSlice(at now: Int64) { startedAt = startedAt ?? now }

    mutating func noteRecords(_ count: Int) { recordsInIteration += count }

    mutating func noteSubmitted() { (isFirstBatch, startedAt) = (false, nil) }

    /// Returns true if the batch is too old to take more slices. This only happens while the previous batch is still
    /// being committed.
    func hasReachedMaxAge(at now: Int64) -> Bool { startedAt.map { now - $0 >= bounds.maxAgeMilliseconds } ?? false }

    func shouldLinger(at now: Int64) -> Bool {
        guard !isFirstBatch, recordsInIteration >= bounds.recordsPerFullIteration, let startedAt else { return false }
        return now - startedAt < bounds.lingerMilliseconds
    }
}
