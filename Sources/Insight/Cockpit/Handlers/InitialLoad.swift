// The initial load for a system that then consumes the daemon's events. It sends the offsets at which to start
// consuming, followed by all customers.
import Engine
import HTTPServer
import Model
import Reporting
import Rules
import Threads
import Worker

/// The end offsets of the daemon's output topics at one point in time.
package struct TopicEndOffsets: Sendable {
    /// The end offsets of each event topic, by partition. Every transaction before these offsets had completed.
    package var events: [(topic: String, offsets: [Int64])]
    /// The end offsets of the journal, by partition. They are fetched after `events`, so they cover every batch that
    /// produced an event before the offsets in `events`.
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
struct InitialLoad {
    let cockpit: Cockpit
    let isDisconnected: @Sendable () -> Bool
    private var shards: FollowedShards { cockpit.shards }

    /// How long the shards may take to catch up, in milliseconds.
    private static let timeout: Int64 = 60_000
    private static let pollInterval: Int64 = 50

    func response() throws(Problem) -> HTTPResponse {
        // Shards can have different ladders while a new rules version is taking effect.
        let (all, _) = try shards.reduce {
            $0.engine.rules.ladders.map(\.source)
        } merge: { all, ladders in
            all += ladders.filter { !all.contains($0) }
        }
        let endOffsets: TopicEndOffsets
        do throws(TextFailure) { endOffsets = try cockpit.options.fetchEndOffsets(all).get() } catch {
            throw Problem(503, "cannot fetch the end offsets of the event topics", error.text)
        }
        try wait(for: endOffsets.journal)
        // Omit scores that come from a model that the query server fitted only for display, because no event would ever
        // update them. Also omit contacts (personal data such as names), because events never contain them.
        let display = DisplayFit(rules: try AllShards(shards).activeRules().rules, isDisplayOnly: false)
        let search = CustomerSearch(
            criteria: CustomerQuery([:]), candidates: .all, display: display, format: .ndjson,
            isDisconnected: isDisconnected, isInitialLoad: true)
        let queue = ExportQueue(.unsorted(search))
        let count = try search.run(shards, keeping: .all(queue))
        guard count.metadata.unavailableShards == nil else { throw .incompleteExport }
        let header = JSONWriter()
        header.object {
            count.metadata.write(to: header)
            header.number("incomplete_customers", Int64(count.caveats.incompleteCustomers))
            header.object("next_offsets") {
                for (topic, offsets) in endOffsets.events {
                    header.array(topic) { for offset in offsets { header.number(nil, offset) } }
                }
            }
        }
        let body = try queue.body(header: header.out.array + [0x0A], cockpit)
        return HTTPResponse(
            200, body, type: RowFormat.ndjson.contentType, headers: count.caveats.headers(count.metadata))
    }

    private func wait(for journal: [Int64]) throws(Problem) {
        let clock = TrustedClock()
        let deadline = clock.elapsed() + InitialLoad.timeout
        while true {
            let lagging = shards.status.flatMap(\.shards).first { shard in
                shard.problem != nil || shard.appliedJournalOffset < journal[Int(shard.index)]
            }
            guard let lagging else { return }
            if isDisconnected() || clock.elapsed() >= deadline {
                let shard = journal.count > 1 ? "shard \(lagging.index): " : ""
                throw Problem(
                    503, "the cockpit has not caught up yet", shard + (lagging.problem ?? "it is behind the daemon"))
            }
            clock.sleep(InitialLoad.pollInterval)
        }
    }
}
