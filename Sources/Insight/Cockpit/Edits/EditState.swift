// The configuration file and the log of edits at one moment, and their description in GET /v1/edits.
import Codec
import HTTPServer
import Intake
import Model
import Reporting
import Rules
import Worker

struct EditState {
    let editor: any RuleEditor
    let file: any RuleFile
    let published: PublishedState
    let inForce: EditableRules.Outcome
    /// The file's own rules.
    let original: any EditedRules

    init(_ editor: any RuleEditor, _ published: PublishedState) {
        (self.editor, file, self.published) = (editor, editor.file, published)
        (inForce, original) = (file.inForce(published), file.applying([]))
    }

    /// Returns what the daemons would read if these were published.
    func adding(_ revision: Revision, after fit: FitRecord?) -> PublishedState {
        var result = published
        if let fit { result.add(VersionsRecord(fit)) }
        result.add(VersionsRecord(revision, id: revision.nonce))
        return result
    }

    /// Returns the playbooks that would be in force after a valid draft, including the paused ones.
    func unpausedPlaybooks(after draft: [Edit] = []) -> [PlaybookSource] {
        let kept = inForce.edits.filter { edit in !draft.contains { $0.object == edit.object } }
        return file.applying((kept + draft).filter { $0.object.kind != .pause }).compiled.version.playbooks
    }

    private func edits(of object: Edit.Object, in numbers: some RangeExpression<Int>) -> [Edit] {
        published.edits.revisions.filter { numbers.contains($0.number) }.flatMap(\.edits).filter { $0.object == object }
    }

    /// Writes an edit as a difference. The log does not keep what the file said, so today's file stands in for that.
    func write(_ edit: Edit, in revision: Revision, to json: JSONWriter) {
        json.string("kind", edit.object.kind.rawValue)
        json.string("name", edit.object.name)
        var previous = edits(of: edit.object, in: ..<revision.number).last
        if previous?.base != edit.base && edit.change != .revert { previous = nil }
        json.definition("before", definition(after: previous?.change ?? .revert, of: edit))
        json.definition("after", definition(after: edit.change, of: edit))
    }

    /// Returns what a change makes of the edit's object.
    private func definition(after change: Edit.Change, of edit: Edit) -> String? {
        switch change {
        case .set(let text): file.definition(text, of: edit.object, expandsVariables: true)
        case .remove: nil
        case .revert: edit.base == nil ? nil : original[edit.object]
        }
    }

    /// Whether the revision does nothing but end edits that the file had overridden.
    private func discardsOverridden(_ revision: Revision) -> Bool {
        !revision.edits.isEmpty
            && revision.edits.allSatisfy { edit in
                edit.change == .revert && edits(of: edit.object, in: ..<revision.number).last?.base != edit.base
            }
    }

    fileprivate func write(historyBefore end: Int, to json: JSONWriter) {
        let rules = file.applying(inForce.edits)
        json.objects("objects", rules.definitions) { object, definition in
            let problem = rules.problem(with: object)
            let isEdited = inForce.edits.contains { $0.object == object && $0.base == file.base(of: object) }
            let pause = Edit.Object(kind: .pause, name: object.name)
            json.string("kind", object.kind.rawValue)
            json.string("name", object.name)
            json.definition("definition", definition)
            json.string("source", isEdited && problem == nil ? "edit" : "file")
            json.bool("paused", object.kind == .playbook && inForce.edits.contains { $0.object == pause })
            if let problem { json.string("problem", problem.text) }
        }
        json.objects("overridden", file.editsOverriddenInDaemon(in: published.edits)) { edit in
            json.string("kind", edit.object.kind.rawValue)
            json.string("name", edit.object.name)
            json.definition("definition", definition(after: edit.change, of: edit))
        }
        json.objects("history", published.edits.revisions.filter { $0.number < end }.suffix(50).reversed()) {
            revision in
            json.number("revision", Int64(revision.number))
            json.string("author", revision.author)
            json.timestamp("time", revision.time)
            json.string("comment", revision.comment)
            if let undoes = revision.undoes { json.number("undoes", Int64(undoes)) }
            if discardsOverridden(revision) { json.bool("discards_overridden", true) }
            json.objects("changes", revision.edits) { edit in
                write(edit, in: revision, to: json)
                let next = edits(of: edit.object, in: (revision.number + 1)...).first
                if edit.change != .revert, edit.base != (next == nil ? file.base(of: edit.object) : next?.base) {
                    json.string("state", "overridden")
                } else if next == nil,
                    let problem = inForce.skipped[revision.number] ?? rules.problem(with: edit.object)
                {
                    json.string("state", "unusable")
                    json.string("problem", problem.text)
                    problem.cause?.write(to: json)
                } else {
                    json.string("state", next == nil ? "in_force" : "replaced")
                }
            }
        }
    }
}

extension Cockpit {
    func listEdits(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        if options.editor == nil { return json { $0.bool("enabled", false) } }
        let before = request.parameters["before"] ?? String(Int.max)
        guard let end = Int(before) else { throw .invalidParameter("before", before, "expected a revision's number") }
        let state = try editState()
        let expected = state.inForce.compiled.version
        let objects = Set(state.published.edits.revisions.flatMap(\.edits).map(\.object))
        let running = try? fitter.shards.scanShards { $0.version }
        let isSettled = running?.allSatisfy { version in objects.allSatisfy { version.agrees(with: expected, on: $0) } }
        return json { json in
            json.bool("enabled", true)
            json.number("revision", Int64(state.published.edits.head))
            json.string("file", state.file.fingerprint)
            json.bool("settled", isSettled == true && (objects.isEmpty || aggregatesCache.reflectsActiveRules()))
            json.strings("presets", state.file.presets)
            json.objects("destinations", state.file.destinations) { name, kind, isMarketing in
                json.string("name", name)
                json.string("kind", kind)
                if isMarketing { json.bool("is_marketing", true) }
            }
            json.object("declared") {
                json.object("attributes") {
                    for each in expected.schema.attributes { json.string(each.name, each.type.rawValue) }
                }
                json.strings("actions", expected.schema.actions)
            }
            state.write(historyBefore: end, to: json)
        }
    }
}

extension JSONWriter {
    /// Writes null for a definition that another program has published as YAML.
    fileprivate func definition(_ key: String, _ text: String?) {
        let bytes = Array((text ?? "null").utf8)
        if bytes.withUnsafeBytes({ Document().read($0) == nil }) { string(key, nil) } else { raw(key, bytes) }
    }
}

extension RuleFile {
    /// Changes whenever one of the file's objects does.
    var fingerprint: String { Digest(of: applying([]).definitions.flatMap(\.json.utf8)).short }
}

extension Edit.Object {
    var isAboutPlaybook: Bool { kind == .playbook || kind == .pause }
}

extension Version {
    func agrees(with other: Version, on object: Edit.Object) -> Bool {
        let name = object.name
        return switch object.kind {
        case .ladder: ladders.first { $0.name == name } == other.ladders.first { $0.name == name }
        case .warning: warnings.first { $0.name == name } == other.warnings.first { $0.name == name }
        case .tag: tags.first { $0.name == name } == other.tags.first { $0.name == name }
        case .playbook, .pause: playbooks.first { $0.name == name } == other.playbooks.first { $0.name == name }
        }
    }
}
