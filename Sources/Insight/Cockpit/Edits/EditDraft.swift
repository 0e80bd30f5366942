// Parses a request to change the rules, and turns it into edits.
import Codec
import Intake
import Model
import Reporting
import Worker

struct EditDraft {
    struct Change {
        var object: Edit.Object
        /// The configuration's syntax as JSON, or nil to remove the object.
        var definition: String?
    }

    /// The last revision that the author has seen.
    var revision = 0
    /// The `RuleFile.fingerprint` that the author has seen.
    var fingerprint: String?
    var comment = ""
    var isConfirmed = false
    var changes: [Change] = []
    var undoes: Int?
    var discardsOverridden = false
    /// The one-off campaigns that are named after their labels. Such a change may only create a campaign.
    var newCampaigns: Set<String> = []

    private static let maxChanges = 64
    private static let maxCommentBytes = 1_000

    var onlyPauses: Bool { !changes.isEmpty && changes.allSatisfy { $0.object.kind == .pause && $0.definition != nil } }

    /// The edits that `changes` asks for, whatever the log has.
    func proposedEdits(_ file: any RuleFile) -> [Edit] {
        changes.map { change in
            let base = file.base(of: change.object)
            let removal: Edit.Change = base == nil ? .revert : .remove
            let text = change.definition.map { file.definition($0, of: change.object, expandsVariables: false) }
            return Edit(object: change.object, change: text.map { .set($0) } ?? removal, base: base)
        }
    }

    /// Throws if somebody else has changed one of the objects since `revision`. A pause is never out of date.
    func edits(_ file: any RuleFile, _ log: EditLog) throws(Problem) -> [Edit] {
        var edits = proposedEdits(file)
        let latest = log.revisions.latestEdits
        if onlyPauses {
            if edits.allSatisfy(latest.contains) {
                throw .invalidEdit("changes", "the campaign is already paused", cause: .nothingChanges)
            }
            return edits
        }
        if revision > log.head {
            throw Problem(409, "unknown revision", "the latest is \(log.head): reload the page", cause: .stale)
        }
        if let fingerprint, fingerprint != file.fingerprint {
            throw Problem(
                409, "the draft is out of date", "the configuration file has changed: reload the page", cause: .stale)
        }
        if let undoes {
            guard let undone = log.revisions.first(where: { $0.number == undoes }) else {
                throw .invalidEdit("undo", "there is no revision \(undoes)")
            }
            // Undoing must not discard a later change. All pauses look alike, so any later one counts.
            for edit in undone.edits {
                let isCurrent = latest.first { $0.object == edit.object }?.change ?? .revert == edit.change
                let last = log.revisions.last { $0.edits.map(\.object).contains(edit.object) } ?? undone
                if last.number == undoes || isCurrent && edit.object.kind != .pause { continue }
                throw .invalidEdit(
                    "undo", "\(last.author) has changed '\(edit.object.name)' since: undo that first",
                    cause: .changedLater)
            }
            let earlier = log.revisions.prefix { $0.number < undoes }.latestEdits
            edits = undone.edits.map(\.object).map { object in
                earlier.first { $0.object == object && $0.base == file.base(of: object) }
                    ?? Edit(object: object, change: .revert, base: file.base(of: object))
            }
            if (undone.edits + edits).allSatisfy({ $0.change == .revert }) {
                throw .invalidEdit(
                    "undo", "the configuration file overrides that edit: restore the file first",
                    cause: .overriddenByFile)
            }
            if edits.contains(where: \.definesOneOff) {
                throw .invalidEdit("undo", "a one-off campaign cannot be sent again: create a new campaign")
            }
        }
        guard file.canCheckDaemonsFile else {
            throw Problem(
                409, "this cockpit cannot check edits",
                "it cannot tell which configuration file the daemon has loaded: make edits in a cockpit that has a "
                    + "daemon's snapshots.folder")
        }
        if discardsOverridden {
            edits = file.editsOverriddenInDaemon(in: log).map {
                Edit(object: $0.object, change: .revert, base: file.base(of: $0.object))
            }
        } else if let object = file.notLoadedByDaemon(edits.map(\.object)).first {
            // The daemon would take the new edit for an overridden one, and return to the rule of its older file.
            throw Problem(
                409, "the configuration file is not in force yet",
                "the daemon has not loaded the file's change to '\(object.name)': run 'rfmd reload' first",
                cause: .notLoaded(object.name))
        }
        let objects = Set(edits.map(\.object))
        for rival in log.revisions.reversed() where rival.number > revision {
            guard let name = rival.edits.map(\.object).first(where: objects.contains)?.name else { continue }
            let detail = "\(rival.author) has changed '\(name)' in revision \(rival.number): review that first"
            throw Problem(409, "the draft is out of date", detail, extraMembers: { $0.string("author", rival.author) })
        }
        // A new playbook does not inherit the pause of a removed namesake.
        for object in changes.map(\.object) where object.kind == .playbook && file.applying(latest)[object] == nil {
            let pause = Edit.Object(kind: .pause, name: object.name)
            if !objects.contains(pause) { edits.append(Edit(object: pause, change: .revert)) }
        }
        edits.removeAll { latest.contains($0) || $0.change == .revert && !latest.map(\.object).contains($0.object) }
        if edits.isEmpty { throw .invalidEdit("changes", "this would change nothing", cause: .nothingChanges) }
        return edits
    }
}

