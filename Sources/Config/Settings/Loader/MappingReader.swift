// Parses a mapping, which describes where the fields of an event are in a topic's records (docs/orders/mapping.md). A
// mapping is written in an entry of `inputs` or in a separate format file.
import Model

struct MappingReader {
    private var section: Section
    private let problems: Problems
    private let schema: PortraitSchema
    /// Whether this is a format with `source`, whose fields mean the same whatever the configuration declares.
    private let hasTraits: Bool

    /// Reads the mapping keys in `section`. The caller must read any other keys and then call `finish`.
    static func read(_ section: inout Section, _ schema: PortraitSchema, isFormat: Bool = false) -> MappingSettings {
        let traits = isFormat ? section.section("source").map(readTraits) : nil
        var reader = MappingReader(
            section: section, problems: section.problems, schema: schema, hasTraits: traits != nil)
        var mapping = reader.mapping()
        mapping.traits = traits
        section = reader.section
        return mapping
    }

    private static func readTraits(_ source: Section) -> SourceTraits {
        var section = source
        defer { section.finish() }
        if section.node("role") == nil { _ = section.required("role", at: section.location) }
        let providers = section.items("proven_with")
        return SourceTraits(
            name: section.nonEmpty("name")?.value, role: section.choice("role", SourceTraits.Role.self),
            envelope: section.choice("envelope", SourceTraits.Envelope.self),
            hasLocalTimestamps: section.flag("local_timestamps") ?? false,
            hasPayerIDs: section.flag("payer_ids") ?? false,
            provenProviders: providers.compactMap { source.text(of: $0, key: source.fullKey("proven_with"))?.value },
            holdsDocuments: section.flag("documents") ?? false,
            priority: section.integer("priority", in: 0...9) ?? 0)
    }

    private enum Names: String, CaseIterable { case exact, loose }
    private enum FreeOrders: String, CaseIterable { case count, skip }
    private enum TrashedOrders: String, CaseIterable { case keep, remove }
    private enum AnonymisedOrders: String, CaseIterable { case keep, erase }

    private mutating func mapping() -> MappingSettings {
        var mapping = MappingSettings()
        mapping.location = section.location
        if let node = section.node("each") { mapping.each = recordPaths(node, section.fullKey("each"), section) }
        mapping.matchesNamesLoosely = section.choice("names", Names.self).map { $0 == .loose }
        mapping.zone = section.nonEmpty("zone")
        mapping.shop = section.nonEmpty("shop")
        mapping.prefix = section.nonEmpty("prefix")
        if let node = section.node("test") { mapping.testConditions = alternatives(node, section.fullKey("test")) }
        if let node = section.node("backfill") {
            mapping.backfillConditions = alternatives(node, section.fullKey("backfill"))
        }
        if let node = section.node("deleted") {
            mapping.deletionMarks = recordPaths(node, section.fullKey("deleted"), section)
        }
        mapping.skipsFreeOrders = section.choice("free_orders", FreeOrders.self).map { $0 == .skip }
        mapping.switches[.trashedOrders] = section.choice("trashed_orders", TrashedOrders.self).map { $0 == .remove }
        let anonymised = section.choice("anonymised_orders", AnonymisedOrders.self)
        mapping.switches[.anonymisedOrders] = anonymised.map { $0 == .erase }
        mapping.overlap = section.choice("overlap", MappingSettings.Overlap.self)
        if var kind = section.section("kind") {
            readKind(&kind, into: &mapping)
            kind.finish()
        }
        if var fields = section.section("fields") { mapping.fields = read(&fields) }
        mapping.events = section.items("events").enumerated().compactMap { index, node in
            event(node, "\(section.fullKey("events"))[\(index)]")
        }
        return mapping
    }

