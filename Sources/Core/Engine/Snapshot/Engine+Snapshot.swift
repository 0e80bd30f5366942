// Writes a shard's state to a snapshot incrementally while the state keeps changing, and restores it.
import CXXHash
import Model
import Rules

/// The progress of a snapshot that is being written. The snapshot captures the state at the moment when it began.
struct SnapshotCursor {
    /// The number of customers when the snapshot began.
    var count: Int
    /// Customers below this ordinal have been written.
    var next = 0
    /// The customers at or above `next` that were copied before they changed.
    var copied = OrdinalSet()
    /// The copies that have not been written yet, in buffers of about `copyBufferBytes` each.
    var held: [ByteBuffer] = []
    var heldBytes = 0

    static let heldBufferBytes = 256 << 10

    /// Returns the buffer to append the next copy to.
    mutating func heldBuffer() -> ByteBuffer {
        if let last = held.last, last.count < SnapshotCursor.heldBufferBytes { return last }
        let new = ByteBuffer(capacity: SnapshotCursor.heldBufferBytes + 4_096)
        held.append(new)
        return new
    }
}

extension Engine {
    /// The error for a state that cannot be restored. `reason` describes the problem.
    package struct DamagedState: Error {
        package var reason: String

        package init(reason: String) { self.reason = reason }
    }

    // MARK: Writing

    /// Begins a snapshot and writes its header. Call it only between slices.
    package func beginSnapshot(into buffer: ByteBuffer) {
        endSnapshot()
        var cursor = SnapshotCursor(count: table.count)
        cursor.copied.grow(toHold: table.count + 1)
        snapshot = cursor
        snapshotEnd = cursor.count
        appendHeader(
            to: buffer, customers: table.count, firesFrom: fireCursor, sweepsFrom: sweep?.cursor ?? 0,
            forgetsFrom: forgetCursor)
    }

    /// Appends the header, which holds all state that does not belong to a single customer.
    func appendHeader(
        to buffer: ByteBuffer, customers: Int, firesFrom: Int = 0, sweepsFrom: Int = 0, forgetsFrom: Int = 0
    ) {
        buffer.append(clock == nil ? UInt8(0) : 1)
        buffer.append(clock ?? 0)
        buffer.append(UInt32(firesFrom))
        buffer.append(versionNumber)
        buffer.append(UInt64(customers))
        buffer.append(sweep == nil ? UInt8(0) : 1)
        buffer.append(UInt32(sweepsFrom))
        buffer.append(sweep?.clock ?? 0)
        appendRemembering(to: buffer, forgetsFrom: forgetsFrom)
    }

    /// Appends the prune cursor and the exchange rates of the orders.
    private func appendRemembering(to buffer: ByteBuffer, forgetsFrom: Int) {
        buffer.append(UInt32(forgetsFrom))
        buffer.append(UInt32(paidRates.count))
        for rate in paidRates {
            buffer.append(rate.currency)
            buffer.append(rate.exponent)
            buffer.append(rate.coefficient)
            buffer.append(rate.scale)
        }
    }

    private func readRemembering(_ reader: inout ByteReader) throws(ByteReader.Damaged) -> Bool {
        forgetCursor = Int(try reader.read(UInt32.self))
        for _ in 0..<(try reader.read(UInt32.self)) {
            let rate = PaidRate(
                currency: try reader.read(), exponent: try reader.read(), coefficient: try reader.read(),
                scale: try reader.read())
            guard rate.isPossible, !paidRates.contains(rate), paidRates.count < Limits.paidRates else { return false }
            paidRates.append(rate)
        }
        return true
    }

    /// The size in bytes of the copies that wait for the writer. They are of customers who changed before they were
    /// written.
    package var snapshotHeld: Int { snapshot?.heldBytes ?? 0 }

    /// Writes about `limit` bytes of the next customers. Returns false when no customer is left.
    package func continueSnapshot(into buffer: ByteBuffer, limit: Int) -> Bool {
        guard var cursor = snapshot else { return false }
        if let held = cursor.held.popLast() {
            cursor.heldBytes -= held.count
            buffer.append(contentsOf: held.bytes)
            snapshot = cursor
            return true
        }
        while cursor.next < cursor.count && buffer.count < limit {
            if !cursor.copied.contains(cursor.next) { encode(cursor.next, into: buffer) }
            cursor.next += 1
        }
        snapshot = cursor
        return cursor.next < cursor.count
    }

    package func endSnapshot() {
        snapshot?.copied.deallocate()
        snapshot = nil
        snapshotEnd = 0
    }

    /// Copies a customer who is about to change, if the snapshot in progress has not written them yet.
    @inline(__always)
    func preserve(_ ordinal: Int) {
        if ordinal < snapshotEnd { copyBeforeChange(ordinal) }
    }

