// Extracts a customer's attributes, an order's dimensions (such as its category) and a click's action from a parsed
// record, and encodes them as a `PortraitUpdate`. The decoder never rejects a record: it drops and counts any value
// that it cannot use.
import CSimdJSON
import Model

final class PortraitDecoder {
    private struct Lookup {
        /// The index of the value in the parser's result.
        var slot: Int
        /// The member names that follow the `*` in a dimension's pointer.
        var members: [[UInt8]] = []
    }

    private struct Source {
        var field: Int
        var type = PortraitSchema.AttributeType.text
        var lookups: [Lookup] = []
        var constant: [UInt8]?
        /// True for a consent whose source may only repeat an old grant.
        var impliesGrants = false
    }

    private let schema: PortraitSchema
    private let knowsPlaceholders: Bool
    /// The greatest value of a consent. Earlier editions do not know the words for a double opt-in.
    private let lastConsent: ConsentStatement.Kind
    /// The slots of the members that only the intake writes.
    private let intakeSlots: (call: Int, namedAddress: Int)?
    private var attributes: [Source] = []
    private var dimensions: [Source] = []
    /// The slots of all attributes, in raw memory. Most records have no attributes, and this list lets the decoder
    /// detect that without reference counting.
    private let attributeSlots: UnsafeMutableBufferPointer<Int>
    private let hasConstantAttribute: Bool
    private var action: Source?
    private let actionWords: [(word: [UInt8], field: Int)]
    private let listParser: OpaquePointer = csj_parser_new(UInt32(Limits.jsonDepth))
    private let update = ByteBuffer()
    private(set) var droppedValues: UInt64 = 0

    /// Adds the mapping's pointers to `plan`.
    init(_ input: Mapping, _ schema: PortraitSchema, _ edition: Edition, plan: OpaquePointer) {
        let mapping = input.portrait
        let grantParents = PortraitMapping.grantParents(isCloudEvents: input.readsCloudEventHeaders)
        self.schema = schema
        knowsPlaceholders = edition >= .second
        lastConsent = edition >= .third ? .confirmed : .implied
        func slot(_ key: String) -> Int { PortraitDecoder.lookup("/" + key, false, plan).slot }
        intakeSlots = edition >= .third ? (slot(AnonymousCall.key), slot(PortraitUpdate.namedAddressKey)) : nil
        func source(_ field: Int, _ written: Mapping.Source?, allowsWildcard: Bool = false) -> Source? {
            switch written {
            case nil: return nil
            case .constant(let text): return Source(field: field, constant: Array(text.utf8))
            case .pointers(let pointers):
                return Source(field: field, lookups: pointers.map { PortraitDecoder.lookup($0, allowsWildcard, plan) })
            }
        }
        for (field, attribute) in schema.attributes.enumerated() {
            guard var source = source(field, mapping.attributes[attribute.name]) else { continue }
            source.type = attribute.type
            if attribute.type == .consent, edition >= .second,
                case .pointers(let all)? = mapping.attributes[attribute.name]
            {
                source.impliesGrants = !grantParents.contains { all.contains($0 + attribute.name) }
            }
            attributes.append(source)
        }
        let slots = attributes.flatMap(\.lookups).map(\.slot)
        attributeSlots = .allocate(capacity: slots.count)
        _ = attributeSlots.initialize(from: slots)
        hasConstantAttribute = attributes.contains { $0.constant != nil }
        dimensions = schema.dimensions.enumerated().compactMap {
            source($0, mapping.dimensions[$1], allowsWildcard: true)
        }
        action = source(0, mapping.action)
        actionWords = (mapping.actionWords.sorted { $0.key < $1.key } + schema.actions.map { ($0, $0) })
            .compactMap { word, name in schema.actions.firstIndex(of: name).map { (Array(word.utf8), $0) } }
    }

    deinit {
        csj_parser_free(listParser)
        attributeSlots.deallocate()
    }

    private static func lookup(_ pointer: String, _ allowsWildcard: Bool, _ plan: OpaquePointer) -> Lookup {
        let steps = pointer.split(separator: "/", omittingEmptySubsequences: false)
        let star = (allowsWildcard ? steps.firstIndex(of: "*") : nil) ?? steps.count
        let list = steps[..<star].joined(separator: "/")
        let members = steps.dropFirst(star + 1).map { step in
            let parts = step.utf8.split(separator: UInt8(ascii: "~"), omittingEmptySubsequences: false)
            return Array(parts[0])
                + parts.dropFirst().flatMap { [UInt8(ascii: $0.first == 0x31 ? "/" : "~")] + $0.dropFirst() }
        }
        return Lookup(slot: Int(csj_plan_add(plan, list, list.utf8.count)), members: members)
    }

    /// Returns the update, which is valid until the next call.
    func decode(_ kind: Mapping.Kind, _ values: UnsafePointer<csj_value>) -> UnsafeRawBufferPointer {
        update.removeAll()
        if hasConstantAttribute || attributeSlots.contains(where: { values[$0].type != CSJ_ABSENT.rawValue }) {
            readIntakeMembers(values)
            for index in attributes.indices { readAttribute(attributes[index], isProfile: kind == .profile, values) }
        }
        if kind == .purchase || kind == .order {
            for index in dimensions.indices { readDimension(dimensions[index], values) }
        }
        if kind == .click, !actionWords.isEmpty, let action {
            _ = withText(of: action, values) { text in
                guard let known = actionWords.first(where: { PortraitValue.matches(text, lowercase: $0.word) }) else {
                    return
                }
                update.appendPortraitValue(.action, field: known.field)
            }
        }
        return update.bytes
    }

