// Tracks whose profile has changed, so that a batch publishes each customer at most once. The marks are not part of the
// state: no decision reads them, and they are taken before a snapshot begins.
import Model
import Rules

final class ProfileMarks {
    fileprivate var changed = OrdinalSet()
    fileprivate var removed: [[UInt8]] = []

    deinit { changed.deallocate() }

    @inline(never)
    func insert(_ ordinal: Int) {
        changed.grow(toHold: ordinal + 1)
        changed.insert(ordinal)
    }

    /// Notes the removal of a customer, whose ordinal passes to the customer at `last`.
    func remove(_ id: [UInt8], at ordinal: Int, movingIn last: Int) {
        removed.append(id)
        changed.grow(toHold: last + 1)
        if changed.contains(last) { changed.insert(ordinal) } else { changed.remove(ordinal) }
        changed.remove(last)
    }
}

extension Engine {
    /// Starts or stops the tracking. While it is on, the caller must call `takeProfiles` after every batch.
    package func trackProfiles(_ isOn: Bool) { profileMarks = isOn ? profileMarks ?? ProfileMarks() : nil }

    /// Makes sure that a profile is pending, if there is a customer.
    package func markAnyProfile() { if pendingProfiles == 0 && table.count > 0 { profileMarks?.insert(0) } }

    package func hasCustomer(_ id: UnsafeRawBufferPointer) -> Bool { table.find(id, hash: table.hash(id)) != nil }

    /// An upper bound on the number of profiles and tombstones that `takeProfiles` would return.
    package var pendingProfiles: Int { profileMarks.map { $0.changed.count + $0.removed.count } ?? 0 }

    /// Returns what has changed since the last call, as of the clock. No id occurs twice.
    package func takeProfiles() -> (profiles: [Profile], tombstones: [[UInt8]]) {
        guard let marks = profileMarks, pendingProfiles > 0 else { return ([], []) }
        let reader = CustomerReader(self)
        var removed = Set(marks.removed)
        var profiles: [Profile] = []
        profiles.reserveCapacity(marks.changed.count)
        var next = 0
        while let ordinal = marks.changed.next(from: next) {
            marks.changed.remove(ordinal)
            next = ordinal + 1
            // A restored state is older than the topic until the gap has been read. Everybody is marked then.
            if gapEnd != nil { continue }
            let profile = reader.profile(of: ordinal)
            // A rung that waits for a merge or a sweep marks the customer again when it is decided.
            if profile.rungs.min() < 0 { continue }
            // A profile without its imported orders is wrong, but a refusal must not wait for them.
            if profile.isContactable && profile.id.withUnsafeBytes(awaitsImport) { continue }
            if !removed.isEmpty { removed.remove(profile.id) }
            profiles.append(profile)
        }
        return (profiles, exchange(&marks.removed, with: []).filter { removed.remove($0) != nil })
    }
}

extension CustomerReader {
    /// Returns a customer's stored rungs, warnings and tags, with scores as of the reader's time.
    package func profile(of ordinal: Int) -> Profile {
        let features = features(ordinal)
        var profile = Profile(
            id: withID(ordinal) { Array($0) }, features,
            tags: query.rules.tags.isEmpty ? 0 : portrait(of: ordinal).tags,
            isContactable: mayContact(ordinal))
        // A subscriber may order profiles by this time, so it is the shard's clock, which advances even while a shop's
        // scores stand still between two files.
        profile.asOf = clock
        for ladder in query.rules.ladders.indices { profile.rungs[ladder] = features.rungStringIDs[ladder] }
        if features.scorer != nil { profile.scores = Score.allCases.map(features.score) }
        return profile
    }
}
