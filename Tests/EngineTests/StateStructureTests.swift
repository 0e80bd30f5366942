// Tests the data structures that hold the engine's state: the entry store, the hash index of customer ids, the timer
// wheel and the customer table. The entry store holds each customer's orders, refunds and similar items. A customer's
// ordinal is their position in the customer table.
import CMemory
import Model
import Rules
import TestSupport
import Testing

@testable import Engine

@Suite struct StateStructureTests {
    #if SLOW_TESTS
    /// The store's blocks never overlap, and released blocks coalesce.
    @Test(arguments: 0..<4)
    func storeAllocatesDisjointBlocks(seed: Int) {
        var random = RandomSource(seed: UInt64(seed))
        var store = EntryStore()
        defer { store.deallocate() }
        var allocated: [(block: UInt32, sizeClass: Int)] = []
        var owner: [UInt32: UInt32] = [:]
        for step in 0..<4_000 {
            if allocated.isEmpty || random.int(0...99) < 55 {
                let sizeClass = random.one(in: 20) ? random.int(0...EntryStore.largestSizeClass) : random.int(0...4)
                let block = store.allocate(sizeClass: sizeClass)
                #expect(block % (1 << UInt32(sizeClass)) == 0, "seed \(seed), step \(step)")
                for index in block..<block + (1 << UInt32(sizeClass)) {
                    if let other = owner.updateValue(block, forKey: index) {
                        Issue.record(
                            "seed \(seed), step \(step): entry \(index) is in the blocks \(other) and \(block)")
                        return
                    }
                }
                store.write(block, sizeClass: sizeClass)
                allocated.append((block, sizeClass))
            } else {
                let (block, sizeClass) = allocated.remove(at: random.int(0...allocated.count - 1))
                #expect(
                    store.isIntact(block, sizeClass: sizeClass), "seed \(seed), step \(step): a block was overwritten")
                for index in block..<block + (1 << UInt32(sizeClass)) { owner[index] = nil }
                store.release(block, sizeClass: sizeClass)
            }
        }
        for (block, sizeClass) in allocated { store.release(block, sizeClass: sizeClass) }
        let bytes = store.bytes
        let largestBlockCount = (bytes / MemoryLayout<PackedEntry>.stride) >> EntryStore.largestSizeClass
        for _ in 0..<largestBlockCount { _ = store.allocate(sizeClass: EntryStore.largestSizeClass) }
        #expect(store.bytes == bytes, "seed \(seed): blocks did not coalesce")
    }

    /// A lookup by hash finds every ordinal exactly once, even if many hashes share the bits that select a bucket. It
    /// returns only candidates with a matching tag, which is the 16-bit part of the hash that the index stores.
    @Test(arguments: [UInt64.max, 0xFFFF_FFFF, 0x3F, 0x7_0000_0007])
    func indexFindsWhatWasInserted(mask: UInt64) {
        var random = RandomSource(seed: mask)
        var index = HashIndex()
        defer { index.deallocate() }
        var hashes: [UInt64] = []
        // Use fewer hashes if most of them collide, because each is compared with all the others.
        for ordinal in 0..<(mask & 0xFFFF_FFFF <= 0x3F ? 3_000 : 60_000) {
            let hash = UInt64(bitPattern: random.int64(.min ... .max)) & mask
            hashes.append(hash)
            index.insert(hash, ordinal) { hashes[$0] }
            let earlier = random.int(0...ordinal)
            #expect(index.candidates(hashes[earlier]).contains(earlier))
        }
        var overflowProbes = 0
        for (ordinal, hash) in hashes.enumerated() {
            let candidates = Array(index.candidates(hash))
            #expect(candidates.count { $0 == ordinal } == 1)
            // The tag is bits 16 to 31 of the hash.
            #expect(candidates.allSatisfy { hashes[$0] & 0xFFFF_0000 == hash & 0xFFFF_0000 })
            switch index.probe(hash) {
            case .ordinal(let nearest): #expect(nearest == candidates.first)
            case .absent: Issue.record("ordinal \(ordinal) was inserted but not found")
            case .inOverflow: overflowProbes += 1
            }
            let unknown = ~hash
            if case .absent = index.probe(unknown) { #expect(!index.candidates(unknown).contains { _ in true }) }
        }
        // If all hashes share one tag, every bucket has a match, so no probe has to continue into the overflow.
        #expect(overflowProbes * 5 < hashes.count && (overflowProbes > 0) == (mask & 0xFFFF_0000 != 0))
        #expect(index.bytes < 40 * hashes.count + 100_000)
    }
    #endif

    @Test func sizeClassIsTheSmallestThatFits() {
        for count in 1...Limits.entriesPerCustomer + Limits.warnings {
            let sizeClass = EntryStore.sizeClass(for: count)
            #expect(EntryStore.capacity(sizeClass: sizeClass) >= count)
            #expect(sizeClass == 0 || EntryStore.capacity(sizeClass: sizeClass - 1) < count)
        }
    }

    @Test func rowIsOneCacheLine() {
        #expect(MemoryLayout<CustomerRow>.stride == 64)
    }

    @Test func packedTimestampsRoundTrip() {
        let origin = PackedTimestamp.origin
        for timestamp in [origin + 1, Limits.earliestTime, -1, 0, 1, Limits.latestTime, origin + 1 << 48 - 2] {
            #expect(PackedTimestamp.canRepresent(timestamp))
            #expect(PackedTimestamp(timestamp).timestamp == timestamp)
            #expect(PackedTimestamp(deadline: timestamp).deadline == timestamp)
        }
        for mark in [CustomerRow.never, CustomerRow.isDue] {
            #expect(PackedTimestamp(deadline: mark).deadline == mark)
        }
        #expect(!PackedTimestamp.canRepresent(origin))
        #expect(!PackedTimestamp.canRepresent(origin + 1 << 48 - 1))
    }

    /// Compares the wheel with a plain list. Each time the clock advances, both must report the same customers as due.
    @Test(arguments: 0..<4)
    func wheelAgreesWithAList(seed: Int) {
        var random = RandomSource(seed: UInt64(seed))
        var table = CustomerTable(seed: 1)
        var wheel = DeadlineWheel()
        defer {
            table.deallocate()
            wheel.deallocate()
        }
        let customers = 200
        for number in 0..<customers {
            Array("c\(number)".utf8).withUnsafeBytes { id in
                let row = table.row(table.add(id, hash: table.hash(id)))
                (row.pointee.due, row.pointee.queued) = (CustomerRow.never, CustomerRow.never)
            }
        }
        wheel.grow(toHold: customers)
        var clock: Int64 = seed % 2 == 0 ? 1_770_000_000_000 : Limits.earliestTime
        for step in 0..<1_500 {
            let ordinal = random.int(0...customers - 1)
            let row = table.row(ordinal)
            row.pointee.due =
                random.one(in: 9)
                ? CustomerRow.never : clock + 1 + (random.int64(0...Int64.max) >> random.int64(16...62))
            wheel.update(ordinal, table.rows)
            guard random.one(in: 2) else { continue }
            clock += random.pick([0, 1, 63, 64, 4_096, 86_400_000, random.int64(0...1 << 40)])
            wheel.collect(upTo: clock, table.rows)
            var found: [Int] = []
            var next = wheel.due.next(from: 0)
            while let dueOrdinal = next {
                if table.row(dueOrdinal).pointee.due <= clock { found.append(dueOrdinal) }
                next = wheel.due.next(from: dueOrdinal + 1)
            }
            let expected = (0..<customers).filter { table.row($0).pointee.due <= clock }
            #expect(found == expected, "seed \(seed), step \(step)")
            for dueOrdinal in found {
                let row = table.row(dueOrdinal)
                row.pointee.due = random.one(in: 3) ? CustomerRow.never : clock + random.int64(1...1 << 36)
                wheel.update(dueOrdinal, table.rows)
            }
        }
    }

    /// If the clock advances evenly and timers are spread evenly, no step reschedules more than a small share of
    /// customers.
    @Test func wheelSpreadsReschedulingOverTime() {
        let customers = 50_000
        var table = CustomerTable(seed: 1)
        var wheel = DeadlineWheel()
        defer {
            table.deallocate()
            wheel.deallocate()
        }
        var clock: Int64 = 1_770_000_000_000
        wheel.collect(upTo: clock, table.rows)
        wheel.grow(toHold: customers)
        var random = RandomSource(seed: 1)
        let days: Int64 = 60
        for number in 0..<customers {
            Array("c\(number)".utf8).withUnsafeBytes { id in
                let row = table.row(table.add(id, hash: table.hash(id)))
                row.pointee.due = clock + 1 + random.int64(0...days * 86_400_000 - 1)
                row.pointee.queued = CustomerRow.never
                wheel.update(number, table.rows)
            }
        }
        let steps: Int64 = 2_000
        var maxMoved = 0
        for _ in 0..<steps {
            clock += days * 86_400_000 / steps
            let before = wheel.scheduleCount
            wheel.collect(upTo: clock, table.rows)
            maxMoved = max(maxMoved, wheel.scheduleCount - before)
        }
        #expect(wheel.due.count == customers)
        // With a perfectly even spread, each step would move 1/2000 of the customers per wheel level that they pass
        // through.
        #expect(maxMoved < customers / 100, "\(maxMoved) of \(customers) were moved at once")
    }

    /// Prefaulting touches a memory page before it is needed. The table offers the pages for click activity for
    /// prefaulting only after the first click.
    @Test func activityPagesArePrefaultedOnlyAfterAClick() {
        let customers = 2_000_000
        var table = CustomerTable(seed: 1)
        defer { table.deallocate() }
        table.reserve(customers)
        func takePrefaultBytes() -> Int {
            var pages: [UnsafeRawBufferPointer] = []
            table.takePagesToPrefault(.normal, into: &pages)
            return pages.reduce(0) { $0 + $1.count }
        }
        #expect(takePrefaultBytes() >= customers * MemoryLayout<CustomerRow>.stride)
        #expect(takePrefaultBytes() == 0)
        table.startActivity(customers / 2, Activity(sum0: 1, sum1: 1, at: 0))
        #expect(takePrefaultBytes() >= customers * MemoryLayout<Activity>.stride)
        #expect(takePrefaultBytes() == 0)
    }

    #if SLOW_TESTS
    /// The pages that an array will grow into, or has skipped, are handed out for prefaulting exactly once. They are
    /// whole huge pages at the addresses where the values will be stored.
    @Test func pagesArePrefaultedOnlyOnce() {
        let (hugePageBytes, stride) = (2 << 20, MemoryLayout<Entry>.stride)
        var array = SegmentedArray<Entry>(shift: 18)
        defer { array.deallocate() }
        var prefaultRanges: [UnsafeRawBufferPointer] = []
        array.takePagesToPrefault(PrefaultRequest.Policy(divisor: 16, maxBytes: 16 << 20), into: &prefaultRanges)
        #expect(prefaultRanges.isEmpty, "a small array must not prefault pages")
        var count = 0
        while array.bytes < 200 << 20 {
            count += count == 4_000_000 ? 1_000_000 : 10_000
            array.grow(toHold: count)
            array[count - 1] = Entry(.order, key: UInt64(count), time: 0, value: 0)
            let before = prefaultRanges.count
            array.takePagesToPrefault(PrefaultRequest.Policy(divisor: 16, maxBytes: 16 << 20), into: &prefaultRanges)
            for pages in prefaultRanges[before...] {
                #expect(pages.count > 0 && pages.count % hugePageBytes == 0)
                #expect(UInt(bitPattern: pages.baseAddress) % UInt(hugePageBytes) == 0)
                let digest = Digest(of: pages)
                for _ in 0..<2 { rfmd_pages_touch(pages.baseAddress, pages.count) }
                #expect(Digest(of: pages) == digest, "prefaulting changed a byte")
            }
        }
        let prefaultedBytes = prefaultRanges.reduce(0) { $0 + $1.count }
        #expect(prefaultedBytes >= array.bytes && prefaultedBytes < array.bytes + 20 << 20)
        let starts = Set(
            prefaultRanges.flatMap { pages in
                (0..<pages.count / hugePageBytes).map { pages.baseAddress! + $0 * hugePageBytes }
            })
        #expect(starts.count * hugePageBytes == prefaultedBytes, "a page was handed out twice")
        // All pages belong to the array, and the values written earlier are intact.
        array.grow(toHold: count + (20 << 20) / stride)
        let arrayPages = Set(
            Swift.stride(from: 0, to: array.reservedCount, by: 1_000).map {
                UInt(bitPattern: array.pointer($0)) / UInt(hugePageBytes)
            })
        #expect(starts.allSatisfy { arrayPages.contains(UInt(bitPattern: $0) / UInt(hugePageBytes)) })
        for written in Swift.stride(from: 10_000, through: count, by: 10_000)
        where written <= 4_000_000 || written >= 5_000_000 {
            #expect(array[written - 1].key == UInt64(written))
        }
    }
    #endif

    /// A view stays valid when the array outgrows its segment directory.
    @Test func viewStaysValidWhenItsArrayGrows() {
        var array = SegmentedArray<UInt64>(shift: 2)
        defer { array.deallocate() }
        array.grow(toHold: 100)
        for index in 0..<100 { array[index] = UInt64(index) }
        let view = array.view()
        defer { view.endView() }
        array.grow(toHold: 10_000)
        for index in 100..<10_000 { array[index] = UInt64(index) }
        array[3] = 33
        #expect((0..<100).allSatisfy { view[$0] == ($0 == 3 ? 33 : UInt64($0)) })
    }

    /// An index that is built in bulk finds the same customers as one built incrementally. The bulk-built index can
    /// keep growing, and it detects duplicate ids.
    @Test(arguments: [0, 1, 5, 6, 1_000, 20_001]) func bulkIndexedCustomersAreFound(count: Int) {
        var table = CustomerTable(seed: 3)
        defer { table.deallocate() }
        func id(_ number: Int) -> [UInt8] {
            number % 7 == 0 ? Array("a customer with a long id, number \(number)".utf8) : Array("c\(number)".utf8)
        }
        table.reserve(count)
        for number in (0..<count).reversed() { id(number).withUnsafeBytes { table.place($0, at: number) } }
        let areIndexed = table.indexAll()
        #expect(areIndexed)
        for number in count..<count + 1_000 {
            let ordinal = id(number).withUnsafeBytes { table.add($0, hash: table.hash($0)) }
            #expect(ordinal == number)
        }
        for number in 0..<count + 1_000 {
            id(number).withUnsafeBytes { #expect(table.find($0, hash: table.hash($0)) == number) }
        }
        var withDuplicate = CustomerTable(seed: 3)
        defer { withDuplicate.deallocate() }
        withDuplicate.reserve(count + 2)
        for number in 0..<count + 2 { id(min(number, count)).withUnsafeBytes { withDuplicate.place($0, at: number) } }
        let haveUniqueIDs = withDuplicate.indexAll()
        #expect(!haveUniqueIDs)
    }

    /// Each customer is found only by their exact id bytes, regardless of insertion order and of how the index grew.
    @Test func tableFindsCustomersByExactIDBytes() {
        var table = CustomerTable(seed: 3)
        defer { table.deallocate() }
        let ids: [[UInt8]] =
            (0..<20_000).map { Array("customer-\($0)".utf8) } + [
                [0x61], [0x61, 0], [0x61, 0, 0], Array(repeating: 0x61, count: 255),
            ]
        for id in ids { id.withUnsafeBytes { id in _ = table.add(id, hash: table.hash(id)) } }
        for (ordinal, id) in ids.enumerated() {
            id.withUnsafeBytes { id in #expect(table.find(id, hash: table.hash(id)) == ordinal) }
        }
        Array("nobody".utf8).withUnsafeBytes { id in #expect(table.find(id, hash: table.hash(id)) == nil) }
    }
}

extension CustomerTable {
    /// Builds the index the way a restore does. Returns false if two customers have the same id.
    fileprivate mutating func indexAll() -> Bool {
        let index = RestoredIndex(expected: count)
        index.add((0..<count).map { PlacedCustomer(hash: ids.hash(of: $0), ordinal: UInt32($0)) }, ids)
        if index.hasDuplicateIDs { return false }
        replaceIndex(index.take())
        return true
    }
}

extension EntryStore {
    /// Fills a block with a pattern that identifies it.
    fileprivate func write(_ block: UInt32, sizeClass: Int) {
        words(of: block, sizeClass: sizeClass).initialize(repeating: UInt64(block) << 8 | UInt64(sizeClass))
    }

    fileprivate func isIntact(_ block: UInt32, sizeClass: Int) -> Bool {
        words(of: block, sizeClass: sizeClass).allSatisfy { $0 == UInt64(block) << 8 | UInt64(sizeClass) }
    }

    private func words(of block: UInt32, sizeClass: Int) -> UnsafeMutableBufferPointer<UInt64> {
        let count = MemoryLayout<PackedEntry>.stride << sizeClass / MemoryLayout<UInt64>.stride
        let memory = UnsafeMutableRawPointer(unpacked(block))
        return UnsafeMutableBufferPointer(start: memory.assumingMemoryBound(to: UInt64.self), count: count)
    }
}
