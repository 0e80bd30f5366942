// Connects the intake to the simulated cluster. The intake is the stage that maps source records to events and
// repartitions them. This file also simulates the schema registry and the reader of the intake's watermark, which is
// the time up to which all sources have been read.
import Codec
import Intake
import Model
import Worker

enum SimulatedIntake {
    /// The transactional id that all members of the group share.
    static let transactionalID = "\(World.group)/intake"

    static func makeStage(_ process: SimulatedProcess, _ world: World, _ observer: any WorkerObserver) -> IntakeStage {
        let version = world.versions[process.version]
        var options = IntakeOptions(
            sources: world.sourceOptions.topics.map { mapping($0.name, version, world.options) },
            group: World.group, directInputs: version.mappings.map(\.topic).filter { $0 != World.outputs.events },
            maxFuture: version.maxFuture, topics: World.outputs, partitions: world.options.shards,
            allowsRebuild: process.rebuilds)
        if world.options.hasIdentity {
            (options.identity, options.erasure) = (world.options.identityPolicy, world.options.erasurePolicy)
        }
        if world.options.hasRestores { options.rules = version }
        options.watch = .init(
            topics: options.sources.map(\.topic).filter { $0 != World.outputs.requests },
            holdsActions: world.options.waitsForOrders)
        options.watch.hasSpool = version.clockMode == .wall
        options.leavesGroup = world.options.copies != nil
        options.usesWallClock = version.clockMode == .wall
        options.commitMilliseconds = world.options.bounds.commitMilliseconds
        return IntakeStage(
            options,
            IntakePorts(
                source: { () throws(TransportFailure) in
                    process.crashPoint("client")
                    if process.isDead { throw .fatal("killed") }
                    let source = SimulatedSource(
                        world, process, world.cluster.intakeGroup, instance: "\(process.instance)-intake",
                        topics: [World.outputs.intake])
                    world.add(source)
                    return source
                },
                sink: { () throws(TransportFailure) in
                    let sink = SimulatedSink(world, process, id: transactionalID)
                    process.readOrder = world.options.hasIdentity ? ReadOrder() : nil
                    sink.readOrder = process.readOrder
                    return world.mutation?.intakeSink(sink, world) ?? sink
                },
                reader: { () throws(TransportFailure) in SimulatedReader(world, process) },
                partitionCounts: { () throws(TransportFailure) in
                    try process.request("partition counts") {
                        let partitions = world.mutation?.sourcePartitions(world) ?? world.sourcePartitions
                        return Dictionary(partitions.map { ($0.topic, 1) }, uniquingKeysWith: +)
                    }
                },
                committedWorkerOffsets: { partitions throws(TransportFailure) in
                    try process.request("committed offsets of the shards") {
                        world.cluster.group.committed.filter { partitions.contains($0.key) }
                    }
                }, schemas: { SimulatedRegistry(world, process) },
                executors: SimulatedExecutorFactory(world: world, process: process), clock: process.clock,
                observer: observer))
    }

    /// Returns the mapping of a source. Sources hold the same records as other inputs, but without keys and on any
    /// partition. Some records are wrapped as a string in an Avro record.
    private static func mapping(_ topic: String, _ version: Version, _ options: Options) -> SourceMapping {
        let fields = Field.allCases.map { ($0, [SourceMapping.Source.at(paths($0.name), .init())]) }
        let requests: [SourceMapping.Kind] = options.hasIdentity ? [.erase, .merge] : []
        let events = ([SourceMapping.Kind.purchase, .refund, .order, .click] + requests).map { kind in
            SourceMapping.Event(
                kind: kind, when: [[.init(paths: paths("type"), patterns: [TextPattern(kind.rawValue)])]],
                fields: Dictionary(uniqueKeysWithValues: fields))
        }
        var mapping = SourceMapping(topic: topic, events: events, money: version.money)
        for index in events.indices.prefix(4) where options.hasRestores {
            mapping.schema = version.schema
            if options.hasVisitors { mapping.events[index].anonymous = [.at(paths("anonymous"), .init())] }
            mapping.events[index].portrait = [.init(.anyAttribute, .at(paths("attributes"), .init()))]
        }
        guard options.hasIdentity else { return mapping }
        (mapping.identity, mapping.erases) = (options.identityPolicy, true)
        mapping.movesOrders = topic != World.outputs.requests
        for index in mapping.events.indices {
            mapping.events[index].also = CustomerAction.alsoFields.map { .at(paths($0), .init()) }
            mapping.events[index].into = [.at(paths("into"), .init())]
            mapping.events[index].person = [.at(paths("person"), .init())]
        }
        return mapping
    }

