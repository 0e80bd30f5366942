// The record format of the journal, which is the Kafka topic that rfmd recovers its state from. Each shard (the state
// of one partition) writes one small record per committed batch, which is enough to replay that batch.
import Model

/// The starting point of a shard's state, which is fixed when its journal begins. Every journal record repeats it.
package struct Genesis: Sendable, Equatable {
    /// A random id. It is part of every event id.
    package var id: Digest
    /// The consumer group that owns the journal.
    package var group: String
    /// The wall-clock time at which the genesis was written, in ms.
    package var createdAt: Int64
    /// Records and timers before this time (in ms) emit no events. `.min` means no cutoff.
    package var emitFrom: Int64
    /// The offset at which each input starts, by topic.
    package var startOffsets: [String: Int64]
    /// The offsets that were committed before a `--rebuild`, by topic. Records below these offsets do not emit their
    /// events again.
    package var rebuiltOffsets: [String: Int64] = [:]
    /// After a `--rebuild`, timers due at or before this time (in ms) do not emit their events again. `.min` means no
    /// cutoff.
    package var rebuiltUpTo: Int64 = .min
    /// True if order and event ids are hashed with `fixedHashKey`, so that different shards can compare them. This is
    /// true for every new genesis. In journal format 2, the hash key is derived from the genesis id instead.
    package var hasFixedHashKey = true

    /// `rfmd replay` has always used this key, so its state files match the daemon's state.
    package static let fixedHashKey: UInt64 = 0

    package var hashKey: UInt64 { hasFixedHashKey ? Genesis.fixedHashKey : id.low }

    package init(id: Digest, group: String, createdAt: Int64, emitFrom: Int64, startOffsets: [String: Int64]) {
        self.id = id
        self.group = group
        self.createdAt = createdAt
        self.emitFrom = emitFrom
        self.startOffsets = startOffsets
    }
}

/// The input records that a shard applies in one step, identified by their offsets. A batch consists of one or more
/// slices. A slice's bounds are fixed before its first record is applied.
package struct Slice: Sendable, Equatable {
    /// The active rules version, or the one that this slice installs.
    package var version: Digest
    /// True if the slice contains no records and installs `version`.
    package var installsVersion = false
    /// The wall-clock time of the slice, in ms.
    package var wallTime: Int64
    /// What the machine's clock showed, in ms, if that was an unconfirmed leap. `wallTime` is then the known time.
    package var leaptTo: Int64?
    /// The time in ms at which all inputs were known to be read up to their end offsets, or nil if any input was
    /// lagging.
    package var caughtUpAt: Int64?
    /// The half-open range of offsets for each input of the rules version, ordered by topic name.
    package var ranges: [Range<Int64>]
    /// True if no customer may enter a playbook in this slice.
    package var pausesActions = false
    /// True if a restored shard has read all inputs as of the time of the restore, so that its catch-up can end.
    package var hasReadGap = false
    /// What the engine found in the contact ledger. Unlike the other fields, it is known only after the slice.
    package var recalled: [Recalled] = []

    package struct Recalled: Sendable, Equatable {
        /// The number of earlier lookups in the slice. The journal holds no customer ids.
        package var call: UInt32
        package var history: ContactHistory

        package init(call: UInt32, history: ContactHistory) { (self.call, self.history) = (call, history) }
    }

    fileprivate var flags: UInt8 {
        let bits = [installsVersion, caughtUpAt != nil, pausesActions, !recalled.isEmpty, hasReadGap, leaptTo != nil]
        return bits.reversed().reduce(0) { $0 << 1 | ($1 ? 1 : 0) }
    }

    package init(version: Digest, wallTime: Int64, caughtUpAt: Int64?, ranges: [Range<Int64>]) {
        self.version = version
        self.wallTime = wallTime
        self.caughtUpAt = caughtUpAt
        self.ranges = ranges
    }
}

