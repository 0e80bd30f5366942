// Reads the `inputs`, `ladders`, `warnings` and `tags` sections of the configuration. A ladder is a customer
// segmentation, and its rungs are the segments, each with a rule that selects its customers.
import Model

extension SettingsLoader {
    /// Reads the inputs. If inputs are optional and the file lists none, returns a default input for native events, so
    /// that event files can still be read.
    static func inputs(_ root: inout Section, _ settings: Settings, isRequired: Bool) -> [InputSettings] {
        let problemsBefore = root.problems.list.count
        let items = root.items("inputs")
        if items.isEmpty && !isRequired { return [nativeInput("events", root, settings)] }
        if items.isEmpty && root.problems.list.count == problemsBefore {
            root.problems.add(
                root.locationOfKey("inputs"), "inputs", "at least one is required, such as '- { topic: shop.events }'")
        }
        if items.count > Limits.inputs {
            root.problems.add(
                root.locationOfKey("inputs"), "inputs",
                "there are \(items.count) inputs; at most \(Limits.inputs) are allowed")
        }
        var inputs: [InputSettings] = []
        for (index, item) in items.enumerated() {
            let input = input(item, "inputs[\(index)]", settings, root.problems)
            if let duplicate = inputs.first(where: { $0.topic.value == input.topic.value && !$0.topic.value.isEmpty }) {
                root.problems.add(
                    input.topic.location, "inputs[\(index)].topic", "'\(duplicate.topic.value)' is already an input")
            }
            if settings.routesCustomers, let first = inputs.first,
                first.clickDeduplicationMilliseconds != input.clickDeduplicationMilliseconds
            {
                root.problems.add(
                    input.topic.location, "inputs[\(index)].click_dedup",
                    "must be the same for all inputs, because with 'identity' or 'erasure' their events share one topic"
                )
            }
            inputs.append(input)
        }
        return inputs
    }

    /// How a purchase is treated if its order id is already known.
    enum SameOrder: String, CaseIterable { case ignore, add }

    private static func input(_ node: YAMLNode, _ path: String, _ settings: Settings, _ problems: Problems)
        -> InputSettings
    {
        let schema = settings.schema
        var input = InputSettings()
        var section = Section(node, path: path, problems: problems)
        if let topic = section.required("topic", at: node.location) {
            input.topic = topic
            if let problem = KafkaNames.topicProblem(topic.value) {
                problems.add(topic.location, "\(path).topic", problem)
            }
        }
        if let intake = intake(&section, node, settings) {
            input.intake = intake
            if settings.routesCustomers { readDeduplication(&section, into: &input) }
            section.finish()
            guard intake.wouldBeReadDirectly else { return input }
            // The intake accepts more than a direct input, such as a `mapped` format without an event id.
            var direct = Section(node, path: path, problems: Problems(file: "", source: SourceText("")))
            readDirectMapping(&direct, schema, into: &input)
            checkMapped(input, node, path, direct.problems)
            input.hasDirectMapping = direct.problems.list.isEmpty && !intake.inlineMapping.selectsAmongElements
            return input
        }
        input.declinesIntake = section.node("intake") != nil
        readDirectMapping(&section, schema, into: &input)
        readDeduplication(&section, into: &input)
        section.finish()
        checkMapped(input, node, path, problems)
        return input
    }

