// Lets a shop live on files (docs/uploads.md, "Between two files").
//
// Such a shop's orders are known only up to the end of its latest file, so a customer's silence after that proves
// nothing. The rules therefore see the time stand still there, while the engine's clock goes on for the playbooks.
// An import may also be announced, which means that it emits events although it is backfill.
import Model
import Rules

/// What an engine knows of imports. The times are in ms.
struct ImportState: Equatable {
    /// The time at which the rules stand still, or .max while they follow the clock.
    var standsAt = Int64.max
    /// The latest order of the files. It is earlier than `standsAt` if the rules had already seen a later time.
    var knownUntil = Int64.min
    /// During an announced import, an unknown order before this time is history. It is .max at all other times.
    var announcesSince = Int64.max
    /// The timers that are due at this time belong to an import that is not announced.
    var silentAt = Int64.min

    @inline(__always) var standsStill: Bool { standsAt != .max }
    var isAnnouncing: Bool { announcesSince != .max }

    func hasResumed(at time: Int64) -> Bool { time == silentAt && !standsStill }

    // MARK: Encoding (docs/development/formats/snapshot.md)

    func append(to buffer: ByteBuffer) {
        for time in [standsAt, knownUntil, announcesSince, silentAt] { buffer.append(time) }
    }
}

extension ImportState {
    init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        self.init(
            standsAt: try reader.read(), knownUntil: try reader.read(), announcesSince: try reader.read(),
            silentAt: try reader.read())
        let isInRange =
            standsStill
            ? Entry.canRepresent(standsAt) && Entry.canRepresent(knownUntil) && knownUntil <= standsAt
            : knownUntil == .min
        guard isInRange, self != ImportState() else { throw .init(offset: reader.offset) }
    }
}

extension Engine {
    /// Silence is stale once the latest file has ended this long ago, in ms.
    package static let freshPeriod = 7 * CivilTime.millisecondsPerDay
    /// How long an imported order is news, in ms: a week's file may be a week late.
    static let importedNewsPeriod = 2 * freshPeriod

    /// The time up to which the orders are known, or nil unless the shop lives on files.
    package var ordersKnownUntil: Int64? { imports.standsStill ? imports.knownUntil : nil }

    /// Returns the time that the rules see at `now`, unless a customer has ordered since.
    @inline(__always)
    package func rulesTime(at now: Int64) -> Int64 { min(now, imports.standsAt) }

    /// Returns the time that the rules see for one customer. While a file is being read, that is their own latest order.
    @inline(__always)
    func rulesTime(_ row: UnsafeMutablePointer<CustomerRow>, at now: Int64) -> Int64 {
        if now <= imports.standsAt { return now }
        return row.pointee.lastEvent <= imports.standsAt
            ? imports.standsAt : min(now, max(imports.standsAt, latestOrder(row)))
    }

    // MARK: Control records

    /// Only an import that continues a history can be announced.
    package func beginImport(isAnnounced: Bool) {
        let continued = isAnnounced ? ordersKnownUntil ?? latestOrder() : nil
        imports.announcesSince = continued.map { $0 - Engine.importedNewsPeriod } ?? .max
    }

    /// Ends an import whose latest order was placed at `latest`.
    package func endImport(until latest: Int64, at now: Int64?) {
        let wasAnnounced = imports.isAnnouncing
        imports.announcesSince = .max
        // A long file first moves the time to where changes are too old to start a playbook, so that those come apart.
        if wasAnnounced, let stale = (now ?? clock).map({ $0 - Engine.paymentPeriod - 1 }), stale < latest {
            moveTime(to: stale, isAnnounced: true, at: now)
        }
        moveTime(to: latest, isAnnounced: wasAnnounced, at: now)
    }

    /// Makes the rules stand still at `latest`. They never return to a time before one that they have seen.
    package func stopTime(at latest: Int64) {
        if imports.standsStill { return moveTime(to: latest, isAnnounced: false, at: nil) }
        let seen = latestOrder() == nil ? nil : clock
        (imports.standsAt, imports.knownUntil) = (max(latest, seen ?? latest), latest)
    }

    /// Makes the rules follow the clock again. The orders since the latest file are unknown, so nothing is announced,
    /// and the win-backs that were waiting for the next file end.
    package func resumeTime(at now: Int64?) {
        guard imports.standsStill else { return }
        reconsiderEveryone(isAnnounced: false, at: now)
        (imports.standsAt, imports.knownUntil) = (.max, .min)
    }

    private func moveTime(to latest: Int64, isAnnounced: Bool, at now: Int64?) {
        guard imports.standsStill, latest > imports.knownUntil else { return }
        reconsiderEveryone(isAnnounced: isAnnounced, at: now)
        (imports.standsAt, imports.knownUntil) = (max(imports.standsAt, latest), latest)
    }

    /// Fires the timers that are due, and then sets every customer's timer to the present.
    private func reconsiderEveryone(isAnnounced: Bool, at time: Int64?) {
        guard let now = clock.map({ max($0, time ?? $0) }) else { return }
        clock = now
        for ordinal in 0..<table.count {
            let row = table.row(ordinal)
            preserveForSnapshot(ordinal)
            catchUpVersion(ordinal, row)
            while row.pointee.due <= now { fireDeadline(ordinal, row) }
            wheel.update(ordinal, table.rows)
            reconsider(ordinal)
        }
        imports.silentAt = isAnnounced ? .min : now
    }

    // MARK: Announced imports

    /// Returns true if an imported event, which has not been applied yet, is to emit events. A change to a known order
    /// is news, however old the order is.
    @inline(never)
    package func announces(_ input: EngineInput) -> Bool {
        guard imports.isAnnouncing, [.purchase, .order, .refund].contains(input.kind) else { return false }
        if input.occurredAt >= imports.announcesSince { return true }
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