    private func readKind(_ kind: inout Section, into mapping: inout MappingSettings) {
        if let node = kind.node("at") {
            let path = kind.fullKey("at")
            if case .mapping = node.content {
                var inner = Section(node, path: path, problems: problems)
                mapping.constantKind = inner.nonEmpty("value")
                if let at = inner.node("at") { mapping.kindSelector = recordPaths(at, inner.fullKey("at"), inner) }
                inner.finish()
                if mapping.constantKind == nil && mapping.kindSelector.isEmpty {
                    problems.add(node.location, path, "expected a path, {at: path} or {value: constant}")
                }
            } else {
                mapping.kindSelector = recordPaths(node, path, kind)
            }
        }
        for name in MappingSettings.eventKinds where kind.node(name) != nil {
            mapping.kinds[name] = values(kind.items(name), kind.fullKey(name), kind)
        }
    }

    private func event(_ node: YAMLNode, _ path: String) -> MappingSettings.Event? {
        var section = Section(node, path: path, problems: problems)
        guard let kind = section.required("type", at: node.location) else { return nil }
        let types = MappingSettings.eventKinds + ["reject"]
        if !types.contains(kind.value) {
            let hint = Spelling.hint(kind.value, among: types)
            problems.add(at: kind, "'\(kind.value)' is not one of \(types.joined(separator: ", "))\(hint)")
        }
        let expected = kind.value == "reject" ? section.required("expected", at: node.location)?.value : nil
        let when = section.node("when").map { alternatives($0, section.fullKey("when")) } ?? []
        let addsToOrder = section.choice("same_order", SettingsLoader.SameOrder.self) == .add
        let isLowerBound = section.flag("lower_bound") ?? false
        let needs = section.choice("needs", MappingSettings.Switch.self)
        for (key, type) in [("expected", "reject"), ("same_order", "purchase"), ("lower_bound", "order")]
        where section.node(key) != nil && kind.value != type {
            problems.add(section.locationOfKey(key), section.fullKey(key), "applies only to events of type '\(type)'")
        }
        var fields: [String: [MappingSettings.Source]] = [:]
        if var inner = section.section("fields") {
            fields = read(&inner, isRequest: kind.value == "erase" || kind.value == "merge")
        }
        section.finish()
        return .init(
            kind: kind.value, addsToOrder: addsToOrder, isLowerBound: isLowerBound, when: when, fields: fields,
            location: node.location, key: path, expected: expected, needs: needs)
    }

    // MARK: Conditions

    /// Reads a YAML mapping of conditions, all of which must hold. The node may also be a list of such mappings, in
    /// which case any one of them is enough.
    private func alternatives(_ node: YAMLNode, _ path: String) -> [[MappingSettings.Condition]] {
        let alternatives =
            if case .sequence(let items) = node.content {
                items.enumerated().map { conditions($1, "\(path)[\($0)]") }
            } else { [conditions(node, path)] }
        // An alternative without conditions is dropped, because it would match every record.
        return alternatives.filter { !$0.isEmpty }
    }

    private func conditions(_ node: YAMLNode, _ path: String) -> [MappingSettings.Condition] {
        var section = Section(node, path: path, problems: problems)
        return section.namesWithValue.compactMap { name in
            guard let node = section.node(name) else { return nil }
            let key = section.fullKey(name)
            let keyPaths = [Located(name, location: section.locationOfKey(name), key: key)]
            return condition(node, key, keyPaths, section)
        }
    }

    private func condition(_ node: YAMLNode, _ key: String, _ paths: [Located<String>], _ section: Section)
        -> MappingSettings.Condition?
    {
        guard case .mapping = node.content else { return .init(paths: paths, values: values(in: node, key, section)) }
        var inner = Section(node, path: key, problems: problems)
        defer { inner.finish() }
        if let negated = inner.node("not") {
            var result = condition(negated, inner.fullKey("not"), paths, inner)
            result?.isNegated.toggle()
            return result
        }
        let name = inner.node("at_most") == nil ? "unlike" : "at_most"
        return inner.required(name, at: node.location).map { .init(paths: paths, values: [], comparison: (name, $0)) }
    }

