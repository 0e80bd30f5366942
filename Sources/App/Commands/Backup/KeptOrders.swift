// Reduces a backup to what `rfmd recount --keep-orders` restores: the orders that the inputs no longer hold, with their
// owners and their customers' links.
import Backup
import Codec
import Config
import Engine
import Intake
import KafkaTransport
import Model
import Offline
import Rules
import SnapshotStore
import TextIO
import Worker

final class KeptOrders {
    private let configuration: Configuration
    private let manifest: BackupManifest
    private let live: LiveTopics
    private let aliases: AliasTable
    private var held = HeldOrders()
    /// The customers who keep orders, and the ids that stay linked.
    private var ids: Set<[UInt8]> = []
    private var keys: Set<UInt64> = []
    private var count = 0

    init(_ configuration: Configuration, _ manifest: BackupManifest) throws(TextFailure) {
        (self.configuration, self.manifest) = (configuration, manifest)
        for shard in manifest.shards
        where !shard.record.genesis.hasFixedHashKey
            || shard.version.money.currency != configuration.version.money.currency
        {
            throw TextFailure(
                text:
                    "orders in another money.currency, or in a state that began in rfmd 0.2.0 or earlier, cannot be kept"
            )
        }
        live = try LiveTopics(configuration)
        aliases = try live.aliases()
    }

    deinit { live.close() }

    func reduce(_ source: String, to path: String, acceptsLoss: Bool) throws(TextFailure) {
        var problems = manifest.omissions.prefix(1).map { "\($0). If you have a backup, run 'rfmd restore' first" }
        var isInFlight = manifest.openMerges > 0
        try forEachRecord(in: source, of: [.events, .requests]) { record in
            isInFlight =
                isInFlight || record.control?.kind == .join || record.headers.contains { $0.name == "rfm-backfill" }
        }
        if isInFlight { problems.append("a merge or an import is unfinished: let the daemon finish it") }
        guard problems.isEmpty || acceptsLoss else {
            throw TextFailure(
                text:
                    "some orders cannot be kept: \(problems.joined(separator: "; ")). Use --accept-loss to continue anyway"
            )
        }
        try findHeldOrders()
        try StreamFile.write(path) { (sink) throws(TextFailure) in
            let writer = try BackupWriter(time: TrustedClock().now(), group: manifest.group, sink)
            writer.manifest.topics = manifest.topics
            try writeShards(from: BackupReader(path: source), to: writer)
            for topic in [BackupTopic.erased, .intake] {
                try writer.beginRecords(topic)
                try forEachRecord(in: source, of: [topic]) { (record) throws(TextFailure) in
                    if let kept = topic == .erased ? record : kept(record) { try writer.append(kept) }
                }
            }
            try writer.finish()
        }
        if held.possibleDoubles > 0 && !acceptsLoss {
            throw TextFailure(
                text:
                    "\(held.possibleDoubles.counted("old order")) in the inputs may count twice, because other customers' rolled-up totals may include them. "
                    + "If customer ids were mapped wrongly, recount without --keep-orders and import again. Otherwise add --accept-loss"
            )
        }
        printOut("kept: \(count.counted("order")) that the inputs no longer hold\n")
    }

