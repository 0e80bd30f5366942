// Measures a burst of timers that are all due at the same time, while input keeps arriving. A customer's timer
// (deadline) fires when the passage of time alone could move the customer to another segment.
import Model
import Worker

/// Runs a workload in which every customer orders once on the first day. At midnight 30 days later they all move to
/// another segment, while clicks and purchases keep arriving.
struct DeadlineBench {
    private let cluster: MemoryCluster
    private let stalls = StallTracker()

    /// The number of clicks and purchases after the first orders. It is more than the worker can apply during the
    /// burst.
    private static let mixedEventCount = 2_000_000_000

    init(customers: Int) {
        var workload = Workload(customers: customers, mixed: DeadlineBench.mixedEventCount)
        workload.ordersPerCustomer = 1
        workload.orderDays = 1
        workload.mixedDay = 30
        cluster = MemoryCluster(workload, limit: workload.firstMixedEvent)
    }

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        let scratch = try ScratchStorage()
        defer { withExtendedLifetime(scratch) {} }
        let run = WorkerRun(cluster, storage: scratch.storage, probe: stalls.probe)
        run.start()
        let customers = cluster.workload.firstMixedEvent
        let loading = try seconds(run, "the customers to load") { run.committedOffset >= customers }
        // Each customer has one timer. The timer emits two events, because both the customer's tier and their lifecycle
        // stage change.
        let before = run.worker.status.totals.events
        let due = before + 2 * UInt64(customers)
        _ = stalls.takeLongest()
        cluster.makeAvailable(upTo: .max)
        let fired = try seconds(run, "the timers to fire") { run.worker.status.totals.events >= due }
        let longest = stalls.takeLongest().wall
        let applied = run.committedOffset - customers
        cluster.makeAvailable(upTo: run.committedOffset)
        try run.stop()
        return [
            BenchMeasurement("deadlines_due", Double(customers), "deadlines"),
            BenchMeasurement(
                "deadlines_time", fired, "s", over: loading, "the time to apply the same number of first orders"),
            BenchMeasurement("deadlines_longest_gap", longest, "ms"),
            BenchMeasurement("deadlines_input_rate", Double(applied) / fired, "events/s"),
        ]
    }

    private func seconds(_ run: WorkerRun, _ condition: String, until isDone: () -> Bool) throws(TextFailure) -> Double
    {
        let start = Machine.seconds()
        try run.wait(for: condition, until: isDone)
        return Machine.seconds() - start
    }
}
