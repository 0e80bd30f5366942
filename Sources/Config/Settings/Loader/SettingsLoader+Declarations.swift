// Reads `attributes`, `dimensions` and `actions`, which declare the extra data that rfmd collects about customers
// (docs/rules/portraits.md). An attribute is a fact about a customer, a dimension is a fact about an order, and an
// action is the purpose of a click, such as `cart`.
import Model

extension SettingsLoader {
    /// Merges one file's declarations into `schema`. An attribute overrides any attribute of the same name from an
    /// earlier file. The schema stays valid even if the file has errors, so that the inputs and rules can still be
    /// checked against it.
    static func mergeDeclarations(_ file: inout Section, into schema: inout PortraitSchema) {
        mergeAttributes(&file, into: &schema)
        mergeNames(
            "dimensions", &file, into: &schema.dimensions, limit: Limits.dimensions,
            reserved: PortraitSchema.reservedDimensions)
        mergeNames("actions", &file, into: &schema.actions, limit: Limits.actions)
    }

    private static func mergeAttributes(_ file: inout Section, into schema: inout PortraitSchema) {
        guard let node = file.node("attributes") else { return }
        guard case .mapping = node.content else {
            return file.problems.add(
                node.location, "attributes",
                "expected a type for each name, such as { region: text, born: date }, found \(node.kind)")
        }
        var section = Section(node, path: "attributes", problems: file.problems)
        var excess: [Located<String>] = []
        for key in section.names {
            let name = Located(key, location: section.locationOfKey(key), key: section.fullKey(key))
            let attribute = PortraitSchema.Attribute(key, attributeType(of: name, &section) ?? .text)
            guard checkDeclaredName(name, file.problems) else { continue }
            if let field = schema.field(ofAttribute: key) {
                schema.attributes[field] = attribute
            } else if schema.attributes.count < Limits.attributes {
                schema.attributes.append(attribute)
            } else {
                excess.append(name)
            }
        }
        report(excess, of: "attributes", limit: Limits.attributes, file.problems)
    }

    /// Maps type names that are common in databases and forms to their rfmd equivalents.
    private static let foreignTypes = [
        "string": "text", "str": "text", "varchar": "text", "enum": "text", "int": "number", "integer": "number",
        "float": "number", "decimal": "number", "bool": "flag", "boolean": "flag", "datetime": "date",
        "timestamp": "date", "email": "contact", "phone": "contact", "name": "contact", "address": "contact",
    ]

    private static func attributeType(of name: Located<String>, _ section: inout Section) -> PortraitSchema
        .AttributeType?
    {
        let types = PortraitSchema.AttributeType.allCases.map(\.rawValue)
        let list = types.joined(separator: ", ")
        guard let text = section.required(name.value, at: name.location, "needs a type: one of \(list)") else {
            return nil
        }
        if let type = PortraitSchema.AttributeType(rawValue: text.value) { return type }
        let word = text.value.lowercased()
        let intendedType = types.contains(word) ? word : foreignTypes[word]
        let hint = intendedType.map { " (did you mean '\($0)'?)" } ?? Spelling.hint(word, among: types)
        section.problems.add(at: text, "'\(text.value)' is not one of \(list)\(hint)")
        return intendedType.flatMap(PortraitSchema.AttributeType.init)
    }

    private static func mergeNames(
        _ key: String, _ file: inout Section, into names: inout [String], limit: Int, reserved: Set<String> = []
    ) {
        var seen: Set<String> = []
        var excess: [Located<String>] = []
        for (index, node) in file.items(key).enumerated() {
            guard let name = file.text(of: node, key: "\(key)[\(index)]"), checkDeclaredName(name, file.problems) else {
                continue
            }
            if name.value == "hour" || name.value == "weekday", reserved.contains(name.value) {
                file.problems.add(at: name, "'\(name.value)' is built in and does not need to be declared: remove it")
            } else if reserved.contains(name.value) {
                file.problems.add(
                    at: name,
                    "the name '\(name.value)' is reserved for an event field or a rule keyword: choose another, such as 'order_\(name.value)'"
                )
            } else if !seen.insert(name.value).inserted {
                file.problems.add(at: name, "'\(name.value)' is already in the list")
            } else if !names.contains(name.value) {
                if names.count < limit { names.append(name.value) } else { excess.append(name) }
            }
        }
        report(excess, of: key, limit: limit, file.problems)
    }

    /// Reports a problem at the first name that exceeds the limit.
    private static func report(_ excess: [Located<String>], of key: String, limit: Int, _ problems: Problems) {
        guard let first = excess.first else { return }
        problems.add(
            at: first,
            "there are \(limit + excess.count) \(key), including the preset's; at most \(limit) are allowed")
    }

    private static func checkDeclaredName(_ name: Located<String>, _ problems: Problems) -> Bool {
        if PortraitSchema.isName(name.value) { return true }
        let plain = String(name.value.lowercased().map { $0 == "-" || $0 == " " || $0 == "." ? "_" : $0 })
        problems.add(
            at: name,
            "a name must begin with a letter, and consist of at most 64 lower-case letters (a-z), digits and '_'"
                + (PortraitSchema.isName(plain) ? ": write \(plain)" : ""))
        return false
    }
}
