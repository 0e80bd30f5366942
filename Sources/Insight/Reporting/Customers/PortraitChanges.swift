// Computes how a rule change would affect portraits (customers' attributes, tags and preferences): who would gain or
// lose each tag, and which declarations of attributes, order dimensions and click actions would change.
import Engine
import Model
import Rules

struct PortraitChanges: Sendable {
    private struct TagChange {
        let name: String
        var entering = 0
        var leaving = 0
    }

    private struct Declaration {
        let kind: String
        let name: String
        /// `added`, `removed` or `retyped`.
        let change: String
    }

    /// The tags in the new rules, in order, followed by the removed tags.
    private var tags: [TagChange] = []
    private var declarations: [Declaration] = []

    init() {}

    /// Counts the customers in one engine who would lose a removed tag. `add` counts the other tag changes.
    init(_ engine: Engine, to rules: Ruleset) {
        tags = rules.tags.map { TagChange(name: $0.source.name) }
        let removed = engine.rules.tags.map(\.source.name).filter { !rules.tags.map(\.source.name).contains($0) }
        let counts = removed.isEmpty ? [:] : CustomerReader(engine).tagCounts()
        tags += removed.map { TagChange(name: $0, leaving: counts[$0] ?? 0) }
        let (old, new) = (engine.rules.schema, rules.schema)
        compare("attribute", old.attributes.map(\.name), new.attributes.map(\.name))
        for attribute in new.attributes
        where old.field(ofAttribute: attribute.name) != nil && !old.attributes.contains(attribute) {
            declarations.append(Declaration(kind: "attribute", name: attribute.name, change: "retyped"))
        }
        compare("dimension", old.dimensions, new.dimensions)
        compare("action", old.actions, new.actions)
    }

    private mutating func compare(_ kind: String, _ old: [String], _ new: [String]) {
        declarations += new.filter { !old.contains($0) }.map { Declaration(kind: kind, name: $0, change: "added") }
        declarations += old.filter { !new.contains($0) }.map { Declaration(kind: kind, name: $0, change: "removed") }
    }

    /// Evaluates one customer's tags under the reader's rules, with their new rungs, warnings and earlier tags.
    mutating func add(_ ordinal: Int, _ change: CustomerReader.Change, _ reader: CustomerReader) {
        let rules = reader.query.rules
        if rules.tags.isEmpty { return }
        var (held, features) = (reader.portrait(of: ordinal).tags, reader.features(ordinal))
        features.openWarnings = change.openWarnings
        for (ladder, rungs) in change.rungs.enumerated() { features.rungStringIDs[ladder] = rungs.after }
        for (index, tag) in rules.tags.enumerated() {
            let holds = tag.compiled.holds(features, reader.query.constants)
            if holds == (held >> index & 1 == 1) { continue }
            held ^= 1 << index
            features.portrait?.takeUnretainedValue().assumedTags = held
            if holds { tags[index].entering += 1 } else { tags[index].leaving += 1 }
        }
    }

    /// Adds the counts of another shard.
    mutating func merge(_ other: PortraitChanges) {
        if declarations.isEmpty { declarations = other.declarations }
        for tag in other.tags {
            guard let index = tags.firstIndex(where: { $0.name == tag.name }) else {
                tags.append(tag)
                continue
            }
            tags[index].entering += tag.entering
            tags[index].leaving += tag.leaving
        }
    }

    var events: [(ExpectedEvent, Int)] {
        tags.flatMap { [(.tag($0.name, .tagEntered), $0.entering), (.tag($0.name, .tagLeft), $0.leaving)] }
    }

    func write(to json: JSONWriter) {
        if !tags.isEmpty {
            json.array("tags") {
                for tag in tags where tag.entering + tag.leaving > 0 {
                    json.object {
                        json.string("tag", tag.name)
                        json.number("entering", Int64(tag.entering))
                        json.number("leaving", Int64(tag.leaving))
                    }
                }
            }
        }
        if declarations.isEmpty { return }
        json.objects("declarations", declarations) { declaration in
            json.string("kind", declaration.kind)
            json.string("name", declaration.name)
            json.string("change", declaration.change)
        }
    }

    /// The lines for a terminal. A tag's line has the same three cells as the line for a move between rungs.
    var lines: [String] {
        let rows = tags.flatMap { tag in
            [("enter", tag.entering), ("leave", tag.leaving)].filter { $0.1 > 0 }.map {
                "tag \(tag.name)\t\($0)\t\($1)\n"
            }
        }
        return rows
            + declarations.map {
                let consequence = $0.change == "added" ? "it has no values yet" : "its values would be deleted"
                return "the \($0.kind) \($0.name) would be \($0.change): \(consequence)\n"
            }
    }
}

extension CustomerReader {
    /// Returns the number of customers with each tag, keyed by tag name.
    func tagCounts() -> [String: Int] {
        var counts = [Int](repeating: 0, count: query.rules.tags.count)
        for ordinal in 0..<customerCount {
            let tags = portrait(of: ordinal).tags
            for index in counts.indices where tags >> index & 1 == 1 { counts[index] += 1 }
        }
        return Dictionary(uniqueKeysWithValues: zip(query.rules.tags.map(\.source.name), counts))
    }
}
