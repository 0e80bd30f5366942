// Measures how the contact ledger grows over a year of weekly one-off campaigns, with a real worker and no broker.
import Codec
import Intake
import Model
import Rules
import Worker

struct LedgerBench {
    /// The ledger after a campaign, in bytes.
    struct Size {
        /// The largest history that the campaign wrote.
        var history: Int
        /// The keys and values of all histories that have been written so far.
        var written: Int
    }

    let customers: Int

    private static let weeks = 52
    private static let versions = TopicPartition(topic: MemoryCluster.outputs.versions, partition: 0)

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        let (sizes, cluster) = try run()
        let (early, half, last) = (sizes[8 - 1], sizes[LedgerBench.weeks / 2 - 1], sizes[LedgerBench.weeks - 1])
        let (ledger, records) = (ContactLedger(group: WorkerRun.group), cluster.records(LedgerBench.versions))
        let start = Machine.seconds()
        for (key, value) in records { VersionsRecord(key: key, value: value, group: WorkerRun.group).map(ledger.load) }
        let seconds = Machine.seconds() - start
        return [
            BenchMeasurement(
                "ledger_history", Double(last.history), "bytes", over: Double(early.history), "8 campaigns"),
            BenchMeasurement(
                "ledger_written", Double(last.written / customers), "bytes/customer",
                over: Double(half.written / customers), "26 campaigns"),
            BenchMeasurement("ledger_load", seconds / Double(records.count) * 1e9, "ns/record"),
        ]
    }

    /// Returns the size after each campaign. Every customer orders once a week, which moves the event clock. Before each
    /// week but the first, a reload replaces the previous campaign with a new one for everybody.
    func run() throws(TextFailure) -> (sizes: [Size], cluster: MemoryCluster) {
        let scratch = try ScratchStorage()
        defer { withExtendedLifetime(scratch) {} }
        var workload = Workload(customers: customers, mixed: 0)
        (workload.ordersPerCustomer, workload.orderDays) = (LedgerBench.weeks + 1, 7 * Int64(LedgerBench.weeks + 1))
        let cluster = MemoryCluster(workload, limit: customers)
        let run = WorkerRun(cluster, storage: scratch.storage)
        run.start()
        try run.wait(for: "the customers to load") { run.committedOffset == customers }
        var (sizes, counted): ([Size], Int) = ([], 0)
        for week in 1...LedgerBench.weeks {
            // Customers enter 1 ms after the campaign's time, which is still before the week's first order.
            try run.reload(version(week: week, at: workload.event(week * customers).time - 2))
            cluster.makeAvailable(upTo: (week + 1) * customers)
            try run.wait(for: "the orders of week \(week)") { run.committedOffset == cluster.limit }
            let records = cluster.records(LedgerBench.versions)
            var size = Size(history: 0, written: sizes.last?.written ?? 0)
            for case (let key?, let value?) in records[counted...] {
                guard case .history = VersionsRecord(key: key, value: value, group: WorkerRun.group)?.key else {
                    continue
                }
                size.history = max(size.history, value.count)
                size.written += key.count + value.count
            }
            sizes.append(size)
            counted = records.count
        }
        try run.stop()
        return (sizes, cluster)
    }

    private func version(week: Int, at time: Int64) -> Version {
        var version = WorkerRun.version
        version.contact.cap = .init(times: 2, period: 7 * CivilTime.millisecondsPerDay)
        version.playbooks = [PlaybookSource(name: "newsletter_\(week / 10)\(week % 10)", trigger: .once(time))]
        return version
    }
}
