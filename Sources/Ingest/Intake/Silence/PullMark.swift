// How far the poller has fetched the orders of one input (docs/orders/pull.md). The intake stores a mark only once it
// has read the records that it covers, so a restore or an undo takes the mark back together with the orders.
import Model

/// All times are in ms.
package struct PullMark: Equatable, Sendable {
    package enum Stage: Equatable, Sendable {
        case history
        /// The orders that were placed during the history are still missing.
        case firstPoll
        /// The time is the end of the latest complete poll, by rfmd's clock.
        case polling(polledAt: Int64)
    }

    /// A reading of all orders, which is the history or a reread.
    package struct Pass: Equatable, Sendable {
        package var beganAt: Int64
        /// Where it continues, or nil at its start.
        package var position: String?

        package init(beganAt: Int64) { self.beganAt = beganAt }
    }

    package enum Reread: Equatable, Sendable {
        /// The input may differ from the source in ways that no poll finds. That is so if the poller's file was lost, if
        /// a clock was ahead, or if the history was written on top of other records.
        case owed
        case done(at: Int64)
    }

    /// The fingerprint of the address or the query, combined with that of the mapping.
    package var source: UInt64 = 0
    /// The identity of the poller's file, combined with the fingerprints of the mapping and the shards' limits.
    package var file: Int64 = 0
    /// The file's batches up to this one are in the input.
    package var batch: Int64 = 0
    /// When the latest complete poll, or else the history, began.
    package var cursor: Int64?
    /// The stage, the pass and the reread change only through `apply` (PullMark+Transitions.swift).
    package internal(set) var stage = Stage.history
    package internal(set) var pass: Pass?
    package internal(set) var reread = Reread.owed
    /// How long the slowest part of the latest complete poll took.
    package var slowest: Int64 = 0
    /// The date of the earliest order that was ever read.
    package var oldest: Int64?
    /// It has a record of its own, because it changes far less often.
    package var sample = PullSample()

    package init() {}

    package var hasHistory: Bool { stage != .history }
    package var polledAt: Int64? { if case .polling(let time) = stage { time } else { nil } }

    // MARK: Encoding (docs/development/formats/intake.md)

    package var text: String {
        let rereadAt: Int64? = if case .done(let time) = reread { time } else { nil }
        let numbers = [file, batch, cursor, polledAt, hasHistory ? 1 : 0, pass?.beganAt, rereadAt, slowest, oldest]
        var words = [String(source)] + numbers.map { String($0 ?? 0) }
        if let position = pass?.position { words.append(position) }
        return words.joined(separator: " ")
    }

    /// Returns nil if the text is damaged.
    package init?(_ text: String) {
        let words = text.split(separator: " ", maxSplits: 10, omittingEmptySubsequences: false)
        let numbers = words.prefix(10).dropFirst().compactMap { Int64($0) }
        guard numbers.count == 9, let source = UInt64(words[0]),
            numbers[1...6].allSatisfy({ (0...Limits.latestTime).contains($0) })
        else { return nil }
        // The source supplies the dates of its orders, and an impossible one must not cost the mark.
        func time(_ index: Int) -> Int64? { numbers[index] > 0 ? min(numbers[index], Limits.latestTime) : nil }
        (self.source, file, batch, cursor) = (source, numbers[0], numbers[1], time(2))
        stage = numbers[4] == 1 ? time(3).map(Stage.polling) ?? .firstPoll : .history
        pass = time(5).map(Pass.init)
        pass?.position = words.count > 10 ? String(words[10]) : nil
        reread = time(6).map(Reread.done) ?? .owed
        (slowest, oldest) = (numbers[7], time(8))
    }
}