    private static func paths(_ name: String) -> [RecordPath] {
        do throws(RecordPath.Problem) {
            return [try RecordPath("/\(name)"), try RecordPath("/\(SimulatedRegistry.field)/\(name)")]
        } catch { preconditionFailure("\(name): \(error.message)") }
    }
}

/// A schema registry that can become unavailable.
final class SimulatedRegistry: SchemaSource {
    /// The Avro field that holds the event as a string.
    static let field = "text"
    /// The schema ids, which all refer to the same schema. Using many ids makes the intake fetch the schema more than
    /// once.
    private static let schemaIDs: ClosedRange<Int> = 1...20
    private let world: World
    private let process: SimulatedProcess

    init(_ world: World, _ process: SimulatedProcess) { (self.world, self.process) = (world, process) }

    func schema(_ id: SchemaID, subject: String) -> SchemaLookup {
        process.crashPoint("schema")
        if world.isRegistryDown || process.isDead { return .unreachable("the registry does not respond") }
        let fields = #"[{"name":"\#(SimulatedRegistry.field)","type":"string"}]"#
        return .schema(RegisteredSchema(text: #"{"type":"record","name":"Event","fields":\#(fields)}"#))
    }

    /// Encodes a string in the registry's wire format: a zero byte, the schema id, the Avro-encoded length, and the
    /// bytes.
    static func encodeAvro(_ text: String, _ random: SeededRandom) -> [UInt8] {
        var (bytes, length) = ([0, 0, 0, 0, UInt8(random.int(schemaIDs))], text.utf8.count * 2)
        while length > 127 {
            bytes.append(UInt8(length & 127 | 128))
            length >>= 7
        }
        return bytes + [UInt8(length)] + text.utf8
    }
}

/// Reads the intake's `read-until` watermark from committed records, as `IntakeProgressReader` in KafkaTransport does.
final class SimulatedWatermarkReader {
    private let world: World
    private unowned let process: SimulatedProcess
    /// The next offset to read. It is nil until a broker has been reached, and reading then starts at the end offset.
    private var nextOffset: Int64?
    private var latest: (readUntil: Int64, receivedAt: Int64)?
    /// The age after which a watermark is ignored as stale, in ms.
    private static let maxAgeMilliseconds: Int64 = 2_000

    init(_ world: World, _ process: SimulatedProcess) {
        self.world = world
        self.process = process
        schedulePoll()
    }

    var readUntil: Int64? {
        latest.flatMap {
            world.scheduler.now - $0.receivedAt <= SimulatedWatermarkReader.maxAgeMilliseconds ? $0.readUntil : nil
        }
    }

    private func schedulePoll() {
        world.scheduler.after(world.random.int64(10...200)) { [weak self] in
            guard let self, !process.isDead else { return }
            if !process.isPaused && !process.cannotReachBrokers { read() }
            schedulePoll()
        }
    }

    private func read() {
        let log = world.cluster.log(World.intakeStatePartition)
        for (offset, entry) in log.committed(from: nextOffset ?? log.end, below: log.lastStableOffset) {
            let record = RawRecord(
                offset: offset, timestamp: entry.timestamp, key: entry.key, value: entry.value, message: nil)
            if let readUntil = IntakeProgressDecoder.readUntil(record) { latest = (readUntil, world.scheduler.now) }
        }
        nextOffset = max(nextOffset ?? log.end, log.lastStableOffset)
    }
}
