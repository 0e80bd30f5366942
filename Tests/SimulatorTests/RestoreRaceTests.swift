// Scripted simulations of a daemon that starts just as a restore ends, which systemd's restarts make likely. A start
// reads several topics, and the restore's last commit may fall between any two of its requests.
import Codec
import Model
import Testing
import Worker

@testable import Intake
@testable import Simulator

#if SLOW_TESTS
@Suite struct RestoreRaceTests {
    /// Starts a process while a restore is running, and lets the restore write the rest `delay` ms later. Returns the
    /// customers of the events that the intake has written, unless the process refused to start.
    private static func customers(seed: UInt64, restoreEndsAfter delay: Int64) -> [String]? {
        var options = Options(seed: seed)
        (options.topics, options.shards, options.workers) = ([World.outputs.events], 1, 1)
        (options.hasIdentity, options.faults, options.variesInputs) = (true, [], false)
        (options.slowness, options.latency, options.isEventClock) = (1, 10, true)
        let world = World(options, mutation: nil, printTraceLine: nil)
        defer { world.dispose() }
        let (source, now) = (world.sourcePartitions[0], world.scheduler.now)
        func append(_ key: [UInt8], _ value: [UInt8]?, to partition: TopicPartition) {
            let arena = world.cluster.arena
            world.cluster.log(partition).append(
                LogEntry(timestamp: now, key: arena.store(key), value: value.map { arena.store($0) }))
        }
        for id in ["read", "erased", "new"] {
            let click = CustomerAction(kind: .click, eventID: id, customer: id, time: now - 1_000)
            append(Array(id.utf8), Array(click.json.utf8), to: source)
        }
        world.publish(RestoreMarker.record(group: World.group, isSet: true))
        world.scheduler.after(delay) {
            var erased = ErasedList()
            for record in erased.set(.init(cutoff: now, erasedAt: now), for: Array("erased".utf8)) {
                append(record.key, record.value, to: TopicPartition(topic: World.outputs.erased, partition: 0))
            }
            for state in [IntakeStateRecord.positions(source: source.topic, [1]), .group(World.group)] {
                append(state.key, state.value, to: World.intakeStatePartition)
            }
            world.publish(RestoreMarker.record(group: World.group, isSet: false))
        }
        var hasEnded = false
        world.onEnd = { _, _ in hasEnded = true }
        SimulatedProcess(world, name: "p#0", instance: "p", version: 0, rebuilds: false, skew: 0).start()
        while !hasEnded && world.scheduler.now < now + 3_000 && world.scheduler.step() {}
        return hasEnded ? nil : world.eventLogs[0].committed().map(\.entry.keyText).filter { !$0.isEmpty }
    }

    /// The restored intake has read the first record and the second is of an erased id.
    @Test func anIntakeThatStartsAsARestoreEndsSeesAllThatItWrote() {
        let results = (1...8).flatMap { seed in (0..<30).map { Self.customers(seed: seed, restoreEndsAfter: $0) } }
        #expect(Set(results) == [nil, ["new"]])
    }

    /// Returns true if the shard has begun a new genesis behind the restored one. This instance has no snapshot of the
    /// restored state, as if it ran on another machine.
    private static func beginsEmpty(seed: UInt64, restoreEndsAfter delay: Int64) -> Bool {
        var options = Options(seed: seed)
        (options.topics, options.shards, options.workers) = (["in.a"], 1, 1)
        (options.faults, options.variesInputs, options.slowness, options.latency) = ([], false, 1, 10)
        let world = World(options, mutation: nil, printTraceLine: nil)
        defer { world.dispose() }
        let (journal, now) = (world.cluster.logs(of: World.outputs.journal)[0], world.scheduler.now)
        world.publish(RestoreMarker.record(group: World.group, isSet: true))
        world.scheduler.after(delay) {
            let genesis = Genesis(id: .zero, group: World.group, createdAt: now, emitFrom: now, startOffsets: ["": 0])
            var record = JournalRecord(
                genesis: genesis, shard: 0, batch: 1, slices: [], offsets: ["in.a": 0],
                version: world.versions[0].digest, clock: nil, effects: .zero)
            journal.append(
                LogEntry(timestamp: now, key: nil, value: world.cluster.arena.store(record.seal(after: .zero))))
            world.publish(RestoreMarker.record(group: World.group, isSet: false))
        }
        SimulatedProcess(world, name: "p#0", instance: "p", version: 0, rebuilds: false, skew: 0).start()
        while world.scheduler.now < now + 3_000 && world.scheduler.step() {}
        return journal.committed().count > 1
    }

    @Test func aShardThatStartsAsARestoreEndsDoesNotBeginEmpty() {
        for seed: UInt64 in 1...8 {
            #expect(!(0..<30).contains { Self.beginsEmpty(seed: seed, restoreEndsAfter: $0) }, "seed \(seed)")
        }
    }
}
#endif
