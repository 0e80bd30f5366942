// Checks what the intake has told the shards about missing orders. `ShardAudit` checks what they have made of it.
import Codec
import Worker

enum SilenceAudit {
    /// Checks that all shards were told the same, and that the intake's successor would know what that was last.
    static func run(_ world: World) throws(Violation) {
        let told = (0..<world.options.shards).map { index in
            world.cluster.log(TopicPartition(topic: World.outputs.events, partition: index)).committed()
                .compactMap { ControlRecord($0.entry.value) }.filter(\.kind.isAboutOrders)
        }
        // The workload announces the imports, and does so between any two of the intake's writes.
        let byIntake = told.map { $0.filter { $0.kind == .ordersMissing || $0.kind == .ordersComplete } }
        guard byIntake.allSatisfy({ $0 == byIntake[0] }) else {
            throw Violation("the shards disagree on missing orders")
        }
        guard let latest = byIntake[0].last else { return }
        guard world.options.waitsForOrders else { throw Violation("actions wait for orders without the setting") }
        world.statistics.outages += told[0].count { $0.kind == .ordersMissing }
        var standsStill = false
        for kind in told[0].map(\.kind) {
            if kind == .timeStops || kind == .timeResumes { standsStill = kind == .timeStops }
            if kind == .importEnds && standsStill { world.statistics.filesWhileTimeStands += 1 }
        }
        let stored = world.cluster.log(World.intakeStatePartition).committed().last {
            $0.entry.keyText == "watch/clock"
        }
        let text = stored?.entry.value.map { String(decoding: $0, as: UTF8.self) } ?? "nothing"
        guard text.hasSuffix(latest.kind == .ordersMissing ? " 1" : " 0") else {
            throw Violation("the intake has stored '\(text)', but its latest announcement was \(latest.kind)")
        }
    }
}
