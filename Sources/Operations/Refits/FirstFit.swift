// Decides whether a shop's first fit is silent, and says what it causes (docs/rules/model.md).
//
// That fit replaces provisional tiers. If nobody has received those, its changes are no news. A shard knows only its
// own events, so the publisher decides for the whole shop, and the decision travels in the fit.
import Codec
import Config
import Model
import Queries
import Rules
import Threads
import Worker

package enum FirstFit {
    private static let timeoutMilliseconds: Int64 = 30_000

    /// Returns the fit as it is to be published, and reports how many events it causes.
    package static func prepare(
        _ fit: Fit, _ configuration: Configuration, _ client: any Brokers, _ runner: CustomerQueryRunner,
        clock: TrustedClock = TrustedClock(), report: (String) -> Void
    ) -> Fit {
        var prepared = fit
        // Kafka lists only the topics for which this user has an ACL.
        let visible = (try? client.topics()) ?? [:]
        prepared.isSilent = isSilent(configuration, client, visible, clock)
        if prepared.isSilent {
            report("This first fit causes no events, because the shop has announced nothing yet.\n")
        } else if !configuration.sources.isEmpty && visible[configuration.outputs.events] == nil {
            // An import needs no ACL for this topic, but loading the state would wait for its records.
            report("This first fit may cause events. Counting them needs Read on '\(configuration.outputs.events)'.\n")
        } else if let count = runner.eventCount(under: configuration.version.with(fit)) {
            report("This first fit causes about \(count.counted("event")).\n")
        }
        return prepared
    }

    /// Returns true if the running rules wait for a fit, and the shop has announced nothing. Returns false if it cannot
    /// tell, for example without the ACLs, because a subscriber that misses a change keeps a wrong tier.
    private static func isSilent(
        _ configuration: Configuration, _ client: any Brokers, _ visible: [String: Int32], _ clock: TrustedClock
    ) -> Bool {
        guard let reader = try? client.reader() else { return false }
        defer { reader.close() }
        let progress = clock.readLimit(timeoutMilliseconds)
        do throws(TransportFailure) {
            if try mayHaveAnnounced(configuration, client, visible, reader, progress: progress) { return false }
            // A marketing system may have been sent all customers, but not while their history was still being read.
            if configuration.hasMarketingDestination, try !areAllShardsNew(configuration, visible, reader, clock) {
                return false
            }
            return try reader.allShards(of: client, configuration.outputs, progress: progress) { running in
                // The daemon has created these topics, so one that is not listed is hidden, and may have events.
                let topics = configuration.outputs.eventTopics(
                    ladders: running.ladders, using: running.optionalOutputs.intersection([.tags, .actions]))
                return topics.allSatisfy { visible[$0] != nil } && (try? running.ruleset())?.awaitsFit == true
            }
        } catch { return false }
    }

    private static func areAllShardsNew(
        _ configuration: Configuration, _ visible: [String: Int32], _ reader: any TopicReader, _ clock: TrustedClock
    ) throws(TransportFailure) -> Bool {
        for journal in visible.partitions(of: configuration.outputs.journal) {
            guard let last = try reader.lastJournalRecord(in: journal),
                FirstFitWait(last.genesis, clock: last.clock, now: clock.now()) != nil
            else { return false }
        }
        return true
    }

    private static func mayHaveAnnounced(
        _ configuration: Configuration, _ client: any Brokers, _ visible: [String: Int32], _ reader: any TopicReader,
        progress: () throws(TransportFailure) -> Void
    ) throws(TransportFailure) -> Bool {
        let outputs = configuration.outputs
        let topics = outputs.eventTopics(ladders: configuration.version.ladders, using: [.tags, .actions])
        for partition in topics.flatMap({ visible.partitions(of: $0) }) {
            // The end offset also counts the events that have expired.
            if try reader.range(of: partition).end > 0 { return true }
        }
        // A restore may have left the earlier events behind on another cluster.
        var wasRestored = false
        try reader.readVersions(outputs.versions, group: client.group, progress: progress) { record in
            if record.key == .restoreMarker { wasRestored = true }
        }
        return wasRestored
    }
}
