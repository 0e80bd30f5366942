// The schema of the `rfm.versions` topic: how each kind of record is spelled, read and merged
// (docs/development/formats/versions-topic.md). Several consumer groups may share the topic.
import Model

package struct VersionsRecord: Equatable, Sendable {
    /// A record as Kafka stores it.
    package typealias Encoded = (key: [UInt8], value: [UInt8])

    /// What a record is about. No part of a key contains a colon, although the name of the group may.
    package enum Key: Hashable, Sendable {
        /// A rules version. It is the only kind that belongs to no group.
        case rules(Digest)
        case fit(name: String)
        case fitMarker(FitMarker)
        /// One attempt to write the revision with this number.
        case edit(number: Int, id: String)
        /// One writer's copy of a person's contact history.
        case history(writer: String, salt: String, person: Digest)
        /// The mark of a shard that has written the histories of all its customers.
        case complete(shard: Int32)
        case pause(PauseCounter)
        case restoreMarker
        case profileMarker(shard: Int32)
        /// The trace of a cockpit that has revoked a token, or changed or removed a user.
        case accessMarker
        case undoneImport(name: String)
        /// The id by which the shop tells its own backups from those of other shops.
        case shopID
        /// One attempt to give this number to a set of rules. As with an edit, `id` must differ for each write.
        case ruleSetNumber(Int, id: String)
        /// Says that a set of rules has given a rules version.
        case origin(version: Digest, set: Digest)
        /// Says that a sender has had a queue for this destination.
        case senderMarker(destination: String)
    }

    package enum FitMarker: String, Sendable {
        /// A new installation's attempt at its first fit has ended, so its shards wait no longer.
        case attempted
        /// Names the fits whose orders have changed since.
        case outdated
    }

    package enum PauseCounter: String, Sendable { case paused, resumed, restored, held, dropping }

    package let key: Key
    /// Nil for a tombstone, which rfmd reads but never writes. A value is decoded only on demand, because most readers
    /// skip the many histories, and a restore must copy a value that this release cannot read.
    package let value: [UInt8]?

    package init(_ key: Key, _ value: [UInt8]?) { (self.key, self.value) = (key, value) }

    package init(_ key: Key, text: String) { self.init(key, Array(text.utf8)) }

    /// All held-back fits share one key, so that compaction keeps only the newest of them and never replaces an active
    /// fit with a held-back one.
    package init(_ fit: FitRecord) {
        self.init(.fit(name: fit.heldBackShare == nil ? fit.fit.id : "held-back"), fit.encoded)
    }

    /// `id` must differ for each write. Otherwise compaction could replace a winner with a copy behind its rival.
    package init(_ revision: Revision, id: Digest) {
        self.init(.edit(number: revision.number, id: id.description), revision.encoded)
    }

    package init(encodedVersion bytes: [UInt8]) { self.init(.rules(Digest(of: bytes)), bytes) }

    /// Returns nil for a record of another group, or of a kind that this release does not know.
    package init?<Bytes: Collection<UInt8>>(key: Bytes?, value: Bytes?, group: String) {
        guard let key = key.flatMap({ Key(Array($0), group: group) }) else { return nil }
        self.init(key, value.map { Array($0) })
    }

    package func encoded(group: String) -> Encoded {
        guard let value else { preconditionFailure("a tombstone is never written") }
        return (Array(key.text(group: group).utf8), value)
    }

    // MARK: Values

    // Each of these is nil for a record of another kind, for a tombstone, and for a value that cannot be read or does
    // not match its key.

    package var version: Version? {
        guard case .rules(let digest) = key, value.map({ Digest(of: $0) }) == digest else { return nil }
        return decode(Version.init(encoded:))
    }

    package var fit: FitRecord? {
        guard case .fit = key, let fit = decode(FitRecord.init(encoded:)) else { return nil }
        return VersionsRecord(fit).key == key ? fit : nil
    }

    package var revision: Revision? {
        guard case .edit(let number, _) = key, let revision = decode(Revision.init(encoded:)) else { return nil }
        return revision.number == number ? revision : nil
    }

    package var history: ContactHistory? {
        guard case .history = key else { return nil }
        return decode(ContactHistory.init(encoded:))
    }

    package var pauseNumber: UInt64? {
        guard case .pause = key else { return nil }
        return value.flatMap { UInt64(String(decoding: $0, as: UTF8.self)) }
    }

    private func decode<Value>(_ decoder: (UnsafeRawBufferPointer) -> Value?) -> Value? {
        value?.withUnsafeBytes(decoder)
    }

    // MARK: Merging

    /// Whether backups and restores carry the record. The markers describe topics and files that a restore replaces,
    /// and a backup has the shop's id in its header.
    package var isLasting: Bool {
        switch key {
        case .rules, .fit, .fitMarker, .edit, .history, .complete, .pause, .undoneImport, .ruleSetNumber, .origin: true
        case .restoreMarker, .profileMarker, .accessMarker, .shopID, .senderMarker: false
        }
    }

    /// Merges two copies of one key. `preferred` wins where the values themselves do not decide.
    package func merged(with preferred: VersionsRecord) -> VersionsRecord {
        if value == preferred.value { return self }
        switch key {
        case .rules:
            return version == nil ? preferred : self
        case .history:
            guard let history else { return preferred }
            var sum = preferred.history ?? ContactHistory()
            sum.add(history)
            return VersionsRecord(key, sum.encoded)
        case .fitMarker(.outdated):
            let times = Set([value, preferred.value].flatMap { $0?.split(separator: UInt8(ascii: " ")) ?? [] })
            let sorted = times.sorted { $0.lexicographicallyPrecedes($1) }
            return VersionsRecord(key, Array(sorted.joined(separator: [UInt8(ascii: " ")])))
        case .pause:
            return pauseNumber ?? 0 > preferred.pauseNumber ?? 0 ? self : preferred
        case .fit, .fitMarker, .edit, .complete, .restoreMarker, .profileMarker, .accessMarker, .undoneImport, .shopID,
            .ruleSetNumber, .origin, .senderMarker:
            return preferred
        }
    }
}