    private static func readDirectMapping(
        _ section: inout Section, _ schema: PortraitSchema, into input: inout InputSettings
    ) {
        input.format = directFormat(&section)
        if var kind = section.section("kind") {
            input.kindSelector = fieldSource(&kind, "at")
            for name in ["purchase", "refund", "click", "order", "profile", "feedback", "erase", "merge"] {
                if kind.node(name) == nil { continue }
                input.kinds[name] = kind.items(name).compactMap { kind.text(of: $0, key: kind.fullKey(name)) }
            }
            // `kind.at` may be a constant, which must be one of the names in `input.kinds` or in the format. No format
            // defines a name for these three kinds, so add the name here.
            if case .constant(let name)? = input.kindSelector, ["profile", "feedback", "erase"].contains(name.value),
                input.kinds[name.value] == nil
            {
                input.kinds[name.value] = [name]
            }
            kind.finish()
        }
        if var fields = section.section("fields") {
            for name in [
                "event_id", "customer_id", "order_id", "amount", "currency", "occurred_at", "status", "updated_at",
                "returned",
            ] {
                let units =
                    name == "occurred_at"
                    ? ["rfc3339", "utc", "s", "ms", "us"] : name == "amount" ? ["major", "minor"] : []
                input.fields[name] = fieldSource(&fields, name, units: units) { unit in
                    if name == "amount" {
                        input.amountsAreInMinorUnits = unit == "minor"
                    } else {
                        input.timeUnit = unit
                    }
                }
            }
            readPortraitFields(&fields, schema, into: &input)
            for name in MappingSettings.feedbackFields where !schema.dimensions.contains(name) {
                input.fields[name] = fieldSource(&fields, name)
                if name == "feedback", case .constant(let kind)? = input.fields[name] {
                    MappingReader.checkFeedbackKind(kind.value, in: fields)
                }
            }
            if !schema.dimensions.contains("anonymous") {
                input.fields["anonymous"] = fieldSource(&fields, "anonymous")
            }
            // Accept the identity fields without reading them. They take effect once `identity` or `erasure` is added.
            for name in MappingSettings.identityFields { _ = fields.node(name) }
            fields.finish()
        }
    }

    private static func readDeduplication(_ section: inout Section, into input: inout InputSettings) {
        input.addsToOrder = section.choice("same_order", SameOrder.self) == .add
        input.clickDeduplicationMilliseconds = section.duration("click_dedup", in: 1...86_400_000 * 90) ?? 0
    }

    private static func readPortraitFields(
        _ fields: inout Section, _ schema: PortraitSchema, into input: inout InputSettings
    ) {
        // These names are accepted even if they are not declared.
        let alwaysAccepted = ["channel", "region", "store", "category", "coupon", "action", "product"]
        for name in Set(alwaysAccepted + schema.dimensions).sorted() { input.fields[name] = fieldSource(&fields, name) }
        guard var attributes = fields.section("attributes") else { return }
        let declared = schema.attributes.map(\.name)
        for name in declared { input.fields["attributes.\(name)"] = fieldSource(&attributes, name) }
        let advice = attributes.names.map {
            ($0, "declare it under the top-level key 'attributes'\(Spelling.hint($0, among: declared))")
        }
        attributes.finish(advice: Dictionary(uniqueKeysWithValues: advice))
    }

    private static func checkMapped(_ input: InputSettings, _ node: YAMLNode, _ path: String, _ problems: Problems) {
        guard input.format == .mapped else { return }
        func hasKind(_ kind: String) -> Bool { input.kinds[kind]?.isEmpty == false }
        if input.kinds.values.allSatisfy(\.isEmpty) || input.kindSelector == nil {
            problems.add(
                node.location, "\(path).kind",
                "is required for the 'mapped' format: { at: /event, purchase: [sale], refund: [return], click: [view] }"
            )
        }
        for name in ["event_id", "customer_id", "occurred_at"] where input.fields[name] == nil {
            problems.add(
                node.location, "\(path).fields.\(name)",
                "is required for the 'mapped' format: a JSON pointer such as /\(name)")
        }
        if hasKind("feedback") && input.fields["feedback"] == nil {
            problems.add(
                node.location, "\(path).fields.feedback",
                "is required for an input with feedback: a JSON pointer such as /feedback, or { value: unsubscribed }")
        }
        if (hasKind("purchase") || hasKind("order")) && input.fields["amount"] == nil {
            problems.add(
                node.location, "\(path).fields.amount",
                "is required for an input with \(hasKind("purchase") ? "purchases" : "orders"): a JSON pointer such as /amount"
            )
        }
        if (hasKind("refund") || hasKind("order")) && input.fields["order_id"] == nil {
            problems.add(
                node.location, "\(path).fields.order_id",
                "is required for an input with \(hasKind("refund") ? "refunds" : "orders"): a JSON pointer such as /order/no"
            )
        }
    }

