// Computes daily aggregates, such as revenue and the number of customers on each rung (segment) of a ladder
// (segmentation), and saves them in the SQLite history store. The aggregates are derived from the stored changes and
// from periodic scans of all customers.
import Engine
import Glibc
import History
import Model
import Rules
import Synchronization
import Threads
import Worker

package final class HistoryQueries: Sendable {
    package let store: HistoryStore
    /// The source of new changes, or nil if the store is already complete, as it is when the data comes from files.
    private let feed: HistoryFeed?
    private struct State {
        /// The latest day whose starting rung counts have been saved.
        var day: Int64 = .min
        /// The hour in which the order aggregates were last rewritten for all days.
        var hour: Int64 = .min
        /// The latest day on which the prospects were updated.
        var prospectsDay: Int64 = .min
        var prunedDay: Int64 = .min
        var problem: String?
        var lastDueAt: Int64 = .min / 2
        /// Whether the last attempt saved everything.
        var isSaved = false
        var ordersKnownUntil: Int64?
    }
    private let state = Mutex(State())
    private let cachedCounts = Mutex<[String: (value: Int64, until: Int64)]>([:])
    package let reportProblem: @Sendable (String) -> Void

    /// Aggregates are not saved if the shard replicas lag behind the daemon by at least this many milliseconds.
    private static let maxLag: Int64 = 2_000

    package init(_ store: HistoryStore, _ feed: HistoryFeed?, reportProblem: @escaping @Sendable (String) -> Void) {
        (self.store, self.feed, self.reportProblem) = (store, feed, reportProblem)
    }

    /// Returns true if it is time for another scan. Scans run frequently until today's starting counts and the latest
    /// file are saved, and a few times an hour after that. The interval restarts whenever it returns true.
    package func isDue(ordersKnownUntil: Int64?) -> Bool {
        let now = TrustedClock.monotonic()
        return state.withLock { state in
            let interval: Int64 = state.isSaved && state.ordersKnownUntil == ordersKnownUntil ? 600_000 : 3_000
            guard now - state.lastDueAt >= interval else { return false }
            state.lastDueAt = now
            return true
        }
    }

    /// Returns expensive counts by name, using a cache. `count` receives the names that are not cached, and returns
    /// their counts in the same order. New counts are cached for ten times as long as they took to compute.
    func cached(
        _ names: [String], _ count: ([String]) throws(DatabaseFailure) -> [Int64]
    ) throws(DatabaseFailure) -> [String: Int64] {
        let now = TrustedClock.monotonic()
        var counts = cachedCounts.withLock { entries in
            entries = entries.filter { $0.value.until > now }
            return entries.mapValues { $0.value }
        }
        let missing = names.filter { counts[$0] == nil }
        if missing.isEmpty { return counts }
        let values = try count(missing)
        let finishedAt = TrustedClock.monotonic()
        for (name, value) in zip(missing, values) {
            counts[name] = value
            cachedCounts.withLock { $0[name] = (value, finishedAt + 10 * (finishedAt - now)) }
        }
        return counts
    }

    /// Returns true if the store has every event committed before `time`, a wall-clock time in milliseconds.
    package func hasEvents(before time: Int64) -> Bool { feed.map { ($0.caughtUp?.at ?? .min) >= time } ?? true }

    /// Whether the rung counts have been saved up to the start of `today`.
    package func hasSavedCounts(on today: Int64) -> Bool { state.withLock { $0.day == today } }

    /// Makes the next scan save everything again, because the earlier days in the store have just been reconstructed
    /// from orders.
    func pastDidChange() {
        state.withLock { ($0.day, $0.hour, $0.isSaved) = (.min, .min, false) }
        cachedCounts.withLock { $0 = [:] }
    }

    /// Saves a scan's aggregates for today and earlier days. Anything that fails is retried after the next scan.
    package func save(_ aggregates: CustomerAggregates, of shards: AllShards, campaigns: CampaignRecorder? = nil) {
        // Save nothing if a shard is missing from the scan, or if its replica is still catching up.
        guard aggregates.metadata.respondingShards == aggregates.metadata.shardCount,
            aggregates.lag < HistoryQueries.maxLag
        else {
            return
        }
        let hour = TrustedClock.systemClocks().real / 3_600_000
        // Refunds can change days far in the past. Rewriting those days once an hour is enough.
        let rewritesAllDays = state.withLock { state in
            defer { state.hour = hour }
            return state.hour != hour
        }
        do throws(DatabaseFailure) {
            if let time = try store.metadataValue(HistoryStore.undoneSinceKey) {
                return try finishUndo(since: time, shards, campaigns?.store)
            }
            try ChangeCalendar.noteFile(aggregates, in: store)
            try saveOrderAggregates(aggregates, rewritesAllDays: rewritesAllDays)
            try RungEngagement.save(aggregates, to: store)
            try saveRungCountsIfDue(aggregates, shards)
            // The first fingerprints wait until the feed has stored the earlier rules versions.
            if !aggregates.days.hasArchive, feed == nil || hasSavedCounts(on: aggregates.today),
                let breaks = try? Breaks(store, aggregates, shards)
            {
                try breaks.noteRules()
            }
            try saveMoveCounts(aggregates)
            try prune(aggregates)
            state.withLock { state in
                (state.problem, state.isSaved) = (nil, state.day == aggregates.today)
                state.ordersKnownUntil = aggregates.ordersKnownUntil
            }
        } catch {
            let hasChanged = state.withLock { state in
                defer { state.problem = error.text }
                return state.problem != error.text
            }
            if hasChanged { reportProblem("the history cannot be written: \(error.text)") }
        }
    }

    /// Removes the changes of an undone import as soon as possible. A restored shard responds only once it has published
    /// its corrections, but a replica may still have the state from before the undo.
    private func finishUndo(since time: Int64, _ shards: AllShards, _ campaigns: CampaignStore?) throws(DatabaseFailure)
    {
        defer { pastDidChange() }
        guard let restoredAt = try? shards.scanShards({ $0.createdAt }).min(), restoredAt > time,
            awaitEvents(before: TrustedClock.systemClocks().real, deadline: TrustedClock.monotonic() + 5_000)
        else { return }
        let ids = try store.idsChanged(from: time, to: restoredAt)
        let kept = try? shards.scan { engine, _ in ids.filter { $0.withUnsafeBytes(engine.hasCustomer) } }
        guard let kept else { return }
        try campaigns?.forgetOutcomes(since: time - CampaignMeasurer.correctionPeriod)
        try store.finishUndo(since: time, gone: Set(ids).subtracting(kept.joined()))
        state.withLock { $0.prospectsDay = .min }
    }

    /// Waits for `hasEvents`, and returns false if the monotonic clock passes the deadline first.
    private func awaitEvents(before time: Int64, deadline: Int64) -> Bool {
        while !hasEvents(before: time) {
            if TrustedClock.monotonic() > deadline { return false }
            usleep(100_000)
        }
        return true
    }

    // MARK: Daily rung counts

    /// Saves how many customers were on each rung at the end of earlier days, by working backwards from this scan. The
    /// scan and the stored changes must cover the same batches.
    private func saveRungCountsIfDue(_ aggregates: CustomerAggregates, _ shards: AllShards) throws(DatabaseFailure) {
        guard let feed, state.withLock({ $0.day != aggregates.today }) else { return }
        // The scan reflects batches that the daemon committed before the scan started, so wait until the feed has read
        // that far. The feed must also have caught up once before the scan, because only then does it track the changes
        // that the replicas have not applied yet.
        let deadline = TrustedClock.monotonic() + 5_000
        guard awaitEvents(before: aggregates.wallClockStart, deadline: deadline) else { return }
        guard let first = feed.caughtUp?.first, first + HistoryQueries.maxLag < aggregates.wallClockStart else {
            return
        }
        if state.withLock({ $0.prospectsDay != aggregates.today }) {
            guard try store.updateProspects(from: shards) else { return }
            state.withLock { $0.prospectsDay = aggregates.today }
            // After a long update, the feed may have forgotten which changes this scan lacks.
            if TrustedClock.monotonic() > deadline { return }
        }
        try saveRungCounts(aggregates, unapplied: feed.recent(after: aggregates.batches))
    }

    /// Saves the rung counts. `unapplied` are the stored changes that the scan does not reflect.
    func saveRungCounts(_ aggregates: CustomerAggregates, unapplied: [HistoryFeed.RecentChange]) throws(DatabaseFailure)
    {
        let calendar = try ChangeCalendar(aggregates.rules.zone, store)
        let endOfDay = calendar.end(of:)
        func firstDay(changedAt time: Int64) -> Int64 {
            calendar.zone.day(of: aggregates.ordersKnownUntil == nil ? time : calendar.endOfFiles(before: time))
        }
        let oldestDay = max(try store.firstRetainedDay().map { $0 - 1 } ?? .min, aggregates.today - 400)
        let firstEmittedDay =
            aggregates.emitFrom == .min ? Int64.min : firstDay(changedAt: aggregates.emitFrom)
        let firstKnownDay = try store.metadataValue(HistoryFeed.firstDayKey) ?? .min
        let lastReconstructedDay = try store.reconstruction()?.lastDay
        let firstRecordedDay = try store.startOfRecording().change.map(firstDay)
        for (index, ladder) in aggregates.rules.ladders.enumerated() {
            let name = ladder.source.name
            let basis = aggregates.rules.basis(of: index)
            let firstArchivedDay = try store.setBasis(basis, of: name, hasProspects: aggregates.prospects > 0)
            var counts = aggregates.counts(index)
            counts.undo(try store.moves(on: name, after: endOfDay(aggregates.today - 1)))
            for change in unapplied where change.ladder == name {
                let isProspect = try store.isProspect(change.customer) || change.isProspect
                if basis == .everyone || !isProspect { counts.undo([change.move: -1]) }
            }
            var firstChange = try store.firstDayWithChanges(on: name) ?? aggregates.today
            // The days that were reconstructed from orders end at the first recorded change of any kind. If this ladder
            // was reconstructed, its recorded counts must start on that day, so that no gap remains.
            if let lastReconstructedDay, let firstRecordedDay,
                try !store.rungCounts(on: name, [lastReconstructedDay]).isEmpty
            {
                firstChange = firstRecordedDay
            }
            let earliestDay = max(firstArchivedDay ?? max(firstEmittedDay, firstChange), firstKnownDay, oldestDay)
            try store.fillInRungCounts(name, backTo: earliestDay, from: aggregates.today, counts, endOf: endOfDay)
        }
        cachedCounts.withLock { $0 = [:] }
        state.withLock { $0.day = aggregates.today }
    }

    /// Returns the earliest day that has rung counts and for which all later changes are still stored. Moves are known
    /// for any period that starts after this day.
    func firstDayWithMoves(on ladder: String) throws(DatabaseFailure) -> Int64? {
        guard let first = try store.firstDayWithRungCounts(on: ladder) else { return nil }
        return max(first, try store.firstRetainedDay().map { $0 - 1 } ?? .min)
    }

    private func prune(_ aggregates: CustomerAggregates) throws(DatabaseFailure) {
        // Missing days are computed from the changes, so those must stay until the days are saved.
        guard feed == nil || hasSavedCounts(on: aggregates.today) else { return }
        guard state.withLock({ $0.prunedDay != aggregates.today }) else { return }
        _ = try store.prune(today: aggregates.today) { aggregates.rules.zone.start(of: $0) }
        state.withLock { $0.prunedDay = aggregates.today }
    }
}

extension ZoneTable {
    /// Returns the first millisecond of a day.
    func start(of day: Int64) -> Int64 { timestamp(ofLocal: day * CivilTime.millisecondsPerDay) }

    /// Returns the last millisecond of a day.
    func end(of day: Int64) -> Int64 { start(of: day + 1) - 1 }
}
