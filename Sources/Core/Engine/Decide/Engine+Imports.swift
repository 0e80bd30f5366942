// Lets a shop live on files (docs/orders/files.md, "Between two files").
//
// Such a shop's orders are known only up to the end of its latest file, so a customer's silence after that proves
// nothing. The rules therefore see the time stand still there, while the engine's clock goes on for the playbooks.
// An import may also be announced, which means that it emits events although it is backfill.
import Model
import Rules

/// What an engine knows of imports. The times are in ms.
struct ImportState: Equatable {
    struct Standstill: Equatable {
        /// The time that the rules see.
        var time: Int64
        /// The end of the files. It is earlier than `time` if the rules had already seen a later time.
        var knownUntil: Int64
    }

    /// It is nil while the rules follow the clock.
    var standstill: Standstill?
    /// It is set during an announced import. An unknown order before this time is history.
    var announcesSince: Int64?
    /// The timers that are due at this time belong to an import that is not announced.
    var silentAt: Int64?
    /// True from the beginning of the shop's first import until an import ends.
    var isFirstUnfinished = false

    @inline(__always) var standsStill: Bool { standstill != nil }
    var isAnnouncing: Bool { announcesSince != nil }

    func hasResumed(at time: Int64) -> Bool { time == silentAt && !standsStill }

    // MARK: Encoding (docs/development/formats/snapshot.md)

    func append(to buffer: ByteBuffer) {
        for time in [standstill?.time, standstill?.knownUntil, announcesSince, silentAt] { buffer.append(time ?? .min) }
        buffer.append(UInt8(isFirstUnfinished ? 1 : 0))
    }
}

extension ImportState {
    init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        func readTime() throws(ByteReader.CorruptDataError) -> Int64? {
            let time = try reader.read(Int64.self)
            return time == .min ? nil : time
        }
        let (time, knownUntil) = (try readTime(), try readTime())
        self.init(announcesSince: try readTime(), silentAt: try readTime())
        let flag = try reader.read(UInt8.self)
        isFirstUnfinished = flag == 1
        if let time, let knownUntil, Entry.canRepresent(time), Entry.canRepresent(knownUntil), knownUntil <= time {
            standstill = Standstill(time: time, knownUntil: knownUntil)
        }
        let followsClock = time == nil && knownUntil == nil
        guard standsStill || followsClock, flag <= 1, self != ImportState() else { throw .init(offset: reader.offset) }
    }
}

extension Engine {
    /// Silence is stale once the latest file has ended this long ago, in ms.
    package static let freshPeriod = 7 * CivilTime.millisecondsPerDay
    /// How long an imported order is news, in ms: a week's file may be a week late.
    static let importedNewsPeriod = 2 * freshPeriod
    /// A change that the files date back further than this, in ms, starts no playbook and gets no notice period.
    static let maxChangeAge = 30 * CivilTime.millisecondsPerDay

    /// The time up to which the orders are known, or nil unless the shop lives on files.
    package var ordersKnownUntil: Int64? { imports.standstill?.knownUntil }

    /// Returns the time that the rules see at `now`, unless a customer has ordered since.
    @inline(__always)
    package func rulesTime(at now: Int64) -> Int64 { min(now, imports.standstill?.time ?? now) }

    /// Returns the time that the rules see for one customer. It is that of their own latest order if that is later.
    @inline(__always)
    func rulesTime(_ row: UnsafeMutablePointer<CustomerRow>, at now: Int64) -> Int64 {
        guard let time = imports.standstill?.time, time < now else { return now }
        return row.pointee.lastEvent <= time ? time : min(now, max(time, latestOrder(row)))
    }

    /// Returns the timer for a rule whose result may change at `due`. Usually there is none, because only a file moves
    /// the time on. But the event clock reaches the end of a file only while it reads that file's orders.
    func timerWhileTimeStands(_ due: Int64, at now: Int64) -> Int64 {
        rules.edition >= .fourth && now < due && rulesTime(at: due) == due ? due : .max
    }

    /// Returns the time at which a grace period begins. One that is announced must not have passed before its event.
    func startOfGrace(_ features: Features, _ decision: Decision) -> Int64 {
        let isNews = decision.mute != .backfill && decision.decidedAt - features.time <= Engine.maxChangeAge
        return isNews ? decision.decidedAt : features.time
    }

    // MARK: Control records