    /// Reads a field source, which is a JSON pointer, `{at: pointer, unit: ms}` or `{value: constant}`.
    private static func fieldSource(
        _ section: inout Section, _ key: String, units: [String] = [], onUnit: (String) -> Void = { _ in }
    ) -> InputSettings.FieldSource? {
        guard let node = section.node(key) else { return nil }
        let path = section.fullKey(key)
        guard case .mapping = node.content else { return pointer(section.text(of: node, key: path), section.problems) }
        var inner = Section(node, path: path, problems: section.problems)
        let at = inner.text("at")
        let value = inner.text("value")
        if !units.isEmpty, let name = inner.text("unit") {
            if units.contains(name.value) {
                onUnit(name.value)
            } else {
                section.problems.add(
                    name.location, "\(path).unit", "'\(name.value)' is not one of \(units.joined(separator: ", "))")
            }
        }
        inner.finish()
        if let at, value != nil {
            section.problems.add(at.location, path, "use either {at: pointer} or {value: constant}, not both")
        }
        if let at { return pointer(at, section.problems) }
        if let value { return .constant(value) }
        section.problems.add(node.location, path, "expected a JSON pointer, {at: pointer} or {value: constant}")
        return nil
    }

    private static func pointer(_ text: Located<String>?, _ problems: Problems) -> InputSettings.FieldSource? {
        guard let text else { return nil }
        var rest = Substring(text.value)
        var isValid = rest.hasPrefix("/")
        while let tilde = rest.firstIndex(of: "~") {
            rest = rest[rest.index(after: tilde)...]
            if rest.first != "0" && rest.first != "1" { isValid = false }
        }
        if isValid { return .pointer(text) }
        problems.add(
            at: text,
            "'\(text.value)' is not a JSON pointer: it must start with '/', and '~' must be written as '~0' (RFC 6901)")
        return nil
    }

    static func ladder(_ node: YAMLNode, _ path: String, _ problems: Problems) -> LadderSettings? {
        var section = Section(node, path: path, problems: problems)
        let name = section.required("name", at: node.location)
        let problemsBefore = problems.list.count
        let items = section.items("rungs")
        if items.isEmpty && problems.list.count == problemsBefore {
            problems.add(node.location, "\(path).rungs", "at least one rung is required")
        }
        var rungs: [LadderSettings.Rung] = []
        for (index, item) in items.enumerated() {
            var rung = Section(item, path: "\(path).rungs[\(index)]", problems: problems)
            var labels: [String: String] = [:]
            if var label = rung.section("label") {
                for language in label.names { labels[language] = label.text(language)?.value }
            }
            let when = rung.nonEmpty("when")
            let (rank, isLost) = (rung.integer("rank", in: 1...items.count), rung.flag("lost"))
            guard let rungName = rung.required("name", at: item.location) else { continue }
            rung.finish()
            checkName(rungName, problems, label: "{ en: Gold, zh: 金卡 }")
            if index == items.count - 1, let when {
                problems.add(
                    at: when,
                    "the last rung must not have a rule, because it catches all remaining customers: add one more rung after it"
                )
            } else if index < items.count - 1, when == nil {
                problems.add(
                    item.location, "\(path).rungs[\(index)].when", "is required: only the last rung may omit its rule")
            }
            if rungs.contains(where: { $0.name == rungName.value }) {
                problems.add(at: rungName, "the ladder already has a rung named '\(rungName.value)'")
            }
            rungs.append(
                .init(
                    name: rungName.value, labels: labels, when: when, location: item.location, rank: rank,
                    isLost: isLost))
        }
        if problems.list.count == problemsBefore { checkRanks(rungs, path, problems) }
        let (grace, margin) = (section.duration("grace", in: delayRange), margin(&section))
        let hold = section.duration("hold", in: delayRange)
        section.finish(advice: [
            "downgrade_grace": "use 'grace', as in grace: 30d",
            "min_dwell": "to keep customers on a rung for longer, use 'grace' or 'margin'",
        ])
        guard let name else { return nil }
        checkName(name, problems)
        return LadderSettings(name: name, rungs: rungs, grace: grace, margin: margin, hold: hold)
    }

