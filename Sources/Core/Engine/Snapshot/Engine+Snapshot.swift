// Writes and restores snapshots of the engine's state. A snapshot is written incrementally, using copy-on-write, while
// the state keeps changing. Customers are identified by ordinal, which is their index in the customer table.
//
// After the rules change, the engine re-evaluates all customers in a pass called a sweep. A snapshot may be taken
// during a sweep, and then records its progress.
import CXXHash
import Model
import Rules

/// The progress of a snapshot that is being written. The snapshot captures the state as of the moment it began.
struct SnapshotCursor {
    /// The number of customers when the snapshot began.
    var count: Int
    /// Customers below this ordinal have been written.
    var next = 0
    /// The customers at or above `next` that were copied before they changed.
    var copied = OrdinalSet()
    /// The copies that have not been written yet, in buffers of about `copyBufferBytes` each.
    var buffered: [ByteBuffer] = []
    /// The total size of `buffered`, in bytes.
    var bufferedBytes = 0
    /// The visitors' engine when the snapshot began. It writes its rows first, and may no longer be in use by then.
    var visitors: Engine?
    /// The records of the `CatchUp` that have not been written yet.
    var catchUpRecords: [CatchUp.Record]

    static let copyBufferBytes = 256 << 10

    /// Returns the buffer to append the next copy to.
    mutating func nextCopyBuffer() -> ByteBuffer {
        if let last = buffered.last, last.count < SnapshotCursor.copyBufferBytes { return last }
        let new = ByteBuffer(capacity: SnapshotCursor.copyBufferBytes + 4_096)
        buffered.append(new)
        return new
    }
}

extension Engine {
    /// The error for a state that cannot be restored. `reason` describes the problem.
    package struct CorruptState: Error {
        package var reason: String

        package init(reason: String) { self.reason = reason }
    }

    // MARK: Writing

    /// Begins a snapshot and writes its header. Never call it between `apply` and the following `finishSlice`.
    package func beginSnapshot(into buffer: ByteBuffer) {
        endSnapshot()
        var cursor = SnapshotCursor(
            count: table.count, visitors: visitors, catchUpRecords: catchUp?.sortedRecords ?? [])
        cursor.copied.grow(toHold: table.count + 1)
        snapshot = cursor
        snapshotEnd = cursor.count
        appendHeader(
            to: buffer, customers: table.count, fireCursor: fireCursor, sweepCursor: sweep?.cursor ?? 0,
            pruneCursor: pruneCursor)
        appendSuspensions(to: buffer)
        if let visitors { buffer.appendSection(HeaderSection.visitors) { visitors.beginSnapshot(into: buffer) } }
        if let catchUp { buffer.appendSection(HeaderSection.catchUp) { catchUp.appendHeader(to: buffer) } }
        appendRetention(to: buffer)
        appendKnownOrders(to: buffer)
        appendEditState(to: buffer)
    }

    private enum HeaderSection: UInt16 {
        case suspensions = 1
        case visitors
        case catchUp
        case retention
        case orderOutages
        case imports
        case undo
        case releasedEntries
    }

    private func appendEditState(to buffer: ByteBuffer) {
        if undo.until != .min {
            buffer.appendSection(HeaderSection.undo) {
                for time in [undo.until, undo.editedAt] { buffer.append(time) }
            }
        }
        if !released.isEmpty { buffer.appendSection(HeaderSection.releasedEntries) { released.append(to: buffer) } }
    }

    private func appendKnownOrders(to buffer: ByteBuffer) {
        if !orderOutages.isEmpty {
            buffer.appendSection(HeaderSection.orderOutages) { orderOutages.append(to: buffer) }
        }
        if imports != ImportState() { buffer.appendSection(HeaderSection.imports) { imports.append(to: buffer) } }
    }

    private func appendRetention(to buffer: ByteBuffer) {
        if !retention.isEmpty { buffer.appendSection(HeaderSection.retention) { retention.append(to: buffer) } }
    }