    private func copyBeforeChange(_ ordinal: Int) {
        guard let cursor = snapshot, ordinal >= cursor.next, !cursor.copied.contains(ordinal),
            let held = snapshot?.heldBuffer()
        else { return }
        let before = held.count
        encode(ordinal, into: held)
        snapshot?.heldBytes += held.count - before
        snapshot?.copied.insert(ordinal)
    }

    /// Encodes a customer in the format that `EncodedCustomer` reads. `encodedOrdinal` overrides the ordinal that is
    /// written.
    func encode(_ ordinal: Int, as number: Int? = nil, into buffer: ByteBuffer) {
        let row = table.row(ordinal)
        store.withStoredEntries(of: row) { entries, epoch in
            withUnsafeBytes(of: CustomerImage(number ?? ordinal, row.pointee, epoch: epoch)) {
                buffer.append(contentsOf: $0)
            }
            table.withID(ordinal) { buffer.append(contentsOf: $0) }
            if row.pointee.contents.contains(.aged) {
                withUnsafeBytes(of: table.agedOrders(ordinal).pointee) { buffer.append(contentsOf: $0) }
            }
            if row.pointee.contents.contains(.activity) {
                withUnsafeBytes(of: table.activity(ordinal).pointee) { buffer.append(contentsOf: $0) }
            }
            buffer.append(contentsOf: entries)
        }
    }

    /// Returns a digest of the whole state. Equal states have equal digests, regardless of how they were reached.
    package func stateDigest() -> Digest {
        let buffer = ByteBuffer(capacity: 4_096)
        buffer.append(clock ?? .min)
        buffer.append(UInt32(fireCursor))
        buffer.append(UInt64(table.count))
        appendRemembering(to: buffer, forgetsFrom: forgetCursor)
        var digest = Digest(of: buffer.bytes)
        for ordinal in 0..<table.count {
            buffer.removeAll()
            encode(ordinal, into: buffer)
            let one = Digest(of: buffer.bytes)
            digest.high &+= one.high
            digest.low &+= one.low
        }
        return digest
    }

    // MARK: Restoring

    /// Restores the header that `beginSnapshot` wrote, into an engine without customers. `oldRules` is the previous
    /// rules version, which is needed if a sweep was in progress.
    package func restoreHeader(_ bytes: UnsafeRawBufferPointer, oldRules: Ruleset?) throws(DamagedState) {
        do {
            var reader = ByteReader(bytes)
            let hasClock: UInt8 = try reader.read()
            let clock: Int64 = try reader.read()
            fireCursor = Int(try reader.read(UInt32.self))
            versionNumber = try reader.read()
            let count: UInt64 = try reader.read()
            let sweeps: UInt8 = try reader.read()
            let sweepCursor = Int(try reader.read(UInt32.self))
            let sweepClock: Int64 = try reader.read()
            // The header ends here in format versions before 3.
            var isRemembered = true
            if reader.remaining > 0 { isRemembered = try readRemembering(&reader) }
            // Unused fields must be 0. A state must have only one encoding, or equal states would have different
            // digests.
            guard reader.remaining == 0, isRemembered, count <= UInt64(Limits.customersPerShard), hasClock <= 1,
                sweeps <= 1, forgetCursor <= Int(count),
                fireCursor <= Int(count), sweepCursor <= Int(count), Entry.holds(clock), Entry.holds(sweepClock),
                // Without a clock there has never been a customer, so there can be no sweep either.
                hasClock == 1 || clock == 0 && count == 0 && sweeps == 0, versionNumber < 1 << 32,
                sweeps == 1 ? sweepClock <= clock : sweepCursor == 0 && sweepClock == 0
            else { throw DamagedState(reason: "the header of the state is out of range") }
            self.clock = hasClock == 1 ? clock : nil
            // Advance the wheel before any customer is scheduled. Otherwise each of them would be scheduled twice.
            if hasClock == 1 { wheel.collect(upTo: clock, table.rows) }
            // Reserve no memory for the customers yet, because a corrupt file may claim any number of them.
            restoring = Restoring(expected: Int(count))
            if sweeps == 1 {
                guard let oldRules else {
                    throw DamagedState(reason: "the previous rules version is needed but not known")
                }
                sweep = Sweep(cursor: sweepCursor, clock: sweepClock, oldRules: oldRules, oldNames: RuleNames(oldRules))
            }
        } catch let error as DamagedState { throw error } catch {
            throw DamagedState(reason: "the header of the state is cut off")
        }
    }

    /// Restores customers that `continueSnapshot` wrote. The chunks may arrive in any order.
    package func restoreCustomers(_ bytes: UnsafeRawBufferPointer) throws(DamagedState) {
        var scan = CustomerScan(bytes)
        while let customer = try scan.next() { try restore(customer) }
    }

    private func restore(_ customer: EncodedCustomer) throws(DamagedState) {
        let ordinal = customer.ordinal
        guard let restoring, ordinal < restoring.expected else {
            throw DamagedState(reason: "customer \(ordinal) is out of range")
        }
        guard !restoring.placed.contains(ordinal) else {
            throw DamagedState(reason: "customer \(ordinal) appears twice")
        }
        if ordinal < restoring.reach {
            try place(customer, restoring)
        } else {
            restoring.early.append(contentsOf: customer.bytes)
            restoring.earlyCount += 1
        }
    }

