// Writes portrait data into the JSON of a native event, which is an event in rfmd's own format. Portrait data consists
// of attributes (facts about a customer), dimensions (facts about an order) and the action of a click. The writer
// converts only what depends on the source's format, and never rejects a record. The shard that applies the event
// validates each value later.
import Codec
import Model

/// The paths from which an event's portrait data was read, by name.
package struct PortraitPaths {
    package var attributes: [String: String] = [:]
    package var dimensions: [String: String] = [:]
    package var action = ""

    package init() {}
}

final class PortraitWriter {
    private typealias Options = SourceMapping.ReadOptions

    private let fields: FieldReader
    private let actions: [[UInt8]]
    private let grantParents: [String]
    private let hasPreviousRows: Bool
    private let hasPreviousAttributes: Bool
    private let keepsEmail: Bool
    /// The value that is being converted.
    private let text = ByteBuffer()
    /// The paths that were read for the most recently written event. Set this to a non-nil value to collect them.
    var paths: PortraitPaths?

    /// The maximum size of one dimension in an event, in bytes. An event still fits in a Kafka record even if all its
    /// dimensions reach this limit.
    private static let maxDimensionBytes = 64 << 10
    /// The placeholder for a value that is too long or is not a scalar. The shard drops the placeholder and counts it.
    private static let unusable = "{}"

    init(_ fields: FieldReader, _ mapping: SourceMapping) {
        self.fields = fields
        grantParents = mapping.grantParents
        hasPreviousRows = mapping.hasPreviousRows
        hasPreviousAttributes = mapping.hasPreviousAttributes
        keepsEmail = mapping.schema.attributes.contains { $0.name == "email" && $0.type == .contact }
        actions = mapping.schema.actions.map { Array($0.utf8) }
    }

    /// Appends the portrait data of the event that `fields` is reading. Each JSON member is preceded by a comma.
    /// `email` takes the place of the record's own attribute. Without a rule, nothing else is written.
    func write(_ rule: MappingRule?, email: [UInt8]?, to json: ByteBuffer) -> (hasContact: Bool, hasConsent: Bool) {
        var (isFirst, hasContact, hasConsent) = (true, false, false)
        let address = keepsEmail ? email : nil
        if let address {
            json.append(text: ",\"attributes\":{\"email\":")
            address.withUnsafeBytes(json.appendJSON)
            (isFirst, hasContact) = (false, true)
        }
        guard let rule else {
            if !isFirst { json.append(UInt8(ascii: "}")) }
            return (hasContact, hasConsent)
        }
        for attribute in rule.portrait.attributes where !fields.view.record.isLimitedToClicks {
            if address != nil && attribute.name == "email" { continue }
            if isGrantForAnotherAddress(attribute, rule) { continue }
            let start = json.count
            json.append(text: isFirst ? ",\"attributes\":{" : ",")
            appendKey(attribute.name, to: json)
            // In a profile, an empty value clears the attribute. The exception is consent in a built-in format's
            // customer record, because an empty value there must not undo an opt-out that was recorded elsewhere.
            let clears = rule.kind == .profile && !(rule.isOptional && attribute.type == .consent)
            if appendAttribute(attribute, isProfile: rule.kind == .profile, clears: clears, to: json) {
                isFirst = false
                if attribute.type == .contact { hasContact = true }
                if attribute.type == .consent { hasConsent = true }
            } else {
                json.truncate(to: start)
            }
        }
        if !isFirst { json.append(UInt8(ascii: "}")) }
        for dimension in rule.portrait.dimensions { appendDimension(dimension, to: json) }
        appendAction(rule.portrait.action, to: json)
        return (hasContact, hasConsent)
    }

    private func appendKey(_ name: String, to json: ByteBuffer) {
        json.appendJSON(name)
        json.append(UInt8(ascii: ":"))
    }

    private func appendText(to json: ByteBuffer) {
        if text.count > Limits.portraitTextBytes { return json.append(text: PortraitWriter.unusable) }
        json.appendJSON(text.bytes)
    }

    // MARK: Attributes and actions

