// Keeps a restored engine from repeating the events of the gap (see `CatchUp`).
//
// The engine decides as usual, but withholds changes of rungs, warnings, pending downgrades and tags. It only keeps
// what subscribers last received, and Engine+Reconcile later emits the differences. Other events pass unless they were
// published. Nobody enters a playbook, and the published entries are adopted instead.
import Model
import Rules

extension Engine {
    package var isCatchingUp: Bool { catchUp != nil && !isAwaitingImport }

    /// The time as of which all inputs must be read before `hasReadGap` is set. It is nil if no gap is left to read.
    package var gapEnd: Int64? { catchUp?.cursor == nil ? catchUp?.restoredAt : nil }

    /// Begins to catch up. `isComplete` is false if `addAnnouncements` will not get all of the gap's events.
    package func beginCatchUp(
        restoredAt: Int64, isComplete: Bool, isErased: (UnsafeRawBufferPointer) -> Bool = { _ in false }
    ) {
        let next = CatchUp(restoredAt: restoredAt, isComplete: isComplete)
        passImportWait(to: next, except: isErased)
        catchUp = next
        for playbook in rules.playbooks { catchUp?.playbookStarts[rules.triggerKey(of: playbook)] = .min }
    }

    /// Adds encoded announcements, in any order, before the first slice. The id need not be a customer. If its
    /// inputs `mayBeLost`, it becomes one at the end of the gap.
    package func addAnnouncements(_ encoded: UnsafeRawBufferPointer, for id: UnsafeRawBufferPointer, mayBeLost: Bool)
        throws(CorruptState)
    {
        guard let catchUp, let announcements = try? [Announcement](encoded: encoded) else { throw .invalidCatchUp }
        if mayBeLost && (1...Limits.customerIDBytes).contains(id.count) && table.find(id, hash: table.hash(id)) == nil {
            catchUp.newcomers.insert(Array(id))
        }
        for var item in announcements {
            let version = exchange(&item.version, with: "")
            if catchUp.undoesImports { item.cause = .version }
            catchUp[catchUp.key(id)].fold(item)
            // A departure from a shard without a clock carries the wall time.
            if item.kind.isMergeOrErasure { continue }
            // A sweep has the time of the last decision before it. An earlier catch-up backdates its one-off events.
            let start = item.decidedAt + (item.publishedCause == .version ? 1 : 0)
            if item.kind.subject != nil { catchUp.versionStarts.merge([version: start], uniquingKeysWith: min) }
            catchUp.publishedUpTo = max(catchUp.publishedUpTo, min(item.decidedAt, catchUp.restoredAt))
        }
    }

    /// Forgets the rungs and pending downgrades whose topics were not read, because today's ladders do not write them.
    /// Subscribers may have received later ones. If such a ladder returns, it begins without a former rung, as it does
    /// outside a catch-up. Call this after the last `addAnnouncements`.
    package func forgetLadders(otherThan read: [LadderSource]) {
        var unread: [(subject: EffectKind, name: String)] = []
        for ladder in (rules.ladders + (sweep?.oldRules.ladders ?? [])).map(\.source) {
            let isRead = read.contains { $0.name == ladder.name }
            if !isRead { unread.append((.rungChanged, ladder.name)) }
            // All ladders share the topic of pending downgrades.
            if !isRead || ladder.grace > 0 && !read.contains(where: { $0.grace > 0 }) {
                unread.append((.downgradePending, ladder.name))
            }
        }
        guard let catchUp, !unread.isEmpty else { return }
        for ordinal in 0..<table.count {
            let key = table.withID(ordinal) { catchUp.key($0) }
            var known = catchUp[key]
            for (subject, name) in unread {
                if let index = known.index(of: subject, name) { known.remove(at: index) }
                known.insert(.absent(subject, name), at: 0)
            }
            catchUp[key] = known
        }
    }