    private func appendSuspensions(to buffer: ByteBuffer) {
        if !suspensions.isEmpty { buffer.appendSection(HeaderSection.suspensions) { suspensions.append(to: buffer) } }
    }

    /// Appends the header without its sections. The header holds the state that does not belong to a single customer.
    func appendHeader(
        to buffer: ByteBuffer, customers: Int, fireCursor: Int = 0, sweepCursor: Int = 0, pruneCursor: Int = 0
    ) {
        buffer.append(clock == nil ? UInt8(0) : 1)
        buffer.append(clock ?? 0)
        buffer.append(UInt32(fireCursor))
        buffer.append(versionNumber)
        buffer.append(UInt64(customers))
        buffer.append(sweep == nil ? UInt8(0) : 1)
        buffer.append(UInt32(sweepCursor))
        buffer.append(sweep?.clock ?? 0)
        appendCursorAndRates(to: buffer, pruneCursor: pruneCursor)
    }

    /// Appends the ordinal of the next customer to prune, and the exchange rates of the orders.
    private func appendCursorAndRates(to buffer: ByteBuffer, pruneCursor: Int) {
        buffer.append(UInt32(pruneCursor))
        buffer.append(UInt32(paidRates.count))
        for rate in paidRates { buffer.append(rate) }
    }

    private func readCursorAndRates(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) -> Bool {
        pruneCursor = Int(try reader.read(UInt32.self))
        for _ in 0..<(try reader.read(UInt32.self)) {
            let rate = try reader.readRate()
            guard rate.isValid, !paidRates.contains(rate), paidRates.count < Limits.paidRates else { return false }
            paidRates.append(rate)
        }
        return true
    }

    /// The total size in bytes of the copied customers that have not been written yet. A customer is copied if they
    /// change before the snapshot reaches them.
    package var snapshotBufferedBytes: Int {
        (snapshot?.bufferedBytes ?? 0) + (snapshot?.visitors?.snapshotBufferedBytes ?? 0)
    }

    /// Writes the next chunk of customers, about `limit` bytes in size. Returns false when there are none left.
    package func continueSnapshot(into buffer: ByteBuffer, limit: Int) -> Bool {
        guard var cursor = snapshot.take() else { return false }
        defer { snapshot = cursor }
        if !cursor.catchUpRecords.isEmpty {
            CatchUp.appendChunk(of: &cursor.catchUpRecords, to: buffer, limit: limit)
            return true
        }
        if let buffered = cursor.buffered.popLast() {
            cursor.bufferedBytes -= buffered.count
            buffer.append(contentsOf: buffered.bytes)
            return true
        }
        if cursor.visitors?.continueSnapshot(into: buffer, limit: limit) == true { return true }
        while cursor.next < cursor.count && buffer.count < limit {
            if !cursor.copied.contains(cursor.next) { encode(cursor.next, into: buffer) }
            cursor.next += 1
        }
        return cursor.next < cursor.count
    }

    package func endSnapshot() {
        snapshot?.visitors?.endSnapshot()
        snapshot?.copied.deallocate()
        snapshot = nil
        snapshotEnd = 0
    }

    /// Copies a customer who is about to change, if the snapshot in progress has not written them yet.
    @inline(__always)
    func preserveForSnapshot(_ ordinal: Int) {
        if ordinal < snapshotEnd { copyBeforeChange(ordinal) }
    }

    private func copyBeforeChange(_ ordinal: Int) {
        guard let cursor = snapshot, ordinal >= cursor.next, !cursor.copied.contains(ordinal),
            let buffered = snapshot?.nextCopyBuffer()
        else { return }
        let before = buffered.count
        encode(ordinal, into: buffered)
        snapshot?.bufferedBytes += buffered.count - before
        snapshot?.copied.insert(ordinal)
    }

