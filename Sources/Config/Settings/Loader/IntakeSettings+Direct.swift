// Keeps an input's meaning unchanged when `identity` or `erasure` is configured.
//
// rfmd can read an input in two ways. A direct input is decoded as it is (docs/orders/inputs.md). Any other input goes
// through the intake, the stage that converts and repartitions records, whose mapping language has slightly different
// rules.
// With `identity` or `erasure`, every input goes through the intake, which tries the direct decoder first. This file
// translates the settings of a direct input into that language, for the records that only the intake can read.

extension MappingSettings {
    /// True if the path of the kind or of a standard field has a wildcard or a condition, which a JSON pointer cannot.
    var selectsAmongElements: Bool {
        let paths = kindSelector + MappingSettings.fieldNames.flatMap(paths)
        return paths.contains { $0.value.contains("/*") || $0.value.contains("/[") }
    }

    fileprivate func paths(of field: String) -> [Located<String>] {
        (fields[field] ?? []).flatMap { if case .at(let paths) = $0.origin { paths } else { [Located<String>]() } }
    }

    /// Lets the version suffix of a CloudEvents type match `.v2`, but not `.voided`.
    mutating func requireVersionNumbers() {
        kinds = kinds.mapValues { values in
            values.flatMap { value -> [Value] in
                guard let type = value.value, type.hasSuffix(".v*") else { return [value] }
                return (0...9).map { Value("\(type.dropLast())\($0)*", location: value.location, key: value.key) }
            }
        }
    }
}

extension IntakeSettings {
    /// Adjusts the input's own mapping and its format so that the intake reads records as a direct input would.
    mutating func matchDirectInputBehaviour() {
        shareUnits()
        addAlternativeSpellings()
        let own = inlineMapping
        // In a direct input, a configured path or kind name replaces the format's. The intake would merely try the
        // configured one first and then fall back to the format's, so remove the overridden entries from the format.
        editFormatFields { fields in
            for name in MappingSettings.fieldNames where own.fields[name] != nil {
                let rest = (fields[name] ?? []).filter { if case .at = $0.origin { false } else { true } }
                fields[name] = rest.isEmpty ? nil : rest
            }
        }
        guard var edited = format else { return }
        // The format's paths of feedback outlive its names for it.
        for (name, sources) in edited.events.flatMap(\.fields) where name.hasPrefix(MappingSettings.feedbackPrefix) {
            edited.fields[name] = sources
        }
        edited.events.removeAll { event in
            let testsForPurchase = event.when.joined().contains { $0.values.map(\.value) == ["purchase"] }
            return own.kinds[event.kind] != nil || testsForPurchase && own.kinds["purchase"] != nil
        }
        let kindPaths = edited.kindSelector.map(\.value)
        for index in edited.events.indices where !own.kindSelector.isEmpty {
            edited.events[index].when = edited.events[index].when.map { conditions in
                conditions.map { condition -> MappingSettings.Condition in
                    var condition = condition
                    if condition.paths.map(\.value) == kindPaths { condition.paths = own.kindSelector }
                    return condition
                }
            }
        }
        if edited.traits?.envelope == .debezium {
            // The format's first event rule skips deleted rows. Copy it into the input's own mapping, so that it
            // applies whichever kind the input assigns to other rows.
            inlineMapping.events = Array(edited.events.prefix(1))
            skipUnknownEvents(in: &edited)
            for name in MappingSettings.feedbackFields {
                let path = Located("/\(name)", location: edited.location)
                edited.fields[MappingSettings.feedbackPrefix + name] = [MappingSettings.Source(.at([path]))]
            }
        }
        format = edited
    }

