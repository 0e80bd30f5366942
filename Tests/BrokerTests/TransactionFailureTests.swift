// Tests three transaction failures: an unknown commit outcome, a timeout and a stalled worker.
import Foundation
import TestSupport
import Testing
import Worker

extension BrokerTests {
    @Suite struct TransactionFailures {
        private func startLoad(_ fixture: DaemonFixture, seed: UInt64) throws -> LoadGenerator {
            LoadGenerator(
                EventGenerator(seed: seed, customers: 1_000, meanInterval: 240_000), try fixture.producer(),
                topics: fixture.inputs,
                count: 400_000, perSecond: 1_000)
        }

        /// The last request of a transaction, or its response, is lost. The daemon cannot tell whether the transaction
        /// was committed.
        @Test func aCommitWhoseOutcomeIsUnknownIsCountedOnce() throws {
            let fixture = try DaemonFixture("unknown-outcome", partitions: 2)
            let load = try startLoad(fixture, seed: 41)
            let first = try fixture.startDaemon().awaitReady()
            let collector = try JournalCollector(fixture)
            try first.stop()
            for action in [PlannedFault.Action.dropResponses, .dropRequest] {
                for request in ["EndTxn", "TxnOffsetCommit"] {
                    let fault = PlannedFault(action: action, point: "sent \(request)", every: 10, times: 2)
                    let daemon = try fixture.startDaemon(
                        { $0.properties.append(("socket.timeout.ms", "2000")) }, fault: fault)
                    try daemon.awaitLog(fault.logLine, count: 2)
                    try daemon.awaitCurrentStatus("running; 2 shards")
                    try daemon.stop()
                }
            }
            try load.stop()
            let last = try fixture.startDaemon().awaitReady()
            try fixture.awaitDrained(last)
            try last.stop()
            try Auditor(fixture).run(collector)
        }

        /// The broker aborts the transaction. The daemon keeps polling meanwhile, learns of the abort, and recovers
        /// without being fenced by another process.
        @Test func timedOutTransactionIsAbortedAndRetried() throws {
            let fixture = try DaemonFixture("timed-out", partitions: 2)
            let load = try startLoad(fixture, seed: 42)
            let fault = PlannedFault(
                action: .sleep, point: "before rd_kafka_commit_transaction", every: 20, milliseconds: 7_000)
            let daemon = try fixture.startDaemon(
                {
                    $0.properties.removeAll { $0.0 == "transaction.timeout.ms" }
                    $0.properties.append(("transaction.timeout.ms", "3000"))
                }, fault: fault
            ).awaitReady()
            let collector = try JournalCollector(fixture)
            try daemon.awaitLog(fault.logLine)
            try daemon.awaitLog("code=worker_restarting")
            try load.stop()
            try fixture.awaitDrained(daemon)
            try daemon.awaitCurrentStatus("running; 2 shards")
            try daemon.stop()
            try Auditor(fixture).run(collector)
        }

        /// The worker keeps sending heartbeats but does not poll. The group continues without it, and later lets it
        /// rejoin.
        @Test func workerThatStopsPollingLosesItsShardsAndRejoins() throws {
            let fixture = try DaemonFixture("no-polling", partitions: 4)
            let load = try startLoad(fixture, seed: 43)
            let other = try fixture.startDaemon { $0.instance = "other" }.awaitReady()
            let collector = try JournalCollector(fixture)
            // Sleep for longer than the poll interval plus the session timeout (12 s). Only then does the broker
            // reassign the shards.
            let fault = PlannedFault(
                action: .sleep, point: "before rd_kafka_consume_batch_queue", every: 2_000, milliseconds: 20_000)
            let idle = try fixture.startDaemon(
                {
                    $0.instance = "idle"
                    $0.properties.append(("max.poll.interval.ms", "6000"))
                }, fault: fault)
            try idle.awaitLog(fault.logLine)
            try other.awaitCurrentStatus("running; 4 shards")
            try other.awaitCurrentStatus("running; 2 shards")
            try idle.awaitCurrentStatus("running; 2 shards")
            try load.stop()
            try fixture.awaitDrained(idle)
            try idle.stop()
            try other.stop()
            try Auditor(fixture).run(collector)
        }
    }
}
