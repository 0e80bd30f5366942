// Turns the events of the workers and the intake into log messages.
import Codec
import Model
import Telemetry
import Worker

struct WorkerLog: WorkerObserver {
    let logger: Logger

    func observe(_ event: WorkerEvent, worker: Int) {
        let here = ("worker", worker < 0 ? "intake" : String(worker))
        switch event {
        case .assigned(let shards):
            logger.notice(
                .shardsAssigned, "shards assigned",
                [here, ("shards", shards.map { String($0) }.joined(separator: ","))])
        case .assignmentUnusable(let missing):
            logger.warning(
                .groupInputsDiffer, "waiting for the group: every member must have the same inputs",
                [here, ("missing", "\(missing)")])
        case .waitingForGroup:
            logger.notice(
                .groupWaiting,
                "waiting for the group: it keeps the share of a member that ended until session.timeout.ms have passed",
                [here])
        case .revoked(let lost): logger.notice(.shardsRevoked, "shards revoked", [here, ("lost", String(lost))])
        case .recovered(let shard, let point, let batches):
            logger.info(
                .shardRecovered, "shard recovered",
                [
                    here, ("shard", String(shard)), ("from", WorkerLog.text(point)),
                    ("batches_to_apply_again", String(batches)),
                ])
        case .live(let shard, let batch):
            logger.info(
                .shardCaughtUp, "shard caught up with its journal",
                [here, ("shard", String(shard)), ("batch", String(batch))])
        case .rebuilt(let shard, let lost):
            logger.log(
                .warning, .shardRebuilt, "state given up and begun anew",
                [here, ("shard", String(shard)), ("lost", lost)],
                id: "rebuilt \(shard)")
        case .versionInForce(let shard, let version):
            logger.notice(
                .rulesVersionActivated, "a new version of the rules comes into force",
                [here, ("shard", String(shard)), ("version", version)])
        case .snapshotUnusable(let shard, let reason):
            logger.log(
                .warning, .snapshotUnusable, "snapshot cannot be used",
                [here, ("shard", String(shard)), ("reason", reason)],
                id: "unusable \(reason)")
        case .snapshotFailed(let shard, let reason):
            logger.error(
                .snapshotWriteFailed, "snapshot could not be written",
                [here, ("shard", String(shard)), ("reason", reason)])
        case .snapshotWritten(let shard, let batch, let customers, let milliseconds):
            logger.debug(
                .snapshotWritten, "snapshot written",
                [
                    here, ("shard", String(shard)), ("batch", String(batch)), ("customers", String(customers)),
                    ("ms", String(milliseconds)),
                ])
        case .leftOpen(let partitions):
            logger.warning(
                .hangingTransaction,
                "transactions do not end: what an earlier life of this worker may have left open is aborted",
                [
                    here,
                    (
                        "in",
                        partitions.isEmpty
                            ? "the group's positions" : partitions.map(\.description).joined(separator: ",")
                    ),
                ])
        case .connection(let problem?):
            logger.warning(.brokersUnreachable, "no broker can be reached: waiting", [here, ("problem", problem)])
        case .connection(nil): logger.notice(.brokersReconnected, "brokers can be reached again", [here])
        case .reset(let reason, let delay):
            logger.warning(
                .workerRestarting, "the worker recovers from the last commit",
                [here, ("reason", reason), ("in_ms", String(delay))])
        case .rejected(let reasons):
            let counts = reasons.map { ($0.key.name, String($0.value)) }.sorted { $0.0 < $1.0 }
            let remedy = reasons[.keyMismatch] == nil ? [] : [("remedy", "add to that input: intake: true")]
            logger.warning(
                .recordsRejected, "records were rejected: see the dead-letter topic", [here] + counts + remedy)
        case .kindsSkipped(let topic, let kinds):
            logger.notice(
                .recordKindsSkipped,
                "records of other kinds are skipped: those that are wanted belong into inputs[].kind",
                [here, ("topic", topic), ("kinds", kinds.joined(separator: ","))])
        case .needsIntake(let topic, let need):
            logger.warning(
                .inputNeedsIntake, "an input is read right by the intake alone: add to it the line intake: true",
                [("topic", topic), ("because", need.rawValue)])
        case .limitReached(let reason, let shards):
            logger.log(
                .error, .stateLimitReached,
                "a limit is reached: what would add to these shards goes to the dead-letter topic",
                [
                    here, ("limit", reason.name), ("shards", shards.map { String($0) }.joined(separator: ",")),
                    ("meaning", reason.message),
                ], id: "limit \(reason.name)")
        case .truncated(let letters):
            logger.error(
                .deadLettersTruncated, "dead letters were too large for their topic and were cut short",
                [here, ("letters", String(letters))])
        case .clockJumped(let by):
            logger.error(
                .clockJumped, "the machine's clock jumped and is not believed until it has been steady",
                [here, ("by_ms", String(by))])
        case .waitingForClock(let shard):
            logger.log(
                .warning, .recordsAheadOfClock,
                "records are days ahead of this machine's clock: they wait, in case it is set right",
                [here, ("shard", String(shard))], id: "clock \(shard)")
        case .inputsSilent(let partitions, let milliseconds):
            // Only the first few partitions are listed, because there may be hundreds.
            let named = partitions.prefix(8).map(\.description).joined(separator: ",")
            logger.log(
                .error, .inputsUnavailable, "inputs cannot be read: their shards' clocks and deadlines stand still",
                [here, ("partitions", String(partitions.count)), ("first", named), ("for_ms", String(milliseconds))],
                id: "silent \(worker)")
        case .inputsAnswer: logger.notice(.inputsAvailable, "all inputs can be read again", [here])
        case .intakeBegun: logger.notice(.intakeStarted, "this process runs the intake")
        case .sourceTakenOver(let topic):
            logger.notice(
                .intakeInputTakenOver,
                "an input that was read directly goes through the intake from here on; 'rfmd dlq replay' sends what was rejected before",
                [("topic", topic)])
        case .sourceWithoutEvents(let topic, let records):
            logger.warning(
                .intakeNoEvents, "no record of a source is an event: is its format the right one?",
                [("topic", topic), ("records", String(records))])
        case .intakeWaits(let partition, let offset, let reason):
            logger.log(
                .error, .intakeBlocked, "the intake waits: a record cannot be read yet",
                [("partition", "\(partition)"), ("offset", String(offset)), ("reason", reason)], id: "intake waits")
        case .sourceLost(let partition, let from, let to):
            logger.log(
                .warning, .intakeRecordsLost, "records of a source are lost: the intake goes on with what it holds",
                [("partition", "\(partition)"), ("from", String(from)), ("to", String(to))], id: "lost \(partition)")
        }
    }

    static func text(_ point: RecoveryPoint) -> String {
        switch point {
        case .newGenesis: "new genesis"
        case .genesis: "genesis"
        case .snapshot(let batch): "snapshot of batch \(batch)"
        case .memory(let batch): "memory, batch \(batch)"
        }
    }
}