    private func readIntakeMembers(_ values: UnsafePointer<csj_value>) {
        func text(_ slot: Int?) -> UnsafeRawBufferPointer? {
            guard let slot, values[slot].type > CSJ_NULL.rawValue, values[slot].type != CSJ_CONTAINER.rawValue else {
                return nil
            }
            return RecordDecoder.text(values[slot])
        }
        if let name = text(intakeSlots?.call),
            let call = AnonymousCall.allCases.first(where: { name.elementsEqual($0.name.utf8) })
        {
            update.appendPortraitValue(.anonymousCall, field: call.rawValue)
        }
        if let address = text(intakeSlots?.namedAddress), schema.addressField != nil {
            appendText(.namedAddress, 0, address)
        }
    }

    /// Returns the names of the consents that the record refuses.
    func refusedConsents(_ values: UnsafePointer<csj_value>) -> [String] {
        var names: [String] = []
        let dropped = droppedValues
        defer { droppedValues = dropped }
        for source in attributes where source.type == .consent {
            _ = withText(of: source, values) {
                if ConsentStatement.Kind(text: $0) == .refused { names.append(schema.attributes[source.field].name) }
            }
        }
        return names
    }

    /// Calls `body` with the source's first value that is neither null nor empty. Returns true if the record has only
    /// an explicit null or an empty string for the source.
    @inline(__always)
    private func withText(
        of source: Source, _ values: UnsafePointer<csj_value>, _ body: (UnsafeRawBufferPointer) -> Void
    )
        -> Bool
    {
        var isNull = false
        for index in source.lookups.indices {
            let value = values[source.lookups[index].slot]
            if value.type == CSJ_ABSENT.rawValue { continue }
            if value.type == CSJ_CONTAINER.rawValue {
                droppedValues += 1
                return false
            }
            let text = PortraitValue.trimmed(RecordDecoder.text(value))
            isNull = value.type == CSJ_NULL.rawValue || text.isEmpty
            if isNull { continue }
            body(text)
            return false
        }
        source.constant?.withUnsafeBytes { if !$0.isEmpty { body($0) } }
        return isNull
    }

    @inline(__always)
    private func readAttribute(_ source: Source, isProfile: Bool, _ values: UnsafePointer<csj_value>) {
        var isPlaceholder = false
        let isNull = withText(of: source, values) { text in
            if source.type.isText {
                isPlaceholder =
                    knowsPlaceholders && (source.type == .contact || text.first == UInt8(ascii: "["))
                    && PortraitValue.isPlaceholder(text, of: schema.attributes[source.field])
                if !isPlaceholder { appendText(.text, source.field, text) }
                return
            }
            guard var integer = PortraitValue.integer(text, as: source.type),
                source.type != .consent || integer <= lastConsent.rawValue
            else {
                droppedValues += 1
                return
            }
            isPlaceholder = source.type == .date && knowsPlaceholders && PortraitValue.isPlaceholder(date: integer)
            if isPlaceholder { return }
            if source.impliesGrants && isProfile && ConsentStatement.Kind(rawValue: integer) == .granted {
                integer = ConsentStatement.Kind.implied.rawValue
            }
            withUnsafeBytes(of: integer) { update.appendPortraitValue(.integer, field: source.field, $0) }
        }
        if (isNull || isPlaceholder) && isProfile { update.appendPortraitValue(.cleared, field: source.field) }
    }

    private func appendText(_ kind: PortraitUpdate.Kind, _ field: Int, _ text: UnsafeRawBufferPointer) {
        if text.count > Limits.portraitTextBytes {
            droppedValues += 1
            return
        }
        if !text.isEmpty { update.appendPortraitValue(kind, field: field, text) }
    }

    /// Tries the source's pointers in order, and stops at the first pointer that yields any values.
    private func readDimension(_ source: Source, _ values: UnsafePointer<csj_value>) {
        let start = update.count
        for index in source.lookups.indices where update.count == start {
            let value = values[source.lookups[index].slot]
            if value.type <= CSJ_NULL.rawValue { continue }
            if value.type != CSJ_CONTAINER.rawValue {
                guard source.lookups[index].members.isEmpty else { continue }
                appendText(.dimension, source.field, PortraitValue.trimmed(RecordDecoder.text(value)))
            } else if value.length > 0, let list = csj_tree(listParser, value.bytes, Int(value.length)),
                list.pointee.is_array
            {
                readValues(at: source.lookups[index].members[...], in: list, source.field)
            } else {
                droppedValues += 1
            }
        }
        source.constant?.withUnsafeBytes { appendText(.dimension, source.field, $0) }
    }

    /// Appends the values at the path `members` below `node`. If a node along the path is an array, all of its elements
    /// are searched.
    private func readValues(at members: ArraySlice<[UInt8]>, in node: UnsafePointer<csj_node>, _ field: Int) {
        guard node.pointee.type == CSJ_CONTAINER.rawValue else {
            guard members.isEmpty, node.pointee.type > CSJ_NULL.rawValue else { return }
            let text = UnsafeRawBufferPointer(start: node.pointee.bytes, count: Int(node.pointee.length))
            return appendText(.dimension, field, PortraitValue.trimmed(text))
        }
        if members.isEmpty && !node.pointee.is_array {
            droppedValues += 1
            return
        }
        var child = node + 1
        while child < node + Int(node.pointee.span) {
            let key = UnsafeRawBufferPointer(start: child.pointee.key, count: Int(child.pointee.key_length))
            if node.pointee.is_array {
                readValues(at: members, in: child, field)
            } else if members.first?.elementsEqual(key) == true {
                readValues(at: members.dropFirst(), in: child, field)
            }
            child += Int(child.pointee.span)
        }
    }
}