    /// Reads one value or a list of values.
    private func values(in node: YAMLNode, _ key: String, _ section: Section) -> [MappingSettings.Value] {
        if case .sequence(let list) = node.content { values(list, key, section) } else { values([node], key, section) }
    }

    private func values(_ nodes: [YAMLNode], _ key: String, _ section: Section) -> [MappingSettings.Value] {
        nodes.compactMap { node in
            if case .scalar(let text, isPlain: true) = node.content, ["null", "~", "Null", "NULL"].contains(text) {
                return Located(nil, location: node.location, key: key)
            }
            return section.text(of: node, key: key).map { Located($0.value, location: $0.location, key: key) }
        }
    }

    // MARK: Fields

    /// Reads a `fields` section. `isRequest` is true for the fields of an erase or merge event. Such events have no
    /// dimensions.
    private func read(_ section: inout Section, isRequest: Bool = false) -> [String: [MappingSettings.Source]] {
        var fields: [String: [MappingSettings.Source]] = [:]
        for name in MappingSettings.fieldNames {
            if let node = section.node(name) { fields[name] = sources(node, section.fullKey(name), name, section) }
        }
        // A dimension is a fact about an order. If the user declares one with the same name as an identity field, the
        // dimension takes precedence in their own mappings.
        let identityNames = MappingSettings.identityFields.filter {
            hasTraits || isRequest || !schema.dimensions.contains($0)
        }
        for name in identityNames {
            guard let node = section.node(name) else { continue }
            fields[MappingSettings.identityPrefix + name] = identitySources(node, name, section)
        }
        readPortraitFields(&section, except: identityNames, into: &fields)
        for name in MappingSettings.feedbackFields {
            guard let node = section.node(name) else { continue }
            // If a dimension has this name, the key has already been read as that dimension. Reuse the result without
            // checking it, because a dimension's values need not be valid kinds of feedback.
            fields[MappingSettings.feedbackPrefix + name] = fields[name] ?? feedbackSources(node, name, section)
        }
        section.finish()
        return fields
    }

    private func identitySources(_ node: YAMLNode, _ name: String, _ section: Section) -> [MappingSettings.Source] {
        let found = sources(node, section.fullKey(name), name, section)
        let hasOnlyPaths = found.allSatisfy { if case .at = $0.origin { true } else { false } }
        if name != "person" && name != "anonymous" && !hasOnlyPaths {
            problems.add(node.location, section.fullKey(name), "expected a path, { at: … } or a list of them")
        }
        return found
    }

    private func feedbackSources(_ node: YAMLNode, _ name: String, _ section: Section) -> [MappingSettings.Source] {
        let found = sources(node, section.fullKey(name), "feedback", section)
        guard name == "feedback" else { return found }
        for source in found {
            var kinds = source.words.map(\.text)
            if case .constant(let kind) = source.origin { kinds.append(kind.value) }
            for kind in kinds { MappingReader.checkFeedbackKind(kind, in: section) }
        }
        return found
    }

    /// Checks that `word` is a valid kind of feedback. If not, reports a problem at the `feedback` key in `fields`.
    static func checkFeedbackKind(_ word: String, in fields: Section) {
        let kinds = FeedbackKind.allCases.map(\.rawValue)
        if kinds.contains(word) { return }
        fields.problems.add(
            fields.locationOfKey("feedback"), fields.fullKey("feedback"),
            "'\(word)' is not one of \(kinds.joined(separator: ", "))\(Spelling.hint(word, among: kinds))")
    }

