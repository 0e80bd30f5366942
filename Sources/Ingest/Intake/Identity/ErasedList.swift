// The customer ids that have been erased, stored as salted digests (docs/development/formats/intake.md). The list
// prevents old records from re-creating an erased customer. The cockpit (the web UI) and the sender (`rfmd deliver`)
// also read it to find out what they must delete.
import Codec
import Model

package struct ErasedList: Sendable {
    /// The erasure of one id. All times are in ms.
    package struct Erasure: Equatable, Sendable {
        /// Records dated at or before this time belong to the erased person.
        package var cutoff: Int64
        /// The wall-clock time at which rfmd carried out the erasure.
        package var erasedAt: Int64
        /// The time of the first order after the cutoff, if any. That order starts a new customer with the same id.
        package var returnedAt: Int64?
        /// How often the id has been erased. A repeated request counts only if the id had returned. It is 0 for a
        /// spelling of an erased address that is listed only because it has ordered since.
        package var count = 1
        /// The next offset in each partition of each source when the erasure was carried out.
        var offsets: [String: [Int64]] = [:]
        /// The latest Kafka timestamp that had been read by then. Unlike offsets, it survives a move.
        var latestRead: Int64?
        /// The same two marks, as of the record with which the id returned.
        var offsetsAtReturn: [String: [Int64]] = [:]
        var latestReadAtReturn: Int64?
        /// How many `declined` notes there were at the erasure. Two erasures may have the same cutoff, and this keeps
        /// a note about the earlier one from counting for the later one.
        var earlierNotes = 0

        /// The erasure, extended to all that was read before the id returned. It is nil if no such moment is known.
        var untilReturn: Erasure? {
            guard let latestReadAtReturn else { return nil }
            var extended = self
            extended.offsets = offsetsAtReturn
            extended.latestRead = latestReadAtReturn
            return extended
        }

        /// Returns true if an event dated `time` must be dropped. `isOrder` is true for a purchase or a paid order.
        /// After the cutoff, only such an event can bring the customer back.
        package func drops(at time: Int64, isOrder: Bool) -> Bool {
            time <= cutoff || !isOrder && time < returnedAt ?? .max
        }

        /// Returns true if a record with this Kafka timestamp or a later one had been read by the erasure. A timestamp
        /// on the first day of 1970 is no real time, and says nothing.
        func hadRead(_ timestamp: Int64) -> Bool {
            timestamp > CivilTime.millisecondsPerDay && timestamp <= latestRead ?? .min
        }

        /// Identifies the note that this erasure does not cover the event with this Kafka timestamp and this date.
        func note(ofEventAt timestamp: Int64, dated time: Int64) -> Digest {
            let suffix = earlierNotes == 0 ? "" : " \(earlierNotes)"
            return Digest(of: Array("\(cutoff) \(timestamp) \(time)\(suffix)".utf8))
        }

        /// All stored data and output events for the id must be deleted up to this time. There is no limit unless the
        /// customer has returned. This time can be later than `cutoff`, because the erasure may have been carried out
        /// long after the cutoff.
        package var coveredUntil: Int64 { returnedAt.map { max(cutoff, min($0, erasedAt) - 1) } ?? .max }

        package func covers(_ time: Int64) -> Bool { time <= coveredUntil }

        fileprivate func newer(_ other: Erasure?) -> Erasure {
            guard let other else { return self }
            return (other.cutoff, other.count, returnedAt ?? .max) > (cutoff, count, other.returnedAt ?? .max)
                ? other : self
        }

        fileprivate func record(_ digest: Digest) -> Record {
            var words = [cutoff, erasedAt, returnedAt].compactMap { $0?.description }
            if count != 1 { words.append("#=\(count)") }
            if earlierNotes != 0 { words.append("!=\(earlierNotes)") }
            if let latestRead { words.append("@=\(latestRead)") }
            if let latestReadAtReturn { words.append(">@=\(latestReadAtReturn)") }
            for (prefix, sources) in [("", offsets), (">", offsetsAtReturn)] {
                words += sources.map { "\(prefix)\($0)=\($1.map(\.description).joined(separator: ","))" }.sorted()
            }
            return (Array(digest.description.utf8), Array(words.joined(separator: " ").utf8))
        }
    }

    package typealias Record = (key: [UInt8], value: [UInt8])

    private var salt: [UInt8] = []
    /// The salts of the lists that a restore has added to this one.
    private var formerSalts: [[UInt8]] = []
    private var erasures: [Digest: Erasure] = [:]
    /// Why each merge, erasure or move of an order was declined, by its digest. The reason is nil if it was dropped.
    /// It also lists the events that an erasure declined to cover.
    private(set) var declined: [Digest: RejectionReason?] = [:]
    /// How many erasures of each id the shards have yet to announce, by its digest. Only a restore adds to this.
    private var unannounced: [Digest: Int] = [:]
    private static let unannouncedPrefix = "unannounced/"
    private static let saltKey = Array("salt".utf8)

    package init() {}

    package var count: Int { erasures.count }
    package var isEmpty: Bool { erasures.isEmpty }

    /// The distinct times at which erasures were carried out, in ascending order.
    package var erasureTimes: [Int64] { Set(erasures.values.lazy.map(\.erasedAt)).sorted() }

    /// Returns the erasure of an id. An email address is found in any spelling.
    package subscript(id: UnsafeRawBufferPointer) -> Erasure? {
        isEmpty ? nil : find(id) ?? id.respelledAddress.flatMap { self[exactly: $0] }
    }

    package subscript(exactly id: [UInt8]) -> Erasure? { id.withUnsafeBytes(find) }

    private func find(_ id: UnsafeRawBufferPointer) -> Erasure? {
        formerSalts.reduce(erasures[digest(id)]) { found, salt in
            erasures[Digest(of: id, salt: salt)]?.newer(found) ?? found
        }
    }
    package subscript(id: [UInt8]) -> Erasure? { id.withUnsafeBytes { self[$0] } }

    /// Loads one record from the `rfm.erased` topic. Records in any other format are ignored, such as the tombstone
    /// that rfmd writes in order to abort a hanging transaction.
    package mutating func load(key: UnsafeRawBufferPointer?, value: UnsafeRawBufferPointer?) {
        guard let key, let value else { return }
        if key.elementsEqual(ErasedList.saltKey) {
            salt = Array(value)
            return
        }
        if key.starts(with: ErasedList.saltKey) { return add(salt: Array(value)) }
        func digest(after prefix: String) -> Digest? {
            guard key.starts(with: prefix.utf8) else { return nil }
            return Digest(hex: String(decoding: key.dropFirst(prefix.count), as: UTF8.self))
        }
        if let request = digest(after: "declined/") {
            declined[request] = .some(RejectionReason.allCases.first { $0.name.utf8.elementsEqual(value) })
        }
        if let id = digest(after: ErasedList.unannouncedPrefix) {
            let count = Int(UInt16(String(decoding: value, as: UTF8.self)) ?? 0)
            unannounced[id] = count > 0 ? count : nil
        }
        let words = String(decoding: value, as: UTF8.self).split(separator: " ")
        // A damaged time is clamped, so that the id stays erased and no deadline overflows.
        let times = words.compactMap { Int64($0) }.map { min(max($0, Limits.earliestTime), Limits.latestTime) }
        guard let digest = digest(after: ""), times.count >= 2 else { return }
        var erasure = Erasure(cutoff: times[0], erasedAt: times[1], returnedAt: times.dropFirst(2).first)
        for pair in words.map({ $0.split(separator: "=") }) where pair.count == 2 {
            let numbers = pair[1].split(separator: ",").map { Int64($0) ?? 0 }
            if pair[0].first == ">" {
                erasure.offsetsAtReturn[String(pair[0].dropFirst())] = numbers
            } else {
                erasure.offsets[String(pair[0])] = numbers
            }
        }
        erasure.count = Int(UInt16(clamping: erasure.offsets.removeValue(forKey: "#")?.first ?? 1))
        erasure.earlierNotes = Int(erasure.offsets.removeValue(forKey: "!")?.first ?? 0)
        erasure.latestRead = erasure.offsets.removeValue(forKey: "@")?.first
        erasure.latestReadAtReturn = erasure.offsetsAtReturn.removeValue(forKey: "@")?.first
        erasures[digest] = erasure
    }

    /// Forgets the offsets in all other topics, whose records have been numbered anew.
    package mutating func keepOffsets(in topics: [String]) {
        for (id, erasure) in erasures {
            erasures[id]?.offsets = erasure.offsets.filter { topics.contains($0.key) }
            erasures[id]?.offsetsAtReturn = erasure.offsetsAtReturn.filter { topics.contains($0.key) }
        }
    }

    /// Forgets the returns that `older` lacks, and that were found at these offsets of a topic with one partition.
    /// A return that `older` has gets its time back, which an order with an earlier date may have changed since.
    package mutating func forgetReturns(at offsets: Range<Int64>, of topic: String, since older: ErasedList) {
        for (id, var erasure) in erasures {
            if let saved = older.erasures[id], saved.count == erasure.count, saved.returnedAt != nil {
                erasure.returnedAt = saved.returnedAt
            } else if let offset = erasure.offsetsAtReturn[topic]?.first, offsets.contains(offset) {
                (erasure.returnedAt, erasure.offsetsAtReturn, erasure.latestReadAtReturn) = (nil, [:], nil)
            }
            erasures[id] = erasure
        }
    }

    /// Stores an erasure, and returns the records to write.
    mutating func set(_ erasure: Erasure, for id: [UInt8]) -> [Record] {
        var records: [Record] = []
        if salt.isEmpty {
            // The salt is public, so it only has to differ between installations.
            salt = Array(Digest(of: Array(String(erasure.erasedAt).utf8)).description.utf8)
            records.append((ErasedList.saltKey, salt))
        }
        let digest = id.withUnsafeBytes(digest)
        erasures[digest] = erasure
        return records + [erasure.record(digest)]
    }

    /// Stores a declined request, and returns the record to write unless the request is known.
    mutating func decline(_ request: Digest, _ reason: RejectionReason?) -> [Record] {
        declined.updateValue(reason, forKey: request) == nil ? [ErasedList.record(request, reason)] : []
    }

    private static func record(_ request: Digest, _ reason: RejectionReason?) -> Record {
        (Array("declined/\(request)".utf8), Array((reason?.name ?? "dropped").utf8))
    }

    // MARK: Announcements after a restore (docs/development/decisions/0072)

    package var hasUnannounced: Bool { !unannounced.isEmpty }

    /// Notes that shards which are restored from a backup with the list `older` have announced no later erasure.
    package mutating func expectAnnouncements(since older: ErasedList) {
        unannounced = older.unannounced
        for (digest, erasure) in erasures
        where erasure.count > 0 && erasure.erasedAt != older.erasures[digest]?.erasedAt {
            unannounced[digest, default: 0] += max(1, erasure.count - (older.erasures[digest]?.count ?? 0))
        }
    }

    /// Returns true if the id's erasure is still to be announced. An email address is found in any spelling.
    package func isUnannounced(_ id: [UInt8]) -> Bool {
        guard hasUnannounced else { return false }
        let hasOwnErasure = self[exactly: id]?.count ?? 0 > 0
        let erasedID = hasOwnErasure ? id : id.plainAddress ?? id
        return digests(of: erasedID).contains { unannounced[$0] != nil }
    }

    /// Returns how many erasures of exactly this id the caller must now announce, and the records that note it.
    package mutating func takeUnannounced(_ id: [UInt8]) -> (count: Int, records: [Record]) {
        guard hasUnannounced else { return (0, []) }
        let taken = digests(of: id).compactMap { digest in unannounced.removeValue(forKey: digest).map { (digest, $0) }
        }
        return (taken.map(\.1).max() ?? 0, taken.map { unannouncedRecord($0.0) })
    }

    private func unannouncedRecord(_ digest: Digest) -> Record {
        (Array("\(ErasedList.unannouncedPrefix)\(digest)".utf8), Array(String(unannounced[digest] ?? 0).utf8))
    }

    private func digests(of id: [UInt8]) -> [Digest] {
        id.withUnsafeBytes { id in ([salt] + formerSalts).map { Digest(of: id, salt: $0) } }
    }

    // MARK: Copies

    private mutating func add(salt other: [UInt8]) {
        if !([[], salt] + formerSalts).contains(other) { formerSalts.append(other) }
    }

    /// Adds another list, whose salt differs if the topic was lost in between.
    package mutating func unite(with other: ErasedList) {
        if salt.isEmpty { salt = other.salt }
        for salt in [other.salt] + other.formerSalts { add(salt: salt) }
        erasures.merge(other.erasures) { $0.newer($1) }
        declined.merge(other.declined) { own, _ in own }
    }

    /// Returns the records that turn `stored` into this list.
    package func records(missingFrom stored: ErasedList) -> [Record] {
        let owed = Set(unannounced.keys).union(stored.unannounced.keys).filter {
            unannounced[$0] != stored.unannounced[$0]
        }
        let missing =
            owed.map(unannouncedRecord) + erasures.filter { stored.erasures[$0] != $1 }.map { $1.record($0) }
            + declined.filter { stored.declined[$0.key] == nil }.map(ErasedList.record)
        let salts: [Record] = [(ErasedList.saltKey, salt)] + formerSalts.map { (Array("salt/".utf8) + $0, $0) }
        return missing.isEmpty ? [] : salts + missing.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    package func digest(_ id: UnsafeRawBufferPointer) -> Digest { Digest(of: id, salt: salt) }
}
