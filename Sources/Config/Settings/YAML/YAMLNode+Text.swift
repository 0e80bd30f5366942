// Converts the definition of a ladder, warning, tag or playbook between YAML nodes, JSON and YAML text.
import Model

extension YAMLNode {
    /// Reads an edit's definition. JSON is YAML, except for its surrogate pairs and for some unescaped characters.
    static func read(edit text: String) throws(YAMLReader.Failure) -> YAMLNode? {
        let escapes = /\\u([dD][89abAB][0-9a-fA-F]{2})\\u([0-9a-fA-F]{4})|\\\\/.matchingSemantics(.unicodeScalar)
        let joined = text.replacing(escapes) { match in
            let units = [match.1, match.2].compactMap { UInt16($0 ?? "", radix: 16) }
            return units.isEmpty ? String(match.0) : String(decoding: units, as: UTF16.self)
        }
        let yaml = joined.unicodeScalars.map { $0 < " " ? String($0) : escaped($0) }.joined()
        return try YAMLReader.read(Array(yaml.utf8), SourceText(yaml), from: .verbatim)?.inFile(FileLocation.edit)
            .replacingScalars { if case .scalar("null", isPlain: true) = $1.content { nil } else { $1 } }
    }

    /// Replaces every scalar at any depth, or drops its mapping entry if `change` returns nil. A path consists of keys
    /// and the names of list items. It starts anew at `with`, because parameters can move between arms.
    private func replacingScalars(at path: [String] = [], _ change: ([String], YAMLNode) -> YAMLNode?) -> YAMLNode? {
        switch content {
        case .scalar: return change(path, self)
        case .sequence(let items):
            let items = items.map { $0.replacingScalars(at: path + [$0.name], change) ?? $0 }
            return YAMLNode(content: .sequence(items), location: location, origin: origin)
        case .mapping(let pairs):
            let kept = pairs.compactMap { key, value in
                value.replacingScalars(at: (key.raw == "with" ? [] : path) + [key.raw], change).map { (key, $0) }
            }
            return YAMLNode(content: .mapping(kept), location: location, origin: origin)
        }
    }

    /// The entries of a mapping that have a value.
    private var entries: [(key: String, value: YAMLNode)] {
        guard case .mapping(let pairs) = content else { return [] }
        return pairs.compactMap { key, value in
            if case .scalar("", isPlain: true) = value.content { return nil }
            return if case .scalar(let name, _) = key.content { (name, value) } else { nil }
        }
    }

    /// Adds `key` to a mapping that lacks it.
    mutating func setDefault(_ key: String, _ value: String?) {
        guard let value, case .mapping(let pairs) = content, !entries.contains(where: { $0.key == key }) else { return }
        let nodes = [key, value].map {
            YAMLNode(content: .scalar($0, isPlain: false), location: location, origin: .verbatim)
        }
        content = .mapping([(nodes[0], nodes[1])] + pairs)
    }

    /// The definition for the cockpit. All values but ranks, weights and flags are strings. It omits `consent`, which an
    /// edit cannot choose. Variables are expanded, except in `with`, where they may hold secrets.
    package var json: String {
        guard case .mapping(let pairs) = content else { return "null" }
        let editable = YAMLNode(
            content: .mapping(pairs.filter { $0.key.raw != "consent" }), location: location, origin: origin)
        return editable.json(path: [], sortsKeys: false) { node, path in
            if path.dropLast().last == "with" { return Self.quoted(node.unexpanded) }
            let text = node.expanded
            return switch path {
            case ["rungs", "rank"], ["arms", "weight"]: String(Int(text) ?? 0)
            case ["rungs", "lost"], ["once_per_silence"]: String(Section.flags[text.lowercased()] == true)
            default: Self.quoted(text)
            }
        }
    }

    var raw: String { if case .scalar(let text, _) = content { text } else { "" } }
    private var unexpanded: String { origin == .verbatim ? raw : raw.replacing("$$", with: "$") }
    private var expanded: String { (try? Environment.expand(raw, from: origin)) ?? raw }
    private var name: String { entries.first { $0.key == "name" }?.value.expanded ?? "" }

