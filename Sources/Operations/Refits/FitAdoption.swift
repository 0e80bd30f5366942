// Waits until the daemon is certain to use a published fit for every record that is sent from now on. A fit is a churn
// model plus population statistics.
//
// This is certain in two cases. The first is that the consumer group has no members, because a daemon that starts later
// reads the fits after it joins the group.
//
// The second is that every shard already uses rules that have a fit. A shard is one partition's customer state. It
// records each committed batch, together with the rules version in use, in its partition of the journal topic. It also
// writes such a record when the version changes, even if it has no customers. The last record in each journal partition
// therefore shows which rules the shard uses.
import Codec
import Config
import Model
import Offline
import TextIO
import Threads
import Worker

package struct FitAdoption {
    private let client: any Brokers
    private let clock: TrustedClock
    private let topics: OutputTopics
    /// Longer than the default session timeout of 45 s, because a stopped daemon remains a group member until its
    /// session expires.
    private static let timeoutMilliseconds: Int64 = 90_000
    private static let noticeMilliseconds: Int64 = 5_000

    package init(_ topics: OutputTopics, _ client: any Brokers, _ clock: TrustedClock) {
        self.topics = topics
        self.client = client
        self.clock = clock
    }

    /// Returns once the fit has been adopted, and throws on timeout. Call it after the fit has been published.
    package func wait(_ reporter: Reporter) throws(TextFailure) {
        let isAdopted: Bool
        do throws(TransportFailure) { isAdopted = try poll(reporter) } catch {
            throw TextFailure(
                text:
                    "nothing was sent: cannot check that the fit is in force: \(client.failure(error).text)"
            )
        }
        if isAdopted { return }
        throw TextFailure(
            text:
                "nothing was sent: the running rfmd did not apply the fit within \(FitAdoption.timeoutMilliseconds / 1_000) s. "
                + "Use `rfmd status` to check that it is running this configuration and has no lag, then run the same command again"
        )
    }

    private func poll(_ reporter: Reporter) throws(TransportFailure) -> Bool {
        let reader = try client.reader()
        defer { reader.close() }
        let start = clock.elapsed()
        let progress = clock.readLimit(FitAdoption.timeoutMilliseconds + FitAdoption.noticeMilliseconds)
        var hasReportedWait = false
        while true {
            let waited = clock.elapsed() - start
            let isLate = waited > FitAdoption.timeoutMilliseconds
            do throws(TransportFailure) {
                if try !client.groupHasMembers() { return true }
                if try reader.allShards(of: client, topics, progress: progress, use: { $0.fit != nil }) { return true }
            } catch {
                // A group's coordinator may be moving, or may not have been chosen yet.
                guard case .retriable = error, !isLate else { throw error }
            }
            if isLate { return false }
            if waited > FitAdoption.noticeMilliseconds && !hasReportedWait {
                reporter.notice("Waiting for the running rfmd to apply the fit\n")
                hasReportedWait = true
            }
            clock.sleep(500)
        }
    }
}

extension TopicReader {
    /// Returns true if the rules that each shard uses meet the condition.
    package func allShards(
        of client: any Brokers, _ topics: OutputTopics, progress: () throws(TransportFailure) -> Void,
        use condition: (Version) -> Bool
    ) throws(TransportFailure) -> Bool {
        var accepted: Set<Digest> = []
        try readVersions(topics.versions, group: client.group, progress: progress) { record in
            if case .rules(let digest) = record.key, record.version.map(condition) == true { accepted.insert(digest) }
        }
        guard !accepted.isEmpty, let shards = try client.topics()[topics.journal] else { return false }
        for shard in 0..<shards {
            let journal = TopicPartition(topic: topics.journal, partition: shard)
            let version = try lastRecord(ofJournal: journal, progress: progress)?.version
            guard let version, accepted.contains(version) else { return false }
        }
        return true
    }
}
