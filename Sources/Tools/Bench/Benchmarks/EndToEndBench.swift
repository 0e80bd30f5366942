// Measures the whole daemon against a real broker as it processes a prefilled topic exactly once.
import Codec
import Model

struct EndToEndBench {
    private let broker: BenchBroker
    private let customers: Int
    private let events: Int

    /// The minimum number of events per customer, chosen to model an established shop. Four of the 64 events are the
    /// customer's initial orders and the rest are clicks and orders on a single day.
    private static let minEventsPerCustomer = 64
    private static let repetitions = 3

    init(customers: Int, events: Int, _ broker: BenchBroker) {
        self.customers = max(1, min(customers, events / EndToEndBench.minEventsPerCustomer))
        self.events = events
        self.broker = broker
    }

    private var workload: Workload { Workload(customers: customers, mixed: events) }

    func measure(adaptive: Version) throws(TextFailure) -> [BenchMeasurement] {
        let fit = WorkloadFit(workload, events: events, adaptive)
        return try measure("end_to_end", compression: "none", fit: fit)
            + measure("end_to_end_lz4", compression: "lz4", fit: nil)
            + measureIntake("end_to_end_init", of: makeTopic(compression: "none", hasCookies: true), fit)
    }

    /// Measures the load of a history, in which every record is an order and each customer has five.
    func measureOrders(adaptive: Version) throws(TextFailure) -> [BenchMeasurement] {
        var history = Workload(customers: (events + 4) / 5, mixed: 0)
        history.ordersPerCustomer = 5
        let (topic, fit) = (
            try makeTopic(of: history, compression: "none"), WorkloadFit(history, events: events, adaptive)
        )
        return try measureIntake("orders_init", of: topic, fit, emitFrom: "first-start")
    }

    /// Measures the settings that `rfmd init` writes, which send every record through the intake. The baseline reads the
    /// same topic with the same rules, but without `identity` and `erasure`.
    private func measureIntake(_ name: String, of topic: String, _ fit: WorkloadFit, emitFrom: String = "earliest")
        throws(TextFailure) -> [BenchMeasurement]
    {
        func run(as name: String, intakeShards: Int?) throws(TextFailure) -> RunStats {
            try fit.publish(for: name, broker)
            return try awaitEnd(
                of: BenchDaemon(
                    topic, as: name, isAdaptive: true, intakeShards: intakeShards,
                    extraYAML: BenchDaemon.initSettings, emitFrom: emitFrom, writesProfiles: true,
                    host: .init(instance: "bench", folder: name), broker))
        }
        var (direct, intake) = (RunStats(), RunStats())
        for repetition in 1...EndToEndBench.repetitions {
            direct.keepBest(of: try run(as: "\(topic)-\(repetition)", intakeShards: nil))
            intake.keepBest(of: try run(as: "\(topic)-init-\(repetition)", intakeShards: BenchDaemon.partitions))
        }
        let millions = Double(events) / 1e6
        return [
            BenchMeasurement("\(name)_rate", intake.rate, "events/s", over: direct.rate, "direct reading"),
            BenchMeasurement(
                "\(name)_cpu", intake.cpuSeconds / millions, "us/event", over: direct.cpuSeconds / millions,
                "direct reading"),
            BenchMeasurement("\(name)_memory", Double(intake.peakBytes) / 1e6, "MB"),
        ]
    }

    private func makeTopic(compression: String, hasPortraits: Bool = false, hasCookies: Bool = false)
        throws(TextFailure) -> String
    {
        var workload = workload
        workload.hasPortraits = hasPortraits
        workload.hasCookies = hasCookies
        return try makeTopic(of: workload, compression: compression)
    }

    private func makeTopic(of workload: Workload, compression: String) throws(TextFailure) -> String {
        let topic = try BenchDaemon.makeTopic(broker)
        let load = try WorkloadProducer(
            workload, to: topic, partitions: BenchDaemon.partitions, broker.bootstrap, compression: compression)
        for number in 0..<events { try load.write(number) }
        try load.flush()
        return topic
    }