    /// The old mapping's results count too, because the new one may skip an order that should never have counted.
    private func findHeldOrders() throws(TextFailure) {
        var isReread = true
        let erased = try live.erased()
        let collector = EventCollector(
            backdatesImportedOrders: false,
            receive: { event, _ in
                let isErased = erased[event.customer]?.covers(event.occurredAt) == true
                self.held.add(
                    event, of: self.aliases.survivor(of: Array(event.customer)), isReread: isReread && !isErased)
            })
        let inputs = configuration.inputTopics
        let plan = try ReplayPlan(configuration, command: "recount", config: nil, paths: []) {
            $0 == "topic" ? inputs : []
        }
        let replayer = Replayer(configuration, plan)
        replayer.collector = collector
        try replayer.run(until: nil)
        isReread = false
        guard let old = manifest.shards.first?.version else { return }
        let applier = RecordApplier(engine: replayer.engine, version: old)
        for (index, mapping) in old.mappings.enumerated() {
            let isMapped = mapping.topic == live.outputs.events
            guard let since = isMapped ? try sourcesCompleteSince() : inputs.contains(mapping.topic) ? .min : nil else {
                continue
            }
            try live.forEachRecord(of: mapping.topic) { record, _ in
                var context = RecordContext(
                    input: index, key: record.key, timestamp: record.timestamp, wallTime: manifest.time)
                context.readHeaders(live.reader.headers(of: record), mapping)
                if context.isBackfill || record.timestamp ?? .min < since { return }
                _ = applier.applyStandalone(record.value, context, isKeyed: false, collector: collector)
            }
        }
    }

    /// Returns the Kafka timestamp from which the inputs hold everything that the intake has read, if there is one.
    private func sourcesCompleteSince() throws(TextFailure) -> Int64? {
        var since = Int64.min
        for (topic, positions) in manifest.sources where topic != live.outputs.requests {
            guard configuration.inputTopics.contains(topic) else { return nil }
            for (partition, position) in zip(try live.records(of: topic), positions) where position.offset > 0 {
                guard let oldest = try partition.next()?.timestamp else { return nil }
                since = max(since, partition.isTruncated ? oldest + 1 : oldest)
            }
        }
        return since
    }

    private func writeShards(from reader: BackupReader, to writer: BackupWriter) throws(TextFailure) {
        // Installing the fit later would emit events.
        let fit = try VersionsTopic(configuration)?.read().fits.inForce(for: configuration.compiled)?.fit
        let (version, erased) = (configuration.version.with(fit), try live.erased())
        while let section = try reader.next() {
            guard case .shard(let shard) = section else { continue }
            var record = shard.record
            record.version = version.digest
            record.offsets = Dictionary(uniqueKeysWithValues: version.mappings.map { ($0.topic, 0) })
            record.genesis.emitFrom = writer.manifest.time
            guard let rules = try? version.ruleset(),
                let reduced = BackupShard(
                    record: record.seal(after: .zero), version: version.encoded, previousVersion: nil)
            else { preconditionFailure("the configured rules are not valid") }
            let (old, engine) = (
                try reader.engine(of: shard), record.genesis.makeEngine(rules: rules, limits: version.limits)
            )
            engine.keepOrders(of: old, except: &held) { id, orders, count in
                if id.withUnsafeBytes({ erased.covers($0, in: old) }) { return nil }
                let links = aliases.aliases(of: id).filter {
                    aliases[$0]?.isExplicit == false && configuration.identity?.ignores($0) == false
                }
                ids.formUnion(links + [id])
                keys.formUnion(orders)
                self.count += count
                return links
            }
            try writer.write(reduced, engine)
        }
    }

    private func kept(_ record: CopiedRecord) -> CopiedRecord? {
        switch record.intakeState {
        case .placement, .alias(_, nil), .addresses(_, nil): return record
        case .owner(_, let order, _, _) where keys.contains(order.withUnsafeBytes(HeldOrders.key)): return record
        case .addresses(_, let entry?) where ids.contains(entry.id): return record
        case .alias(let digest, var alias?) where ids.contains(alias.id):
            alias.openMerge = nil
            return CopiedRecord(key: record.key, value: IntakeStateRecord.alias(key: digest, alias).value)
        default: return nil
        }
    }

    private func forEachRecord(
        in path: String, of topics: [BackupTopic], _ body: (CopiedRecord) throws(TextFailure) -> Void
    ) throws(TextFailure) {
        let reader = try BackupReader(path: path)
        while let section = try reader.next() {
            if case .records(let topic, _) = section, topics.contains(topic) { try reader.records(body) }
        }
    }
}