    /// The end of the history that an import would continue. Without one, an import cannot be announced.
    package var endOfHistory: Int64? { imports.isFirstUnfinished ? nil : ordersKnownUntil ?? latestOrder() }

    /// `endInShop` is the latest `endOfHistory` of all shards, of which this one may have no order yet.
    package func beginImport(isAnnounced: Bool, after endInShop: Int64? = nil) {
        var end = endOfHistory
        if rules.edition >= .fourth, let endInShop { end = max(endInShop, end ?? .min) }
        imports.isFirstUnfinished = end == nil
        imports.announcesSince = isAnnounced ? end.map { $0 - Engine.importedNewsPeriod } : nil
    }

    /// Ends an import whose files end at `latest`.
    package func endImport(until latest: Int64, at now: Int64?) {
        let wasAnnounced = imports.isAnnouncing
        (imports.announcesSince, imports.isFirstUnfinished) = (nil, false)
        // A long file first moves the time to where changes are too old to start a playbook, so that those come apart.
        if wasAnnounced, let stale = (now ?? clock).map({ $0 - Engine.maxChangeAge - 1 }), stale < latest {
            moveTime(to: stale, isAnnounced: true, at: now)
        }
        moveTime(to: latest, isAnnounced: wasAnnounced, at: now)
    }

    /// Makes the rules stand still at `latest`. They never return to a time before one that they have seen.
    package func stopTime(at latest: Int64, now: Int64?) {
        if imports.standsStill { return moveTime(to: latest, isAnnounced: false, at: nil) }
        // Without this, the time that the rules have seen would depend on where the last slice has ended.
        // After a recount, the intake only repeats an earlier stop, and the rules must not see the days since.
        if rules.edition >= .fourth { settleEveryone(at: catchUp == nil ? now : nil) }
        let seen = latestOrder() == nil ? nil : clock
        imports.standstill = .init(time: max(latest, seen ?? latest), knownUntil: latest)
    }

    /// Makes the rules follow the clock again. The orders since the latest file are unknown, so nothing is announced,
    /// and the win-backs that were waiting for the next file end.
    package func resumeTime(at now: Int64?) {
        guard imports.standsStill else { return }
        reconsiderEveryone(isAnnounced: false, at: now)
        imports.standstill = nil
    }

    private func moveTime(to latest: Int64, isAnnounced: Bool, at now: Int64?) {
        guard let standstill = imports.standstill, latest > standstill.knownUntil else { return }
        reconsiderEveryone(isAnnounced: isAnnounced, at: now)
        imports.standstill = .init(time: max(standstill.time, latest), knownUntil: latest)
    }

    /// Fires the timers that are due, and then sets every customer's timer to the present.
    private func reconsiderEveryone(isAnnounced: Bool, at time: Int64?) {
        guard let now = settleEveryone(at: time) else { return }
        for ordinal in 0..<table.count { reconsider(ordinal) }
        imports.silentAt = isAnnounced ? nil : now
    }

    /// Advances the clock, and fires all timers that are due. Returns the clock.
    @discardableResult
    private func settleEveryone(at time: Int64?) -> Int64? {
        guard let now = clock.map({ max($0, time ?? $0) }) else { return nil }
        clock = now
        for ordinal in 0..<table.count { settle(ordinal, at: now) }
        return now
    }

    // MARK: Announced imports

    /// Returns true if an imported event, which has not been applied yet, is to emit events. A change to a known order
    /// is news, however old the order is.
    @inline(never)
    package func announces(_ input: EngineInput) -> Bool {
        guard let since = imports.announcesSince, [.purchase, .order, .refund].contains(input.kind) else {
            return false
        }
        if input.occurredAt >= since { return true }
        guard input.kind == .order, let ordinal = table.find(input.customer, hash: table.hash(input.customer)) else {
            return false
        }
        let row = table.row(ordinal)
        return store.withUnpackedEntries(row) { find(.order, orderKey(input), row) != nil }
    }

    // MARK: Latest orders

    /// Returns the time of the latest retained order, whether it counts or not, or .min.
    @inline(never)
    private func latestOrder(_ row: UnsafeMutablePointer<CustomerRow>) -> Int64 {
        var latest = Int64.min
        store.forEach(of: row) { if $0.kind == .order { latest = max(latest, $0.time) } }
        return latest
    }

    private func latestOrder() -> Int64? {
        let latest = (0..<table.count).reduce(latestRolledUpAt) { max($0, latestOrder(table.row($1))) }
        return latest == .min ? nil : latest
    }
}
