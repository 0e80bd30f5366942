// Waits until the daemon's journal topic exists, and then starts the followers.
import Cockpit
import KafkaTransport
import Model
import SnapshotStore
import Worker

final class FollowerSearch {
    private let setup: FollowerSetup
    private let counts: TopicCounts
    private var nextTry: Int64 = 0
    private(set) var isOver = false
    /// The partition count of each topic, or nil until the journal exists.
    private(set) var partitions: [String: Int32]?
    /// The time between attempts, in milliseconds.
    private static let pause: Int64 = 1_000

    init(_ configuration: Configuration, evidence: String, _ log: FollowerLog) {
        var client = ClientOptions(configuration, instance: "\(configuration.instance)-cockpit")
        client.onLog = log.library
        setup = FollowerSetup(
            configuration: configuration, client: client, evidence: evidence, observe: { log.observe($0) })
        counts = TopicCounts(client)
    }

    /// Tries to start the followers. Call it a few times a second. It blocks for several seconds if the brokers are
    /// unreachable.
    func goOn(_ shards: FollowedShards) {
        guard !isOver, TrustedClock.monotonic() >= nextTry else { return }
        let journal = setup.configuration.outputs.journal
        do throws(TransportFailure) {
            let counted = try counts.ask()
            do throws(SnapshotFailure) {
                if let followers = try setup.followers(counted) {
                    shards.begin(followers)
                    (isOver, partitions) = (true, counted)
                } else {
                    shards.wait(for: "there is no journal '\(journal)' yet: start rfmd run")
                }
            } catch { shards.wait(for: error.text) }
        } catch { shards.wait(for: "no response from the brokers: \(error.text)") }
        nextTry = TrustedClock.monotonic() + FollowerSearch.pause
    }
}
