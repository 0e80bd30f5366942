// Tests that a lagging worker lets its batch grow, and commits when the worker has caught up or the batch reaches its
// maximum age.
import Model
import Testing
import Threads
import Worker

@testable import Bench

#if SLOW_TESTS
@Suite struct BatchGrowthTests {
    /// Runs a worker over 40,000 records with a frozen clock, and returns the number of batches. Every loop iteration
    /// but the last is full: it applies enough records for the worker to count as lagging.
    private func batches(_ change: (inout BatchBounds) -> Void = { _ in }) throws -> Int {
        let workload = Workload(customers: 500, mixed: 38_000)
        #expect(workload.count % 4_096 < Limits.recordsPerFullIteration)
        let scratch = try ScratchStorage()
        defer { withExtendedLifetime(scratch) {} }
        var bounds = BatchBounds()
        change(&bounds)
        let cluster = MemoryCluster(workload, limit: workload.count)
        let run = WorkerRun(
            cluster, storage: scratch.storage, bounds: bounds, clock: TrustedClock(interval: { 0 }))
        run.start()
        try run.wait(for: "the records") { run.committedOffset == workload.count }
        try run.stop()
        let journal = cluster.records(TopicPartition(topic: MemoryCluster.outputs.journal, partition: 0))
        // The journal topic has one record per batch, plus an initial record that must not be counted.
        return journal.count - 1
    }

    @Test func batchesGrowWhileIterationsAreFull() throws {
        // The first batch is submitted immediately. The second starts during that commit and grows to hold all
        // remaining records.
        #expect(try batches() == 2)
        #expect(try batches { $0.recordsPerFullIteration = 5_000 } > 2, "no iteration is full")
        #expect(try batches { $0.lingerMilliseconds = 0 } > 2, "every batch is old enough")
    }
}
#endif
