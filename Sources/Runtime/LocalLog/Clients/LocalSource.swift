// A consumer of the embedded log. It has no thread of its own, and reads the file when its owner asks for records.
//
// A group needs no coordinator, because only one daemon runs on a log. Member N of M gets the partitions whose number
// leaves N when divided by M, once, and keeps them.
import Threads
import Worker

final class LocalMembership: Membership {
    let group: String

    init(group: String) { self.group = group }
}

final class LocalSource: RecordSource {
    private struct Cursor {
        /// The offset after the fetched records.
        var next: Int64
        var fetched: ArraySlice<RawRecord> = []
        /// Set once the partition has been seen, so that a recreated one is not mistaken for it.
        var id: Int64?
    }

    /// What the log held at one moment.
    private struct View {
        var catalog: Catalog
        /// The wall-clock time just before that moment.
        var requestedAt: Int64
        /// In monotonic ms.
        var expiresAt: Int64
        var intakeReadUntil: Int64?
    }

    private let file: LogFile
    private let group: String
    private let clock: TrustedClock
    private let intake: LocalIntakeWatch?
    private let pageBytes: Int
    private let listener = CommitListener()
    /// Nil once the partitions have been announced.
    private var subscription: Subscription?
    private var hasReportedMissingTopic = false
    private var cursors: [TopicPartition: Cursor] = [:]
    private var view: View?
    /// When the source last fetched records or was created, in monotonic ms.
    private var lastBusyAt = TrustedClock.monotonic()
    /// The pages with records that have not been released, by their handles.
    private var pages: [OpaquePointer?: (page: Page, unreleased: Int)] = [:]

    /// How long a view is used unless this process appends to an assigned partition, in ms. It is shorter than the
    /// wait of an idle worker, so that each of its iterations sees the records of other processes.
    private static let viewMilliseconds: Int64 = 20
    /// After this long without a record, a source waits longer, because each wake-up adds to what an idle shop costs.
    private static let quietMilliseconds: Int64 = 5_000
    /// The intake writes its watermark after each such wait, and a watermark is valid for two seconds.
    private static let quietWaitMilliseconds: Int32 = 900

    init(
        _ file: LogFile, group: String, joining subscription: Subscription?, _ prefetch: PrefetchLimits,
        intake: LocalIntakeWatch?, _ clock: TrustedClock
    ) {
        (self.file, self.group, self.subscription) = (file, group, subscription)
        (self.intake, self.clock) = (intake, clock)
        pageBytes = min(prefetch.kilobytes << 10, Page.maxBytes)
    }

    deinit { close() }

    // MARK: The group

    func poll(timeout: Int32) -> GroupEvent? {
        do throws(TransportFailure) {
            if let event = assignment(in: try currentView().catalog) { return event }
        } catch { return .failed(error) }
        if timeout > 0 { wait(timeout: timeout) }
        return nil
    }

    private func assignment(in catalog: Catalog) -> GroupEvent? {
        guard let subscription else { return nil }
        let counts = catalog.partitionCounts
        if let missing = subscription.topics.first(where: { counts[$0] == nil }) {
            defer { hasReportedMissingTopic = true }
            return hasReportedMissingTopic ? nil : .connection(problem: "the topic '\(missing)' does not exist")
        }
        self.subscription = nil
        let (index, count) = subscription.member
        let partitions = subscription.topics.flatMap(counts.partitions).filter { Int($0.partition) % count == index }
        return .assigned(partitions, membership: LocalMembership(group: group))
    }

    func assign(_ offsets: [TopicPartition: Int64]) {
        unassign()
        cursors = offsets.mapValues { Cursor(next: $0) }
        file.listeners.set(Set(offsets.keys), for: listener)
    }

    func unassign() {
        for cursor in cursors.values { release(cursor.fetched) }
        (cursors, view) = ([:], nil)
        file.listeners.set([], for: listener)
    }

    func close() { unassign() }

