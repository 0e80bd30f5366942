// Previews and publishes changes to the rules (docs/rules/change.md).
import Analysis
import Codec
import Engine
import HTTPServer
import Model
import Reporting
import Rules
import Worker

extension Cockpit {
    /// A valid draft, with the rules that the daemons would derive from it.
    private struct Plan {
        var revision: Revision
        var edited: any EditedRules
        var version: Version
        var newFit: FitRecord?
        var movesTooMany = false
        /// The holdouts that a destination would newly hear of.
        var exposed: [ExposedHoldout] = []
    }

    func editState() throws(Problem) -> EditState {
        guard let editor = options.editor else {
            throw Problem(409, "editing is turned off", "set 'cockpit.editing: true', and restart rfmd's services")
        }
        guard let published = editor.published else {
            throw Problem(503, "the edits have not been read yet", shards.problem)
        }
        return EditState(editor, published)
    }

    func previewEdits(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let state = try editState()
        let plan = try plan(checkedDraft(request, state), by: "", state)
        var (version, fit) = (plan.version, PreviewFit(fit: plan.version.fit, isPreviewOnly: plan.newFit != nil))
        var search = WhatIfSearch(version.ruleset(with: fit.fit), isDisconnected: request.isDisconnected)
        let undo = plan.revision.undoes.map { undoEffect(of: $0, plan, state) }
        search.restores = undo?.restores == true
        let metadata = try search.run(shards)
        let playbooks = plan.revision.edits.map(\.object).filter(\.isAboutPlaybook).map(\.name)
        let drafted = version.playbooks.filter { playbooks.contains($0.name) }
        var audiences: [(name: String, outcome: OneOffDraw.Outcome)] = []
        for playbook in drafted where playbook.onceTime != nil {
            let criteria = CustomerQuery(["where": playbook.condition ?? ""])
            audiences.append((playbook.name, try draw(sending: playbook, criteria).run(shards)))
        }
        // The other playbooks are replayed too, because they share the frequency cap.
        if drafted.count == audiences.count { version.playbooks = [] }
        let reach = try reach(of: version)?.playbooks.filter { playbooks.contains($0.playbook.name) }
        let running = state.unpausedPlaybooks().filter { $0.onceTime == nil }
        let newPhases = state.unpausedPlaybooks(after: plan.revision.edits).filter { next in
            running.contains { $0.name == next.name && $0.phase != next.phase }
        }
        return json { json in
            metadata.write(to: json)
            search.write(
                to: json, includesConditions: !search.restores, usesActiveModel: !fit.isPreviewOnly,
                deliveries: plan.edited.deliveries(of: search.events))
            if plan.edited.compiled.rules.needsFit { fit.write(to: json) }
            undo?.write(to: json)
            json.objects("changes", plan.revision.edits) { state.write($0, in: plan.revision, to: json) }
            json.strings("holdout_seen_by", Set(playbooks.flatMap(plan.edited.destinationsSeeingHoldout)).sorted())
            json.objects("exposed_holdouts", plan.exposed) { $0.write(to: json) }
            json.bool("moves_too_many", plan.movesTooMany)
            json.bool("needs_confirmation", plan.movesTooMany || !plan.exposed.isEmpty)
            json.strings("new_phase", newPhases.map(\.name))
            json.objects("audience", audiences) { name, outcome in
                json.string("name", name)
                outcome.write(to: json)
            }
            if let cap = version.contact.cap {
                json.object("cap") {
                    json.number("times", Int64(cap.times))
                    json.measurement("days", PlaybookSource.days(cap.period))
                }
            }
            json.objects("reach", reach ?? []) { $0.write(to: json) }
        }
    }

    /// Asks the shards, unless the log of edits already shows that the undo cannot restore.
    private func undoEffect(of number: Int, _ plan: Plan, _ state: EditState) -> UndoEffect {
        if plan.edited.compiled.version == state.inForce.compiled.version { return UndoEffect(.nothingToRestore) }
        let usable = state.published.edits.revisions.filter { state.inForce.skipped[$0.number] == nil }
        if usable.lastEdit?.number != number { return UndoEffect(.older) }
        let expected = state.inForce.version(with: state.published.fits)
        let isShadowed = expected.ruleset(with: expected.fit).lastEdit?.revision == number
        return isShadowed ? UndoEffect(of: number, shards) : UndoEffect(.rulesOnly)
    }

    func applyEdits(_ request: HTTPRequest, _ principal: Principal) throws(Problem) -> HTTPResponse {
        let number = try apply(checkedDraft(request, editState()), by: principal)
        return json { $0.number("revision", Int64(number)) }
    }