    /// Reads the fields that supply a customer's attributes, an order's dimensions and a click's action. In a user's
    /// mapping, dimensions and the action are kept only if the configuration declares them, so that an unused path
    /// cannot stop the file from loading.
    private func readPortraitFields(
        _ section: inout Section, except taken: [String], into fields: inout [String: [MappingSettings.Source]]
    ) {
        func read(_ name: String, in section: inout Section, as field: String) -> [MappingSettings.Source] {
            section.node(name).map { sources($0, section.fullKey(name), field, section) } ?? []
        }
        let (prefix, declared) = (MappingSettings.attributePrefix, schema.attributes.map(\.name))
        if var attributes = section.section("attributes") {
            for name in attributes.namesWithValue {
                fields[prefix + name] = read(name, in: &attributes, as: "attribute")
                // Report an undeclared attribute, unless it is in a format file. Format files are exempt because they
                // are shared by configurations that declare different names.
                guard attributes.location.file == 0, !declared.contains(name) else { continue }
                problems.add(
                    attributes.locationOfKey(name), attributes.fullKey(name),
                    "is not declared\(Spelling.hint(name, among: declared)): declare it under the top-level key 'attributes'"
                )
            }
        }
        for (name, field) in [
            (MappingSettings.anyAttributeField, "attribute"), (MappingSettings.anyDimensionField, "dimension"),
        ] {
            fields[name] = read(name, in: &section, as: field)
        }
        for name in Set(MappingSettings.shortNames + schema.dimensions).subtracting(taken).sorted()
        where fields[name] == nil {
            let found = read(name, in: &section, as: "dimension")
            if hasTraits || schema.dimensions.contains(name) { fields[name] = found }
            if !hasTraits && declared.contains(name) { fields[prefix + name, default: []] += found }
        }
        let action = read("action", in: &section, as: "action")
        if hasTraits || !schema.actions.isEmpty { fields["action"] = action }
    }

    private func sources(
        _ node: YAMLNode, _ path: String, _ field: String, _ section: Section
    ) -> [MappingSettings.Source] {
        switch node.content {
        case .scalar: return recordPath(node, path, section).map { [.init(.at([$0]))] } ?? []
        case .sequence(let items):
            return items.enumerated().flatMap { sources($1, "\(path)[\($0)]", field, section) }
        case .mapping: return source(node, path, field).map { [$0] } ?? []
        }
    }

    private static let expectedSourceMessage =
        "expected a path such as /order/id, a list of paths, or one of {at: …}, {value: …}, {sum: …}, {join: […]}, {of: order}"

    /// Every key that the source of some field accepts. They are collected by reading an empty source, so that a new
    /// option needs no entry in a list.
    static let sourceKeys: Set<String> = {
        let problems = Problems(file: "", source: SourceText(""))
        var section = Section(nil, path: "", problems: problems)
        let reader = MappingReader(section: section, problems: problems, schema: PortraitSchema(), hasTraits: false)
        var source = MappingSettings.Source(.sum([], times: []))
        for field in MappingSettings.fieldNames + ["attribute"] {
            _ = reader.readOrigins(&section, field)
            reader.readOptions(&section, field, &source)
        }
        return section.knownKeys
    }()

    /// Reads the keys that say where a value comes from. A valid source has exactly one origin.
    private func readOrigins(_ section: inout Section, _ field: String) -> [MappingSettings.Source.Origin] {
        var origins: [MappingSettings.Source.Origin] = []
        if let node = section.node("at") { origins.append(.at(recordPaths(node, section.fullKey("at"), section))) }
        if let value = section.text("value") { origins.append(.constant(value)) }
        let times = section.node("times").map { recordPaths($0, section.fullKey("times"), section) } ?? []
        if let node = section.node("sum") {
            origins.append(.sum(recordPaths(node, section.fullKey("sum"), section), times: times))
        }
        if let node = section.node("join") {
            origins.append(.join(recordPaths(node, section.fullKey("join"), section)))
        }
        if let of = section.nonEmpty("of") {
            if field != "customer_id" {
                problems.add(at: of, "'of' is only allowed for the customer, as in customer_id: { of: order }")
            } else if !["order", "nobody"].contains(of.value) {
                problems.add(at: of, "'\(of.value)' must be 'order' or 'nobody'")
            }
            origins.append(of.value == "nobody" ? .noCustomer : .customerOfOrder)
        }
        return origins
    }

