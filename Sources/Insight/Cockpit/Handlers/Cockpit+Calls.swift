// HTTP handlers for the calls and notes of one customer, who need not be on a list. Each call is kept beside the
// earlier ones, and its time identifies it.
import HTTPServer
import History
import Model
import Reporting
import Synchronization

extension Cockpit {
    func calls(of id: String, _ principal: Principal) throws(Problem) -> HTTPResponse {
        let history = try callHistory(of: id)
        return json { history.write(showsNotes: principal.canEdit, to: $0) }
    }

    func addCall(to id: String, _ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        try markChanges.withLock { _ throws(Problem) in try storeCall(of: id, request, by: principal.name) }
        return try calls(of: id, principal)
    }

    private func storeCall(of id: String, _ request: HTTPRequest, by user: String?) throws(Problem) {
        let store = try requireFollowUpStore()
        var body = try MarkRequest(request.body)
        let history = try callHistory(of: id)
        // Only a user who has seen a call-back may cancel it, so this call takes its day over.
        if try hasFlag("keep_call_back", request), body.isDone, let day = history.plannedDay {
            (body.isDone, body.until) = (false, day)
        }
        let replaced = request.parameters["replaces"] == nil ? nil : try call(named: "replaces", request, in: history)
        if body.until != nil && !history.mayCallBack {
            throw Problem(
                400, "the field 'until' is invalid",
                "no list would show this customer: they have no order, may not be contacted, or fail cockpit.follow_up")
        }
        let corrected = replaced.flatMap { body.mayCorrect($0.mark, in: history, as: user) ? $0 : nil }
        let amendedAt = replaced.map { MarkRequest.time(amending: $0.mark, in: history) }
        let time: Int64 =
            corrected?.mark.at ?? amendedAt ?? MarkRequest.time(after: history.marks.last?.mark, now: options.now())
        // A corrected call keeps its caller and its occasion, and so does not settle a warning that came later.
        let author = corrected == nil ? user : corrected?.mark.by
        let done = replaced.flatMap { $0.mark.isNoteOnly || $0.mark.putOffUntil != nil ? nil : $0.mark }
        let call = try body.mark(
            reason: done?.reason ?? history.reason, episode: done?.episode ?? history.episode, today: history.today,
            by: author, at: time)
        guard call != nil || body.note != nil && body.outcome == nil else {
            throw Problem(
                400, "this is neither a call nor a note", "send \"done\": true, an \"until\", or only a \"note\"")
        }
        let mark =
            call
            ?? FollowUpMark(reason: FollowUpMark.noteOnly, episode: time, by: author, at: time, note: body.note)
        try changeMarks { () throws(DatabaseFailure) in
            try store.add(mark, of: history.id, keepsEarlier: true)
            if let corrected { try store.remove(corrected.mark, of: corrected.id) }
        }
    }

    func deleteCall(of id: String, _ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        let store = try requireFollowUpStore()
        try markChanges.withLock { _ throws(Problem) in
            let entry = try call(named: "at", request, in: callHistory(of: id))
            let parts: [(flag: String, name: String, isPresent: Bool)] = [
                ("keep_call_back", "a call-back", entry.mark.putOffUntil != nil),
                ("keep_note", "a note", entry.mark.note != nil),
                ("keep_outcome", "an outcome", entry.mark.outcome != nil),
            ]
            for part in parts {
                guard try hasFlag(part.flag, request), part.isPresent else { continue }
                throw Problem(409, "the entry has \(part.name)", "somebody may have added it meanwhile")
            }
            try changeMarks { () throws(DatabaseFailure) in try store.remove(entry.mark, of: entry.id) }
        }
        return try calls(of: id, principal)
    }

    private func hasFlag(_ name: String, _ request: HTTPRequest) throws(Problem) -> Bool {
        guard let value = request.parameters[name] else { return false }
        guard value == "1" else { throw .invalidParameter(name, value, "expected 1") }
        return true
    }

    private func call(named parameter: String, _ request: HTTPRequest, in history: CallHistory) throws(Problem)
        -> (id: [UInt8], mark: FollowUpMark)
    {
        let text = request.parameters[parameter] ?? ""
        guard let time = CivilTime.parse(text) else {
            throw .invalidParameter(parameter, text, "expected the 'at' of a call, such as 2026-11-23T09:30:00.000Z")
        }
        if let call = history.marks.last(where: { $0.mark.at == time }) { return call }
        throw Problem(404, "the customer has no call or note of that time", "somebody may have deleted it")
    }

    func callHistory(of id: String) throws(Problem) -> CallHistory {
        let marks = try requireFollowUpStore().marks
        // An edit of the rules may have broken the configured condition, which must not hide the calls.
        for condition in [options.followUpRule, nil] {
            let found = try findCustomer(Array(id.utf8), marks: marks, condition: condition) { CallHistory(of: $1, $0) }
            if let found { return found }
        }
        throw Problem(404, "there is no customer '\(id)'")
    }
}