    /// Encodes a customer in the format that `EncodedCustomer` reads. `encodedOrdinal` overrides the ordinal that is
    /// written.
    func encode(_ ordinal: Int, as encodedOrdinal: Int? = nil, into buffer: ByteBuffer) {
        let row = table.row(ordinal)
        let rolledUp = row.pointee.contents.contains(.rolledUp) ? table.rolledUpOrders(ordinal).pointee : nil
        let rolledUpDays = rolledUp?.days == rolledUp?.estimatedDays ? nil : rolledUp?.days
        let latestGaps = rolledUp?.latestGaps ?? 0
        let hasPortrait = !portraits.items(ordinal).isEmpty
        let hasSections =
            rolledUpDays != nil || latestGaps != 0 || hasPortrait || playbookStates.hasState(ordinal)
            || formerIDs.contains(ordinal) || undo.verdicts[ordinal] != nil
        store.withStoredEntries(of: row) { entries, epoch in
            withUnsafeBytes(
                of: EncodedCustomerHeader(
                    encodedOrdinal ?? ordinal, row.pointee, epoch: epoch, hasSections: hasSections,
                    isVisitor: holdsVisitors)
            ) {
                buffer.append(contentsOf: $0)
            }
            table.withID(ordinal) { buffer.append(contentsOf: $0) }
            if let rolledUp {
                withUnsafeBytes(of: rolledUp) {
                    buffer.append(contentsOf: UnsafeRawBufferPointer(rebasing: $0[..<RolledUpOrders.storedBytes]))
                }
            }
            if row.pointee.contents.contains(.activity) {
                withUnsafeBytes(of: table.activity(ordinal).pointee) { buffer.append(contentsOf: $0) }
            }
            buffer.append(contentsOf: entries)
        }
        guard hasSections else { return }
        let lengthOffset = buffer.count
        buffer.append(UInt32(0))
        if let rolledUpDays {
            buffer.appendSection(EncodedCustomerHeader.Section.rolledUpDays) { buffer.append(rolledUpDays) }
        }
        if hasPortrait {
            buffer.appendSection(EncodedCustomerHeader.Section.portrait) { appendPortrait(ordinal, to: buffer) }
        }
        if playbookStates.hasState(ordinal) {
            buffer.appendSection(EncodedCustomerHeader.Section.playbooks) { playbookStates[ordinal].append(to: buffer) }
        }
        if formerIDs.contains(ordinal) {
            buffer.appendSection(EncodedCustomerHeader.Section.formerIDs) {
                FormerIDs.append(formerIDs[ordinal], to: buffer)
            }
        }
        if latestGaps != 0 {
            buffer.appendSection(EncodedCustomerHeader.Section.latestGaps) { buffer.append(latestGaps) }
        }
        if let verdicts = undo.verdicts[ordinal] {
            buffer.appendSection(EncodedCustomerHeader.Section.shadowVerdicts) { buffer.append(contentsOf: verdicts) }
        }
        buffer.replace(at: lengthOffset, with: UInt32(buffer.count - lengthOffset - 4))
    }

    /// Returns a digest of the whole state. Equal states have equal digests, regardless of how they were reached.
    package func stateDigest() -> Digest {
        let buffer = ByteBuffer(capacity: 4_096)
        buffer.append(clock ?? .min)
        buffer.append(UInt32(fireCursor))
        buffer.append(UInt64(table.count))
        appendCursorAndRates(to: buffer, pruneCursor: pruneCursor)
        appendSuspensions(to: buffer)
        appendRetention(to: buffer)
        appendKnownOrders(to: buffer)
        appendEditState(to: buffer)
        if let visitors { buffer.append(visitors.stateDigest()) }
        catchUp?.appendHeader(to: buffer)
        if var records = catchUp?.sortedRecords { CatchUp.appendChunk(of: &records, to: buffer, limit: .max) }
        var digest = Digest(of: buffer.bytes)
        for ordinal in 0..<table.count {
            buffer.removeAll()
            encode(ordinal, into: buffer)
            let customerDigest = Digest(of: buffer.bytes)
            digest.high &+= customerDigest.high
            digest.low &+= customerDigest.low
        }
        return digest
    }