    /// Measures the default preset, `four-tier`. If `fit` is given, it also measures `four-tier` with portraits
    /// (customer attributes and tags) and the `adaptive` preset, which needs the fitted parameters.
    private func measure(_ name: String, compression: String, fit: WorkloadFit?) throws(TextFailure)
        -> [BenchMeasurement]
    {
        let topic = try makeTopic(compression: compression)
        let portraitTopic = fit == nil ? nil : try makeTopic(compression: compression, hasPortraits: true)
        // Run the daemon and the raw reader once each to warm up the broker's page cache and JIT compiler. Then
        // alternate between the two and keep the best of three runs. Other load on the machine, or memory shared with
        // other tenants, can slow either one by up to a third.
        _ = try runDaemon(topic, as: "\(topic)-warm")
        _ = try RawReader.read(events, of: topic, partitions: BenchDaemon.partitions, broker.bootstrap)
        var raw = (wall: Double.infinity, cpu: Double.infinity)
        var (daemon, adaptive, portraits, tags) = (RunStats(), RunStats(), RunStats(), RunStats())
        var profiles = RunStats()
        for repetition in 1...EndToEndBench.repetitions {
            let read = try RawReader.read(events, of: topic, partitions: BenchDaemon.partitions, broker.bootstrap)
            raw = (min(raw.wall, read.wall), min(raw.cpu, read.cpu))
            daemon.keepBest(of: try runDaemon(topic, as: "\(topic)-\(repetition)"))
            if let fit { adaptive.keepBest(of: try runDaemon(topic, as: "\(topic)-adaptive-\(repetition)", fit: fit)) }
            guard let portraitTopic else { continue }
            profiles.keepBest(of: try runDaemon(topic, as: "\(topic)-profiles-\(repetition)", profiles: true))
            let declarations = PortraitFields.declarations
            portraits.keepBest(
                of: try runDaemon(portraitTopic, as: "\(portraitTopic)-\(repetition)", extraYAML: declarations))
            tags.keepBest(
                of: try runDaemon(
                    portraitTopic, as: "\(portraitTopic)-tags-\(repetition)",
                    extraYAML: declarations + PortraitFields.tags))
        }
        guard daemon.rate > 0 else {
            throw TextFailure(text: "\(events) events fit in one commit: raise --events to measure a rate")
        }
        let count = Double(events)
        let measurements = [
            BenchMeasurement(
                "\(name)_rate", daemon.rate, "events/s", over: count / raw.wall, "a raw consumer of the same topic"),
            BenchMeasurement(
                "\(name)_cpu", daemon.cpuSeconds / count * 1e6, "us/event", over: raw.cpu / count * 1e6,
                "the raw consumer"
            ),
            BenchMeasurement("\(name)_changes", daemon.changes / count, "events out/event in"),
            BenchMeasurement("\(name)_memory", Double(daemon.peakBytes) / 1e6, "MB"),
        ]
        if fit == nil { return measurements }
        return measurements + [
            BenchMeasurement("\(name)_adaptive_rate", adaptive.rate, "events/s", over: daemon.rate, "four-tier"),
            BenchMeasurement(
                "\(name)_adaptive_cpu", adaptive.cpuSeconds / count * 1e6, "us/event",
                over: daemon.cpuSeconds / count * 1e6, "four-tier"),
            BenchMeasurement("\(name)_adaptive_changes", adaptive.changes / count, "events out/event in"),
            BenchMeasurement("\(name)_portraits_rate", portraits.rate, "events/s", over: daemon.rate, "four-tier"),
            BenchMeasurement("\(name)_tags_rate", tags.rate, "events/s", over: daemon.rate, "four-tier"),
            BenchMeasurement("\(name)_profiles_rate", profiles.rate, "events/s", over: daemon.rate, "four-tier"),
        ]
    }

    /// The results of one daemon run over a topic.
    private struct RunStats {
        /// Events per second between the first and the last commit, or 0 if there was only one commit.
        var rate = 0.0
        /// The CPU time of the whole process.
        var cpuSeconds = Double.infinity
        var peakBytes = 0
        /// The number of events that the daemon emitted.
        var changes = 0.0

        /// Keeps the best rate, the lowest CPU time and the highest memory use, which may come from different runs.
        mutating func keepBest(of other: RunStats) {
            rate = max(rate, other.rate)
            cpuSeconds = min(cpuSeconds, other.cpuSeconds)
            peakBytes = max(peakBytes, other.peakBytes)
            changes = other.changes
        }
    }

    private func runDaemon(
        _ topic: String, as name: String, fit: WorkloadFit? = nil, extraYAML: String = "", profiles: Bool = false
    )
        throws(TextFailure) -> RunStats
    {
        try fit?.publish(for: name, broker)
        return try awaitEnd(
            of: BenchDaemon(
                topic, as: name, isAdaptive: fit != nil, extraYAML: extraYAML, writesProfiles: profiles, broker))
    }

    /// Waits until the daemon has processed every record, and stops it.
    private func awaitEnd(of daemon: BenchDaemon) throws(TextFailure) -> RunStats {
        var (first, start) = (0, 0.0)
        let deadline = Machine.seconds() + 600
        while true {
            let committed = try daemon.committedCount()
            if committed > 0 && first == 0 { (first, start) = (committed, Machine.seconds()) }
            if committed >= events && daemon.isDrained() { break }
            if Machine.seconds() > deadline { throw TextFailure(text: "the daemon did not finish within 600 s") }
            Machine.pause(milliseconds: 5)
        }
        let seconds = Machine.seconds() - start
        let usage = daemon.stop()
        return RunStats(
            rate: first < events ? Double(events - first) / seconds : 0, cpuSeconds: usage.cpuSeconds,
            peakBytes: usage.peakBytes, changes: try daemon.emittedEventCount())
    }
}