package struct JournalRecord: Sendable, Equatable {
    package var genesis: Genesis
    package var shard: Int32
    /// The batch number. Batch 0 is the genesis itself.
    package var batch: UInt64
    package var slices: [Slice]
    /// The next offset of every input after the batch, by topic.
    package var offsets: [String: Int64]
    /// The last record that has been read of each input, by topic. It lacks the inputs of which nothing has been read
    /// since the genesis, or since the upgrade from a release before 0.7.0.
    package var lastRecords: [String: RecordFingerprint] = [:]
    /// The active rules version after the batch.
    package var version: Digest
    /// The shard's clock after the batch. It is nil until the first record has been accepted.
    package var clock: Int64?
    /// The digest of all the output that the batch produced.
    package var effects: Digest
    /// A hash chain over all records since the genesis, including this one.
    package var chain: Digest = .zero

    package init(
        genesis: Genesis, shard: Int32, batch: UInt64, slices: [Slice], offsets: [String: Int64], version: Digest,
        clock: Int64?,
        effects: Digest
    ) {
        self.genesis = genesis
        self.shard = shard
        self.batch = batch
        self.slices = slices
        self.offsets = offsets
        self.version = version
        self.clock = clock
        self.effects = effects
    }

    /// Formats 2 and 3 have the same layout, and differ only in the hash key (docs/development/formats/journal.md). A
    /// journal stays in the format of its genesis.
    private var format: UInt8 { genesis.hasFixedHashKey ? 3 : 2 }

    private var flags: UInt8 { (clock == nil ? 0 : 1) | (lastRecords.isEmpty ? 0 : 2) }

    /// Computes `chain` from the previous record's chain and returns the encoded record. For a genesis, `previous` is
    /// zero.
    package mutating func seal(after previous: Digest) -> [UInt8] {
        let buffer = ByteBuffer(capacity: 512)
        buffer.append(previous)
        appendBody(to: buffer)
        chain = Digest(of: buffer.bytes)
        buffer.append(chain)
        return Array(buffer.array[16...])
    }

    private func appendBody(to buffer: ByteBuffer) {
        buffer.append(format)
        buffer.append(genesis.id)
        buffer.appendLengthPrefixed(genesis.group)
        buffer.append(genesis.createdAt)
        buffer.append(genesis.emitFrom)
        buffer.appendOffsets(genesis.startOffsets)
        buffer.appendOffsets(genesis.rebuiltOffsets)
        buffer.append(genesis.rebuiltUpTo)
        buffer.append(shard)
        buffer.append(batch)
        buffer.appendOffsets(offsets)
        buffer.append(version)
        buffer.append(flags)
        buffer.append(clock ?? 0)
        buffer.append(effects)
        buffer.append(UInt32(slices.count))
        for slice in slices {
            buffer.append(slice.version)
            buffer.append(slice.flags)
            buffer.append(slice.wallTime)
            buffer.append(slice.caughtUpAt ?? 0)
            buffer.append(UInt16(slice.ranges.count))
            for range in slice.ranges {
                buffer.append(range.lowerBound)
                buffer.append(range.upperBound)
            }
            if let leaptTo = slice.leaptTo { buffer.append(leaptTo) }
            if !slice.recalled.isEmpty { buffer.append(UInt32(slice.recalled.count)) }
            for recalled in slice.recalled {
                buffer.append(recalled.call)
                recalled.history.encoded.withUnsafeBytes(buffer.appendLengthPrefixed)
            }
        }
        if !lastRecords.isEmpty { buffer.appendFingerprints(lastRecords) }
    }

    /// Decodes a record. Returns nil unless the bytes are exactly one valid record.
    package init?(_ bytes: UnsafeRawBufferPointer) {
        do {
            var reader = ByteReader(bytes)
            let format: UInt8 = try reader.read()
            guard format == 2 || format == 3 else { return nil }
            var genesis = Genesis(
                id: try reader.readDigest(), group: try reader.readString(), createdAt: try reader.read(),
                emitFrom: try reader.read(), startOffsets: try reader.readOffsets())
            genesis.hasFixedHashKey = format == 3
            genesis.rebuiltOffsets = try reader.readOffsets()
            genesis.rebuiltUpTo = try reader.read()
            let shard: Int32 = try reader.read()
            let batch: UInt64 = try reader.read()
            let offsets = try reader.readOffsets()
            let version = try reader.readDigest()
            let recordFlags: UInt8 = try reader.read()
            let clock: Int64 = try reader.read()
            // Unused fields must be 0. Otherwise the same record would have several encodings with different digests.
            guard recordFlags & 1 != 0 || clock == 0 else { return nil }
            let effects = try reader.readDigest()
            var slices: [Slice] = []
            for _ in 0..<(try reader.read(UInt32.self)) {
                let version = try reader.readDigest()
                let flags: UInt8 = try reader.read()
                let wallTime: Int64 = try reader.read()
                let caughtUpAt: Int64 = try reader.read()
                guard flags & 2 != 0 || caughtUpAt == 0 else { return nil }
                var slice = Slice(
                    version: version, wallTime: wallTime, caughtUpAt: flags & 2 == 0 ? nil : caughtUpAt, ranges: [])
                slice.installsVersion = flags & 1 != 0
                for _ in 0..<(try reader.read(UInt16.self)) {
                    let from: Int64 = try reader.read()
                    let to: Int64 = try reader.read()
                    guard from <= to else { return nil }
                    slice.ranges.append(from..<to)
                }
                slice.pausesActions = flags & 4 != 0
                slice.hasReadGap = flags & 16 != 0
                if flags & 32 != 0 { slice.leaptTo = try reader.read(Int64.self) }
                for _ in 0..<(flags & 8 == 0 ? 0 : try reader.read(UInt32.self)) {
                    let call: UInt32 = try reader.read()
                    guard let history = ContactHistory(encoded: try reader.readLengthPrefixed()) else { return nil }
                    slice.recalled.append(.init(call: call, history: history))
                }
                guard slice.flags == flags else { return nil }
                slices.append(slice)
            }
            self.init(
                genesis: genesis, shard: shard, batch: batch, slices: slices, offsets: offsets, version: version,
                clock: recordFlags & 1 == 0 ? nil : clock, effects: effects)
            if recordFlags & 2 != 0 { lastRecords = try reader.readFingerprints() }
            chain = try reader.readDigest()
            guard flags == recordFlags, reader.remaining == 0 else { return nil }
        } catch { return nil }
    }

    /// Returns true if this record directly follows the record whose chain is `previous`.
    package func follows(_ previous: Digest) -> Bool {
        var copy = self
        _ = copy.seal(after: previous)
        return copy.chain == chain
    }
}