    // MARK: Restoring

    /// Restores the header written by `beginSnapshot`. The engine must be empty. `oldRules` is the previous rules
    /// version, which is needed if a sweep was in progress.
    package func restoreHeader(_ bytes: UnsafeRawBufferPointer, oldRules: Ruleset?) throws(CorruptState) {
        do {
            var reader = ByteReader(bytes)
            let hasClock: UInt8 = try reader.read()
            let clock: Int64 = try reader.read()
            fireCursor = Int(try reader.read(UInt32.self))
            versionNumber = try reader.read()
            let count: UInt64 = try reader.read()
            let hasSweep: UInt8 = try reader.read()
            let sweepCursor = Int(try reader.read(UInt32.self))
            let sweepClock: Int64 = try reader.read()
            // The header ends here in format versions before 3.
            var areRatesValid = true
            if reader.remaining > 0 { areRatesValid = try readCursorAndRates(&reader) }
            guard areRatesValid else { throw Engine.headerOutOfRange }
            var visitorsHeader: UnsafeRawBufferPointer?
            try reader.readSections { (section: HeaderSection, reader) throws(ByteReader.CorruptDataError) in
                switch section {
                case .suspensions: suspensions = try .init(encoded: try reader.readBytes(reader.remaining))
                case .visitors: visitorsHeader = try reader.readBytes(reader.remaining)
                case .catchUp: catchUp = try CatchUp(header: &reader)
                case .retention: retention = try EntryRetention(&reader)
                case .orderOutages: orderOutages = try OrderOutages(&reader)
                case .imports: imports = try ImportState(&reader)
                case .undo:
                    (undo.until, undo.editedAt) = (try reader.read(), try reader.read())
                    let times = undo.editedAt == .max ? [undo.until] : [undo.until, undo.editedAt]
                    guard times.allSatisfy(PackedTimestamp.canRepresent) else {
                        throw .init(offset: reader.offset)
                    }
                case .releasedEntries: released = try ReleasedEntries(&reader)
                }
            }
            // Unused fields must be 0. A state must have only one encoding, or equal states would have different
            // digests.
            guard count <= UInt64(Limits.customersPerShard), hasClock <= 1,
                hasSweep <= 1, pruneCursor <= Int(count),
                fireCursor <= Int(count), sweepCursor <= Int(count), Entry.canRepresent(clock),
                Entry.canRepresent(sweepClock),
                // Without a clock there has never been a customer, so there can be no sweep either.
                hasClock == 1 || clock == 0 && count == 0 && hasSweep == 0, versionNumber < 1 << 32,
                hasSweep == 1 ? sweepClock <= clock : sweepCursor == 0 && sweepClock == 0
            else { throw Engine.headerOutOfRange }
            self.clock = hasClock == 1 ? clock : nil
            // Advance the timing wheel before any customer is scheduled. Otherwise each of them would be scheduled
            // twice.
            if hasClock == 1 { wheel.collect(upTo: clock, table.rows) }
            // Do not reserve memory for the customers yet, because a corrupt file may claim any number of them.
            restoring = RestoreState(expected: Int(count))
            if let visitorsHeader {
                guard !holdsVisitors, hasClock == 1 else { throw Engine.headerOutOfRange }
                try openVisitors(rules).restoreHeader(visitorsHeader, oldRules: nil)
                guard visitors?.clock ?? .max <= clock else { throw Engine.headerOutOfRange }
            }
            if hasSweep == 1 {
                guard let oldRules else {
                    throw CorruptState(reason: "the previous rules version is needed but is not available")
                }
                sweep = Sweep(
                    from: oldRules, names: RuleNames(oldRules), to: rules, at: sweepClock, cursor: sweepCursor)
            }
        } catch let error as CorruptState { throw error } catch {
            throw CorruptState(reason: "the state header is truncated")
        }
    }

