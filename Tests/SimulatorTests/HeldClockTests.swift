// Scripted simulations of a machine whose clock leaps by 400 days, with kills and restarts while the leap is held.
// The simulator's rules call a customer lost after 7 s without an event.
import Codec
import Model
import Testing
import Threads
import Worker

@testable import Simulator

@Suite struct HeldClockTests {
    private static let leap = 400 * CivilTime.millisecondsPerDay

    /// One process with one shard, which reads one input directly and one through the intake.
    private final class Machine {
        let world: World
        let known = KnownTime(load: { nil }, store: { _ in })
        let direct = TopicPartition(topic: "in.a", partition: 0)
        private var process: SimulatedProcess?
        private var starts = 0
        private var records: Int64 = 0

        init() {
            var options = Options(seed: 1)
            (options.topics, options.shards, options.workers) = (["in.a", World.outputs.events], 1, 1)
            (options.slowness, options.latency, options.variesInputs) = (1, 2, false)
            (options.isEventClock, options.emitFrom, options.bounds) = (false, Int64.min, BatchBounds())
            options.limits = [StateLimits](repeating: StateLimits(), count: 3)
            // Without a snapshot, each start has to replay the batches of the hold.
            options.snapshotEvery = 3_600_000
            world = World(options, mutation: nil, printTraceLine: nil)
            world.knownTime = known
        }

        /// What the machine's clock shows.
        var time: Int64 { world.scheduler.now + (process?.skew ?? 0) }

        func run(for milliseconds: Int64) {
            let until = world.scheduler.now + milliseconds
            while world.scheduler.now < until && world.scheduler.step() {}
        }

        func kill() {
            process?.kill()
            run(for: 5_000)
        }

        func restart(skew: Int64) {
            kill()
            starts += 1
            process = SimulatedProcess(
                world, name: "p#\(starts)", instance: "p", version: 0, rebuilds: false, skew: skew)
            process?.start()
            run(for: 8_000)
        }

        func send(_ type: String, by customer: String, dated date: Int64, to partition: TopicPartition) {
            records += 1
            let order = type == "purchase" ? #","order_id":"o\#(records)","amount":"1.00""# : ""
            let json = """
                {"type":"\(type)","event_id":"e\(records)","customer_id":"\(customer)",\
                "occurred_at":"\(CivilTime.text(date))"\(order)}
                """
            let arena = world.cluster.arena
            let (key, value) = (arena.store(Array(customer.utf8)), arena.store(Array(json.utf8)))
            // The auditor tells records apart by their timestamps.
            world.cluster.log(partition).append(LogEntry(timestamp: time + records, key: key, value: value))
        }

        func committed(_ topic: String) -> [LogEntry] {
            world.cluster.log(TopicPartition(topic: topic, partition: 0)).committed().map(\.entry)
        }

        /// The customers who have moved to this tier.
        func customers(in tier: String) -> Set<String> {
            let events = committed("rfm.tier-changes").filter { entry in
                guard let value = entry.value else { return false }
                return String(decoding: value, as: UTF8.self).contains("\"to\":\"\(tier)\"")
            }
            return Set(events.map(\.keyText))
        }
    }

    @Test(arguments: [false, true]) func recordsCountAndTimersWaitAcrossKills(isClockRight: Bool) {
        let machine = Machine()
        let (world, source) = (machine.world, machine.world.sourcePartitions[0])
        defer { world.dispose() }
        machine.restart(skew: 0)
        machine.send("purchase", by: "first", dated: machine.time, to: source)
        machine.run(for: 2_000)
        let noted = machine.time
        machine.known.confirm(noted)

        // The kills come before, during and after the commits.
        var buyers: Set<String> = ["first", "last"]
        for lifetime: Int64 in [1, 30, 2_000] {
            machine.restart(skew: Self.leap)
            for input in [machine.direct, source] {
                let buyer = "\(input.topic)-\(lifetime)"
                buyers.insert(buyer)
                machine.send("click", by: "browser", dated: machine.time, to: input)
                machine.send("purchase", by: buyer, dated: noted, to: input)
            }
            machine.run(for: lifetime)
        }
        // The direct input must not wait for an intake that has had nothing to do for long.
        machine.restart(skew: Self.leap)
        machine.run(for: 20_000)
        machine.send("purchase", by: "last", dated: noted, to: machine.direct)
        machine.run(for: 3_000)
        #expect(machine.customers(in: "potential") == buyers.union(["browser"]))
        #expect(machine.customers(in: "lost").isEmpty)

        if isClockRight {
            world.maxTrustedSkew += Self.leap
            machine.send("purchase", by: "browser", dated: machine.time, to: source)
        } else {
            machine.restart(skew: 0)
        }
        machine.run(for: 10_000)
        #expect(machine.customers(in: "lost").isSuperset(of: buyers))
        #expect(machine.committed(World.outputs.deadLetters).isEmpty)
        machine.kill()
        Auditor(world, isComplete: false, rules: world.options.rules[0], idleEndedAt: .min, observations: []).run()
        #expect(world.violations == [])
    }
}
