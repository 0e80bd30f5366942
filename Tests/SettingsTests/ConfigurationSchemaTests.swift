// Checks that the configuration's JSON Schema agrees with the loader, and validates configurations with an independent
// validator.
import Foundation
import TestSupport
import Testing

@testable import Commands
@testable import Config
@testable import Settings
@testable import Setup

@Suite struct ConfigurationSchemaTests {
    private typealias Object = [String: Any]
    private let schema: Object

    init() throws {
        schema = try #require(JSONSerialization.jsonObject(with: Data(ConfigurationSchema.text.utf8)) as? Object)
    }

    // MARK: The schema and the loader

    /// A node of the schema. `document` builds a minimal configuration that has the given value at this node.
    private struct Position {
        var node: Object
        var path: String
        var document: (Any) -> Any
    }

    private func positions(_ position: Position, references: [String] = []) -> [Position] {
        let (node, path, document) = (position.node, position.path, position.document)
        var found = [position]
        func add(_ child: Any?, _ suffix: String, reference: String? = nil, _ wrap: @escaping (Any) -> Any = { $0 }) {
            guard let child = child as? Object else { return }
            found += positions(
                Position(node: child, path: path + suffix) { document(wrap($0)) },
                references: references + [reference].compactMap(\.self))
        }
        if let name = (node["$ref"] as? String)?.replacing("#/$defs/", with: ""), !references.contains(name) {
            add((schema["$defs"] as? Object)?[name], "", reference: name)
        }
        for alternative in node["anyOf"] as? [Any] ?? [] { add(alternative, "") }
        add(node["items"], "[]") { [$0] }
        add(node["additionalProperties"], ".*") { [path.hasSuffix(".headers") ? "A" : "/a": $0] }
        for (key, property) in node["properties"] as? Object ?? [:] {
            var siblings = example(node)
            // `same_order` is valid only for an input that does not set `intake`.
            if key == "same_order" { siblings["intake"] = nil }
            add(property, ".\(key)") { [siblings] value in siblings.merging([key: value]) { $1 } }
        }
        return found
    }

    private var positions: [Position] { positions(Position(node: schema, path: "") { $0 }) }

    private func example(_ node: Object) -> Object { (node["examples"] as? [Object])?.first ?? [:] }

    private func json(_ document: Any) throws -> Data {
        try JSONSerialization.data(withJSONObject: document, options: [.withoutEscapingSlashes, .fragmentsAllowed])
    }

    private func problems(_ document: Any) throws -> [SettingsProblem] {
        let text = Array(try json(document))
        do throws(SettingsProblems) {
            _ = try Configuration.load(text: text, file: "test", origin: .operatorFile, usesTopics: false)
            return []
        } catch { return error.problems }
    }

    private func names(after marker: String, in messages: some Sequence<String>) -> Set<String>? {
        messages.first { $0.contains(marker) }.map {
            Set($0.components(separatedBy: marker)[1].components(separatedBy: ", "))
        }
    }

    /// When the loader finds an unknown key, its error lists every key that it looked up in that section.
    @Test func everySectionHasTheSameKeysAsTheLoader() throws {
        let sections = positions.filter { $0.node["properties"] != nil }
        #expect(sections.count > 50)
        for section in sections {
            #if !SLOW_TESTS
            // The deeper sections are those of the mapping language, which repeat for each field.
            if section.path.components(separatedBy: ".").count > 3 { continue }
            #endif
            let properties = try #require(section.node["properties"] as? [String: Object])
            let found = try problems(section.document(example(section.node).merging(["zzz": 1]) { $1 }))
            let known = names(after: "valid keys: ", in: found.filter { $0.key.hasSuffix("zzz") }.map(\.message))
            #expect(known == Set(properties.keys), "\(section.path)")
            #expect(section.node["additionalProperties"] as? Bool == false, "\(section.path)")
            for (key, property) in properties { #expect(property["description"] is String, "\(section.path).\(key)") }
        }
    }

    #if SLOW_TESTS
    @Test func everyEnumHasTheSameChoicesAsTheLoader() throws {
        let enums = positions.filter { $0.node["enum"] != nil }
        #expect(enums.count > 20)
        for position in enums {
            let choices = try #require(position.node["enum"] as? [String])
            let messages = Set(try problems(position.document("zzz")).map(\.message))
                .subtracting(try problems(position.document(choices[0])).map(\.message))
            if let known = names(after: "is not one of ", in: messages) {
                #expect(known == Set(choices), "\(position.path)")
            } else {
                #expect(
                    messages.contains { message in choices.allSatisfy { message.contains($0) } }, "\(position.path)")
            }
        }
    }
    #endif

    // MARK: Validating files