    /// Restores customers that `continueSnapshot` wrote. The chunks may arrive in any order.
    package func restoreCustomers(_ bytes: UnsafeRawBufferPointer) throws(CorruptState) {
        if CatchUp.isChunk(bytes) && (try? catchUp?.restore(chunk: bytes)) == nil { throw .invalidCatchUp }
        var iterator = EncodedCustomerIterator(bytes)
        while let customer = try iterator.next() { try restore(customer) }
    }

    private func restore(_ customer: EncodedCustomer) throws(CorruptState) {
        let ordinal = customer.ordinal
        if customer.header.parts.contains(.visitor) && !holdsVisitors {
            guard let visitors else { throw Engine.invalidCustomer(ordinal) }
            return try visitors.restore(customer)
        }
        guard let restoring, ordinal < restoring.expected else {
            throw CorruptState(reason: "customer \(ordinal) is out of range")
        }
        guard !restoring.placed.contains(ordinal) else {
            throw CorruptState(reason: "customer \(ordinal) appears twice")
        }
        if ordinal < restoring.ordinalLimit {
            try place(customer, restoring)
        } else {
            restoring.deferred.append(contentsOf: customer.bytes)
            restoring.deferredCount += 1
        }
    }

    /// Adds the customers who were deferred because of their high ordinals, once all the others are in the table.
    private func placeDeferred() throws(CorruptState) {
        guard let restoring, restoring.deferredCount > 0,
            restoring.placed.count + restoring.deferredCount == restoring.expected
        else { return }
        let deferred = restoring.deferred
        restoring.deferred = ByteBuffer()
        restoring.deferredCount = 0
        restoring.isComplete = true
        try restoreCustomers(deferred.bytes)
    }

    private func place(_ customer: EncodedCustomer, _ restoring: RestoreState) throws(CorruptState) {
        let ordinal = customer.ordinal
        restoring.placed.grow(toHold: ordinal + 1)
        restoring.placed.insert(ordinal)
        if ordinal >= table.count {
            table.reserve(ordinal + 1)
            wheel.grow(toHold: ordinal + 1)
        }
        guard let contents = checkedContents(of: customer) else { throw Engine.invalidCustomer(ordinal) }
        table.place(customer.id, at: ordinal)
        restoring.unindexed.append(PlacedCustomer(hash: table.hash(customer.id), ordinal: UInt32(ordinal)))
        let row = table.row(ordinal)
        customer.header.restore(row)
        if let rolledUp = customer.rolledUp {
            table.rolledUpOrders(ordinal).pointee = rolledUp
            latestRolledUpAt = max(latestRolledUpAt, rolledUp.last)
        }
        if let activity = customer.activity { table.startActivity(ordinal, activity) }
        row.pointee.contents = contents
        store.place(customer.entries, epoch: customer.epoch, row)
        // A mismatch would allow a second encoding of the same state, with a different digest.
        guard row.pointee.contents.contains(.packed) == (customer.epoch != nil) else {
            throw Engine.invalidCustomer(ordinal)
        }
        tableSize +=
            StateSize.customer(idLength: customer.id.count) + StateSize.slot
            * StateSize.slots(for: Int(customer.header.entryCount))
        if let portrait = customer.portrait {
            do { try restorePortrait(portrait, of: ordinal) } catch { throw Engine.invalidCustomer(ordinal) }
        }
        if let encoded = customer.playbooks {
            guard let state = try? PlaybookState(encoded: encoded) else { throw Engine.invalidCustomer(ordinal) }
            playbookStates[ordinal] = state
        }
        if let encoded = customer.formerIDs {
            guard let ids = try? FormerIDs.decode(encoded) else { throw Engine.invalidCustomer(ordinal) }
            formerIDs[ordinal] = ids
        }
        if let encoded = customer.shadowVerdicts {
            guard (try? Verdicts(encoded: encoded)) != nil else { throw Engine.invalidCustomer(ordinal) }
            undo.verdicts[ordinal] = Array(encoded)
        }
        row.pointee.queued = CustomerRow.never
        wheel.schedule(ordinal, table.rows)
        customerCounters.moveDeadline(from: CustomerRow.never, to: row.pointee.due)
        if row.pointee.version == UInt8(truncatingIfNeeded: versionNumber) { customerCounters.addRungs(of: row) }
    }