    private func source(_ node: YAMLNode, _ path: String, _ field: String) -> MappingSettings.Source? {
        var section = Section(node, path: path, problems: problems)
        let origins = readOrigins(&section, field)
        guard origins.count == 1, var source = origins.first.map(MappingSettings.Source.init) else {
            section.finish()
            if origins.isEmpty { problems.add(node.location, path, MappingReader.expectedSourceMessage) }
            if origins.count > 1 {
                problems.add(node.location, path, "use only one of the keys 'at', 'value', 'sum', 'join' and 'of'")
            }
            return nil
        }
        readOptions(&section, field, &source)
        section.finish()
        return source
    }

    /// Reads only the options that apply to `field`, so that any other option is reported as an unknown key.
    private func readOptions(_ section: inout Section, _ field: String, _ source: inout MappingSettings.Source) {
        switch field {
        case "occurred_at", "updated_at":
            source.unit = unit(&section, ["rfc3339", "utc", "any", "s", "ms", "us", "ns", "d"])
            source.zone = section.nonEmpty("zone")
            source.subtractedMilliseconds = section.duration("earlier", in: 1...3_600_000)
        case "amount", "returned", MappingSettings.excludedField:
            source.unit = unit(&section, ["major", "minor"])
            if case .sum = source.origin, let node = section.node("minus") {
                source.deductions = recordPaths(node, section.fullKey("minus"), section)
            }
            source.scale = section.integer("scale", in: 0...38)
            source.decimal =
                section.checked("decimal") { [",", "."].contains($0) ? nil : "expected \",\" or \".\"" }?.value
            if var digits = section.section("digits") {
                for code in digits.namesWithValue { source.digits[code] = digits.integer(code, in: 0...4) }
                digits.finish()
            }
        case "event_id", "customer_id", "order_id", "also", "into", "order_number", "references":
            source.isLowercased = section.checked("case") { $0 == "lower" ? nil : "expected 'lower'" } != nil
            source.prefix = section.nonEmpty("prefix")
            source.after =
                section.checked("after") { $0.utf8.count == 1 ? nil : "expected a single character, such as \"/\"" }?
                .value
        case "status":
            for name in ["counts", "gone", "pending", "basket"] where section.node(name) != nil {
                source.statuses[name] = values(section.items(name), section.fullKey(name), section)
            }
            let fallback = section.checked("else") {
                ["next", "report"].contains($0) ? nil : "expected 'next' or 'report'"
            }
            (source.fallsThrough, source.reportsUnlisted) = (fallback != nil, fallback?.value == "report")
        case "attribute", "dimension", "action", "feedback", "anonymous":
            if field == "attribute" { source.unit = unit(&section, ["s", "ms", "us", "ns", "d"]) }
            if field == "attribute", let node = section.node("for") {
                source.grantee = recordPaths(node, section.fullKey("for"), section)
            }
            if var words = section.section("values") {
                for text in words.namesWithValue {
                    guard let node = words.node(text) else { continue }
                    source.words.append((text, values(in: node, words.fullKey(text), words)))
                }
            }
        default: break
        }
    }

    private func unit(_ section: inout Section, _ units: [String]) -> String? {
        section.checked("unit") { units.contains($0) ? nil : "'\($0)' is not one of \(units.joined(separator: ", "))" }?
            .value
    }

    // MARK: Record paths

    private func recordPaths(_ node: YAMLNode, _ path: String, _ section: Section) -> [Located<String>] {
        guard case .sequence(let items) = node.content else {
            return recordPath(node, path, section).map { [$0] } ?? []
        }
        return items.enumerated().compactMap { recordPath($1, "\(path)[\($0)]", section) }
    }

    /// Reads a record path. JSON member names may start with a dollar sign, so a `$name` that is not an environment
    /// variable is left as it is.
    private func recordPath(_ node: YAMLNode, _ path: String, _ section: Section) -> Located<String>? {
        section.text(of: node, key: path, keepsUnsetVariables: true)
    }
}
