// Measures worker throughput without a broker, from input records to output that is ready to commit. Workers are the
// threads that consume and process input. The benchmark runs one worker first, and then two on separate cores.
import Model

struct WorkersBench {
    let customers: Int
    let events: Int

    func measure() throws(TextFailure) -> [BenchMeasurement] {
        var (one, two) = (try run(workers: 1), try run(workers: 2))
        // Keep the better of two runs. Interference only ever slows a run down, and the first run of a process uses
        // memory that has never been touched.
        let (oneAgain, twoAgain) = (try run(workers: 1), try run(workers: 2))
        if oneAgain.rate > one.rate { one = oneAgain }
        if twoAgain.rate > two.rate { two = twoAgain }
        return [
            BenchMeasurement("workers_1_rate", one.rate, "events/s"),
            BenchMeasurement("workers_1_cores", one.cpu * one.rate / 1e9, "cores"),
            BenchMeasurement("workers_1_cpu", one.cpu, "ns/event"),
            BenchMeasurement("workers_2_rate", two.rate, "events/s", over: one.rate, "one worker"),
            BenchMeasurement("workers_2_cpu", two.cpu, "ns/event", over: one.cpu, "one worker"),
        ]
    }

    /// Returns the workers' combined rate in events per second, and the CPU time per event in ns. The CPU time includes
    /// the threads that commit transactions.
    ///
    /// Each worker has its own customers. Before timing starts, the timed records are generated and the workers apply
    /// the same number of untimed events, so that their memory is already allocated.
    private func run(workers: Int) throws(TextFailure) -> (rate: Double, cpu: Double) {
        let scratch = try ScratchStorage()
        defer { withExtendedLifetime(scratch) {} }
        let workload = Workload(customers: customers, mixed: 2 * events)
        let from = workload.firstMixedEvent + events
        let cluster = MemoryCluster(workload, limit: from, prepared: from..<workload.count)
        let runs = (0..<workers).map { WorkerRun(cluster, number: $0, storage: scratch.storage) }
        for run in runs { run.start() }
        for run in runs { try run.wait(for: "the customers to load") { run.committedOffset >= from } }
        let (startTime, cpuStart) = (Machine.seconds(), Machine.processCPUSeconds)
        cluster.makeAvailable(upTo: workload.count)
        for run in runs { try run.wait(for: "the events to be applied") { run.committedOffset >= workload.count } }
        let (seconds, cpu) = (Machine.seconds() - startTime, Machine.processCPUSeconds - cpuStart)
        for run in runs { try run.stop() }
        let count = Double(workers * events)
        return (count / seconds, cpu / count * 1e9)
    }
}