    private static var headerOutOfRange: CorruptState {
        CorruptState(reason: "the state header has a value that is out of range")
    }

    private static func invalidCustomer(_ ordinal: Int) -> CorruptState {
        CorruptState(reason: "customer \(ordinal) has an invalid state")
    }

    /// Returns a batch of restored customers that can be indexed while the restore continues. Usually returns nil.
    /// Calling this method is optional, because `finishRestore` indexes the remaining customers.
    package func takeIndexingTask() -> IndexingTask? {
        guard let restoring, restoring.unindexed.count >= restoring.indexBatchSize, restoring.canAllocateIndex else {
            return nil
        }
        return restoring.takeIndexingTask(self)
    }

    /// Ends a restore. Throws if the state is incomplete.
    package func finishRestore() throws(CorruptState) {
        try visitors?.finishRestore()
        try placeDeferred()
        guard catchUp?.records.count == catchUp?.expectedRecords, visitors?.catchUp == nil else {
            throw .invalidCatchUp
        }
        guard let restoring, restoring.expected == restoring.placed.count, restoring.deferredCount == 0 else {
            throw CorruptState(reason: "customers are missing or duplicated")
        }
        restoring.takeIndexingTask(self).run()
        if restoring.index.hasDuplicateIDs { throw CorruptState(reason: "two customers have the same id") }
        precondition(restoring.index.count == restoring.expected, "an indexing task was handed out but not run")
        table.replaceIndex(restoring.index.take())
        self.restoring = nil
    }

    /// The bookkeeping for a restore in progress. A customer is "placed" once their row has been filled in.
    final class RestoreState {
        /// The number of customers according to the header.
        let expected: Int
        var placed = OrdinalSet()
        /// The encoded customers whose ordinals are far beyond the number placed so far. Rows are allocated for them
        /// only once the state is known to be complete.
        var deferred = ByteBuffer()
        /// The number of customers in `deferred`.
        var deferredCount = 0
        /// True once all customers have been read.
        var isComplete = false
        let index: RestoredIndex
        /// The placed customers that have not been handed out for indexing yet.
        var unindexed: [PlacedCustomer] = []
        /// The number of customers per indexing task. It is a fraction of the total, so that the index is ready soon
        /// after the last customer is placed, and it is capped to keep the backlog small.
        let indexBatchSize: Int

        init(expected: Int) {
            self.expected = expected
            index = RestoredIndex(expected: expected)
            indexBatchSize = min(1 << 14, expected / 8 + 1)
        }

        deinit { placed.deallocate() }

        /// Rows are allocated only below this ordinal, so that a corrupt ordinal cannot cause a huge allocation. Most
        /// customers appear in ordinal order, but those who changed while the snapshot was being written appear early,
        /// and can have any ordinal. The limit therefore runs ahead of the number of customers placed so far, but by a
        /// bounded amount.
        var ordinalLimit: Int { isComplete ? expected : placed.count * 16 + 1 << 18 }

        /// True once enough customers have been placed to justify allocating an index for the expected number.
        var canAllocateIndex: Bool { placed.count >= expected / 16 }

        func takeIndexingTask(_ engine: Engine) -> IndexingTask {
            defer { unindexed.removeAll() }
            return IndexingTask(engine, index, unindexed, engine.table.ids)
        }
    }
}