    /// Returns the customer's key in `catchUp`, or nil if they are not held.
    func heldKey(_ ordinal: Int) -> Digest? {
        guard let catchUp, !catchUp.isAnnouncing else { return nil }
        let key = table.withID(ordinal) { catchUp.key($0) }
        return catchUp.holds(key) ? key : nil
    }

    /// Returns true if an effect must not be emitted. The arguments are those of `emit`.
    @inline(never) @discardableResult
    func withholds(
        _ decision: Decision, _ kind: EffectKind, name: UnsafeRawBufferPointer, from: UnsafeRawBufferPointer?,
        to: UnsafeRawBufferPointer?, time: Int64
    ) -> Bool {
        guard let catchUp, let key = heldKey(decision.ordinal) else { return false }
        let isReplayed = catchUp.isRecount && catchUp.cursor == nil && decision.decidedAt <= catchUp.publishedUpTo
        if isReplayed && kind.subject != nil { return true }
        func text(_ bytes: UnsafeRawBufferPointer?) -> String {
            bytes.map { String(decoding: $0, as: UTF8.self) } ?? ""
        }
        let name = text(name)
        var known = catchUp[key]
        if let subject = kind.subject {
            if known.index(of: subject, name) == nil {
                // Nothing was published on this subject, so subscribers have the value from before this effect.
                let before = Announcement(
                    subject, name: name, value: text(kind == .rungChanged ? from : to), time: time)
                let mayKnow = known.departure == nil && !catchUp.knowsAllAnnouncements(of: key)
                let hadValue = mayKnow && (kind != subject || kind == .rungChanged)
                known.insert(hadValue ? before : .absent(subject, name), at: 0)
            }
            let index = known.index(of: subject, name) ?? 0
            (known[index].cause, known[index].event) = (decision.cause, decision.event.map(Array.init) ?? [])
            noteLatecomer(decision.ordinal)
        } else if kind == .trialSkipped, let index = known.result(ofWait: name, since: time) {
            // A result that was triggered later may belong to the next wait.
            if known[index].kind == kind && known[index].time <= decision.decidedAt { known.remove(at: index) }
        } else if kind == .feedback,
            let index = known.firstIndex(where: {
                ($0.kind, $0.name, $0.value, $0.time) == (kind, name, text(from), time)
            })
        {
            known.remove(at: index)
        } else {
            return false
        }
        catchUp[key] = known
        return true
    }

    /// Forgets what subscribers knew of an id that is merged or erased. Returns true if that event was published.
    func withholdsDeparture(_ kind: EffectKind, of id: UnsafeRawBufferPointer) -> Bool {
        guard let catchUp, case let key = catchUp.key(id), catchUp.records[key] != nil else { return false }
        var known = catchUp[key]
        let published = known.firstIndex { $0.kind == kind }.map { known.remove(at: $0) }
        // Later announcements belong to a new customer with the same id. An erased id's merges are not repeated.
        known.removeAll {
            let endsWithID = $0.kind.subject != nil || $0.kind == .customerMerged || $0.wait != nil
            return endsWithID && $0.order < published?.order ?? (.max, .max)
        }
        catchUp[key] = known
        return published != nil
    }

    /// Notes that an id is erased. Call this after the last `addAnnouncements`.
    ///
    /// Events that follow a published erasure usually belong to a new customer with the same id. But a shard that has lost
    /// its state announces the past again, such as the tier of Ann, who was erased yesterday. Only the end of the gap shows
    /// which it was: if Ann is no customer then, her erasure is announced once more.
    package func noteErased(_ id: UnsafeRawBufferPointer) {
        guard let catchUp, !catchUp.isRecount, catchUp[catchUp.key(id)].describesCustomer else { return }
        catchUp.lingering.insert(Array(id))
    }

    /// Announces the erasure of the noted ids that have not returned.
    func announceLingeringErasures(_ state: CatchUp) {
        for id in state.sortedLingering where suspensions[id] == nil {
            id.withUnsafeBytes { id in
                guard !hasCustomer(id), state[state.key(id)].describesCustomer else { return }
                state.records[state.key(id)] = nil
                emitDeparture(.customerErased, of: id, at: clock ?? state.restoredAt)
            }
        }
        state.lingering = []
    }

