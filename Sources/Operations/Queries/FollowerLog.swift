// Logs the events that followers report. A follower is a thread that replays the daemon's committed batches to keep a
// read-only copy of some of its shards. A shard is one partition's customer state.
import Telemetry
import Worker

package struct FollowerLog: Sendable {
    let logger: Logger

    package init(logger: Logger) { self.logger = logger }

    func observe(_ event: FollowerEvent) {
        switch event {
        case .following(let shard, let point, let batches):
            logger.info(
                .followerStarted, "following the daemon",
                [
                    ("shard", String(shard)), ("from", point.logText),
                    ("batches_to_apply_again", String(batches)),
                ])
        case .unavailable(let shard, let reason):
            logger.notice(
                .followerShardUnavailable, "cannot follow the daemon at the moment",
                [("shard", String(shard)), ("reason", reason)])
        case .mismatch(let shard, let reason):
            logger.log(
                .error, .followerReplayMismatch, "replay digest mismatch: please report this bug",
                [("shard", String(shard)), ("reason", reason)],
                id: "differs \(shard)")
        case .snapshotUnusable(let shard, let reason):
            logger.info(
                .followerSnapshotUnusable, "snapshot cannot be used", [("shard", String(shard)), ("reason", reason)])
        case .connection(let problem):
            if let problem {
                logger.warning(.followerBrokersUnreachable, "the brokers cannot be reached", [("reason", problem)])
            } else {
                logger.notice(.followerBrokersReconnected, "the brokers can be reached again")
            }
        }
    }
}
