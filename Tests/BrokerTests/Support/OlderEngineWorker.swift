// Simulates an rfmd with an older engine. It runs the current worker with real Kafka clients and snapshot files, but
// with the previous engine number in its rules version.
import Codec
import Engine
import Foundation
import KafkaTransport
import Model
import SnapshotStore
import TestSupport
import Threads
import Worker

final class OlderEngineWorker {
    private let worker: Worker

    private final class NoOpPorts: Housekeeper, WorkerObserver {
        func cleanUp(_ request: CleanUp) {}

        func observe(_ event: WorkerEvent, worker: Int) {}
    }

    /// Replaces the stopped daemon `instance` and uses the same rules. If `decidesDifferently` is true, the worker
    /// emits no events for its records, so that the current engine cannot reproduce its batches.
    init(
        _ fixture: DaemonFixture, instance: String = "a", decidesDifferently: Bool = false, edition: Edition = .current
    ) throws {
        let stored = try fixture.read(fixture.outputs.versions, partitions: 1).last {
            $0.key?.starts(with: "rules:".utf8) == true
        }?.value
        guard var version = stored?.withUnsafeBytes({ Version(encoded: $0) }) else {
            throw UnmetExpectation("no stored rules version")
        }
        version.edition = edition
        version.engineNumber = Engine.revision - 1
        var client = ClientOptions(
            bootstrap: fixture.cluster.bootstrap, group: fixture.group, instance: instance,
            properties: DaemonFixture.Options().properties.map { ($0.0, $0.1) })
        client.maxRecordBytes = 1 << 20
        let (options, topics) = (client, version.mappings.map(\.topic))
        let clock = TrustedClock()
        worker = Worker(
            WorkerOptions(
                number: 0, group: fixture.group, partitions: fixture.partitions, topics: fixture.outputs,
                format: .structured,
                source: "/rfmd/other", version: version, emitFrom: .min, snapshotInterval: 1_000, snapshotsKept: 2,
                allowsRebuild: false),
            WorkerPorts(
                source: { () throws(TransportFailure) in
                    let consumer = try GroupConsumer(
                        options, name: "\(options.instance)-0", topics: topics, prefetch: PrefetchLimits(partitions: 2),
                        now: { clock.now() })
                    if decidesDifferently { return BackfillSource(consumer) as any RecordSource }
                    return consumer as any RecordSource
                },
                sink: { () throws(TransportFailure) in
                    try TransactionalProducer(options, name: "\(options.instance)-0", messageBytes: 2 << 20)
                }, reader: { () throws(TransportFailure) in try PartitionReader(options, name: "other-reader") },
                executors: ThreadExecutorFactory(),
                storage: try FileSnapshotStorage(folder: fixture.folder.url.path, instance: instance),
                housekeeper: NoOpPorts(),
                clock: clock, randomID: { Digest(high: 1, low: 1) }, observer: NoOpPorts()))
        worker.start()
    }

    /// Stops the worker cleanly, so that it leaves a snapshot of everything it has read.
    func stop() throws {
        worker.requestStop()
        try wait(for: "the older engine to stop") { worker.ending != nil }
        guard case .stopped? = worker.ending else {
            throw UnmetExpectation("expected a clean stop, got \(worker.ending as Any)")
        }
    }

    var isRunning: Bool { worker.status.phase == .running }
}

/// Wraps a source and marks all of its records as backfill.
private final class BackfillSource: RecordSource {
    private let source: any RecordSource

    init(_ source: any RecordSource) { self.source = source }

    func headers(of record: RawRecord) -> [RecordHeader] { [RecordHeader(name: "rfm-backfill", value: nil)] }

    var wake: @Sendable () -> Void { source.wake }
    func poll(timeout: Int32) -> GroupEvent? { source.poll(timeout: timeout) }
    func assign(_ offsets: [TopicPartition: Int64]) throws(TransportFailure) { try source.assign(offsets) }
    func unassign() { source.unassign() }
    func close() { source.close() }
    func wait(timeout: Int32) { source.wait(timeout: timeout) }
    func release(_ records: ArraySlice<RawRecord>) { source.release(records) }
    func isBeingWritten(_ partition: TopicPartition) -> Bool { source.isBeingWritten(partition) }
    func endOffset(of partition: TopicPartition) -> EndOffsetSample? { source.endOffset(of: partition) }

    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) throws(TransportFailure)
        -> Int64?
    {
        try source.take(partition, limit: limit, into: &records)
    }

    func committedOffsets(_ partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        try source.committedOffsets(partitions)
    }
}
