// The initial load for a system that then consumes the daemon's events. It sends the offsets at which to start
// consuming, followed by all customers.
import Engine
import HTTPServer
import Model
import Rules
import Worker

/// The end offsets of the daemon's output topics at one point in time.
package struct TopicEnds: Sendable {
    /// The end offsets of each event topic, by partition. Every transaction before these offsets had completed.
    package var events: [(topic: String, offsets: [Int64])]
    /// The end offsets of the journal, by partition. They are fetched after `events`, so they cover the batch of every
    /// event before those offsets.
    package var journal: [Int64]

    package init(events: [(topic: String, offsets: [Int64])], journal: [Int64]) {
        (self.events, self.journal) = (events, journal)
    }
}

/// Guarantees that the client misses no event, although it may receive events that the customer rows already reflect.
/// This depends on the order of three steps:
///
/// 1. Fetch the end offsets of the event topics.
/// 2. Fetch the end offsets of the journal.
/// 3. Read the shards, but only after they have applied the journal up to those offsets.
struct FirstLoad {
    let shards: FollowedShards
    let ends: Cockpit.Options.Ends
    let isGone: @Sendable () -> Bool

    /// How long the shards may take to catch up, in milliseconds.
    private static let patience: Int64 = 60_000
    private static let pause: Int64 = 50

    func answer() throws(Problem) -> HTTPResponse {
        let ladders = Ladders()
        shards.ask { shard in ladders.note(shard.engine.rules.ladders.map(\.source.name)) }
        guard let names = ladders.names else { throw .nobodyAnswers(shards) }
        let ends: TopicEnds
        do throws(Cockpit.Options.Refusal) { ends = try self.ends(names).get() } catch {
            throw Problem(503, "cannot fetch the end offsets of the event topics", error.text)
        }
        try wait(for: ends.journal)
        let standpoint = shards.ask { _ in }
        let head = JSONWriter()
        head.object {
            standpoint.write(to: head)
            head.object("next_offsets") {
                for (topic, offsets) in ends.events {
                    head.array(topic) { for offset in offsets { head.number(nil, offset) } }
                }
            }
        }
        let stream = CustomerStream(
            shards, CustomerQuery([:]), of: .all, .ndjson, head: head.out.array + [0x0A], isFirstLoad: true)
        return HTTPResponse(200, .parts { stream.part() }, type: RowFormat.ndjson.type)
    }

    private func wait(for journal: [Int64]) throws(Problem) {
        let clock = TrustedClock()
        let until = clock.elapsed() + FirstLoad.patience
        while true {
            let late = shards.status.flatMap(\.shards).first { shard in
                shard.problem != nil || shard.journalDone < journal[Int(shard.index)]
            }
            guard let late else { return }
            if isGone() || clock.elapsed() >= until {
                throw Problem(
                    503, "not all shards have caught up yet",
                    "shard \(late.index): \(late.problem ?? "it is behind the daemon")")
            }
            clock.sleep(FirstLoad.pause)
        }
    }

    private final class Ladders: @unchecked Sendable {
        private let lock = ConditionLock()
        private var found: [String]?

        /// Adds the ladders of one shard. Shards can have different ladders while a new rules version is taking effect.
        func note(_ names: [String]) {
            lock.withLock { found = (found ?? []) + names.filter { !(found ?? []).contains($0) } }
        }

        var names: [String]? { lock.withLock { found } }
    }
}
