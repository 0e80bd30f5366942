// Remembers which entries into playbooks may have led to no message, because the playbook was stopped while its actions
// were waiting (decision 0092), or because their import was taken back (decision 0097).
//
// Such an entry is released, in the holdout too. It keeps nobody out of a playbook whose actions all go through the
// sender, which knows who was reached, and applies the cap and `again` to them. For any other playbook it still counts.
import Model
import Rules

struct ReleasedEntries: Equatable {
    private struct Release: Equatable {
        var playbook: String
        /// The entries after `from` and up to `to` are released.
        var from: Int64
        var to: Int64
        /// From then on, they are too old for both the cap and `again`.
        var expiry: Int64
    }

    private var releases: [Release] = []
    /// The time since which the sender has counted a playbook's actions. A playbook is missing if it always has.
    private var countedSince: [String: Int64] = [:]

    /// Precedes the playbook's name in a period that releases nothing, and serves `mayBeRepeated`.
    private static let undonePrefix = "undone "
    /// How long after an undo the right file is expected.
    private static let correctionMilliseconds: Int64 = 14 * CivilTime.millisecondsPerDay

    var isEmpty: Bool { releases.isEmpty && countedSince.isEmpty }

    func contain(_ entry: PlaybookState.Entry) -> Bool {
        releases.contains { $0.from < entry.time && entry.time <= $0.to && $0.playbook == entry.playbook }
    }

    /// Returns true if the entry dates from an undone import, and the right file may repeat it once `again` has passed.
    func mayBeRepeated(_ entry: PlaybookState.Entry, at now: Int64) -> Bool {
        releases.contains {
            now < $0.expiry && $0.from < entry.time && entry.time <= $0.to
                && $0.playbook == Self.undonePrefix + entry.playbook
        }
    }

    /// Returns the entries that count towards the cap and `again` when a customer is about to enter `playbook`.
    func counting(_ state: PlaybookState, for playbook: PlaybookSource) -> [PlaybookState.Entry] {
        if releases.isEmpty || !playbook.isCountedBySender { return state.entries }
        return state.entries.filter { !contain($0) || $0.time <= state.inheritedUntil ?? .min }
    }

    /// Returns true if entries are released now, or if a change of `rules` could release some.
    func mayRelease(under rules: Ruleset) -> Bool { !releases.isEmpty || !rules.playbooksCountedBySender.isEmpty }

    /// Follows a change of the rules. If it undoes an edit, `editedAt` is the time of that edit.
    mutating func change(from old: Ruleset, to new: Ruleset, at now: Int64, undoingEditAt editedAt: Int64?) {
        releases.removeAll { $0.expiry <= now }
        let counted = old.playbooksCountedBySender
        for source in counted where source.onceEnd ?? .max > now {
            var from = now - source.expires
            if let next = new.playbooks.first(where: { $0.source.name == source.name })?.source {
                // The undo of a mistaken offer withdraws all actions since the edit, as a pause would.
                guard let editedAt, !next.hasSameOffers(as: source), source.onceTime == nil else { continue }
                from = max(from, editedAt)
            }
            release(source, from: from, to: now, new.contact)
        }
        countedSince = new.playbooksCountedBySender.reduce(into: [:]) { result, source in
            result[source.name] = counted.contains { $0.name == source.name } ? countedSince[source.name] : now
        }
    }

    /// Releases the entries between an import and its undo, except those into one-off campaigns.
    mutating func release(_ period: ClosedRange<Int64>, under rules: Ruleset) {
        for source in rules.playbooksCountedBySender where source.onceTime == nil {
            release(source, from: period.lowerBound, to: period.upperBound, rules.contact)
        }
        let (from, to) = (period.lowerBound, period.upperBound)
        for source in rules.playbooks.map(\.source) where source.onceTime == nil {
            let expiry = to + Self.correctionMilliseconds + source.wait
            if from + source.again >= expiry { continue }
            releases.append(Release(playbook: Self.undonePrefix + source.name, from: from, to: to, expiry: expiry))
        }
    }

    private mutating func release(_ source: PlaybookSource, from start: Int64, to end: Int64, _ contact: ContactPolicy)
    {
        let from = max(start, countedSince[source.name] ?? .min)
        let expiry = end + max(source.again, contact.cap?.period ?? 0)
        if from < end { releases.append(Release(playbook: source.name, from: from, to: end, expiry: expiry)) }
    }

    /// Adds what another shard knows.
    mutating func add(_ other: ReleasedEntries) {
        releases += other.releases.filter { !releases.contains($0) }
        countedSince.merge(other.countedSince, uniquingKeysWith: max)
    }

    // MARK: Encoding (docs/development/formats/snapshot.md)

    func append(to buffer: ByteBuffer) {
        buffer.append(UInt32(releases.count))
        for release in releases {
            buffer.appendLengthPrefixed(release.playbook)
            for time in [release.from, release.to, release.expiry] { buffer.append(time) }
        }
        for (name, time) in countedSince.sorted(by: { $0.key < $1.key }) {
            buffer.appendLengthPrefixed(name)
            buffer.append(time)
        }
    }
}

extension ReleasedEntries {
    /// Reads all remaining bytes. Throws unless an engine could have written them.
    init(_ reader: inout ByteReader) throws(ByteReader.CorruptDataError) {
        for _ in 0..<(try reader.read(UInt32.self)) {
            try releases.append(
                Release(playbook: reader.readString(), from: reader.read(), to: reader.read(), expiry: reader.read()))
        }
        var previous = ""
        while reader.remaining > 0 {
            let name = try reader.readString()
            guard name > previous else { throw .init(offset: reader.offset) }
            (countedSince[name], previous) = (try reader.read(Int64.self), name)
        }
        if isEmpty { throw .init(offset: reader.offset) }
    }
}

extension Ruleset {
    /// The sender of 0.4.0 did not count actions by account.
    fileprivate var playbooksCountedBySender: [PlaybookSource] {
        edition == .first || isUncorrected ? [] : playbooks.map(\.source).filter(\.isCountedBySender)
    }
}