    /// The editable scalars that read the environment.
    package var variables: [(path: [String], node: YAMLNode)] {
        var found: [([String], YAMLNode)] = []
        _ = replacingScalars { path, node in
            if node.expanded != node.unexpanded && path != ["consent"] { found.append((path, node)) }
            return node
        }
        return found
    }

    /// Takes each unchanged value from the file's object, so that its variables still work.
    func keepingVariables(of file: YAMLNode) -> YAMLNode? {
        let variables = file.variables
        return replacingScalars { path, value in
            variables.first {
                $0 == path && ($1.unexpanded == value.raw || path.first != "with" && $1.expanded == value.raw)
            }?.node ?? value
        }
    }

    /// Returns an edit of this object with the variables of its unchanged values, either named or expanded.
    package func json(ofEdit text: String, expandsVariables: Bool) -> String {
        guard !variables.isEmpty, let edit = try? Self.read(edit: text)?.keepingVariables(of: self) else { return text }
        return expandsVariables
            ? edit.json : edit.json(path: [], sortsKeys: false) { node, _ in Self.quoted(node.unexpanded) }
    }

    /// A form that depends on neither layout nor environment. Edits store its digest, so it must never change.
    var canonical: String { canonical(\.raw) }

    /// The same form with the values of the variables. The numbers of rules store its digest.
    var expandedCanonical: String { canonical(\.expanded) }

    private func canonical(_ value: (YAMLNode) -> String) -> String {
        json(path: [], sortsKeys: true) { node, path in
            let text = value(node)
            return Self.quoted(path.last == "when" ? text.split { " \t\n".contains($0) }.joined(separator: " ") : text)
        }
    }

    private func json(path: [String], sortsKeys: Bool, _ scalar: (YAMLNode, [String]) -> String) -> String {
        switch content {
        case .scalar: return scalar(self, path)
        case .sequence(let items):
            return "[\(items.map { $0.json(path: path, sortsKeys: sortsKeys, scalar) }.joined(separator: ","))]"
        case .mapping:
            let members = entries.map {
                "\(Self.quoted($0)):\($1.json(path: path + [$0], sortsKeys: sortsKeys, scalar))"
            }
            return "{\((sortsKeys ? members.sorted() : members).joined(separator: ","))}"
        }
    }

    /// The definition as an item of a list in the configuration file.
    var yamlItem: [String] {
        let lines = entries.flatMap { key, value -> [String] in
            guard case .sequence(let items) = value.content, !items.isEmpty else { return ["\(key): \(value.yaml)"] }
            return ["\(key):"] + items.flatMap(\.yamlItem)
        }
        return lines.enumerated().map { ($0 == 0 ? "  - " : "    ") + $1 }
    }

    /// The value on one line. Only what came from the configuration file can refer to a variable.
    private var yaml: String {
        func word(_ text: String) -> String { PortraitSchema.isName(text) ? text : Self.quoted(text) }
        return switch content {
        case .scalar(let text, _): word(origin == .verbatim ? text.replacing("$", with: "$$") : text)
        case .sequence(let items): "[\(items.map(\.yaml).joined(separator: ", "))]"
        case .mapping: "{ \(entries.map { "\(word($0)): \($1.yaml)" }.joined(separator: ", ")) }"
        }
    }

    /// Returns a string literal that JSON and YAML read alike.
    static func quoted(_ text: String) -> String {
        "\"\(text.unicodeScalars.map { $0 == "\"" || $0 == "\\" ? "\\\($0)" : escaped($0) }.joined())\""
    }

    static func escaped(_ scalar: Unicode.Scalar) -> String {
        switch scalar.value {
        case ..<0x20, 0x7F...0xA0, 0x2028...0x202E, 0x2066...0x2069, 0xFEFF, 0xFFFE, 0xFFFF:
            "\\u" + String(0x10000 + scalar.value, radix: 16).dropFirst()
        default: String(scalar)
        }
    }
}
