// Logs the events reported by the workers and by the intake, the mapping and repartition stage. Each worker thread
// processes a set of shards, and each shard holds one partition's customer state. A shard is recovered by replaying its
// journal of committed batches, starting from memory, a snapshot or its genesis (the initial empty state).
import Codec
import Model
import Telemetry
import Threads
import Worker

struct WorkerLog: WorkerObserver {
    let logger: Logger

    func observe(_ event: WorkerEvent, worker: Int) {
        let workerField = ("worker", worker < 0 ? "intake" : String(worker))
        switch event {
        case .assigned(let shards):
            logger.notice(
                .shardsAssigned, "shards assigned",
                [workerField, ("shards", shards.map { String($0) }.joined(separator: ","))])
        case .assignmentUnusable(let missing):
            logger.warning(
                .groupInputsDiffer, "waiting for the group: every member must have the same inputs",
                [workerField, ("missing", "\(missing)")])
        case .waitingForGroup:
            logger.notice(
                .groupWaiting,
                "waiting for the group: a stopped member keeps its partitions until session.timeout.ms expires",
                [workerField])
        case .revoked(let lost): logger.notice(.shardsRevoked, "shards revoked", [workerField, ("lost", String(lost))])
        case .recovered(let shard, let point, let batches):
            logger.info(
                .shardRecovered, "shard recovered",
                [
                    workerField, ("shard", String(shard)), ("from", point.logText),
                    ("batches_to_apply_again", String(batches)),
                ])
        case .restoreCaughtUp(let shard):
            logger.notice(
                .restoreCaughtUp, "shard caught up after the restore", [workerField, ("shard", String(shard))])
        case .live(let shard, let batch):
            logger.info(
                .shardCaughtUp, "shard caught up with its journal",
                [workerField, ("shard", String(shard)), ("batch", String(batch))])
        case .rebuilt(let shard, let lost):
            logger.log(
                .warning, .shardRebuilt, "unrecoverable state discarded: rebuilding the shard",
                [workerField, ("shard", String(shard)), ("lost", lost)],
                id: "rebuilt \(shard)")
        case .checkingUpgrade:
            logger.notice(
                .upgradeChecking, "the state was written by a different release: checking it before making changes")
        case .replayDiffered(let shard, let batches, let first):
            logger.log(
                .warning, .upgradeResultsDiffer,
                "replaying an older engine's batches gave different results: events that were already sent are not corrected",
                [workerField, ("shard", String(shard)), ("batches", String(batches)), ("first_batch", String(first))],
                id: "differed \(shard)")
        case .versionInstalled(let shard, let version):
            logger.notice(
                .rulesVersionActivated, "activating a new rules version",
                [workerField, ("shard", String(shard)), ("version", version)])
        case .windowIncomplete(let shard, let until):
            logger.log(
                .warning, .windowIncomplete,
                "a rule's window is missing orders that were already rolled up because of a limit: some customers' counts and sums are too low",
                [workerField, ("shard", String(shard)), ("until", CivilTime.text(until))], id: "window \(shard)")
        case .snapshotUnusable(let shard, let reason):
            logger.log(
                .warning, .snapshotUnusable, "snapshot cannot be used",
                [workerField, ("shard", String(shard)), ("reason", reason)],
                id: "unusable \(reason)")
        case .profilesUnreadable(let shard, let reason):
            logger.warning(
                .profilesUnreadable, "cannot search the profiles topic for stale customers",
                [workerField, ("shard", String(shard)), ("reason", reason)])
        case .snapshotFailed(let shard, let reason):
            logger.error(
                .snapshotWriteFailed, "snapshot could not be written",
                [workerField, ("shard", String(shard)), ("reason", reason)])
        case .snapshotWritten(let shard, let batch, let customers, let milliseconds):
            logger.debug(
                .snapshotWritten, "snapshot written",
                [
                    workerField, ("shard", String(shard)), ("batch", String(batch)), ("customers", String(customers)),
                    ("ms", String(milliseconds)),
                ])
        case .snapshotCopied(let shard, let batch, let bytes, let milliseconds):
            logger.info(
                .snapshotCopied, "snapshot copied to Kafka",
                [
                    ("shard", String(shard)), ("batch", String(batch)), ("bytes", String(bytes)),
                    ("ms", String(milliseconds)),
                ])
        case .snapshotCopyFailed(let shard, let reason):
            logger.warning(
                .snapshotCopyFailed, "snapshot could not be copied to Kafka",
                [("shard", String(shard)), ("reason", reason)])
        case .hangingTransactions(let partitions):
            logger.warning(
                .hangingTransaction,
                "hanging transaction: aborting any transactions left open by an earlier session of this worker",
                [
                    workerField,
                    (
                        "in",
                        partitions.isEmpty
                            ? "the group's offsets" : partitions.map(\.description).joined(separator: ",")
                    ),
                ])
        case .connection(let problem?):
            logger.warning(
                .brokersUnreachable, "no broker can be reached: waiting", [workerField, ("problem", problem)])
        case .connection(nil): logger.notice(.brokersReconnected, "brokers can be reached again", [workerField])
        case .reset(let reason, let delay):
            // An import fences the intake on purpose, and so does an instance that takes it over.
            let isFault = if case .fenced = reason { worker >= 0 } else { true }
            logger.log(
                isFault ? .warning : .info, .workerRestarting,
                isFault
                    ? "restarting the worker from its last commit"
                    : "restarting the intake, as is usual after an import or a handover",
                [workerField, ("reason", reason.text), ("in_ms", String(delay))])
        case .rejected(let reasons):
            let counts = reasons.map { ($0.key.name, String($0.value)) }.sorted { $0.0 < $1.0 }
            let remedy = reasons[.keyMismatch] == nil ? [] : [("remedy", "set intake: true on that input")]
            logger.warning(
                .recordsRejected, "records were rejected: see the dead-letter topic", [workerField] + counts + remedy)
        case .kindsSkipped(let topic, let kinds):
            logger.notice(
                .recordKindsSkipped,
                "skipping records of unlisted kinds: add the kinds that you need to inputs[].kind",
                [workerField, ("topic", topic), ("kinds", kinds.joined(separator: ","))])
        case .needsIntake(let topic, let need):
            logger.warning(
                .inputNeedsIntake, "input needs mapping: set intake: true",
                [("topic", topic), ("because", need.rawValue)])
        case .limitReached(let reason, let shards):
            logger.log(
                .error, .stateLimitReached,
                "state limit reached: records that would grow the state go to the dead-letter topic",
                [
                    workerField, ("limit", reason.name), ("shards", shards.map { String($0) }.joined(separator: ",")),
                    ("meaning", reason.message),
                ], id: "limit \(reason.name)")
        case .truncated(let deadLetters):
            logger.error(
                .deadLettersTruncated, "dead letters were too large for their topic and were truncated",
                [workerField, ("letters", String(deadLetters))])
        case .clockJumped(let by):
            logger.error(
                .clockJumped, "the system clock jumped: ignoring it until it is stable",
                [workerField, ("by_ms", String(by))])
        case .waitingForClock(let shard):
            logger.log(
                .warning, .recordsAheadOfClock,
                "records are days ahead of the system clock: holding them in case the clock is corrected",
                [workerField, ("shard", String(shard))], id: "clock \(shard)")
        case .inputsSilent(let partitions, let milliseconds):
            // Only the first few partitions are listed, because there may be hundreds.
            let firstPartitions = partitions.prefix(8).map(\.description).joined(separator: ",")
            logger.log(
                .error, .inputsUnavailable, "inputs cannot be read: the clocks and timers of their shards are paused",
                [
                    workerField, ("partitions", String(partitions.count)), ("first", firstPartitions),
                    ("for_ms", String(milliseconds)),
                ],
                id: "silent \(worker)")
        case .inputsResponding: logger.notice(.inputsAvailable, "all inputs can be read again", [workerField])
        case .intakeStarted: logger.notice(.intakeStarted, "this process runs the intake")
        case .sourceTakenOver(let topic):
            logger.notice(
                .intakeInputTakenOver,
                "an input that was read directly now goes through the intake; run 'rfmd dlq replay' to resend its rejected records",
                [("topic", topic)])
        case .intakeBlocked(let partition, let offset, let reason):
            logger.log(
                .error, .intakeBlocked, "the intake is blocked: a record cannot be read yet",
                [("partition", "\(partition)"), ("offset", String(offset)), ("reason", reason)], id: "intake waits")
        case .mergesStalled(let count, let milliseconds):
            logger.log(
                .warning, .mergesStalled,
                "merges are stalled, and no events are emitted for their customers in the meantime",
                [("merges", String(count)), ("seconds", String(milliseconds / 1_000))], id: "merges")
        case .linkStopped(let partition, let offset):
            logger.log(
                .warning, .linkStopped, "an account uses many email addresses, so no more of them are linked to it",
                [
                    ("partition", "\(partition)"), ("offset", String(offset)),
                    ("remedy", "if it orders for other people, add it to identity.staff"),
                ], id: "stopped link")
        case .mergeOverflowed(let shard):
            logger.log(
                .warning, .mergeOverflowed,
                "a merged customer has too many orders: the oldest are rolled up into totals. Check whether several people share an id",
                [("shard", String(shard))], id: "overfull merge")
        case .sourceLost(let partition, let from, let to, let gap):
            logger.log(
                .warning, .intakeRecordsLost, "source records were lost: the intake continues with the remaining ones",
                [("partition", "\(partition)"), ("from", String(from)), ("to", String(to)), ("gap", gap)],
                id: "lost \(partition)")
        }
    }
}
