// The customers of a backup, ready for queries. The shards were saved at different moments, so a customer who was being
// merged may be in two of them or in none. Applying the records in flight and finishing the merges corrects that.
import Codec
import Engine
import Intake
import Model
import Worker

package struct SettledBackup {
    package private(set) var shards: [RecordApplier] = []
    private let manifest: BackupManifest

    /// Reads the whole backup. `onFile` may read the section of the file that it is given.
    package init(_ reader: BackupReader, onFile: (String) throws(TextFailure) -> Void) throws(TextFailure) {
        var engines: [Engine] = []
        var events: [Int: [CopiedRecord]] = [:]
        var relayed: [(id: [UInt8], state: ControlRecord)] = []
        var aliases: [Digest: AliasTable.Alias] = [:]
        var partitioner = KeyPartitioner.murmur2
        let ledger = ContactLedger(group: reader.manifest.group, now: reader.manifest.time)
        let group = reader.manifest.group
        while let section = try reader.next() {
            switch section {
            case .shard(let shard): engines.append(try reader.engine(of: shard))
            case .file(let name): try onFile(name)
            case .records(.events, let index): try reader.records { events[Int(index), default: []].append($0) }
            case .records(let topic, _):
                try reader.records { record in
                    record.withBytes { key, value in
                        guard let key else { return }
                        if topic == .versions { VersionsRecord(key: key, value: value, group: group).map(ledger.load) }
                        if topic == .relay, let state = ControlRecord(value) { relayed.append((Array(key), state)) }
                        let entry = topic == .intake ? IntakeStateRecord(key: key, value: value) : nil
                        if case .alias(let key, let alias) = entry { aliases[key] = alias }
                        if case .placement(let placement) = entry { partitioner = placement }
                    }
                }
            }
        }
        manifest = reader.manifest
        guard let newest = manifest.shards.last?.version, let rules = engines.last?.rules else { return }
        for (index, engine) in engines.enumerated() {
            engine.contactMemory = ledger
            // The rules may have changed while the backup was written. Queries need the same rules in every shard.
            var version = manifest.shards[index].version
            if version != newest, (try? engine.check(rules)) != nil {
                settle(engine)
                engine.install(rules, limits: newest.limits)
                version = newest
            }
            shards.append(RecordApplier(engine: engine, version: version, controlTopic: manifest.topics["events"]))
            for record in events[index] ?? [] { apply(record, to: shards[index]) }
        }
        // Do the intake's part of the open merges: pass each state that a shard has handed over to its survivor.
        let router = CustomerRouter(identity: nil, erasure: nil, aliases: AliasTable(aliases.values))
        for (id, state) in relayed + shards.flatMap(\.handovers).map({ ($0.customer, $0.record) }) {
            router.receive(state, of: id) { output in
                guard case .control(let join, let survivor, _) = output else { return }
                let index = survivor.withUnsafeBytes { partitioner.partition(of: $0, among: Int32(engines.count)) }
                apply(CopiedRecord(key: survivor, value: join.encoded), to: shards[Int(index)])
            }
        }
        for engine in engines { settle(engine) }
    }

    private func apply(_ record: CopiedRecord, to shard: RecordApplier) {
        guard let input = shard.controlInput else { return }
        // A record may be newer than the backup's time, because records went on arriving while it was being written.
        let timestamp = (record.headers.sourceTimestamp ?? record.timestamp).map { min(max($0, 0), Limits.latestTime) }
        let now = min(max(manifest.time, timestamp ?? 0), manifest.time + CivilTime.millisecondsPerDay)
        record.withBytes { key, value in
            var context = RecordContext(input: input, key: key, timestamp: timestamp, wallTime: now)
            context.readHeaders(record.headers, shard.version.mappings[input])
            _ = shard.apply(value, context)
        }
        shard.engine.takeEffects(nil)
    }

    private func settle(_ engine: Engine) {
        repeat {
            engine.finishSlice(advancingTo: nil)
            engine.takeEffects(nil)
        } while !engine.isSettled
    }
}