extension VersionsRecord.Key {
    package func text(group: String) -> String {
        switch self {
        case .rules(let digest): "rules:\(digest)"
        case .fit(let name): "fit:\(group):\(name)"
        case .fitMarker(let marker): "refit:\(group):\(marker.rawValue)"
        case .edit(let number, let id): "edit:\(group):\(number)-\(id)"
        case .history(let writer, let salt, let person): "contacts:\(group):\(writer)/\(salt)/\(person)"
        case .complete(let shard): "contacts:\(group):\(shard)/complete"
        case .pause(let counter): "contacts:\(group):\(counter.rawValue)"
        case .restoreMarker: "restore:\(group)"
        case .profileMarker(let shard): "profiles:\(group):\(shard)"
        case .accessMarker: "cockpit:\(group):access"
        case .undoneImport(let name): "undone:\(group):\(name)"
        case .senderMarker(let destination): "sender:\(group):\(destination)"
        case .shopID: "shop:\(group):id"
        case .ruleSetNumber(let number, let id): "number:\(group):\(number)-\(id)"
        case .origin(let version, let set): "origin:\(group):\(version)/\(set)"
        }
    }

    /// Parses `KIND:GROUP:NAME`, in which rules have no group and the restore marker has no name.
    fileprivate init?(_ bytes: [UInt8], group: String) {
        let colon = UInt8(ascii: ":")
        guard let first = bytes.firstIndex(of: colon), let last = bytes.lastIndex(of: colon) else { return nil }
        let (kind, name) = (Self.text(bytes[..<first]), bytes[(last + 1)...])
        let isOfGroup = first < last && bytes[(first + 1)..<last].elementsEqual(group.utf8)
        let key: Self? =
            switch kind {
            case "contacts" where isOfGroup: Self.contactKey(name)
            case "fit" where isOfGroup: .fit(name: Self.text(name))
            case "refit" where isOfGroup: VersionsRecord.FitMarker(rawValue: Self.text(name)).map(Self.fitMarker)
            case "undone" where isOfGroup: .undoneImport(name: Self.text(name))
            case "edit" where isOfGroup: Self.attempt(name).map(Self.edit)
            case "number" where isOfGroup: Self.attempt(name).map(Self.ruleSetNumber)
            case "sender" where isOfGroup: .senderMarker(destination: Self.text(name))
            case "origin" where isOfGroup: Self.originKey(name)
            case "profiles" where isOfGroup: Int32(Self.text(name)).map(Self.profileMarker)
            case "cockpit" where isOfGroup && Self.text(name) == "access": .accessMarker
            case "shop" where isOfGroup && Self.text(name) == "id": .shopID
            case "rules" where first == last: Digest(hexBytes: name).map(Self.rules)
            case "restore" where bytes[(first + 1)...].elementsEqual(group.utf8): .restoreMarker
            default: nil
            }
        guard let key else { return nil }
        self = key
    }

    private static func contactKey(_ name: ArraySlice<UInt8>) -> Self? {
        let parts = name.split(separator: UInt8(ascii: "/"))
        switch parts.count {
        case 1: return VersionsRecord.PauseCounter(rawValue: text(parts[0])).map(pause)
        case 2 where text(parts[1]) == "complete": return Int32(text(parts[0])).map(complete)
        case 3:
            return Digest(hexBytes: parts[2]).map { .history(writer: text(parts[0]), salt: text(parts[1]), person: $0) }
        default: return nil
        }
    }

    private static func originKey(_ name: ArraySlice<UInt8>) -> Self? {
        let digests = name.split(separator: UInt8(ascii: "/")).map(Digest.init(hexBytes:))
        guard digests.count == 2, let version = digests[0], let set = digests[1] else { return nil }
        return .origin(version: version, set: set)
    }

    /// Parses `NUMBER-ID`.
    private static func attempt(_ name: ArraySlice<UInt8>) -> (number: Int, id: String)? {
        guard let dash = name.firstIndex(of: UInt8(ascii: "-")) else { return nil }
        let digits = text(name[..<dash])
        // All releases must agree on the winners, and the earlier ones do not take `01` for `1`.
        guard let number = Int(digits), String(number) == digits else { return nil }
        return (number, text(name[(dash + 1)...]))
    }

    private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