extension EditDraft {
    /// `now` is called only for a one-off campaign whose time is `now`.
    init(_ body: [UInt8], _ file: any RuleFile, now: () -> Int64) throws(Problem) {
        let document = Document()
        defer { withExtendedLifetime(document) {} }
        guard let root = body.withUnsafeBytes({ document.read($0) }), root.isObject else {
            throw Problem(400, "the draft is not a JSON object")
        }
        guard let revision = root.member("revision")?.integer, revision >= 0 else {
            throw .invalidEdit("revision", "expected the 'revision' of GET /v1/edits")
        }
        guard root.children.count(where: { ["changes", "preset", "undo", "discard"].contains($0.memberName) }) == 1
        else {
            throw .invalidEdit("changes", "expected exactly one of 'changes', 'preset', 'undo' and 'discard'")
        }
        self.init(revision: revision)
        for member in root.children {
            func expect(_ isValid: Bool, _ what: String) throws(Problem) {
                if !isValid { throw .invalidEdit(member.memberName, "expected \(what)") }
            }
            switch member.memberName {
            case "revision": break
            case "file": fingerprint = member.text
            case "confirm": isConfirmed = member.asText == "true"
            case "comment":
                comment = member.text ?? ""
                try expect(comment.utf8.count <= Self.maxCommentBytes, "at most \(Self.maxCommentBytes) bytes")
            case "undo":
                undoes = member.integer
                try expect(undoes != nil, "the number of a revision")
            case "discard":
                discardsOverridden = member.text == "overridden"
                try expect(discardsOverridden, "\"overridden\"")
            case "preset":
                changes = file.definitions(ofPreset: member.asText)?.map(Change.init) ?? []
                try expect(!changes.isEmpty, "one of \(file.presets.joined(separator: ", "))")
            case "changes":
                let items = member.isArray ? Array(member.children) : []
                try expect((1...Self.maxChanges).contains(items.count), "a list of 1 to \(Self.maxChanges) changes")
                for item in items { try add(item, now: now) }
            default: try expect(false, "only revision, file, comment, confirm, changes, preset, undo or discard")
            }
        }
    }

    private mutating func add(_ item: Node, now: () -> Int64) throws(Problem) {
        let field = "changes[\(changes.count)]"
        let isOneOff = item.member("definition")?.member("trigger")?.member("once") != nil
        let label = isOneOff ? item.member("definition")?.member("with")?.string("label") : nil
        guard item.isObject, let kind = item.string("kind").flatMap(Edit.Kind.init),
            let name = item.string("name") ?? label.map(SentCampaign.playbook),
            let definition = item.children.first(where: { $0.memberName == "definition" }),
            definition.isObject || definition.isNull
        else {
            let kinds = Edit.Kind.allCases.map(\.rawValue).joined(separator: ", ")
            throw .invalidEdit(field, "expected a 'kind' (\(kinds)), a 'name', and a 'definition' or null")
        }
        if item.string("name") == nil { newCampaigns.insert(name) }
        var change = Change(object: Edit.Object(kind: kind, name: name))
        if changes.map(\.object).contains(change.object) { throw .invalidEdit(field, "'\(name)' is changed twice") }
        if definition.isObject {
            let json = JSONWriter()
            json.object {
                for member in definition.children {
                    if member.memberName == "trigger", member.children.map(\.text) == ["now"],
                        member.member("once") != nil
                    {
                        json.object("trigger") { json.timestamp("once", now()) }
                    } else {
                        json.copy(member, as: member.memberName)
                    }
                }
            }
            change.definition = kind == .pause ? "{}" : String(decoding: json.out.array, as: UTF8.self)
        }
        changes.append(change)
    }
}

extension JSONWriter {
    /// Writes a value without the escaped surrogates and the white space that YAML rejects. No valid definition is
    /// deeper than `depth`.
    fileprivate func copy(_ node: Node, as key: String? = nil, depth: Int = 7) {
        if node.isString || node.isNull { return string(key, node.text) }
        guard node.isContainer, depth > 0 else { return raw(key, node.bytes) }
        if node.isArray { return array(key) { for item in node.children { copy(item, depth: depth - 1) } } }
        object(key) { for member in node.children { copy(member, as: member.memberName, depth: depth - 1) } }
    }
}