    /// Appends the attribute's value. Returns false if the record does not mention the attribute.
    private func appendAttribute(_ attribute: PortraitRule.Entry, isProfile: Bool, clears: Bool, to json: ByteBuffer)
        -> Bool
    {
        for source in attribute.sources where read(source, isDate: attribute.type == .date) {
            if paths != nil { paths?.attributes[attribute.name] = describe(source) }
            if isProfile && attribute.type == .consent && consent == .granted
                && !isExplicitGrant(source, attribute.name)
            {
                json.appendJSON("implied")
            } else {
                appendText(to: json)
            }
            return true
        }
        var emptyPath: RecordPath?
        for source in attribute.sources {
            if case .at(_, let options) = source, !options.words.isEmpty { continue }
            for path in source.paths {
                if let found = fields.view.first(path, in: fields.item),
                    fields.view.hasContent(found) || found.node.isContainer && found.node.children.isEmpty
                {
                    json.append(text: PortraitWriter.unusable)
                    return true
                }
                if clears && emptyPath == nil && isCleared(path) { emptyPath = path }
            }
        }
        guard let emptyPath else { return false }
        paths?.attributes[attribute.name] = emptyPath.text
        json.append(contentsOf: "null")
        return true
    }

    /// Returns whether a path without a value means that the value was removed. A Stripe customer also has null for
    /// what was never set, which must not clear what a charge supplied.
    private func isCleared(_ path: RecordPath) -> Bool {
        let object = "/data/object/"
        guard hasPreviousAttributes, path.text.hasPrefix(object),
            let previous = try? RecordPath("/data/previous_attributes/\(path.text.dropFirst(object.count))")
        else { return fields.view.hasMember(at: path, in: fields.item) }
        return fields.scalar(previous) != nil
    }

    private func appendAction(_ sources: [SourceMapping.Source], to json: ByteBuffer) {
        for source in sources where read(source) {
            guard actions.contains(where: { PortraitValue.matches(text.bytes, lowercase: $0) }) else { return }
            if paths != nil { paths?.action = describe(source) }
            json.append(contentsOf: ",\"action\":")
            return appendText(to: json)
        }
    }

    // MARK: Consents

    /// Returns the names of the consents that the current item refuses.
    func refusedConsents(_ rule: MappingRule) -> [String] {
        rule.portrait.attributes.compactMap {
            $0.type == .consent && $0.sources.contains(where: { read($0) }) && consent == .refused ? $0.name : nil
        }
    }

    /// Returns true if the box was ticked for another address than the customer's. A shop's record of an old order
    /// has the address of that checkout beside the customer's present one.
    private func isGrantForAnotherAddress(_ attribute: PortraitRule.Entry, _ rule: MappingRule) -> Bool {
        guard attribute.type == .consent, case .at(_, let options)? = attribute.sources.first(where: { read($0) }),
            consent == .granted || consent == .implied,
            let grantee = fields.scalar(options.grantee).flatMap({ Array($0.bytes.trimmed).plainAddress }),
            rule.portrait.addresses.contains(where: { read($0) }), let own = text.array.plainAddress
        else { return false }
        return own != grantee
    }

    /// The value in `text`, read as a consent.
    private var consent: ConsentStatement.Kind? { ConsentStatement.Kind(text: text.bytes) }

    /// Returns true if the mapping itself says "granted", the grant is at a native path, or the row's previous state
    /// shows that the customer has just agreed.
    private func isExplicitGrant(_ source: SourceMapping.Source, _ name: String) -> Bool {
        guard case .at(let paths, let options) = source, options.words.isEmpty,
            let path = paths.first(where: { fields.scalar($0) != nil })
        else { return true }
        if grantParents.contains(where: { $0 + name == path.text }) { return true }
        guard hasPreviousRows, path.root == .item else { return false }
        let before = fields.scalar(
            ["record/before", "record/payload/before"].compactMap { try? RecordPath($0 + path.text) })
        return before.flatMap { ConsentStatement.Kind(text: $0.bytes.trimmed) } == .refused
    }

    // MARK: Dimensions