    /// The valid range for the settings `grace`, `hold`, `wait` and `again`, in milliseconds.
    static let delayRange: ClosedRange<Int64> = 0...86_400_000 * 400

    private static func checkRanks(_ rungs: [LadderSettings.Rung], _ path: String, _ problems: Problems) {
        guard rungs.contains(where: { $0.rank != nil }) else { return }
        for (index, rung) in rungs.enumerated() {
            let key = "\(path).rungs[\(index)].rank"
            if rung.rank == nil {
                problems.add(rung.location, key, "is required, because other rungs of the ladder have a rank")
            } else if let other = rungs[..<index].first(where: { $0.rank == rung.rank }) {
                problems.add(rung.location, key, "'\(other.name)' already has this rank")
            }
        }
    }

    /// Reads a ladder's margin and returns it in thousandths. The margin is a factor from 1 to 10 that loosens the
    /// thresholds of the customer's current rung (docs/rules/language.md).
    private static func margin(_ ladder: inout Section) -> Int64? {
        guard let text = ladder.text("margin") else { return nil }
        guard let margin = try? Decimal(text.value).minorUnits(exponent: 3), (1_000...10_000).contains(margin) else {
            ladder.problems.add(
                at: text,
                "expected a factor from 1 to 10 with at most three decimal places, such as 1.25")
            return nil
        }
        return margin
    }

    private enum Severity: String, CaseIterable { case low, medium, high }

    static func warning(_ node: YAMLNode, _ path: String, _ problems: Problems) -> WarningSettings? {
        var section = Section(node, path: path, problems: problems)
        let name = section.required("name", at: node.location)
        let severity = section.choice("severity", Severity.self)
        let when = section.required("when", at: node.location)
        let cooldown = section.duration("cooldown", in: 1...86_400_000 * 3_650)
        let (hold, isOnce) = (section.duration("hold", in: delayRange), section.flag("once_per_silence") == true)
        section.finish()
        guard let name, let when else { return nil }
        checkName(name, problems)
        return WarningSettings(
            name: name, severity: severity?.rawValue ?? "medium", when: when, cooldown: cooldown,
            hold: hold, isOncePerSilence: isOnce)
    }

    static func tag(_ node: YAMLNode, _ path: String, _ problems: Problems) -> TagSettings? {
        guard case .mapping = node.content else {
            problems.add(
                node.location, path, "expected a name and a rule, such as { name: big, when: spend(90d) > 500 }")
            return nil
        }
        var section = Section(node, path: path, problems: problems)
        let name = section.required("name", at: node.location)
        let when = section.required("when", at: node.location)
        let noDelay = "a tag changes as soon as its rule's result does; only a warning can have a cooldown or a hold"
        section.finish(advice: ["cooldown": noDelay, "hold": noDelay])
        guard let name, let when else { return nil }
        checkName(name, problems)
        return TagSettings(name: name, when: when)
    }

    /// Restricts the characters and the length of a name, because names appear in topics, rules and events.
    /// `label` is an example of the key of that name, if the entry has one.
    static func checkName(_ name: Located<String>, _ problems: Problems, label: String? = nil) {
        let hasValidCharacters = name.value.utf8.allSatisfy {
            ($0 >= 0x61 && $0 <= 0x7A) || ($0 >= 0x41 && $0 <= 0x5A) || ($0 >= 0x30 && $0 <= 0x39) || $0 == 0x5F
                || $0 == 0x2D
        }
        if !hasValidCharacters || name.value.utf8.count > 64 {
            let hint = label.map { ". Put the text that people see into 'label', as in label: \($0)" } ?? ""
            problems.add(at: name, "a name must consist of at most 64 letters (a-z), digits, '_' and '-'\(hint)")
        }
    }
}
