// Checks rfmd's events against docs/events/subscribe.md and docs/schemas, using a validator that shares no code with
// rfmd.
import Codec
import Foundation
import TestSupport
import Testing

@Suite struct EventSchemaTests {
    private static let docs = Repository.root.appendingPathComponent("docs")

    private static let configuration = """
        kafka: { bootstrap: "localhost:9092" }
        inputs: [ { topic: shop.events } ]
        scores: { recency: { cuts: [7, 30, 90, 180] }, frequency: { cuts: [1, 2, 4, 8] } }
        ladders:
          - name: size
            grace: 30d
            rungs:
              - { name: big, when: "spend(30d) >= 200 && !customer.staff" }
              - { name: small }
        attributes: { staff: flag, marketing: consent, post: consent }
        tags: [{ name: recent, when: "recency < 10" }]
        """

    /// Input records that produce every event type. Where possible, each type is triggered both by a record and by a
    /// timer. The records also cover absent values and ids that need escaping.
    private static let input = """
        {"type":"click","event_id":"k1","customer_id":"c\\"1\\\\\\u000a客","occurred_at":"2026-01-01T09:00:00Z"}
        {"type":"purchase","event_id":"e1","customer_id":"c\\"1\\\\\\u000a客","occurred_at":"2026-01-01T10:00:00Z","amount":"80.00"}
        {"type":"purchase","event_id":"e2","customer_id":"c\\"1\\\\\\u000a客","occurred_at":"2026-01-03T10:00:00Z","amount":"150","attributes":{"marketing":false}}
        {"type":"purchase","event_id":"e3","customer_id":"c\\"1\\\\\\u000a客","occurred_at":"2026-01-05T10:00:00Z","amount":"120"}
        {"type":"purchase","event_id":"e9","customer_id":"c\\"1\\\\\\u000a客","occurred_at":"2026-02-25T10:00:00Z","amount":"12"}
        {"type":"purchase","event_id":"f1","customer_id":"c\\"1\\\\\\u000a客","occurred_at":"2026-02-26T10:00:00Z","amount":"300"}
        """

    /// Returns the events that `rfmd replay` emits for `input`.
    private static func replay(
        _ configuration: String = Self.configuration, _ input: String = Self.input, flags: [String] = []
    ) throws
        -> [String]
    {
        let folder = try TemporaryFolder()
        let result = try Command.run(
            try Repository.binary(),
            [
                "replay", "--config", try folder.write(configuration, to: "rfmd.yaml"), "--until",
                "2026-09-01T00:00:00Z",
                try folder.write(input, to: "events.ndjson"),
            ] + flags)
        try #require(result.status == 0, "\(result.errorText)")
        return result.outputText.split(separator: "\n").map(String.init)
    }

    private struct Verdict: Decodable {
        var schema: String
        var errors: [String]
    }

    /// Validates each line against its schema. If `closed` is true, fields that are not in the schema are errors too.
    private static func validate(_ lines: [String], closed: Bool = false) throws -> [Verdict] {
        let script = Repository.root.appendingPathComponent("Tests/SchemaTests/validate.py").path
        // Only Debian's own interpreter can import the Debian package that the script needs.
        let result = try Command.run(
            "/usr/bin/python3", [script, docs.appendingPathComponent("schemas").path] + (closed ? ["closed"] : []),
            input: Data(lines.joined(separator: "\n").utf8))
        try #require(result.status == 0, "\(result.errorText)")
        let verdicts = try result.outputText.split(separator: "\n").map {
            try JSONDecoder().decode(Verdict.self, from: Data($0.utf8))
        }
        try #require(verdicts.count == lines.count)
        return verdicts
    }

