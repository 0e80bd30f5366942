// Keeps customers held after a recount until their imported orders are back. Corrections before that would describe
// them without their history, and the import, which is backfill, would not undo those.
//
// For example, Ann had three orders, and the inputs hold one. She is corrected once she has three again and the import
// has paused, or else after a day. Ben's orders are all in the inputs, so he does not wait. If the import names him all
// the same, he is held until it pauses, and subscribers then hear what it has changed.
import Model

package struct ImportWait {
    /// How many orders a customer had, and the clock of that time. Later orders do not make up for missing ones.
    struct Expectation {
        var orders = 0
        var asOf: Int64
    }

    package static let usualPatience = CivilTime.millisecondsPerDay
    /// The pause after which an import counts as complete, in ms. Not every configuration marks the end of one.
    static let pause: Int64 = 10_000

    /// How long after the recount the wait ends, in ms. A running import may prolong it by as much again.
    let patience: Int64
    /// The end of the deleted files, if the shop lived on files.
    var filesEnd = Int64.min
    /// The held ids, by their keys in the catch-up.
    var expected: [Digest: Expectation] = [:]
    /// The wall time at which the running import has paused for long enough, or nil if none is running.
    var pauseEnd: Int64?
    /// True once everybody else has been corrected.
    var hasBegun = false
    /// True once the patience has ended.
    var isOver = false

    // MARK: Encoding (docs/development/formats/snapshot.md)

    func append(to buffer: ByteBuffer) {
        buffer.append(patience)
        buffer.append(pauseEnd ?? Int64.min)
        buffer.append(UInt8(hasBegun ? 1 : 0) | (isOver ? 2 : 0))
        buffer.append(filesEnd)
        buffer.append(UInt32(expected.count))
        for (key, expectation) in expected.sorted(by: { ($0.key.high, $0.key.low) < ($1.key.high, $1.key.low) }) {
            buffer.append(key)
            buffer.append(Int64(expectation.orders))
            buffer.append(expectation.asOf)
        }
    }
}

extension ImportWait {
    init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        let patience = try reader.read(Int64.self)
        let end = try reader.read(Int64.self)
        let flags = try reader.read(UInt8.self)
        guard (0...Self.usualPatience).contains(patience), flags <= 3 else { throw .init(offset: reader.offset) }
        self.init(patience: patience)
        pauseEnd = end == Int64.min ? nil : end
        (hasBegun, isOver) = (flags & 1 != 0, flags & 2 != 0)
        filesEnd = try reader.read(Int64.self)
        for _ in 0..<(try reader.read(UInt32.self)) {
            let key = try reader.readDigest()
            expected[key] = Expectation(orders: Int(try reader.read(Int64.self)), asOf: try reader.read(Int64.self))
        }
    }
}

extension Engine {
    /// True while a catch-up holds nobody but the customers who wait for an import.
    package var isAwaitingImport: Bool { catchUp?.importWait?.hasBegun == true }

    /// The time as of which all inputs must be read before `hasReadGap` makes the wait release customers.
    package var importCheckTime: Int64? {
        guard isAwaitingImport, let catchUp, let wait = catchUp.importWait else { return nil }
        if wait.isOver && catchUp.newcomers.isEmpty { return nil }
        return wait.pauseEnd ?? catchUp.restoredAt + wait.patience
    }

    /// The ids that wait for the import, including those that are no customers until then.
    package var awaitedIDs: [[UInt8]] {
        guard let catchUp, let wait = catchUp.importWait else { return [] }
        let ids = catchUp.newcomers.union((0..<table.count).map { ordinal in table.withID(ordinal) { [UInt8]($0) } })
        let awaited = ids.filter { wait.expected[$0.withUnsafeBytes(catchUp.key)] != nil }
        return awaited.sorted { $0.lexicographicallyPrecedes($1) }
    }

    // MARK: Beginning

    /// Makes a recount wait for the orders that `old` may have got from imports. Call it after `noteAnnounced`.
    package func awaitImport(replacing old: Engine, patience: Int64) {
        guard let catchUp else { return }
        var wait = ImportWait(patience: patience)
        wait.filesEnd = max(old.ordersKnownUntil ?? .min, old.catchUp?.importWait?.filesEnd ?? .min)
        for id in catchUp.newcomers {
            wait.expected[id.withUnsafeBytes(catchUp.key)] = id.withUnsafeBytes(old.expectation)
        }
        if !wait.expected.isEmpty { catchUp.importWait = wait }
    }