    /// Converts YAML to JSON values as an editor does.
    private func value(_ node: YAMLNode?) -> Any {
        switch node?.content {
        case nil: return NSNull()
        case .scalar(let text, isPlain: false)?: return text
        case .scalar(let text, isPlain: true)?:
            if ["", "null", "~"].contains(text) { return NSNull() }
            if let flag = Bool(text) { return flag }
            if let integer = Int(text) { return integer }
            if let number = Double(text), number.isFinite { return number }
            return text
        case .sequence(let items)?: return items.map(value)
        case .mapping(let pairs)?:
            var object: Object = [:]
            for (key, item) in pairs { if case .scalar(let name, _) = key.content { object[name] = value(item) } }
            return object
        }
    }

    private func value(yaml: String) throws -> Any {
        let bytes = TextNormaliser.normalise(Array(yaml.utf8))
        return value(try YAMLReader.read(bytes, SourceText(String(decoding: bytes, as: UTF8.self)), from: .verbatim))
    }

    /// Returns the validator's errors for each document.
    private func errors(_ documents: [Any]) throws -> [[String]] {
        let script = """
            import json, sys, jsonschema
            schema, *documents = json.load(sys.stdin)
            jsonschema.Draft202012Validator.check_schema(schema)
            validator = jsonschema.Draft202012Validator(schema)
            print(json.dumps([[f"{e.json_path}: {e.message}" for e in validator.iter_errors(d)] for d in documents]))
            """
        let input = "[\(ConfigurationSchema.text),".utf8 + (try json(documents)).dropFirst()
        // Only Debian's own interpreter can import the Debian package that the script needs.
        let result = try Command.run("/usr/bin/python3", ["-c", script], input: Data(input))
        try #require(result.status == 0, "\(result.errorText)")
        let errors = try JSONDecoder().decode([[String]].self, from: Data(result.outputText.utf8))
        try #require(errors.count == documents.count)
        return errors
    }

    #if SLOW_TESTS
    @Test func everyExampleIsValid() throws {
        let folders = ["Config", "docs/examples", "Sources/Config/Settings", "Tests/IntakeTests/Topics"]
        let paths =
            try folders.flatMap { try Repository.files($0, suffixes: [".yaml"]) }
            + Repository.files("Tests/SettingsTests/Fixtures", suffixes: [".yaml"]).filter { $0.contains("/good-") }
        #expect(paths.count > 50)
        var documents = try paths.map { path -> Any in
            let document = try value(yaml: Repository.text(path))
            // A format file holds the keys of one input, and `source`, which no configuration may contain.
            guard let input = document as? Object,
                ["format", "intake", "fields", "events"].contains(where: { input[$0] != nil })
            else { return document }
            return ["inputs": [input.filter { $0.key != "source" }.merging(["topic": "t"]) { $1 }]]
        }
        let draft = ConfigurationDraft(
            brokers: "b", topics: ["t"], zone: "UTC", chosenCurrency: "EUR",
            state: StatePaths(folder: "/srv", name: "a"))
        documents += [try value(yaml: draft.text), try value(yaml: "workers: ${N:-2}\ntime: { clock: $CLOCK }\nfit:")]
        for (name, errors) in zip(paths + ["init", "variables"], try errors(documents)) {
            #expect(errors == [], "\(name)")
        }
    }
    #endif

    @Test func typicalMistakesFailInTheSchemaAndTheLoader() throws {
        let mistakes = [
            "kafka: { bootstrap_servers: b }", "inputs: { topic: t }", "inputs: [{ format: shopify }]",
            "inputs: [{ topic: t, format: shopfy }]", "inputs: [{ topic: t, intake: maybe }]", "preset: adaptiv",
            "inputs: [{ topic: t, fields: { amount: { at: /a, unit: cents } } }]", "money: { currency: gbp }",
            "inputs: [{ topic: t, events: [{ type: sale }] }]", "workers: 0", "snapshots: { every: 5 }",
            "limits: { bytes_per_shard: 1GB }", "warnings: [{ name: quiet }]", "cockpit: { ticks: never }",
            "attributes: { born: datum }", "attributes: { Region: text }", "attributes: [region]",
            "actions: [cart, cart]",
            "dimensions: [Category]", "tags: [{ name: big }]", "tags: [big]",
            "inputs: [{ topic: t, format: stripe, source: { role: shop } }]", "playbooks: [{ name: p }]",
            "playbooks: [{ name: p, trigger: overdue }]", "contact: { at_most: { times: 2 } }",
            "playbooks: [{ name: p, trigger: { warning: overdue }, holdout: 20 }]", "contact: { quiet: night }",
        ]
        let documents = try mistakes.map { try value(yaml: $0) }
        for (index, errors) in try errors(documents).enumerated() {
            #expect(errors != [], "\(mistakes[index])")
            #expect(try !problems(documents[index]).isEmpty, "\(mistakes[index])")
        }
    }

    @Test func theCockpitKeepsFourHundredDaysByDefault() throws {
        #expect(
            try Configuration.load(text: [], file: "", origin: .operatorFile, usesTopics: false).settings.cockpit
                .historyDays == 400)
    }
}
