// Reads the output topics into the history, for as long as the cockpit runs: a thread with a client of its own, which joins no group.
import Glibc
import History
import Model
import Synchronization
import Worker

package final class HistoryFeed: Sendable {
    package struct Options: Sendable {
        /// The events of all ladders and warnings.
        package var events: [TopicPartition]
        package var letters: [TopicPartition]
        /// In which changes have their days.
        package var zone: ZoneTable

        package init(events: [TopicPartition], letters: [TopicPartition], zone: ZoneTable) {
            (self.events, self.letters, self.zone) = (events, letters, zone)
        }
    }

    package struct Ports: Sendable {
        package var source: @Sendable () throws(TransportFailure) -> any RecordSource
        package var reader: @Sendable () throws(TransportFailure) -> any LogReader
        package var clock: TrustedClock
        /// Tells why it stands still.
        package var observe: @Sendable (String) -> Void

        package init(
            source: @escaping @Sendable () throws(TransportFailure) -> any RecordSource,
            reader: @escaping @Sendable () throws(TransportFailure) -> any LogReader, clock: TrustedClock,
            observe: @escaping @Sendable (String) -> Void
        ) {
            (self.source, self.reader, self.clock, self.observe) = (source, reader, clock, observe)
        }
    }

    /// A change that the followers may not have yet.
    struct Recent: Sendable {
        var shard: Int32
        var batch: UInt64
        var ladder: String
        var move: HistoryStore.Move
        /// When it was read, ms of the monotonic clock.
        var readAt: Int64
    }

    private struct State {
        /// Everything that was committed before it has been written, ms.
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

    /// Between two transactions, ms.
    private static let pause: Int64 = 1_000
    private static let mostChanges = 50_000
    /// For how long a change counts as recent, ms.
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

    /// Since when all that was committed is written, at the latest; and when that was first so, ms.
    var caughtUp: (at: Int64, first: Int64)? {
        state.withLock { state in state.caughtUpAt.map { ($0, state.firstCaughtUpAt ?? $0) } }
    }

    /// Changes behind these batches.
    func recent(behind batches: [Int32: UInt64]) -> [Recent] {
        state.withLock { $0.recent.filter { $0.batch > batches[$0.shard] ?? .max } }
    }

    // MARK: The thread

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

    /// Why nothing can be read or written at the moment.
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
        // Of these the first record tells since when there is a history.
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

    /// Where reading begins: where it stopped, or where the topic does. And the partitions of which records are gone.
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
        // A partition that lost all of its records tells nothing of the time before today.
        if begun.contains(where: { positions[$0] == 0 }) { try tellBeginning(nil) }
        return (positions, begun)
    }

    /// Of what lies before it records are missing.
    private func tellBeginning(_ instant: Int64?) throws(Standstill) {
        let day = options.zone.day(of: instant ?? ports.clock.now()) + 1
        do throws(DatabaseFailure) {
            let known = try store.fact(HistoryFeed.firstDay) ?? .min
            if day > known { try store.setFact(HistoryFeed.firstDay, day) }
        } catch { throw Standstill(error) }
    }

    /// The first day of which all changes are known, if some are gone.
    static let firstDay = "first day"

    private func take(
        _ record: RawRecord, _ partition: TopicPartition, _ reading: EventReading, _ source: any RecordSource,
        _ chapter: inout Chapter
    ) {
        let instant = record.timestamp ?? ports.clock.now()
        if options.letters.contains(partition) {
            // The others say that a letter was sent again.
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
            // Before all was read once nobody asks for them.
            guard state.firstCaughtUpAt != nil else { return }
            state.recent.append(
                Recent(
                    shard: partition.partition, batch: batch, ladder: change.subject,
                    move: .init(from: change.from, to: to), readAt: now))
        }
    }

    private static let reasonHeader = "__rfmd.errors.reason"

    /// Whether everything is read that brokers said was there, and of which moment that was.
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
