// All customers for a system that goes on with the daemon's events: first where to go on in their topics, then everybody.
import Engine
import HTTPServer
import Model
import Rules
import Worker

/// How far the topics that the daemon writes reached at a moment.
package struct TopicEnds: Sendable {
    /// Of each topic of events by partition: every transaction before it had ended.
    package var events: [(topic: String, offsets: [Int64])]
    /// Of the journal by partition, asked after these: it holds the batch of every event before them.
    package var journal: [Int64]

    package init(events: [(topic: String, offsets: [Int64])], journal: [Int64]) {
        (self.events, self.journal) = (events, journal)
    }
}

/// Events may be heard that the customers' lines already tell; none is missed. For that the order matters: where the events ended is asked first, then
/// the journal's end, and no shard is read before it has the state of all that the journal held then.
struct FirstLoad {
    let shards: FollowedShards
    let ends: Cockpit.Options.Ends
    let isGone: @Sendable () -> Bool

    /// How long shards may take to get there, ms.
    private static let patience: Int64 = 60_000
    private static let pause: Int64 = 50

    func answer() throws(Problem) -> HTTPResponse {
        let ladders = Ladders()
        shards.ask { shard in ladders.note(shard.engine.rules.ladders.map(\.source.name)) }
        guard let names = ladders.names else { throw .nobodyAnswers(shards) }
        let ends: TopicEnds
        do throws(Cockpit.Options.Refusal) { ends = try self.ends(names).get() } catch {
            throw Problem(503, "it is not known where the events end", error.text)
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
                    503, "not everybody is there yet",
                    "shard \(late.index): \(late.problem ?? "it is behind the daemon")")
            }
            clock.sleep(FirstLoad.pause)
        }
    }

    private final class Ladders: @unchecked Sendable {
        private let lock = ConditionLock()
        private var found: [String]?

        /// While a new version comes into force, shards may have different ones.
        func note(_ names: [String]) {
            lock.withLock { found = (found ?? []) + names.filter { !(found ?? []).contains($0) } }
        }

        var names: [String]? { lock.withLock { found } }
    }
}
