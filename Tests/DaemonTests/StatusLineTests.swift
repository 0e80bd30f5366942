// Tests the status line of a running daemon, and the totals that it logs when it stops.
import Codec
import Testing

@testable import Daemon
@testable import Worker

@Suite struct StatusLineTests {
    private func worker() -> WorkerStatus {
        var status = WorkerStatus()
        status.phase = .running
        status.shards = [0, 1].map {
            WorkerStatus.Shard(
                index: $0, batch: 7, clock: 1_000, customers: 50, stateBytes: 1_024, lag: 3, isReplaying: $0 == 1)
        }
        for _ in 0..<10 { status.topics["shop", default: .init()].records.count(.accepted) }
        status.topics["shop", default: .init()].records.count(.duplicate)
        status.totals.batches = 4
        status.totals.events = 5
        status.totals.deadLetters = 2
        return status
    }

    @Test func healthyDaemonReportsItsProgress() {
        #expect(
            StatusLine.text([worker(), worker()])
                == "running; 4 shards (2 catching up), 200 customers, lag 12; records 22, events 10, dead letters 4")
    }

    @Test func aCountOfOneIsSingular() {
        var small = worker()
        small.shards.removeLast()
        small.shards[0].customers = 1
        #expect(StatusLine.text([small]).hasPrefix("running; 1 shard, 1 customer, lag 3; "))
        #expect(StatusLine.text([small], terms: .embeddedLog).hasPrefix("running; 1 customer, lag 3; "))
    }

    @Test func problemsAppearInTheStatusLine() {
        var unhealthy = worker()
        unhealthy.totals.recoveries = 1
        unhealthy.totals.snapshotWaits = 9
        unhealthy.shards[0].lag = nil
        for _ in 0..<3 { unhealthy.topics["shop", default: .init()].records.count(.rejected(Rejection(.limitBytes))) }
        unhealthy.topics["shop", default: .init()].records.count(.rejected(Rejection(.notJSON)))
        unhealthy.limitsReached = [.init(shard: 0, reason: .limitBytes), .init(shard: 1, reason: .limitBytes)]
        #expect(
            StatusLine.text([unhealthy])
                == "running; 2 shards (1 catching up), 100 customers, lag unknown; records 15, events 5, "
                + "dead letters 2, recoveries 1, limit_bytes 3 in 2 shards, snapshot waits 9")
        unhealthy.connectionProblem = "refused"
        #expect(StatusLine.text([worker(), unhealthy]) == "waiting for a broker: refused")
    }

    @Test func finalTotalsCoverAllWorkers() {
        let totals = StatusLine.totals([worker(), worker()]).map { "\($0.0)=\($0.1)" }.joined(separator: " ")
        #expect(
            totals == "records=22 accepted=20 duplicates=2 skipped=0 rejected=0 refunds_unmatched=0 events=10 "
                + "dead_letters=4 batches=8 recoveries=0 snapshot_waits=0 refused_at_limits=0")
    }
}