    @Test(arguments: [false, true]) func profilesMatchTheirSchemaAndTheFieldTable(hasScores: Bool) throws {
        let configuration = Self.configuration.replacing("name: size", with: "name: currency")
            .replacing("recency < 10", with: "recency > 10").replacing("scores:", with: hasScores ? "scores:" : "#")
        let line = try #require(try Self.replay(configuration, flags: ["--profiles"]).last)
        let profile = String(try #require(line.wholeMatch(of: /\{"key":".*?","value":(.*)\}/)).1)
        let facts = """
            "tags":["recent"],"orders_total":5,"spend_total":"662.00","currency":"USD",\
            "first_order":"2026-01-01T10:00:00.000Z","last_order":"2026-02-26T10:00:00.000Z","contactable":false,\
            "as_of":"2026-09-01T00:00:00.000Z"
            """
        for part in [facts, #""currency_rung":"small""#, #""r_score":\#(hasScores ? "1" : "null")"#] {
            #expect(profile.contains(part))
        }
        let fixed = ProfileField.fixed.map(\.name)
        let keys = profile.matches(of: /"(\w+)":/).map { String($0.1) }
        #expect(keys.filter { !["tier", "lifecycle", "currency_rung"].contains($0) } == fixed)
        let incomplete = fixed.map { profile.replacing("\"\($0)\":", with: "\"other\":") }
        let verdicts = try Self.validate([profile, profile.replacing("\"662.00\"", with: "662")] + incomplete)
        #expect(verdicts[0].errors == [] && verdicts.dropFirst().allSatisfy { !$0.errors.isEmpty })
    }

    @Test func realEventsAreValidAndHaveNoUndocumentedField() throws {
        let lines = try EventSchemaTests.replay()
        let verdicts = try EventSchemaTests.validate(lines, closed: true)
        for (line, verdict) in zip(lines, verdicts) { #expect(verdict.errors == [], "\(line)") }
        #expect(
            Set(verdicts.map(\.schema)) == [
                "rfm.tier.changed.v1", "rfm.lifecycle.changed.v1", "rfm.ladder.changed.v1",
                "rfm.churn.warning.raised.v1",
                "rfm.churn.warning.resolved.v1", "rfm.downgrade.pending.v1", "rfm.downgrade.withdrawn.v1",
                "rfm.tag.entered.v1", "rfm.tag.left.v1",
            ])
        #expect(lines.contains { $0.contains(#""unit":"condition""#) })
        #expect(lines.last?.contains(#""consents":{"marketing":false,"post":null}"#) == true)
        let causes = Set(
            try lines.map { try #require(try EventSchemaTests.object($0).at("data", "cause", "kind") as? String) })
        #expect(causes == ["event", "deadline"])
    }

    /// A configuration with three playbooks. A playbook is a campaign that emits an action for each customer who
    /// triggers it, and trial events from which the campaign's success is measured.
    private static let playbooks = """
        attributes: { marketing: consent }
        dimensions: [category]
        tags: [{ name: recent, when: "recency < 10" }]
        campaigns: { feedback: true }
        playbooks:
          - { name: thanks, trigger: { tag: recent }, favourite: category, with: { text: 'a "gift"', percent: 10 } }
          - { name: picky, trigger: { tag: recent }, when: "spend_total > 1000" }
          - { name: win_back, trigger: { tag: recent }, holdout: 50% }
        """

    /// The second order withdraws the `thanks` action. `win_back` puts this customer in its holdout (control) group.
    private static let campaignInput = """
        {"type":"purchase","event_id":"e1","customer_id":"c7","occurred_at":"2026-01-01T10:00:00Z","amount":"80","category":"tea"}
        {"type":"purchase","event_id":"e2","customer_id":"c7","occurred_at":"2026-01-02T10:00:00Z","amount":"20"}
        {"type":"feedback","event_id":"f1","customer_id":"c7","occurred_at":"2026-01-03T10:00:00Z","campaign":"春 sale","feedback":"sent","arm":"a"}
        {"type":"feedback","event_id":"f2","customer_id":"c7","occurred_at":"2026-01-04T10:00:00Z","feedback":"unsubscribed"}
        """

    @Test func realActionsAndTrialsAreValidAndEveryFieldIsChecked() throws {
        let lines = try Self.replay(Self.playbooks, Self.campaignInput).filter {
            $0.contains(#""type":"rfm.action."#) || $0.contains(#""type":"rfm.trial."#)
        }
        let verdicts = try Self.validate(lines, closed: true)
        for (line, verdict) in zip(lines, verdicts) { #expect(verdict.errors == [], "\(line)") }
        #expect(
            Set(verdicts.map(\.schema)) == [
                "rfm.action.due.v1", "rfm.action.withdrawn.v1", "rfm.trial.entered.v1", "rfm.trial.skipped.v1",
                "rfm.trial.feedback.v1",
            ])
        for part in [#""arm":"holdout""#, #""favourite":"tea""#, #""percent":"10""#] {
            #expect(lines.contains { $0.contains(part) }, "\(part)")
        }
        var mutated: [String] = []
        for event in try lines.map(Self.object) {
            for key in try #require(event["data"] as? [String: Any]).keys {
                let isOptional = ["consents", "scores", "favourite"].contains(key)
                let changed = [event.replacing(["data", key], -1), event.replacing(["data", key], nil)]
                for object in changed.prefix(isOptional ? 1 : 2) {
                    mutated.append(String(decoding: try JSONSerialization.data(withJSONObject: object), as: UTF8.self))
                }
            }
        }
        for (line, verdict) in zip(mutated, try Self.validate(mutated)) { #expect(verdict.errors != [], "\(line)") }
    }

    private static let identity = """
        kafka: { bootstrap: "localhost:9092" }
        inputs: [ { topic: shop.events } ]
        identity: {}
        erasure: { within: 30d }
        tags: [{ name: recent, when: "recency < 10" }]
        playbooks: [{ name: thanks, trigger: { tag: recent } }, { name: later, trigger: { tag: recent }, wait: 5d }]
        """

    /// When `c6` is merged and `c8` is erased, each of them has an open action from the `thanks` playbook, and is still
    /// waiting for the action from `later`.
    private static let identityInput = """
        {"type":"purchase","event_id":"e1","customer_id":"c6","occurred_at":"2026-01-01T10:00:00Z","amount":"80"}
        {"type":"purchase","event_id":"e2","customer_id":"c8","occurred_at":"2026-01-01T11:00:00Z","amount":"20"}
        {"type":"merge","customer_id":"c6","into":"c7","occurred_at":"2026-01-02T10:00:00Z"}
        {"type":"erase","customer_id":"c8","occurred_at":"2026-01-02T11:00:00Z"}
        """

    @Test func realMergesAndErasuresAreValidAndEveryFieldIsChecked() throws {
        let lines = try Self.replay(Self.identity, Self.identityInput)
        for (line, verdict) in zip(lines, try Self.validate(lines, closed: true)) {
            #expect(verdict.errors == [], "\(line)")
        }
        for part in [#""cause":{"kind":"merge"}"#, #""reason":"merged""#, #""reason":"erased""#] {
            #expect(lines.contains { $0.contains(part) }, "\(part)")
        }
        let departures = try lines.filter { $0.contains(#""type":"rfm.customer."#) }.map(Self.object)
        #expect(departures.map { $0.at("type") as? String } == ["rfm.customer.merged.v1", "rfm.customer.erased.v1"])
        var mutated: [String] = []
        for event in departures {
            for key in try #require(event["data"] as? [String: Any]).keys {
                for object in [event.replacing(["data", key], -1), event.replacing(["data", key], nil)] {
                    mutated.append(String(decoding: try JSONSerialization.data(withJSONObject: object), as: UTF8.self))
                }
            }
        }
        for (line, verdict) in zip(mutated, try Self.validate(mutated)) { #expect(verdict.errors != [], "\(line)") }
    }

    @Test func eventStringsSurviveARoundTrip() throws {
        for line in try EventSchemaTests.replay() {
            let event = try EventSchemaTests.object(line)
            #expect(event.at("data", "customer_id") as? String == "c\"1\\\n客")
            // CloudEvents attributes must not contain control characters.
            for path in ["subject", "partitionkey"] { #expect(event.at(path) as? String == "c\"1\\%0A客") }
            #expect(event.at("time") as? String == event.at("data", "decided_at") as? String)
        }
    }

    @Test func theDocumentedExamplesAreValid() throws {
        let introductory = try Self.examples(in: "docs/events/subscribe.md")
        let detailed = try Self.examples(in: "docs/development/details/subscribe.md")
        #expect(introductory.count == 2)
        #expect(detailed.count == 4)
        let examples = introductory + detailed
        let verdicts = try EventSchemaTests.validate(examples, closed: true)
        for (example, verdict) in zip(examples, verdicts) { #expect(verdict.errors == [], "\(example)") }
        #expect(verdicts.contains { $0.schema == "dead-letter-truncated.v1" })
    }

    /// A field must be explained in a list. Appearing in an example is not enough.
    @Test func theDocumentationExplainsEveryField() throws {
        let text = try Repository.text("docs/reference/events.md")
        let entries = text.components(separatedBy: "\n").filter { $0.contains("- `") }.joined()
        var names: Set<String> = []
        func collect(_ value: Any) {
            if let list = value as? [Any] { for item in list { collect(item) } }
            guard let object = value as? [String: Any] else { return }
            names.formUnion((object["properties"] as? [String: Any])?.keys.map { $0 } ?? [])
            for item in object.values { collect(item) }
        }
        let folder = EventSchemaTests.docs.appendingPathComponent("schemas")
        for file in try FileManager.default.contentsOfDirectory(at: folder, includingPropertiesForKeys: nil)
        where file.lastPathComponent != "profile.v1.json" {
            collect(try JSONSerialization.jsonObject(with: Data(contentsOf: file)))
        }
        #expect(names.count > 25)
        for name in names { #expect(entries.contains("`\(name)`"), "\(name) is not explained") }
    }

    @Test(arguments: RejectionReason.allCases) func theDocumentationNamesEveryReason(reason: RejectionReason) throws {
        let text = try Repository.text("docs/events/subscribe.md")
        #expect(text.contains("\n| `\(reason.name)` | "))
    }

    /// Changes that make any event invalid. Each change replaces the value at a JSON path. A nil value removes the
    /// field.
    private static var commonMutations: [(path: [String], value: Any?)] {
        [
            (["specversion"], "0.3"), (["specversion"], nil), (["id"], nil), (["id"], "12"), (["source"], "rfmd"),
            (["subject"], ""), (["subject"], "a\nb"), (["partitionkey"], "a\u{85}b"),
            (["time"], "2026-01-01"), (["time"], "2026-01-01T00:00:00Z"), (["type"], "rfm.unknown.v2"),
            (["datacontenttype"], "text/plain"),
            (["partitionkey"], nil), (["data"], nil), (["data", "customer_id"], 7), (["data", "values"], nil),
            (["data", "values", "recency"], -1), (["data", "values", "recency"], "3"),
            (["data", "values", "orders"], [String: Int]()),
            (["data", "values", "orders"], ["90": 1]), (["data", "values", "orders", "90d"], 1.5),
            (["data", "values", "spend", "90d"], 80.0),
            (["data", "values", "spend", "90d"], "1e3"), (["data", "cause"], ["kind": 1]),
            (["data", "cause"], ["kind": "event"]),
            (["data", "cause"], ["kind": "deadline", "due": "soon"]),
            (["data", "scores"], NSNull()), (["data", "scores", "churn_risk"], 1.5),
            (["data", "scores", "horizon"], nil),
            (["data", "scores", "r_score"], 0), (["data", "scores", "expected_spend"], 80.0),
            (["data", "consents"], NSNull()), (["data", "consents", "marketing"], "no"),
            (["data", "rules_version"], "3F9A12C07B55"), (["data", "decided_at"], nil),
        ]
    }
    private static var ruleMutations: [(path: [String], value: Any?)] {
        [(["data", "rule", "expression"], nil), (["data", "rule", "expression"], "")]
    }
    private static var downgradeMutations: [(path: [String], value: Any?)] {
        [
            (["data", "ladder"], nil), (["data", "from"], NSNull()), (["data", "to"], nil), (["data", "episode"], "1"),
            (["data", "effective_at"], nil), (["data", "effective_at"], "soon"),
        ]
    }
    private static var preventionMutations: [(path: [String], value: Any?)] {
        [(["data", "prevention"], nil), (["data", "prevention", "must_hold"], nil)]
            + invalidConditions.map { (["data", "prevention", "conditions"], [$0]) }
    }
    private static var changeMutations: [(path: [String], value: Any?)] {
        [
            (["data", "from"], nil), (["data", "to"], NSNull()), (["data", "rule", "ladder"], "no such"),
            (["data", "rule", "rung"], nil), (["data", "distance"], nil), (["data", "distance"], NSNull()),
            (["data", "distance", "next"], nil), (["data", "distance", "previous"], nil),
            (["data", "rank"], 0), (["data", "lost"], "no"), (["data", "neighbours", "up"], nil),
        ]
            + invalidConditions.map { condition in
                (
                    ["data", "distance", "next"],
                    ["rung": "a", "expression": "b < c", "conditions": [condition]] as [String: Any]
                )
            } + [
                (["data", "distance", "next"], ["rung": "a", "conditions": []]),
                (["data", "distance", "next"], ["expression": "true", "conditions": []]),
                (["data", "distance", "next"], ["rung": "a", "expression": "true"]),
            ]
    }

    private static var invalidConditions: [[String: Any]] {
        let good: [String: Any] = [
            "condition": "a < b", "value": 1, "threshold": NSNull(), "unit": "number", "holds": false,
        ]
        return good.keys.map { name in good.filter { $0.key != name } } + [
            good.replacing(["value"], "1"), good.replacing(["threshold"], "1"), good.replacing(["holds"], "no"),
            good.replacing(["unit"], 1), good.replacing(["unit"], "money"), good.replacing(["unit"], "text"),
            good.replacing(["unit"], "duration").replacing(["value"], 1.5), good.replacing(["condition"], ""),
            good.replacing(["unit"], "condition"),
        ]
    }
    private static var warningMutations: [(path: [String], value: Any?)] {
        [
            (["data", "severity"], "urgent"), (["data", "episode"], "1"), (["data", "episode"], nil),
            (["data", "raised_at"], nil),
            (["data", "warning"], nil), (["data", "rule", "warning"], nil),
        ]
    }

    #if SLOW_TESTS
    @Test(arguments: [
        "rfm.tier.changed.v1", "rfm.lifecycle.changed.v1", "rfm.size.changed.v1", "rfm.churn.warning.raised.v1",
        "rfm.churn.warning.resolved.v1", "rfm.downgrade.pending.v1", "rfm.downgrade.withdrawn.v1",
        "rfm.tag.entered.v1", "rfm.tag.left.v1",
    ])
    func mutatedEventsFailValidation(type: String) throws {
        let line = try #require(try EventSchemaTests.replay().first { $0.contains("\"type\":\"\(type)\"") })
        let event = try EventSchemaTests.object(line)
        let typeMutations =
            switch type {
            case "rfm.downgrade.pending.v1": Self.downgradeMutations + Self.preventionMutations
            case "rfm.downgrade.withdrawn.v1": Self.downgradeMutations
            case "rfm.tag.entered.v1", "rfm.tag.left.v1":
                Self.ruleMutations + [
                    (["data", "tag"], nil), (["data", "tag"], "a b"), (["data", "rule", "tag"], nil),
                ]
            default: Self.ruleMutations + (type.contains("warning") ? Self.warningMutations : Self.changeMutations)
            }
        let mutated = (EventSchemaTests.commonMutations + typeMutations).map {
            (path: $0.path, event: event.replacing($0.path[...], $0.value))
        }
        let lines =
            try [line]
            + mutated.map { String(decoding: try JSONSerialization.data(withJSONObject: $0.event), as: UTF8.self) }
        let verdicts = try EventSchemaTests.validate(lines)
        #expect(verdicts[0].errors == [])
        for (line, verdict) in zip(lines, verdicts).dropFirst() { #expect(verdict.errors != [], "\(line)") }
    }

    @Test func addedFieldFailsOnlyClosedValidation() throws {
        let line = try #require(try EventSchemaTests.replay().first)
        let added = try EventSchemaTests.object(line).replacing(["data", "score"], 5)
        let text = String(decoding: try JSONSerialization.data(withJSONObject: added), as: UTF8.self)
        #expect(try EventSchemaTests.validate([text])[0].errors == [])
        #expect(try EventSchemaTests.validate([text], closed: true)[0].errors != [])
    }
    #endif

    /// A subscriber keeps this release's schemas, and a later release adds a value. rfmd itself writes only known ones.
    @Test func aNewValueOfAGrowingListFailsOnlyClosedValidation() throws {
        let alert = #"""
            {"specversion":"1.0","id":"churn-1772020800000-raised","source":"/rfmd/cluster/rfmd",\#
            "type":"rfm.alert.raised.v1","subject":"churn","time":"2026-02-25T12:00:00.000Z",\#
            "datacontenttype":"application/json","partitionkey":"churn","data":{"alert":"churn",\#
            "episode":"churn-1772020800000","raised_at":"2026-02-25T12:00:00.000Z","severity":"high",\#
            "since":"2026-02-18","value":0.3,"usual":0.1,"unit":"share","ladder":null,"rung":null}}
            """#
        let lines = try Self.replay() + Self.replay(Self.playbooks, Self.campaignInput) + [alert]
        let fields = [
            ("tier.changed", "kind"), ("tier.changed", "unit"), ("action.withdrawn", "reason"),
            ("trial.skipped", "reason"), ("trial.feedback", "feedback"), ("alert.raised", "subject"),
            ("alert.raised", "partitionkey"), ("alert.raised", "alert"), ("alert.raised", "unit"),
        ]
        let later = try fields.map { type, field in
            let line = try #require(lines.first { $0.contains("\"rfm.\(type).v1\"") && $0.contains("\"\(field)\":") })
            return line.replacing(try Regex(#""\#(field)":\s*"\w+""#), with: #""\#(field)":"later""#)
        }
        for (line, verdict) in zip(later, try Self.validate(later)) { #expect(verdict.errors == [], "\(line)") }
        for (line, verdict) in zip(later, try Self.validate(later, closed: true)) {
            #expect(verdict.errors != [], "\(line)")
        }
    }

    private static func object(_ line: String) throws -> [String: Any] {
        try #require(try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
    }

    /// Returns the JSON code blocks of a page, each joined into one line.
    private static func examples(in path: String) throws -> [String] {
        let text = try Repository.text(path)
        return text.components(separatedBy: "```json\n").dropFirst().compactMap {
            $0.components(separatedBy: "\n```").first?.replacingOccurrences(of: "\n", with: "")
        }
    }
}

extension [String: Any] {
    fileprivate func at(_ path: String...) -> Any? { at(path) }

    fileprivate func at(_ path: [String]) -> Any? {
        path.reduce(self as Any?) { ($0 as? [String: Any])?[$1] }
    }

    fileprivate func replacing(_ path: ArraySlice<String>, _ value: Any?) -> [String: Any] {
        guard let first = path.first else { return self }
        var copy = self
        copy[first] =
            path.count == 1 ? value : ((self[first] as? [String: Any]) ?? [:]).replacing(path.dropFirst(), value)
        return copy
    }
}