    /// Appends the dimension's values, taken from the first non-empty path.
    private func appendDimension(_ dimension: PortraitRule.Entry, to json: ByteBuffer) {
        let start = json.count
        json.append(UInt8(ascii: ","))
        appendKey(dimension.name, to: json)
        json.append(UInt8(ascii: "["))
        let listStart = json.count
        for source in dimension.sources where json.count == listStart {
            if case .at(let candidates, let options) = source {
                for path in candidates where json.count == listStart {
                    for found in fields.view.all(path, in: fields.item) {
                        appendValues(in: found, options, to: json, limit: listStart + PortraitWriter.maxDimensionBytes)
                    }
                    if json.count > listStart { paths?.dimensions[dimension.name] = path.text }
                }
            } else if read(source) {
                if paths != nil { paths?.dimensions[dimension.name] = describe(source) }
                appendText(to: json)
                json.append(UInt8(ascii: ","))
            }
        }
        if json.count == listStart { return json.truncate(to: start) }
        json.truncate(to: json.count - 1)
        json.append(UInt8(ascii: "]"))
    }

    /// Appends a value, or the elements of a list, each followed by a comma. It stops once `json` has `limit` bytes.
    private func appendValues(in found: TypedNode, _ options: Options, to json: ByteBuffer, limit: Int) {
        if json.count >= limit || found.node.isNull { return }
        if found.node.isArray {
            for child in found.node.children {
                appendValues(
                    in: TypedNode(node: child, schema: found.schemaOfElements), options, to: json, limit: limit)
            }
            return
        }
        if let scalar = fields.view.scalar(found) {
            guard convert(scalar, options, isDate: false) else { return }
            appendText(to: json)
        } else {
            json.append(text: PortraitWriter.unusable)
        }
        json.append(UInt8(ascii: ","))
        if json.count >= limit { json.append(text: PortraitWriter.unusable + ",") }
    }

    // MARK: Values

    /// Stores the source's value in `text`. Returns false if the source has no value.
    private func read(_ source: SourceMapping.Source, isDate: Bool = false) -> Bool {
        text.removeAll()
        switch source {
        case .at(let paths, let options):
            return fields.scalar(paths).map { convert($0, options, isDate: isDate) } ?? false
        case .constant(let constant): text.append(text: constant)
        case .join(let paths):
            for path in paths {
                guard let part = fields.scalar(path) else { continue }
                if text.count > 0 { text.append(UInt8(ascii: " ")) }
                text.append(contentsOf: part.bytes.trimmed)
            }
        case .sum, .customerOfOrder, .anonymous: break
        }
        return text.count > 0
    }

    /// Stores the native form of a scalar in `text`. Returns false if the scalar is blank, or if `options.words` is in
    /// use and has no translation for it.
    private func convert(_ scalar: Scalar, _ options: Options, isDate: Bool) -> Bool {
        text.removeAll()
        let bytes = scalar.bytes.trimmed
        if bytes.isEmpty { return false }
        if !options.words.isEmpty {
            if let word = options.word(for: bytes) { text.append(text: word) }
        } else if isDate, let midnight = PortraitWriter.date(scalar, options) {
            text.append(text: String(CivilTime.text(midnight).prefix(10)))
        } else if scalar.kind == .text, let decimal = fields.binaryDecimal(scalar, options)?.value {
            if let integer = try? decimal.minorUnits(exponent: 0) {
                text.appendDecimal(integer)
            } else {
                text.append(text: "\(decimal.coefficient)e\(-decimal.scale)")
            }
        } else {
            text.append(contentsOf: bytes)
        }
        return text.count > 0
    }

    /// Parses a date given as a number or as date-only text, because the shard cannot read all of these forms. Returns
    /// a time on that date in ms since 1970, or nil for any other value.
    private static func date(_ scalar: Scalar, _ options: Options) -> Int64? {
        var time: Int64?
        if scalar.kind == .number {
            var unit = options.timeUnit
            if case .timestamp(let schemaUnit, _) = scalar.logicalType { unit = schemaUnit }
            if scalar.logicalType == .connectTimestamp { unit = .milliseconds }
            time = unit?.timestamp(scalar.bytes)
        } else if case .date(let midnight)? = TimeText(scalar.bytes) ?? TimeText(dotted: scalar.bytes) {
            time = midnight
        }
        return time.flatMap { (Limits.earliestTime..<Limits.latestTime).contains($0) ? $0 : nil }
    }

    private func describe(_ source: SourceMapping.Source) -> String {
        let present = source.paths.filter { fields.scalar($0) != nil }.map(\.text)
        if case .join = source { return present.joined(separator: " and ") }
        return present.first ?? RecordMapper.constantLabel
    }
}
