// The dashboard's rules report. It lists the rule for each warning, each tag, and each rung (segment) of each ladder
// (segmentation), along with the number of matching customers. Playbooks (automated campaigns) are listed too. This
// file also parses the drafts that users submit to preview rule changes.
import Codec
import Engine
import History
import Intake
import Model
import Rules
import Worker

package struct RulesReport {
    let aggregates: CustomerAggregates
    let version: Version
    /// The number of customers with each tag, keyed by tag name.
    var tagCounts: [String: Int] = [:]

    package init(aggregates: CustomerAggregates, version: Version, tagCounts: [String: Int] = [:]) {
        (self.aggregates, self.version, self.tagCounts) = (aggregates, version, tagCounts)
    }

    package func write(_ versions: [HistoryStore.Version], refits: Set<String>, to json: JSONWriter) {
        let name = version.digest.short
        json.string("version", name)
        json.timestamp("since", versions.first { $0.name == name }?.at)
        json.bool("needs_fit", aggregates.rules.needsFit)
        json.number("incomplete_customers", Int64(aggregates.customersWithIncompleteYear))
        json.objects("history", versions) { entry in
            json.string("version", entry.name)
            json.timestamp("at", entry.at)
            json.number("customers", entry.customers)
            json.bool("refit", refits.contains(entry.name))
        }
        json.objects("ladders", aggregates.rules.ladders.enumerated()) { index, ladder in
            json.string("name", ladder.source.name)
            ladder.source.writeSettings(to: json)
            json.objects("rungs", aggregates.ladders[index].enumerated()) { rungIndex, totals in
                let rung = ladder.source.rungs[rungIndex]
                json.string("rung", rung.name)
                ladder.source.writeRankAndLostFlag(of: rungIndex, to: json)
                json.decimal("yearly_spend", totals.yearlySpend, digits: version.money.exponent)
                write(rung.rule, to: json)
                json.number("customers", Int64(totals.customers))
                json.number("prospects", Int64(totals.prospects))
                json.object("kept") { totals.kept.write(to: json) }
                json.string("where", aggregates.members(of: rung.name, on: index))
            }
        }
        json.objects("warnings", aggregates.rules.warnings.enumerated()) { index, warning in
            json.string("warning", warning.source.name)
            json.string("severity", warning.source.severity.rawValue)
            write(warning.source.rule, to: json)
            json.number("customers", Int64(aggregates.warnings[index]))
            json.number("lost_customers", Int64(aggregates.warningsOfLost[index]))
            json.string("where", "warned(\"\(warning.source.name)\")")
        }
        writePlaybooks(to: json)
        if version.tags.isEmpty { return }
        json.objects("tags", version.tags) { tag in
            json.string("tag", tag.name)
            write(tag.rule, to: json)
            json.number("customers", Int64(tagCounts[tag.name] ?? 0))
            json.string("where", "tagged(\"\(tag.name)\")")
        }
    }

    private func writePlaybooks(to json: JSONWriter) {
        if version.playbooks.isEmpty { return }
        json.objects("playbooks", version.playbooks) { playbook in
            json.string("playbook", playbook.name)
            playbook.writeSettings(to: json)
            write(playbook.condition, to: json)
        }
    }

    /// Writes a rule, both as a whole and split at its numbers, durations and dates.
    private func write(_ rule: String?, to json: JSONWriter) {
        json.string("expression", rule)
        guard let rule else { return json.string("parts", nil) }
        json.array("parts") {
            for part in RuleText(rule).parts {
                switch part {
                case .text(let text): json.string(nil, text)
                case .number(let digits): write(digits, unit: "number", to: json)
                case .duration(let text): write(text, unit: "duration", to: json)
                case .date(let text): write(text, unit: "date", to: json)
                case .percentile(let digits): write(digits, unit: "percentile", to: json)
                }
            }
        }
    }

    private func write(_ value: String, unit: String, to json: JSONWriter) {
        json.object {
            json.string("value", value)
            json.string("unit", unit)
        }
    }
}