    func committedOffsets(_ partitions: [TopicPartition]) throws(TransportFailure) -> [TopicPartition: Int64] {
        try file.read { try $0.committedOffsets(of: group, in: partitions) }
    }

    // MARK: End offsets

    func wait(timeout: Int32) { listener.wakeup.wait(timeout: timeout) }

    /// The records of this process end any wait, but those of other processes are only found afterwards.
    func idle(timeout: Int32) {
        let isQuiet = TrustedClock.monotonic() - lastBusyAt > Self.quietMilliseconds
        wait(timeout: isQuiet ? max(timeout, Self.quietWaitMilliseconds) : timeout)
    }

    var wake: @Sendable () -> Void { { [listener] in listener.wakeup.signal() } }

    private func currentView() throws(TransportFailure) -> View {
        let now = TrustedClock.monotonic()
        if !listener.takeNews(), let view, now < view.expiresAt { return view }
        view = nil
        let requestedAt = clock.now()
        let readsEvents = intake.map { intake in cursors.keys.contains { $0.topic == intake.events } } ?? false
        // The intake's time comes first. The end offsets then cover every event that it had committed by that time.
        let readUntil = readsEvents ? try intake?.readUntil(in: file) : nil
        let fresh = View(
            catalog: try file.catalog(), requestedAt: requestedAt, expiresAt: now + Self.viewMilliseconds,
            intakeReadUntil: readUntil)
        view = fresh
        return fresh
    }

    func endOffset(of partition: TopicPartition) -> EndOffsetSample? {
        guard let view, cursors[partition] != nil, let end = view.catalog.partitions[partition]?.next else {
            return nil
        }
        guard partition.topic == intake?.events else {
            return EndOffsetSample(offset: end, requestedAt: view.requestedAt)
        }
        return view.intakeReadUntil.map {
            EndOffsetSample(offset: end, requestedAt: view.requestedAt, sourceWatermark: $0)
        }
    }

    func isBeingWritten(_ partition: TopicPartition) -> Bool {
        partition.topic == intake?.events && intake?.isActive == true
    }

    // MARK: Records

    func take(_ partition: TopicPartition, limit: Int, into records: inout [RawRecord]) throws(TransportFailure)
        -> Int64?
    {
        guard var cursor = cursors[partition] else { return nil }
        let stored = try currentView().catalog.partitions[partition]
        // A topic that does not exist yet is awaited, as on Kafka.
        if stored == nil && cursor.id == nil { return nil }
        guard let stored, stored.id == cursor.id ?? stored.id, cursor.next <= stored.next else {
            throw .gone(cursor.next, of: partition)
        }
        cursor.id = stored.id
        while cursor.fetched.isEmpty && cursor.next < stored.next { try fetch(stored, &cursor) }
        records += cursor.fetched.prefix(limit)
        cursor.fetched = cursor.fetched.count > limit ? cursor.fetched.dropFirst(limit) : []
        cursors[partition] = cursor
        return cursor.fetched.isEmpty && cursor.next == stored.next ? cursor.next : nil
    }

    private func fetch(_ partition: StoredPartition, _ cursor: inout Cursor) throws(TransportFailure) {
        lastBusyAt = TrustedClock.monotonic()
        let wanted = cursor.next..<partition.next
        let page = try Page(wanted, of: partition, in: file, maxBytes: pageBytes)
        let records = try page.records(in: wanted, of: file)
        if let first = records.first { pages[first.message] = (page, records.count) }
        (cursor.fetched, cursor.next) = (records[...], min(page.end, partition.next))
    }

    func release(_ records: ArraySlice<RawRecord>) {
        var rest = records
        while let first = rest.first {
            let count = rest.prefix { $0.message == first.message }.count
            rest = rest.dropFirst(count)
            pages[first.message]?.unreleased -= count
            if pages[first.message]?.unreleased == 0 { pages[first.message] = nil }
        }
    }

    func headers(of record: RawRecord) -> [RecordHeader] { Page.of(record).headers(of: record) }
}
