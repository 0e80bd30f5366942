// Adapts the catch-up (see Engine+CatchUp) to a recount, whose gap is everything that the inputs hold.
//
// The old state supplies the announcements. A replay of corrected inputs arrives at rungs, grace periods and cooldowns
// that subscribers never saw. So when the gap has been read, each customer gets the announced ones back, and is then
// decided once, as under a new rules version.
import Model
import Rules

extension Engine {
    package var isRecounting: Bool { isCatchingUp && catchUp?.isRecount == true }

    /// Begins the catch-up of a recount in an empty engine. Changes up to `announcedUpTo` on the engine's clock are the
    /// past, and trigger no playbook. `isComplete` is false if subscribers may know more than `noteAnnounced` will say.
    package func beginRecount(at now: Int64, announcedUpTo: Int64, isComplete: Bool) {
        catchUp = CatchUp(restoredAt: now, isComplete: isComplete, isRecount: true)
        catchUp?.publishedUpTo = announcedUpTo
    }

    /// Notes what subscribers know of an id, in any order. The id stays a customer even if no input names it.
    package func noteAnnounced(_ announcements: [Announcement], for id: UnsafeRawBufferPointer) {
        guard let catchUp, !announcements.isEmpty, (1...Limits.customerIDBytes).contains(id.count) else { return }
        var known = catchUp[catchUp.key(id)]
        for var item in announcements {
            (item.cause, item.event, item.version) = (.version, [], "")
            if item.kind.subject != nil { item.decidedAt = catchUp.publishedUpTo }
            known.fold(item)
        }
        catchUp[catchUp.key(id)] = known
        catchUp.newcomers.insert(Array(id))
    }

    /// Calls `body` with what subscribers know of each id, according to this state. The later of two announcements on
    /// one subject counts.
    package func forEachAnnounced(_ body: (_ id: UnsafeRawBufferPointer, [Announcement]) -> Void) {
        for ordinal in 0..<table.count {
            let key = heldKey(ordinal)
            let isReplayed = key.flatMap { catchUp?.knowsAllAnnouncements(of: $0) } == true
            let known = (isReplayed ? [] : announcements(of: ordinal)) + (key.flatMap { catchUp?[$0] } ?? [])
            table.withID(ordinal) { body($0, known) }
        }
        guard let catchUp else { return }
        for id in catchUp.newcomers where !id.withUnsafeBytes(hasCustomer) {
            id.withUnsafeBytes { body($0, catchUp[catchUp.key($0)]) }
        }
    }

    /// Describes a customer's rungs, pending downgrades, warnings, tags, open actions and waits.
    func announcements(of ordinal: Int) -> [Announcement] {
        let row = table.row(ordinal)
        let isSwept = row.pointee.version == UInt8(truncatingIfNeeded: versionNumber)
        let rules = isSwept ? rules : sweep?.oldRules ?? rules
        var entries: [Entry] = []
        store.forEach(of: row) { if $0.isWarningOrDowngrade { entries.append($0) } }
        let lastEvent = max(0, min(row.pointee.lastEvent, clock ?? 0))
        var known: [Announcement] = []
        for (index, ladder) in rules.ladders.enumerated() {
            let (name, rung) = (ladder.source.name, Int(row.pointee.rung(index)))
            guard rung < ladder.source.rungs.count else { continue }
            known.append(Announcement(.rungChanged, name: name, value: ladder.source.rungs[rung].name, time: lastEvent))
            let key = rules.decisions.ladders[index].key
            known += entries.filter { $0.kind == .downgrade && $0.key == key }.map { .init(downgrade: $0, on: name) }
        }
        for warning in rules.warnings {
            known += entries.filter { $0.kind == .warning && $0.key == warning.key }.map { .init($0, warning.source) }
        }
        for (index, tag) in rules.tags.enumerated() where tags(of: ordinal) >> index & 1 == 1 {
            known.append(Announcement(.tagEntered, name: tag.source.name))
        }
        for action in playbookStates[ordinal].steps where action.isAction {
            var entry = Announcement(.trialEntered, name: action.playbook, value: action.arm)
            entry.decidedAt = action.since
            known.append(entry)
        }
        for wait in playbookStates[ordinal].steps where !wait.isAction { known.append(Announcement(wait: wait)) }
        return known
    }

    /// Prepares the end of a recount's gap: everybody is held, and only the ids that no input has named are newcomers.
    func holdEveryone(_ state: CatchUp) {
        for ordinal in 0..<table.count {
            table.withID(ordinal) { id in
                state.newcomers.remove(Array(id))
                if state.isComplete && state.records[state.key(id)] == nil { state[state.key(id)] = [] }
            }
        }
    }