extension ByteBuffer {
    fileprivate func appendOffsets(_ offsets: [String: Int64]) {
        append(UInt32(offsets.count))
        for (topic, offset) in offsets.sorted(by: { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }) {
            appendLengthPrefixed(topic)
            append(offset)
        }
    }

    fileprivate func appendFingerprints(_ records: [String: RecordFingerprint]) {
        appendOffsets(records.mapValues(\.offset))
        for (_, record) in records.sorted(by: { $0.key < $1.key }) {
            append(record.timestamp ?? -1)
            append(record.digest)
        }
    }
}

extension ByteReader {
    fileprivate mutating func readOffsets() throws(CorruptDataError) -> [String: Int64] {
        var offsets: [String: Int64] = [:]
        var last: String?
        for _ in 0..<(try read(UInt32.self)) {
            let corruptData = CorruptDataError(offset: offset)
            let topic = try readString()
            // Topics must be in ascending order. Otherwise the same record would have several encodings with different
            // digests.
            if let last, !last.utf8.lexicographicallyPrecedes(topic.utf8) { throw corruptData }
            guard offsets.updateValue(try read(), forKey: topic) == nil else { throw corruptData }
            last = topic
        }
        return offsets
    }

    fileprivate mutating func readFingerprints() throws(CorruptDataError) -> [String: RecordFingerprint] {
        var records: [String: RecordFingerprint] = [:]
        for (topic, offset) in try readOffsets().sorted(by: { $0.key < $1.key }) {
            let timestamp: Int64 = try read()
            records[topic] = RecordFingerprint(
                offset: offset, timestamp: timestamp == -1 ? nil : timestamp, digest: try readDigest())
        }
        return records
    }
}