    /// Creates objects, and returns the revision. Throws a 409 if any revision has ever named one of them.
    @discardableResult
    func applyEdits(_ changes: [EditDraft.Change], comment: String, by principal: Principal) throws(Problem) -> Int {
        try apply(EditDraft(comment: comment, changes: changes), by: principal)
    }

    private func apply(_ draft: EditDraft, by principal: Principal) throws(Problem) -> Int {
        guard principal.canManage || draft.onlyPauses else {
            throw Problem(403, "only a manager may apply this change", "an editor may only pause a campaign")
        }
        let author = principal.name ?? (principal.isLocalProcess ? "(socket)" : "(link)")
        // Whoever loses the race for a number checks the draft again, on top of the winner's revision.
        for _ in 0..<16 {
            let state = try editState()
            let plan = try plan(draft, by: author, state)
            if plan.movesTooMany && !draft.isConfirmed {
                let title = "this change moves more than \(state.file.maxMovedPercent) % of the buyers (fit.max_moved)"
                throw Problem(428, title, "preview it, and send it again with \"confirm\": true")
            }
            if let exposure = plan.exposed.first, !draft.isConfirmed { throw exposure.problem }
            do {
                if try state.editor.publish(plan.revision, after: plan.newFit) { return plan.revision.number }
            } catch {
                throw Problem(
                    503, "the change is not confirmed yet", "\(error.text); it may still take effect",
                    cause: .unconfirmed)
            }
        }
        throw Problem(503, "too many changes are being made at once", "try again")
    }

    private func plan(_ draft: EditDraft, by author: String, _ state: EditState) throws(Problem) -> Plan {
        let edits = try draft.edits(state.file, state.published.edits).map(state.endingOneOff)
        var revision = state.published.edits.next(edits, by: author, at: options.now())
        (revision.comment, revision.undoes) = (draft.comment, draft.undoes)
        if revision.encoded.count > Revision.maxBytes {
            throw .invalidEdit(
                "changes", "the changes exceed \(Revision.maxBytes) bytes: shorten them", cause: .invalidSize,
                status: 413)
        }
        let edited: any EditedRules
        do { edited = try state.file.applying(revision.edits, after: state.inForce.edits) } catch {
            throw error.problem
        }
        let newFit = draft.onlyPauses || draft.discardsOverridden ? nil : try newFit(for: edited.compiled, state)
        let published = state.adding(revision, after: newFit)
        let outcome = state.file.inForce(published)
        if let objection = outcome.skipped[revision.number] {
            throw .invalidEdit("changes", objection.text, cause: objection.cause)
        }
        var version = outcome.version(with: published.fits)
        // A preview evaluates only the drafted rules.
        version.lastEdit = nil
        var plan = Plan(revision: revision, edited: edited, version: version, newFit: newFit)
        if !draft.discardsOverridden && !revision.edits.allSatisfy(\.object.isAboutPlaybook) {
            let moves = try Moves(fitter.shards, rules: version.ruleset(with: version.fit))
            plan.movesTooMany = moves.largestShare > Double(state.file.maxMovedPercent) / 100
        }
        let known = ExposedHoldout.all(in: state.file.applying(state.inForce.edits))
        plan.exposed = ExposedHoldout.all(in: edited).filter { !known.contains($0) }
        return plan
    }

    /// Returns the fit to publish, if the one in force lacks something.
    func newFit(for next: VersionCompatibility.CompiledVersion, _ state: EditState) throws(Problem) -> FitRecord? {
        let current = state.inForce.compiled
        guard next.rules.needsFit else { return nil }
        if let objection = VersionCompatibility.objection(to: next, after: current) {
            throw .invalidEdit("changes", objection.text, cause: objection.cause)
        }
        return try state.published.fits.extended(for: next.rules, after: current, now: options.now()) {
            () throws(Problem) in try fitter.fit(next, covering: [state.original.compiled.rules])
        }
    }

    /// Reverts finished one-off campaigns, which frees their playbooks. Call it once a second, off the main thread.
    package func retireFinishedCampaigns() {
        guard let state = try? editState() else { return }
        let oneOffs = state.inForce.edits.map(\.object).filter { state.end(ofOneOff: $0) != nil }
        // The shards' time says that a campaign is over only if none of them is missing.
        guard !oneOffs.isEmpty, (try? fitter.shards.scanShards { $0.version }) != nil,
            let now = shards.query({ _ in }).asOf
        else { return }
        let reverts = oneOffs.filter { state.end(ofOneOff: $0) ?? .max < now }.map { Edit(object: $0, change: .revert) }
        if reverts.isEmpty { return }
        _ = try? state.editor.publish(state.published.edits.next(reverts, by: "rfmd", at: options.now()), after: nil)
    }
}
