// Lets users mark an at-risk customer on the follow-up list as contacted ("done"), put the call off, or undo either.
import Analysis
import Engine
import HTTPServer
import History
import Intake
import Model
import Reporting
import Synchronization
import Threads
import Worker

/// The body of a request that sets or removes a mark.
struct MarkRequest {
    static let maxDaysAhead: Int64 = 366

    var isDone: Bool
    /// The day until which to put the follow-up off.
    var until: Int64?
    var outcome: FollowUpMark.Outcome?
    var note: String?
    /// The note that the user saw on the entry that they correct. It is empty if they saw none.
    var previousNote: String?
    /// The outcome that they saw there. Users of a shared link have no name, so only this reveals a colleague's.
    var previousOutcome: String?

    init(_ body: [UInt8]) throws(Problem) {
        // The non-null members of the body. `text` is empty for objects and arrays.
        var members: [String: (text: String, isString: Bool)] = [:]
        Document.reading(body) { root -> Void in
            guard root.isObject else { return }
            for member in root.children where !member.isNull {
                let text = member.isContainer ? "" : String(decoding: member.bytes, as: UTF8.self)
                members[String(decoding: member.key, as: UTF8.self)] = (text, member.isString)
            }
        }
        guard let done = members["done"].flatMap({ Bool($0.text) }) else {
            throw Problem(400, "the field 'done' is required", "expected {\"done\": true} or {\"done\": false}")
        }
        isDone = done
        previousNote = members["previous_note"]?.text
        previousOutcome = members["previous_outcome"]?.text
        if let text = members["until"]?.text {
            guard !done, let day = CivilTime.day(text) else {
                let advice = done ? "to put a follow-up off, send \"done\": false" : CivilTime.expectedDate
                throw Problem(400, "the field 'until' is invalid", advice)
            }
            until = day
        }
        if let (text, isString) = members["outcome"], !(isString && text.isEmpty) {
            guard let known = FollowUpMark.Outcome(rawValue: text) else {
                let names = FollowUpMark.Outcome.allCases.map(\.rawValue).joined(separator: ", ")
                throw Problem(400, "the field 'outcome' is invalid", "expected one of \(names)")
            }
            outcome = known
        }
        if let (text, isString) = members["note"] {
            guard isString, text.utf8.count <= FollowUpMark.maxNoteBytes else {
                throw Problem(
                    400, "the field 'note' is invalid",
                    "expected a string of at most \(FollowUpMark.maxNoteBytes) bytes")
            }
            note = text.isEmpty ? nil : text
        }
    }

    /// Returns the mark for a customer who has this reason today, or nil if it is neither done nor put off.
    func mark(reason: String, episode: Int64, today: Int64, by user: String?, at time: Int64) throws(Problem)
        -> FollowUpMark?
    {
        if let until, !(1...MarkRequest.maxDaysAhead).contains(until - today) {
            throw Problem(
                400, "the field 'until' is invalid",
                "expected a date from \(dayText(today + 1)) to \(dayText(today + MarkRequest.maxDaysAhead))")
        }
        guard isDone || until != nil else { return nil }
        return FollowUpMark(
            reason: isDone ? reason : FollowUpMark.putOff, episode: until ?? episode, by: user, at: time,
            outcome: outcome, note: note)
    }

    /// Returns false if the request was made on an outdated view, or would overwrite what a colleague wrote. It
    /// then becomes a further entry, so that nothing is lost or appears under another name.
    func mayCorrect(_ mark: FollowUpMark, in history: CallHistory, as user: String?) -> Bool {
        // Programs that send no `previous_note` rely on correcting anybody's call in place.
        guard let previousNote else { return mark.by == user || mark.note == note }
        let isSuperseded = history.marks.contains { $0.mark.at > mark.at && $0.mark.settlesFollowUp }
        let isUnchanged = previousNote == (mark.note ?? "") && previousOutcome == mark.outcome?.rawValue
        return mark.by == user && !isSuperseded && isUnchanged
    }

    /// Returns the time for a new mark. The newest mark decides, even if the clock has been set back.
    static func time(after last: FollowUpMark?, now: Int64) -> Int64 { max(now, (last?.at ?? 0) + 1) }

    /// Returns the time for a second account of a call. It directly follows the latest call, so that it decides the
    /// status but starts no new rest.
    static func time(amending mark: FollowUpMark, in history: CallHistory) -> Int64 {
        let lastCall = history.marks.last { $0.mark.settlesFollowUp }
        var next: Int64 = max(mark.at, lastCall?.mark.at ?? 0) + 1
        while history.marks.contains(where: { $0.mark.at == next }) { next += 1 }
        return next
    }
}