    /// Ends the waits and actions of a held customer as the published events did. `includesUnmatched` also adopts the
    /// entries for which there is no wait, as is necessary before the customer is released or removed.
    @inline(never)
    func adoptTrials(_ ordinal: Int, upTo now: Int64 = .max, includesUnmatched: Bool = true) {
        guard let catchUp, let key = heldKey(ordinal) else { return }
        var (known, state) = (catchUp[key], playbookStates[ordinal])
        guard known.contains(where: \.kind.isCampaignEffect) else { return }
        func adopt(after wait: PlaybookState.Step?, where isAdopted: (Announcement) -> Bool) {
            for entry in known where isAdopted(entry) && entry.kind == .trialEntered {
                state.adopt(entry, after: wait, rules.playbooks.first { $0.source.name == entry.name }?.source)
            }
            known.removeAll(where: isAdopted)
        }
        for wait in state.steps where !wait.isAction {
            // A wait that a merge ended must last until that merge, which passes it on to the survivor.
            guard let result = known.result(ofWait: wait.playbook, since: wait.since).map({ known[$0] }),
                result.decidedAt <= now, (result.kind, result.value) != (.trialSkipped, PlaybookReason.merged.rawValue)
            else { continue }
            if catchUp.undoesImports {
                if mayStemFromImport(result, of: wait, ordinal) { continue }
                // This action stays, and may still be waiting in the sender, so its entry must go on counting.
                let entry = PlaybookState.Entry(playbook: result.name, time: result.decidedAt)
                if result.kind == .trialEntered,
                    released.contain(entry) || released.mayBeRepeated(entry, at: entry.time)
                {
                    state.inheritedUntil = max(state.inheritedUntil ?? .min, result.decidedAt)
                }
            }
            state.steps.removeAll { $0 == wait }
            adopt(after: wait) { item in
                // An entry is listed twice if both its trial and its action were read.
                let isCopy = (item.kind, item.decidedAt) == (.trialEntered, result.decidedAt)
                return item.endsWait && item.name == result.name && (item.order <= result.order || isCopy)
            }
        }
        if includesUnmatched { adopt(after: nil) { $0.kind == .trialEntered && $0.decidedAt <= now } }
        for item in known where item.kind == .actionWithdrawn {
            state.steps.removeAll { $0.isAction && $0.playbook == item.name && $0.since <= item.decidedAt }
        }
        catchUp[key] = known
        if exchange(&playbookStates[ordinal], with: state).entries != state.entries { remember(ordinal) }
    }
}

extension Engine.CorruptState {
    static var invalidCatchUp: Self { Self(reason: "the list of published events is invalid") }
}

extension [Announcement] {
    /// Returns the index of the event that ended a wait. Decisions can have other times when they are made again, so
    /// the nearest trigger counts.
    fileprivate func result(ofWait playbook: String, since: Int64) -> Int? {
        indices.filter { self[$0].endsWait && self[$0].name == playbook }
            .min { abs(self[$0].time - since) < abs(self[$1].time - since) }
    }
}

extension PlaybookState {
    /// Adds a published entry and its action. `source` is nil if the rules no longer have the playbook.
    fileprivate mutating func adopt(_ entry: Announcement, after wait: Step?, _ source: PlaybookSource?) {
        entries.addUnlessKnown(Entry(playbook: entry.name, time: entry.decidedAt))
        if entry.value == Assignment.holdoutName { return }
        let until = entry.decidedAt + (source?.expires ?? PlaybookSource.delays.upperBound)
        let lastOrder = wait?.lastOrder ?? (source?.onOrder == .continue ? .max : entry.decidedAt)
        steps.removeAll { $0.isAction && $0.playbook == entry.name }
        steps.append(
            Step(playbook: entry.name, arm: entry.value, since: entry.decidedAt, until: until, lastOrder: lastOrder))
    }
}
