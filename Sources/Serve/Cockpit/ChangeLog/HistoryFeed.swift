// Consumes the output topics into the history store while the cockpit runs. It has its own thread and its own Kafka
// client, which joins no consumer group.
import Glibc
import History
import Model
import Synchronization
import Worker

package final class HistoryFeed: Sendable {
    package struct Options: Sendable {
        /// The partitions that hold the events of all ladders and warnings.
        package var events: [TopicPartition]
        package var letters: [TopicPartition]
        /// The time zone that determines the day of each change.
        package var zone: ZoneTable

        package init(events: [TopicPartition], letters: [TopicPartition], zone: ZoneTable) {
            (self.events, self.letters, self.zone) = (events, letters, zone)
        }
    }

    package struct Ports: Sendable {
        package var source: @Sendable () throws(TransportFailure) -> any RecordSource
        package var reader: @Sendable () throws(TransportFailure) -> any LogReader
        package var clock: TrustedClock
        /// Reports why the feed has stalled.
        package var observe: @Sendable (String) -> Void

        package init(
            source: @escaping @Sendable () throws(TransportFailure) -> any RecordSource,
            reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader, clock: TrustedClock,
            observe: @escaping @Sendable (String) -> Void
        ) {
            (self.source, self.reader, self.clock, self.observe) = (source, reader, clock, observe)
        }
    }

    /// A rung change that the followers may not have applied yet.
    struct Recent: Sendable {
        var shard: Int32
        var batch: UInt64
        var ladder: String
        var move: HistoryStore.Move
        /// When the event was read, in milliseconds on the monotonic clock.
        var readAt: Int64
    }

    private struct State {
        /// Every event that was committed before this time has been written to the store, in milliseconds.
        var caughtUpAt: Int64?
        var firstCaughtUpAt: Int64?
        var recent: [Recent] = []
    }

    private let options: Options
    private let ports: Ports
    private let store: HistoryStore
    private let state = Mutex(State())
    private let stops = Atomic(false)
    private let thread = Mutex<SystemThread?>(nil)

    /// The interval between two database transactions, in milliseconds.
    private static let pause: Int64 = 1_000
    private static let mostChanges = 50_000
    /// How long a change counts as recent, in milliseconds.
    private static let recently: Int64 = 60_000

    package init(_ options: Options, _ ports: Ports, _ store: HistoryStore) {
        (self.options, self.ports, self.store) = (options, ports, store)
    }

    package func start() { thread.withLock { $0 = SystemThread("history") { [self] in run() } } }

    package func stop() {
        stops.store(true, ordering: .relaxed)
        let thread = thread.withLock { thread in
            defer { thread = nil }
            return thread
        }
        thread?.join()
    }

    /// The latest time up to which all committed events are in the store, and the first time at which the feed was
    /// caught up, in milliseconds. It is nil until the feed has caught up, and again after a failure.
    var caughtUp: (at: Int64, first: Int64)? {
        state.withLock { state in state.caughtUpAt.map { ($0, state.firstCaughtUpAt ?? $0) } }
    }

    /// Returns the recent changes that come from later batches than the given batch of each shard.
    func recent(behind batches: [Int32: UInt64]) -> [Recent] {
        state.withLock { $0.recent.filter { $0.batch > batches[$0.shard] ?? .max } }
    }

    // MARK: Consumer thread

    private func run() {
        SystemThread.giveWay()
        while !stops.load(ordering: .relaxed) {
            do throws(Standstill) { try follow() } catch {
                if stops.load(ordering: .relaxed) { break }
                ports.observe(error.reason)
            }
            state.withLock { $0.caughtUpAt = nil }
            for _ in 0..<20 where !stops.load(ordering: .relaxed) { usleep(100_000) }
        }
    }

    /// The reason why the feed cannot currently read from Kafka or write to the store.
    private struct Standstill: Error {
        var reason: String

        init(_ failure: TransportFailure) { reason = failure.text }
        init(_ failure: DatabaseFailure) { reason = "the history cannot be written: \(failure.text)" }
    }

    private func follow() throws(Standstill) {
        let source: any RecordSource
        var positions: [TopicPartition: Int64]
        do throws(TransportFailure) { source = try ports.source() } catch { throw Standstill(error) }
        defer { source.close() }
        // Older records of these partitions have been deleted, so their first record shows when the complete history
        // starts.
        var begun: Set<TopicPartition> = []
        (positions, begun) = try beginnings()
        do throws(TransportFailure) { try source.assign(positions) } catch { throw Standstill(error) }
        let reading = EventReading(options.zone)
        var (chapter, writtenAt) = (Chapter(), ports.clock.elapsed())
        while !stops.load(ordering: .relaxed) {
            var isIdle = true
            for partition in positions.keys {
                var records: [RawRecord] = []
                let end: Int64?
                do throws(TransportFailure) {
                    while let event = source.poll(timeout: 0) { if case .failed(let failure) = event { throw failure } }
                    end = try source.take(partition, limit: 5_000, into: &records)
                } catch { throw Standstill(error) }
                if let first = records.first, begun.remove(partition) != nil { try tellBeginning(first.timestamp) }
                for record in records { take(record, partition, reading, source, &chapter) }
                guard let position = end ?? records.last.map({ $0.offset + 1 }) else { continue }
                positions[partition] = position
                chapter.positions[Chapter.Place(partition.topic, partition.partition)] = position
                source.release(records[...])
                isIdle = false
            }
            let now = ports.clock.elapsed()
            if chapter.changes.count >= HistoryFeed.mostChanges
                || !chapter.isEmpty && now - writtenAt >= HistoryFeed.pause
            {
                do throws(DatabaseFailure) { try store.write(chapter) } catch { throw Standstill(error) }
                (chapter, writtenAt) = (Chapter(), now)
            }
            if chapter.isEmpty { noteEnds(positions, source) }
            if isIdle { source.wait(timeout: 200) }
        }
    }

    /// Returns the offset at which to start each partition, which is the stored offset if it is still valid and the log
    /// start offset otherwise. Also returns the event partitions that lost records before the feed could read them.
    private func beginnings() throws(Standstill) -> ([TopicPartition: Int64], Set<TopicPartition>) {
        let known: [Chapter.Place: Int64]
        do throws(DatabaseFailure) { known = try store.positions() } catch { throw Standstill(error) }
        var positions: [TopicPartition: Int64] = [:]
        var begun: Set<TopicPartition> = []
        do throws(TransportFailure) {
            let reader = try ports.reader()
            defer { reader.close() }
            for partition in options.events + options.letters {
                let range = try reader.range(of: partition)
                let next = known[Chapter.Place(partition.topic, partition.partition)]
                if let next, next >= range.first, next <= range.end {
                    positions[partition] = next
                    continue
                }
                positions[partition] = range.first
                if range.first > 0 && options.events.contains(partition) { begun.insert(partition) }
            }
        } catch { throw Standstill(error) }
        // A partition that has lost all of its records provides no information about earlier days.
        if begun.contains(where: { positions[$0] == 0 }) { try tellBeginning(nil) }
        return (positions, begun)
    }

    /// Records that events before `timestamp` are missing. A nil timestamp means now.
    private func tellBeginning(_ instant: Int64?) throws(Standstill) {
        let day = options.zone.day(of: instant ?? ports.clock.now()) + 1
        do throws(DatabaseFailure) {
            let known = try store.fact(HistoryFeed.firstDay) ?? .min
            if day > known { try store.setFact(HistoryFeed.firstDay, day) }
        } catch { throw Standstill(error) }
    }

    /// The key of the first day for which all changes are known. It is only stored if some events are missing.
    static let firstDay = "first day"

    private func take(
        _ record: RawRecord, _ partition: TopicPartition, _ reading: EventReading, _ source: any RecordSource,
        _ chapter: inout Chapter
    ) {
        let instant = record.timestamp ?? ports.clock.now()
        if options.letters.contains(partition) {
            // Records without a reason header only mark a dead letter as replayed.
            let reason = source.headers(of: record).last { $0.name == HistoryFeed.reasonHeader }?.value
            if let reason { chapter.count(String(decoding: reason, as: UTF8.self), isReason: true, at: instant) }
            return
        }
        chapter.count(partition.topic, isReason: false, at: instant)
        guard let (change, batch) = reading.read(record, { source.headers(of: record) }) else { return }
        chapter.changes.append(change)
        guard change.kind == .rung, let to = change.to else { return }
        let now = ports.clock.elapsed()
        state.withLock { state in
            // Nothing uses recent changes until the feed has caught up for the first time.
            guard state.firstCaughtUpAt != nil else { return }
            state.recent.append(
                Recent(
                    shard: partition.partition, batch: batch, ladder: change.subject,
                    move: .init(from: change.from, to: to), readAt: now))
        }
    }

    private static let reasonHeader = "__rfmd.errors.reason"

    /// Checks whether every partition has been read up to the end offset that its broker reported. If so, it records
    /// the earliest time at which those end offsets were requested.
    private func noteEnds(_ positions: [TopicPartition: Int64], _ source: any RecordSource) {
        var earliest = Int64.max
        for (partition, position) in positions {
            guard let end = source.end(of: partition), position >= end.offset else { return }
            earliest = min(earliest, end.askedAt)
        }
        let now = ports.clock.elapsed()
        state.withLock { state in
            state.caughtUpAt = earliest
            state.firstCaughtUpAt = state.firstCaughtUpAt ?? earliest
            state.recent.removeAll { $0.readAt < now - HistoryFeed.recently }
        }
    }
}