extension FollowedShards {
    package func tagCounts() -> [String: Int] {
        let (parts, _) = map { $0.engine.rules.tags.isEmpty ? [:] : CustomerReader($0.engine).tagCounts() }
        return parts.reduce(into: [:]) { $0.merge($1, uniquingKeysWith: +) }
    }
}

/// A rules version in which some rules have been replaced.
package struct RuleDraft {
    package private(set) var version: Version
    /// The names of the changed ladders, warnings and tags.
    private var ladders: [String] = []
    private var warnings: [String] = []
    private var tags: [String] = []

    private static let form = #"{"ladders": {LADDER: {RUNG: RULE}}, "warnings": {NAME: RULE}, "tags": {NAME: RULE}}"#

    /// Parses a draft. `body` must have the shape shown in `form`. Every member is optional.
    package init(_ body: [UInt8], of version: Version) throws(Problem) {
        self.version = version
        let document = Document()
        guard let root = body.withUnsafeBytes({ document.read($0) }), root.isObject else {
            throw Problem(400, "the draft is not a JSON object")
        }
        func text(_ bytes: UnsafeRawBufferPointer) -> String { String(decoding: bytes, as: UTF8.self) }
        for part in root.children where !part.isObject || !["ladders", "warnings", "tags"].contains(text(part.key)) {
            throw Problem(400, "a draft must have the form \(RuleDraft.form)")
        }
        for ladder in root.member("ladders")?.stringOrObjectMembers ?? [] {
            let name = text(ladder.key)
            guard let index = version.ladders.firstIndex(where: { $0.name == name }) else {
                throw Problem(
                    422, "there is no ladder '\(name)'", cause: .unknownName(name),
                    extraMembers: { $0.string("ladder", name) })
            }
            for rung in ladder.stringOrObjectMembers {
                let rungName = text(rung.key)
                guard let rungIndex = version.ladders[index].rungs.firstIndex(where: { $0.name == rungName }),
                    version.ladders[index].rungs[rungIndex].rule != nil
                else { throw Problem(422, "the ladder '\(name)' has no rung '\(rungName)' with a rule") }
                self.version.ladders[index].rungs[rungIndex].rule = text(rung.bytes)
            }
            ladders.append(name)
        }
        for warning in root.member("warnings")?.stringOrObjectMembers ?? [] {
            let name = text(warning.key)
            guard let index = version.warnings.firstIndex(where: { $0.name == name }) else {
                throw Problem(
                    422, "there is no warning '\(name)'", cause: .unknownName(name),
                    extraMembers: { $0.string("warning", name) })
            }
            self.version.warnings[index].rule = text(warning.bytes)
            warnings.append(name)
        }
        for tag in root.member("tags")?.stringOrObjectMembers ?? [] {
            let name = text(tag.key)
            guard let index = version.tags.firstIndex(where: { $0.name == name }) else {
                throw Problem(
                    422, "there is no tag '\(name)'", cause: .unknownName(name),
                    extraMembers: { $0.string("tag", name) })
            }
            self.version.tags[index].rule = text(tag.bytes)
            tags.append(name)
        }
    }

    package func rules() throws(Problem) -> Ruleset {
        do throws(RulesetProblem) { return try version.ruleset() } catch {
            switch error {
            case .rung(let ladder, let rung, let problem):
                let source = version.ladders[ladder]
                throw Problem(422, "invalid rule", problem.message, offset: problem.offset, cause: problem.cause) {
                    json in
                    json.string("ladder", source.name)
                    json.string("rung", source.rungs[rung].name)
                }
            case .warning(let index, let problem):
                let name = version.warnings[index].name
                throw Problem(422, "invalid rule", problem.message, offset: problem.offset, cause: problem.cause) {
                    json in
                    json.string("warning", name)
                }
            case .tag(let index, let problem):
                let name = version.tags[index].name
                throw Problem(422, "invalid rule", problem.message, offset: problem.offset, cause: problem.cause) {
                    $0.string("tag", name)
                }
            case .playbook(let index, let problem):
                // A draft cannot edit a playbook, but it can still break one. All rules together may use only a limited
                // number of time windows, and the draft's rules may leave none for the playbook.
                let name = version.playbooks[index].name
                let detail = "this change breaks the 'when' condition of campaign '\(name)': \(problem.message)"
                throw Problem(
                    422, "invalid rules", detail, cause: problem.cause, extraMembers: { $0.string("playbook", name) })
            case .shape(let text): throw Problem(422, "invalid rules", text)
            }
        }
    }

    // MARK: Configuration snippet

    /// The complete definitions of the changed ladders, warnings and tags, as YAML for the configuration file.
    package var configuration: String {
        var lines: [String] = []
        let changedLadders = version.ladders.filter { ladders.contains($0.name) }
        if !changedLadders.isEmpty { lines.append("ladders:") }
        for ladder in changedLadders {
            lines.append("  - name: \(RuleDraft.quoted(ladder.name))")
            if ladder.grace > 0 { lines.append("    grace: \(RuleDraft.duration(ladder.grace))") }
            if ladder.hold > 0 { lines.append("    hold: \(RuleDraft.duration(ladder.hold))") }
            if ladder.margin != LadderSource.noMargin {
                lines.append("    margin: \(JSONWriter.decimal(Int128(ladder.margin), digits: 3))")
            }
            lines.append("    rungs:")
            for rung in ladder.rungs {
                let labels = rung.labels.sorted { $0.key < $1.key }.map { "\($0.key): \(RuleDraft.quoted($0.value))" }
                var members = ["name: \(RuleDraft.quoted(rung.name))"]
                if !labels.isEmpty { members.append("label: { \(labels.joined(separator: ", ")) }") }
                if let rank = rung.rank { members.append("rank: \(rank)") }
                if let isLost = rung.isLost { members.append("lost: \(isLost)") }
                if let rule = rung.rule { members.append("when: \(RuleDraft.quoted(rule))") }
                lines.append("      - { \(members.joined(separator: ", ")) }")
            }
        }
        let changedWarnings = version.warnings.filter { warnings.contains($0.name) }
        if !changedWarnings.isEmpty { lines.append("warnings:") }
        for warning in changedWarnings {
            let hold = warning.hold > 0 ? ", hold: \(RuleDraft.duration(warning.hold))" : ""
            let once = warning.isOncePerSilence ? ", once_per_silence: true" : ""
            lines.append(
                "  - { name: \(RuleDraft.quoted(warning.name)), severity: \(warning.severity.rawValue), "
                    + "when: \(RuleDraft.quoted(warning.rule)), cooldown: \(warning.cooldown / 1_000)s\(hold)\(once) }")
        }
        if !tags.isEmpty { lines.append("tags:") }
        for tag in version.tags where tags.contains(tag.name) {
            lines.append("  - { name: \(RuleDraft.quoted(tag.name)), when: \(RuleDraft.quoted(tag.rule)) }")
        }
        return lines.map { $0 + "\n" }.joined()
    }

    private static func duration(_ milliseconds: Int64) -> String {
        let (days, rest) = milliseconds.quotientAndRemainder(dividingBy: CivilTime.millisecondsPerDay)
        return rest == 0 ? "\(days)d" : "\(milliseconds)ms"
    }

    /// Returns a YAML string on a single line. Rules can span several lines, so their lines are joined. Inside single
    /// quotes, only the quote itself needs escaping.
    private static func quoted(_ text: String) -> String {
        let line = text.split(whereSeparator: \.isNewline).joined(separator: " ")
        return "'" + line.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "''") + "'"
    }
}

extension Intake.Node {
    /// This object's string-valued and object-valued members.
    fileprivate var stringOrObjectMembers: [Intake.Node] {
        isObject ? children.filter { $0.isString || $0.isObject } : []
    }
}
