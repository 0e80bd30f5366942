// Prepares a queue to continue after `rfmd restore`.
import SQLite
import Worker

extension DeliveryQueue {
    static let restoredReason = "it may have been sent before the queue was restored, or its webhook got a body"

    /// Makes the feed read a topic up to `ends` before anything newer. With another partition count, a customer's newer
    /// events are in another partition, and could overtake the older ones.
    package func readFirst(below ends: [TopicPartition: Int64]) throws(DatabaseFailure) {
        try writing { database, _ throws(DatabaseFailure) in try database.store(ends, in: "restored_offsets") }
    }

    package func wasRestored() throws(DatabaseFailure) -> Bool { try !offsets(in: "restored_offsets").isEmpty }

    /// Returns the time of the restore, if events that came back with the backup are still waiting.
    package func restoreTimeOfWaitingEvents() throws(DatabaseFailure) -> Int64? {
        guard let time = try value(of: .repeatsUntil), let oldest = try oldestEventQueuedAt(in: 0...Int64.max) else {
            return nil
        }
        return oldest <= time ? time : nil
    }

    /// Records that this file is an old copy, so that the receiver may already have any event from before `now`.
    package func noteRestore(deduplicates: Bool, now: Int64) throws(DatabaseFailure) {
        try set(deduplicates ? .repeatsUntil : .inDoubtUntil, to: now)
        try writing { database, counts throws(DatabaseFailure) in
            try database.execute("UPDATE actions SET requests = requests + 1")
            if deduplicates { return }
            try database.run("UPDATE messages SET state = 4, reason = ? WHERE state < 3", .text(Self.restoredReason))
            counts.inDoubt += counts.waiting + counts.sending
            (counts.waiting, counts.sending) = (0, 0)
        }
    }
}