    /// Debezium's last rules take any row for an order. This keeps them from rows of an events table, which have a kind
    /// and an event id.
    private func skipUnknownEvents(in format: inout MappingSettings) {
        let kind = inlineMapping.kindSelector.isEmpty ? format.kindSelector : inlineMapping.kindSelector
        let index = format.events.firstIndex { event in
            event.kind == "order" && !event.when.joined().contains { $0.paths.map(\.value) == kind.map(\.value) }
        }
        guard let index else { return }
        let location = format.location
        func isNot(_ paths: [Located<String>], _ values: String?...) -> MappingSettings.Condition {
            .init(paths: paths, values: values.map { MappingSettings.Value($0, location: location) }, isNegated: true)
        }
        let when = [
            isNot(kind, nil, "order"), isNot(inlineMapping.paths(of: "event_id") + format.paths(of: "event_id"), nil),
        ]
        format.events.insert(.init(kind: "skip", when: [when], fields: [:], location: location, key: ""), at: index)
    }

    private mutating func editFormatFields(_ edit: (inout [String: [MappingSettings.Source]]) -> Void) {
        guard var edited = format else { return }
        edit(&edited.fields)
        for index in edited.events.indices { edit(&edited.events[index].fields) }
        format = edited
    }

    /// Applies the unit of `amount` to all amounts, and the unit of `occurred_at` to all times, as a direct input does.
    private mutating func shareUnits() {
        for names in [["amount", "returned"], ["occurred_at", "updated_at"]] {
            guard let unit = inlineMapping.fields[names[0]]?.first?.unit else { continue }
            func share(_ fields: inout [String: [MappingSettings.Source]]) {
                for name in names {
                    guard var sources = fields[name] else { continue }
                    for index in sources.indices where sources[index].unit == nil { sources[index].unit = unit }
                    fields[name] = sources
                }
            }
            share(&inlineMapping.fields)
            editFormatFields(share)
        }
    }

    private mutating func addAlternativeSpellings() {
        let envelope = format?.traits?.envelope
        func paths(_ pointers: [Located<String>]) -> [Located<String>] {
            pointers.flatMap { pointer in
                [pointer]
                    + IntakeSettings.alternatives(of: pointer.value, in: envelope).map {
                        Located($0, location: pointer.location, key: pointer.key)
                    }
            }
        }
        inlineMapping.kindSelector = paths(inlineMapping.kindSelector)
        inlineMapping.fields = inlineMapping.fields.mapValues { sources in
            sources.map { source -> MappingSettings.Source in
                var source = source
                if case .at(let pointers) = source.origin { source.origin = .at(paths(pointers)) }
                return source
            }
        }
        guard envelope == .cloudevents else { return }
        // A CloudEvents type may have a dotted prefix and a version suffix, as in `com.shop.purchase.v2`.
        inlineMapping.kinds = inlineMapping.kinds.mapValues { values in
            values.flatMap { value -> [MappingSettings.Value] in
                guard let type = value.value else { return [value] }
                let patterns: [String?] = [type, "*.\(type)", "\(type).v*", "*.\(type).v*"]
                return patterns.map { MappingSettings.Value($0, location: value.location, key: value.key) }
            }
        }
        inlineMapping.requireVersionNumbers()
    }

    /// Returns the extra paths that the intake must try in order to resolve `pointer` the way a direct input does.
    private static func alternatives(of pointer: String, in envelope: SourceTraits.Envelope?) -> [String] {
        switch envelope {
        case .debezium?:
            // A direct input's JSON pointer is relative to the whole record, whereas an intake path is relative to the
            // database row. The intake also removes the `payload` envelope of a record that has a schema.
            let unwrapped = pointer.hasPrefix("/payload/") ? ["record\(pointer.dropFirst("/payload".count))"] : []
            return ["record\(pointer)"] + unwrapped
        case .cloudevents?:
            if pointer.hasPrefix("/data/") { return ["/data_base64\(pointer.dropFirst("/data".count))"] }
            return ["/type", "/id", "/subject", "/time"].contains(pointer) ? ["header/ce_\(pointer.dropFirst())"] : []
        default: return []
        }
    }
}
