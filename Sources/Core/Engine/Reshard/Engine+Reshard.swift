// Moves customers between engines when a restore changes the partitioning. They travel in the snapshot's encoding, and
// a move produces no effects.
import Model
import Rules

/// What a chunk of encoded customers needs from the engine that it came from.
package struct ChunkOrigin {
    /// True if a sweep had not reached these customers, so that they belong to the previous rules version.
    package var hasOldRules = false
    /// No customer of the chunk was evaluated after this time.
    var clock: Int64?
    var holdsVisitors = false
    var rates: [ExchangeRate] = []
    var retention = EntryRetention()
    var released = ReleasedEntries()
    var imports = ImportState()
    var suspensions: [[UInt8]: Suspension] = [:]
    /// What subscribers know of the new shard's ids, in a recount.
    var recount: CatchUp?
}

extension Engine {
    package typealias Placement = (UnsafeRawBufferPointer) -> Int32

    package var isSweeping: Bool { sweep != nil }

    /// Returns the ids of up to 1,000 customers and 1,000 visitors, from the oldest to the newest. In a recount, it
    /// adds as many of the old state's ids.
    package func sampleIDs() -> [[UInt8]] {
        let ordinals = stride(from: 0, to: table.count, by: table.count / 1_000 + 1)
        let announced = isRecounting ? catchUp?.sortedNewcomers.prefix(1_000) : nil
        return ordinals.map { table.withID($0) { Array($0) } } + (visitors?.sampleIDs() ?? []) + (announced ?? [])
    }

    /// Divides the state into chunks for `adopt`, and passes each to `body` with its new shard. Every shard gets at least
    /// one chunk, which carries the clock.
    package func divide(
        among shards: Range<Int32>, by placement: Placement, _ body: (Int32, ChunkOrigin, ByteBuffer) throws -> Void
    ) rethrows {
        let chunkBytes = min(1 << 20, (64 << 20) / shards.count)
        let suspended = Dictionary(grouping: suspensions) { $0.key.withUnsafeBytes(placement) }
        let awaited = awaitedIDs
        let recounts =
            isRecounting || !awaited.isEmpty ? catchUp?.divided(among: shards, by: placement, awaited: awaited) : nil
        for hasOldRules in sweep == nil ? [false] : [true, false] {
            let origin = ChunkOrigin(
                hasOldRules: hasOldRules, clock: hasOldRules ? sweep?.clock : clock, holdsVisitors: holdsVisitors,
                rates: paidRates, retention: retention, released: released, imports: imports)
            let chunks = shards.map { _ in ByteBuffer() }
            let version = UInt8(truncatingIfNeeded: versionNumber &- (hasOldRules ? 1 : 0))
            for ordinal in 0..<table.count where table.row(ordinal).pointee.version == version {
                let shard = table.withID(ordinal, placement)
                let chunk = chunks[Int(shard - shards.lowerBound)]
                encode(ordinal, into: chunk)
                if chunk.count < chunkBytes { continue }
                try body(shard, origin, chunk)
                chunk.removeAll()
            }
            for (shard, chunk) in zip(shards, chunks) {
                var last = origin
                last.recount = recounts?[Int(shard - shards.lowerBound)]
                for (id, suspension) in suspended[shard] ?? [] { last.suspensions[id] = suspension }
                try body(shard, last, chunk)
            }
        }
        try visitors?.divide(among: shards, by: placement, body)
    }

