// Notices that a source has stopped delivering, and tells the shards while orders may be missing
// (docs/orders/sources.md).
// It also tells them when a shop begins and ceases to live on files (docs/orders/files.md).
// It sees the sources' records in the order in which the intake maps them, and has no clock of its own.
import Codec
import Model

package final class SourceWatch {
    /// A key and a value in the intake's state.
    package typealias Record = (key: String, value: String)

    /// What the configuration says about the sources.
    package struct Options: Sendable {
        package var topics: [String]
        /// The payment providers and trackers that stand beside a shop.
        package var secondary: Set<String>
        /// Whether the shards are told that orders may be missing (`contact.wait_for_orders`).
        package var holdsActions: Bool
        /// Whether a receiver may keep webhooks on its disk while the brokers are away.
        package var hasSpool = false
        /// Whether an import stops the time for the rules, unless a source has delivered an order lately.
        package var mayLiveOnFiles = false
        /// For each pulled input, how long after a poll the next is overdue, in ms.
        package var pullPatience: [String: Int64] = [:]
        /// The inputs whose missed orders a pull makes up for, such as a tracker beside a pulled shop.
        package var coveredByPulls: [String] = []
        package var mappings: [SourceMapping] = []
        /// The inputs whose format, like a tracker's or a vendor's, leaves out most kinds of records on purpose.
        package var selective: Set<String> = []

        package init(topics: [String] = [], secondary: Set<String> = [], holdsActions: Bool = false) {
            (self.topics, self.secondary, self.holdsActions) = (topics, secondary, holdsActions)
        }
    }

    package struct Source {
        fileprivate let orders: Flow
        fileprivate let clicks: Flow
        /// True for a payment provider or a tracker beside a shop. Its orders must not hide that the shop's have stopped.
        fileprivate let isSecondary: Bool

        package var lacksOrders: Bool { orders.problem != nil }
    }

    /// A reload may change them, but the sources stay as they were at the start.
    package var options: Options
    /// What the shards have been told last. Nil if they have never been told anything.
    private var isHolding: Bool?
    /// The control records for all shards, which must precede the events of the record that caused them.
    package var announcements: [ControlRecord] = []

    private let sources: [String: Source]
    /// By topic. A pull has none, because it reports the orders that do not count, and fetches them again by itself.
    package let recordWatches: [String: RecordWatch]
    private let wholeShop = Flow(.orders, of: Flow.wholeShop)
    private let flows: [Flow]
    /// The slot of the latest time that the watch has seen.
    private var slot: Int64 = 0
    private var isUnsaved = false
    /// The slot in which the flows have to be judged again.
    private var nextJudgement = Int64.min
    /// True while the brokers may have been away, so that orders may still be in a spool.
    private var awaitsSpool = false
    /// True while the records of a source of orders are waiting, as they do behind an open transaction.
    private var awaitsUnread = false
    private var statuses: GuessedStatuses
    private var pulls: PullWatch
    /// True while actions wait for a pull. Only `notePulls` sets it, so a replay of files never waits for one.
    private var awaitsPull = false
    /// When the brokers had last answered for every source, as of the previous watermark.
    private var previousAnswer: Int64?
    /// The time at which the files end, while the shop lives on files.
    private var filesUntil: Int64?
    private var isFilesUntilUnsaved = false

    /// An order that arrives later than this, in ms, is history. It says when the shop sells, but not that it still does.
    private static let maxDelay = 2 * CivilTime.millisecondsPerDay
    /// The brokers may have been away once they have not answered for this long, in ms.
    private static let maxWatermarkAge: Int64 = 30_000
    /// Missed orders arrive one by one, so the shards rely on them only at the start of this many slots later.
    private static let settlingSlots: Int64 = 2
    /// A shop does not live on files for this long after a source has delivered an order, in ms.
    private static let livePeriod = 14 * CivilTime.millisecondsPerDay
    private static let ownKey = "clock"
    private static let filesKey = "files"

    /// `records` are those that earlier watches have returned from `takeRecords`. `now` is the wall time in ms.
    package init(_ options: Options, records: [String: String] = [:], now: Int64) {
        self.options = options
        (statuses, pulls) = (GuessedStatuses(records), PullWatch(records))
        let sources = options.topics.map {
            Source(
                orders: Flow(.orders, of: $0), clicks: Flow(.clicks, of: $0),
                isSecondary: options.secondary.contains($0))
        }
        self.sources = Dictionary(uniqueKeysWithValues: zip(options.topics, sources))
        flows = sources.flatMap { [$0.orders, $0.clicks] } + [wholeShop]
        let limit = now + SourceWatch.maxDelay
        for flow in flows { flow.load(records, limit: limit) }
        recordWatches = Dictionary(
            uniqueKeysWithValues: self.sources.filter { options.pullPatience[$0.key] == nil }.map { topic, source in
                let latest = source.orders.rhythm.latest ?? source.clicks.rhythm.latest
                return (topic, RecordWatch(topic, records, hasGivenEvent: latest != nil))
            })
        let words = records[SourceWatch.ownKey]?.split(separator: " ").map { Int64($0) ?? 0 } ?? []
        slot = words.first.map { (0...Rhythm.slot(at: limit)).contains($0) ? $0 : Rhythm.slot(at: now) } ?? 0
        // A recount or a restore may have replaced the shards' state, so they are told again.
        if words.count > 1 { announce(isHolding: words[1] == 1, since: slot) }
        filesUntil = records[SourceWatch.filesKey].flatMap { Int64($0) }
        if records[SourceWatch.filesKey] != nil { announceFiles() }
        for flow in flows { _ = flow.judge(in: slot) }
    }

    /// Returns nil for a topic that only carries rfmd's own requests and imports.
    package subscript(topic: String) -> Source? { sources[topic] }

    // MARK: Watching

    /// Notes that every source has been read to its end. `time` says when, unless the event clock is in use.
    package func catchUp(to time: Int64?) {
        if filesUntil != nil && !options.mayLiveOnFiles { leaveFiles() }
        nextJudgement = .min
        advance(to: time ?? 0)
    }

    /// Notes when every source was last read to its end. It must precede the records that are read at `now`, because the
    /// first of a spool's records would otherwise make the timers fire that the others cancel.
    ///
    /// A backlog alone, as from a large import, fills no spool. The wait therefore begins only after a gap in the
    /// brokers' answers, of which `answeredAt` is the latest. It then lasts until the sources have been read.
    package func noteWatermark(_ readUntil: Int64?, answeredAt: Int64? = nil, now: Int64) {
        defer { previousAnswer = answeredAt ?? previousAnswer }
        guard let readUntil else { return }
        let since = awaitsSpool ? readUntil : previousAnswer ?? readUntil
        let isOld = options.hasSpool && now - since > SourceWatch.maxWatermarkAge
        if exchange(&awaitsSpool, with: isOld) != isOld { judge() }
    }

    /// Notes the sources whose records have been waiting for minutes. One that has only ever delivered clicks hides no order.
    package func noteUnread(_ topics: Set<String>) {
        let hidesOrders = topics.contains { topic in
            sources[topic].map { $0.orders.rhythm.latest != nil || $0.clicks.rhythm.latest == nil } == true
        }
        if exchange(&awaitsUnread, with: hidesOrders) != hidesOrders { judge() }
    }

    @inline(__always)
    private func advance(to time: Int64) {
        if Rhythm.slot(at: time) > slot { (slot, isUnsaved) = (Rhythm.slot(at: time), true) }
        if slot >= nextJudgement { judge() }
    }

    /// Notes the record that `mapper` has just read. `arrivedAt` is nil with the event clock, on which an event arrives
    /// when it occurs.
    package func note(_ outcome: RecordMapper.Outcome, of mapper: RecordMapper, from source: Source?, arrivedAt: Int64?)
    {
        if let status = mapper.guessedStatus { statuses.note(status, in: mapper.mapping) }
        func noteContents() {
            for case (let kind, let isBackfill, let time?) in mapper.contents {
                note(kind, at: time, from: isBackfill ? nil : source, arrivedAt: arrivedAt)
            }
        }
        if let orders = source?.orders, orders.rejectedOrders > 0, case .events = outcome, mapper.hasReadNoSale {
            return orders.keepingRejections(noteContents)
        }
        guard case .rejected = outcome else { return noteContents() }
        guard let source else { return }
        // A record that cannot even be parsed was meant to be an order if the source sends orders and no clicks.
        let sendsOnlyOrders = source.orders.rhythm.latest != nil && source.clicks.rhythm.latest == nil
        guard mapper.contents.isEmpty ? sendsOnlyOrders : mapper.contents.contains(where: \.kind.isOrder) else {
            return
        }
        if let arrivedAt { advance(to: arrivedAt) }
        source.orders.addRejected()
        judge()
    }

    /// Notes one event. `source` is nil if the event is backfill.
    @inline(__always)
    package func note(_ kind: SourceMapping.Kind, at occurredAt: Int64, from source: Source?, arrivedAt: Int64?) {
        let arrivedAt = arrivedAt ?? occurredAt
        if source != nil { advance(to: arrivedAt) }
        let isHistory = source == nil || arrivedAt - occurredAt > SourceWatch.maxDelay
        let time = isHistory ? min(occurredAt, arrivedAt) : arrivedAt
        var hasChanged = kind == .click && source?.clicks.add(time, isLive: !isHistory) == true
        if kind.isOrder {
            // An old order that is sent late does not show that the orders since then are known.
            let isRecent = arrivedAt - occurredAt <= SourceWatch.livePeriod
            if source != nil && isRecent && occurredAt > filesUntil ?? .max { leaveFiles() }
            hasChanged = source?.isSecondary != true && wholeShop.add(time, isLive: !isHistory)
            if let orders = source?.orders {
                // A pull's newest orders came as backfill. Updates of older ones alone would look like a silence.
                let isMisleading = isHistory && orders.rhythm.latest == nil && isPulled(orders)
                if !isMisleading && orders.add(time, isLive: !isHistory) { hasChanged = true }
            }
        }
        guard hasChanged else { return }
        // History comes in bulk and in any order, so it is judged once it has been read.
        if isHistory { nextJudgement = min(nextJudgement, slot + 1) } else { judge() }
    }

    @inline(never)
    private func judge() {
        let overdue = flows.map { $0.judge(in: slot) }
        nextJudgement = overdue.filter { $0 > slot }.min() ?? .max
        let missing = zip(flows, overdue).filter { flow, _ in flow.kind == .orders && problem(of: flow) != nil }
        let mustHold = awaitsPull || options.holdsActions && (awaitsSpool || awaitsUnread || !missing.isEmpty)
        if mustHold != areActionsHeld {
            let start =
                awaitsSpool || awaitsPull || awaitsUnread ? slot : missing.map { min($1, slot + 1) }.min() ?? slot
            announce(isHolding: mustHold, since: start)
            isUnsaved = true
        }
    }

    private func announce(isHolding: Bool, since start: Int64) {
        self.isHolding = isHolding
        let time = (isHolding ? start : slot + SourceWatch.settlingSlots) * Rhythm.slotMilliseconds
        announcements.append(ControlRecord(isHolding ? .ordersMissing : .ordersComplete, time: time))
    }

    /// The silence of the whole shop is no problem of its own while that of a source explains it, or between two files.
    private func problem(of flow: Flow) -> Flow.Problem? {
        guard flow === wholeShop else { return flow.problem }
        let isExplained = filesUntil != nil || sources.values.contains { !$0.isSecondary && $0.orders.problem != nil }
        return isExplained ? nil : flow.problem
    }

    // MARK: Pulls

    /// Whether `notePulls` has anything to decide. After the last pull is removed, it must still end the wait for it.
    package var followsPulls: Bool { awaitsPull || !options.pullPatience.isEmpty }

    /// Stores the marks whose records have been read. Like `noteWatermark`, it must precede the records read at `now`.
    package func notePulls(_ adopted: [String: PullMark], now: Int64) {
        for (topic, mark) in adopted { pulls.adopt(mark, of: topic) }
        // A history always holds actions, because a customer's latest order may be on a later page.
        let mustWait = options.holdsActions ? !stalledPulls(at: now).isEmpty : isPullingHistory
        if exchange(&awaitsPull, with: mustWait) != mustWait { judge() }
    }

    package var pullMarks: [String: PullMark] { pulls.marks }

    package var isPullingHistory: Bool { options.pullPatience.keys.contains(where: pulls.awaitsHistory) }

    /// Returns the topics of the pulls that have completed no poll since `time`, unless an operator has accepted that.
    package func pulls(withoutPollSince time: Int64) -> [String] {
        options.pullPatience.keys.filter { !pulls.hasPolled($0, since: time) }.sorted()
    }

    /// Returns the pulls that lack their history or are overdue, with the records by which an operator accepts that.
    package func stalledPulls(at now: Int64) -> [(topic: String, acceptance: Record)] {
        let stalled = options.pullPatience.filter { pulls.isStalled($0.key, patience: $0.value, at: now) }
        return stalled.keys.sorted().map { ($0, pulls.acceptance(of: $0)) }
    }

    private func isPulled(_ flow: Flow) -> Bool {
        flow.kind == .orders && options.pullPatience.keys.contains { flow === wholeShop || flow.topic == $0 }
    }

    // MARK: Files

    /// Passes on the record with which an import begins or ends. `arrivedAt` is nil with the event clock.
    package func note(importMark mark: ControlRecord, arrivedAt: Int64?) {
        var mark = mark
        // A row may be dated ahead, but no file knows the future.
        mark.time = mark.time.map { min($0, arrivedAt ?? $0) }
        announcements.append(mark)
        guard let latest = mark.time else { return }
        let now = arrivedAt ?? latest
        if mark.kind == .importEnds {
            if latest > filesUntil ?? .max { (filesUntil, isFilesUntilUnsaved) = (latest, true) }
        } else if filesUntil == nil, livesOnFiles(afterImportAt: now) {
            (filesUntil, isFilesUntilUnsaved) = (latest, true)
            announceFiles()
            judge()
        }
    }

    /// Returns true if the time stands still after an import at `now`.
    package func livesOnFiles(afterImportAt now: Int64) -> Bool {
        guard options.mayLiveOnFiles else { return false }
        if filesUntil != nil { return true }
        return sources.values.allSatisfy { $0.orders.rhythm.latest ?? .min < now - SourceWatch.livePeriod }
    }

    /// Whether the shop lives on files, and no source has ever delivered an order.
    package var hasOnlyImports: Bool {
        filesUntil != nil && sources.values.allSatisfy { $0.orders.rhythm.latest == nil }
    }

    private func leaveFiles() {
        (filesUntil, isFilesUntilUnsaved, nextJudgement) = (nil, true, .min)
        announceFiles()
    }

    private func announceFiles() {
        announcements.append(ControlRecord(filesUntil == nil ? .timeResumes : .timeStops, time: filesUntil))
    }

    // MARK: Results

    package var status: [Flow.Status] {
        flows.map {
            var status = Flow.Status(topic: $0.topic, kind: $0.kind, latest: $0.rhythm.latest, problem: problem(of: $0))
            // A history begins with the oldest orders, so the shop only seems quiet. A replay has no marks.
            if $0 === wholeShop && isPullingHistory && !pullMarks.isEmpty { status.problem = nil }
            // A pull fetches what it has missed, so its silences leave no gap.
            status.isPulled = isPulled($0)
            status.needsImport = !status.isPulled && !options.coveredByPulls.contains($0.topic)
            if status.needsImport { status.gap = $0.gap }
            return status
        }
    }

    package var guessedStatuses: [GuessedStatus] { statuses.unconfirmed(by: options.mappings) }

    package var areActionsHeld: Bool { isHolding == true }

    /// The records with which an operator declares all present silences real. If the shop's latest order came from one
    /// of these sources, its silence is the same one, even if it is not yet too long.
    package var acceptances: [Record] {
        let troubled = flows.filter { $0.problem != nil }
        let includesShop = troubled.contains {
            $0.kind == .orders && $0.rhythm.latestSlot == wholeShop.rhythm.latestSlot
        }
        return (troubled + (includesShop && wholeShop.problem == nil ? [wholeShop] : [])).map(\.acceptance)
    }

    /// Returns the records that have changed since the last call.
    package func takeRecords() -> [Record] {
        var records = flows.filter { exchange(&$0.isUnsaved, with: false) }.map(\.record) + pulls.takeRecords()
        records += statuses.takeRecords() + options.topics.flatMap { recordWatches[$0]?.takeRecords() ?? [] }
        // This record says what the shards were told last, so it waits for the announcements.
        if announcements.isEmpty && exchange(&isUnsaved, with: false) {
            records.append((SourceWatch.ownKey, "\(slot)" + (isHolding.map { $0 ? " 1" : " 0" } ?? "")))
        }
        if exchange(&isFilesUntilUnsaved, with: false) {
            records.append((SourceWatch.filesKey, filesUntil.map { String($0) } ?? "none"))
        }
        return records
    }
}

extension SourceMapping.Kind {
    fileprivate var isOrder: Bool { self == .purchase || self == .order }
}
