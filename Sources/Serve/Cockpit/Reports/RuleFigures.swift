// The rules report, which lists each rule with the number of customers that it matches, and drafts of changed rules.
import Codec
import History
import Intake
import Model
import Rules

struct RuleFigures {
    let census: CustomerAggregates
    let version: Version

    func write(_ versions: [HistoryStore.Version], to json: JSONWriter) {
        let name = version.digest.short
        json.text("version", name)
        json.instant("since", versions.first { $0.name == name }?.at)
        json.array("history") {
            for known in versions {
                json.object {
                    json.text("version", known.name)
                    json.instant("at", known.at)
                    json.number("customers", known.customers)
                }
            }
        }
        json.array("ladders") {
            for (place, ladder) in census.rules.ladders.enumerated() {
                json.object {
                    json.text("name", ladder.source.name)
                    json.array("rungs") {
                        for (rung, counted) in zip(ladder.source.rungs, census.ladders[place]) {
                            json.object {
                                json.text("rung", rung.name)
                                write(rung.rule, to: json)
                                json.number("customers", Int64(counted.customers))
                                json.text("where", Condition.isOn(ladder.source.name, rung.name))
                            }
                        }
                    }
                }
            }
        }
        json.array("warnings") {
            for (warning, count) in zip(census.rules.warnings, census.warnings) {
                json.object {
                    json.text("warning", warning.source.name)
                    json.text("severity", warning.source.severity.rawValue)
                    write(warning.source.rule, to: json)
                    json.number("customers", Int64(count))
                    json.text("where", "warned(\"\(warning.source.name)\")")
                }
            }
        }
    }

    /// Writes a rule, both as a whole and split at its numeric literals.
    private func write(_ rule: String?, to json: JSONWriter) {
        json.text("expression", rule)
        guard let rule else { return json.text("parts", nil) }
        json.array("parts") {
            for part in RuleText(rule).parts {
                switch part {
                case .text(let text): json.text(nil, text)
                case .number(let digits): write(digits, unit: "number", to: json)
                case .duration(let text): write(text, unit: "duration", to: json)
                }
            }
        }
    }

    private func write(_ value: String, unit: String, to json: JSONWriter) {
        json.object {
            json.text("value", value)
            json.text("unit", unit)
        }
    }
}

/// A rules version in which some rules have been replaced.
struct RuleDraft {
    private var version: Version
    /// The names of the changed ladders and warnings.
    private var ladders: [String] = []
    private var warnings: [String] = []

    /// Parses a draft. `body` has the form `{"ladders": {LADDER: {RUNG: TEXT}}, "warnings": {NAME: TEXT}}`.
    init(_ body: [UInt8], of version: Version) throws(Problem) {
        self.version = version
        let document = Document()
        guard let root = body.withUnsafeBytes({ document.read($0) }), root.isObject else {
            throw Problem(400, "the draft is not a JSON object")
        }
        func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }
        for part in root.children where !part.isObject || !["ladders", "warnings"].contains(text(part.key)) {
            throw Problem(
                400, "a draft must have the form {\"ladders\": {LADDER: {RUNG: RULE}}, \"warnings\": {NAME: RULE}}")
        }
        for ladder in root.member("ladders")?.objects ?? [] {
            let name = text(ladder.key)
            guard let place = version.ladders.firstIndex(where: { $0.name == name }) else {
                throw Problem(422, "there is no ladder '\(name)'", more: { $0.text("ladder", name) })
            }
            for rung in ladder.objects {
                let rungName = text(rung.key)
                guard let number = version.ladders[place].rungs.firstIndex(where: { $0.name == rungName }),
                    version.ladders[place].rungs[number].rule != nil
                else { throw Problem(422, "the ladder '\(name)' has no rule for '\(rungName)'") }
                self.version.ladders[place].rungs[number].rule = text(rung.bytes)
            }
            ladders.append(name)
        }
        for warning in root.member("warnings")?.objects ?? [] {
            let name = text(warning.key)
            guard let place = version.warnings.firstIndex(where: { $0.name == name }) else {
                throw Problem(422, "there is no warning '\(name)'", more: { $0.text("warning", name) })
            }
            self.version.warnings[place].rule = text(warning.bytes)
            warnings.append(name)
        }
    }

    func rules() throws(Problem) -> Ruleset {
        do throws(RulesetProblem) { return try version.ruleset() } catch {
            switch error {
            case .rung(let ladder, let rung, let problem):
                let source = version.ladders[ladder]
                throw Problem(422, "invalid rule", problem.message, offset: problem.offset) { json in
                    json.text("ladder", source.name)
                    json.text("rung", source.rungs[rung].name)
                }
            case .warning(let place, let problem):
                let name = version.warnings[place].name
                throw Problem(422, "invalid rule", problem.message, offset: problem.offset) { json in
                    json.text("warning", name)
                }
            case .shape(let text): throw Problem(422, "invalid rules", text)
            }
        }
    }

    // MARK: Configuration snippet

    /// The complete definitions of the changed ladders and warnings, as YAML for the configuration file.
    var configuration: String {
        var lines: [String] = []
        let changed = version.ladders.filter { ladders.contains($0.name) }
        if !changed.isEmpty { lines.append("ladders:") }
        for ladder in changed {
            lines += ["  - name: \(RuleDraft.quoted(ladder.name))", "    rungs:"]
            for rung in ladder.rungs {
                let labels = rung.labels.sorted { $0.key < $1.key }.map { "\($0.key): \(RuleDraft.quoted($0.value))" }
                var members = ["name: \(RuleDraft.quoted(rung.name))"]
                if !labels.isEmpty { members.append("label: { \(labels.joined(separator: ", ")) }") }
                if let rule = rung.rule { members.append("when: \(RuleDraft.quoted(rule))") }
                lines.append("      - { \(members.joined(separator: ", ")) }")
            }
        }
        let warned = version.warnings.filter { warnings.contains($0.name) }
        if !warned.isEmpty { lines.append("warnings:") }
        for warning in warned {
            lines.append(
                "  - { name: \(RuleDraft.quoted(warning.name)), severity: \(warning.severity.rawValue), "
                    + "when: \(RuleDraft.quoted(warning.rule)), cooldown: \(warning.cooldown / 1_000)s }")
        }
        return lines.map { $0 + "\n" }.joined()
    }

    /// Returns a YAML string on a single line. Rules can span several lines, so their lines are joined. Inside single
    /// quotes, only the quote itself needs escaping.
    private static func quoted(_ text: String) -> String {
        let line = text.split(whereSeparator: \.isNewline).joined(separator: " ")
        return "'" + line.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "''") + "'"
    }
}

extension Intake.Node {
    /// The members of an object whose values are strings or objects.
    fileprivate var objects: [Intake.Node] { isObject ? children.filter { $0.isText || $0.isObject } : [] }
}