    /// Places the customers who were deferred because of their high ordinals, once all the others have been placed.
    private func placeEarly() throws(DamagedState) {
        guard let restoring, restoring.earlyCount > 0,
            restoring.placed.count + restoring.earlyCount == restoring.expected
        else { return }
        let early = restoring.early
        restoring.early = ByteBuffer()
        restoring.earlyCount = 0
        restoring.isWhole = true
        try restoreCustomers(early.bytes)
    }

    private func place(_ customer: EncodedCustomer, _ restoring: Restoring) throws(DamagedState) {
        let ordinal = customer.ordinal
        restoring.placed.grow(toHold: ordinal + 1)
        restoring.placed.insert(ordinal)
        if ordinal >= table.count {
            table.reserve(ordinal + 1)
            wheel.grow(toHold: ordinal + 1)
        }
        guard let contents = checkedContents(of: customer) else { throw Engine.unlikely(ordinal) }
        table.place(customer.id, at: ordinal)
        restoring.unindexed.append(PlacedCustomer(hash: table.hash(customer.id), ordinal: UInt32(ordinal)))
        let row = table.row(ordinal)
        customer.image.restore(row)
        if let aged = customer.aged { table.agedOrders(ordinal).pointee = aged }
        if let activity = customer.activity { table.startActivity(ordinal, activity) }
        row.pointee.contents = contents
        store.place(customer.entries, epoch: customer.epoch, row)
        // A mismatch would be a second encoding of the same state, with a different digest.
        guard row.pointee.contents.contains(.packed) == (customer.epoch != nil) else { throw Engine.unlikely(ordinal) }
        size +=
            StateSize.customer(idLength: customer.id.count) + StateSize.place
            * StateSize.places(for: Int(customer.image.entryCount))
        row.pointee.queued = CustomerRow.never
        wheel.file(ordinal, table.rows)
        headcount.moveDeadline(from: CustomerRow.never, to: row.pointee.due)
        if row.pointee.version == UInt8(truncatingIfNeeded: versionNumber) { headcount.addRungs(of: row) }
    }

    private static func unlikely(_ ordinal: Int) -> DamagedState {
        DamagedState(reason: "customer \(ordinal) has an invalid state")
    }

    /// Returns a batch of placed customers that can be indexed while the restore continues. Usually returns nil.
    /// Calling it is optional, because `finishRestore` indexes the remaining customers.
    package func takeIndexing() -> Indexing? {
        guard let restoring, restoring.unindexed.count >= restoring.indexedAtOnce, restoring.isSurelyLarge else {
            return nil
        }
        return restoring.takeIndexing(self)
    }

    /// Ends a restore. Throws if the state is incomplete.
    package func finishRestore() throws(DamagedState) {
        try placeEarly()
        guard let restoring, restoring.expected == restoring.placed.count, restoring.earlyCount == 0 else {
            throw DamagedState(reason: "customers are missing or duplicated")
        }
        restoring.takeIndexing(self).run()
        if restoring.index.hasTwins { throw DamagedState(reason: "two customers have the same id") }
        precondition(restoring.index.count == restoring.expected, "an indexing task was handed out but not run")
        table.use(restoring.index.take())
        self.restoring = nil
    }

    /// The bookkeeping for a restore in progress.
    final class Restoring {
        /// The number of customers according to the header.
        let expected: Int
        var placed = OrdinalSet()
        /// The encoded customers whose ordinals are far beyond the number placed so far. Rows are allocated for them
        /// only once the state is known to be complete.
        var early = ByteBuffer()
        var earlyCount = 0
        /// True once all customers have been read.
        var isWhole = false
        let index: RestoredIndex
        /// The placed customers that have not been handed out for indexing yet.
        var unindexed: [PlacedCustomer] = []
        /// A fraction of all customers, so that the index is ready soon after the last one is placed. It is capped to
        /// keep the backlog small.
        let indexedAtOnce: Int

        init(expected: Int) {
            self.expected = expected
            index = RestoredIndex(expected: expected)
            indexedAtOnce = min(1 << 14, expected / 8 + 1)
        }

        deinit { placed.deallocate() }

        /// Rows are allocated only below this ordinal. A snapshot starts with the customers who changed while it was
        /// written, who may have any ordinal, and the others follow in order. So the limit runs ahead of the number
        /// placed, but by a bounded amount.
        var reach: Int { isWhole ? expected : placed.count * 16 + 1 << 18 }

        /// True once enough customers have been placed to justify allocating an index for the expected number.
        var isSurelyLarge: Bool { placed.count >= expected / 16 }

        func takeIndexing(_ engine: Engine) -> Indexing {
            defer { unindexed.removeAll() }
            return Indexing(engine, index, unindexed, engine.table.ids)
        }
    }
}