extension Cockpit {
    /// Sets or removes a follow-up mark. `CustomerMarks` decides how long it applies.
    func setFollowUpMark(_ id: String, _ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        try markChanges.withLock { _ throws(Problem) in try storeMark(of: id, request, by: principal.name) }
        return HTTPResponse(204, "")
    }

    private func storeMark(of id: String, _ request: HTTPRequest, by user: String?) throws(Problem) {
        func hasColleaguesNote(_ mark: FollowUpMark) -> Bool { mark.note != nil && mark.by != user }
        let followUpStore = try requireFollowUpStore()
        let body = try MarkRequest(request.body)
        guard let listed = try listedCustomer(Array(id.utf8), marks: followUpStore.marks) else {
            throw Problem(
                404, "'\(id)' is not on the follow-up list",
                "the customer has ordered or refused consent, or the reason no longer applies"
            )
        }
        let mark = try body.mark(
            reason: listed.reason, episode: listed.episode, today: listed.today, by: user,
            at: MarkRequest.time(after: listed.marks.last?.mark, now: options.now()))
        try changeMarks { () throws(DatabaseFailure) in
            if let mark {
                // A colleague's note moves to a key that the new mark cannot replace.
                for (owner, old) in listed.marks where old.sequence == 0 && hasColleaguesNote(old) {
                    try followUpStore.add(old, of: owner, keepsEarlier: true)
                    try followUpStore.remove(old, of: owner)
                }
                return try followUpStore.add(mark, of: listed.id)
            }
            for (owner, mark) in listed.marks {
                // A call from /v1/calls stays in the customer's history, and so does a colleague's note.
                var kept = mark
                kept.reason = FollowUpMark.putBack
                if mark.sequence > 0 || hasColleaguesNote(mark) {
                    try followUpStore.add(kept, of: owner, keepsEarlier: true)
                }
                try followUpStore.remove(mark, of: owner)
            }
        }
    }

    func requireFollowUpStore() throws(Problem) -> FollowUpStore {
        if let followUpStore { return followUpStore }
        throw Problem(
            404, "this cockpit does not store follow-up marks",
            "they are turned off (cockpit.ticks: false), or the cockpit's folder is not writable")
    }

    func changeMarks(_ change: () throws(DatabaseFailure) -> Void) throws(Problem) {
        defer { invalidateFollowUpCache() }
        do { try change() } catch { throw Problem(500, "cannot save the follow-up mark", error.text) }
    }

    /// A customer on the follow-up list, with their current id.
    private struct ListedCustomer: Sendable {
        var id: [UInt8]
        var reason: String
        var episode: Int64
        /// The marks that keep the customer off the list, or would once the newer ones are removed, oldest first.
        var marks: [CustomerMarks.Stored]
        var today: Int64
    }

    private func listedCustomer(_ id: [UInt8], marks: [[UInt8]: [FollowUpMark]]) throws(Problem) -> ListedCustomer? {
        try findCustomer(id, marks: marks, condition: options.followUpRule) { entries, ordinal in
            guard let entry = entries.entry(ordinal, entries.reader.features(ordinal)) else { return nil }
            let planned = CustomerMarks(of: ordinal, lastOrder: 0, entries.reader, among: marks).all.filter {
                $0.mark.putOffUntil ?? .min > entries.today && $0.mark != entry.mark
            }
            return ListedCustomer(
                id: entries.reader.id(of: ordinal), reason: entries.name(of: entry.reason), episode: entry.episode,
                marks: planned + entry.marks, today: entries.today)
        }
    }

    /// Returns what `read` makes of the customer with this current or former id, or nil if there is no such customer.
    func findCustomer<Found: Sendable>(
        _ id: [UInt8], marks: [[UInt8]: [FollowUpMark]], condition: String?,
        read: @escaping @Sendable (FollowUpEntries, _ ordinal: Int) -> Found?
    ) throws(Problem) -> Found? {
        let display = try displayFit()
        let (parts, metadata) = shards.map { shard -> Found? in
            guard let entries = try? FollowUpEntries(shard, condition, display, marks: marks, findsRising: true)
            else { return nil }
            return entries.reader.ordinal(ofAnyID: id).flatMap { read(entries, $0) }
        }
        if metadata.respondingShards == 0 { throw .noShardsAvailable(shards) }
        let found = parts.compactMap(\.self).last
        if found == nil, let unavailable = metadata.unavailableShards {
            throw Problem(503, unavailable, "one of them may hold this customer: try again when they are back")
        }
        return found
    }
}
