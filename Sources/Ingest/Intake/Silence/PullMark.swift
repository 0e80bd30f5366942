// How far the poller has fetched the orders of one input (docs/orders/pull.md). The intake stores a mark only once it
// has read the records that it covers, so a restore or an undo takes the mark back together with the orders.
import Model

/// All times are in ms, and 0 stands for none.
package struct PullMark: Equatable, Sendable {
    /// The fingerprint of the address or the query, combined with that of the mapping.
    package var source: UInt64 = 0
    /// The identity of the poller's file, combined with the fingerprint of the mapping.
    package var file: Int64 = 0
    /// The file's batches up to this one are in the input.
    package var batch: Int64 = 0
    /// When the latest complete poll, or else the history, began.
    package var cursor: Int64 = 0
    /// When that poll ended, by rfmd's clock. It is 0 until the first poll after the history.
    package var polledAt: Int64 = 0
    package var hasHistory = false
    /// The start of the running pass, which is the history or a reread.
    package var passBeganAt: Int64 = 0
    package var passEndedAt: Int64 = 0
    /// How long the slowest part of the latest complete poll took.
    package var slowest: Int64 = 0
    /// The date of the earliest order that was ever read.
    package var oldest: Int64 = 0
    /// Where the running pass continues.
    package var position: String?

    package init() {}

    /// Makes the history due again. The cursor stays, so that the orders since the last poll are live.
    package mutating func restartHistory() { (hasHistory, polledAt, passBeganAt, position) = (false, 0, 0, nil) }

    // MARK: Encoding (docs/development/formats/intake.md)

    package var text: String {
        let numbers = [file, batch, cursor, polledAt, hasHistory ? 1 : 0, passBeganAt, passEndedAt, slowest, oldest]
        var words = [String(source)] + numbers.map { String($0) }
        if let position { words.append(position) }
        return words.joined(separator: " ")
    }

    /// Returns nil if the text is damaged.
    package init?(_ text: String) {
        let words = text.split(separator: " ", maxSplits: 10, omittingEmptySubsequences: false)
        let numbers = words.prefix(10).dropFirst().compactMap { Int64($0) }
        guard numbers.count == 9, let source = UInt64(words[0]),
            numbers[1...6].allSatisfy({ (0...Limits.latestTime).contains($0) })
        else { return nil }
        (self.source, file, batch, cursor, polledAt) = (source, numbers[0], numbers[1], numbers[2], numbers[3])
        (hasHistory, passBeganAt, passEndedAt) = (numbers[4] == 1, numbers[5], numbers[6])
        // The source supplies the dates of its orders, and an impossible one must not cost the mark.
        (slowest, oldest) = (numbers[7], min(max(numbers[8], 0), Limits.latestTime))
        position = words.count > 10 ? String(words[10]) : nil
    }
}