    /// Adds a chunk from `divide`, and overwrites it. Its customers must belong to the current rules. No limit applies.
    package func adopt(_ chunk: ByteBuffer, from origin: ChunkOrigin) throws(CorruptState) {
        retention.add(origin.retention)
        released.add(origin.released)
        // An import that has begun is not adopted, because the mark of its end does not reach the new shards.
        if let other = origin.imports.standstill, other.knownUntil > ordersKnownUntil ?? .min {
            imports = ImportState(standstill: other, silentAt: origin.imports.silentAt)
        }
        if let time = origin.clock { clock = max(clock ?? time, time) }
        suspensions.merge(origin.suspensions) { $1 }
        if let part = origin.recount {
            if let catchUp, catchUp.isRecount { catchUp.add(part) }
            catchUp = catchUp ?? part
        }
        if chunk.count == 0 { return }
        if origin.holdsVisitors && !holdsVisitors { return try openVisitors(rules).adopt(chunk, from: origin) }
        let state = RestoreState(expected: try renumber(chunk))
        state.isComplete = true
        restoring = state
        let ownRates = exchange(&paidRates, with: origin.rates)
        try restoreCustomers(chunk.bytes)
        paidRates = ownRates
        restoring = nil

        var repeated: [(ordinal: Int, known: Int)] = []
        for placed in state.unindexed { table.prefetchBucket(placed.hash) }
        for placed in state.unindexed {
            let ordinal = Int(placed.ordinal)
            if let known = table.withID(ordinal, { table.find($0, hash: placed.hash) }) {
                repeated.append((ordinal, known))
            }
            table.addToIndex(placed)
            // The shadow decisions of the other engine do not go on here.
            undo.verdicts[ordinal] = nil
            if !origin.rates.isEmpty { translateRates(table.row(ordinal), from: origin.rates) }
        }
        // Producers with different partitioners leave parts of one customer in several shards.
        for (ordinal, known) in repeated.reversed() {
            guard let body = MovedCustomer(ordinal, of: self).body else { continue }
            forget(ordinal)
            catchUpVersion(known, table.row(known))
            fill(known, with: body, isNew: false)
            if !holdsVisitors { reconsider(known) }
        }
    }

    /// Adds the customers of an engine with other rules. The catch-up keeps their changes until it ends, and their
    /// playbooks are decided in the next slice, so no effect is lost.
    package func adopt(converting other: Engine) throws {
        (other.catchUp, other.defersPlaybooks) = (catchUp, true)
        other.suspensions.merge(suspensions) { $1 }
        other.beginSweep(to: rules, limits: limits)
        var budget = Int.max
        other.continueSweep(&budget)
        for ordinal in 0..<other.table.count where other.playbookStates.hasState(ordinal) { other.reconsider(ordinal) }
        try other.divide(among: 0..<1, by: { _ in 0 }, { try adopt($2, from: $1) })
    }

    /// Gives a chunk's customers the next ordinals and this engine's version count. Returns the ordinal after them.
    private func renumber(_ chunk: ByteBuffer) throws(CorruptState) -> Int {
        var customers = EncodedCustomerIterator(chunk.bytes)
        var (offset, ordinal) = (0, table.count)
        while let customer = try customers.next() {
            var header = customer.header
            header.ordinal = UInt32(ordinal)
            header.version = UInt8(truncatingIfNeeded: versionNumber)
            chunk.base.storeBytes(of: header, toByteOffset: offset, as: EncodedCustomerHeader.self)
            offset += customer.bytes.count
            ordinal += 1
        }
        return ordinal
    }

    /// Makes entries that refer to `rates` refer to this engine's table. If that is full, they get the base currency.
    private func translateRates(_ row: UnsafeMutablePointer<CustomerRow>, from rates: [ExchangeRate]) {
        if row.pointee.contents.isDisjoint(with: [.otherEntries, .pendingRefunds]) { return }
        let savedBlock = store.open(row)
        defer { store.close(row, savedBlock) }
        let old = Array(store.entries(of: row))
        var new = old
        for (position, entry) in old.enumerated() {
            guard let oldIndex = entry.rateIndex(among: rates.count) else { continue }
            guard let index = rateIndex(of: rates[oldIndex]) else {
                let orders = OrderRecords.all(in: old, rates: rates, places: rules.currencyExponent)
                new = old.filter { $0.isWarningOrDowngrade || $0.kind == .click }
                new += orders.flatMap { $0.records.entries(for: self) }
                break
            }
            new[position] = entry.with(rateIndex: index)
            guard entry.kind == .pendingRefund else { continue }
            for (applied, refund) in old.enumerated() where refund.isRefund && refund.payload == entry.pendingID {
                new[applied].payload = new[position].pendingID
            }
        }
        removeAllEntries(row)
        for entry in new { append(entry, row) }
    }
}