    /// Returns how a merge that a recount reads at `time` is announced. That depends on whether subscribers know the id.
    /// The result is nil outside a recount.
    func announcementOfMerge(of id: UnsafeRawBufferPointer, at time: Int64?, mute: Mute) -> (mute: Mute, at: Int64)? {
        guard let catchUp, catchUp.recounts(catchUp.key(id)), catchUp.holds(catchUp.key(id)) else { return nil }
        // Otherwise a customer who is recreated for the merge would move the clock past the records to come.
        clock = clock ?? time
        let now = max(clock ?? .min, time ?? .min)
        if catchUp[catchUp.key(id)].contains(where: { $0.isOpen && !$0.isAbsent }) {
            return (.none, max(now, catchUp.publishedUpTo))
        }
        return (now <= catchUp.publishedUpTo ? .backfill : mute, now)
    }

    /// Gives a held customer the state that subscribers know. The customer's entries must be open.
    func reinstateAnnounced(_ ordinal: Int, _ state: CatchUp) {
        let (row, known) = (table.row(ordinal), table.withID(ordinal) { state[state.key($0)] })
        func last(_ subject: EffectKind, _ name: String) -> Announcement? {
            known.index(of: subject, name).map { known[$0] } ?? (state.isComplete ? .absent(subject, name) : nil)
        }
        func replace(_ kind: Entry.Kind, _ key: UInt64, with entry: Entry?) {
            if let own = find(kind, key, row) { remove(own - store.first(of: row), row) }
            if let entry { append(entry, row) }
        }
        for (index, ladder) in rules.ladders.enumerated() {
            guard let move = last(.rungChanged, ladder.source.name) else { continue }
            let rung = ladder.source.rungs.firstIndex { $0.name == move.value }.map(UInt8.init) ?? CustomerRow.noRung
            customerCounters.move(on: index, from: row.pointee.rung(index), to: rung)
            row.pointee.setRung(index, rung)
            let (code, notice) = (rules.decisions.ladders[index], last(.downgradePending, ladder.source.name))
            // A later change of rung has ended the grace period.
            let isRunning = code.grace > 0 && (notice ?? move).order >= move.order
            replace(.downgrade, code.key, with: isRunning ? notice?.downgrade(key: code.key) : nil)
        }
        for warning in rules.warnings {
            guard let raise = last(.warningRaised, warning.source.name) else { continue }
            replace(.warning, warning.key, with: raise.warning(key: warning.key))
        }
        for (index, tag) in rules.tags.enumerated() {
            guard let holds = last(.tagEntered, tag.source.name)?.isOpen else { continue }
            let own = tags(of: ordinal)
            if holds != (own >> index & 1 == 1) { setTags(own ^ 1 << index, of: ordinal) }
        }
        // A live record may have fired a trigger that, for subscribers, had fired long before.
        let repeated = rules.playbooks.filter { $0.source.onceTime == nil && stands($0.trigger, for: ordinal) }
        guard playbookStates.hasState(ordinal) else { return }
        // An import may hold a customer who was already waiting for a playbook.
        let heldSince = table.withID(ordinal) { state.expectation(of: $0)?.asOf } ?? Int64.min
        playbookStates[ordinal].steps.removeAll { step in
            !step.isAction && step.since > heldSince && repeated.contains { $0.source.name == step.playbook }
        }
    }
}

extension Announcement {
    /// The `value` that marks a warning or a grace period which began without an event. Subscribers know it as ended.
    private static let muted = "muted"

    fileprivate init(downgrade entry: Entry, on ladder: String) {
        let isMuted = entry.flags.contains(.muted)
        self.init(isMuted ? .downgradeWithdrawn : .downgradePending, name: ladder, time: entry.time)
        if isMuted { value = Self.muted }
        publishedCause = entry.flags.contains(.causedByVersion) ? .version : .deadline
    }

    fileprivate func downgrade(key: UInt64) -> Entry? {
        guard isOpen || value == Self.muted else { return nil }
        var flags: Entry.Flags = isOpen ? [] : .muted
        if publishedCause == .version { flags.insert(.causedByVersion) }
        return Entry(.downgrade, key: key, time: time, value: 0, flags: flags)
    }

    fileprivate init(_ entry: Entry, _ warning: WarningSource) {
        self.init(.warningResolved, name: warning.name, time: entry.time)
        if entry.flags == .open { (kind, value) = (.warningRaised, warning.severity.rawValue) }
        if entry.flags == [.open, .muted] { value = Self.muted }
    }

    /// A resolved warning has an entry too, from which its cooldown runs.
    fileprivate func warning(key: UInt64) -> Entry? {
        if isAbsent { return nil }
        var flags: Entry.Flags = isOpen ? .open : []
        if value == Self.muted { flags = [.open, .muted] }
        return Entry(.warning, key: key, time: time, value: 0, flags: flags)
    }
}
