// Says where a report takes the past of one ladder from: from the recorded history, or from a restatement.

package struct RungSource {
    /// The stored counts and changes. It is nil without a history, and while a restatement is awaited.
    package let log: HistoryQueries?
    /// The part of `log` that a filtered report is about.
    let selection: SelectionHistory?
    package let restatement: Restatement?
    /// The days whose counts can be compared with each other.
    package var days: Range<Int64> = Int64.min..<Int64.max

    package init(log: HistoryQueries?, selection: SelectionHistory? = nil, restatement: Restatement? = nil) {
        (self.log, self.selection, self.restatement) = (log, selection, restatement)
    }
}