    /// Returns nil if no order of the id can have been imported. An import sends order updates, and neither those of
    /// releases before 0.5.0 nor rolled-up orders show where they came from.
    private func expectation(of id: UnsafeRawBufferPointer) -> ImportWait.Expectation? {
        let earlier = catchUp?.expectation(of: id)
        guard (earlier?.orders ?? 0) == 0, let clock, let ordinal = table.find(id, hash: table.hash(id)) else {
            return earlier
        }
        var mayBeImported = table.row(ordinal).pointee.contents.contains(.rolledUp)
        store.forEach(of: table.row(ordinal)) { if $0.kind == .orderState { mayBeImported = true } }
        return mayBeImported ? ImportWait.Expectation(orders: countOrders(of: ordinal, upTo: clock), asOf: clock) : nil
    }

    /// Passes the wait of a backup on to the catch-up of its restore, where it begins anew.
    func passImportWait(to next: CatchUp, except isErased: (UnsafeRawBufferPointer) -> Bool) {
        guard let catchUp else { return }
        for id in awaitedIDs where !id.withUnsafeBytes(isErased) { next.copy(id, from: catchUp) }
    }

    // MARK: Holding

    /// Holds an id until the import pauses. Call it before a backfill record is applied, with the slice's `wallTime`.
    /// `id` is nil for a record that names nobody.
    package func holdDuringImport(_ id: UnsafeRawBufferPointer?, readAt wallTime: Int64) {
        guard let catchUp, let patience = catchUp.importWait?.patience, catchUp.importWait?.isOver == false,
            wallTime < catchUp.restoredAt + 2 * patience
        else { return }
        catchUp.importWait?.pauseEnd = wallTime + ImportWait.pause
        // The slice was cut for the former time.
        if isAwaitingImport { hasReadGap = false }
        guard let id, catchUp.expectation(of: id) == nil else { return }
        let key = catchUp.key(id)
        if !catchUp.holds(key) {
            let known = table.find(id, hash: table.hash(id)).map { announcements(of: $0) } ?? []
            catchUp[key] = known.filter { $0.kind.subject != nil }
            catchUp.importWait?.expected[key] = ImportWait.Expectation(asOf: clock ?? .min)
        } else if catchUp.isRecount {
            catchUp[key] += []
            catchUp.importWait?.expected[key] = ImportWait.Expectation(asOf: .min)
        }
    }

    /// Returns true if the id must not be corrected yet.
    func awaitsImport(_ id: UnsafeRawBufferPointer) -> Bool {
        guard let expected = catchUp?.expectation(of: id), catchUp?.importWait?.isOver == false else { return false }
        guard catchUp?.importWait?.pauseEnd == nil, let ordinal = table.find(id, hash: table.hash(id)) else {
            return true
        }
        // After last year's file alone, the rules see last year, when today's lost customers were still active.
        if let end = ordersKnownUntil, let formerEnd = catchUp?.importWait?.filesEnd, end < formerEnd { return true }
        return countOrders(of: ordinal, upTo: expected.asOf) < expected.orders
    }

    private func countOrders(of ordinal: Int, upTo time: Int64) -> Int {
        let row = table.row(ordinal)
        var count = row.pointee.contents.contains(.rolledUp) ? Int(table.rolledUpOrders(ordinal).pointee.count) : 0
        store.forEach(of: row) { if $0.kind == .order && !$0.isFullyRefunded && $0.time <= time { count += 1 } }
        return count
    }

    // MARK: Releasing

    /// Begins another pass over the customers if the import has paused, or the patience has ended.
    func checkImport(_ state: CatchUp) {
        guard hasReadGap, let time = importCheckTime, let patience = state.importWait?.patience, isSettled else {
            return
        }
        state.importWait?.pauseEnd = nil
        state.importWait?.isOver = time >= state.restoredAt + patience
        state.newcomers = state.newcomers.filter { !$0.withUnsafeBytes(hasCustomer) }
        // An imported record need not make a customer, and no pass would release its id.
        let keys = Set((awaitedIDs + Array(suspensions.keys)).map { $0.withUnsafeBytes(state.key) })
        let remaining = state.importWait?.expected.filter { keys.contains($0.key) }
        state.importWait?.expected = remaining ?? [:]
        recreateNewcomers(state)
        state.cursor = table.count
    }
}
